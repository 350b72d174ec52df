"""The states of each entity and of each of its alerts, from what the sources said and what people did."""

from collections import defaultdict
from dataclasses import dataclass
from itertools import pairwise
from math import inf
from typing import NamedTuple

from tests.paging_simulator.observations import Action, Message
from tests.paging_simulator.oracle.periods import ALWAYS, NEVER, Periods, between, next_after
from tests.paging_simulator.scenario import CRITICAL, DAY, MINUTE, OK, SCOPE_LABELS, SEVERITY, WARNING, Report

REPLICA_SKEW = MINUTE
"""Two replicas "report one alert, although their starts can differ by a minute"."""

WRONG_CLOCK_AFTER = 2 * MINUTE
"""If a source's clock is wrong, "after two minutes its events count by their time of receipt"."""


class Mute(NamedTuple):
    """One reason for silence. Where the guarantee leaves a choice, `certain` is only a part of `periods`.

    Attributes:
        periods: When it excuses silence.
        certain: When it forbids pages.
        ends: The moments at which its end is a reason to page again. The recovery of a cause is none.
        action: What a person did. None for a window or a rule.
        is_inherited: The check has it from its cause.
    """

    periods: Periods
    certain: Periods
    ends: tuple[float, ...]
    action: Action | None = None
    is_inherited: bool = False


class Check:
    """The history of one alert for one responsible team, or of an entity with all its alerts.

    Attributes:
        key: That of the alert. The checks without a key are one alert together.
        changes: Each new state with its time. That of an entity is the worst of its alerts.
        reports: What its source said about an alert, except the reports that were late.
        reported_ok: When the alert, or an entity as a whole, was reported OK.
        new_alerts: When an alert began on an entity.
        clock_in_doubt: When its reports were out of date, and the clock had not yet been wrong for two minutes.
        listed_under: By entity, when the alarm list showed it in that entity's group.
        causes: The part of `listed_under` in which the events confirm that cause.
        cause_recoveries: The entity and the time of each cause that recovered while this check still failed.
        similar: By key, when the alarm list showed it or its cause in a group of similar alerts.
        marked: When the alarm list showed "nobody notified".
        muted: When any of its `mutes` excuses silence.
        muted_alone: When a person had certainly muted this check itself.
        messages: The messages about it, except those that a rule with a notifier feeds to a program.
        mentions: For an entity, its `messages` and a copy of each message about another alarm that names or counts it.
    """

    def __init__(self, entity: str, team: str, key: str = "") -> None:
        self.entity, self.team, self.key = entity, team, key
        self.changes: list[tuple[float, int]] = [(0.0, OK)]
        self.reports: list[Report] = []
        self.reported_ok: list[float] = []
        self.new_alerts: list[float] = []
        self.listed_under: dict[str, Periods] = defaultdict(Periods)
        self.causes: dict[str, Periods] = {}
        self.cause_recoveries: list[tuple[str, float]] = []
        self.similar: dict[str, Periods] = defaultdict(Periods)
        self.mutes: list[Mute] = []
        self.marked = self.flapping = self.muted_alone = self.muted = self.clock_in_doubt = NEVER
        self.messages: list[Message] = []
        self.mentions: list[Message] = []

    def add_mute(self, mute: Mute) -> None:
        if mute.periods:
            self.mutes.append(mute)
            self.muted |= mute.periods
            self.muted_alone |= NEVER if mute.is_inherited else mute.certain

    def set_state(self, at: float, state: int) -> None:
        if state != self.changes[-1][1]:
            self.changes.append((at, state))

    @property
    def failing(self) -> Periods:
        return Periods((start, end) for start, end, state in self.spans() if state)

    @property
    def critical(self) -> Periods:
        return Periods((start, end) for start, end, state in self.spans() if state == CRITICAL)

    def labelled(self, label: str) -> Periods:
        """Return when an alert had a label. Every alert has the empty one."""
        if not label:
            return ALWAYS
        name, _, value = label.partition(":")
        values = [(report.at, report.labels.get(name)) for report in self.reports]
        return Periods((start, end) for (start, own), (end, _) in pairwise([*values, (DAY, None)]) if own == value)

    def spans(self) -> list[tuple[float, float, int]]:
        return [(start, end, state) for (start, state), (end, _) in pairwise([*self.changes, (DAY, OK)])]

    def state_at(self, moment: float) -> int:
        return next(state for at, state in reversed(self.changes) if at <= moment)

    def failure_starts(self) -> list[float]:
        """Return when it began to fail: it left OK, or went from a warning to critical or unknown."""
        return [at for (_, before), (at, state) in pairwise(self.changes) if state and before in (OK, WARNING)]

    def can_follow(self, cause: Check) -> Periods:
        """Return when this check "has not reported OK since that alarm began"."""
        return Periods(
            (start, min(end, next_after(self.reported_ok, start)))
            for start, end in pairwise([*cause.failure_starts(), DAY])
        )

    def worsenings(self) -> list[float]:
        """Return when its state or its priority got worse."""
        changes = pairwise(self.changes)
        moments = [at for (_, before), (at, state) in changes if before and SEVERITY[state] > SEVERITY[before]]
        return moments + [report.at for before, report in pairwise(self.reports) if is_more_urgent(report, before)]

    def next_worsening(self, moment: float) -> float:
        """Return when the source next reports a state or priority worse than the one that a person saw at `moment`."""
        seen = SEVERITY[self.state_at(moment)]
        worse_at = {at for at, state in self.changes if SEVERITY[state] > seen}
        if not seen or not self.reports:
            return next_after(worse_at, moment)
        last = next(report for report in reversed(self.reports) if report.at <= moment)
        worse = (report for report in self.reports if report.at in worse_at or is_worse_than(report, last))
        return next_after((report.at for report in worse), moment)

    def next_new_problem(self, moment: float) -> float:
        """Return when the check next comes back after OK, or gets a new alert."""
        returns = [at for (_, before), (at, _) in pairwise(self.changes) if before == OK]
        return next_after([*returns, *self.new_alerts], moment)


