"""Parses and validates a change to one entity, requested by a user or an import.

An entity's attributes ("facts") are a flat dict here, with keys such as ``team`` or ``infos.site``. None removes one.
"""

from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any, Literal

import msgspec

from canopsis.core.entities.entity import connector_id, id_of
from canopsis.core.events.fields import MAX_TAGS
from canopsis.core.facts import (
    INFO_NAMES,
    INFO_VALUES,
    INFOS,
    MAX_INFO,
    MAX_INFOS,
    MAX_PARENTS,
    Info,
    host_of,
    info_of,
    is_info_name,
)
from canopsis.core.subject import names_in
from canopsis.core.text import NAMES, is_name, name_of, replace_surrogates
from canopsis.errors import InputError

Facts = dict[str, Any]

INFO = f"{INFOS}."
"""The key prefix of custom attributes (infos), as in ``infos.site``."""

IDENTITY_FIELDS = ("component", "resource", "entity_id")
EDITABLE_FIELDS = ("enabled", "team", "owner", "tags", "parents", INFOS)
"""The editable fields of an entity in a request or an import file."""

ADD_TAGS = "add_tags"
"""The field of an import file for tags that an entity gets beside those that it has."""

Action = Literal["set", "link", "create", "update", "delete", "ensure", "unlink", "release"]
"""What an edit does to an entity.

``set`` creates or updates it. So does ``link``, used for files that only list parents. Three actions are derived from
other edits: ``ensure`` creates a host that is only referenced, ``unlink`` removes the given parents, and ``release``
removes the attributes that an import had set.
"""

KINDS = ("component:", "resource:", "connector:")

_IDS = "component:HOST, resource:HOST/SERVICE or connector:TYPE/NAME; in a name, / is %2F and % is %25"


class Edit(msgspec.Struct, frozen=True, array_like=True):
    """A requested change to one entity. ``place`` is its position in an import file, such as ``line 5``."""

    id: str
    action: Action = "set"
    facts: Facts = msgspec.field(default_factory=dict)
    place: str = ""


def edit_of(given: Mapping[str, object], action: Action = "set", place: str = "") -> Edit:
    """Parse an entity from a request or an import file into an edit. Raise InputError if it is invalid."""
    for name in given.keys() - {*IDENTITY_FIELDS, *EDITABLE_FIELDS, ADD_TAGS}:
        allowed = f"the fields {', '.join((*IDENTITY_FIELDS, *EDITABLE_FIELDS))}; put other values in infos"
        raise InputError(name, given[name], allowed, problem="there is no such field")
    entity_id = _resolve_entity_id(*map(given.get, IDENTITY_FIELDS))
    facts: Facts = {name: read(name, given[name]) for name, read in _READERS.items() if name in given}
    if facts.get("parents"):
        # The API shows the host of a service among its parents, so clients send it back.
        facts["parents"] = [parent for parent in facts["parents"] if id_of(parent) != host_of(entity_id)] or None
    return Edit(entity_id, action, facts | _infos(given.get(INFOS, {})), place)


def error_at_position(place: str, error: InputError, field: str = "") -> InputError:
    """Return a copy of an input error that names its position in a file and, optionally, the file's field name."""
    return error.at(", ".join(filter(None, (place, field or error.field))))


def host_named(text: str) -> str:
    """Return the host name for a host name or host id. Return an empty string for the id of any other entity."""
    if not text.startswith(KINDS):
        return text
    kind, name, rest = names_in(text)
    return name if kind == "component" and rest is None else ""


def as_parent(name: str) -> str:
    """Format a host name for an entity's ``parents`` list.

    A name that could be mistaken for an entity id, such as ``component:x``, is replaced by the host's full id.
    """
    return id_of(name) if name.startswith(KINDS) else name


