"""Builds past alarms for tests. The history begins on Monday 2026-03-02 at midnight in Paris, before a clock change."""

from datetime import datetime, timedelta
from itertools import count
from zoneinfo import ZoneInfo

from canopsis.core.entities.entity import id_of
from canopsis.core.suggestions.history import past_alarm

MINUTE, HOUR, DAY = 60, 3600, 86_400

_NUMBERS = count()


def at(day, hour=0.0):
    """Return a time by the wall clock."""
    return (datetime(2026, 3, 2, tzinfo=ZoneInfo("Europe/Paris")) + timedelta(days=day, hours=hour)).timestamp()


def alarm(name, opened, seconds=HOUR, *, pages=1, acked=False, **fields):
    host, _, service = name.partition("/")
    steps = [{"type": "stateinc", "value": 2, "message": ""}, *([{"type": "ack"}] if acked else [])]
    stored = {"_id": f"a{next(_NUMBERS)}", "entity_id": id_of(host, service or None), "steps": steps}
    stored |= {"component": host, "resource": service or None, "state": 0}
    return past_alarm(stored | {"created": opened, "updated": opened + seconds} | fields, pages, opened + seconds)
