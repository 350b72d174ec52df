"""Periodic task of the alarm engine: re-evaluates open alarms when a maintenance window starts, changes or is deleted.

Other cases need no sweep: an alarm is matched against the windows whenever it changes, and the planned end of a window
is a timer on each alarm.
"""

from dataclasses import dataclass
from math import inf

from msgspec import to_builtins

from canopsis.core import subject
from canopsis.core.alarms.alerts import SUBJECT_FIELDS, read_alerts
from canopsis.core.event_types.wake import Wake
from canopsis.core.events.event import Event
from canopsis.core.lifecycle.timers import internal_event
from canopsis.core.maintenance.maintenance_window import (
    MaintenanceWindow,
    Windows,
    find_alert_window,
    find_covering_window,
)
from canopsis.core.schedules.schedule import Period
from canopsis.engines.window_periods import next_periods
from canopsis.runtime.contract import Context
from canopsis.runtime.failed_items import FailedItems
from canopsis.store import alarms
from canopsis.store.live_rules import LiveRules
from canopsis.store.mongo.operations import Document

SWEEP_DELAYS = (0.0, 6.0, 20.0)
"""Seconds after a window change at which to sweep. It repeats because a worker may still be using the old windows."""

MAX_PATTERNS = 200
"""With more patterns than this, the query loads all open alarms instead."""

MAX_ALARMS_PER_BEAT = 1000
"""A sweep takes several beats, because the timers and the grouping that pages wait for run in the same thread."""

Running = dict[str, tuple[MaintenanceWindow, Period]]


@dataclass(frozen=True, slots=True)
class _Sweep:
    """A scheduled search for open alarms whose maintenance status may be out of date.

    Attributes:
        patterns: Alarms that match one of these maintenance window patterns are checked.
        windows: So are alarms that are under one of the windows with these ids. None means any window.
    """

    due: float
    patterns: list[Document]
    windows: list[str] | None


class WindowSweep:
    """Detects changes in the set of active maintenance windows. Runs in the periodic thread.

    It shares the engine's thread-safe rule cache, so that thousands of windows are compiled only once.
    """

    def __init__(self, live: LiveRules[MaintenanceWindow, None], failed: FailedItems) -> None:
        self._failed = failed
        self._live = live
        self._windows: Windows | None = None
        self._running: Running = {}
        self._last_run, self._next_change = -inf, inf
        self._sweeps: list[_Sweep] = []
        self._unchecked: list[str] = []
        """The ids of the alarms that the running sweep has yet to check."""

    @property
    def is_unfinished(self) -> bool:
        return bool(self._unchecked)

    def events(self, now: float, ctx: Context) -> list[Event]:
        """Return a ``wake`` event for each alarm that must enter, leave or update its maintenance. Raises StoreError.

        That event makes the alarm engine re-evaluate the alarm.
        """
        windows = self._live.current(ctx, fresh=True)
        from_scratch = not -inf < self._last_run <= now
        were_edited = windows is not self._windows
        if from_scratch or were_edited or now >= self._next_change:
            self._compare(windows, now, from_scratch=from_scratch)
        self._last_run = now
        documents = self._read_next_alarms(windows, now, ctx)
        # An alarm that cannot be compared is woken too, or a deleted window could go on muting it.
        stale = (
            alarm
            for alarm in documents
            if not self._failed.attempt(f"maintenance of alarm {alarm['_id']}", _is_current, alarm, windows, now)
        )
        return [internal_event(Wake, alarm_names, now) for alarm_names in stale]

    def _read_next_alarms(self, windows: Windows, now: float, ctx: Context) -> list[Document]:
        # The sweeps that fall due while another is running become one.
        if not self._unchecked and (due := [sweep for sweep in self._sweeps if sweep.due <= now]):
            self._unchecked = _find_alarm_ids(due, ctx)
            self._sweeps = [sweep for sweep in self._sweeps if sweep.due > now]
        if not self._unchecked:
            return []
        fields = {*subject.NAMES, *SUBJECT_FIELDS, *windows.fields}
        documents = ctx.ask(alarms.open_with_fields, self._unchecked[:MAX_ALARMS_PER_BEAT], fields)
        del self._unchecked[:MAX_ALARMS_PER_BEAT]
        return documents

    def _compare(self, windows: Windows, now: float, *, from_scratch: bool) -> None:
        periods = [(loaded.rule, period) for loaded, period in next_periods(windows, now, self._failed)]
        running = {window.id: (window, period) for window, period in periods if period.start <= now}
        self._next_change = min(
            (period.start if period.start > now else period.stop for _, period in periods), default=inf
        )
        before = {} if from_scratch else self._running
        patterns = [window.selector() for name, (window, _) in running.items() if before.get(name) != running[name]]
        unfinished = [name for name, (_, period) in before.items() if period.stop > now]
        interrupted = [name for name in unfinished if running.get(name) != before[name]]
        if from_scratch:
            self._sweeps = [_Sweep(now + delay, patterns, None) for delay in SWEEP_DELAYS]
        elif patterns or interrupted:
            self._sweeps += [_Sweep(now + delay, patterns, interrupted) for delay in SWEEP_DELAYS]
        self._windows, self._running = windows, running


def _is_current(alarm: Document, windows: Windows, now: float) -> bool:
    if alarm.get("alerts"):
        return all(find_alert_window(windows, alarm, alert, now) == alert.maintenance for alert in read_alerts(alarm))
    return bool(to_builtins(find_covering_window(windows, alarm, now)) == alarm.get("maintenance"))


def _find_alarm_ids(sweeps: list[_Sweep], ctx: Context) -> list[str]:
    patterns = [pattern for sweep in sweeps for pattern in sweep.patterns]
    is_any = any(sweep.windows is None for sweep in sweeps)
    marked = None if is_any else [name for sweep in sweeps for name in sweep.windows or ()]
    return ctx.ask(alarms.find_for_windows, patterns if len(patterns) <= MAX_PATTERNS else [{}], marked)
