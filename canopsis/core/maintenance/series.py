"""Removes one period from a repeating maintenance window, or that period and all later ones."""

from dataclasses import dataclass
from datetime import datetime, time, timedelta
from itertools import takewhile
from typing import Any

from canopsis.core.maintenance.periods import Window, local_start, recurrence_of, schedule_of
from canopsis.core.schedules.recurrence import parts_of, text_of_parts
from canopsis.errors import InputError


@dataclass(frozen=True, slots=True)
class Split:
    """The result of taking periods out of a series.

    Attributes:
        remainder: The series without them, or None if it has no other period.
        later_rrule: The rule that repeats the removed periods, counted from the first of them.
    """

    remainder: dict[str, Any] | None
    later_rrule: str


def split_series(window: Window, start: datetime, *, with_later: bool) -> Split:
    """Remove the period that begins at ``start``, and with ``with_later`` all that follow. Raises InputError."""
    if not window.get("rrule"):
        problem, advice = "the window {value} does not repeat", "Change or delete the window itself"
        raise InputError("id", window["id"], "a repeating window", problem=problem, advice=advice)
    wall = _find_local_start(window, start)
    recurrence = recurrence_of(window)
    midnight = datetime.combine(wall.date(), time.min)
    same_day = list(takewhile(lambda other: other.date() == wall.date(), recurrence.since(midnight)))

    if not with_later:
        # Prefer a date as the exception, because it still applies if the series is moved to another hour.
        exception = wall.date() if same_day == [wall] else wall
        return Split({**window, "exceptions": [*window.get("exceptions", ()), exception.isoformat()]}, "")

    if next(recurrence.since(datetime.min)) == wall:
        return Split(None, window["rrule"])
    parts = parts_of(window["rrule"])
    later_rrule = window["rrule"]
    if recurrence.is_counted:
        later_rrule = text_of_parts(parts | {"COUNT": str(sum(1 for _ in recurrence.since(wall)))})
    if same_day[0] == wall:
        until = f"{wall - timedelta(days=1):%Y%m%d}"
    else:
        until = f"{wall - timedelta(seconds=1):%Y%m%dT%H%M%S}"
    endless = {name: value for name, value in parts.items() if name not in ("COUNT", "UNTIL")}
    return Split({**window, "rrule": text_of_parts(endless | {"UNTIL": until})}, later_rrule)


def _find_local_start(window: Window, start: datetime) -> datetime:
    moment = start.timestamp()
    periods = schedule_of({**window, "enabled": True}).periods(moment)
    for period in takewhile(lambda period: period.start <= moment, periods):
        if period.start == moment:
            return local_start(window, period)
    problem, advice = "no period of the window begins at {value}", "Check its periods, which may have changed"
    raise InputError("start", start.isoformat(), "the start of one of its periods", problem=problem, advice=advice)
