"""The oracle's own account of a day: what was broken when, what people muted, and which rules applied.

States, mutes and rules come from the generated operations. The alarm list contributes only what the product is free
to decide: when an alarm is closed, whether it flaps, and its cause, which `alarm_list.py` checks separately.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from itertools import groupby
from math import inf

from tests.paging_simulator.observations import Action, ListedAlarm, Message, Observations
from tests.paging_simulator.oracle.guarantee import BEAT, FLAPPING_DELAY, HEAD_START, SEVERITY, SHORT_BREAK, STAYED_DOWN
from tests.paging_simulator.oracle.periods import NEVER, Periods, Span, between, next_after, union
from tests.paging_simulator.oracle.staff import Staff
from tests.paging_simulator.scenario import (
    DAY,
    OK,
    Day,
    DeleteRule,
    GroupingLag,
    Report,
    Restart,
    Rule,
    SaveRule,
    Window,
    host_of,
)

STATE_WORDS = frozenset({"stateinc", "statedec", "flapping"})
PAGE_WORDS = frozenset({"opened", "escalation", "reminder", "flapping", "stateinc"})


@dataclass
class RuleVersion:
    """A rule as it was between two edits."""

    rule: Rule
    start: float
    end: float = DAY

    @cached_property
    def in_force(self) -> Periods:
        return between(self.start, self.end) & between(*(self.rule.hours or (0, DAY)))


@dataclass(frozen=True)
class Mark:
    """An acknowledgement, snooze or cancellation, for as long as it should last."""

    action: str
    start: float
    end: float
    with_cause: bool


@dataclass
class Membership:
    """An alarm follows a cause from `start` to `end`."""

    follower: AlarmModel
    cause: AlarmModel
    start: float
    end: float

    @cached_property
    def periods(self) -> Periods:
        return between(self.start, self.end)

    @cached_property
    def may_be_independent(self) -> bool:
        """Whether the follower keeps its own escalation, by the most generous reading."""
        follower = self.follower
        was_due = any(page.created <= self.start + BEAT for page in follower.pages) or self.start in follower.unnotified
        return was_due and follower.opened < self.cause.last_change(self.end) - HEAD_START + BEAT

    def is_independent(self, rule_id: str) -> bool:
        """Whether the follower keeps its own escalation under a rule, by every reading."""
        onset = self.follower.last_onset(self.end)
        earlier = [each for each in self.follower.memberships if each.start < self.start]
        since = max([onset, *(each.end for each in earlier if not each.is_independent(rule_id))])
        pages = (page for page in self.follower.pages if page.rule == rule_id and page.created >= since)
        was_paged = any(page.delivered < self.start for page in pages)
        afters = [version.rule.after for version in self.follower.model.versions if version.rule.id == rule_id]
        was_muted = self.follower.muted.overlaps(since, self.end)
        return was_paged and not was_muted and onset < self.cause.opened - max(HEAD_START, *afters) - BEAT

    @cached_property
    def cause_muted(self) -> Periods:
        """When a window or a delay rule on the cause applies to the follower."""
        return (self.cause.maintenance | self.cause.pending) & self.periods

    @cached_property
    def held_by_cause(self) -> Periods:
        """When an acknowledgement or snooze of the cause applies to the follower."""
        follower = self.follower
        return Periods(
            (mark.start, min(mark.end, self.end, next_after(follower.rises, mark.start)))
            for mark in self.cause.marks
            if mark.action != "cancel" and self.start <= mark.start < self.end
        )


class AlarmModel:
    def __init__(self, listed: ListedAlarm, model: DayModel) -> None:
        self.id, self.entity, self.opened = listed.id, listed.entity, listed.opened
        self.closed = min(listed.closed, DAY)
        self.listed = listed
        self.host = model.site.hosts[host_of(self.entity)]
        self.actions: list[Action] = []
        self.messages: list[Message] = []
        self.memberships: list[Membership] = []
        self.followers: list[Membership] = []
        self.model = model
        reports = [(each.at, each.state) for each in model.reports[self.entity] if self.opened <= each.at < self.closed]
        self.states = spans_of(reports, self.closed)
        self.active = self.in_states(SEVERITY.keys() - {OK})

    def in_states(self, states) -> Periods:
        return Periods([(start, end) for start, end, state in self.states if state in states])

    def state_at(self, moment: float) -> int:
        return next((state for start, _, state in reversed(self.states) if start <= moment), OK)

    def no_worse_than(self, state: int) -> Periods:
        return self.in_states([each for each in SEVERITY if SEVERITY[each] <= SEVERITY[state]])

    def last_onset(self, before: float) -> float:
        """Return when the state last changed to one that is not OK."""
        return max((start for start, _, state in self.states if state and start < before), default=self.opened)

    @cached_property
    def status_changes(self) -> list[float]:
        """When the alarm stopped flapping or was cancelled. The product counts these like changes of state."""
        return [*self.flapping.ends, *(mark.start for mark in self.marks if mark.action == "cancel")]

    def last_change(self, before: float) -> float:
        return max([self.last_onset(before), *(at for at in self.status_changes if at < before)])

    @cached_property
    def rises(self) -> list[float]:
        """The times at which the state got worse."""
        pairs = zip(self.states, self.states[1:], strict=False)
        return [start for (_, _, before), (start, _, state) in pairs if SEVERITY[state] > SEVERITY[before]]

    @cached_property
    def stayed_down(self) -> list[Span]:
        """For each state that was not OK and lasted five minutes: from then until it changed."""
        return [(start + STAYED_DOWN, end) for start, end, state in self.states if state and end - start >= STAYED_DOWN]

    def next_return(self, moment: float) -> float:
        """Return when the problem next comes back after OK."""
        return next_after(self.active.starts, moment)

    def next_worsening(self, moment: float, *, counts_return: bool = True) -> float:
        """Return when the state is next worse than at `moment`, or the problem comes back."""
        level = SEVERITY[self.state_at(moment)]
        worse = next((start for start, _, state in self.states if start > moment and SEVERITY[state] > level), inf)
        return min(worse, self.next_return(moment)) if counts_return else worse

    def _listed_periods(self, column: str) -> Periods:
        changes = [(at, getattr(row, column)) for at, row in self.listed.rows]
        return Periods([(start, end) for start, end, value in spans_of(changes, self.closed) if value])

    @cached_property
    def flapping(self) -> Periods:
        return self._listed_periods("flapping")

    @cached_property
    def unnotified(self) -> Periods:
        return self._listed_periods("unnotified")

    @cached_property
    def grouped(self) -> Periods:
        return union(membership.periods for membership in self.memberships)

    @cached_property
    def departures(self) -> list[float]:
        """The times at which the alarm left a group for none."""
        return [end for end in self.grouped.ends if end < self.closed]

    @cached_property
    def marks(self) -> list[Mark]:
        marks: list[Mark] = []
        for index, action in enumerate(self.actions):
            if action.action == "ackremove":
                continue
            is_repeated = any(mark.action == action.action and action.at < mark.end for mark in marks)
            if is_repeated and action.action != "ack":
                continue
            end = min(self.closed, self._end_of(action, self.actions[index + 1 :]))
            marks.append(Mark(action.action, action.at, end, action.with_cause))
        return marks

    def _end_of(self, action: Action, later_actions: list[Action]) -> float:
        if action.action == "ack":
            ends = [later.at for later in later_actions if later.action in ("ack", "ackremove")]
            ends.append(self.next_return(action.at) if action.until_ok else self.next_worsening(action.at))
        else:
            ends = [self.next_worsening(action.at, counts_return=False)]
        if action.action == "snooze":
            ends.append(action.at + action.duration)
        if action.with_cause:
            ends += [departure for departure in self.departures if departure >= action.at]
        return min(ends)

    @cached_property
    def handled(self) -> Periods:
        """When an operator has muted this very alarm."""
        return Periods((mark.start, mark.end) for mark in self.marks if not mark.with_cause)

    @cached_property
    def cancelled(self) -> Periods:
        return Periods((mark.start, mark.end) for mark in self.marks if mark.action == "cancel")

    @cached_property
    def handled_with_cause(self) -> Periods:
        return Periods((mark.start, mark.end) for mark in self.marks if mark.with_cause)

    @cached_property
    def maintenance(self) -> Periods:
        return Periods((window.at, window.until) for window in self.model.windows if window.host == self.host.name)

    @cached_property
    def pending(self) -> Periods:
        delay = self.model.site.delays.get(self.entity.partition("/")[2])
        return Periods((start, min(start + delay, end)) for start, end in self.active) if delay else NEVER

    @cached_property
    def muted(self) -> Periods:
        return self.handled | self.maintenance | self.pending

    @cached_property
    def mute_ends(self) -> list[float]:
        """The ends of the mutes that the sender cannot have overlooked. Each calls for a new page."""
        mutes = self.handled | self.maintenance
        return [end for start, end in mutes if self.model.sender_saw(between(start, end) & self.active)]

    @cached_property
    def state_reports(self) -> list[Message]:
        """The messages that only report a new state or the start of flapping, which the rule's `on` asks for."""
        return [
            message
            for message in self.messages
            if set(message.happened) <= STATE_WORDS and ("flapping" in message.happened or self._is_news(message))
        ]

    @cached_property
    def pages(self) -> list[Message]:
        """The messages that ask for attention, other than those that report a new state."""
        reported = {message.id for message in self.state_reports}
        return [each for each in self.messages if each.id not in reported and not PAGE_WORDS.isdisjoint(each.happened)]

    def _is_news(self, message: Message) -> bool:
        """Tell whether the alarm got the message's state after the rule's previous message to that destination."""
        earlier = [
            each for each in self.messages if each.destination == message.destination and each.created < message.created
        ]
        # Before its first message, a rule may have relied on the page of another rule.
        of_same_rule = [each for each in earlier if each.rule == message.rule]
        previous = max((each.created for each in of_same_rule or earlier), default=-inf)
        return any(previous <= start <= message.created and state == message.state for start, _, state in self.states)

    def lasted(self, periods: Periods, seconds: float, *, short_break: float = SHORT_BREAK) -> Periods:
        """Return the part of `periods` in which the alarm has lasted. A flapping one only waits for its cause."""
        lasted = periods.after_total(seconds, reset_by=short_break)
        if not self.flapping:
            return lasted
        return lasted | (self.flapping & periods.after_total(min(seconds, FLAPPING_DELAY), reset_by=short_break))


