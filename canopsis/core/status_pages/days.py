"""Computes the condition of a business service for a status page, such as ``outage``: now, and for each day."""

from collections import Counter
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from itertools import pairwise
from typing import Literal, get_args

from canopsis.core.availability import CountedTime, Totals, add_up
from canopsis.core.business_services.health import CRITICAL, OK, WARNING, Status
from canopsis.core.business_services.history import MAX_EVALUATION_GAP, History, Piece, outages
from canopsis.core.schedules.schedule import Period
from canopsis.core.schedules.zones import earliest, local, zone_of

DAYS = 90

Condition = Literal["outage", "degraded", "maintenance", "no_data", "operational"]
"""From the worst to the best."""

_WORST_FIRST: tuple[Condition, ...] = get_args(Condition)
_UNPLANNED_CONDITIONS: dict[int, Condition] = {WARNING: "degraded", CRITICAL: "outage"}
"""Planned work on one member does not hide these states of the others."""


@dataclass(frozen=True, slots=True)
class Day:
    """One bar of a status page.

    Attributes:
        seconds: How long each condition other than ``operational`` lasted, the worst first.
        incidents: The titles of the incidents that named the business service.
    """

    day: date
    condition: Condition
    totals: Totals
    seconds: tuple[tuple[Condition, int], ...] = ()
    outages: tuple[Period, ...] = ()
    incidents: tuple[str, ...] = ()


def worst_of(*conditions: Condition) -> Condition:
    return min(conditions, key=_WORST_FIRST.index)


def condition_of(status: Status) -> Condition:
    if status.excused:
        return _UNPLANNED_CONDITIONS.get(status.unexcused_state, "maintenance")
    if status.state == OK:
        return "operational"
    return "outage" if status.state == CRITICAL else "degraded" if status.state == WARNING else "no_data"


def day_spans(timezone: str, now: float) -> dict[date, Period]:
    """Return the last 90 local days, oldest first. The last one ends now."""
    zone = zone_of(timezone)
    days = [local(now, zone).date() - timedelta(days=back) for back in reversed(range(DAYS))]
    edges = [*(earliest(datetime.combine(day, time.min), zone) for day in days), int(now)]
    return {day: Period(*span) for day, span in zip(days, pairwise(edges), strict=True)}


def summarise(history: History, day: date, span: Period) -> Day:
    """Return a business service's condition, such as ``outage``, and its availability totals for one day.

    All hours count, even those outside the SLA's service hours, because the public also notices an outage at night.
    """
    pieces = list(history.pieces(span)) if history.versions else []
    # The hours before a business service was created are not missing data.
    pieces = [piece for piece in pieces if piece.category != "no_data" or piece.stop > history.versions[0].since]
    totals = add_up(CountedTime(*piece[:3]) for piece in pieces)
    seconds: Counter[Condition] = Counter()
    for piece in pieces:
        seconds[_condition_of_piece(piece)] += int(piece.stop - piece.start)
    condition = worst_of("operational" if totals.up > totals.no_data else "no_data", *(seconds.keys() - {"no_data"}))

    # The last seconds are always still being processed, and a day without any data needs no details.
    if seconds["no_data"] <= MAX_EVALUATION_GAP or seconds.keys() == {"no_data"}:
        del seconds["no_data"]
    del seconds["operational"]
    down = outages(piece for piece in pieces if _condition_of_piece(piece) == "outage")
    return Day(
        day=day,
        condition=condition,
        totals=totals,
        seconds=tuple((status, seconds[status]) for status in _WORST_FIRST if status in seconds),
        outages=tuple(Period(outage[0].start, outage[-1].stop) for outage in down),
    )


def _condition_of_piece(piece: Piece) -> Condition:
    if piece.category == "excused":
        return "degraded" if piece.status.unexcused_state == WARNING else "maintenance"
    if piece.category == "no_data":
        return "no_data"
    if (piece.status.unexcused_state or piece.status.state) == WARNING:
        return "degraded"
    return "outage" if piece.category == "down" else "operational"