def _resolve_entity_id(component: object, resource: object, entity_id: object) -> str:
    if entity_id is None:
        return id_of(_name("component", "" if component is None else component), _optional("resource", resource))
    resolved = _canonical(entity_id) if isinstance(entity_id, str) else ""
    if resolved != entity_id or not resolved:
        raise InputError("entity_id", entity_id, _IDS)
    if (component, resource) != (None, None) and _resolve_entity_id(component, resource, None) != resolved:
        allowed = "the id of the component and resource beside it, or none"
        problem = "{value} does not match the given component and resource"
        raise InputError("entity_id", entity_id, allowed, problem=problem, advice="Correct or remove entity_id")
    return resolved


def _canonical(entity_id: str) -> str:
    kind, first, second = names_in(entity_id)
    if not is_name(first) or not (second is None or is_name(second)):
        return ""
    return connector_id(first, second) if kind == "connector" and second else id_of(first, second)


def _name(field: str, value: object) -> str:
    name = value if is_name(value) else name_of(value) if isinstance(value, str) else ""
    if not name:
        raise InputError(field, value, NAMES)
    return name


def _optional(field: str, value: object) -> str | None:
    return None if value is None or value == "" else _name(field, value)


def _names(field: str, value: object, limit: int) -> list[str]:
    if value is not None and (not isinstance(value, list) or len(value) > limit):
        problem = f"it has {len(value)} names" if isinstance(value, list) else "{value} is not a list"
        raise InputError(field, value, f"a list of at most {limit} names", problem=problem)
    return [_name(field, item) for item in value or ()]


def _tags(field: str, value: object) -> list[str] | None:
    return sorted({*_names(field, value, MAX_TAGS)}) or None


def merge_added_tags(given: Facts, stored: Facts) -> Facts:
    """Return the facts of an edit with ``ADD_TAGS`` turned into the entity's complete tags. Raises InputError."""
    if ADD_TAGS not in given:
        return given
    facts = dict(given)
    tags = {*(facts.pop(ADD_TAGS) or ()), *((stored | facts).get("tags") or ())}
    return facts | {"tags": _tags(ADD_TAGS, list(tags))}


def _parents(field: str, value: object) -> list[str] | None:
    parents = {name_of(host_named(name)) for name in _names(field, value, MAX_PARENTS)}
    if "" in parents:
        raise InputError(field, value, "hosts, each by its name or as component:NAME")
    return sorted(parents) or None


def _parse_enabled(field: str, value: object) -> bool | None:
    """Validate the ``enabled`` field. True becomes None, because only "disabled" is stored."""
    if value is not None and not isinstance(value, bool):
        raise InputError(field, value, "true or false")
    return False if value is False else None


_READERS: Mapping[str, Callable[[str, object], object]] = {
    "enabled": _parse_enabled,
    "team": _optional,
    "owner": _optional,
    "tags": _tags,
    ADD_TAGS: _tags,
    "parents": _parents,
}


def _infos(given: object) -> Facts:
    if not isinstance(given, dict):
        raise InputError(INFOS, given, "an object with a value for each name; null as a value removes that info")
    infos = {_fact(name): _info(name, value) for name, value in given.items()}
    if len(infos) > MAX_INFOS:
        check_count(infos)
    return infos


def check_count(facts: Facts) -> None:
    count = sum(name.startswith(INFO) and value is not None for name, value in facts.items())
    if count > MAX_INFOS:
        raise InputError.over_limit(INFOS, f"{count} infos", f"at most {MAX_INFOS} for an entity")


@lru_cache(4096)
def _fact(name: str) -> str:
    if not is_info_name(name):
        raise InputError(INFOS, name, INFO_NAMES)
    return INFO + name


def _info(name: str, value: object) -> Info | None:
    # Check the common cases first: a large import has millions of values.
    if value is None or (type(value) is str and value.isascii() and len(value) <= MAX_INFO):
        return value
    info = info_of(value)
    if info is None:
        raise InputError(INFO + name, value, INFO_VALUES)
    if isinstance(info, list):
        return list(map(replace_surrogates, info))
    return replace_surrogates(info) if isinstance(info, str) else info
