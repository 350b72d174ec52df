"""Parses and formats the items of a configuration file: rules of every kind, and shared views."""

from collections.abc import Iterator, Mapping
from datetime import datetime
from functools import cache
from typing import Any, NamedTuple

import msgspec

from canopsis.core import role
from canopsis.core.config_as_code.differences import is_same
from canopsis.core.references.documents import list_targets
from canopsis.core.rules.kinds import kinds
from canopsis.core.rules.rule import SERVER_FIELDS, Rule
from canopsis.core.schedules.schedule import with_zone
from canopsis.core.schedules.site_zone import depends_on_zone, lacks_zone, with_zone_name
from canopsis.core.schedules.zones import zone_of
from canopsis.errors import InputError

VIEW = "view"
DEFAULT_KIND = "event-filter"

_ITEMS = "objects with an id; in YAML, put an id of digits in quotes"


class Item(NamedTuple):
    """One item of a configuration file, such as a rule or a view. ``fields`` includes the id but not the kind."""

    kind: str
    fields: dict[str, Any]

    @property
    def id(self) -> str:
        item_id: str = self.fields["id"]
        return item_id

    @property
    def document(self) -> dict[str, Any]:
        return {"kind": self.kind} | self.fields


def kind_names() -> list[str]:
    """Return all item kinds in the order in which to write them: items that rules refer to, rules, then views."""
    return [*sorted(kinds(), key=_write_order), VIEW]


def _write_order(kind: str) -> tuple[bool, int, list[str], str]:
    # Sorting by the number of dependencies puts each kind after those that it refers to.
    needed = list_needed_kinds(kind) | {kind}
    return issubclass(kinds()[kind].struct, Rule), len(needed), sorted(needed), kind


@cache
def list_needed_kinds(kind: str) -> frozenset[str]:
    """Return the kinds that items of a kind can refer to, directly or not. That can include the kind itself."""
    needed: set[str] = set()
    unvisited = {kind} & kinds().keys()
    while unvisited:
        struct: type = kinds()[unvisited.pop()].struct
        targets = (list_targets(struct) & kinds().keys()) - needed
        needed |= targets
        unvisited |= targets
    return frozenset(needed)


def split_document(document: object, where: str) -> list[object]:
    """Return the items of a document: one item, a list of items, or sections by kind. Raises InputError."""
    if isinstance(document, list):
        return document
    if isinstance(document, dict) and "id" not in document and not document.keys().isdisjoint(kind_names()):
        return [item for kind, section in document.items() for item in _split_section(kind, section, where)]
    return [document]


def _split_section(kind: str, section: object, where: str) -> Iterator[dict[str, Any]]:
    """Yield the items of one kind, which are keyed by id. A rule without a priority gets its position."""
    if kind not in kind_names():
        raise InputError.unknown(f"{where}: kind", kind, ", ".join(kind_names()))
    # The errors do not quote a value, because it may hold a secret.
    if not isinstance(section, dict) or not all(isinstance(fields, dict) for fields in section.values()):
        problem, advice = "it does not map ids to fields", f"Write {kind}: {{ID: {{FIELD: VALUE}}}}"
        raise InputError(f"{where}: {kind}", kind, "a mapping of ids to fields", problem=problem, advice=advice)
    is_ordered = kind != VIEW and issubclass(kinds()[kind].struct, Rule)
    for position, (item_id, fields) in enumerate(section.items(), 1):
        item, path = {"kind": kind, "id": item_id}, f"{where}: {kind} {item_id}"
        for name in sorted(item.keys() & fields.keys()):
            problem = "in a section, the keys above the fields give the kind and the id"
            raise InputError(f"{path}: {name}", fields[name], "no such field", problem=problem, advice="Remove it")
        needs_priority = is_ordered and fields.get("priority") is None
        if needs_priority and item_id.isdecimal():
            # JavaScript sorts such keys, so the console would read another order than the commands.
            problem, advice = "an id of only digits has no reliable position", "Add a letter to it, or set priority"
            raise InputError(f"{path}: id", item_id, "an id with a letter", problem=problem, advice=advice)
        yield item | fields | ({"priority": position} if needs_priority else {})


