"""The broker's definitions. A restore adds what people made by hand; the deployment and the engines make the rest."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from canopsis.errors import SiteError
from canopsis.ops import rabbitmqctl
from canopsis.ops.prefix import Prefix
from canopsis.ops.wait import until

FILE = "broker/definitions.json"

Definitions = Mapping[str, Any]

_NAMED_BY = {
    "vhosts": ("name",),
    "users": ("name",),
    "permissions": ("vhost", "user"),
    "topic_permissions": ("vhost", "user", "exchange"),
    "parameters": ("vhost", "component", "name"),
    "exchanges": ("vhost", "name"),
    "queues": ("vhost", "name"),
    "bindings": ("vhost", "source", "destination", "destination_type", "routing_key", "arguments"),
}
"""Policies are not here: a deployment deletes those that its variables do not name."""

_OURS = ("Engine_", "canopsis.")
"""The engines declare these for their own release, partitions and brokers."""
_IMPORT_SECONDS = 120.0


def missing(wanted: Definitions, present: Definitions, remade: tuple[str, ...] = _OURS) -> dict[str, list[Any]]:
    """Return what is ``wanted`` and not ``present``, by kind. What exists keeps its password and its arguments.

    Queues whose names begin with one of ``remade`` are left out, with their bindings.
    """
    found = {}
    for kind, fields in _NAMED_BY.items():
        there = {_name(each, fields) for each in present.get(kind, ())}
        lacking = [each for each in wanted.get(kind, ()) if _name(each, fields) not in there]
        if theirs := [each for each in lacking if not _is_remade(kind, each, remade)]:
            found[kind] = theirs
    return found


def complete(prefix: Prefix, wanted: Definitions, remade: tuple[str, ...] = _OURS) -> int:
    """Add what the broker lacks; return how many definitions that were. Raises SiteError."""

    def lacking() -> dict[str, list[Any]]:
        return missing(wanted, rabbitmqctl.export_definitions(prefix), remade)

    if added := lacking():
        rabbitmqctl.import_definitions(prefix, added)
        if not until(lambda: not lacking(), _IMPORT_SECONDS):
            raise SiteError(f"the broker did not take all {', '.join(lacking())}; see var/log/rabbitmq/")
    return sum(map(len, added.values()))


def _name(definition: Definitions, fields: tuple[str, ...]) -> str:
    return json.dumps([definition.get(field) for field in fields], sort_keys=True)


def _is_remade(kind: str, definition: Definitions, remade: tuple[str, ...]) -> bool:
    field = {"queues": "name", "bindings": "destination"}.get(kind)
    return field is not None and definition[field].startswith(remade)
