"""The fields that name an entity: events and alarms carry them, and rules and searches ask for them.

Every list of these fields is made from ``FIELDS``. ``store/filters.py`` offers them as parameters of lists.
"""

from __future__ import annotations

from typing import Any, Literal, NamedTuple, get_args

SourceType = Literal["component", "resource"]
"""The types of entities that an event can be about."""

EntityType = Literal["connector", SourceType]

SOURCE_TYPES: tuple[SourceType, ...] = get_args(SourceType)


class SubjectField(NamedTuple):
    """One field. It ``names`` the sending tool or the entity; one that names neither only describes the entity.

    Every event has the ``required`` fields. ``alias`` is the name that other monitoring tools use, for searches.
    """

    name: str
    names: Literal["source", "entity"] | None = None
    required: bool = False
    alias: str = ""


FIELDS = (
    SubjectField("connector", "source", required=True),
    SubjectField("connector_name", "source", required=True),
    SubjectField("component", "entity", required=True, alias="host"),
    SubjectField("resource", "entity", alias="service"),
    SubjectField("tags"),
)

ALL = tuple(each.name for each in FIELDS)
NAMES = tuple(each.name for each in FIELDS if each.names)
SOURCE_NAMES = tuple(each.name for each in FIELDS if each.names == "source")
ENTITY_NAMES = tuple(each.name for each in FIELDS if each.names == "entity")
REQUIRED = tuple(each.name for each in FIELDS if each.required)
ALIASES = {each.alias: each.name for each in FIELDS if each.alias}


def names_of(subject: object) -> dict[str, Any]:
    """Return the ``NAMES`` of an event, an alarm or a query."""
    return {name: getattr(subject, name) for name in NAMES}


def source_type_of(resource: str | None) -> SourceType:
    """Return the type of the entity of an event that has this ``resource``."""
    return "component" if resource is None else "resource"