def item_of(document: object, where: str, default: str = DEFAULT_KIND) -> Item:
    """Parse a document into a configuration item, without server-generated fields. Raises InputError."""
    if not isinstance(document, dict):
        raise InputError(where, document, _ITEMS)
    if not isinstance(document.get("id"), str):
        # Do not quote the whole document: it may hold a secret.
        raise InputError(f"{where}: id", document.get("id"), _ITEMS)
    kind = document.get("kind", default)
    if kind != VIEW and not (isinstance(kind, str) and kind in kinds()):
        raise InputError.unknown(f"{where}: item {document['id']}: kind", kind, ", ".join([*kinds(), VIEW]))
    # A null field counts as omitted. A scope whose last line was deleted is null too, and must not cover everything.
    emptied: dict[str, list[str]] = {
        name: [] for name in role.SCOPE_FIELDS if kind == role.KIND.name and name in document
    }
    given = emptied | {name: value for name, value in document.items() if value is not None}
    ignored = {"kind", *SERVER_FIELDS, *(kinds()[kind].computed if kind != VIEW else ())}
    return Item(kind, {name: value for name, value in given.items() if name not in ignored})


@cache
def defaults_of(struct: type[msgspec.Struct]) -> dict[str, Any]:
    defaults = {
        field.encode_name: field.default if field.default_factory is msgspec.NODEFAULT else field.default_factory()
        for field in msgspec.structs.fields(struct)
    }
    return {name: value for name, value in defaults.items() if value is not msgspec.NODEFAULT}


def without_defaults(fields: Mapping[str, Any], struct: type[msgspec.Struct]) -> dict[str, Any]:
    defaults = defaults_of(struct)
    return {name: value for name, value in fields.items() if name not in defaults or not is_same(value, defaults[name])}


def canonical_form(parsed: msgspec.Struct) -> dict[str, Any]:
    """Return the canonical JSON form of a configuration item: no default values, and times in its own time zone."""
    fields = _fields(parsed, getattr(parsed, "timezone", "UTC"))
    # Without it, the item would take the zone of the site that loads it.
    means_utc = depends_on_zone(type(parsed), fields) and lacks_zone(type(parsed), fields)
    return with_zone_name(fields, "UTC") if means_utc else fields


def _fields(struct: msgspec.Struct, timezone: str) -> dict[str, Any]:
    config = struct.__struct_config__
    tag = {config.tag_field: config.tag} if config.tag_field else {}
    # omit_defaults would not work: it compares by identity, so it keeps a default that the user typed.
    values = dict(zip(struct.__struct_encode_fields__, msgspec.structs.astuple(struct), strict=True))
    return tag | {name: _plain(value, name, timezone) for name, value in without_defaults(values, type(struct)).items()}


def _plain(value: object, field: str, timezone: str) -> object:
    if isinstance(value, datetime):
        return _time(value, field, timezone)
    if isinstance(value, msgspec.Struct):
        return _fields(value, getattr(value, "timezone", "") or timezone)
    if isinstance(value, list):
        return [_plain(item, field, timezone) for item in value]
    return value if isinstance(value, str) else as_json(value)


def as_json(value: object) -> Any:  # noqa: ANN401 - JSON is anything
    """Convert a value to plain JSON types, including MongoDB's own type for 64-bit integers."""
    return msgspec.to_builtins(value, enc_hook=int)


def _time(moment: datetime, field: str, timezone: str) -> str:
    """Format a time in the given time zone. The UTC offset is added only if the local time alone is ambiguous."""
    # The database keeps milliseconds.
    moment = moment.replace(microsecond=moment.microsecond // 1000 * 1000)
    precision = "milliseconds" if moment.microsecond else "seconds"
    try:
        zoned = moment.astimezone(zone_of(timezone))
    except OverflowError, InputError:
        return moment.isoformat(timespec=precision)
    if timezone == "UTC":
        return zoned.isoformat(timespec=precision).replace("+00:00", "Z")
    wall = zoned.replace(tzinfo=None).isoformat(
        timespec=precision if moment.second or moment.microsecond else "minutes"
    )
    is_unambiguous = with_zone(wall, field, timezone, recurs=False) == zoned.isoformat()
    return wall if is_unambiguous else zoned.isoformat(timespec=precision)
