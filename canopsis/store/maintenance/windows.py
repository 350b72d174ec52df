"""Lists maintenance windows by time and access scope. Ended ones accumulate, so reads use the index on ``ends``."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Annotated, NamedTuple, cast, get_args

import bson

from canopsis.core.entities.entity import BUSINESS_SERVICES_HOST
from canopsis.core.entities.scope import Scope
from canopsis.core.maintenance.maintenance_window import DEFAULT_TYPE, KIND, WindowType
from canopsis.core.maintenance.periods import TIME_FIELDS, schedule_of
from canopsis.core.parameters import Parameter, choice, flag, words
from canopsis.core.schedules.schedule import Period
from canopsis.core.subject import names_in
from canopsis.store import rules
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.pages import Condition
from canopsis.store.mongo.query import (
    Listing,
    Page,
    Query,
    SizeCheck,
    allow_any_size,
    build_filter,
    date_of,
    scope_expression,
    search,
)

_LIST = Listing(
    rules.COLLECTION,
    {"ends": "ends", "start": "rule.start", "id": "id", "priority": "rule.priority", "updated": "updated"},
    "-ends",
    indexed=("ends",),
    note="Default: the last to end first, or by start if `when` leaves out the ended ones. Only ends is fast for "
    "any number of ended ones.",
)
_SEARCHED = (
    "id",
    "rule.description",
    "rule.reason",
    "rule.requested_by",
    "rule.hosts",
    "rule.entities",
    "rule.business_services",
)
_USABLE_WINDOWS: Condition = {"kind": KIND.name, "unusable": {"$exists": False}}


class TimeFilter(NamedTuple):
    """A time filter for maintenance windows (active, upcoming, ended or current), relative to ``now``."""

    name: str
    now: float


def _when(description: str) -> Parameter:
    names = choice(description, ("active", "upcoming", "ended", "current"))
    return replace(names, read=lambda value, now: TimeFilter(names.read(value, now), now))


class WindowQuery(Query, frozen=True):
    """Filters for the list of maintenance windows."""

    LIST = _LIST

    when: Annotated[TimeFilter | None, _when("Only these windows; current ones have not ended.")] = None
    type: Annotated[str | None, choice("Only windows of this type.", get_args(WindowType))] = None
    enabled: Annotated[bool | None, flag("Only windows that are, or are not, enabled.")] = None
    search: Annotated[str, words("Words to find in the id, the texts, the hosts or the entities.")] = ""


def listing(db: Store, query: WindowQuery) -> Page:
    """Return a page of maintenance windows. Raises InputError, StoreError."""
    types = {"$in": [query.type, None]} if query.type == DEFAULT_TYPE else query.type
    parts = [
        {"kind": KIND.name} | build_filter(**{"rule.enabled": query.enabled, "rule.type": types}),
        search(query.search, _SEARCHED),
        _in_scope(query.paging.within),
        {} if query.when is None else _at(db, query.when),
    ]
    is_current = query.when is not None and query.when.name != "ended"
    listed = replace(_LIST, default_sort="start") if is_current else _LIST
    return rules.page_of(db, listed, {"$and": parts}, replace(query.paging, within=None))


def _at(db: Store, when: TimeFilter) -> Condition:
    current: Condition = {"ends": {"$gt": when.now}}
    if when.name in ("current", "ended"):
        return current if when.name == "current" else {"ends": {"$lte": when.now}}
    is_active = when.name == "active"
    recurs: Condition = {"rule.rrule": {"$exists": True}}
    following = (
        (window["id"], schedule_of(window).next(when.now)) for window in _read(db, current | recurs, TIME_FIELDS)
    )
    recurring = [name for name, period in following if period and (period.start <= when.now) == is_active]
    once = {"rule.rrule": None, "rule.start": {"$lte" if is_active else "$gt": date_of(when.now)}}
    return current | {"rule.enabled": True, "$or": [once, {"id": {"$in": recurring}}]}


def find_overlapping(db: Store, since: float, until: float, scope: Scope | None) -> list[Document]:
    """Return the schedule and description of each maintenance window that may overlap a range. Raises StoreError."""
    return _read(db, _overlap_filter(since, until) | _in_scope(scope), (*TIME_FIELDS, "type", "reason", "description"))


class WindowVersion(NamedTuple):
    """A version of a maintenance window, and the period during which that version was in force."""

    window: Document
    in_force: Period


def covering_versions(db: Store, entity_id: str, business_services: Sequence[str], span: Period) -> list[WindowVersion]:
    """Return the past and present versions of the maintenance windows that may have covered an entity in ``span``.

    Each has its schedule. A window that names the entity, its host or one of its ``business_services`` is marked
    ``listed``. Any other has a ``pattern``, which the caller must test against the entity. Raises StoreError.
    """
    kind, host, service = names_in(entity_id)
    listed: list[Condition] = [{"rule.entities": entity_id}]
    listed += [] if kind == "connector" else [{"rule.hosts": host}]
    listed += [{"rule.business_services": service}] if service and host == BUSINESS_SERVICES_HOST else []
    listed += [{"rule.business_services": {"$in": list(business_services)}, "rule.with_members": {"$ne": False}}]
    matching = {"$nor": listed, "rule.pattern": {"$exists": True}}
    return [
        *_versions(db, _overlap_filter(*span) | {"$or": listed}, (), {"listed": True}),
        *_versions(db, _overlap_filter(*span) | matching, ("pattern",), {}),
    ]


def all_versions(db: Store, span: Period) -> list[WindowVersion]:
    """Return the past and present versions of all windows that may overlap ``span``, complete. Raises StoreError."""
    return _read_versions(db, _overlap_filter(*span), ["rule"], {})


def _versions(db: Store, condition: Condition, fields: Sequence[str], extra: Document) -> list[WindowVersion]:
    paths = [f"rule.{name}" for name in (*TIME_FIELDS, "excuses_downtime", *fields)]
    return _read_versions(db, condition, paths, extra)


def _read_versions(db: Store, condition: Condition, paths: Sequence[str], extra: Document) -> list[WindowVersion]:
    shown = ["created", "since", "ends", *paths]
    with store_errors("reading maintenance windows"):
        documents = [
            x for name in (rules.COLLECTION, rules.PAST) for x in db[name].find(_USABLE_WINDOWS | condition, shown)
        ]
    return [
        WindowVersion(
            document["rule"] | extra,
            Period((document.get("since") or document["created"]).timestamp(), document["ends"]),
        )
        for document in documents
    ]


def windows_version(db: Store) -> int:
    """Return a number that changes whenever a maintenance window does. Raises StoreError."""
    with store_errors("reading maintenance windows"):
        document = db[rules.VERSIONS].find_one({"_id": KIND.name})
    return int(document["version"]) if document else 0


def current(db: Store, now: float, scope: Scope | None, weigh: SizeCheck = allow_any_size) -> list[Document]:
    """Return the maintenance windows that have not ended, with all fields, sorted by id. Raises StoreError."""
    wanted = _USABLE_WINDOWS | {"ends": {"$gt": now}} | _in_scope(scope)
    documents: list[Document] = []
    with store_errors("reading maintenance windows"):
        for batch in db[rules.COLLECTION].find_raw_batches(wanted, ["id", "rule", "rev", "updated"]):
            weigh(len(batch))
            documents += bson.decode_all(cast(bytes, batch), db.codec_options)
    documents.sort(key=lambda document: document["id"])
    return [document["rule"] | {"rev": document["rev"], "updated": document["updated"]} for document in documents]


def current_ids(db: Store, now: float, expression: str) -> list[str]:
    """Return the ids of the enabled, unfinished windows whose id matches a regular expression. Raises StoreError."""
    wanted = {"ends": {"$gt": now}, "rule.enabled": True, "rule.id": {"$regex": expression}}
    return [window["id"] for window in _read(db, wanted, ())]


def _overlap_filter(since: float, until: float) -> Condition:
    return {"ends": {"$gt": since}, "rule.start": {"$not": {"$gte": date_of(until)}}, "rule.enabled": True}


def _read(db: Store, condition: Condition, fields: Sequence[str]) -> list[Document]:
    with store_errors("reading maintenance windows"):
        cursor = db[rules.COLLECTION].find(_USABLE_WINDOWS | condition, [f"rule.{name}" for name in ("id", *fields)])
        return [document["rule"] for document in cursor]


def _in_scope(scope: Scope | None) -> Condition:
    """Return the filter for windows whose targets are all in ``scope``. It mirrors ``reach.is_within_scope``."""
    if scope is None:
        return {}
    name: object = "$$this"
    for sign, code in (("%", "%25"), ("/", "%2F")):
        name = {"$replaceAll": {"input": name, "find": sign, "replacement": code}}
    hosts = {"$map": {"input": {"$ifNull": ["$rule.hosts", []]}, "in": {"$concat": ["component:", name]}}}
    ids = {"$concatArrays": [hosts, {"$ifNull": ["$rule.entities", []]}]}
    inside = {"$map": {"input": ids, "in": scope_expression(scope, "$$this")}}
    only_lists = {"rule.pattern": {"$in": [None, {}]}, "rule.business_services": {"$in": [None, []]}}
    return only_lists | {"$expr": {"$allElementsTrue": [inside]}}
