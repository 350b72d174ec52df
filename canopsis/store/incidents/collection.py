"""Stores major incidents. All functions that take the database raise StoreError."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Annotated

import msgspec
from pymongo import ASCENDING, IndexModel
from pymongo.errors import DuplicateKeyError

from canopsis.core.incidents.incident import IncidentPublication, MajorIncidentSummary, StoredIncident
from canopsis.core.parameters import flag, text, words
from canopsis.store.incidents import entries
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Listing, Page, Query, build_filter, fetch, scope_expression, search

COLLECTION = "incidents"

INDEXES = (
    IndexModel([("declared", ASCENDING), ("_id", ASCENDING)], name="by_declared"),
    IndexModel([("open", ASCENDING)], name="by_open"),
    IndexModel([("copy_at", ASCENDING)], name="by_copy_at"),
    # Without the type, all incidents that have no alarm would share one key.
    IndexModel(
        [("alarm_ids", ASCENDING)],
        name="one_open",
        unique=True,
        partialFilterExpression={"open": True, "alarm_ids": {"$type": "string"}},
    ),
)

_DETAILS = [name for name in StoredIncident.__struct_fields__ if name not in MajorIncidentSummary.__struct_fields__]


class MajorIncidentQuery(Query, frozen=True):
    """The filters of the list of major incidents."""

    LIST = Listing(
        COLLECTION,
        {"declared": "declared", "severity": "severity"},
        "-declared",
        without=_DETAILS,
        entity="entity_ids",
        personal=True,
    )

    open: Annotated[bool | None, flag("Whether it is still open.")] = None
    alarm_id: Annotated[str | None, text("The id of one of its alarms.", 64)] = None
    search: Annotated[str | None, words("Words in the title.")] = None


def listing(db: Store, query: MajorIncidentQuery, user: str) -> Page:
    conditions = [build_filter(open=query.open)]
    if query.alarm_id:
        conditions.append({"$or": [{"alarm_ids": query.alarm_id}, {"alarms.alarm_id": query.alarm_id}]})
    if query.search:
        conditions.append(search(query.search, ["title"]))
    # The usual scope filter is for a single entity. Here, one of many is enough.
    if (scope := query.paging.within) is not None:
        in_scope = {"$map": {"input": "$entity_ids", "in": scope_expression(scope, "$$this")}}
        conditions.append({"$or": [{"declared_by": user}, {"$expr": {"$anyElementTrue": [in_scope]}}]})
    return fetch(db, query.LIST, {"$and": conditions}, replace(query.paging, within=None))


def get(db: Store, incident_id: str) -> Document | None:
    with store_errors("reading a major incident"):
        return db[COLLECTION].find_one({"_id": incident_id})


def find_open(db: Store, alarm_ids: Collection[str]) -> StoredIncident | None:
    """Return the oldest open incident that one of these alarms is linked to."""
    with store_errors("reading major incidents"):
        document = db[COLLECTION].find_one(
            {"open": True, "alarm_ids": {"$in": list(alarm_ids)}}, sort=[("declared", 1)]
        )
    return None if document is None else msgspec.convert(document, StoredIncident)


def find_published(db: Store, publication: IncidentPublication) -> list[StoredIncident]:
    """Return the incidents that an incident on a status page reports."""
    with store_errors("reading major incidents"):
        documents = list(db[COLLECTION].find({"publications": {"$elemMatch": msgspec.to_builtins(publication)}}))
    return msgspec.convert(documents, list[StoredIncident])


def find_due_ids(db: Store, now: float) -> list[str]:
    """Return the incidents whose timeline is due to be brought up to date, the most overdue first."""
    with store_errors("reading major incidents"):
        return [
            document["_id"]
            for document in db[COLLECTION].find({"copy_at": {"$lte": now}}, ["_id"], sort=[("copy_at", 1)])
        ]


def add(db: Store, incident: StoredIncident) -> bool:
    """Store a new incident. Return False if another open incident has one of its alarms."""
    try:
        with store_errors("storing a major incident"):
            db[COLLECTION].insert_one(msgspec.to_builtins(incident))
    except DuplicateKeyError:
        return False
    return True


def set_fields(db: Store, incident_id: str, fields: Mapping[str, object]) -> bool:
    """Change some fields. Return False if that would reopen it, and another open incident has one of its alarms."""
    return _update(db, incident_id, {"$set": dict(fields)})


def add_to_lists(db: Store, incident_id: str, /, **items: Sequence[object]) -> bool:
    """Add items to the named lists, unless they are there. Return False if another open incident has such an alarm."""
    added = {name: {"$each": msgspec.to_builtins(entries)} for name, entries in items.items()}
    return _update(db, incident_id, {"$addToSet": added})


def remove_alarms(db: Store, incident_id: str, alarm_ids: list[str]) -> None:
    """Remove alarms, with all that was copied from them."""
    removed = {"$in": alarm_ids}
    _update(db, incident_id, {"$pull": {"alarm_ids": removed, "alarms": {"alarm_id": removed}}})
    with store_errors("changing a major incident"):
        db[entries.COLLECTION].delete_many({"incident": incident_id, "entry.alarm_id": removed})


def _update(db: Store, incident_id: str, change: Document) -> bool:
    change = change | {"$inc": {"rev": 1}, "$set": change.get("$set", {}) | {"copy_at": 0.0}}
    try:
        with store_errors("changing a major incident"):
            db[COLLECTION].update_one({"_id": incident_id}, change)
    except DuplicateKeyError:
        return False
    return True


def delete(db: Store, incident_id: str) -> None:
    with store_errors("deleting a major incident"):
        db[COLLECTION].delete_one({"_id": incident_id})
        db[entries.COLLECTION].delete_many({"incident": incident_id})


def find_ids_about(db: Store, entity_ids: list[str]) -> list[str]:
    """Return the incidents that are about some of these entities, and that no alarm of another entity is linked to."""
    with store_errors("reading major incidents"):
        incidents = msgspec.convert(
            list(db[COLLECTION].find({"entity_ids": {"$in": entity_ids}})), list[StoredIncident]
        )
    return [
        incident.id
        for incident in incidents
        if all(alarm.cause_id or alarm.entity_id in entity_ids for alarm in incident.alarms)
    ]
