"""Reports that an alarm, or all that a destination was paged for, has ended."""

from collections.abc import Iterator, Sequence

from msgspec import structs

from canopsis.core.alarms.muting import OPENED
from canopsis.core.alarms.paging_history import AlertHistory
from canopsis.core.notifications.happenings import RESOLVED
from canopsis.core.notifications.messages.context import MessageContext, PastProblem
from canopsis.core.notifications.paging.log import NO_DESTINATION
from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.core.notifications.paging.updates.related import list_related, stands_for_failing_alarm
from canopsis.core.notifications.paging.updates.sending import build_entry, send_update
from canopsis.core.notifications.paging.updates.states import report_state
from canopsis.core.notifications.paging.updates.subscribers import (
    Subscriber,
    is_responsible,
    is_unaware,
    list_rules,
    uses_any,
)
from canopsis.core.notifications.paging.updates.updater import Updater
from canopsis.core.notifications.recipients.directory import Destination
from canopsis.core.notifications.rule import BY_HAND, CompiledRule
from canopsis.core.status import WEIGHTS


def report_end(updater: Updater, subscriber: Subscriber) -> Iterator[OutgoingMessage]:
    """Send "resolved". Somebody who never got the page gets a report of the past problem instead."""
    name = subscriber.destination.name
    if any(entry.destination == name and RESOLVED in entry.happened for entry in updater.pages):
        return
    if _is_end_postponed(updater, subscriber):
        updater.is_unfinished = True
    elif is_unaware(updater, subscriber):
        updater.withdrawn.update(entry.id for entry in subscriber.thread if entry.result == "pending")
        timelines = updater.member.alarm.timelines
        state = max((timeline.worst_state for timeline in timelines), key=WEIGHTS.__getitem__, default=0)
        seconds = max((timeline.count_seconds(updater.history.closed_at) for timeline in timelines), default=0.0)
        context = MessageContext(occasion="problem", past=PastProblem(state, seconds))
        rule_id = list_rules(updater, subscriber)[0].rule.id
        yield from send_update(updater, subscriber, (OPENED, RESOLVED), context=context, rule_id=rule_id, kind="past")
    elif rule := _find_resolving_rule(updater, subscriber):
        yield from send_update(updater, subscriber, (RESOLVED,), rule_id=rule.rule.id, kind="resolution")
        yield from _log_shared_resolutions(updater, subscriber, rule.rule.id)


def report_ended_alerts(
    updater: Updater, subscriber: Subscriber, ended: Sequence[AlertHistory]
) -> Iterator[OutgoingMessage]:
    """Send a destination its resolution, which also closes its incident, although the alarm stays open."""
    thread, rule = subscriber.thread, _find_resolving_rule(updater, subscriber)
    was_paged_by_hand = any(entry.rule == BY_HAND for entry in thread)
    has_received = any(entry.kind == "page" and entry.result == "delivered" for entry in thread)
    if rule is None or was_paged_by_hand or not has_received:
        yield from report_state(updater, subscriber)
    elif subscriber.destination.name not in updater.paged and not _is_end_postponed(updater, subscriber):
        service = updater.member.alarm.entity_id.partition(":")[2]
        context = MessageContext(
            occasion="alerts_ended",
            ended_alerts=tuple(alert.text or service for alert in ended),
            remaining_alerts=sum(alert.count for alert in updater.history.alerts if alert.spans[-1].state),
        )
        yield from send_update(
            updater, subscriber, (RESOLVED,), context=context, rule_id=rule.rule.id, kind="resolution"
        )


def _log_shared_resolutions(updater: Updater, subscriber: Subscriber, rule_id: str) -> Iterator[OutgoingMessage]:
    """Write a log entry for each similar alarm that this resolution also lists as cleared.

    Without that entry, the alarm would count as already paged if it failed again.
    """
    name = subscriber.destination.name
    if _tracks_each_alarm(updater, subscriber):
        return
    for alarms, state in list_related(updater, subscriber):
        alarm = alarms[0]
        if not state and updater.group.log.find_thread(alarm.history.id, name):
            names = {"history": alarm.history.id, "alarm_id": alarm.id, "entity_id": alarm.entity_id}
            entry = build_entry(updater, Destination(NO_DESTINATION, ""), rule_id, "resolution")
            yield OutgoingMessage(structs.replace(entry, **names, rev=alarm.history.rev, shared_with=name))


