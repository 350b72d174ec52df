"""The generic source: mappers written by users convert the JSON of any tool."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from canopsis.core.mappers.rule import KIND, map_payload
from canopsis.sources.webhook import RuleOutput, Source, WebhookRequest


def _map(payload: Any, arrival: WebhookRequest) -> Iterator[RuleOutput]:  # noqa: ANN401 - JSON is anything
    for each in map_payload(arrival.rules, payload, arrival.name, arrival.now):
        yield RuleOutput(each.mapper, each.found)


SOURCE = Source("generic", "Any JSON, by a mapper that you write", _map, rules=KIND)
