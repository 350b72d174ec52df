"""Keeps the values that the event filter replaces, as far as they decide who is paged.

Events are stored after the filter. Without these values, nobody could tell what deleting a rule would do. Other fields
are not kept, because a rule may have removed a secret from them. Of a removed tag, only a short checksum is kept.
"""

import zlib
from collections.abc import Iterable
from typing import Any

from msgspec import structs

from canopsis.core.entities.entity import id_of
from canopsis.core.event_filter.label_copies import labels_of, without_lost_labels
from canopsis.core.events.event import Event
from canopsis.core.subject import NAMES, source_type_of

_KEPT_FIELDS = (*sorted(NAMES), "state", "alert_team", "alert_priority")

_REMOVED_TAGS = "removed_tags"


def record_replaced(original: Event, filtered: Event) -> Event:
    """Return the filtered event, with what it has lost in ``before_filter``. What a rule only adds is not recorded."""
    replaced: dict[str, Any] = {}
    cleaned = without_lost_labels(original, before=labels_of(original.extra), after=labels_of(filtered.extra))
    for name in _KEPT_FIELDS:
        value = getattr(cleaned, name, "")
        if value != "" and value != getattr(filtered, name):
            replaced[name] = value
    if removed := set(original.tags).difference(filtered.tags):
        replaced[_REMOVED_TAGS] = sorted(map(_checksum, removed))
    return structs.replace(filtered, before_filter=replaced) if replaced else filtered


def restore_replaced[E: Event](event: E, named_tags: Iterable[str]) -> E:
    """Return a stored event with the values that it had before the filter. Of its tags, only the named ones return."""
    replaced = dict(event.before_filter or {})
    checksums = replaced.pop(_REMOVED_TAGS, ())
    restored = structs.replace(event, **replaced, before_filter=None, moved_by="")
    restored.tags = list(dict.fromkeys([*restored.tags, *(tag for tag in named_tags if _checksum(tag) in checksums)]))
    restored.entity_id = id_of(restored.component, restored.resource)
    restored.source_type = source_type_of(restored.resource)
    return restored


def _checksum(tag: str) -> int:
    """Return 16 bits, which tell the tags of some rules apart, but cannot confirm a guess at a secret."""
    return zlib.crc32(tag.encode()) & 0xFFFF
