"""Builds and plays the past of a site. Times are seconds since ``START``, which is a Monday at noon."""

from datetime import UTC, datetime

import msgspec

from canopsis.core.alarms.alarm import Alarm, Step
from canopsis.core.decoding.normalise import normalise
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.entities.entity import id_of
from canopsis.core.replay.history import PastEvent, StoredAlarm, merge_history
from canopsis.core.replay.playback import Playback

HOUR, DAY = 3600, 86_400
START = datetime(2030, 1, 7, 12, tzinfo=UTC).timestamp()
SOURCE = {"connector": "icinga", "connector_name": "main"}

RULE = {"kind": "notification-rule", "id": "critical", "pattern": {"state": 2}, "after": 30, "repeat": "never"}
RULE |= {"to": ["contact:ann"]}
PEOPLE = [
    *({"kind": "receiver", "id": f"{name}-phone", "notifier": "log"} for name in ("ann", "bob")),
    *({"kind": "contact", "id": name, "name": name.title(), "to": [f"{name}-phone"]} for name in ("ann", "bob")),
]


def format_time(seconds):
    return datetime.fromtimestamp(START + seconds, UTC).isoformat()


def build_draft(*items):
    """Return a draft that saves these items, each of which has its ``kind``."""
    documents = {
        (item["kind"], item["id"]): {name: value for name, value in item.items() if name != "kind"} for item in items
    }
    return ConfigDraft(items=documents)


def build_step(kind, at, value=2, author="ann"):
    return Step(kind, START + at, author, "", value, f"event-{at}")


def build_alarm(name="web", opened=0, seconds=HOUR, **fields):
    """Return an alarm that is critical for some seconds, and is resolved a minute later. Its id is its name."""
    host, _, service = name.partition("/")
    ended = opened + seconds
    defaults = SOURCE | {
        "id": name,
        "entity_id": id_of(host, service or None),
        "component": host,
        "resource": service or None,
        "source_type": "resource" if service else "component",
        "state": 0,
        "status": 0,
        "open": False,
        "created": START + opened,
        "updated": START + ended,
        "last_event": START + ended,
        "resolved": START + ended + 60,
        "steps": [build_step("stateinc", opened), build_step("statedec", ended, 0)],
    }
    return Alarm(**defaults | fields)


def build_check(at, state=2, **fields):
    """Return a check from the event log. The steps of ``build_step`` at the same time refer to it."""
    event = normalise(SOURCE | {"component": "web", "state": state} | fields, START + at)
    return PastEvent(START + at, msgspec.structs.replace(event, event_id=f"event-{at}"))


def build_action(struct, at, **fields):
    """Return an action on the host ``web`` from the event log."""
    defaults = SOURCE | {"component": "web", "source_type": "component", "entity_id": id_of("web"), "author": "ann"}
    return PastEvent(START + at, struct(**defaults | fields, timestamp=START + at, event_id=f"event-{at}"))


def play(configuration, alarms, logged=()):
    """Play two days. The alarms are rebuilt from their timelines, unless there are logged events."""
    assert not (configuration.filters.refused or configuration.grouping.refused or configuration.rules.refused)
    playback = Playback(configuration, START)
    for past in merge_history([StoredAlarm(alarm, is_logged=bool(logged)) for alarm in alarms], logged, START):
        playback.play(past)
    playback.finish(START + 2 * DAY)
    return playback
