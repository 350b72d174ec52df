"""Detects duplicate events: the same id with the same content is a repeat.

An id is for one event. A source that gives the same one to another (the fingerprint of an alert
that burns, then is out) is not to lose it: that event gets an id of its own, the same one whenever
it comes again.
"""

from __future__ import annotations

from hashlib import blake2b

import msgspec

from canopsis.core.events.event import Event, event_type

Content = tuple[object, ...]
"""What counts of an event: not its time, for a source that sends again may stamp anew."""

REUSED = "event_id: another event has this id, so this event got a new one; give each event its own id"
"""Warning on an event that came under the id of another."""

_MOST_OF_ID = 55
"""Characters of an id that are kept in one derived of it: an id has 64 at most."""

_ENCODER = msgspec.json.Encoder()


def content_of(event: Event) -> Content:
    """Return what counts of ``event``."""
    state, state_type = getattr(event, "state", None), getattr(event, "state_type", None)
    kind = event_type(event)
    return (kind, event.entity_id, state, state_type, event.output, event.long_output, event.author)


def derived_id(event_id: str, content: Content) -> str:
    """Return the id of an event that came under one that is another's: the same for the same content."""
    digest = blake2b(_ENCODER.encode([event_id, *content]), digest_size=4).hexdigest()
    return f"{event_id[:_MOST_OF_ID]}.{digest}"
