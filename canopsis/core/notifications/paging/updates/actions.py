"""Reports what operators did, such as an acknowledgement, a comment or an assignment."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from msgspec import structs

from canopsis.core.alarms.alarm import OPERATOR_MARKS
from canopsis.core.alarms.muting import FLAPS
from canopsis.core.alarms.paging_history import NEVER, Happening
from canopsis.core.alarms.steps import ALERT_MARK_STEPS
from canopsis.core.notifications.happenings import RESOLVED
from canopsis.core.notifications.messages.context import MessageContext
from canopsis.core.notifications.paging.log import Claim, LogEntry
from canopsis.core.notifications.paging.manual_pages import claim_name
from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.core.notifications.paging.problems import filter_owners
from canopsis.core.notifications.paging.updates.sending import send_update, subscribe
from canopsis.core.notifications.paging.updates.subscribers import (
    Subscriber,
    is_responsible,
    is_unaware,
    list_rules,
    uses_any,
)
from canopsis.core.notifications.paging.updates.updater import Updater
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.rule import BY_HAND, Mode
from canopsis.core.people.links import find_contacts_of

_TAKING_OVER = ("ack", "snooze")
"""The actions that show that somebody is handling an alarm."""


def report_happening(updater: Updater, happening: Happening, subscriber: Subscriber) -> Iterator[OutgoingMessage]:
    if marks := _find_marks_of_own_alerts(updater, happening, subscriber):
        steps = tuple(mark | {"type": kind} for kind, mark in marks.items())
        happening = structs.replace(happening, words=tuple(marks), steps=steps)
    mutes = next((phase.mutes for phase in reversed(updater.history.phases) if phase.at <= happening.at), ())
    if "snooze" not in happening.words and any(mute.reason == "snoozed" for mute in mutes):
        return
    rules = [rule for rule in list_rules(updater, subscriber) if rule.mode is not Mode.FORWARDING]
    words = [word for word in happening.words if word != RESOLVED and any(word in rule.on for rule in rules)]
    if subscriber.destination.name in updater.paged:
        words = [word for word in words if word != FLAPS]
    if _must_learn_of_takeover(updater, subscriber, happening):
        words += [word for word in happening.words if word in _TAKING_OVER and word not in words]
    if words and (updater.member.is_open or not is_unaware(updater, subscriber)):
        rule = next((rule for rule in rules if not rule.on.isdisjoint(words)), None)
        rule_id = rule.rule.id if rule else None
        for message in send_update(updater, subscriber, tuple(words), happening=happening, rule_id=rule_id):
            yield replace(message, marks=marks)


def _find_marks_of_own_alerts(
    updater: Updater, happening: Happening, subscriber: Subscriber
) -> dict[str, dict[str, Any]]:
    """Return the ``ack`` or ``snooze`` of a single alert, if it was the last that a destination is paged for.

    For that destination it counts like one of the whole alarm. Its pager would otherwise go on ringing.
    """
    steps = {kind: step for kind, name in ALERT_MARK_STEPS.items() for step in happening.steps if step["type"] == name}
    is_last_of_batch = all(
        other.at != happening.at or other.rev <= happening.rev for other in updater.history.happenings
    )
    if len(steps) != 1 or happening.mute or not is_last_of_batch:
        return {}
    [(kind, step)] = steps.items()
    periods = []
    for timeline in updater.member.alarm.timelines:
        if timeline.is_failing and is_responsible(updater, subscriber, timeline):
            running = [p for p in timeline.mutes if p.end == NEVER and p.mute.reason == OPERATOR_MARKS[kind]]
            if not running:
                return {}
            periods += running
    last = max(periods, key=lambda period: period.start, default=None)
    if last is None or last.start != happening.at:
        return {}
    return {kind: step | ({"until": last.mute.until} if kind == "snooze" else {})}


def _must_learn_of_takeover(updater: Updater, subscriber: Subscriber, happening: Happening) -> bool:
    """Whether a destination must be notified of an acknowledgement or a snooze even if its rule omits those."""
    if uses_any(subscriber.thread, updater.directory.repeating):
        return True
    destination = subscriber.destination
    is_personal = bool(destination.contact) or "@" in destination.name
    has_acted = is_personal and uses_any(subscriber.thread, [happening.from_message])
    return bool(happening.from_message) and not has_acted


def forward_happening(updater: Updater, happening: Happening) -> Iterator[OutgoingMessage]:
    """Notify at once of an operator's action, for the rules that report only actions such as ``ack``."""
    for rule in filter(None, map(updater.group.rules.get, happening.rules)):
        words = tuple(word for word in happening.words if word in rule.act.on)
        if words and rule.act.mode is Mode.FORWARDING and rule.is_active(happening.at):
            claim = Claim(rule.id, owners=filter_owners(happening.owners, rule.act, updater.directory))
            audience = updater.directory.audience(rule.rule.to, happening.owners, happening.at)
            for destination in audience.destinations.values():
                subscriber = subscribe(updater, destination, claim, people=audience.people)
                yield from send_update(updater, subscriber, words, happening=happening, rule_id=rule.id)


