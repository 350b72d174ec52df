"""What an edit makes of an entity: its facts, which of them are pinned, and which import gave them."""

from __future__ import annotations

from collections.abc import Mapping, Set
from dataclasses import dataclass, field
from typing import Any

import msgspec

from canopsis.core.entities.edits import INFO, Edit, Facts, check_count
from canopsis.core.entities.facts import MOST_INFOS, KnownEntity
from canopsis.errors import InputError

MUST_EXIST = "an entity that exists; use the action set to create it"

_USUAL: Facts = {"enabled": True}


@dataclass(frozen=True, slots=True)
class Origin:
    """Where an import comes from; no ``name`` for a person. A ``whole`` import replaces what its origin gave before."""

    name: str = ""
    whole: bool = False


@dataclass(frozen=True, slots=True)
class Record:
    """An entity's own ``facts``, flat and without None. ``imported`` has the names of those that each origin gave."""

    facts: Facts = field(default_factory=dict)
    pinned: frozenset[str] = frozenset()
    imported: Mapping[str, frozenset[str]] = field(default_factory=dict)


class Difference(msgspec.Struct):
    """One fact, such as ``team`` or ``infos.site``, before and after a change; null is no value."""

    fact: str
    before: Any
    after: Any


def flat(known: KnownEntity) -> Facts:
    """Return the facts that an entity has."""
    named = {"team": known.team, "owner": known.owner, "tags": sorted(known.tags), "parents": sorted(known.parents)}
    found: Facts = {} if known.enabled else {"enabled": False}
    found |= {name: value for name, value in named.items() if value}
    return found | {INFO + name: value for name, value in known.infos.items() if value is not None}


def nested(facts: Facts) -> dict[str, Any]:
    """Return flat facts as requests and files have them, with the infos in an object."""
    infos = {name.removeprefix(INFO): value for name, value in facts.items() if name.startswith(INFO)}
    found = {name: value for name, value in facts.items() if not name.startswith(INFO)}
    return found | ({"infos": infos} if infos else {})


def differences(before: Facts, after: Facts) -> list[Difference]:
    """Return the facts that differ, by name."""
    old, new = _USUAL | before, _USUAL | after
    return [Difference(name, old.get(name), new.get(name)) for name in sorted(_changed(before, after))]


def _changed(before: Facts, after: Facts) -> set[str]:
    # To Python, True equals 1.
    return (before.keys() ^ after.keys()) | {
        name
        for name, old in before.items()
        if (new := after.get(name)) != old or (type(new) is bool) != (type(old) is bool)
    }


def edited(record: Record | None, edit: Edit, origin: Origin) -> Record | None:
    """Return what ``edit`` makes of an entity; None is no entity. Raises InputError."""
    if record is None and edit.action == "update":
        raise InputError("entity", edit.id, MUST_EXIST)
    if edit.action == "delete" or (record is None and edit.action in ("unlink", "release")):
        return None
    record = record or Record()
    if edit.action == "ensure":
        return record
    if edit.action == "unlink":
        return _unlinked(record, edit.facts["parents"])
    return _with(record, edit, origin)


def _unlinked(record: Record, gone: list[str]) -> Record:
    left = [each for each in record.facts.get("parents", ()) if each not in gone]
    facts = _present(record.facts | {"parents": left or None})
    return Record(facts, record.pinned.intersection(facts), _kept(record.imported, facts.keys()))


def _with(record: Record, edit: Edit, origin: Origin) -> Record:
    earlier = record.imported.get(origin.name, frozenset())
    others = {name: given for name, given in record.imported.items() if name != origin.name}
    stale = (earlier & record.pinned).difference(*others.values()) if origin.whole else frozenset()
    facts = _present(record.facts | dict.fromkeys(stale) | edit.facts)
    changed = _changed(record.facts, facts)
    if len(facts) > max(MOST_INFOS, len(record.facts)):
        check_count(facts)
    imported = _kept(others, facts.keys() - changed)
    if origin.name and edit.action != "release":
        imported[origin.name] = frozenset(facts.keys() & {*edit.facts, *(() if origin.whole else earlier)})
    return Record(facts, (record.pinned | changed).intersection(facts), imported)


def _present(facts: Facts) -> Facts:
    return {name: value for name, value in facts.items() if value is not None}


def _kept(imported: Mapping[str, frozenset[str]], names: Set[str]) -> dict[str, frozenset[str]]:
    return {origin: given.intersection(names) for origin, given in imported.items()}
