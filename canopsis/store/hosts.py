"""Lists hosts with their state and the states of their services, the worst first."""

from collections import Counter
from collections.abc import Sequence
from typing import Annotated, Any

import msgspec

from canopsis.core.entities.entity import BUSINESS_SERVICES_HOST, id_of
from canopsis.core.entities.scope import Scope
from canopsis.core.parameters import flag, words
from canopsis.core.status import STATES, WEIGHTS
from canopsis.store import alarms, entities
from canopsis.store.entities import PRESENT, EntityQuery
from canopsis.store.filters import TaggedQuery
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.pages import Condition
from canopsis.store.mongo.query import Listing, Page, check_paging, restrict_to_scope, sort_order

MAX_FAILING_SHOWN = 5

_HOSTS = Listing(entities.COLLECTION, {"state": "state", "name": "name"}, "-state", entity="_id")
_ALARMS = Listing(alarms.COLLECTION, {}, "", entity="entity_id", host="component")
_ACTIVE: Condition = {"open": True, "state": {"$gt": 0}}
_HOST_WEIGHT = len(WEIGHTS)
"""A host's own state outranks those of its services."""


class HostQuery(TaggedQuery, frozen=True):
    """Filters for the list of hosts."""

    LIST = _HOSTS

    problems: Annotated[bool | None, flag("Only hosts with, or without, a problem.")] = None
    root: Annotated[bool, flag("Only hosts that have no parent, and are the parent of others.")] = False
    search: Annotated[str, words("Words to find in the name, or the name of a team or an owner.")] = ""


class FailingService(msgspec.Struct):
    """A service that is not OK."""

    entity_id: str
    name: str
    state: int


class Host(msgspec.Struct, kw_only=True):
    """A host and its health.

    - ``state``: that of its own alarm, or else 0. It is null if no tool has ever reported on the host.
    - ``services``: the number of its services in each state. Disabled ones and those without data are not counted.
    - ``failing``: its worst services.
    - ``children``: the number of hosts that have it as a parent.
    - ``maintenance``: whether one of its alarms is in maintenance.
    """

    id: str = msgspec.field(name="_id")
    name: str
    state: int | None
    output: str
    services: dict[str, int]
    failing: list[FailingService]
    maintenance: bool
    enabled: bool
    team: str
    parents: list[str]
    children: int
    infos: dict[str, Any]


def listing(db: Store, query: HostQuery, scope: Scope | None) -> Page:
    """Return a page of hosts in the format of ``Host``. Raises InputError, StoreError."""
    paging = query.paging
    check_paging(paging)
    [(sort_field, direction), *_] = sort_order(paging.sort or _HOSTS.default_sort, _HOSTS)
    shared_fields = ("team", "owner", "parent", "infos", "tag", "search", "ids_by_word")
    filters = {name: getattr(query, name) for name in shared_fields}
    wanted = entities.scoped_filter(db, EntityQuery(type="component", **filters), scope)
    hosts = db[entities.COLLECTION]

    with store_errors("reading hosts"):
        if query.root:
            parents = hosts.distinct("parents", {"type": "component"} | PRESENT)
            wanted = {"$and": [wanted, {"_id": {"$in": parents}, "parents.0": {"$exists": False}}]}
        names = [document["name"] for document in hosts.find(wanted, {"name": True, "_id": False}, batch_size=50_000)]
        weights = _weights(db, scope)

    names = [name for name in names if name != BUSINESS_SERVICES_HOST]
    if query.problems is not None:
        names = [name for name in names if (name in weights) == query.problems]
    names.sort(reverse=sort_field == "name" and direction < 0)
    if sort_field == "state":
        names.sort(key=lambda name: direction * weights.get(name, 0))
    end = paging.skip + paging.limit
    shown = msgspec.to_builtins(_hosts(db, names[paging.skip : end], scope))
    return Page(len(names), shown, next=end if shown and end < len(names) else None)


