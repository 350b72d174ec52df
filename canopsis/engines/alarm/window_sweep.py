"""The alarm engine's beat, second part: wakes the open alarms that a maintenance window newly covers, or no longer.

An alarm that changes meets the windows by itself, and the planned end of a window is a timer of each alarm. That
leaves windows that begin, are changed or are deleted.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import inf

from msgspec import to_builtins

from canopsis.core.alarms.timers import own_event
from canopsis.core.event_types.wake import Wake
from canopsis.core.events.event import Event
from canopsis.core.rules.timing.maintenance_window import MaintenanceWindow, Windows, covering
from canopsis.core.schedules.schedule import Period
from canopsis.runtime.contract import Context
from canopsis.store import alarms
from canopsis.store.live_rules import LiveRules
from canopsis.store.mongo.operations import Document

AGAIN = (0.0, 6.0, 20.0)
"""Seconds after a change at which to look: a worker may be writing an alarm by the windows from before it."""

GAP = 8.0
"""Seconds without a beat after which another instance may have had it, and seen changes that are undone by now."""

MOST_PATTERNS = 200
"""Of more, all open alarms are read."""

Running = dict[str, tuple[MaintenanceWindow, Period]]


@dataclass(frozen=True, slots=True)
class _Look:
    """At ``due``, look at the alarms that ``patterns`` may match or that ``windows`` marked (None: any window)."""

    due: float
    patterns: list[Document]
    windows: list[str] | None


class WindowSweep:
    """Compares the running windows from one beat to the next. For the beat's thread.

    It shares ``live`` with the engine, which any thread may ask: thousands of windows are compiled once.
    """

    def __init__(self, live: LiveRules[MaintenanceWindow, None]) -> None:
        self._live = live
        self._windows: Windows | None = None
        self._running: Running = {}
        self._last, self._next_change = -inf, inf
        self._looks: list[_Look] = []

    def events(self, now: float, ctx: Context) -> list[Event]:
        """Return an event for each alarm whose mark is out of date. Raises StoreError."""
        windows = self._live.current(ctx, fresh=True)
        is_anew = not 0 <= now - self._last < GAP
        if is_anew or windows is not self._windows or now >= self._next_change:
            self._compare(windows, now, is_anew=is_anew)
        self._last = now
        due = [each for each in self._looks if each.due <= now]
        found = _alarms(due, windows, ctx) if due else []
        self._looks = [each for each in self._looks if each.due > now]
        stale = (each for each in found if to_builtins(covering(windows, each, now)) != each.get("maintenance"))
        return [own_event(Wake, each, now) for each in stale]

    def _compare(self, windows: Windows, now: float, *, is_anew: bool) -> None:
        periods = [(each.rule, period) for each in windows.rules if (period := each.schedule.next(now)) is not None]
        running = {window.id: (window, period) for window, period in periods if period.start <= now}
        self._next_change = min((each.start if each.start > now else each.stop for _, each in periods), default=inf)
        before = {} if is_anew else self._running
        patterns = [each[0].selector() for name, each in running.items() if before.get(name) != each]
        cut = [name for name, each in before.items() if running.get(name) != each and each[1].stop > now]
        if is_anew:
            self._looks = [_Look(now + delay, patterns, None) for delay in AGAIN]
        elif patterns or cut:
            self._looks += [_Look(now + delay, patterns, cut) for delay in AGAIN]
        self._windows, self._running = windows, running


def _alarms(looks: list[_Look], windows: Windows, ctx: Context) -> list[Document]:
    patterns = [pattern for each in looks for pattern in each.patterns]
    is_any = any(each.windows is None for each in looks)
    marked = None if is_any else [name for each in looks for name in each.windows or ()]
    return ctx.ask(alarms.coverable, patterns if len(patterns) <= MOST_PATTERNS else [{}], marked, windows.fields)
