"""Builds the messages on the ``canopsis.alerts`` exchange, which announce each change of an alarm."""

from collections.abc import Mapping
from operator import attrgetter
from typing import Any

from msgspec import defstruct, to_builtins

from canopsis.base.hashing import blake2b
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.alerts import firing_alerts
from canopsis.core.alarms.change import TRANSITION_STEP_TYPES, Change
from canopsis.core.alarms.fields import ALARM_PATHS
from canopsis.core.event_types.regroup import SOURCE
from canopsis.core.events.event import Event, event_type, routing_key, truncate_routing_key
from canopsis.core.lifecycle import kind_of

_OMITTED = {"id", "rev", "last_event", "events_count", "initial_output", "steps", "older", "wake_at", "written_by"}
_OMITTED |= {
    "entity_tags",
    "resolve_delay",
    "swings",
    "needs",
    "placed",
    "with_cause",
    "unnotified",
    "maintenance_since",
    "paged_by",
    "failure_clocks",
    "ended_alerts",
    "kept_acks",
    "recovered_alerts",
}
_OMITTED |= {"mark_states", "ack_until_ok", "paged_at", "alert_labels", "failed_at", "last_ok", "expired_at"}
_OMITTED |= {"snoozed_alerts", "recovered_snoozes", "arrived_late_at", "regrouped_at", "alert_teams", "paging"}
_PUBLISHED_FIELDS = tuple(name for name in Alarm.__struct_fields__ if name not in _OMITTED)
_FIELD_BY_STEP_TYPE = {kind: name for (name, _), kind in TRANSITION_STEP_TYPES.items()}

_REGROUP_KEY = "{connector}.{connector_name}.regroup".format_map(SOURCE)

_published_values = attrgetter(*_PUBLISHED_FIELDS)

# msgspec converts a struct to a dict in one call, which is about twice as fast as a loop over the fields.
_AlertBody = defstruct(
    "_AlertBody", ["kind", "alarm_id", "event_id", "event_type", "timestamp", *_PUBLISHED_FIELDS, "steps"]
)

PUBLISHED_PATHS = frozenset((*_AlertBody.__struct_fields__, "priority", "alert_labels", "entity_tags")).union(
    path for path in ALARM_PATHS if path.partition(".")[0] in _AlertBody.__struct_fields__
)
"""The fields of these messages, and of their alerts, that the conditions of rules can name."""


def alert_body(change: Change, event: Event) -> dict[str, Any]:
    """Build the message that announces an alarm change: the current alarm, the event and the new history steps.

    Its ``kind`` is ``opened``, ``changed`` or ``resolved``, even if the event is a redelivery. The message then has the
    state and status that the event originally set, so that rules for the alarm's newer state do not notify again.
    """
    alarm = change.alarm
    kind = kind_of(change.steps, alarm) if change.kind == "repeat" else change.kind
    header = kind, alarm.id, event.event_id, event_type(event), event.timestamp
    body: dict[str, Any] = to_builtins(_AlertBody(*header, *_published_values(alarm), list(change.steps)))
    if alarm.alerts or alarm.alert_labels:
        body |= _alert_fields(alarm)
    if change.alerts is not None:
        body["changed_alerts"] = to_builtins(list(change.alerts))
    if change.kind == "repeat":
        body |= _values_set_by_steps(change)
    return body


def find_paging_body(
    before: Alarm | None, after: Alarm, published: Mapping[str, Any] | None
) -> Mapping[str, Any] | None:
    """Return the message from which a change is recorded in the paging history, or None if it does not matter there.

    A change that is not published matters only if it moves the alarm to another group of similar alerts.
    """
    if published is None and before is not None and before.similar_key != after.similar_key:
        return snapshot_alert(after)
    return published


def regroup_alert(opened: dict[str, Any]) -> tuple[str, dict[str, Any]]:
    """Return the routing key and body of the ``regroup`` message for an alarm that opened as a follower.

    ``opened`` is the alarm's first message, which ends with the step ``join``.
    """
    # Subscribers deduplicate by this id, so it differs from that of the check, and is the same after a redelivery.
    event_id = blake2b(f"regroup {opened['alarm_id']}".encode(), digest_size=16).hexdigest()
    steps = [opened["steps"][-1] | {"e": event_id}]
    body = opened | {"kind": "changed", "event_id": event_id, "event_type": "regroup", "steps": steps}
    body.pop("changed_alerts", None)
    key = f"{_REGROUP_KEY}.{body['source_type']}.{body['component']}"
    return truncate_routing_key(key if body["resource"] is None else f"{key}.{body['resource']}"), body


def _values_set_by_steps(change: Change) -> dict[str, Any]:
    values: dict[str, Any] = {}
    for step in change.steps:
        name = _FIELD_BY_STEP_TYPE.get(step.type)
        if name is not None and step.value != getattr(change.alarm, name):
            values |= {name: step.value, "output": step.message}
    return values


def published_fields(alarm: Alarm) -> dict[str, Any]:
    fields: dict[str, Any] = to_builtins(dict(zip(_PUBLISHED_FIELDS, _published_values(alarm), strict=True)))
    return fields | _alert_fields(alarm) if alarm.alerts else fields


def _alert_fields(alarm: Alarm) -> dict[str, Any]:
    """Return what is needed to match each alert of a published alarm by its own fields."""
    if not alarm.alerts:
        return {"alert_labels": alarm.alert_labels}  # The message about a recovery still says what has recovered.
    is_complete = bool(alarm.alerts[0].connector)
    return {"entity_tags": alarm.entity_tags} | ({} if is_complete else {"alerts": to_builtins(firing_alerts(alarm))})


def snapshot_alert(alarm: Alarm) -> dict[str, Any]:
    """Build an alert message that describes an alarm's current state, without any change."""
    header = "changed", alarm.id, "", "check", alarm.last_event
    body: dict[str, Any] = to_builtins(_AlertBody(*header, *_published_values(alarm), []))
    return body | _alert_fields(alarm) if alarm.alerts or alarm.alert_labels else body


def alert_routing_key(change: Change, event: Event) -> str:  # noqa: ARG001 - the key may later depend on the change
    """Return the routing key of an alert message. It equals that of the event, so its third word is the event type."""
    return routing_key(event)
