"""Stores entities (hosts, services and event sources) and their attributes, such as team and tags.

Custom attributes are in ``infos``, with escaped keys. ``pinned`` lists the attributes that a person or an import set,
which events and rules do not overwrite. A write that changes an attribute must also set the fields in ``CHANGED`` and
increment ``rev``, so that a periodic job publishes the change (``entities/timers.py``). To delete an entity, also set
``deleted``; that job then removes the document.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from sys import intern
from typing import Annotated, Any, get_args

import msgspec
from pymongo import ASCENDING, IndexModel

from canopsis.core.entities.edits import KINDS
from canopsis.core.entities.entity import id_of
from canopsis.core.entities.scope import Scope
from canopsis.core.entities.silence import SilenceTimeout
from canopsis.core.facts import (
    BUSINESS_SERVICES,
    INFOS,
    UNKNOWN,
    KnownEntity,
    host_of,
    inherit_from_host,
    parent_host_names,
)
from canopsis.core.health import SilentSource
from canopsis.core.matching.search import all_words, name_pattern
from canopsis.core.parameters import choice, flag, text, words
from canopsis.core.subject import EntityType, names_in
from canopsis.store.entities import members
from canopsis.store.filters import Literally, TaggedQuery
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.field_names import unescape
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.pages import Condition
from canopsis.store.mongo.query import (
    Listing,
    Page,
    Paging,
    build_filter,
    condition_of,
    fetch,
    restrict_to_scope,
)

COLLECTION = members.ENTITIES

DUE_NOW = 1.0
"""A ``wake_at`` value that is due immediately, even if the hosts' clocks differ."""

CHANGED: Document = {"changed": True, "wake_at": DUE_NOW}

_SILENT: Document = {"type": "connector", "silent_since": {"$gt": 0}}
_MAX_SILENT = 1000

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
    """The inventory data of an entity. ``parents`` holds entity ids, and for a service includes its own host."""

    enabled: bool = True
    team: str = ""
    owner: str = ""
    tags: list[str] = msgspec.field(default_factory=list)
    parents: list[str] = msgspec.field(default_factory=list)
    infos: dict[str, Any] = msgspec.field(default_factory=dict)


