"""Reports that an alarm, or all that a destination was paged for, has ended."""

from collections.abc import Iterator, Sequence

from msgspec import structs

from canopsis.core.alarms.muting import OPENED
from canopsis.core.alarms.paging_history import AlertHistory
from canopsis.core.notifications.happenings import RESOLVED
from canopsis.core.notifications.messages.context import MessageContext, PastProblem
from canopsis.core.notifications.paging.escalation import SUMMARY_INTERVAL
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
    """Whether a later page about a similar alarm has named this one, so that one resolution can follow for both."""
    name = subscriber.destination.name
    if _tracks_each_alarm(updater, subscriber):
        return False
    pages = updater.group.log.pages_mentioning(updater.member.alarm.entity_id)
    last = next((page for page in reversed(pages) if page.entry.destination == name), None)
    if last is None or not last.is_delivered or last.entry.kind != "page" or last.entry.history == updater.history.id:
        return False
    return last.entry.subject in updater.similar_keys


def _is_end_postponed(updater: Updater, subscriber: Subscriber) -> bool:
    member, group = updater.member, updater.group
    timelines = () if member.is_open else member.alarm.timelines
    # A check that keeps failing again is resolved only once it stays OK.
    recurring = (timeline for timeline in timelines if timeline.began_at < updater.history.reopened_at)
    if not group.has_passed(max((timeline.ends_at for timeline in recurring), default=0.0)):
        return True
    followers = (problem for problem in updater.problems if problem.member is not member)
    if any(problem.timeline.is_failing and problem.stay for problem in followers):
        return True
    if stands_for_failing_alarm(updater, member, subscriber):
        return True
    return not group.has_passed(_find_next_summary_time(updater, subscriber)) or _awaits_summary(updater, subscriber)


def _awaits_summary(updater: Updater, subscriber: Subscriber) -> bool:
    """Whether a similar alert fires that the destination has yet to learn of. Its group is not resolved then."""
    group, name = updater.group, subscriber.destination.name
    for other in group.members if updater.similar_keys else ():
        if other is updater.member or not other.state or updater.similar_keys.isdisjoint(other.alarm.group_keys):
            continue
        pages = (page.entry for page in group.log.pages_mentioning(other.alarm.entity_id))
        named_at = max((entry.at for entry in pages if entry.destination == name), default=0.0)
        for timeline in other.alarm.timelines:
            is_new = timeline.is_failing and named_at < timeline.began_at
            if is_new and is_responsible(updater, subscriber, timeline):
                # One that is muted gets no summary.
                due_at = timeline.find_due_time(group.rules[timeline.rule].act.after)
                if not group.has_passed(due_at + SUMMARY_INTERVAL):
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
    return max((entry.at + SUMMARY_INTERVAL for entry in pages), default=0.0)
