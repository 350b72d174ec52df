"""Applies an edit to an entity's attributes. Tracks which import set each, and which events must not overwrite."""

from collections.abc import Mapping, Set
from dataclasses import dataclass, field
from typing import Any

import msgspec

from canopsis.core.entities.edits import INFO, Edit, Facts, check_count, merge_added_tags
from canopsis.core.facts import MAX_INFOS, KnownEntity
from canopsis.errors import InputError

MUST_EXIST = "an entity that exists; use the action set to create it"

_DEFAULTS: Facts = {"enabled": True}


@dataclass(frozen=True, slots=True)
class Origin:
    """The source of an entity edit: the name of an import, or an empty name for a user.

    With ``whole``, attributes that the same import set earlier but now omits are removed.
    """

    name: str = ""
    whole: bool = False


@dataclass(frozen=True, slots=True)
class Record:
    """The editable state of an entity.

    Attributes:
        facts: Its own attributes, as a flat dict without None values.
        pinned: The attributes that were set by an edit, which events must not overwrite.
        imported: The attributes that each import supplied, by import name.
    """

    facts: Facts = field(default_factory=dict)
    pinned: frozenset[str] = frozenset()
    imported: Mapping[str, frozenset[str]] = field(default_factory=dict)


class EntityDifference(msgspec.Struct):
    """The old and new value of one entity attribute, such as ``team`` or ``infos.site``. Null means no value."""

    fact: str
    before: Any
    after: Any


def flat(known: KnownEntity) -> Facts:
    """Return an entity's non-default attributes as a flat dict, with keys such as ``infos.site``."""
    named = {"team": known.team, "owner": known.owner, "tags": sorted(known.tags), "parents": sorted(known.parents)}
    flattened: Facts = {} if known.enabled else {"enabled": False}
    flattened |= {name: value for name, value in named.items() if value}
    return flattened | {INFO + name: value for name, value in known.infos.items() if value is not None}


def nest_infos(facts: Facts) -> dict[str, Any]:
    """Convert flat entity attributes to the format of requests and files, where ``infos`` is a nested object."""
    infos = {name.removeprefix(INFO): value for name, value in facts.items() if name.startswith(INFO)}
    nested = {name: value for name, value in facts.items() if not name.startswith(INFO)}
    return nested | ({"infos": infos} if infos else {})


def differences(before: Facts, after: Facts) -> list[EntityDifference]:
    old, new = _DEFAULTS | before, _DEFAULTS | after
    return [EntityDifference(name, old.get(name), new.get(name)) for name in sorted(_changed_names(before, after))]


def _changed_names(before: Facts, after: Facts) -> set[str]:
    # Compare the types too, because True equals 1 in Python.
    return (before.keys() ^ after.keys()) | {
        name
        for name, old in before.items()
        if (new := after.get(name)) != old or (type(new) is bool) != (type(old) is bool)
    }


def apply_entity_edit(record: Record | None, edit: Edit, origin: Origin) -> Record | None:
    """Return an entity's editable state after an edit. None stands for a missing entity. Raises InputError."""
    if record is None and edit.action == "update":
        raise InputError.not_found("entity", edit.id, MUST_EXIST)
    if edit.action == "delete" or (record is None and edit.action in ("unlink", "release")):
        return None
    record = record or Record()
    if edit.action == "ensure":
        return record
    if edit.action == "unlink":
        return _unlink_parents(record, edit.facts["parents"])
    return _apply_facts(record, edit, origin)


def _unlink_parents(record: Record, removed: list[str]) -> Record:
    left = [parent for parent in record.facts.get("parents", ()) if parent not in removed]
    facts = _without_none(record.facts | {"parents": left or None})
    return Record(facts, record.pinned.intersection(facts), _restrict_imports(record.imported, facts.keys()))


def _apply_facts(record: Record, edit: Edit, origin: Origin) -> Record:
    earlier = record.imported.get(origin.name, frozenset())
    others = {name: given for name, given in record.imported.items() if name != origin.name}
    # A complete import resets what it set earlier, unless another import also supplied it.
    stale = (earlier & record.pinned).difference(*others.values()) if origin.whole else frozenset()
    edited = merge_added_tags(edit.facts, record.facts)
    facts = _without_none(record.facts | dict.fromkeys(stale) | edited)
    changed = _changed_names(record.facts, facts)
    if len(facts) > max(MAX_INFOS, len(record.facts)):
        check_count(facts)
    imported = _restrict_imports(others, facts.keys() - changed)
    if origin.name and edit.action != "release":
        imported[origin.name] = frozenset(facts.keys() & {*edited, *(() if origin.whole else earlier)})
    return Record(facts, (record.pinned | changed).intersection(facts), imported)


def _without_none(facts: Facts) -> Facts:
    return {name: value for name, value in facts.items() if value is not None}


def _restrict_imports(imported: Mapping[str, frozenset[str]], names: Set[str]) -> dict[str, frozenset[str]]:
    return {origin: given.intersection(names) for origin, given in imported.items()}
