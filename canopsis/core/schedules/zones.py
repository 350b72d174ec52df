"""Time zones, and local times on the two days of a clock change."""

from __future__ import annotations

from bisect import bisect_left
from datetime import datetime
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from canopsis.errors import InputError


def zone_of(name: str, field: str = "timezone") -> ZoneInfo:
    """Return a zone by its name. Raises InputError naming ``field``."""
    try:
        return ZoneInfo(name)
    except (ZoneInfoNotFoundError, ValueError, OSError):
        raise InputError(field, name, "the name of a time zone, such as Europe/Paris or UTC") from None


def local(seconds: float, zone: ZoneInfo) -> datetime:
    """Return what the clocks of a zone show at a time."""
    return datetime.fromtimestamp(seconds, zone).replace(tzinfo=None, fold=0)


def is_skipped(wall: datetime, zone: ZoneInfo) -> bool:
    """Tell whether clocks jump over a local time."""
    before, after = _readings(wall, zone)
    return before > after


def earliest(wall: datetime, zone: ZoneInfo) -> float:
    """Return when clocks first show a local time, or jump over it."""
    before, after = _readings(wall, zone)
    if before <= after:
        return before
    seconds = range(int(after), int(before) + 1)
    return float(seconds[bisect_left(seconds, wall, key=lambda each: local(each, zone))])


def latest(wall: datetime, zone: ZoneInfo) -> float:
    """Return when clocks last show a local time; if they jump over it, when they would have shown it."""
    return max(_readings(wall, zone))


def _readings(wall: datetime, zone: ZoneInfo) -> tuple[float, float]:
    """Return a local time by the offset before a clock change, and by the one after it."""
    return wall.replace(tzinfo=zone, fold=0).timestamp(), wall.replace(tzinfo=zone, fold=1).timestamp()
