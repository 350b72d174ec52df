"""Splits the spans of an alert into problems. A problem ends when the alert has not failed for five minutes."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import NamedTuple

from msgspec import structs

from canopsis.core.alarms.failure_clocks import RECOVERY_TIME
from canopsis.core.alarms.paging_history import NEVER, AlertHistory, AlertSpan, FoldedProblem, Mute, Route
from canopsis.core.status import WEIGHTS

MAX_SPANS = 12
KEPT_SPANS = 6
"""An alert that gets more than ``MAX_SPANS`` keeps this many, and the sums of the older ones."""

MAX_DELAYED_SPANS = 200
"""The limit while a backlog is replayed. Its problems can only be told apart by the times of their checks."""

MAX_ENDED_PROBLEMS = 10
"""The sums of this many problems are kept after their end. If the sender is down, they have yet to be reported."""

MAX_PREDECESSORS = 20
"""A new alert is compared with this many earlier ones, to find one that it replaces."""


class Failure(NamedTuple):
    """A time in which an alert failed without a break, and the lags of the checks that began and ended it."""

    start: float
    end: float
    start_lag: int = 0
    end_lag: int = 0


class MutePeriod(NamedTuple):
    start: float
    end: float
    mute: Mute


class DelayedProblem(NamedTuple):
    """A problem by the times of its delayed checks, and for how long they failed."""

    start: float
    end: float
    seconds: float


@dataclass(slots=True)
class Timeline:
    """One problem, as the spans of its alert show it.

    Attributes:
        alert: The position of its alert in the history.
        team: As in ``Route``.
        spans: The spans since it began, including those of its breaks.
        latest: The last of them in which it failed.
        owners: All the owners that it has had. The present ones are last.
        earlier_seconds: How long it, or an alert that it replaces, had failed before ``failures``.
        renewed_at: When the alert last began, with or without a recovery.
        worsened_at: When its state or priority last rose.
        unmuted_at: The end of the last mute before ``mutes``.
        ends_at: When it ends, unless the alert fails again.
    """

    alert: int
    rule: str
    team: str
    began_at: float
    latest: AlertSpan
    renewed_at: float
    spans: list[AlertSpan] = field(default_factory=list)
    failures: list[Failure] = field(default_factory=list)
    mutes: list[MutePeriod] = field(default_factory=list)
    owners: list[tuple[str, ...]] = field(default_factory=list)
    earlier_seconds: float = 0.0
    worsened_at: float = 0.0
    unmuted_at: float = 0.0
    worst_state: int = 0
    ends_at: float = NEVER

    @property
    def is_failing(self) -> bool:
        return self.ends_at == NEVER

    @property
    def break_at(self) -> float:
        """When the alert last stopped failing, or NEVER if it fails now."""
        return self.failures[-1].end if self.failures else self.ends_at - RECOVERY_TIME

    @property
    def returned_at(self) -> float:
        """When the alert last began or came back from a break."""
        return max(self.renewed_at, self.failures[-1].start) if self.failures else self.renewed_at

    @property
    def is_back_from_ok(self) -> bool:
        """Whether the alert was OK between its last two failures, as opposed to only being in a milder state."""
        if len(self.failures) < 2:
            return False
        before, last = self.failures[-2:]
        return any(not span.state and before.end <= span.at <= last.start for span in self.spans)

    def was_failing(self, at: float) -> bool:
        return any(failure.start <= at < failure.end for failure in self.failures)

    def count_seconds(self, until: float) -> float:
        """Return how long the alert had failed by a time."""
        started = (failure for failure in self.failures if failure.start < until)
        return self.earlier_seconds + sum(min(failure.end, until) - failure.start for failure in started)

    def find_due_time(self, after: float) -> float:
        """Return when the failures add up to ``after`` seconds, or NEVER if they stopped before that."""
        missing = after - self.earlier_seconds
        if missing <= 0:
            return self.began_at
        for failure in self.failures:
            if failure.start + missing <= failure.end:
                return failure.start + missing
            missing -= failure.end - failure.start
        return NEVER

    def find_mute_end(self, mute: Mute) -> float:
        """Return when the alert first got worse than it was when it was muted, or NEVER.

        A return or a new start ends an acknowledgement too, but not a snooze, whose time a person has chosen.
        """
        since, ends_on_return = mute.at, mute.reason != "snoozed"
        seen = next((span for span in reversed(self.spans) if span.at <= since), self.spans[0])
        for before, span in pairwise(self.spans):
            is_new = not before.state or span.occurrence > before.occurrence
            if span.at > since and span.state and ((is_new and ends_on_return) or is_worse(span, than=seen)):
                return span.at
        return NEVER

    def list_delayed_problems(self) -> list[DelayedProblem]:
        """Return the failures that have ended, joined by their checks' own times. Empty if none was delayed."""
        problems: list[DelayedProblem] = []
        if not any(failure.start_lag for failure in self.failures):
            return problems
        for failure in self.failures:
            start, end = failure.start - failure.start_lag, failure.end - failure.end_lag
            if problems and start < problems[-1].end + RECOVERY_TIME:
                earlier = problems.pop()
                problems.append(DelayedProblem(earlier.start, end, earlier.seconds + end - start))
            else:
                problems.append(DelayedProblem(start, end, end - start))
        return problems[:-1] if self.is_failing else problems

    def add_span(self, span: AlertSpan, route: Route | None) -> None:
        """Add the next span. ``route`` is None if the alert does not fail under the rule in it."""
        if route is not None:
            self._add_failing(span, route)
        elif self.is_failing:
            last = self.failures.pop() if self.failures else Failure(span.at, span.at)
            self.failures.append(Failure(last.start, span.at, last.start_lag, span.lag))
            self.ends_at = span.at + RECOVERY_TIME
        if span.is_final:
            self.ends_at = span.at
        self.spans.append(span)
        if span.mutes or self.mutes:
            self._add_mutes(span)

    def _add_failing(self, span: AlertSpan, route: Route) -> None:
        if not self.failures or not self.is_failing:
            self.failures.append(Failure(span.at, NEVER, span.lag))
        if (
            self.spans
            and self.spans[-1].routes
            and self.spans[-1].state
            and span.occurrence > self.spans[-1].occurrence
        ):
            self.renewed_at = span.at
        if is_worse(span, than=self.latest):
            self.worsened_at = span.at
        if not self.owners or self.owners[-1] != route.owners:
            self.owners.append(route.owners)
        if WEIGHTS[span.state] > WEIGHTS[self.worst_state]:
            self.worst_state = span.state
        self.latest, self.ends_at = span, NEVER

    def _add_mutes(self, span: AlertSpan) -> None:
        running = [period.mute for period in self.mutes if period.end == NEVER]
        self.mutes = [
            period._replace(end=span.at) if period.end == NEVER and period.mute not in span.mutes else period
            for period in self.mutes
        ]
        self.mutes += [MutePeriod(span.at, NEVER, mute) for mute in span.mutes if mute not in running]