def _weights(db: Store, scope: Scope | None) -> dict[str, int]:
    """Return a sort weight for each host with a problem; higher is worse. Its own alarm outranks its services'."""
    weight = {"$arrayElemAt": [list(WEIGHTS), "$state"]}
    own_bonus = {"$cond": [{"$gt": ["$resource", ""]}, 0, _HOST_WEIGHT]}
    is_down = {"$gte": ["$state", STATES.index("critical")]}
    # A host that is down for its own reason comes before the hosts behind it.
    cause_bonus = {"$cond": [{"$and": [is_down, {"$not": "$cause"}]}, own_bonus, 0]}
    stages: list[Document] = [
        {"$match": restrict_to_scope(_ALARMS, _ACTIVE, scope)},
        {"$group": {"_id": "$component", "weight": {"$max": {"$add": [weight, own_bonus, cause_bonus]}}}},
    ]
    return {row["_id"]: row["weight"] for row in db[alarms.COLLECTION].aggregate(stages, batchSize=50_000)}


def _hosts(db: Store, names: Sequence[str], scope: Scope | None) -> list[Host]:
    ids = [id_of(name) for name in names]
    documents = entities.by_ids(db, ids)
    active = _active_alarms(db, names, scope)
    failing = [alarm["entity_id"] for of_host in active.values() for alarm in of_host]
    is_ok = {"type": "resource", "connectors.0": {"$exists": True}, "enabled": {"$ne": False}, "_id": {"$nin": failing}}
    ok = _count(db, {"component": {"$in": list(names)}} | is_ok, "component", scope)
    children = _count(db, {"type": "component", "parents": {"$in": ids}}, "parents", scope)
    return [
        _host(documents[key], active.get(name, []), ok=ok[name], children=children[key])
        for key, name in zip(ids, names, strict=True)
        if key in documents
    ]


def _host(document: Document, active: Sequence[Document], *, ok: int, children: int) -> Host:
    facts = entities.own_facts(document)
    own = next((alarm for alarm in active if not alarm.get("resource")), {})
    failing = [FailingService(x["entity_id"], x["resource"], x["state"]) for x in active if x.get("resource")]
    counts = Counter(STATES[alarm.state] for alarm in failing)
    counts[STATES[0]] = ok if facts.enabled else 0
    return Host(
        id=document["_id"],
        name=document["name"],
        state=own.get("state", 0 if document.get("connectors") else None),
        output=own.get("output", ""),
        services={state: counts[state] for state in STATES},
        failing=failing[:MAX_FAILING_SHOWN],
        maintenance=any(alarm.get("maintenance") for alarm in active),
        enabled=facts.enabled,
        team=facts.team or "",
        parents=list(facts.parents),
        children=children,
        infos=dict(facts.infos),
    )


def _active_alarms(db: Store, names: Sequence[str], scope: Scope | None) -> dict[str, list[Document]]:
    """Map each host name to its non-OK alarms, the worst first."""
    wanted = restrict_to_scope(_ALARMS, _ACTIVE | {"component": {"$in": list(names)}}, scope)
    fields = ["entity_id", "component", "resource", "state", "output", "maintenance"]
    with store_errors("reading alarms"):
        documents = list(db[alarms.COLLECTION].find(wanted, fields, hint="by_component"))
    by_host: dict[str, list[Document]] = {}
    for alarm in sorted(documents, key=lambda document: (-WEIGHTS[document["state"]], document["entity_id"])):
        by_host.setdefault(alarm["component"], []).append(alarm)
    return by_host


def _count(db: Store, wanted: Condition, field: str, scope: Scope | None) -> Counter[str]:
    """Count the matching entities by each value of a field."""
    stages: list[Document] = [
        {"$match": restrict_to_scope(_HOSTS, wanted | PRESENT, scope)},
        {"$unwind": f"${field}"},
        {"$group": {"_id": f"${field}", "count": {"$sum": 1}}},
    ]
    with store_errors("counting entities"):
        return Counter({row["_id"]: row["count"] for row in db[entities.COLLECTION].aggregate(stages)})


def checks_of(db: Store, host: str, scope: Scope | None) -> list[tuple[Document, Document]]:
    """Return a host and its services, each with its active alarm or an empty dict. Raises StoreError.

    The host comes first, then the services from the worst to the best.
    """
    wanted = restrict_to_scope(_HOSTS, {"component": host, "type": {"$ne": "connector"}} | PRESENT, scope)
    with store_errors("reading entities"):
        documents = list(db[entities.COLLECTION].find(wanted, {"habit": False, "imported": False}))
    active = {alarm["entity_id"]: alarm for alarm in _active_alarms(db, [host], scope).get(host, [])}
    pairs = [(document, active.get(document["_id"], {})) for document in documents]
    return sorted(pairs, key=lambda x: (x[0]["type"] != "component", -WEIGHTS[x[1].get("state", 0)], x[0]["name"]))
