"""The header ``Retry-After`` of HTTP."""

from __future__ import annotations

from datetime import UTC
from email.utils import parsedate_to_datetime


def seconds_to_wait(given: str, now: float) -> float | None:
    """Return the seconds that the header asks for, as a number or as a date; None where it is neither."""
    if given.strip().isdecimal():
        return float(given)
    try:
        date = parsedate_to_datetime(given)
    except (ValueError, OverflowError):
        return None
    return max(date.replace(tzinfo=date.tzinfo or UTC).timestamp() - now, 0.0)
