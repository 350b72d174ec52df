"""Tells from the past of a resource how soon none of it is left.

The past is the least *room* of each hour, since a resource runs out at its peak. It is read by the hour, for what
fills up today, and by the day, for what fills up in weeks.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from statistics import median

HOUR, DAY = 3600, 86400

Hours = Sequence[float | None]
"""The least room of each hour, the newest first; None for an hour in which nobody measured."""


@dataclass(frozen=True, slots=True)
class Scale:
    """A way to read the past, in periods of ``hours``.

    The pace is the median loss of the ``recent`` periods, so a single step is none. What happens again after a
    ``season`` of periods is a habit; a scale that ``waits`` says nothing until it has seen one. It looks ``reach``
    periods ahead.
    """

    hours: int
    recent: int
    season: int
    reach: int
    waits: bool


SCALES = (Scale(1, recent=5, season=24, reach=24, waits=True), Scale(24, recent=3, season=7, reach=90, waits=False))

KEPT = max(scale.hours * (scale.recent + scale.season + 1) for scale in SCALES)
"""Hours of the past that are read."""


def aged(hours: Hours, passed: int) -> list[float | None]:
    """Return the past as it is ``passed`` hours of the clock later."""
    return [*[None] * min(passed, KEPT), *hours][:KEPT]


def noted(hours: Hours, passed: int, room: float) -> list[float | None]:
    """Return the past with a measurement, made ``passed`` hours of the clock after the last one."""
    found = aged(hours, passed) or [None]
    found[0] = room if found[0] is None else min(found[0], room)
    return found


def seconds_left(hours: Hours) -> float | None:
    """Return in how many seconds no room is left; None if no end is in sight, or the past is too short to tell."""
    room, yesterday = hours[0] if hours else None, [each for each in hours[24:48] if each is not None]
    if room is None or not yesterday:
        return None
    if room <= 0:
        return 0.0
    # A day remembers its worst hour, but more room than in all of yesterday says that somebody has made some.
    found = [_left(hours, scale) for scale in SCALES if scale.hours == 1 or room <= max(yesterday)]
    return min((each for each in found if each is not None), default=None)


def _left(hours: Hours, scale: Scale) -> float | None:
    periods = _periods(hours, scale.hours)
    recent = _complete(periods, 0, scale.recent + 1)
    earlier = _complete(periods, scale.season, scale.recent + 1)
    if not recent or (scale.waits and not earlier):
        return None
    room, pace = recent[0], _pace(recent)
    if room - recent[1] > pace:
        return None  # more room came back than a period takes
    if earlier:
        unusual, usual = pace - max(_pace(earlier), 0.0), (earlier[0] - room) / scale.season
        pace = min(pace, max(unusual, usual))
        if usual >= unusual:
            room = min(each for each in periods[: scale.season] if each is not None)
    if pace <= 0 or room / pace > scale.reach:
        return None
    return max(room, 0.0) / pace * scale.hours * HOUR


def _periods(hours: Hours, length: int) -> list[float | None]:
    """Return the least room of each whole period; the first hours of a site would miss its daily peak."""
    starts = range(0, len(hours) - length + 1, length)
    return [min((each for each in hours[at : at + length] if each is not None), default=None) for at in starts]


def _complete(periods: Hours, start: int, count: int) -> list[float]:
    """Return ``count`` periods from ``start`` on, or nothing if one is missing."""
    found = [each for each in periods[start : start + count] if each is not None]
    return found if len(found) == count else []


def _pace(periods: Sequence[float]) -> float:
    return median(older - newer for newer, older in pairwise(periods))
