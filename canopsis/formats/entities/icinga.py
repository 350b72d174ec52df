"""Parents from the ``Dependency`` objects of Icinga 2, as its API or ``icinga2 object list`` gives them."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from canopsis.core.entities.edits import located
from canopsis.errors import InputError
from canopsis.formats.entities.links import ALWAYS, AT_TIMES, NOT_WHEN_DOWN, ON_SERVICE, Links
from canopsis.formats.entities.sheets import Found

LISTING = re.compile(r"Object '.*' of type '(\w+)':")
"""The first line of an object in a listing."""

_NAMES = ("child_host_name", "child_service_name", "parent_host_name", "parent_service_name")
_ATTRIBUTE = re.compile(r'  \* (\w+) = (?:"(.*)"|\[(.*)\]|null)')
"""Icinga does not escape the texts of a listing."""


def take(links: Links, place: str, result: object) -> None:
    """Add one of the ``results`` of the API to ``links``. Raises InputError."""
    given: Mapping[str, Any] = result if isinstance(result, dict) else {"type": result}
    if given.get("type") != "Dependency":
        allowed = "Dependency: ask Icinga for /v1/objects/dependencies, or list with --type Dependency"
        raise located(place, InputError("type", given.get("type"), allowed))
    attributes = given["attrs"] if isinstance(given.get("attrs"), dict) else {}
    host, service, parent, parent_service = (_name(place, attributes, each) for each in _NAMES)
    if reason := ON_SERVICE if parent_service else _differs(attributes):
        links.skip(place, "a dependency", reason)
    elif not service or parent != host:
        links.add(place, parent, host, service)


def _name(place: str, attributes: Mapping[str, object], name: str) -> str:
    # Absent is not empty: without parent_service_name, a service would pass for its host.
    value = attributes.get(name, False)
    if value is not None and not isinstance(value, str):
        allowed = f"a text; give whole objects, or at least {', '.join(_NAMES)}, states and period"
        raise located(place, InputError(name, attributes.get(name), allowed))
    return value or ""


def _differs(attributes: Mapping[str, object]) -> str:
    """Return why a dependency on a host does not mean what a parent means. ``states`` are those in which it is met."""
    states = attributes.get("states")
    if isinstance(states, list) and "Down" in states:
        return NOT_WHEN_DOWN
    return "" if (attributes.get("period") or "") in ALWAYS else AT_TIMES


def read(lines: Iterable[str]) -> Iterator[Found]:
    """Yield the parents in a listing. Raises InputError."""
    links = Links()
    for place, result in _listed(lines):
        take(links, place, result)
    yield from links.found()


def _listed(lines: Iterable[str]) -> Iterator[tuple[str, object]]:
    """Yield the objects of a listing in the shape that the API gives them."""
    place, kind, attributes = "", "", dict[str, object]()
    for number, line in enumerate(lines, 1):
        if start := LISTING.match(line):
            if place:
                yield place, {"type": kind, "attrs": attributes}
            place, kind, attributes = f"line {number}", start[1], {}
        elif found := _ATTRIBUTE.fullmatch(line.rstrip()):
            attributes[found[1]] = found[2] if found[3] is None else re.findall(r"\w+", found[3])
    yield place, {"type": kind, "attrs": attributes}
