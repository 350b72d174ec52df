"""Computes when maintenance windows are active. It works on raw documents, because most callers need only times."""

from collections.abc import Iterable, Iterator, Mapping
from datetime import UTC, datetime, timedelta
from functools import lru_cache
from heapq import merge
from itertools import takewhile
from math import isfinite
from typing import Any

import msgspec

from canopsis.core.budget import spend
from canopsis.core.schedules.recurrence import Recurrence
from canopsis.core.schedules.schedule import Period, Schedule, derived_id, without_recurrence
from canopsis.core.schedules.zones import earliest, local, zone_of

Window = Mapping[str, Any]

TIME_FIELDS = ("start", "stop", "rrule", "timezone", "exceptions", "enabled")
"""The fields that determine when a maintenance window is active."""

_SCHEDULE_CACHE_SIZE = 20_000
_STEPS_PER_ENDED_PERIOD = 500
_NEVER = Schedule(None, datetime.fromtimestamp(0, UTC))

_cached_schedule = lru_cache(_SCHEDULE_CACHE_SIZE)(Schedule)
"""A cache of schedules, because validating a recurrence rule costs far more than querying it."""


class Span(msgspec.Struct, frozen=True):
    """A period in seconds since the epoch; ``stop`` is null for no end."""

    start: float
    stop: float | None


def span_of(period: Period) -> Span:
    """Convert a period for JSON output, which cannot represent infinite times."""
    return Span(max(period.start, 0.0), period.stop if isfinite(period.stop) else None)


def schedule_of(window: Window) -> Schedule:
    """Return the schedule of a maintenance window. A disabled window is never active."""
    if not window.get("enabled", True):
        return _NEVER
    start, stop = window.get("start"), window.get("stop")
    if not window.get("rrule"):
        return Schedule(start, stop)
    return _cached_schedule(
        start, stop, window["rrule"], window.get("timezone", "UTC"), tuple(window.get("exceptions", ()))
    )


def between(windows: Iterable[Window], since: float, until: float) -> Iterator[tuple[Period, Window]]:
    """Yield each maintenance period that overlaps a time range, with its window, in order of start."""
    by_schedule: dict[Schedule, list[Window]] = {}
    for window in windows:
        by_schedule.setdefault(schedule_of(window), []).append(window)
    merged = merge(
        *(_periods_of(schedule, group, since) for schedule, group in by_schedule.items()),
        key=lambda pair: pair[0].start,
    )
    return takewhile(lambda pair: pair[0].start < until, merged)


def _periods_of(schedule: Schedule, windows: list[Window], since: float) -> Iterator[tuple[Period, Window]]:
    return ((period, window) for period in schedule.periods(since) for window in windows)


def recurrence_of(window: Window) -> Recurrence:
    """Return the recurrence of a repeating window, without applying its exceptions."""
    zone = zone_of(window.get("timezone", "UTC"))
    return Recurrence(window["rrule"], local(window["start"].timestamp(), zone), zone)


def end_current_period(window: Window, now: float) -> list[dict[str, Any]]:
    """Return the documents to save in order to end a maintenance window now, or an empty list if it is not active.

    A recurring window gets an exception for the current period, and a new one-off window records the elapsed part.
    """
    running = []
    for period in takewhile(lambda period: period.start <= now, schedule_of(window).periods(now)):
        spend(_STEPS_PER_ENDED_PERIOD)
        running.append(period)
    if not running:
        return []
    start = datetime.fromtimestamp(span_of(running[0]).start, UTC)
    stop = max(datetime.fromtimestamp(int(now), UTC), start + timedelta(milliseconds=1))
    if not window.get("rrule"):
        return [{**window, "stop": stop}]
    skipped = [local_start(window, period).isoformat() for period in running]
    return [
        {**window, "exceptions": [*window.get("exceptions", ()), *skipped]},
        without_recurrence(window)
        | {"id": derived_id(window["id"], f".{start:%Y%m%dT%H%MZ}"), "start": start, "stop": stop},
    ]


def local_start(window: Window, period: Period) -> datetime:
    """Return a period's scheduled local start time, even if daylight saving skipped that time on that day."""
    zone = zone_of(window.get("timezone", "UTC"))
    starts = recurrence_of(window).since(local(period.start, zone) - timedelta(days=1))
    return next(start for start in starts if earliest(start, zone) >= period.start)
