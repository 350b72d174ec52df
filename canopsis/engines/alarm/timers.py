"""The alarm engine's beat, first part: an event for each alarm whose ``wake_at`` has come."""

from __future__ import annotations

from canopsis.core.alarms.change import LifecycleRules
from canopsis.core.alarms.timers import next_wake, woken
from canopsis.core.events.event import Event
from canopsis.runtime.contract import Context
from canopsis.store import alarms

MOST_DUE = 10_000
"""Alarms that are being woken at one time."""

FIRST_PAUSE, LONGEST_PAUSE = 5.0, 300.0
"""Seconds before an alarm that is still due is woken again: a chain that is behind must not get ever more."""


class Timers:
    """Remembers which alarms it woke. For the beat's thread."""

    def __init__(self, rules: LifecycleRules) -> None:
        self._rules = rules
        self._checked = False
        """Whether it has looked for alarms that were timed by other delays."""
        self._woken: dict[tuple[str, float], tuple[float, float]] = {}
        """By id and ``wake_at``: when an alarm was woken, and for how many seconds it is left alone."""

    def events(self, now: float, ctx: Context) -> list[Event]:
        """Return the events that are due. Raises StoreError."""
        waiting = {key for key, (at, pause) in self._woken.items() if at <= now < at + pause}
        due = ctx.ask(alarms.due, now, MOST_DUE, waiting)
        if not self._checked:
            seen, perhaps = {alarm.id for alarm in due}, ctx.ask(alarms.perhaps_mistimed, MOST_DUE)
            due += [each for each in perhaps if each.id not in seen and next_wake(each, self._rules) != each.wake_at]
            self._checked = True
        before, self._woken = self._woken, {key: self._woken[key] for key in waiting}
        for key in ((alarm.id, alarm.wake_at or 0.0) for alarm in due):
            self._woken[key] = now, min(2 * before[key][1], LONGEST_PAUSE) if key in before else FIRST_PAUSE
        return [event for alarm in due for event in woken(alarm, self._rules, now)]
