"""The OpenAPI document matches the application."""

import re
from collections.abc import Iterator
from typing import Any

import pytest
from jsonschema import Draft202012Validator

from canopsis.api.app import RESOURCES
from canopsis.api.reference.openapi import document
from canopsis.core.decoding.normalise import normalise
from tests.support.checkout import ROOT
from tests.unit.api.api_fakes import NOW, Api, event, validator

ENDPOINTS = [endpoint for resource in RESOURCES for endpoint in resource.endpoints]


@pytest.fixture(scope="module")
def served():
    """The document as a client gets it."""
    return Api().get("/api/v1/openapi.json", "reader").json


def test_document_lists_every_route(api, served):
    shown = {endpoint.path: endpoint.shown_path for endpoint in ENDPOINTS}
    routes = {
        (shown[rule.rule], method.lower())
        for rule in api.app.url_map.iter_rules()
        for method in (rule.methods or set()) - {"HEAD"}
    }
    assert routes == {(path, method) for path, calls in served["paths"].items() for method in calls}
    assert len(routes) > 20


def test_document_lists_the_query_parameters_of_handlers(served):
    names = {parameter["name"] for parameter in served["paths"]["/api/v1/alarms"]["get"]["parameters"]}
    assert {"show", "state", "search", "sort", "limit", "after"} <= names


def test_every_path_placeholder_is_declared_as_a_parameter(served):
    for path, calls in served["paths"].items():
        for call in calls.values():
            named = {parameter["name"] for parameter in call["parameters"] if parameter["in"] == "path"}
            assert named == set(re.findall(r"{(\w+)}", path))


def test_every_operation_has_a_unique_id_a_summary_and_responses(served):
    calls = [call for calls in served["paths"].values() for call in calls.values()]
    assert len({call["operationId"] for call in calls}) == len(calls)
    assert all(call["summary"] and call["responses"] for call in calls)
    assert all(call["responses"].keys() & {"200", "201", "202", "207", "303"} for call in calls)


def test_every_schema_has_a_short_name(served):
    """If two classes of the API share a name, msgspec puts their modules in front. Rename the vaguer one."""
    assert [name for name in served["components"]["schemas"] if not name.isalnum()] == []


def test_operations_declare_their_required_role(served):
    assert served["paths"]["/api/v1/events"]["post"]["x-role"] == "operator"
    assert served["paths"]["/api/v1/healthz"]["get"]["security"] == []


def test_every_schema_reference_resolves(served):
    references: list[str] = []

    def walk(node: object):
        if isinstance(node, dict):
            references.extend(value for name, value in node.items() if name == "$ref")
            for value in node.values():
                walk(value)
        elif isinstance(node, list):
            for value in node:
                walk(value)

    walk(served)
    assert {"#/components/schemas/Event", "#/components/schemas/Problem"} <= set(references)
    for reference in references:
        assert reference.removeprefix("#/components/schemas/") in served["components"]["schemas"]


def test_event_schema_omits_computed_fields(served):
    properties = served["components"]["schemas"]["Event"]["properties"]
    assert {"connector", "component", "state", "perf_data", "perf_data_array", "event_type"} <= set(properties)
    assert "entity_id" not in properties


def test_document_generation_is_deterministic():
    assert document(ENDPOINTS, {}) == document(ENDPOINTS, {})


PAGE_NAMES = ("api.md", "api/compatibility.md", "event-format.md", "health.md", "testing-changes.md")
PAGES = "".join((ROOT / "docs" / name).read_text() for name in PAGE_NAMES)


def test_manual_mentions_only_existing_endpoints():
    named = re.findall(r"`([A-Z]+ /[^`?]*)", PAGES)
    run = [f"{verb.upper()} /api/v1/{path}" for verb, path in re.findall(r"(?m)^(get|post) '?([^\s?']+)", PAGES)]
    assert named
    assert run
    routes = "|".join(re.sub(r"\{\w+\}", "[^/]+", f"{endpoint.method} {endpoint.shown_path}") for endpoint in ENDPOINTS)
    assert [call for call in named + run if not re.fullmatch(routes, call)] == []


def test_the_manual_explains_each_status():
    for status in (207, 304, 400, 401, 403, 404, 405, 408, 409, 412, 413, 414, 415, 429, 431, 500, 503):
        assert f"| {status} |" in PAGES


def schemas(node: object) -> Iterator[dict[str, Any]]:
    """Yield every schema of a part of the document."""
    if isinstance(node, dict):
        for name, value in node.items():
            if name == "schema":
                yield value
            elif name == "schemas":
                yield from value.values()
            else:
                yield from schemas(value)
    elif isinstance(node, list):
        for value in node:
            yield from schemas(value)


@pytest.mark.long
def test_every_schema_is_valid_and_accepts_its_defaults_and_examples(served):
    all_schemas = list(schemas(served))
    assert len(all_schemas) > 200
    for schema in all_schemas:
        Draft202012Validator.check_schema(schema)
        for subschema in (schema, *schema.get("properties", {}).values()):
            if "default" in subschema:
                assert validator(subschema).is_valid(subschema["default"]), subschema
    example = served["paths"]["/api/v1/events"]["post"]["requestBody"]["content"]["application/json"]
    assert validator(example["schema"]).is_valid(example["example"])


