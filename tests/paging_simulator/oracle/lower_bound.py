"""No missed page: somebody responsible is reached, each step follows on time, and the fallback is used."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from math import inf

from tests.paging_simulator.oracle.duties import Duty
from tests.paging_simulator.oracle.guarantee import (
    BEAT,
    FEW_SECONDS,
    GROUPING_WAIT,
    LONGEST_RETRY_PAUSE,
    RETRY_INTERVAL,
    RETRY_WAIT,
    SHARED_PAGE,
    STAYED_DOWN,
)
from tests.paging_simulator.oracle.model import AlarmModel, DayModel
from tests.paging_simulator.oracle.periods import NEVER, Periods, between, union
from tests.paging_simulator.oracle.report import Report
from tests.paging_simulator.oracle.staff import Roster, merge_rosters
from tests.paging_simulator.scenario import MINUTE


def first_overrun(duty: Duty, unmet: Periods, bound: float = FEW_SECONDS, retried: Periods = NEVER) -> float | None:
    """Return the start of the first stretch in which something stayed `unmet` for longer than allowed.

    The failures of a crash loop add up, although each is shorter than the bound.
    """
    if not unmet:
        return None
    for start, end in unmet | duty.short_breaks:
        pieces = unmet & between(start, end)
        waited = sum(max(0.0, piece_end - piece_start - BEAT) for piece_start, piece_end in pieces)
        allowed = bound - BEAT
        if duty.model.grouping_lag.overlaps(start, end):
            allowed += GROUPING_WAIT
        if retried.overlaps(start, end):
            allowed += RETRY_WAIT
        if waited > allowed:
            return pieces.starts[0]
    return None


def split_at(periods: Periods, moments: Iterable[float]) -> Periods:
    return periods - Periods((moment, moment + 0.001) for moment in moments) if periods else periods


def related_alarms(alarm: AlarmModel) -> list[AlarmModel]:
    return [alarm, *(membership.cause for membership in alarm.memberships)]


def check_somebody_is_reached(alarm: AlarmModel, duties: list[Duty], report: Report) -> None:
    """The guarantee itself: a delivered message, a mute, or the mark "nobody notified"."""
    needing = [duty for duty in duties if duty.must_notify]
    if not needing:
        return
    reached = union((duty.reached | duty.taken_over) & duty.applies for duty in duties)
    marked = alarm.unnotified | union(each.cause.unnotified & each.periods for each in alarm.memberships)
    # Once any rule pages for a follower through its cause, the cause's escalation decides about the mark.
    waiting_for_cause = union(duty.may_wait & duty.may_notify & alarm.grouped for duty in duties)
    for duty in needing:
        unreached = duty.must_notify - duty.may_wait - waiting_for_cause - reached
        messages = [message for each in related_alarms(alarm) for message in each.messages] if unreached else []
        retried = Periods((each.created, min(each.delivered, each.failed)) for each in messages).longer_than(BEAT)
        unreached = split_at(unreached, bound_restarts(alarm, duties)) if unreached else NEVER
        about = {"alarm": alarm, "rule": duty.rule.id}
        # Each step and the fallback of each rule may fail in turn, which takes the sender a beat to notice.
        attempts = sum(len(each.steps) + 1 for each in duties) if any(each.failed < inf for each in messages) else 0
        missed = first_overrun(duty, unreached - marked, FEW_SECONDS + attempts * BEAT, retried)
        report.check_never("missed_page", missed, **about)
        if not unreached & marked:
            continue
        for destination in duty.model.fallback:
            unpaged = (unreached & duty.model.fallback[destination]) - duty.paged.get(destination, NEVER)
            # Each step of each rule may take its time to fail.
            bound = sum(len(each.steps) for each in duties) * (FEW_SECONDS + (RETRY_WAIT if retried else 0))
            report.check_never("fallback_missed", first_overrun(duty, unpaged, bound), detail=destination, **about)
        roster = merge_rosters([duty.responsible, duty.model.fallback])
        for destination, periods in roster.items():
            reachable = (unreached & periods) - duty.model.staff.outages(destination)
            bound = max(RETRY_INTERVAL, LONGEST_RETRY_PAUSE) + len(duty.steps) * RETRY_WAIT
            report.check_never("gave_up", first_overrun(duty, reachable, bound), detail=destination, **about)


def bound_restarts(alarm: AlarmModel, duties: list[Duty]) -> Iterator[float]:
    """Yield the times from which the bound counts again, because a new message is needed."""
    for each in related_alarms(alarm):
        yield from each.rises
        yield from each.muted.ends
        yield from (mark.start for mark in each.marks)
    for membership in alarm.memberships:
        yield from (membership.start, membership.end)
    for duty in duties:
        yield duty.version.end
        for roster in duty.steps:
            yield from (end for periods in roster.values() for end in periods.ends)


def check_escalation(duty: Duty, report: Report) -> None:
    """While nobody acknowledges, everybody in each step is paged in time, also whoever takes over a shift."""
    alarm, model = duty.alarm, duty.model
    escalating = duty.must_notify - duty.held - (duty.may_wait - model.downtime)
    if not escalating:
        return
    regroupings = [
        edge for each in alarm.memberships if not each.is_independent(duty.rule.id) for edge in (each.start, each.end)
    ]
    cause_mutes = [edge for each in alarm.memberships for mark in each.cause.marks for edge in (mark.start, mark.end)]
    quiet_breaks = duty.short_breaks - alarm.muted - model.downtime.shifted(-BEAT)
    for start, end in split_at(escalating | quiet_breaks, regroupings + cause_mutes):
        run = (escalating & between(start, end)) - model.downtime
        if run:
            check_steps(duty, run, report)
            check_reminders(duty, run, report)
            check_page_after_flapping(duty, run, report)


def check_steps(duty: Duty, run: Periods, report: Report) -> None:
    # The sender is sure to notice only what lasts for a beat.
    noticed = run.longer_than(BEAT)
    delays = [step.after for step in duty.rule.escalate] + [inf]
    due = noticed.first_from(-inf)
    for number, (roster, delay) in enumerate(zip(duty.steps, delays, strict=True)):
        if due == inf:
            return
        for destination, periods in roster.items():
            responsible = run & periods & between(due, inf)
            if responsible:
                takes_over = responsible.starts[0] > due
                kind = "handover_missed" if takes_over else "escalation_late" if number else "first_step_missed"
                late = first_overrun(duty, responsible - duty.paged.get(destination, NEVER))
                detail = f"step {number}, {destination}"
                report.check_never(kind, late, alarm=duty.alarm, rule=duty.rule.id, detail=detail)
        sent = due + 2 * BEAT + (GROUPING_WAIT if duty.model.grouping_lag.overlaps(due, due + BEAT) else 0)
        sent = noticed.shifted(ends_by=-BEAT).first_from(sent)
        due = noticed.shifted(ends_by=-BEAT).first_from(sent + min(delay, time_to_fail(duty, roster, sent)))


def time_to_fail(duty: Duty, roster: Roster, sent: float) -> float:
    """Return how long after `sent` it is clear that a step reaches nobody. Infinity if it may reach somebody."""
    earliest = min(each.opened for each in related_alarms(duty.alarm))
    destinations = [name for name, periods in roster.items() if periods.overlaps(earliest, sent + RETRY_WAIT)]
    if not destinations:
        return 0.0
    all_fail = all(duty.model.staff.outages(name).covers(earliest, sent + RETRY_WAIT + BEAT) for name in destinations)
    same_people = all(roster[name].covers(earliest, sent + RETRY_WAIT) for name in destinations)
    return RETRY_WAIT if all_fail and same_people else inf


def page_times(duty: Duty) -> list[float]:
    return [page.created for each in related_alarms(duty.alarm) for page in (*each.pages, *each.state_reports)]


def check_reminders(duty: Duty, run: Periods, report: Report) -> None:
    if duty.rule.repeat is None:
        return
    interval = duty.rule.repeat + (SHARED_PAGE if len(duty.model.versions) > 1 else 0)
    # After an edit, the interval counts from when the edited rule takes the alarm up.
    starts = page_times(duty) + (run.starts[:1] if duty.version.start else [])
    recently_paged = Periods((start, start + interval) for start in starts)
    staff = duty.model.staff
    reachable = union(periods for name, periods in duty.steps[0].items() if not staff.outages(name))
    overdue = first_overrun(duty, (run & reachable) - recently_paged)
    report.check_never("reminder_missed", overdue, alarm=duty.alarm, rule=duty.rule.id)


def check_page_after_flapping(duty: Duty, run: Periods, report: Report) -> None:
    """A flapping alarm that then stays down is paged again."""
    alarm = duty.alarm
    if not alarm.flapping:
        return
    staff = duty.model.staff
    reachable = union(periods for name, periods in duty.steps[0].items() if not staff.outages(name))
    relevant = (run & reachable & alarm.flapping) - alarm.grouped
    for due, end in alarm.stayed_down:
        deadline = due + FEW_SECONDS + GROUPING_WAIT
        if deadline < end and relevant.covers(due - STAYED_DOWN, deadline):
            was_paged = any(due - MINUTE <= created <= deadline for created in page_times(duty))
            report.check("stayed_down_unreported", was_paged, at=due, alarm=alarm, rule=duty.rule.id)


def check_direct_rules(model: DayModel, alarm: AlarmModel, report: Report) -> None:
    """A rule with a notifier sends each new alarm at once, grouped or not. If that fails, it is not kept quiet."""
    for version in model.versions:
        rule = version.rule
        matches = not rule.states or alarm.state_at(alarm.opened) in rule.states
        if not rule.direct or not matches or alarm.opened in alarm.muted or alarm.opened in alarm.flapping:
            continue
        own = [message for message in alarm.messages if message.rule == rule.id]
        is_sent = any(message.created <= alarm.opened + BEAT for message in own)
        report.check("direct_message_missed", is_sent, at=alarm.opened, alarm=alarm, rule=rule.id)
        if not is_sent or own[0].failed == inf:
            continue
        start, end = own[0].failed, own[0].failed + FEW_SECONDS + GROUPING_WAIT + RETRY_WAIT
        is_unchanged = alarm.states[0][1] > end and not (alarm.muted | alarm.grouped).overlaps(alarm.opened, end)
        if is_unchanged and not model.downtime.overlaps(start, end):
            is_known = alarm.unnotified.overlaps(alarm.opened, end) or any(m.delivered <= end for m in alarm.messages)
            report.check("direct_failure_hidden", is_known, at=start, alarm=alarm, rule=rule.id)
