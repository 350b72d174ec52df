"""Converts the payload of a webhook to events, with the options of its URL."""

from collections.abc import Iterator
from typing import Annotated, Any

import msgspec

from canopsis.core.parameters import integer, text
from canopsis.core.rules.rule_set import RuleSet
from canopsis.errors import InvalidEvent
from canopsis.sources.webhook import RuleOutput, Source, WebhookRequest, with_valid_names

BEST_MAPPING = 2
"""The mapping of a source that has not sent before."""


class SourceQuery(msgspec.Struct, frozen=True):
    """Query parameters that control how a payload is converted to events."""

    labels: Annotated[
        str | None, text("Comma-separated labels that distinguish alerts with the same name; added to the resource.")
    ] = None
    component: Annotated[
        str | None, text("Comma-separated labels that may name the component; the first one present is used unchanged.")
    ] = None
    mapping: Annotated[
        int | None,
        integer("How Prometheus and Grafana alerts are named. By default, as before; for a new source, 2.", 1, 2),
    ] = None
    state_type: Annotated[str | None, text("`soft` or `hard`, for events that have no `state_type`.")] = None
    timestamp: Annotated[str | None, text("Seconds since the epoch, for events that have no `timestamp`.")] = None


def convert_payload(
    source: Source,
    payload: object,
    query: SourceQuery,
    *,
    now: float,
    name: str,
    rules: RuleSet[Any, Any],
    mapping: int,
) -> Iterator[RuleOutput]:
    """Yield the events of a decoded payload, before validation. Raises InputError for a wrong format."""
    labels, component = _split_names(query.labels), _split_names(query.component)
    request = WebhookRequest(now, labels=labels, name=name, rules=rules, component=component, mapping=mapping)
    connector_fields = {"connector": source.kind, "connector_name": name}
    defaults = {field: value for field in ("state_type", "timestamp") if (value := getattr(query, field))}
    for result in source.map(payload, request):
        item = result if isinstance(result, RuleOutput) else RuleOutput("", result)
        if isinstance(item.found, InvalidEvent):
            yield item
        else:
            yield RuleOutput(
                item.rule, defaults | with_valid_names(item.found, name) | connector_fields, item.unique_key
            )


def _split_names(given: str | None) -> tuple[str, ...]:
    return tuple(part.strip() for part in (given or "").split(",") if part.strip())
