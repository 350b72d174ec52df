"""Decides what a problem needs now: a response, a single page, a report, or nothing."""

from collections.abc import Mapping, Sequence
from enum import Enum, auto

from canopsis.core.alarms.paging_history import Mute
from canopsis.core.notifications.paging.coverage import ProblemPage, list_reached
from canopsis.core.notifications.paging.group import Group, Member
from canopsis.core.notifications.paging.log import OWN_NOTIFIER
from canopsis.core.notifications.paging.problems import Problem
from canopsis.core.notifications.paging.waits import has_ended_in_repair

ProblemsByAlarm = Mapping[Member, Sequence[Problem]]


class Need(Enum):
    RESPONSE = auto()
    """The problem is due and fails. Steps and reminders follow until somebody acknowledges."""

    SINGLE_PAGE = auto()
    """Somebody else has muted the problem, so one delivered page is enough."""

    REPORT = auto()
    """The problem ended before anybody was reached, so one delivered report is enough."""


def find_need(problem: Problem, pages: Sequence[ProblemPage], by_alarm: ProblemsByAlarm, group: Group) -> Need | None:
    timeline, mute = problem.timeline, problem.mute
    is_active = timeline.is_failing and mute is None
    if problem.rule.rule.notifier:
        # The worker has queued its message. Only the delivery is left to watch.
        was_sent = any(sent.is_current and sent.destination == OWN_NOTIFIER for sent in pages)
        return Need.RESPONSE if is_active and was_sent and not _is_feed_beside_page(problem, by_alarm) else None
    if is_active:
        return Need.RESPONSE if group.is_due(problem.member, problem.ready_at) else None

    reached = list_reached(problem, pages)
    if problem.past is not None:
        is_unreported = not reached and not has_ended_in_repair(problem, pages, group)
        return Need.REPORT if is_unreported and group.has_passed(_find_report_time(problem)) else None
    if timeline.is_failing and mute is not None and _was_muted_by_others(problem, mute, by_alarm):
        # If only the fallback was reached, the problem's own team still gets its page when it comes on call.
        is_unpaged = all(entry.occasion == "fallback" for entry in reached)
        is_in_hours = problem.hours is not None and problem.due_at < problem.hours.stop
        return Need.SINGLE_PAGE if is_unpaged and is_in_hours and group.has_passed(problem.due_at) else None
    return None


def _is_feed_beside_page(problem: Problem, by_alarm: ProblemsByAlarm) -> bool:
    """A broken feed to a program must not wake the fallback for each alert that another rule pages for."""
    others = (other for other in by_alarm[problem.member] if other.timeline.alert == problem.timeline.alert)
    return problem.rule.rule.is_feed and any(other.timeline.is_failing and other.rule.rule.to for other in others)


def _find_report_time(problem: Problem) -> float:
    """A problem that may come back is reported once it has really ended, so that a page can replace the report."""
    timeline, member = problem.timeline, problem.member
    if timeline.is_failing:
        return 0.0  # It is in a window now, and was due before that.
    is_recurring = timeline.began_at < member.history.reopened_at
    return timeline.ends_at if member.is_open or is_recurring else min(member.history.closed_at, timeline.ends_at)


def _was_muted_by_others(problem: Problem, mute: Mute, by_alarm: ProblemsByAlarm) -> bool:
    """Whether the person who muted a problem may have been paged for something else: its cause, or another alert."""

    def has_same_recipients(other: Problem) -> bool:
        return (other.rule_id, other.owners) == (problem.rule_id, problem.owners)

    if mute.scope == "with_cause" and problem.link is not None:
        return not any(map(has_same_recipients, by_alarm.get(problem.link.cause, ())))
    if mute.scope != "shared":
        return False
    firing = [
        other for other in by_alarm[problem.member] if other.timeline.began_at <= mute.at <= other.timeline.break_at
    ]
    own_alerts = {other.timeline.alert for other in firing if has_same_recipients(other)}
    return any(other.timeline.alert not in own_alerts for other in firing)