def _tracks_each_alarm(updater: Updater, subscriber: Subscriber) -> bool:
    """Whether a destination is a pager or a program, which needs a resolution for each alarm that it was sent."""
    thread, directory = subscriber.thread, updater.directory
    return uses_any(thread, directory.tracking) or uses_any(thread, directory.webhooks)


def _find_resolving_rule(updater: Updater, subscriber: Subscriber) -> CompiledRule | None:
    """Return the rule that sends a destination its resolution. One that repeats pages always needs it."""
    if _shares_resolution(updater, subscriber):
        return None
    rules = list_rules(updater, subscriber)
    default = rules[0] if uses_any(subscriber.thread, updater.directory.repeating) else None
    return next((rule for rule in rules if RESOLVED in rule.on), default)


def _shares_resolution(updater: Updater, subscriber: Subscriber) -> bool:
    """Whether a later page was about a similar alarm, so that one resolution can follow for both."""
    if not updater.similar_keys or _tracks_each_alarm(updater, subscriber):
        return False
    pages = (page for page in reversed(updater.group.log.pages_to(subscriber.destination.name)) if page.is_delivered)
    own_id = updater.history.id
    for entry in (page.entry for page in pages if page.entry.kind == "page"):
        if entry.history == own_id or entry.subject in updater.similar_keys:
            return entry.history != own_id
    return False


def _is_end_postponed(updater: Updater, subscriber: Subscriber) -> bool:
    member, group = updater.member, updater.group
    timelines = () if member.is_open else member.alarm.timelines
    # A check that keeps failing again is resolved only once it stays OK.
    recurring = (timeline for timeline in timelines if timeline.began_at < updater.history.reopened_at)
    if not group.has_passed(max((timeline.ends_at for timeline in recurring), default=0.0)):
        return True
    followers = (problem for problem in updater.problems if problem.member is not member)
    if any(problem.timeline.is_failing and problem.link for problem in followers):
        return True
    if stands_for_failing_alarm(updater, member, subscriber):
        return True
    return not group.has_passed(_find_next_summary_time(updater, subscriber)) or _has_failing_similar(
        updater, subscriber
    )


def _has_failing_similar(updater: Updater, subscriber: Subscriber) -> bool:
    """Whether a similar alert of the destination fires. One that a pager or a program knows of has its own end.

    One in a maintenance window does not count, because that can last for days.
    """
    group, name = updater.group, subscriber.destination.name
    for other in group.members if updater.similar_keys else ():
        is_in_window = any(mute.reason == "maintenance" for mute in other.phase.mutes)
        if (
            other is updater.member
            or not other.state
            or is_in_window
            or updater.similar_keys.isdisjoint(other.alarm.group_keys)
        ):
            continue
        pages = group.log.pages_mentioning(other.alarm.entity_id) if _tracks_each_alarm(updater, subscriber) else ()
        named_at = max((page.entry.at for page in pages if page.entry.destination == name), default=0.0)
        failing = (
            timeline for timeline in other.alarm.timelines if timeline.is_failing and named_at < timeline.began_at
        )
        if any(is_responsible(updater, subscriber, timeline) for timeline in failing):
            return True
    return False


def _find_next_summary_time(updater: Updater, subscriber: Subscriber) -> float:
    """Return when a resolution of similar alerts may follow their last page. They often return before that."""
    thread = subscriber.thread
    was_ended_by_hand = any(alert.spans[-1].is_final for alert in updater.history.alerts)
    # An open incident would go on escalating in the pager's own service.
    if not updater.similar_keys or was_ended_by_hand or uses_any(thread, updater.directory.tracking):
        return 0.0
    pages = (entry for entry in thread if entry.kind == "page" and entry.result == "delivered")
    interval = min(rule.group_interval for rule in list_rules(updater, subscriber))
    return max((entry.at + interval for entry in pages), default=0.0)
