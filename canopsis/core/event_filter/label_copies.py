"""Passes a rule's change of an alert's label on to the fields that its source has derived from that label.

A rule may remove a label because it holds a secret, so no copy may stay.
"""

from collections.abc import Mapping
from typing import Any

from msgspec import structs

from canopsis.core.alarms.labels import SENT_LABELS, fingerprint_of
from canopsis.core.entities.entity import id_of
from canopsis.core.event_types.check import Check
from canopsis.core.events.event import Event
from canopsis.core.subject import source_type_of


def labels_of(extra: Mapping[str, Any]) -> dict[str, Any]:
    labels = extra.get(SENT_LABELS)
    return labels if isinstance(labels, dict) else {}


def without_lost_labels(event: Event, *, before: Mapping[str, Any], after: Mapping[str, Any]) -> Event:
    """Remove each label that is missing or different afterwards from an event's tags, service and group."""
    lost = {name: str(value) for name, value in before.items() if value and after.get(name) != value}
    if not lost:
        return event
    tags = []
    for tag in event.tags:
        name, _, value = tag.partition(":")
        # A long tag is cut.
        if name not in lost or not value or not lost[name].startswith(value.removesuffix("…")):
            tags.append(tag)
        elif after.get(name):
            tags.append(f"{name}:{after[name]}")
    resource = event.resource
    for value in set(lost.values()).difference(map(str, after.values())):
        resource = resource and _without_part(resource, value)
    cleaned = structs.replace(event, tags=list(dict.fromkeys(tags)), resource=resource)
    cleaned.entity_id, cleaned.source_type = id_of(event.component, resource), source_type_of(resource)
    if isinstance(cleaned, Check) and any(f"{name}=" in cleaned.alert_group for name in lost):
        cleaned.alert_group = fingerprint_of({"group": cleaned.alert_group})
    return cleaned


def _without_part(resource: str, value: str) -> str:
    """Remove a value from a name such as ``DiskFull/sda/ext4``, which may have been cut in the middle of it."""
    name, ellipsis, digest = resource.rpartition("…") if "…" in resource else (resource, "", "")
    name = f"{name}/".replace(f"/{value}/", "/").removesuffix("/")
    if ellipsis:
        slashes = (index for index, character in enumerate(name) if character == "/")
        name = name[: next((index for index in slashes if value.startswith(name[index + 1 :])), None)]
    return name + ellipsis + digest
