"""Detects duplicate events, which have the same id and the same content.

Some sources reuse an id, such as one fingerprint for a firing alert and its resolution. The second event must not be
lost, so it gets a new, deterministic id.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from hashlib import blake2b

import msgspec

from canopsis.core.events.event import Event, event_type

Content = tuple[object, ...]
"""The fields compared to detect a duplicate event. The timestamp is excluded: a retry may have a new one."""

REUSED = "event_id: another event has this id, so this event got a new one; give each event its own id"

UNKNOWN_CONTENT: Content = ("unknown",)
"""Placeholder for an event id that is known to be in use, but whose event was not found. It equals no real content."""

_MAX_ID_PREFIX = 55
"""Characters of the original id that a derived id keeps, so that it fits the limit of 64."""

_DERIVED_ID = re.compile(r".+\.[0-9a-f]{8}")
_ENCODER = msgspec.json.Encoder()


def content_of(event: Event) -> Content:
    state, state_type = getattr(event, "state", None), getattr(event, "state_type", None)
    kind = event_type(event)
    return (kind, event.entity_id, state, state_type, event.output, event.long_output, event.author)


def derived_id(event_id: str, content: Content) -> str:
    """Return a new id for an event that reused another event's id. The same content always gives the same id."""
    digest = blake2b(_ENCODER.encode([event_id, *content]), digest_size=4).hexdigest()
    return f"{event_id[:_MAX_ID_PREFIX]}.{digest}"


def id_prefix(event_id: str) -> str:
    """Truncate an event id as ``derived_id`` does. An id that ``derived_id`` made is returned unchanged."""
    if len(event_id) <= _MAX_ID_PREFIX or _DERIVED_ID.fullmatch(event_id):
        return event_id
    return event_id[:_MAX_ID_PREFIX]


def reused_ids(events: Iterable[Event]) -> list[tuple[str, float]]:
    """Return (truncated original id, timestamp) for each event that was renamed because its id was already in use."""
    return [(event.event_id.rpartition(".")[0], event.timestamp) for event in events if REUSED in event.warnings]
