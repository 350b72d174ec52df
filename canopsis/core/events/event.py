"""The common fields and the routing key of an event. ``event_types`` defines the types.

On the wire an event is a flat JSON object. Keys that no struct knows are kept in ``extra``.
"""

from typing import Any

import msgspec

from canopsis.core.events.perfdata import PerfData
from canopsis.core.subject import SourceType

COMPUTED = frozenset({"entity_id", "warnings", "sent_timestamp", "moved_by", "before_filter"})
"""The event fields that only Canopsis sets, never a source."""

PROVE_CONNECTOR = "canopsis-prove"
"""The connector of the events that ``canopsis prove`` sends. Some are late or repeated on purpose."""

SOURCE_ALARM_AUTHOR = "canopsis source health"
"""Marks the checks that raise the alarm of a source. They carry the source's name, but it did not send them."""

MAX_ROUTING_KEY = 255
"""The AMQP limit for a routing key, in bytes of UTF-8."""


class Event(msgspec.Struct, kw_only=True, omit_defaults=True, tag_field="event_type", gc=False):
    """The fields common to all events. ``timestamp`` is in seconds since the epoch, UTC.

    Attributes:
        warnings: Descriptions of the input values that were corrected or dropped.
        sent_timestamp: The timestamp that the source sent, if it was implausible and replaced.
        moved_by: The event filter rule that redirected the event to another entity.
        before_filter: The names, state, team and priority that the event filter has replaced, by field.
    """

    connector: str
    connector_name: str
    component: str
    resource: str | None = None
    source_type: SourceType = "component"
    timestamp: float = 0.0
    event_id: str = ""
    entity_id: str = ""
    output: str = ""
    long_output: str = ""
    author: str = ""
    tags: list[str] = msgspec.field(default_factory=list)
    perf_data_array: list[PerfData] = msgspec.field(default_factory=list)
    extra: dict[str, Any] = msgspec.field(default_factory=dict)
    warnings: list[str] = msgspec.field(default_factory=list)
    sent_timestamp: float | None = None
    moved_by: str = ""
    before_filter: dict[str, Any] | None = None


class Action(Event):
    """Base class of the events by which an operator acts on an alarm.

    If ``alarm_id`` is set, only that alarm is affected, otherwise the entity's open alarm. The alarm engine sets
    ``outcome`` to ``applied``, or to the reason why the action had no effect.
    """

    alarm_id: str = ""
    outcome: str = ""


def event_type(event: Event) -> str:
    """Return the name of an event's type, such as ``check``."""
    return str(event.__struct_config__.tag)


def routing_key(event: Event) -> str:
    """Return ``connector.connector_name.event_type.source_type.component[.resource]``, cut to AMQP's limit."""
    kind = event.__struct_config__.tag
    head = f"{event.connector}.{event.connector_name}.{kind}.{event.source_type}.{event.component}"
    return truncate_routing_key(head if event.resource is None else f"{head}.{event.resource}")


def truncate_routing_key(key: str) -> str:
    if len(key) <= MAX_ROUTING_KEY and key.isascii():
        return key
    return key.encode()[:MAX_ROUTING_KEY].decode(errors="ignore")


def to_document(event: Event) -> dict[str, Any]:
    """Convert an event to its MongoDB document, with the event id as ``_id`` and without empty fields."""
    document: dict[str, Any] = msgspec.to_builtins(event)
    document["_id"] = document.pop("event_id", "")
    document["source_type"] = event.source_type
    for name in ("state", "state_type"):
        if hasattr(event, name):
            document[name] = getattr(event, name)
    return document
