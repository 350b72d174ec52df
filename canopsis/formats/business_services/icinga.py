"""Reads the ``.conf`` files of Icinga's Business Process module. Each node becomes a business service."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from pathlib import PurePosixPath
from typing import Any

from canopsis.core.entities.entity import id_of
from canopsis.core.status import STATES
from canopsis.errors import InputError
from canopsis.formats.business_services.conversion import Conversion, id_from

_OPERATOR = re.compile(r"(?<!\\)[|+&!%^]")
_SEMICOLON = re.compile(r"(?<!\\);")
_ESCAPE = re.compile(r"\\([|+&!%^;])")
_AT_LEAST = re.compile(r"([0-9]{1,9})(?::[0-9]+)?\s*of:\s*(.*)")
_HEADER = re.compile(r"#\s*(\w+)\s*:\s*(.*)")
_STATEMENT = re.compile(r"(display|info_url|state_overrides|external_info|extra_info|template)\s+(?!\s*=)(.*)")
_OVERRIDE = re.compile(r"([0-9]{1,2})-([0-9]{1,2})")

_RULES: dict[str, dict[str, str]] = {
    "&": {},
    "|": {"needs": "any"},
    "%": {"cap": "warning"},
    "^": {"needs": "exactly one"},
    "!": {"needs": "none"},
}
_HOST_STATES = ("ok", "critical", "unknown")


@dataclass(slots=True)
class _Node:
    """A node of an Icinga business process. ``members`` is keyed by each member's text in the file."""

    fields: dict[str, Any]
    members: dict[str, dict[str, Any]] = field(default_factory=dict)


def read(file_name: str, text: str, found: Conversion) -> None:
    """Convert an Icinga Business Process file to business services, and add them to ``found``. Raises InputError."""
    process = PurePosixPath(file_name.replace("\\", "/")).stem
    nodes: dict[str, _Node] = {}
    statements: list[tuple[str, str, str]] = []
    for number, line in enumerate(map(str.strip, text.splitlines()), 1):
        where = f"{file_name}, line {number}"
        if header := _HEADER.fullmatch(line):
            _note_header(file_name, header[1], header[2], found)
        elif statement := _STATEMENT.fullmatch(line):
            statements.append((where, statement[1], statement[2]))
        elif line and not line.startswith("#"):
            name, equals, value = (each.strip() for each in line.partition("="))
            if not equals or not name:
                raise InputError(where, line, "NAME = MEMBERS, as in web = 2 of: w1;http + w2;http + w3;http")
            if name in nodes:
                raise InputError(where, name, "a node that the file does not define already")
            nodes[name] = _node(process, name, value, where=where, found=found)

    for where, keyword, value in statements:
        _apply_statement(nodes, keyword, value, where=where, found=found)
    for name, node in nodes.items():
        for member in node.members:
            if (
                not _SEMICOLON.search(member)
                and not member.startswith("@")
                and _unescaped(member) not in map(_unescaped, nodes)
            ):
                allowed = "a node that the file defines, HOST;SERVICE, HOST;Hoststatus or @FILE:NODE"
                raise InputError(f"{file_name}, node {name}", member, allowed)
        found.add(_node_id(process, name), node.fields | {"members": list(node.members.values())})


def _note_header(file_name: str, key: str, value: str, found: Conversion) -> None:
    if key.lower() == "statetype" and value.lower() == "soft":
        found.note(file_name, "It used soft states. Canopsis uses hard states, unless the option soft_states is on.")
    if key.lower() in ("allowedusers", "allowedgroups", "allowedroles") and value:
        found.note(file_name, f"{key} is not imported. Give a role the scope business-services/ID instead.")


def _node(process: str, name: str, value: str, *, where: str, found: Conversion) -> _Node:
    service_id, operators = _node_id(process, name), set(_OPERATOR.findall(value))
    at_least = _AT_LEAST.fullmatch(value)
    if len(operators | ({"+"} if at_least else set())) > 1:
        raise InputError(where, value, "one kind of operator in a line; put \\ before one that is part of a name")
    if "+" in operators and not at_least:
        raise InputError(where, value, "N of: before members that + joins")
    parts = (each.strip() for each in _OPERATOR.split(at_least[2] if at_least else value))
    members = {each: _member(process, each, where) for each in parts if each}
    fields: dict[str, Any] = {"name": _unescaped(name)}
    if at_least:
        fields["needs"] = max(1, min(int(at_least[1]), len(members)))
        if fields["needs"] != int(at_least[1]):
            found.note(
                service_id, f"It needed {at_least[1]} of {len(members)} members. It now needs {fields['needs']}."
            )
        if len(members) > fields["needs"]:
            found.note(service_id, "With too few OK members, it is as bad as the last one needed, not as the worst.")
    else:
        fields |= _RULES[next(iter(operators), "&")]
    if "!" in operators:
        found.note(service_id, "NOT is now OK while no member is OK, and otherwise critical. It kept a warning before.")
    if "%" in operators:
        found.note(service_id, "An unknown member now makes it a warning, as a critical one does.")
    return _Node(fields, members)


def _member(process: str, text: str, where: str) -> dict[str, Any]:
    if text.startswith("@"):
        other, colon, node = text[1:].partition(":")
        if not colon:
            raise InputError(where, text, "@FILE:NODE")
        return {"business_service": _node_id(other, node.strip())}
    host, *rest = map(_unescaped, _SEMICOLON.split(text, 1))
    if not rest:
        return {"business_service": _node_id(process, text)}
    service = None if rest == ["Hoststatus"] else rest[0]
    return {"entity": id_of(host, service) if "/" in host else "/".join(filter(None, (host, service)))}


def _apply_statement(nodes: dict[str, _Node], keyword: str, value: str, *, where: str, found: Conversion) -> None:
    def node_named(name: str) -> _Node:
        if name not in nodes:
            raise InputError(where, name, "a node that the file defines")
        return nodes[name]

    parts = [each.strip() for each in _SEMICOLON.split(value, 2 if keyword == "display" else 1)]
    if keyword == "display" and len(parts) > 1:
        label = "".join(parts[2:]).replace("_", " ")
        node_named(parts[1]).fields |= {"name": label} if label else {}
    elif keyword == "info_url" and len(parts) > 1:
        node_named(parts[0]).fields["description"] = parts[1]
    elif keyword == "state_overrides":
        name, *overrides = (each.strip() for each in re.split(r"(?<!\\)!", value))
        for override in overrides:
            member, _, pairs = override.rpartition("|")
            if member not in node_named(name).members:
                raise InputError(where, override, f"MEMBER|FROM-TO for a member of {name}")
            nodes[name].members[member]["states"] = _states(member, pairs, where, found)
    else:
        found.note(where, f"This {keyword} is not imported.")


def _states(member: str, pairs: str, where: str, found: Conversion) -> dict[str, str]:
    names = _HOST_STATES if member.endswith(";Hoststatus") else STATES
    states = {}
    for pair in pairs.split(","):
        numbers = _OVERRIDE.fullmatch(pair.strip())
        if numbers is None:
            raise InputError(where, pair, "two state numbers, as in 2-1")
        before, after = int(numbers[1]), int(numbers[2])
        if max(before, after) < len(names):
            states[names[before]] = names[after]
        else:
            found.note(where, f"The override {pair} is not imported: there is no state pending.")
    return states


def _unescaped(name: str) -> str:
    return _ESCAPE.sub(r"\1", name).strip()


def _node_id(process: str, node: str) -> str:
    """Return the id for a node. It includes the name of the file, because node names are unique only in one file."""
    name = _unescaped(node)
    return id_from(name if name == process else f"{process}.{name}")