class Entity(ShownFacts, kw_only=True):
    """A component (host), resource (service) or connector (event source), with its inventory data.

    - ``connectors``: the entity ids of the connectors that report on it.
    - ``inherited``: the additional data that a service inherits from its host.
    - ``pinned``: the fields set by a person or an import, which events and rules do not overwrite.
    - ``origins``: the imports that list it.
    - ``business_services``: the ids of the business services that contain it, at any depth.
    - ``heard``: the Unix time of its last event, if it is watched for silence.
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
    business_services: list[str] = msgspec.field(default_factory=list)
    heard: float | None = None
    watch: SilenceTimeout | None = None
    silent_since: float | None = None


_SHOWN = frozenset(field.encode_name for field in msgspec.structs.fields(Entity))


class EntityQuery(TaggedQuery, frozen=True):
    """Filters for the list of entities. A service also matches on the attributes that it inherits from its host."""

    LIST = _LIST

    type: Annotated[str | None, choice("Only this type.", get_args(EntityType))] = None
    name: Annotated[str | None, text("Only this name.")] = None
    component: Annotated[str | None, text("Only this host and its services.")] = None
    connector: Annotated[str | None, text("Only what this source reports on, by its id.")] = None
    enabled: Annotated[bool | None, flag("Only what is, or is not, enabled.")] = None
    silent: Annotated[bool | None, flag("Only what is, or is not, silent.")] = None
    origin: Annotated[str | None, text("Only what the imports of this origin list.")] = None
    search: Annotated[str, words("Words to find in the id, or the name of a team or an owner.")] = ""
    literal: Literally = False


def listing(db: Store, query: EntityQuery) -> Page:
    """Return a page of entities in the format of ``Entity``, by id by default. Raises InputError, StoreError."""
    condition = scoped_filter(db, query, query.paging.within)
    # An empty filter makes the total cheap. It then includes deleted entities for the few seconds until their removal.
    page = fetch(db, _LIST, {} if condition == PRESENT else condition, replace(query.paging, within=None))
    documents = with_hosts(db, page.data)
    return replace(page, data=[_to_api(entity, documents) for entity in page.data])


def scoped_filter(db: Store, query: EntityQuery, scope: Scope | None) -> Condition:
    """Return the MongoDB filter for the entities in ``scope`` that match ``query``. Raises InputError, StoreError."""
    # A parent given as an entity id also matches that host's own services.
    is_by_id = any(parent.startswith(KINDS) for parent in query.parent)
    ids = [parent if parent.startswith(KINDS) else id_of(parent) for parent in query.parent] if is_by_id else None
    condition = build_filter(type=query.type, connectors=query.connector, parents=ids, origins=query.origin) | PRESENT
    condition |= condition_of(name_pattern({"name": query.name, "component": query.component}, literal=query.literal))
    by_name = partial(query.match_name, fields=("team", "owner"))
    condition |= condition_of(
        all_words(query.search, ("_id",), literal=query.literal, id_field="_id", alternatives=by_name)
    )
    if query.silent is not None:
        condition["silent_since"] = {"$gt": 0} if query.silent else None
    if query.enabled is not None:
        condition["$nor" if query.enabled else "$or"] = _disabled_filters(db)
    facts = msgspec.structs.replace(query, parent=() if is_by_id else query.parent, paging=Paging(within=scope))
    return restrict_to_scope(_LIST, condition, members.narrow_scope(db, facts).within)


def _disabled_filters(db: Store) -> list[Condition]:
    with store_errors("reading entities"):
        hosts = db[COLLECTION].distinct("component", {"type": "component", "enabled": False})
    return [{"enabled": False}, {"component": {"$in": hosts}}]


def pages(db: Store, condition: Condition, fields: Sequence[str], size: int) -> Iterator[list[Document]]:
    """Yield pages of the entities that match ``condition``, sorted by id, with only ``fields``. Raises StoreError."""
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
    """Return an entity in the format of ``Entity``, or None if it is unknown or deleted. Raises StoreError."""
    documents = by_ids(db, with_host_ids([entity_id]))
    document = documents.get(entity_id)
    return None if document is None or document.get("deleted") else _to_api(document, documents)


def _to_api(document: Document, documents: Mapping[str, Document]) -> Document:
    shown = {"rev": 0} | {name: value for name, value in document.items() if name in _SHOWN and value is not None}
    own = own_facts(document)
    shown |= {"enabled": own.enabled, INFOS: own.infos}
    host = host_of(document["_id"])
    return shown if host is None else shown | {"inherited": _inherited_only(own, facts_of(document["_id"], documents))}


def _inherited_only(own: KnownEntity, combined: KnownEntity) -> Document:
    """Return the attributes, such as team and tags, that a service has only by inheriting them from its host."""
    inherited = {
        "team": not own.team and combined.team,
        "owner": not own.owner and combined.owner,
        "tags": [tag for tag in combined.tags if tag not in own.tags],
        "parents": [id_of(parent) for parent in combined.parents if parent not in own.parents],
        INFOS: {name: value for name, value in combined.infos.items() if name not in own.infos},
    }
    disabled = {} if own.enabled == combined.enabled else {"enabled": False}
    return disabled | {name: value for name, value in inherited.items() if value}


def get(db: Store, entity_id: str) -> Document | None:
    with store_errors("reading entities"):
        return db[COLLECTION].find_one({"_id": entity_id})


def by_ids(db: Store, entity_ids: Sequence[str], fields: Sequence[str] | None = None) -> dict[str, Document]:
    """Return the stored entities among ``entity_ids`` by id, with all their fields by default. Raises StoreError."""
    with store_errors("reading entities"):
        return {
            document["_id"]: document for document in db[COLLECTION].find({"_id": {"$in": list(entity_ids)}}, fields)
        }


def silent_sources(db: Store) -> list[SilentSource]:
    """Return the enabled event sources that have stopped sending, longest silence first. Raises StoreError."""
    wanted = _SILENT | {"enabled": {"$ne": False}, "deleted": {"$in": [None, False]}}
    with store_errors("reading entities"):
        documents = list(db[COLLECTION].find(wanted, ["silent_since"]).sort("silent_since").limit(_MAX_SILENT))
    names = (names_in(document["_id"]) for document in documents)
    return [
        SilentSource(kind, name or "", document["silent_since"])
        for document, (_, kind, name) in zip(documents, names, strict=True)
    ]


def own_facts(document: Document | None) -> KnownEntity:
    """Return the facts stored on an entity (team, tags, infos and so on), without those inherited from its host."""
    if document is None or document.get("deleted"):
        return UNKNOWN
    given = {name: document[name] for name in _FACT_FIELDS.intersection(document) if document[name] is not None}
    host = host_of(document["_id"])
    stored_parents = given.pop("parents", ())
    has_only_its_host = not stored_parents or stored_parents == [host]
    if has_only_its_host and not given:
        return UNKNOWN
    # Many entities share the same few names and values, so interning saves memory.
    infos = {
        _unescape_cached(key): intern(value) if type(value) is str else value
        for key, value in given.get("infos", {}).items()
    }
    parents = () if has_only_its_host else parent_host_names(document["_id"], stored_parents)
    given |= {"infos": infos, "parents": parents, "tags": tuple(given.get("tags", ()))}
    given[BUSINESS_SERVICES] = tuple(map(intern, given.get(BUSINESS_SERVICES, ())))
    given["needs"] = parents if host else ()
    known = KnownEntity(**given)
    return UNKNOWN if known == UNKNOWN else known


_FACT_FIELDS = frozenset(KnownEntity.__struct_fields__)
_unescape_cached = lru_cache(10_000)(unescape)


def facts_of(entity_id: str, documents: Mapping[str, Document]) -> KnownEntity:
    """Return an entity's attributes, such as team and tags, merged with its host's. ``documents`` holds both by id."""
    return inherit_from_host(own_facts(documents.get(entity_id)), own_facts(documents.get(host_of(entity_id) or "")))


def with_host_ids(entity_ids: Iterable[str]) -> list[str]:
    """Return the given entity ids, plus the host id of each service among them."""
    return sorted({entity_id for own in entity_ids for entity_id in (own, host_of(own)) if entity_id is not None})


def with_hosts(db: Store, documents: Sequence[Document]) -> dict[str, Document]:
    """Return the given entities by id, plus the host of each service, read from the database. Raises StoreError."""
    by_id = {document["_id"]: document for document in documents}
    missing = {host for host in map(host_of, by_id) if host is not None} - by_id.keys()
    return by_id | (by_ids(db, sorted(missing)) if missing else {})
