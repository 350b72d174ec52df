"""Recognises the faults that users had found in release 5e6e166, among the violations of a day.

The oracle knows nothing of them. Each is recognised by the kind of violation and by its circumstances. One fault is
missing here, a digest that hides the alarm that matters, because the simulator makes no digests.
"""

from __future__ import annotations

from math import inf

from tests.paging_simulator.observations import Observations
from tests.paging_simulator.oracle.duties import Duty
from tests.paging_simulator.oracle.model import DayModel
from tests.paging_simulator.oracle.report import Violation
from tests.paging_simulator.scenario import Day


def acknowledged_problem_got_worse(violation: Violation, duty: Duty) -> bool:
    alarm = duty.alarm
    worsenings = [mark.end for mark in alarm.marks if mark.action == "ack" and mark.end in alarm.rises]
    is_after_worsening = any(0 <= violation.at - each <= duty.rule.after for each in worsenings)
    return violation.kind == "missed_page" and is_after_worsening and len(alarm.active.spans) == 1


def other_team_hidden_behind_acknowledged_cause(violation: Violation, duty: Duty) -> bool:
    causes = [each.cause for each in duty.alarm.memberships if violation.at in each.periods]
    is_hidden = any(violation.at in cause.handled and cause.host.team != duty.alarm.host.team for cause in causes)
    has_own_people = duty.rule.team or "alarm:team" in duty.rule.to
    return violation.kind == "missed_page" and is_hidden and bool(has_own_people)


def handover_notified_nobody(violation: Violation, duty: Duty) -> bool:
    was_paged = any(page.delivered < violation.at for page in duty.alarm.pages)
    return violation.kind == "handover_missed" and was_paged and is_simple(duty)


def empty_step_delayed_the_next(violation: Violation, duty: Duty) -> bool:
    has_empty_step = any(not any(violation.at in each for each in step.values()) for step in duty.steps[1:-1])
    is_steady = len(duty.alarm.states) <= 2
    return violation.kind == "escalation_late" and has_empty_step and is_steady and is_simple(duty)


def failed_delivery_counted_as_delivered(violation: Violation, duty: Duty) -> bool:
    earlier = [page for page in duty.alarm.pages if page.created <= violation.at + 5]
    return violation.kind == "missed_page" and bool(earlier) and all(page.failed < inf for page in earlier)


def short_break_restarted_the_clock(violation: Violation, duty: Duty) -> bool:
    first_page = min((page.created for page in duty.alarm.pages if page.delivered < page.created + 1), default=inf)
    had_break = any(first_page < start < violation.at for start in duty.short_breaks.starts)
    return violation.kind == "escalation_late" and had_break and is_simple(duty)


def crash_loop_notified_nobody(violation: Violation, duty: Duty) -> bool:
    failures = duty.matching.spans
    is_crash_loop = len(failures) >= 3 and all(end - start < duty.rule.after for start, end in failures)
    return violation.kind == "missed_page" and is_crash_loop and not duty.alarm.messages and is_simple(duty)


def flapping_alarm_stayed_down_in_silence(violation: Violation, _duty: Duty) -> bool:
    return violation.kind == "stayed_down_unreported"


def follower_outlived_its_cause_unannounced(violation: Violation, duty: Duty) -> bool:
    has_just_left = any(0 <= violation.at - departure <= 5 for departure in duty.alarm.departures)
    return violation.kind in ("missed_page", "first_step_missed", "escalation_early") and has_just_left


def nobody_to_notify_was_invisible(violation: Violation, duty: Duty) -> bool:
    return violation.kind == "missed_page" and not any(violation.at in each for each in duty.responsible.values())


def chain_of_causes_paged_early(violation: Violation, duty: Duty) -> bool:
    gets_own_cause = any(each.start > violation.at for each in duty.alarm.memberships)
    return violation.kind == "cause_paged_early" and gets_own_cause


def is_simple(duty: Duty) -> bool:
    """Tell whether no group, mute or edit could be the reason instead."""
    return not duty.alarm.memberships and not duty.alarm.muted and not duty.version.start


KNOWN_FAULTS = (
    acknowledged_problem_got_worse,
    other_team_hidden_behind_acknowledged_cause,
    handover_notified_nobody,
    empty_step_delayed_the_next,
    failed_delivery_counted_as_delivered,
    short_break_restarted_the_clock,
    crash_loop_notified_nobody,
    flapping_alarm_stayed_down_in_silence,
    follower_outlived_its_cause_unannounced,
    nobody_to_notify_was_invisible,
    chain_of_causes_paged_early,
)


def classify(day: Day, observations: Observations, violations: list[Violation]) -> set[str]:
    """Return the names of the known faults that the violations show."""
    model, found = DayModel(day, observations), set()
    for violation in violations:
        version = model.version_at(violation.rule, violation.at)
        if version is not None:
            duty = Duty(model, model.alarms[violation.alarm_id], version)
            found.update(fault.__name__ for fault in KNOWN_FAULTS if fault(violation, duty))
    return found
