"""JSON schemas of requests and responses. They mirror the server's validation as far as JSON Schema allows."""

from collections.abc import Mapping, Sequence
from typing import Any

import msgspec

from canopsis.api.http.call import Endpoint
from canopsis.core import subject
from canopsis.core.alarms.paging_history import PagingHistory
from canopsis.core.event_types import EVENT_TYPES, SENT_BY_SOURCES
from canopsis.core.event_types.check import Check
from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.fields import EVENT_ID, MAX_TAGS, SCALES
from canopsis.core.events.perfdata import MAX_ITEMS, MAX_UNIT
from canopsis.core.parameters import SCALE
from canopsis.core.text import MAX_NAME

Schema = dict[str, Any]

REF = "#/components/schemas/{name}"

_NAME: Schema = {
    "type": "string",
    "minLength": 1,
    "pattern": r"^[^\u0000-\u001f\u007f-\u009f]*[^\s\u0000-\u001f\u007f-\u009f][^\u0000-\u001f\u007f-\u009f]*$",
    "description": f"No control characters. It is trimmed, and shortened if it has more than {MAX_NAME} characters.",
}
_COMPUTED = ("entity_id", "extra", "warnings", "sent_timestamp", "before_filter", "late", "dated_on_receipt")
_RESOURCE: Schema = {"anyOf": [_NAME, {"const": ""}, {"type": "null"}]}


class Schemas:
    """The OpenAPI schemas of all request and response structs, plus handwritten ones for events and errors."""

    def __init__(self, endpoints: Sequence[Endpoint]) -> None:
        bodies = [
            endpoint.body.kind for endpoint in endpoints if endpoint.body is not None and endpoint.body.kind is not None
        ]
        kinds = [Check, *bodies, *(endpoint.answer for endpoint in endpoints)]
        references, components = msgspec.json.schema_components(kinds, ref_template=REF)
        self._schemas = [(kind, schema) for kind, schema in zip(kinds, references, strict=True)]
        own = components.pop("Check")["properties"]
        _hide_paging_history(components)
        components["PerfData"]["properties"]["metric"] |= {"minLength": 1}
        for name in ("unit", "warn", "crit", "min", "max"):
            components["PerfData"]["properties"][name].pop("default")
        components["PerfData"]["properties"]["unit"]["anyOf"][0]["maxLength"] = MAX_UNIT
        known = {name: schema for name, schema in own.items() if name not in _COMPUTED}
        bare_schemas = [self.of(endpoint.answer) for endpoint in endpoints if endpoint.bare]
        for name, schema in components.items():
            if "_id" in schema.get("properties", ()) and {"$ref": REF.format(name=name)} not in bare_schemas:
                schema["properties"]["id"] = schema["properties"]["_id"] | {"description": "The same as `_id`."}
                schema["required"].append("id")
        self.components: Schema = components | {
            "Event": _event(known),
            "Envelope": _ENVELOPE,
            "EnvelopeFields": _ENVELOPE_FIELDS,
            "MergePatch": {"type": "object", "description": "RFC 7396: the fields to change. Null removes a field."},
            "Problem": _PROBLEM,
        }
        _adapt_for_generators([*references, self.components])

    def of(self, kind: object) -> Schema:
        return next(schema for known, schema in self._schemas if known == kind)


def _hide_paging_history(components: Schema) -> None:
    """The API leaves an alarm's ``paging`` out of its answers."""
    for name in msgspec.json.schema_components([PagingHistory])[1]:
        components.pop(name, None)
    for schema in components.values():
        if REF.format(name="PagingHistory") in str(schema.get("properties", {}).get("paging")):
            del schema["properties"]["paging"]


def envelope(schema: Schema) -> Schema:
    """Return the schema of a response whose ``data`` list contains items of ``schema``."""
    return {
        "type": "object",
        # Generators take an allOf with one member for a plain reference, and cannot narrow an inherited list.
        "allOf": [{"$ref": REF.format(name="EnvelopeFields")}, {"required": ["data"]}],
        "properties": {"data": {"type": "array", "items": schema}},
        "required": ["data"],
        "unevaluatedProperties": False,
    }


def _adapt_for_generators(node: object) -> None:
    """Replace the constructs of msgspec that client generators cannot read with equivalent ones."""
    if isinstance(node, list):
        for child in node:
            _adapt_for_generators(child)
    elif isinstance(node, dict):
        if node.get("items") is False:
            del node["items"]  # A tuple also has maxItems.
        elif node.get("type") == "array" and "prefixItems" not in node:
            node.setdefault("items", {})
        elif node.get("type") == "object" and "properties" not in node:
            node.setdefault("additionalProperties", True)  # Otherwise TypeScript allows no key.
        _adapt_for_generators(list(node.values()))


