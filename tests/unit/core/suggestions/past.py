"""Builds past alarms for tests. The history begins on Monday 2026-03-02 at midnight in Paris, before a clock change."""

from datetime import datetime, timedelta
from itertools import count
from zoneinfo import ZoneInfo

import msgspec

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.entities.entity import id_of
from canopsis.core.suggestions.history import past_alarm
from canopsis.core.suggestions.replay import RuleReplayer
from tests.support.replay import build_stored

MINUTE, HOUR, DAY = 60, 3600, 86_400

_NUMBERS = count()
_STORED = {}


def at(day, hour=0.0):
    """Return a time by the wall clock."""
    return (datetime(2026, 3, 2, tzinfo=ZoneInfo("Europe/Paris")) + timedelta(days=day, hours=hour)).timestamp()


def alarm(name, opened, seconds=HOUR, *, acked=False, **fields):
    host, _, service = name.partition("/")
    ended = opened + seconds
    steps = [step("stateinc", 2, opened), *([step("ack", 2, opened + 30)] if acked else [])]
    steps += [] if fields.get("state") else [step("statedec", 0, ended)]
    stored = {"_id": f"a{next(_NUMBERS)}", "entity_id": id_of(host, service or None), "steps": steps}
    stored |= {"component": host, "resource": service or None, "state": 0, "status": 0, "last_event": ended}
    stored |= {"connector": "icinga", "connector_name": "main", "source_type": "resource" if service else "component"}
    stored |= {"created": opened, "updated": ended, "open": False, "resolved": ended + MINUTE} | fields
    _STORED[stored["_id"]] = stored
    return past_alarm(stored, ended)


def step(kind, value, t):
    return {"type": kind, "value": value, "t": t, "author": "ann", "message": "", "e": ""}


def replayer(*recipients):
    """Return the replayer of a site whose only rule sends one page for each critical alarm to each mail address."""
    rule = {"kind": "notification-rule", "id": "all", "pattern": {"state": 2}, "after": 30, "repeat": "never"}
    stored = build_stored(rule | {"to": list(recipients or ["ann@example.org"])}, since=at(0))
    return RuleReplayer(stored, lambda ids: [msgspec.convert(_STORED[name], Alarm) for name in ids], at(100))
