"""Entities: the components, resources and connectors that events are about, and what is known of them.

Keys of ``infos`` are stored escaped (``mongo/field_names.py``). ``pinned`` names the facts that a person or an import
set (``team``, ``infos.site``): events and rules leave those alone. Whoever changes a fact adds ``CHANGED`` and raises
``rev`` in the same write; the context engine's beat then tells the engines (``entity_timers.py``). Whoever deletes an
entity also sets ``deleted``, and that beat removes the document.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from sys import intern
from typing import Annotated, get_args

import msgspec
from pymongo import ASCENDING, IndexModel

from canopsis.core.entities.entity import names_in
from canopsis.core.entities.facts import UNKNOWN, KnownEntity, host_of, hosts_above, inherited
from canopsis.core.entities.subject import EntityType
from canopsis.core.health import SilentSource
from canopsis.core.matching.search import like
from canopsis.core.parameters import choice, text, words
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.field_names import unescape
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Listing, Page, Query, condition_of, fetch, given, search

COLLECTION = "entities"

AT_ONCE = 1.0
"""The ``wake_at`` of what is due now, whatever the clocks of the hosts say."""

CHANGED: Document = {"changed": True, "wake_at": AT_ONCE}

_SILENT: Document = {"type": "connector", "silent_since": {"$gt": 0}}
_MOST_SILENT = 1000

INDEXES = (
    IndexModel([("type", ASCENDING), ("name", ASCENDING), ("_id", ASCENDING)], name="by_type"),
    IndexModel([("component", ASCENDING), ("_id", ASCENDING)], name="by_component"),
    IndexModel([("parents", ASCENDING)], name="by_parent"),
    IndexModel(
        [("$**", ASCENDING)], name="by_fact", wildcardProjection=dict.fromkeys(("infos", "tags", "team", "owner"), 1)
    ),
    IndexModel([("silent_since", ASCENDING)], name="silent_sources", partialFilterExpression=_SILENT),
    IndexModel([("wake_at", ASCENDING)], name="by_wake_at", partialFilterExpression={"wake_at": {"$gt": 0}}),
)

_LIST = Listing(
    COLLECTION,
    {"_id": "_id", "name": "name", "type": "type", "component": "component", "created": "created"},
    "_id",
    ("_id",),
    entity="_id",
    host="component",
)


class Entity(msgspec.Struct, kw_only=True):
    """A component, resource or connector. ``connectors`` and ``parents`` are entity ids, ``created`` a Unix time."""

    id: str = msgspec.field(name="_id")
    type: EntityType
    name: str
    component: str | None = None
    connectors: list[str] = msgspec.field(default_factory=list)
    parents: list[str] = msgspec.field(default_factory=list)
    created: float


class EntityQuery(Query, frozen=True):
    """Which entities."""

    LIST = _LIST

    type: Annotated[str | None, choice("Only entities of this type.", get_args(EntityType))] = None
    name: Annotated[str | None, text("Only entities of this name.")] = None
    component: Annotated[str | None, text("Only this component and its resources.")] = None
    connector: Annotated[str | None, text("Only entities of this connector, by its entity id.")] = None
    parent: Annotated[str | None, text("Only entities with this parent, by its entity id.")] = None
    search: Annotated[str, words("Words to find in the id.")] = ""


def listing(db: Store, query: EntityQuery) -> Page:
    """Return a page of entities, by id by default. Raises InputError, StoreError."""
    condition = given(
        type=query.type,
        connectors=query.connector,
        parents=query.parent,
    )
    condition |= condition_of(like(name=query.name, component=query.component)) | search(query.search, ("_id",))
    return fetch(db, _LIST, condition, query.paging)


def get(db: Store, entity_id: str) -> Document | None:
    """Return an entity by its id. Raises StoreError."""
    with store_errors("reading entities"):
        return db[COLLECTION].find_one({"_id": entity_id})


def known(db: Store, entity_ids: Sequence[str]) -> dict[str, Document]:
    """Return the stored entities among ``entity_ids``, by id. Raises StoreError."""
    with store_errors("reading entities"):
        return {found["_id"]: found for found in db[COLLECTION].find({"_id": {"$in": list(entity_ids)}})}


def silent_sources(db: Store) -> list[SilentSource]:
    """Return the enabled sources that are silent, the longest silence first. Raises StoreError."""
    wanted = _SILENT | {"enabled": {"$ne": False}, "deleted": {"$in": [None, False]}}
    with store_errors("reading entities"):
        found = list(db[COLLECTION].find(wanted, ["silent_since"]).sort("silent_since").limit(_MOST_SILENT))
    names = (names_in(each["_id"]) for each in found)
    return [
        SilentSource(kind, name or "", each["silent_since"]) for each, (_, kind, name) in zip(found, names, strict=True)
    ]


def own_facts(document: Document | None) -> KnownEntity:
    """Return what a stored entity says of itself, without what it inherits."""
    if document is None or document.get("deleted"):
        return UNKNOWN
    given = {name: document[name] for name in KnownEntity.__struct_fields__ if document.get(name) is not None}
    # Many entities have the same few names and values.
    infos = {intern(unescape(name)): _shared(value) for name, value in given.get("infos", {}).items()}
    parents = hosts_above(document["_id"], given.get("parents", ()))
    found = KnownEntity(**given | {"infos": infos, "parents": parents, "tags": tuple(given.get("tags", ()))})
    return UNKNOWN if found == UNKNOWN else found


def _shared(value: object) -> object:
    return intern(value) if type(value) is str else value


def facts_of(entity_id: str, documents: Mapping[str, Document]) -> KnownEntity:
    """Return what is known of an entity; ``documents`` has it and its host, as far as they are stored."""
    return inherited(own_facts(documents.get(entity_id)), own_facts(documents.get(host_of(entity_id) or "")))


def and_hosts(entity_ids: Iterable[str]) -> list[str]:
    """Return these ids, and those of the hosts of the services among them."""
    return sorted({each for own in entity_ids for each in (own, host_of(own)) if each is not None})


def with_hosts(db: Store, documents: Sequence[Document]) -> dict[str, Document]:
    """Return these entities and the hosts of the services among them, by id. Raises StoreError."""
    found = {each["_id"]: each for each in documents}
    missing = {host for host in map(host_of, found) if host is not None} - found.keys()
    return found | (known(db, sorted(missing)) if missing else {})