def is_worse(span: AlertSpan, *, than: AlertSpan) -> bool:
    return WEIGHTS[span.state] > WEIGHTS[than.state] or 0 < than.urgency < span.urgency


def find_timelines(alerts: Sequence[AlertHistory]) -> list[Timeline]:
    """Return the problems of an alarm's alerts, those that have ended too."""
    timelines = [timeline for index, alert in enumerate(alerts) for timeline in walk_spans(alert, index)]
    timelines = [timeline for timeline in timelines if timeline.owners]
    if len(alerts) > 1:
        timelines.sort(key=lambda timeline: timeline.began_at)
        _inherit_seconds(timelines)
    return timelines


def walk_spans(alert: AlertHistory, index: int = 0) -> list[Timeline]:
    """Return the problems of one alert, the oldest first. ``index`` is its position in the history."""
    timelines = [_unfold(folded, index, alert.spans[0]) for folded in alert.folded]
    running = {(timeline.rule, timeline.team): timeline for timeline in timelines}
    for span in alert.spans:
        running = {key: timeline for key, timeline in running.items() if span.at < timeline.ends_at}
        failing: dict[tuple[str, str], Route] = {}
        for route in span.routes if span.state else ():
            failing |= {(rule, route.team): route for rule in route.continuing if (rule, route.team) in running}
            failing |= {(rule, route.team): route for rule in route.rules}
        for rule, team in failing:
            if (rule, team) not in running:
                running[rule, team] = Timeline(index, rule, team, began_at=span.at, latest=span, renewed_at=span.at)
                timelines.append(running[rule, team])
        for key, timeline in running.items():
            timeline.add_span(span, failing.get(key))
    return timelines


