"""Availability: how long an entity was in each state, without its maintenance.

While an entity has an alarm, the alarm's steps tell its state and its maintenance. Without an alarm it is OK, and only
the windows can tell whether it was in maintenance.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from math import inf
from typing import NamedTuple

from canopsis.core.alarms.alarm import Step
from canopsis.core.alarms.muting import ENTER, LEAVE
from canopsis.core.alarms.status import STATES
from canopsis.core.schedules.schedule import Period

STATE_STEPS = frozenset({"stateinc", "statedec", "changestate"})


class History(NamedTuple):
    """One alarm: ``resolved`` is None while it is open; ``steps`` are oldest first."""

    created: float
    resolved: float | None
    steps: Sequence[Step]


@dataclass(frozen=True, slots=True)
class Times:
    """The seconds of a time range: in each state, by its number, and in maintenance."""

    states: tuple[float, ...]
    maintenance: float

    def shares(self) -> list[float]:
        """Return each state's share, 0 to 1, of the time outside maintenance; all 0 if there is no such time."""
        total = sum(self.states)
        return [each / total if total else 0.0 for each in self.states]

    def availability(self, down: Collection[int]) -> float | None:
        """Return the share of the states that are not ``down``; None if there is no time outside maintenance."""
        total = sum(self.states)
        return sum(each for state, each in enumerate(self.states) if state not in down) / total if total else None


class _Turn(NamedTuple):
    """From ``t`` on, one of the things that decide how time counts has this ``value``."""

    t: float
    what: str
    value: int


def measure(span: Period, alarms: Iterable[History], windows: Iterable[Period]) -> Times:
    """Return the times of an entity in ``span``, from its alarms, oldest first, and the periods that cover it."""
    turns = [turn for alarm in alarms for turn in _of_alarm(alarm)]
    turns += [turn for each in windows for turn in (_Turn(each.start, "windows", 1), _Turn(each.stop, "windows", -1))]
    seconds = [0.0] * (len(STATES) + 1)
    standing = {"open": 0, "state": 0, "marked": 0, "windows": 0}
    before = span.start
    for t, what, value in [*sorted(turns, key=lambda each: each.t), _Turn(inf, "windows", 0)]:
        until = max(before, min(t, span.stop))
        is_planned = standing["marked"] if standing["open"] else standing["windows"]
        seconds[-1 if is_planned else standing["state"]] += until - before
        standing[what] = standing[what] + value if what == "windows" else value
        before = until
    return Times(tuple(seconds[:-1]), seconds[-1])


def _of_alarm(alarm: History) -> Iterator[_Turn]:
    end = inf if alarm.resolved is None else alarm.resolved
    yield _Turn(alarm.created, "open", 1)
    for step in alarm.steps:
        if step.type in STATE_STEPS:
            yield _Turn(min(step.t, end), "state", step.value)
        elif step.type in (ENTER, LEAVE):
            yield _Turn(min(step.t, end), "marked", step.type == ENTER)
    yield from (_Turn(end, what, 0) for what in ("open", "state", "marked"))