def _event(own: Mapping[str, Schema]) -> Schema:
    properties: Schema = {**own, **dict.fromkeys(subject.REQUIRED, _NAME), **_OTHERS}
    properties["perf_data_array"] = own["perf_data_array"] | {"maxItems": MAX_ITEMS}
    # A generated client sends every default. That of a snooze's duration would make an acknowledgement expire.
    for name in properties.keys() - {"event_type"}:
        properties[name] = {key: value for key, value in properties[name].items() if key != "default"}
    return {
        "type": "object",
        "description": "An event; keys that are not listed are kept with it. See docs/event-format.md.",
        "properties": properties,
        "required": list(subject.REQUIRED),
        "additionalProperties": True,
        "allOf": [
            *(_required_fields(source) for source in _FROM_SOURCES if source.required),
            _when({"source_type": {"const": "resource"}}, _WITH_RESOURCE, present=["source_type"]),
            _when({"source_type": {"const": "component"}}, _WITHOUT_RESOURCE, present=["source_type"]),
        ],
    }


def _required_fields(declared: EventType) -> Schema:
    """Return the schema rule for the required fields of an event type. An event without a type is a check."""
    present = None if declared.name == "check" else ["event_type"]
    return _when({"event_type": {"const": declared.name}}, {"required": list(declared.required)}, present)


def _when(properties: Schema, then: Schema, present: list[str] | None = None) -> Schema:
    return {"if": {"properties": properties} | ({"required": present} if present else {}), "then": then}


_FROM_SOURCES = [EVENT_TYPES[name] for name in SENT_BY_SOURCES]
_WITH_RESOURCE: Schema = {"required": ["resource"], "properties": {"resource": _NAME}}
_WITHOUT_RESOURCE: Schema = {"properties": {"resource": {"enum": ["", None]}}}
_OTHERS: Schema = {
    "event_type": {"enum": list(SENT_BY_SOURCES), "default": "check"},
    "source_type": {"enum": list(subject.SOURCE_TYPES), "description": "Default: resource if the event has one."},
    "resource": _RESOURCE,
    **{name: own.schema for source in _FROM_SOURCES for name, own in source.fields.items()},
    "state_scale": {"type": "string", "pattern": SCALE, "description": f"The meaning of the states 0 to 3: {SCALES}."},
    "timestamp": {"type": "number", "description": "Seconds since the epoch; by default the time of receipt."},
    "event_id": {"type": "string", "pattern": f"^({EVENT_ID.pattern})?$"},
    "tags": {"type": "array", "items": {"type": "string"}, "maxItems": MAX_TAGS},
    "perf_data": {"type": "string", "description": "Performance data as a Nagios plugin writes it."},
}


_ENVELOPE_FIELDS: Schema = {
    "type": "object",
    "properties": {
        "total": {
            "type": "integer",
            "minimum": 0,
            "description": "The number of matches; `data` may hold only some of them.",
        },
        "success": {"type": "boolean", "description": "False only in a 207: some of the events are refused."},
        "accepted": {"type": "integer", "description": "Only in a 207: how many events are published."},
        "refused": {"type": "integer", "description": "Only in a 207: how many events are refused."},
        "alarms": {
            "type": "integer",
            "description": "Only in a grouped list: the number of alarms, including those grouped under a cause.",
        },
        **{
            state: {"type": "integer", "description": f"Only in the list of problems: the number of {state} causes."}
            for state in ("warning", "critical", "unknown")
        },
        "checked_at": {"type": "integer", "description": "Only in the safety check: its last run, or 0 for none."},
        "lacks_fallback": {"type": "boolean", "description": "Only in the safety check: no fallback can be reached."},
        "stale": {"type": "boolean", "description": "Only in the safety check: it has not run for five minutes."},
        "unmarked": {
            "type": "integer",
            "description": "Only in the safety check: how many of its alarms are not marked `unnotified`.",
        },
        "exact": {
            "type": "boolean",
            "const": False,
            "description": "Present if counting stopped early: `total` is a minimum.",
        },
        "next": {
            "type": ["integer", "string"],
            "description": "Present if there is another page: pass it as `after`.",
        },
        "older": {
            "type": ["string", "null"],
            "description": "Only in the steps of an alarm: the id of the previous part, if any.",
        },
    },
    "required": ["total", "success"],
}
_ENVELOPE: Schema = {
    "type": "object",
    "properties": _ENVELOPE_FIELDS["properties"] | {"data": {"type": "array", "items": {}}},
    "required": ["total", "success", "data"],
    "additionalProperties": False,
}
_PROBLEM: Schema = {
    "type": "object",
    "description": "RFC 9457. Some responses have additional fields.",
    "properties": {
        "type": {"const": "about:blank"},
        "title": {"type": "string"},
        "status": {"type": "integer", "minimum": 400, "maximum": 599},
        "detail": {"type": "string"},
        "success": {"type": "boolean", "const": False},
        "field": {"type": "string", "description": "The invalid field."},
        "value": {"description": "The value that was sent."},
        "allowed": {"type": "string", "description": "The allowed values."},
        "server": {"enum": ["mongodb", "rabbitmq-server"], "description": "Only in a 503: the unreachable server."},
        "errors": {"type": "array", "description": "One for each event that is refused.", "items": {"type": "object"}},
        "data": {
            "type": "array",
            "description": "Only in a 503 caused by the broker: the id to use when you resend each event.",
            "items": {"type": "object"},
        },
    },
    "required": ["type", "title", "status", "detail", "success"],
}
