"""No flood: every page has a reason, goes to somebody responsible, is not early, and uses up that reason."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from math import inf, log2
from typing import NamedTuple

from tests.paging_simulator.observations import Message
from tests.paging_simulator.oracle.duties import SURELY_LONG, SURELY_SHORT, Duty, matching_periods, shown_state
from tests.paging_simulator.oracle.guarantee import (
    BEAT,
    FEW_SECONDS,
    LONGEST_RETRY_PAUSE,
    MIN_GROUP_GROWTH,
    SEVERITY,
    STAYED_DOWN,
    YOUNG_CAUSE_WAIT,
)
from tests.paging_simulator.oracle.model import AlarmModel, DayModel
from tests.paging_simulator.oracle.periods import ALWAYS, NEVER, Periods, between, next_after, union
from tests.paging_simulator.oracle.report import Report


@dataclass
class Member:
    """An alarm on whose behalf a group can be paged, during the `periods` in which it belongs to that group."""

    duty: Duty
    periods: Periods

    def may_page(self) -> Periods:
        return self.duty.may_notify & self.periods


class Reason(NamedTuple):
    """A reason for one page, which can be sent from `start` to `end`. `is_first` if it begins a run or a shift."""

    start: float
    end: float
    is_first: bool = False


def members_of(subject: AlarmModel, rule_id: str, duties: dict[str, list[Duty]]) -> list[Member]:
    following = union(each.periods for each in subject.memberships if not each.may_be_independent)
    places = [(subject, ALWAYS - following), *((each.follower, each.periods) for each in subject.followers)]
    return [Member(duty, periods) for alarm, periods in places for duty in duties[alarm.id] if duty.rule.id == rule_id]


def is_near(periods: Periods, moment: float) -> bool:
    return periods.overlaps(moment - BEAT, moment + 0.01)


def check_pages(model: DayModel, subject: AlarmModel, duties: dict[str, list[Duty]], report: Report) -> None:
    direct_rules = {version.rule.id for version in model.versions if version.rule.direct}
    by_rule: dict[str, list[Message]] = {}
    for page in subject.pages:
        if page.rule not in direct_rules:
            by_rule.setdefault(page.rule, []).append(page)
    for rule_id, pages in by_rule.items():
        members = members_of(subject, rule_id, duties)
        for page in pages:
            check_reason(model, subject, members, page, report)
        for destination in dict.fromkeys(page.destination for page in pages):
            delivered = [page for page in pages if page.destination == destination and page.delivered < inf]
            check_number(subject, members, delivered, report)


def check_reason(model: DayModel, subject: AlarmModel, members: list[Member], page: Message, report: Report) -> None:
    now, destination = page.created, page.destination
    about = {"at": now, "alarm": subject, "rule": page.rule, "detail": f"to {destination}"}
    due = [member for member in members if is_near(member.may_page(), now)]
    report.check("page_without_reason", due, **about)
    if not due:
        return
    # An escalation that is going on does not wait again, even if the rule has been edited.
    was_paged = any(earlier.rule == page.rule and earlier.created < now for earlier in subject.pages)
    if not was_paged and all(member.duty.version.start < subject.opened for member in due):
        report.check("cause_paged_early", not is_young_cause(subject, due, now), **about)
    responsible = [member for member in due if is_near(member.duty.responsible.get(destination, NEVER), now)]
    is_on_time = any(now + BEAT >= earliest_page(subject, members, member, page) for member in responsible)
    if is_on_time or destination not in model.fallback:
        report.check("page_to_wrong_person", responsible, **about)
        report.check("escalation_early", is_on_time or not responsible, **about)
    elif not any(earlier.destination == destination and earlier.created < now for earlier in subject.pages):
        all_reached = all(
            each.duty.surely_reached(by_fallback=False).covers(now - 2 * BEAT, now + 0.01) for each in due
        )
        report.check("needless_fallback", not all_reached, **about)


def is_young_cause(subject: AlarmModel, due: list[Member], now: float) -> bool:
    """Tell whether a cause is paged before its own `after`, although its followers can still wait."""
    after = min(member.duty.rule.after for member in due)
    if not matching_periods(due[0].duty.rule, subject).covers(now, now + 0.01) and now + BEAT >= subject.opened + after:
        return False  # A rule does not add up the failures of a cause that it does not match, and goes by its age.
    has_lasted = subject.lasted(subject.active, after, short_break=SURELY_LONG).overlaps(-inf, now + BEAT)
    return not has_lasted and not any(each.duty.may_have_lasted.overlaps(-inf, now - YOUNG_CAUSE_WAIT) for each in due)


def earliest_page(subject: AlarmModel, members: list[Member], member: Member, page: Message) -> float:
    """Return the earliest time at which the escalation can have arrived at the destination of a page."""
    duty, now = member.duty, page.created
    if is_near(duty.steps[0].get(page.destination, NEVER), now):
        return -inf
    problems = duty.model.unbroken(union(each.may_page() for each in members), shorter_than=SURELY_LONG)
    restarts = [*problems.starts, *subject.mute_ends]
    if duty.alarm is subject and not subject.followers:
        restarts += duty.new_runs
    start = earliest = max(moment for moment in restarts if moment <= now + 0.01)
    for roster, step in zip(duty.steps, duty.rule.escalate, strict=False):
        if is_near(roster.get(page.destination, NEVER), now):
            break
        # After an outage, a message may still wait for its retry, or behind one that does.
        outages = union(duty.model.staff.outages(name) for name in roster).shifted(ends_by=LONGEST_RETRY_PAUSE)
        reachable = union(roster.values()) - outages - duty.model.downtime
        if reachable.covers(start, now + BEAT):
            earliest += step.after
    was_edited = duty.version.start > max(0.0, start - SURELY_LONG)
    return -inf if was_edited else earliest


def check_number(subject: AlarmModel, members: list[Member], pages: list[Message], report: Report) -> None:
    """Check the delivered pages of one rule to one destination."""
    if not pages or not members:
        return
    destination = pages[0].destination

    def check(kind: str, holds: bool, page: Message) -> None:
        report.check(kind, holds, at=page.created, alarm=subject, rule=page.rule, detail=f"to {destination}")

    for previous, page in pairwise(pages):
        is_same = (previous.happened, previous.state) == (page.happened, page.state)
        check("duplicate_page", not is_same or page.created - previous.created > BEAT / 2, page)
    shortest_repeat = min(member.duty.rule.repeat or inf for member in members)
    others, reminded_at = [], subject.opened
    for previous, page in pairwise([pages[0], *pages]):
        reports_rise = "stateinc" in page.happened and SEVERITY[shown_state(page)] > SEVERITY[shown_state(previous)]
        if "reminder" in page.happened and page.created - reminded_at >= shortest_repeat - BEAT:
            reminded_at = page.created
        elif not reports_rise:
            others.append(page)
    if len(others) < 2:
        return
    reasons = sorted(find_reasons(subject, members, destination), key=lambda each: (not each.is_first, each.end))
    for page in others:
        reason = next((each for each in reasons if each.start - BEAT <= page.created < each.end), None)
        check("flood", reason is not None, page)
        if reason is not None:
            reasons.remove(reason)
        # One page informs the destination, however many reasons for a first page there were.
        reasons = [each for each in reasons if not each.is_first or each.start > page.created]


def find_reasons(subject: AlarmModel, members: list[Member], destination: str) -> Iterator[Reason]:
    """Yield one reason for each page that the upper bound allows."""
    is_fallback = destination in members[0].duty.model.fallback
    members = [each for each in members if is_fallback or destination in each.duty.responsible]
    starts = sorted(run_starts(subject, members))
    rosters = {id(roster): roster for each in members for roster in each.duty.steps}.values()
    shift_starts = {start for roster in rosters for start in roster.get(destination, NEVER).starts}

    def run_end(moment: float) -> float:
        return next_after(starts, moment + BEAT) + FEW_SECONDS

    for start in starts:
        end = run_end(start)
        steps = {
            number
            for member in members
            for number, roster in enumerate(member.duty.steps)
            if roster.get(destination, NEVER).overlaps(start, end)
        }
        yield Reason(start, end, is_first=True)
        yield from [Reason(start, end)] * (len(steps) + is_fallback - 1)
        yield from (Reason(rise, end) for rise in severity_rises(members, start, end))
    yield from (Reason(start, run_end(start), is_first=True) for start in shift_starts if start >= subject.opened)
    for due, end in subject.stayed_down:
        if subject.flapping.overlaps(due - STAYED_DOWN, due):
            yield Reason(due, end + BEAT)
    if subject.flapping and len(subject.followers) >= MIN_GROUP_GROWTH:
        doublings = 1 + int(log2(len(subject.followers) / MIN_GROUP_GROWTH))
        yield from [Reason(subject.flapping.starts[0], subject.flapping.ends[-1] + BEAT)] * doublings


def severity_rises(members: list[Member], start: float, end: float) -> Iterator[float]:
    """Yield the times at which a group first rose to unknown, and to critical, between `start` and `end`."""
    lower_since = inf
    for state in sorted(SEVERITY, key=SEVERITY.get)[1:]:
        periods = union(each.may_page() & each.duty.alarm.in_states([state]) for each in members)
        rise = periods.first_from(lower_since)
        if rise < end:
            yield rise
        lower_since = min(lower_since, periods.first_from(start))


def run_starts(subject: AlarmModel, members: list[Member]) -> set[float]:
    """Return the times at which the escalation about `subject` may start again at its first step."""
    starts = {member.duty.version.start for member in members}
    unanswered_by_team: dict[str, Periods] = {}
    for member in members:
        duty, alarm = member.duty, member.duty.alarm
        problem = duty.may_be_due.bridged(SURELY_SHORT)
        # A break that the sender could not see end may count as a long one.
        starts.update(end for start, end in duty.model.downtime if not duty.may_be_due.covers(start - BEAT, start))
        if alarm is subject:
            starts.update(problem.starts)
            in_run = member.periods - subject.grouped
        else:
            in_run = member.periods - union(each.periods for each in alarm.memberships if each.may_be_independent)
        muted = alarm.muted | duty.held | union(each.cause_muted for each in alarm.memberships)
        team = alarm.host.team if "alarm:team" in duty.rule.to else ""
        # A follower that joins during a short break is new to the group when it comes back.
        problem_in_run = (duty.may_be_due & in_run).bridged(SURELY_SHORT) & in_run
        unanswered_by_team[team] = unanswered_by_team.get(team, NEVER) | (problem_in_run - muted)
        # A follower that could have kept its own escalation may also have joined this one.
        starts.update(((problem & member.periods) - in_run - muted).starts)
    for unanswered in unanswered_by_team.values():
        starts.update(unanswered.starts)
        if len(unanswered_by_team) > 1:
            # Each team has its own escalation. When one ends, the next one to reach a shared step pages it again.
            starts.update(unanswered.ends)
    starts.update(union(member.may_page() for member in members).bridged(SURELY_LONG).starts)
    starts.update(subject.active.bridged(SURELY_SHORT).starts)
    starts.update(subject.muted.ends, subject.departures, *((mark.start, mark.end) for mark in subject.marks))
    lifetime = between(subject.opened, subject.closed)
    return {start for start in starts if start in lifetime}
