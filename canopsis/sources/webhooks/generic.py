"""The generic source: mappers written by users convert the JSON of any tool."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from importlib.resources import files

import yaml

from canopsis.core.mappers.rule import KIND, map_payload
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.sources.webhook import Map, RuleOutput, Source, WebhookRequest


def _map(payload: object, request: WebhookRequest) -> Iterator[RuleOutput]:
    for item in map_payload(request.rules, payload, request.name, request.now):
        yield RuleOutput(item.mapper, item.found, item.unique_key)


def load_shipped_mappers(file_name: str) -> Map:
    """Return a converter that uses a file of ``docs/mappers``. Users can also apply that file, or an edited copy."""
    text = (files("canopsis") / "manual" / "mappers" / file_name).read_text(encoding="utf-8")
    documents = list(yaml.safe_load_all(text))
    for document in documents:
        del document["kind"]
    mappers = build_rule_set(KIND, documents, {})
    return lambda payload, request: _map(payload, replace(request, rules=mappers))


SOURCE = Source("generic", "Any JSON, by a mapper that you write", _map, rules=KIND)