def _inherit_seconds(timelines: Sequence[Timeline]) -> None:
    """Let an alert with a new key go on counting from one that has just ended, or from a milder one.

    Some sources give a new key to each failure of a crash loop, or to a warning that turns critical.
    """
    predecessors: dict[tuple[str, str], list[Timeline]] = {}
    for timeline in timelines:
        candidates, began_at = predecessors.setdefault((timeline.rule, timeline.team), []), timeline.began_at
        for other in candidates[-MAX_PREDECESSORS:]:
            if not other.began_at < began_at < other.ends_at or other.alert == timeline.alert:
                continue
            if not other.was_failing(began_at) or WEIGHTS[other.spans[0].state] < WEIGHTS[timeline.spans[0].state]:
                timeline.earlier_seconds = max(timeline.earlier_seconds, other.count_seconds(began_at))
        candidates.append(timeline)


def fold_old_spans(alert: AlertHistory) -> AlertHistory:
    """Replace an alert's oldest spans with their sums, if it has too many."""
    if len(alert.spans) <= (MAX_DELAYED_SPANS if _is_replaying(alert.spans) else MAX_SPANS):
        return alert
    # The first span that stays is a failure, so that each folded problem has a state and owners.
    cut = len(alert.spans) - KEPT_SPANS
    cut -= not alert.spans[cut].state
    old = structs.replace(alert, spans=alert.spans[:cut])
    return structs.replace(alert, spans=alert.spans[cut:], folded=tuple(_fold(walk_spans(old), alert.spans[cut].at)))


def _is_replaying(spans: Sequence[AlertSpan]) -> bool:
    return spans[0].lag > RECOVERY_TIME and spans[-1].at < spans[0].at + 2 * RECOVERY_TIME


def _fold(timelines: Sequence[Timeline], until: float) -> Iterator[FoldedProblem]:
    ended = [timeline for timeline in timelines if timeline.ends_at <= until and timeline.owners]
    running = [timeline for timeline in timelines if until < timeline.ends_at]
    for timeline in (*ended[-MAX_ENDED_PROBLEMS:], *running):
        # A mute that began after the problem had stopped failing does not hold back its report.
        mute_ends = (min(period.end, until) for period in timeline.mutes if period.start < timeline.break_at)
        yield FoldedProblem(
            rule=timeline.rule,
            team=timeline.team,
            began_at=timeline.began_at,
            seconds=timeline.count_seconds(until),
            ends_at=timeline.ends_at,
            renewed_at=timeline.renewed_at,
            unmuted_at=max([timeline.unmuted_at, *mute_ends]),
            state=timeline.worst_state,
            owners=timeline.owners[-1] if timeline.owners else (),
        )


def _unfold(folded: FoldedProblem, index: int, first: AlertSpan) -> Timeline:
    timeline = Timeline(
        index,
        folded.rule,
        folded.team,
        began_at=folded.began_at,
        latest=first,
        renewed_at=folded.renewed_at,
        earlier_seconds=folded.seconds,
        unmuted_at=folded.unmuted_at,
        worst_state=folded.state,
        ends_at=folded.ends_at,
    )
    if folded.state and not timeline.is_failing:
        # The problem's spans are gone. Its report needs a state and owners, so rebuild one span from the sums.
        timeline.latest = AlertSpan(folded.began_at, folded.state)
        timeline.spans, timeline.owners = [timeline.latest], [folded.owners]
    return timeline