def notify_assignee(updater: Updater, happening: Happening) -> Iterator[OutgoingMessage]:
    """Notify whoever the alarm was assigned to, unless they did it themselves or a rule has paged them."""
    request, directory = happening.request, updater.directory
    if request is None or request.kind != "assign":
        return
    entries = (*updater.group.log.entries_about(updater.history.id), *updater.pages)
    paged = {entry.destination for entry in entries if entry.kind == "page" and entry.rev >= happening.rev}
    audience = directory.audience(_list_addresses(request.to[0], directory), (), happening.at)
    for name, destination in audience.destinations.items():
        person = directory.contacts.get(destination.contact)
        is_author = person is not None and person.user_name == request.author
        # A message would open an incident in a pager.
        if not is_author and name not in paged and name not in directory.tracking:
            yield from send_update(
                updater, subscribe(updater, destination, Claim(BY_HAND)), ("assign",), happening=happening
            )


def _list_addresses(assignee: str, directory: Directory) -> list[str]:
    """Return the addresses for an assignee, which is free text: a contact, a team, a user or none of them."""
    if assignee in directory.contacts:
        return [f"contact:{assignee}"]
    if assignee in directory.teams:
        return [f"team:{assignee}"]
    return [f"contact:{contact.id}" for contact in find_contacts_of(assignee, directory.contacts.values())]


def deliver_late_notes(updater: Updater, entries: Sequence[LogEntry]) -> Iterator[OutgoingMessage]:
    """Deliver the note of a page by hand whose alarm had recovered before the page could be sent."""
    directory, now = updater.directory, updater.group.now
    claimed = {claim.rule for entry in (*entries, *updater.pages) for claim in entry.claims}
    for happening, request in updater.member.list_requests():
        if claim_name(happening) in claimed or not updater.group.holds.settled_until < happening.at <= now:
            continue
        audience = directory.audience(request.to, happening.owners, now)
        if not audience.destinations:
            fallback = directory.fallback_addresses(now, [updater.member.alarm.entity_id], happening.owners)
            audience = directory.audience(fallback, (), now)
        for destination in audience.destinations.values():
            subscriber = subscribe(updater, destination, Claim(claim_name(happening)))
            yield from send_update(
                updater, subscriber, ("page",), context=MessageContext(request=request), rule_id=BY_HAND
            )


def hand_over_acknowledged(updater: Updater, entries: Sequence[LogEntry]) -> Iterator[OutgoingMessage]:
    """Notify whoever comes on call of an acknowledged alarm. It no longer escalates, so they would miss it."""
    phase, directory, now = updater.member.phase, updater.directory, updater.group.now
    reasons = {mute.reason: mute for mute in phase.mutes}
    if "acknowledged" not in reasons or "maintenance" in reasons or phase.cause:
        return
    handovers = (entry.at for entry in entries if entry.occasion == "handover")
    known_at = max([reasons["acknowledged"].at, *handovers])
    own = (problem for problem in updater.problems if problem.member is updater.member and problem.timeline.is_failing)
    for problem in {(problem.rule_id, problem.owners): problem for problem in own}.values():
        rule = problem.rule
        audience = directory.audience(rule.rule.to, problem.owners, now)
        updater.group.wake_by(audience.valid_until)
        for name, destination in audience.destinations.items() if rule.is_active(now) else ():
            thread = updater.group.log.find_thread(updater.history.id, name)
            has_been_told = name in updater.paged or any(entry.at >= known_at for entry in thread)
            # A message would open an incident in a pager.
            if not destination.via_rota or name in directory.tracking or has_been_told:
                continue
            is_new = name not in directory.audience(rule.rule.to, problem.owners, known_at).destinations
            if is_new or (not thread and any(entry.via_rota and entry.rule == rule.id for entry in entries)):
                updater.paged.add(name)
                subscriber = subscribe(updater, destination, Claim(rule.id, owners=problem.owners))
                context = MessageContext(occasion="handover")
                yield from send_update(updater, subscriber, ("ack",), context=context, rule_id=rule.id)
