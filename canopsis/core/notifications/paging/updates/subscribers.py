"""Finds who gets an alarm's updates: its earlier recipients, and whoever has taken over from them."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

from canopsis.core.alarms.paging_history import NEVER
from canopsis.core.notifications.happenings import RESOLVED
from canopsis.core.notifications.paging.log import Claim, LogEntry
from canopsis.core.notifications.paging.problems import Problem, filter_owners
from canopsis.core.notifications.paging.timelines import Timeline
from canopsis.core.notifications.paging.updates.updater import Updater
from canopsis.core.notifications.recipients.directory import Destination
from canopsis.core.notifications.rule import BY_HAND, DEFAULT_RULE, CompiledRule


@dataclass(slots=True)
class Subscriber:
    """A destination that gets an alarm's updates.

    Attributes:
        thread: What it was sent about the alarm.
        last: The last of that or, if it has only just come on call, the last message to anybody.
        claims: The escalations that it is part of.
    """

    destination: Destination
    thread: Sequence[LogEntry]
    last: LogEntry
    claims: tuple[Claim, ...] = ()
    people: Sequence[str] = ()


def find_subscribers(updater: Updater, entries: Sequence[LogEntry]) -> list[Subscriber]:
    """Return the earlier recipients. Whoever is on call now replaces those who have gone off call."""
    threads = updater.group.log.threads_about(updater.history.id)
    if not threads:
        return []
    directory, subscribers = updater.directory, {}
    ends = [entry for entry in entries if RESOLVED in entry.happened and entry.occasion != "alerts_ended"]
    closed_at = updater.history.closed_at or NEVER
    resolved_at = max((entry.at for entry in ends if entry.at < closed_at), default=0.0)
    recent_claims = [claim for entry in entries if entry.at > resolved_at for claim in entry.claims]
    on_call = _find_on_call(updater, recent_claims, at=updater.group.now)
    final_times = [entry.at for entry in ends if entry.at >= closed_at]
    if was_resolved := bool(final_times):
        # A person who comes on call after the resolution was sent does not get it, even if they were paged earlier.
        on_call_then = _find_on_call(updater, recent_claims, at=min(final_times))
        on_call = {name: recipient for name, recipient in on_call.items() if name in on_call_then}
    for name, thread in threads:
        last, claims = thread[-1], _newest_claims(thread)
        has_known_rule = any(claim.rule in updater.group.rules for claim in claims)
        is_off_call = last.via_rota and has_known_rule and name not in on_call
        if thread[0].occasion == "informed" and not claims:
            is_on_call = not was_resolved and name in find_teams_of_followers(updater, updater.problems)
            is_off_call = last.via_rota and not is_on_call
        has_left = is_off_call or last.contact in directory.inactive
        without_rule = tuple(claim for claim in claims if claim.rule not in updater.group.rules)
        claims = (*(on_call[name][1].values() if name in on_call else ()), *without_rule) or last.claims or claims
        if not has_left or uses_any(thread, directory.tracking):
            destination = Destination(name, name, last.contact, last.via_rota)
            subscribers[name] = Subscriber(destination, thread, last, claims)
    last_entries = {(claim.rule, claim.owners): entry for entry in entries for claim in entry.claims}
    finished = {escalation for escalation, entry in last_entries.items() if entry.occasion == "alerts_ended"}
    last_sent = {entry.shared_with or entry.destination: entry for entry in entries}
    told_of_end = {name for name, entry in last_sent.items() if entry.occasion == "alerts_ended" or entry.shared_with}
    for name, (destination, by_rule) in on_call.items():
        # An update would open an incident in a pager that has not been paged.
        is_informed = was_resolved or name in updater.paged or name in told_of_end
        running = (claim for claim in by_rule.values() if (claim.rule, claim.owners) not in finished)
        is_concerned = destination.via_rota and any(_is_own(updater, claim) for claim in running)
        if is_concerned and name not in directory.tracking and not is_informed:
            subscribers.setdefault(name, Subscriber(destination, (), entries[-1], tuple(by_rule.values())))
    return list(subscribers.values())


def _is_own(updater: Updater, claim: Claim) -> bool:
    """Whether a claim was for this alarm or a follower. A page about it can also be for a similar alert's team."""
    if not updater.similar_keys:
        return True
    return any((problem.rule_id, problem.owners) == (claim.rule, claim.owners) for problem in updater.problems)


