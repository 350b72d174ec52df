"""Gives the operations and schemas of the OpenAPI document the names that ``names.py`` declares."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from canopsis.api.reference.names import FORMER_OPERATION_IDS, FORMER_SCHEMA_NAMES, OPERATION_IDS, SCHEMA_NAMES

Document = dict[str, Any]

_REF_PREFIX = "#/components/schemas/"
_HANDWRITTEN = ("Event", "Envelope", "EnvelopeFields", "MergePatch", "Problem")
"""The schemas that are written by hand, and so already have their public names."""


def operation_id(method: str, path: str) -> str:
    """Return the declared id of an operation, or else one made of its method and path, such as ``get_rotas``."""
    words = re.findall(r"[a-z0-9]+", f"{method} {path.removeprefix('/api/v1')}".lower())
    return OPERATION_IDS.get(f"{method} {path}", "_".join(words))


def with_declared_names(document: Document) -> Document:
    """Return the OpenAPI document with public schema names instead of class names, plus deprecated aliases."""
    names = _schema_names(document)
    renamed: Document = _with_references(document, names)
    schemas = {names[name]: schema for name, schema in renamed["components"]["schemas"].items()}
    for name, schema in schemas.items():
        # Some generators name a class after the title, so it must be unique. An alias would repeat it.
        if schema.pop("title", None) and name not in FORMER_SCHEMA_NAMES.values():
            # In generated Python, these names would hide a local variable or an import.
            is_ambiguous = name.lower() in schema.get("properties", ()) or name == "Mapping"
            schema["title"] = f"{name}Model" if is_ambiguous else name
    for former, name in FORMER_SCHEMA_NAMES.items():
        if name in schemas:
            schemas[former] = {"$ref": _REF_PREFIX + name, "deprecated": True}
    renamed["components"]["schemas"] = schemas
    _add_former_operations(renamed["paths"])
    return renamed


def _add_former_operations(paths: Document) -> None:
    # An operation has only one id. Routes also accept a trailing slash, so that form of the path carries the other.
    for route, former_id in FORMER_OPERATION_IDS.items():
        method, path = route.split()
        if operation := paths.get(path, {}).get(method.lower()):
            former = operation | {"operationId": former_id, "deprecated": True}
            paths.setdefault(f"{path}/", {})[method.lower()] = former


def _schema_names(document: Document) -> dict[str, str]:
    """Map each schema's Python class name to its public name in the OpenAPI document."""
    declared = {place: name for name, place in SCHEMA_NAMES.items()}
    names = {name: name for name in _HANDWRITTEN}
    for place, class_name in places(document, names):
        if place in declared:
            names[class_name] = declared[place]

    # A schema that is not declared yet keeps the name of its class, and never takes a declared one.
    taken = SCHEMA_NAMES.keys() | FORMER_SCHEMA_NAMES.keys()
    for class_name in document["components"]["schemas"].keys() - names.keys():
        names[class_name] = f"{class_name}_" if class_name in taken else class_name
    return names


def places(document: Document, names: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yield (location, schema name) for each ``$ref``. A location is like ``POST /path body`` or ``Schema.field``.

    A schema's fields are visited only once ``names`` maps the schema to its public name. The caller may extend
    ``names`` while iterating.
    """
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            yield from _references(f"{method.upper()} {path}", operation["responses"])
            yield from _references(f"{method.upper()} {path} body", operation.get("requestBody"))

    unvisited = dict(document["components"]["schemas"])
    while named := [name for name in unvisited if name in names]:
        for name in named:
            for field, schema in unvisited.pop(name).get("properties", {}).items():
                yield from _references(f"{names[name]}.{field}", schema)


def _references(place: str, node: object) -> Iterator[tuple[str, str]]:
    match node:
        case {"discriminator": {"mapping": dict(by_tag)}}:
            for tag, reference in by_tag.items():
                yield f"{place}[{tag}]", reference.removeprefix(_REF_PREFIX)
        case {"$ref": str(reference)}:
            if (name := reference.removeprefix(_REF_PREFIX)) not in _HANDWRITTEN:
                yield place, name
        case dict():
            yield from _references(place, list(node.values()))
        case list():
            for child in node:
                yield from _references(place, child)


def _with_references(node: Any, names: Mapping[str, str]) -> Any:  # noqa: ANN401 - any JSON value
    """Return a copy of ``node`` whose references use the public ``names``."""
    if isinstance(node, dict):
        return {key: _with_references(child, names) for key, child in node.items()}
    if isinstance(node, list):
        return [_with_references(child, names) for child in node]
    if isinstance(node, str) and node.startswith(_REF_PREFIX):
        return _REF_PREFIX + names[node.removeprefix(_REF_PREFIX)]
    return node
