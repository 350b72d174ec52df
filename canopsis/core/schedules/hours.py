"""Hours of the week as people write them: ``Mon-Fri 18:00-09:00``."""

from __future__ import annotations

import re
from datetime import datetime, timedelta
from functools import lru_cache

from canopsis.core.schedules.schedule import Schedule
from canopsis.core.schedules.zones import zone_of
from canopsis.errors import InputError

_DAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
_DAY = f"(?:{'|'.join(_DAYS)})"
_SPAN = f"{_DAY}(?:-{_DAY})?"
_TIME = "(?:[01]?[0-9]|2[0-3]):[0-5][0-9]"
_HOURS = re.compile(f"({_SPAN}(?:,{_SPAN}){{0,6}})?(?:({_TIME})-({_TIME}|24:00))?")
_ALLOWED = "days, times or both, such as Sat,Sun or 08:00-18:00 or Mon-Fri 18:00-09:00"


def weekly(text: str, timezone: str, field: str) -> Schedule:
    """Return the periods that begin on the days of ``text``; one may end on the next day. Raises InputError."""
    found = _HOURS.fullmatch(text.replace(" ", "").lower())
    if found is None or not found[0]:
        raise InputError(field, text, _ALLOWED)
    return _schedule(found[1] or "mon-sun", found[2] or "0:00", found[3] or "24:00", timezone)


@lru_cache(1000)
def _schedule(days: str, begin: str, end: str, timezone: str) -> Schedule:
    midnight = datetime(1971, 1, 11, tzinfo=zone_of(timezone))
    start, stop = (midnight + timedelta(hours=int(each[:-3]), minutes=int(each[-2:])) for each in (begin, end))
    named = ",".join(day[:2] for span in days.split(",") for day in _days(span))
    return Schedule(start, stop if stop > start else stop + timedelta(days=1), f"FREQ=WEEKLY;BYDAY={named}", timezone)


def _days(span: str) -> tuple[str, ...]:
    first, last = _DAYS.index(span[:3]), _DAYS.index(span[-3:])
    return (_DAYS * 2)[first : first + (last - first) % len(_DAYS) + 1]