def _find_on_call(
    updater: Updater, claims: Iterable[Claim], *, at: float
) -> dict[str, tuple[Destination, dict[str, Claim]]]:
    """Return who receives the pages of these escalations at the time ``at``.

    Each destination's name maps to the destination, and to its escalations' claims by rule id.
    """
    on_call: dict[str, tuple[Destination, dict[str, Claim]]] = {}
    for claim in {(claim.rule, claim.owners, claim.step): claim for claim in claims}.values():
        if rule := updater.group.rules.get(claim.rule):
            addresses = [address for step in rule.act.steps[: claim.step + 1] for address in step.to]
            for name, destination in updater.directory.audience(addresses, claim.owners, at).destinations.items():
                on_call.setdefault(name, (destination, {}))[1][claim.rule] = claim
    for _, thread in updater.group.log.threads_about(updater.history.id):
        if thread[0].occasion == "fallback" and thread[0].via_rota and thread[0].claims:
            entity_id, owners = updater.member.alarm.entity_id, thread[0].claims[0].owners
            fallback = updater.directory.audience(updater.directory.fallback_addresses(at, [entity_id], owners), (), at)
            for name, destination in fallback.destinations.items():
                on_call.setdefault(name, (destination, {claim.rule: claim for claim in thread[0].claims}))
    return on_call


def list_rules(updater: Updater, subscriber: Subscriber) -> list[CompiledRule]:
    """Those who were notified by a rule that has since been deleted still learn how the alarm ends."""
    rule_ids = dict.fromkeys([claim.rule for claim in subscriber.claims] or [subscriber.last.rule])
    return [rule.act if (rule := updater.group.rules.get(rule_id)) else DEFAULT_RULE for rule_id in rule_ids]


def is_responsible(updater: Updater, subscriber: Subscriber, timeline: Timeline) -> bool:
    """Whether a destination has been paged for a problem's rule and team, or is one of their recipients."""
    rule = updater.group.rules.get(timeline.rule)
    if rule is None:
        return False
    owners = filter_owners(timeline.owners[-1], rule.act, updater.directory)
    if any((claim.rule, claim.owners) == (rule.id, owners) for claim in subscriber.claims):
        return True
    addresses = [address for step in rule.act.steps for address in step.to]
    return subscriber.destination.name in updater.directory.audience(addresses, owners, updater.group.now).destinations


def find_teams_of_followers(
    updater: Updater, problems: Iterable[Problem]
) -> dict[str, tuple[Destination, list[Problem]]]:
    """Return the recipients of the first step for some problems, each with the problems that concern them."""
    recipients: dict[str, tuple[Destination, list[Problem]]] = {}
    for problem in problems:
        audience = updater.directory.audience(problem.rule.rule.to, problem.owners, updater.group.now)
        for name, destination in audience.responsible.items():
            recipients.setdefault(name, (destination, []))[1].append(problem)
    return recipients


def _newest_claims(thread: Sequence[LogEntry]) -> tuple[Claim, ...]:
    return tuple({(claim.rule, claim.owners): claim for entry in thread for claim in entry.claims}.values())


def uses_any(thread: Sequence[LogEntry], receivers: Collection[str]) -> bool:
    """Whether a destination is one of these receivers, or is a person who was notified through one."""
    return any(entry.receiver in receivers for entry in thread)


def is_unaware(updater: Updater, subscriber: Subscriber) -> bool:
    """Whether a destination was paged about an alarm that has since recovered, and has received nothing."""
    thread = subscriber.thread
    was_paged = any(entry.kind == "page" and entry.rule != BY_HAND for entry in thread)
    has_report = any(entry.kind == "past" and entry.result != "failed" for entry in thread)
    was_cancelled = any(mute.reason == "cancelled" for mute in updater.member.phase.mutes)
    has_received = any(entry.result == "delivered" and entry.kind != "update" for entry in thread)
    return was_paged and not (has_received or has_report or was_cancelled)
