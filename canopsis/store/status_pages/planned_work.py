"""Finds the maintenance windows that concern the business services of a status page."""

from collections.abc import Sequence
from contextlib import suppress
from time import monotonic

from canopsis.core.facts import BUSINESS_SERVICES
from canopsis.core.maintenance.maintenance_window import DEFAULT_TYPE, KIND
from canopsis.core.maintenance.periods import TIME_FIELDS
from canopsis.core.status_pages.planned_work import SECONDS_AHEAD
from canopsis.store import entities, rules
from canopsis.store.maintenance import coverage
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import date_of

_TARGETS = ("hosts", "entities", "pattern")
_MAX_MEMBER_WINDOWS = 500
_PATTERN_SECONDS = 2.0

_PLANNED_WORK: Document = {
    "kind": KIND.name,
    "unusable": {"$exists": False},
    "rule.enabled": True,
    "rule.type": {"$in": [None, DEFAULT_TYPE]},
    "rule.excuses_downtime": {"$ne": False},
}


def windows_naming(db: Store, service_ids: Sequence[str], now: float) -> list[Document]:
    """Return the unfinished windows that name one of these business services. Raises StoreError."""
    wanted = {"ends": {"$gt": now}, "rule.business_services": {"$in": list(service_ids)}}
    return _read(db, wanted, [BUSINESS_SERVICES])


def windows_on_members(db: Store, service_ids: Sequence[str], now: float) -> list[Document]:
    """Return the coming windows whose hosts, entities or pattern cover a member of these. Raises StoreError.

    In each, ``business_services`` also lists those that contain a covered member.
    """
    wanted = {
        "ends": {"$gt": now},
        "rule.start": {"$not": {"$gte": date_of(now + SECONDS_AHEAD)}},
        "$or": [{f"rule.{name}": {"$exists": True}} for name in _TARGETS],
    }
    is_member: Document = {BUSINESS_SERVICES: {"$in": list(service_ids)}}
    covering, deadline = [], monotonic() + _PATTERN_SECONDS
    for window in _read(db, wanted, [*_TARGETS, BUSINESS_SERVICES], limit=_MAX_MEMBER_WINDOWS):
        hosts, entity_ids, pattern = window.pop("hosts", []), window.pop("entities", []), window.pop("pattern", {})
        with store_errors("reading what a window covers"):
            if pattern:
                # A slow pattern must not make the whole page unavailable.
                with suppress(TimeoutError):
                    entity_ids.extend(coverage.matching_entities(db, {"$and": [pattern, is_member]}, deadline))
            covered = {"$or": [{"component": {"$in": hosts}}, {"_id": {"$in": entity_ids}}]}
            affected = db[entities.COLLECTION].distinct(BUSINESS_SERVICES, is_member | covered | entities.PRESENT)
        if affected:
            covering.append(window | {BUSINESS_SERVICES: [*affected, *window.get(BUSINESS_SERVICES, ())]})
    return covering


def _read(db: Store, condition: Document, fields: Sequence[str], limit: int = 0) -> list[Document]:
    shown = ["updated", *(f"rule.{name}" for name in ("id", *TIME_FIELDS, *fields))]
    with store_errors("reading maintenance windows"):
        cursor = db[rules.COLLECTION].find(_PLANNED_WORK | condition, shown, sort=[("ends", 1)], limit=limit)
        return [document["rule"] | {"saved": document["updated"].timestamp()} for document in cursor]
