"""An entity was changed or deleted. The context engine reads it again, and has its alarm follow."""

from __future__ import annotations

from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.event import Event

INHERITED = "inherited"
"""The extra field of an ``entityupdated`` event that says that only the host of its entity has changed."""


class EntityUpdated(Event, tag="entityupdated"):
    """The context engine's own: what is known of the entity, or of its host, has changed."""


class EntityDeleted(Event, tag="entitydeleted"):
    """The context engine's own: the entity is gone."""


DECLARED = (
    EventType(EntityUpdated, "The facts of an entity have changed.", from_sources=False, kept=False),
    EventType(EntityDeleted, "An entity was deleted.", from_sources=False, kept=False),
)