def differ_in_scope(alerts: list[Check], others: list[Check]) -> bool:
    """Whether "their `cluster` or `env` differ". A missing label differs from nothing."""
    for name in SCOPE_LABELS:
        own, other = (
            {report.labels[name] for alert in side for report in alert.reports if name in report.labels}
            for side in (alerts, others)
        )
        if own and other and own.isdisjoint(other):
            return True
    return False


def priority_of(report: Report) -> str:
    if report.format == "pagerduty":  # This format has only a severity, which is also its priority.
        return {"critical": "P1", "error": "P2"}.get(report.labels.get("severity", ""), "P4")
    return report.labels.get("priority", "P5")


def is_more_urgent(report: Report, seen: Report) -> bool:
    return priority_of(report) < priority_of(seen)


def is_worse_than(report: Report, seen: Report) -> bool:
    return SEVERITY[report.state] > SEVERITY[seen.state] or is_more_urgent(report, seen)


@dataclass(frozen=True)
class Expiry:
    at: float
    report: Report


@dataclass(frozen=True)
class Closure:
    at: float


class EntityHistory:
    """Replays the reports and actions of one entity.

    Attributes:
        check: The entity as a whole.
        alerts: One check for each alert and responsible team. A key has several if it became a new alert.
    """

    def __init__(self, reports: list[Report], actions: list[Action], *, closed_at: list[float], team: str) -> None:
        self.check = Check(reports[0].entity, team)
        self.alerts: list[Check] = []
        self._reports = reports
        self._by_key: dict[str, list[Check]] = {}
        self._firing: dict[str, Report] = {}
        self._replicas: dict[str, dict[str, Report]] = defaultdict(dict)
        self._newest: dict[str, float] = defaultdict(lambda: -inf)
        self._state_by_hand: int | None = None
        self._seen_by_person: dict[str, Report] = {}

        expiries = [Expiry(report.expires, report) for report in reports if report.expires]
        for event in sorted([*reports, *actions, *expiries, *map(Closure, closed_at)], key=lambda event: event.at):
            match event:
                case Report():
                    self._receive(event)
                case Expiry(report=report) if self._replicas[report.key].get(report.replica) is report:
                    self._end_in_replica(report.key, report.replica)
                case Action(action="resolve"):
                    for key in [event.key] if event.key else list(self._firing):
                        self._retire(key, event.at)
                case Action(action="changestate"):
                    self._state_by_hand, self._seen_by_person = event.state, dict(self._firing)
                case Closure():
                    self._state_by_hand = None  # It ends with its alarm, as an acknowledgement does.
            self._record_states(event.at)

    def _receive(self, report: Report) -> None:
        is_late = report.at - report.lag < self._newest[report.key]
        counts_from = self._wrong_clock_known_at(report) if report.lag else inf
        if is_late and counts_from == inf:
            return
        self._newest[report.key] = max(self._newest[report.key], report.at - report.lag)
        if report.state == OK:
            for key in [key for key, firing in self._firing.items() if report.ends(firing)]:
                for replica in [report.replica] if report.key else list(self._replicas[key]):
                    self._end_in_replica(key, replica)
                for alert in self._by_key[key] if key not in self._firing else ():
                    alert.reported_ok.append(report.at)
            if not self._firing:
                self.check.reported_ok.append(report.at)
            return

        self._fire(report)
        has_expired = report.expires is not None and report.expires - report.lag <= report.at
        for alert in self._by_key[report.key]:
            alert.reports.append(report)
            if is_late or has_expired:
                alert.clock_in_doubt |= between(report.at, counts_from)

    def _end_in_replica(self, key: str, replica: str) -> None:
        """An alert "fires while any source or replica that reported it still does"."""
        self._replicas[key].pop(replica, None)
        if not self._replicas[key]:
            del self._firing[key]

    def _wrong_clock_known_at(self, report: Report) -> float:
        """Return when the times of its source had stayed behind, but advanced with the clock, for long enough."""
        times = [other.at for other in self._reports if (other.sender, other.lag) == (report.sender, report.lag)]
        return next_after(times, times[0] + WRONG_CLOCK_AFTER)

    def _fire(self, report: Report) -> None:
        key, previous = report.key, self._firing.get(report.key)
        if previous and report.started:
            announced_end = max(other.expires or -inf for other in self._replicas[key].values())
            if report.started > max(previous.at, announced_end, previous.started + REPLICA_SKEW):
                self._retire(key, report.at)
        if key not in self._by_key:
            teams = sorted({report.team, self.check.team} - {""}) or [""]
            self._by_key[key] = [Check(report.entity, team, key) for team in teams]
            self.alerts += self._by_key[key]

        is_new, seen = key not in self._firing, self._seen_by_person.get(key, report)
        if is_new:
            self.check.new_alerts.append(report.at)
        if is_new or is_worse_than(report, seen):
            self._state_by_hand = None
        self._firing[key] = self._replicas[key][report.replica] = report

    def _retire(self, key: str, at: float) -> None:
        """End an alert for good. If its key is reported again, that is a new alert."""
        self._firing.pop(key, None)
        self._replicas.pop(key, None)
        for alert in self._by_key.pop(key, ()):
            alert.set_state(at, OK)

    def _record_states(self, at: float) -> None:
        states = {key: self._state_by_hand or report.state for key, report in self._firing.items()}
        self.check.set_state(at, max(states.values(), key=SEVERITY.get, default=OK))
        for key, alerts in self._by_key.items():
            for alert in alerts:
                alert.set_state(at, states.get(key, OK))
