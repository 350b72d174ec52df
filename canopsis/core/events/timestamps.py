"""Parses the timestamps of monitoring tools."""

from __future__ import annotations

from datetime import datetime


def parse_iso_timestamp(found: object) -> float | None:
    """Parse an ISO 8601 time with a zone into epoch seconds. Return None if invalid or Go's zero time (year 1)."""
    if not isinstance(found, str):
        return None
    try:
        moment = datetime.fromisoformat(found)
    except ValueError:
        return None
    return moment.timestamp() if moment.tzinfo is not None and moment.year > 1 else None
