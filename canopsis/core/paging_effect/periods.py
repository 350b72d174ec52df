"""Calculates with sorted lists of periods that do not overlap."""

from bisect import bisect_right
from collections.abc import Iterable, Sequence
from itertools import pairwise

from canopsis.core.notifications.readiness import DAYS
from canopsis.core.paging_effect.result import UncoveredHours
from canopsis.core.schedules.schedule import Period, Schedule


def coming_days(now: float) -> Period:
    return Period(now, now + DAYS * 86_400)


def list_hours(schedule: Schedule, span: Period) -> list[Period]:
    """Return the parts of ``span`` in which a schedule is active."""
    periods, start = [], span.start
    while (period := schedule.next(start)) and max(start, period.start) < span.stop:
        periods.append(Period(max(start, period.start), min(period.stop, span.stop)))
        start = period.stop
        if start >= span.stop:
            break
    return join_touching(periods)


def join_touching(periods: Iterable[Period]) -> list[Period]:
    joined: list[Period] = []
    for period in sorted(periods):
        if joined and joined[-1].stop >= period.start:
            joined[-1] = Period(joined[-1].start, max(joined[-1].stop, period.stop))
        else:
            joined.append(period)
    return joined


def split_span(span: Period, lists: Sequence[Sequence[Period]]) -> dict[tuple[bool, ...], list[Period]]:
    """Split ``span`` wherever a period begins or ends, and group the pieces by the lists that cover them.

    Each key has one flag for each list. With two lists, ``(False, True)`` has the times that only the second covers.
    """
    edges = sorted({*span, *(edge for periods in lists for period in periods for edge in period)})
    pieces: dict[tuple[bool, ...], list[Period]] = {}
    for start, stop in pairwise(edges):
        pieces.setdefault(tuple(_includes(periods, start) for periods in lists), []).append(Period(start, stop))
    return pieces


def _includes(periods: Sequence[Period], moment: float) -> bool:
    index = bisect_right(periods, moment, key=lambda period: period.start)
    return index > 0 and moment < periods[index - 1].stop


def summarize(periods: Iterable[Period]) -> UncoveredHours:
    first, *later = join_touching(periods)
    return UncoveredHours(first.start, first.stop, len(later))
