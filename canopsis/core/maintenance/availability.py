"""Computes availability: how long an entity was in each state, excluding maintenance.

While an entity has an alarm, its state and maintenance come from the alarm's steps. Without an alarm, it counts as OK,
and its maintenance comes from the maintenance windows.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from math import inf
from typing import NamedTuple

from canopsis.core.alarms.alarm import Step
from canopsis.core.alarms.muting import ENTER, LEAVE
from canopsis.core.alarms.worst_state import STATE_STEPS
from canopsis.core.schedules.schedule import Period
from canopsis.core.status import STATES


class AlarmHistory(NamedTuple):
    """The history of one alarm. ``resolved`` is None while it is open, and ``steps`` are sorted oldest first."""

    created: float
    resolved: float | None
    steps: Sequence[Step]


@dataclass(frozen=True, slots=True)
class StateDurations:
    """The seconds that an entity spent in each state (indexed by state number) and in maintenance."""

    states: tuple[float, ...]
    maintenance: float

    def shares(self) -> list[float]:
        """Return each state's share, 0 to 1, of the time outside maintenance; all 0 if there is no such time."""
        total = sum(self.states)
        return [each / total if total else 0.0 for each in self.states]

    def availability(self, down: Collection[int]) -> float | None:
        """Return the fraction of non-maintenance time spent outside the ``down`` states; None if there was none."""
        total = sum(self.states)
        return sum(each for state, each in enumerate(self.states) if state not in down) / total if total else None


class _Transition(NamedTuple):
    """A change on an entity's timeline: an alarm opens or closes, its state changes, or maintenance starts or ends."""

    t: float
    variable: str
    value: int


class Interval(NamedTuple):
    """A period in which an entity's state and maintenance did not change."""

    start: float
    stop: float
    state: int
    maintenance: bool


def intervals(span: Period, alarms: Iterable[AlarmHistory], windows: Iterable[Period]) -> list[Interval]:
    """Divide ``span`` by an entity's state, given its alarms (oldest first) and maintenance periods."""
    transitions = [transition for alarm in alarms for transition in _alarm_transitions(alarm)]
    for period in windows:
        transitions += [_Transition(period.start, "windows", 1), _Transition(period.stop, "windows", -1)]
    found: list[Interval] = []
    current = {"open": 0, "state": 0, "marked": 0, "windows": 0}
    before = span.start
    for t, variable, value in [*sorted(transitions, key=lambda each: each.t), _Transition(inf, "windows", 0)]:
        until = max(before, min(t, span.stop))
        state, in_maintenance = current["state"], bool(current["marked"] if current["open"] else current["windows"])
        if found and (found[-1].state, found[-1].maintenance) == (state, in_maintenance):
            found[-1] = found[-1]._replace(stop=until)
        elif until > before:
            found.append(Interval(before, until, state, in_maintenance))
        current[variable] = current[variable] + value if variable == "windows" else value
        before = until
    return found


def measure(span: Period, alarms: Iterable[AlarmHistory], windows: Iterable[Period]) -> StateDurations:
    """Sum an entity's time per state within ``span``."""
    seconds = [0.0] * (len(STATES) + 1)
    for each in intervals(span, alarms, windows):
        seconds[-1 if each.maintenance else each.state] += each.stop - each.start
    return StateDurations(tuple(seconds[:-1]), seconds[-1])


def _alarm_transitions(alarm: AlarmHistory) -> Iterator[_Transition]:
    end = inf if alarm.resolved is None else alarm.resolved
    yield _Transition(alarm.created, "open", 1)
    for step in alarm.steps:
        if step.type in STATE_STEPS:
            yield _Transition(min(step.t, end), "state", step.value)
        elif step.type in (ENTER, LEAVE):
            yield _Transition(min(step.t, end), "marked", step.type == ENTER)
    yield from (_Transition(end, variable, 0) for variable in ("open", "state", "marked"))
