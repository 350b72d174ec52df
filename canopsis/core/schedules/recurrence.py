"""Recurrence rules (RRULE, RFC 5545) in local time. ``dateutil`` expands them; this module bounds what that costs."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

from dateutil.rrule import rrulestr

from canopsis.core.schedules.zones import local
from canopsis.errors import InputError

MOST_COUNT = 2000

_STEPS = {"HOURLY": timedelta(hours=1), "DAILY": timedelta(days=1), "WEEKLY": timedelta(weeks=1)}
_DAY = "(?:MO|TU|WE|TH|FR|SA|SU)"


def _listed(item: str) -> str:
    return f"{item}(?:,{item}){{0,61}}"


_NUMBERS = _listed("[+-]?[1-9][0-9]{0,2}")
_PARTS = {
    "FREQ": ("HOURLY|DAILY|WEEKLY|MONTHLY|YEARLY", "HOURLY, DAILY, WEEKLY, MONTHLY or YEARLY"),
    "INTERVAL": ("[1-9][0-9]{0,2}", "1 to 999"),
    "COUNT": ("[1-9][0-9]{0,2}|1[0-9]{3}|2000", f"1 to {MOST_COUNT}"),
    "UNTIL": ("[12][0-9]{7}(?:T[0-9]{6}Z?)?", "a day or a time, such as 20270131 or 20270131T220000Z"),
    "WKST": (_DAY, "a day, such as MO"),
    "BYDAY": (_listed(f"(?:[+-]?[1-9][0-9]?)?{_DAY}"), "days, such as SA,SU or 2TU or -1FR"),
    "BYMONTH": (_listed("(?:0?[1-9]|1[0-2])"), "months from 1 to 12"),
    "BYMONTHDAY": (_NUMBERS, "days of the month, such as 1,15 or -1"),
    "BYYEARDAY": (_NUMBERS, "days of the year"),
    "BYWEEKNO": (_NUMBERS, "weeks of the year"),
    "BYSETPOS": (_NUMBERS, "positions, such as 1 or -1"),
    "BYHOUR": (_listed("(?:[01]?[0-9]|2[0-3])"), "hours from 0 to 23"),
    "BYMINUTE": ("[0-5]?[0-9]", "one minute from 0 to 59"),
    "BYSECOND": ("[0-5]?[0-9]", "one second from 0 to 59"),
}
_EXAMPLE = "such as FREQ=WEEKLY;BYDAY=SU"
_LAST_CYCLE = range(9944, 9972)
"""Years with every kind of calendar, and 28 more before time ends."""


class Recurrence:
    """The local times of a rule, from ``first`` on. Raises InputError naming ``rrule``."""

    def __init__(self, text: str, first: datetime, zone: ZoneInfo) -> None:
        parts = _parts(text)
        try:
            self._until = _until(parts.pop("UNTIL"), zone) if "UNTIL" in parts else None
            self._rule = rrulestr(";".join(f"{name}={value}" for name, value in parts.items()), dtstart=first)
            # A rule without any day is searched to the end of time: begin close to that.
            found = next(iter(self._rule.replace(dtstart=_near_the_end(first))), None)
        except (ValueError, IndexError) as error:
            raise InputError("rrule", text, f"a recurrence rule, {_EXAMPLE} ({error})") from None
        if found is None or (self._until is not None and self._until < first):
            raise InputError("rrule", text, "a rule that matches at least one day from start on")
        self._first, self._parts = first, parts

    def since(self, wall: datetime) -> Iterator[datetime]:
        """Yield the local times from ``wall`` on."""
        for each in self._rule.replace(dtstart=self._begin(wall), until=self._until):
            if each >= wall:
                yield each

    def last(self) -> datetime | None:
        """Return a local time after which nothing begins; None if the rule never ends."""
        return max(self._rule, default=self._first) if "COUNT" in self._parts else self._until

    def _begin(self, wall: datetime) -> datetime:
        """Return a start that gives the same times from ``wall`` on: an old rule costs no more than a new one."""
        first, interval = self._first, int(self._parts.get("INTERVAL", 1))
        if "COUNT" in self._parts:
            return first
        if (unit := _STEPS.get(self._parts["FREQ"])) is not None:
            return first + max(0, (wall - first) // (unit * interval) - 1) * interval * unit
        with suppress(ValueError):  # 29 February
            return first.replace(year=first.year + max(0, (wall.year - first.year - 2) // interval) * interval)
        return first


def _parts(text: str) -> dict[str, str]:
    parts: dict[str, str] = {}
    for part in filter(None, text.replace(" ", "").upper().removeprefix("RRULE:").split(";")):
        name, _, value = part.partition("=")
        if name not in _PARTS or name in parts:
            raise InputError("rrule", part, f"each of {', '.join(_PARTS)} at most once, {_EXAMPLE}")
        if not re.fullmatch(_PARTS[name][0], value):
            raise InputError("rrule", part, f"{name}= with {_PARTS[name][1]}")
        parts[name] = value
    if "FREQ" not in parts or {"COUNT", "UNTIL"} <= parts.keys():
        raise InputError("rrule", text, f"a rule with FREQ, and not both COUNT and UNTIL, {_EXAMPLE}")
    if parts["FREQ"] == "HOURLY" and "BYSETPOS" in parts:
        raise InputError("rrule", text, "BYSETPOS only with DAILY, WEEKLY, MONTHLY or YEARLY")
    return parts


def _until(text: str, zone: ZoneInfo) -> datetime:
    found = datetime.fromisoformat(text if "T" in text else f"{text}T235959")
    return local(found.timestamp(), zone) if found.tzinfo is UTC else found


def _near_the_end(first: datetime) -> datetime:
    """Return the same day and weekday in a year of ``_LAST_CYCLE``."""
    same = (year for year in _LAST_CYCLE if _calendar(year) == _calendar(first.year))
    return first.replace(year=next(same))


def _calendar(year: int) -> tuple[int, int]:
    return datetime(year, 1, 1).weekday(), datetime(year, 3, 1).weekday()
