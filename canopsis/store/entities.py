"""Entities: the components, resources and connectors that events are about, and what is known of them.

Keys of ``infos`` are stored escaped (``mongo/field_names.py``). ``pinned`` names the facts that a person or an import
set (``team``, ``infos.site``): events and rules leave those alone. Whoever changes a fact adds ``CHANGED`` and raises
``rev`` in the same write; the context engine's beat then tells the engines (``entity_timers.py``). Whoever deletes an
entity also sets ``deleted``, and that beat removes the document.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from sys import intern
from typing import Annotated, Any, get_args

import msgspec
from pymongo import ASCENDING, IndexModel

from canopsis.core.entities.edits import KINDS
from canopsis.core.entities.entity import id_of, names_in
from canopsis.core.entities.facts import INFOS, UNKNOWN, KnownEntity, host_of, hosts_above, inherited
from canopsis.core.entities.scope import Scope
from canopsis.core.entities.silence import Watch
from canopsis.core.entities.subject import EntityType
from canopsis.core.health import SilentSource
from canopsis.core.matching.search import named
from canopsis.core.parameters import choice, flag, text, words
from canopsis.store.filters import Literally, TaggedQuery
from canopsis.store.lists import members
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.field_names import unescape
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.pages import Condition
from canopsis.store.mongo.query import Listing, Page, Paging, condition_of, fetch, given, reached, search

COLLECTION = members.ENTITIES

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
        [("origins", ASCENDING), ("_id", ASCENDING)],
        name="by_origin",
        partialFilterExpression={"origins": {"$exists": True}},
    ),
    IndexModel(
        [("$**", ASCENDING)], name="by_fact", wildcardProjection=dict.fromkeys(("infos", "tags", "team", "owner"), 1)
    ),
    IndexModel([("silent_since", ASCENDING)], name="silent_sources", partialFilterExpression=_SILENT),
    IndexModel([("wake_at", ASCENDING)], name="by_wake_at", partialFilterExpression={"wake_at": {"$gt": 0}}),
)

PRESENT: Condition = {"deleted": {"$ne": True}}

_LIST = Listing(
    COLLECTION,
    {"_id": "_id", "name": "name", "type": "type", "component": "component", "created": "created"},
    "_id",
    ("_id",),
    without=("habit", "imported"),
    always=PRESENT,
    entity="_id",
)


class ShownFacts(msgspec.Struct, kw_only=True):
    """What is known of an entity. ``parents`` are entity ids; those of a service include its own host."""

    enabled: bool = True
    team: str = ""
    owner: str = ""
    tags: list[str] = msgspec.field(default_factory=list)
    parents: list[str] = msgspec.field(default_factory=list)
    infos: dict[str, Any] = msgspec.field(default_factory=dict)


class Entity(ShownFacts, kw_only=True):
    """A component, resource or connector, with its own facts. ``connectors`` are entity ids; times are Unix times.

    ``inherited`` is what a service has from its host beside them. Events and rules leave the ``pinned`` facts alone.
    ``origins`` are the imports that list it. Only an entity that is watched for silence has ``heard``, its last event.
    """

    id: str = msgspec.field(name="_id")
    type: EntityType
    name: str
    component: str | None = None
    connectors: list[str] = msgspec.field(default_factory=list)
    created: float
    rev: int = 0
    inherited: ShownFacts | None = None
    pinned: list[str] = msgspec.field(default_factory=list)
    origins: list[str] = msgspec.field(default_factory=list)
    heard: float | None = None
    watch: Watch | None = None
    silent_since: float | None = None


_SHOWN = frozenset(each.encode_name for each in msgspec.structs.fields(Entity))


class EntityQuery(TaggedQuery, frozen=True):
    """Which entities. A service is also found by the facts that it inherits."""

    LIST = _LIST

    type: Annotated[str | None, choice("Only entities of this type.", get_args(EntityType))] = None
    name: Annotated[str | None, text("Only entities of this name.")] = None
    component: Annotated[str | None, text("Only this component and its resources.")] = None
    connector: Annotated[str | None, text("Only entities of this connector, by its entity id.")] = None
    enabled: Annotated[bool | None, flag("Only entities that are, or are not, enabled.")] = None
    silent: Annotated[bool | None, flag("Only entities that are, or are not, silent.")] = None
    origin: Annotated[str | None, text("Only entities that the imports of this origin list.")] = None
    search: Annotated[str, words("Words to find in the id.")] = ""
    literal: Literally = False


def listing(db: Store, query: EntityQuery) -> Page:
    """Return a page of entities as ``Entity`` has them, by id by default. Raises InputError, StoreError."""
    condition = matching(db, query, query.paging.within)
    # Without a condition the database knows the total; deleted entities count in it for the seconds that they stay.
    page = fetch(db, _LIST, {} if condition == PRESENT else condition, replace(query.paging, within=None))
    documents = with_hosts(db, page.data)
    return replace(page, data=[_shown(each, documents) for each in page.data])


def matching(db: Store, query: EntityQuery, scope: Scope | None) -> Condition:
    """Return the condition on the entities within ``scope`` that ``query`` asks for. Raises InputError, StoreError."""
    # By its id, a parent has its own services too.
    is_by_id = any(each.startswith(KINDS) for each in query.parent)
    ids = [each if each.startswith(KINDS) else id_of(each) for each in query.parent] if is_by_id else None
    condition = given(type=query.type, connectors=query.connector, parents=ids, origins=query.origin) | PRESENT
    condition |= condition_of(named({"name": query.name, "component": query.component}, literal=query.literal))
    condition |= search(query.search, ("_id",), literal=query.literal)
    if query.silent is not None:
        condition["silent_since"] = {"$gt": 0} if query.silent else None
    if query.enabled is not None:
        condition["$nor" if query.enabled else "$or"] = _disabled(db)
    facts = msgspec.structs.replace(query, parent=() if is_by_id else query.parent, paging=Paging(within=scope))
    return reached(_LIST, condition, members.narrowed(db, facts).within)


def _disabled(db: Store) -> list[Condition]:
    with store_errors("reading entities"):
        hosts = db[COLLECTION].distinct("component", {"type": "component", "enabled": False})
    return [{"enabled": False}, {"component": {"$in": hosts}}]


def pages(db: Store, condition: Condition, fields: Sequence[str], size: int) -> Iterator[list[Document]]:
    """Yield ``fields`` of all entities that meet ``condition``, by id, a query for each page. Raises StoreError."""
    last = ""
    while True:
        with store_errors("reading entities"):
            wanted = {"$and": [condition, {"_id": {"$gt": last}}]}
            page = list(db[COLLECTION].find(wanted, list(fields)).sort("_id").limit(size))
        yield page
        if len(page) < size:
            return
        last = page[-1]["_id"]


def show(db: Store, entity_id: str) -> Document | None:
    """Return an entity as ``Entity`` has it; None if it is unknown or deleted. Raises StoreError."""
    documents = known(db, and_hosts([entity_id]))
    found = documents.get(entity_id)
    return None if found is None or found.get("deleted") else _shown(found, documents)


def _shown(document: Document, documents: Mapping[str, Document]) -> Document:
    found = {"rev": 0} | {name: value for name, value in document.items() if name in _SHOWN and value is not None}
    own = own_facts(document)
    found |= {"enabled": own.enabled, INFOS: own.infos}
    host = host_of(document["_id"])
    return found if host is None else found | {"inherited": _beside(own, facts_of(document["_id"], documents))}


def _beside(own: KnownEntity, whole: KnownEntity) -> Document:
    """Return what ``whole`` has and ``own`` has not, as ``ShownFacts``."""
    found = {
        "team": not own.team and whole.team,
        "owner": not own.owner and whole.owner,
        "tags": [each for each in whole.tags if each not in own.tags],
        "parents": [id_of(each) for each in whole.parents if each not in own.parents],
        INFOS: {name: value for name, value in whole.infos.items() if name not in own.infos},
    }
    disabled = {} if own.enabled == whole.enabled else {"enabled": False}
    return disabled | {name: value for name, value in found.items() if value}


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
    infos = {
        _name(key): intern(value) if type(value) is str else value for key, value in given.get("infos", {}).items()
    }
    parents = hosts_above(document["_id"], given.get("parents", ()))
    given |= {"infos": infos, "parents": parents, "tags": tuple(given.get("tags", ()))}
    found = KnownEntity(**given | {"needs": parents if host_of(document["_id"]) else ()})
    return UNKNOWN if found == UNKNOWN else found


_name = lru_cache(10_000)(unescape)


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