def test_every_success_response_has_a_typed_data_schema(served):
    answers = [
        (f"{method} {path}", content["schema"])
        for path, calls in served["paths"].items()
        for method, call in calls.items()
        for status, answer in call["responses"].items()
        if status.startswith("2")
        for content in answer["content"].values()
    ]
    assert [
        call for call, schema in answers if schema.get("properties") == {"data": {"type": "array", "items": {}}}
    ] == []


def test_openapi_document_matches_its_own_response_schema(served):
    documented = served["paths"]["/api/v1/openapi.json"]["get"]["responses"]["200"]["content"]["application/json"]
    assert validator(documented["schema"]).is_valid(served)


@pytest.mark.parametrize("status", ["400", "414", "431", "500"])
def test_every_operation_documents_the_generic_http_errors(served, status):
    for calls in served["paths"].values():
        for call in calls.values():
            assert "application/problem+json" in call["responses"][status]["content"]


EVENT = validator({"$ref": "#/components/schemas/Event"})
REFUSED: list[dict[str, Any]] = [
    {"connector": ""},
    {"connector_name": "  "},
    {"component": "a\x00b"},
    {"component": 5.5},
    {"connector": None},
    {"state": 7},
    {"state": -1},
    {"state": None},
    {"state": "critical"},
    {"event_type": "resolve"},
    {"event_type": 5},
    {"event_type": "comment", "output": None},
    {"resource": "a\tb"},
    {"resource": None, "source_type": "resource"},
    {"source_type": "component"},
    {"state_scale": "ok,warning"},
    {"state_scale": "ok,warning,critical,bad"},
]


@pytest.mark.parametrize("facts", REFUSED, ids=str)
def test_event_schema_rejects_events_that_the_api_rejects(api, facts):
    sent = event(**facts)
    assert api.post("/api/v1/events", sent).status_code == 400
    assert not EVENT.is_valid(sent)


@pytest.mark.parametrize(
    "facts",
    [
        {},
        {"event_type": None},
        {"event_type": "perf", "state": None, "perf_data": "a=1"},
        {"event_type": "comment", "state": None},
        {"resource": None, "source_type": None},
        {"resource": "", "source_type": "component"},
        {"state_scale": "severity", "tags": ["a"], "event_id": "a-1", "level": "info", "own": {"key": 1}},
        {"state_scale": " OK,warning, Critical,unknown"},
        {"perf_data_array": [{"metric": "a", "value": 1, "unit": None}]},
        {"component": " é ", "timestamp": NOW},
    ],
    ids=str,
)
def test_event_schema_accepts_events_that_normalise_without_warnings(facts):
    sent = event(**facts)
    assert normalise(sent, NOW).warnings == []
    assert list(EVENT.iter_errors(sent)) == []


PARAMETERS = {parameter.name: parameter for endpoint in ENDPOINTS for parameter in endpoint.parameters}
WRONG = [
    ("from", ["", "yesterday", "2026-02-28", "2026-13-01T00:00:00Z", "2026-02-28T12:00:00 01:00", "-5", "-5y", "1e9"]),
    ("interval", ["", "5 x", "-5m", "5y", "1e3"]),
    ("component", ["", "x" * 1025, "a\x00", "a\nb", "a\u200bb", "\ufffd"]),
    ("state_scale", ["", "ok", "bad,ok,ok,ok"]),
    ("sort", ["", "--created", "nothing"]),
]
RIGHT = [
    ("from", ["0", "1750000000.5", "-15m", "2026-02-28T12:00:00Z", "2026-02-28T12:00:00.123+01:00"]),
    ("interval", ["5m", "60", "0.5"]),
    ("component", ["disk / é", "日本"]),
    ("state_scale", ["nagios", "ok,warning,warning,critical"]),
]


def each_of(table: list[tuple[str, list[str]]]) -> list[tuple[str, str]]:
    return [(name, text) for name, texts in table for text in texts]


@pytest.mark.parametrize(("name", "text"), each_of(WRONG))
def test_parameter_schema_rejects_values_that_the_parser_rejects(name, text):
    with pytest.raises((ValueError, OverflowError)):
        PARAMETERS[name].read(text, NOW)
    assert not validator(dict(PARAMETERS[name].schema)).is_valid(text)


@pytest.mark.parametrize(("name", "text"), each_of(RIGHT))
def test_parameter_schema_accepts_values_that_the_parser_accepts(name, text):
    PARAMETERS[name].read(text, NOW)
    assert validator(dict(PARAMETERS[name].schema)).is_valid(text)


def test_rule_schemas_describe_each_field_and_the_rule_types_that_use_it(served):
    schemas = served["components"]["schemas"]
    for name in (
        "FilterRule",
        "NotificationRule",
        "Mapper",
        "Table",
        "Role",
        "SetAction",
        "LookupAction",
        "TagsAction",
    ):
        documented = {field: schema.get("description") for field, schema in schemas[name]["properties"].items()}
        assert [field for field, text in documented.items() if not text and field != "type"] == [], name
    own = {field: schema.get("x-when") for field, schema in schemas["FilterRule"]["properties"].items()}
    assert (own["pattern"], own["actions"], own["component"]) == (
        None,
        {"type": ["enrich"]},
        {"type": ["change_entity"]},
    )
    assert "resolve" in schemas["NotificationRule"]["properties"]["on"]["items"]["enum"]