def spans_of(changes: list[tuple], end: float) -> list[tuple]:
    """Turn (time, value) pairs into (start, end, value), with one span for equal values in a row."""
    firsts = [next(group) for _, group in groupby(changes, key=lambda change: change[1])]
    ends = [at for at, _ in firsts[1:]] + [end]
    return [(start, stop, value) for (start, value), stop in zip(firsts, ends, strict=False)]


class DayModel:
    def __init__(self, day: Day, observations: Observations) -> None:
        self.day, self.site, self.observations = day, day.site, observations
        self.staff = Staff(day)
        self.fallback = self.staff.roster(day.site.fallback)
        self.windows = day.operations_of(Window)
        self.downtime = Periods((each.at, each.until) for each in day.operations_of(Restart))
        self.grouping_lag = Periods((each.at, each.until) for each in day.operations_of(GroupingLag))
        self.versions = rule_versions(day)
        self.reports: dict[str, list[Report]] = {}
        for report in day.operations_of(Report):
            self.reports.setdefault(report.entity, []).append(report)
        self.alarms = {listed.id: AlarmModel(listed, self) for listed in observations.alarms.values()}
        for action in observations.actions:
            self.alarms[action.alarm_id].actions.append(action)
        for message in observations.messages:
            self.alarms[message.alarm_id].messages.append(message)
        for alarm in self.alarms.values():
            for start, end, cause_id in spans_of([(at, row.cause) for at, row in alarm.listed.rows], alarm.closed):
                if cause_id:
                    membership = Membership(alarm, self.alarms[cause_id], start, end)
                    alarm.memberships.append(membership)
                    membership.cause.followers.append(membership)

    def sender_saw(self, periods: Periods) -> bool:
        """Tell whether the sender was running for at least two of its beats in one of the periods."""
        return bool((periods - self.downtime).longer_than(2 * BEAT))

    def seen_at(self, moment: float) -> float:
        """Return by when the sender has noticed something."""
        downtime = self.downtime.span_at(moment) or self.downtime.span_at(moment + BEAT)
        return (moment if downtime is None else downtime[1]) + BEAT

    def unbroken(self, periods: Periods, *, shorter_than: float) -> Periods:
        """Fill the gaps of which the sender saw less than `shorter_than` seconds."""
        gaps = (between(start, end) for start, end in periods.breaks(inf))
        return periods | union(gap for gap in gaps if (gap - self.downtime).duration < shorter_than)

    def version_at(self, rule_id: str, moment: float) -> RuleVersion | None:
        return next(
            (each for each in self.versions if each.rule.id == rule_id and each.start <= moment < each.end), None
        )


def rule_versions(day: Day) -> list[RuleVersion]:
    versions = [RuleVersion(rule, 0.0) for rule in day.site.rules]
    current = {version.rule.id: version for version in versions}
    for operation in day.operations:
        if isinstance(operation, DeleteRule) and operation.rule_id in current:
            current.pop(operation.rule_id).end = operation.at
        elif isinstance(operation, SaveRule):
            previous = current.get(operation.rule.id)
            if previous is not None and previous.rule == operation.rule:
                continue
            if previous is not None:
                previous.end = operation.at
            current[operation.rule.id] = RuleVersion(operation.rule, operation.at)
            versions.append(current[operation.rule.id])
    return versions
