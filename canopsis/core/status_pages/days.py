"""Computes the condition of a business service for a status page, such as ``outage``: now, and for each day."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from itertools import pairwise
from typing import Literal

from canopsis.core.availability import CountedTime, Totals, add_up
from canopsis.core.business_services.health import CRITICAL, OK, WARNING, Status
from canopsis.core.business_services.history import History
from canopsis.core.schedules.schedule import Period
from canopsis.core.schedules.zones import earliest, local, zone_of

DAYS = 90

Condition = Literal["outage", "degraded", "maintenance", "no_data", "operational"]
"""From the worst to the best."""


@dataclass(frozen=True, slots=True)
class Day:
    day: date
    condition: Condition
    totals: Totals


def condition_of(status: Status) -> Condition:
    if status.excused:
        return "maintenance"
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
    totals = add_up(CountedTime(*each[:3]) for each in pieces)
    condition: Condition
    if any(each.category == "down" and each.status.state != WARNING for each in pieces):
        condition = "outage"
    elif any(each.category in ("up", "down") and each.status.state == WARNING for each in pieces):
        condition = "degraded"
    elif totals.excused:
        condition = "maintenance"
    else:
        condition = "operational" if totals.up > totals.no_data else "no_data"
    return Day(day, condition, totals)
