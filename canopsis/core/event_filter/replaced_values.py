"""Keeps the values that the event filter replaces, as far as they decide who is paged.

Events are stored after the filter. Without these values, nobody could tell what deleting a rule would do. Other fields
are not kept, because a rule may have removed a secret from them.
"""

from typing import Any

from msgspec import structs

from canopsis.core.entities.entity import id_of
from canopsis.core.events.event import Event
from canopsis.core.subject import NAMES, source_type_of

_KEPT_FIELDS = (*sorted(NAMES), "state", "alert_team", "alert_priority")


def record_replaced(original: Event, filtered: Event) -> Event:
    """Return the filtered event, with what it has lost in ``before_filter``. What a rule only adds is not recorded."""
    replaced: dict[str, Any] = {}
    for name in _KEPT_FIELDS:
        value = getattr(original, name, "")
        if value != "" and value != getattr(filtered, name):
            replaced[name] = value
    if not set(original.tags).issubset(filtered.tags):
        replaced["tags"] = original.tags
    return structs.replace(filtered, before_filter=replaced) if replaced else filtered


def restore_replaced[E: Event](event: E) -> E:
    """Return a stored event with the values that it had before the filter."""
    restored = structs.replace(event, **event.before_filter or {}, before_filter=None, moved_by="")
    restored.entity_id = id_of(restored.component, restored.resource)
    restored.source_type = source_type_of(restored.resource)
    return restored
