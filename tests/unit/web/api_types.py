"""Writes the console's types of an alarm from the OpenAPI document: ``python -m tests.unit.web.api_types``."""

import json
from typing import Any

from tests.support.checkout import ROOT
from tests.support.web import DOCUMENT

PATH = ROOT / "canopsis/web/alarms/model/api_types.js"

_HEADER = "/** Generated from the OpenAPI document by `python -m tests.unit.web.api_types`. Do not edit it. */\n"
_SIMPLE_TYPES = {"string": "string", "integer": "number", "number": "number", "boolean": "boolean", "null": "null"}


def render() -> str:
    """Return a JSDoc type for an alarm, and for each schema that it refers to."""
    names, blocks = ["ListedAlarm"], []
    for name in names:
        schema = DOCUMENT["components"]["schemas"][name]
        if "properties" not in schema:
            blocks.append(f"/** @typedef {{{_type_of(schema, names)}}} {name} */\n")
            continue
        lines = [f"/**\n * @typedef {{object}} {name}\n"]
        for field, field_schema in schema["properties"].items():
            shown = field if field in schema.get("required", ()) else f"[{field}]"
            lines.append(f" * @property {{{_type_of(field_schema, names)}}} {shown}\n")
        blocks.append("".join(lines) + " */\n")
    return "\n".join([_HEADER, *blocks, "export {};\n"])


def _type_of(schema: dict[str, Any], names: list[str]) -> str:
    """Return the TypeScript type of a schema, and add the schemas that it refers to to ``names``."""
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        if name not in names:
            names.append(name)
        return name
    if "anyOf" in schema:
        return " | ".join(_type_of(choice, names) for choice in schema["anyOf"])
    if "enum" in schema:
        return " | ".join(map(json.dumps, schema["enum"]))
    if schema.get("type") == "array":
        return f"Array<{_type_of(schema.get('items') or {}, names)}>"
    if schema.get("type") == "object":
        values = schema.get("additionalProperties")
        return f"Record<string, {_type_of(values, names) if isinstance(values, dict) else 'any'}>"
    return _SIMPLE_TYPES.get(schema.get("type"), "any")


if __name__ == "__main__":
    PATH.write_text(render())
