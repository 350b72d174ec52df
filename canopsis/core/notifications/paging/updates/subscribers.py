"""Finds who gets an alarm's updates: whoever was sent a message about it."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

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
        last: The last of that.
        claims: The escalations that it is part of.
    """

    destination: Destination
    thread: Sequence[LogEntry]
    last: LogEntry
    claims: tuple[Claim, ...] = ()
    people: Sequence[str] = ()


def find_subscribers(updater: Updater) -> list[Subscriber]:
    directory, subscribers = updater.directory, []
    for name, thread in updater.group.log.threads_about(updater.history.id):
        last = thread[-1]
        if last.contact not in directory.inactive or uses_any(thread, directory.tracking):
            destination = Destination(name, name, last.contact, last.via_rota)
            subscribers.append(Subscriber(destination, thread, last, _newest_claims(thread)))
    return subscribers


def should_not_ring(updater: Updater, subscriber: Subscriber) -> bool:
    """Whether somebody was only escalated to, or has gone off call. An update is then no reason to wake them."""
    pages = [entry for entry in subscriber.thread if entry.kind == "page"]
    if not pages or not subscriber.destination.contact:
        return False
    rules = ((updater.group.rules.get(claim.rule), claim.owners) for claim in subscriber.claims)
    first_steps = [
        updater.directory.audience(rule.rule.to, owners, updater.group.now) for rule, owners in rules if rule
    ]
    if not first_steps or any(subscriber.destination.name in audience.destinations for audience in first_steps):
        return False
    return pages[0].occasion == "escalation" or (pages[0].via_rota and pages[0].occasion != "fallback")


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
