"""Finds alarms by id, entity, cause or timer, and migrates the timers of earlier releases."""

import logging
import time
from collections.abc import Collection, Sequence
from contextlib import suppress

import msgspec
from pymongo import ASCENDING, DESCENDING

from canopsis.core import subject
from canopsis.core.alarms.alarm import Alarm, FailureClock, FlapHistory
from canopsis.store.alarms.collection import (
    ACKNOWLEDGED,
    BATCH_SIZE,
    COLLECTION,
    WITHOUT_LARGE_FIELDS,
)
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.decoding import Attempt, decode_each, skip_nothing
from canopsis.store.mongo.operations import Document

_LOG = logging.getLogger(__name__)


def open_alarms(db: Store, entity_ids: Sequence[str]) -> dict[str, Alarm]:
    """Return the open alarm of each entity that has one, by entity id. Raises StoreError."""
    with store_errors("reading alarms"):
        documents = list(db[COLLECTION].find({"entity_id": {"$in": list(entity_ids)}, "open": True}))
    return {document["entity_id"]: msgspec.convert(document, Alarm) for document in documents}


def open_alarm_ids(db: Store, entity_ids: Sequence[str]) -> list[str]:
    """Return the ids of these entities' open alarms. Raises StoreError."""
    with store_errors("reading alarms"):
        cursor = db[COLLECTION].find({"entity_id": {"$in": list(entity_ids)}, "open": True}, ["_id"])
        return [document["_id"] for document in cursor]


def by_ids(db: Store, alarm_ids: Sequence[str], attempt: Attempt = skip_nothing) -> list[Alarm]:
    """Return the alarms with these ids, open or resolved. Unknown ids are skipped. Raises StoreError."""
    with store_errors("reading alarms"):
        documents = list(db[COLLECTION].find({"_id": {"$in": list(alarm_ids)}}))
    return _decode_valid(documents, attempt)


def followers_of(db: Store, cause_id: str) -> list[tuple[str, str]]:
    """Return (id, entity id) of each open or resolved alarm grouped under a cause, oldest first. Raises StoreError."""
    with store_errors("reading alarms"):
        documents = list(db[COLLECTION].find({"cause.alarm_id": cause_id}, ["entity_id", "created"]))
    return [
        (alarm["_id"], alarm["entity_id"]) for alarm in sorted(documents, key=lambda x: (x["created"], x["entity_id"]))
    ]


def summaries_by_ids(db: Store, alarm_ids: Sequence[str]) -> list[Alarm]:
    """Return the alarms with these ids, without their history, output texts and custom attributes.

    Raises StoreError.
    """
    with store_errors("reading alarms"):
        documents = list(db[COLLECTION].find({"_id": {"$in": list(alarm_ids)}}, WITHOUT_LARGE_FIELDS))
    return [msgspec.convert(document, Alarm) for document in documents]


def latest(db: Store, entity_ids: Sequence[str], count: int = 5) -> list[Alarm]:
    """Return the last ``count`` alarms of each entity, open or resolved, the newest first. Raises StoreError."""
    documents: list[Document] = []
    with store_errors("reading alarms"):
        for entity in entity_ids:
            documents += db[COLLECTION].find({"entity_id": entity}, sort=[("created", DESCENDING)], limit=count)
    return [msgspec.convert(document, Alarm) for document in documents]


def find_due(
    db: Store, now: float, limit: int = 1000, but: Collection[tuple[str, float]] = (), attempt: Attempt | None = None
) -> list[Alarm]:
    """Return the alarms whose timer is due at ``now``, earliest first, without large fields such as the history.

    ``but`` lists (id, ``wake_at``) pairs to skip, which still count towards ``limit``. A document that is not a valid
    alarm is logged and skipped. Raises StoreError.
    """
    with store_errors("reading alarms"):
        due = db[COLLECTION].find({"wake_at": {"$gt": 0, "$lte": now}}, ["wake_at"], sort=_BY_WAKE_AT, limit=limit)
        ids = [alarm["_id"] for alarm in due if (alarm["_id"], alarm["wake_at"]) not in but]
        documents = (
            list(db[COLLECTION].find({"_id": {"$in": ids}}, WITHOUT_LARGE_FIELDS, sort=_BY_WAKE_AT)) if ids else []
        )
    return _decode_valid(documents, attempt)


_BY_WAKE_AT = [("wake_at", ASCENDING)]


def last_swings(db: Store, entity_ids: Sequence[str]) -> dict[str, FlapHistory]:
    """Return the flapping history of each entity's newest alarm, if it has one. Raises StoreError."""
    return msgspec.convert(_read_from_newest(db, entity_ids, "swings"), dict[str, FlapHistory])


def last_failure_clocks(db: Store, entity_ids: Sequence[str]) -> dict[str, list[FailureClock]]:
    """Return the failures that each entity's newest alarm counted for a delay rule. Raises StoreError."""
    return msgspec.convert(_read_from_newest(db, entity_ids, "failure_clocks"), dict[str, list[FailureClock]])


def last_ok_times(db: Store, entity_ids: Sequence[str]) -> dict[str, float]:
    """Return the ``last_ok`` time of each entity's newest alarm, omitting alarms without one. Raises StoreError."""
    return _read_times_from_newest(db, entity_ids, "last_ok")


def last_expiry_times(db: Store, entity_ids: Sequence[str]) -> dict[str, float]:
    """Return the ``expired_at`` time of each entity's newest alarm, omitting alarms without one. Raises StoreError."""
    return _read_times_from_newest(db, entity_ids, "expired_at")


def _read_times_from_newest(db: Store, entity_ids: Sequence[str], field: str) -> dict[str, float]:
    stored = _read_from_newest(db, entity_ids, field)
    # A damaged time must not keep the next alarm from opening.
    return {entity_id: time for entity_id, time in stored.items() if isinstance(time, int | float)}


def _read_from_newest(db: Store, entity_ids: Sequence[str], field: str) -> Document:
    stages: list[Document] = [
        {"$match": {"entity_id": {"$in": list(entity_ids)}}},
        {"$sort": {"entity_id": DESCENDING, "created": DESCENDING}},
        {"$group": {"_id": "$entity_id", field: {"$first": f"${field}"}}},
    ]
    with store_errors("reading alarms"):
        rows = list(db[COLLECTION].aggregate(stages))
    return {row["_id"]: row[field] for row in rows if row.get(field)}


def open_with_fields(db: Store, alarm_ids: Collection[str] | None, fields: Collection[str]) -> list[Document]:
    """Return the open alarms with these ids (None: all), with only the given ``fields``. Raises StoreError."""
    shown = {"open", *(name for name in fields if name in Alarm.__struct_fields__)}
    # Filter by ``_id`` only: with ``open``, the planner may scan an index of all open alarms.
    wanted = {"open": True} if alarm_ids is None else {"_id": {"$in": list(alarm_ids)}}
    with store_errors("reading alarms"):
        return [
            document
            for document in db[COLLECTION].find(wanted, sorted(shown), batch_size=BATCH_SIZE)
            if document["open"]
        ]


def open_in_order(db: Store, alarm_ids: Sequence[str], fields: Collection[str]) -> list[Alarm]:
    """Return the open alarms with these ids, in that order. Only ``fields`` are read. Raises StoreError."""
    by_id = {alarm.id: alarm for alarm in _decode_valid(open_with_fields(db, alarm_ids, fields), None)}
    return [by_id[alarm_id] for alarm_id in alarm_ids if alarm_id in by_id]


def first_followers(db: Store, alarm_id: str, most: int) -> list[Document]:
    """Return the entity names and state of up to ``most`` open alarms grouped under a cause. Raises StoreError."""
    shown = {
        "_id": False,
        **dict.fromkeys((*subject.ENTITY_NAMES, "state", "business_service.name", "business_service.is_budget"), True),
    }
    with store_errors("reading alarms"):
        cursor = db[COLLECTION].find({"cause.alarm_id": alarm_id, "open": True}, shown, limit=most, hint="by_cause")
        return sorted(cursor, key=lambda alarm: (alarm["component"], alarm.get("resource") or ""))


def open_followers(db: Store, cause_id: str) -> list[Alarm]:
    """Return the open alarms grouped under a cause, without their history. Raises StoreError."""
    return _read_undamaged(db, {"cause.alarm_id": cause_id, "open": True}, hint="by_cause")


def acknowledged_pods(db: Store, resolved_since: float) -> list[Alarm]:
    """Return the acknowledged alarms about pods that are open, or were resolved lately. Raises StoreError."""
    is_recent = [{"resolved": None}, {"resolved": {"$gte": resolved_since}}]
    wanted = {**ACKNOWLEDGED, "$or": is_recent, "alert_labels": {"$regex": "^pod="}}
    return _read_undamaged(db, wanted, hint="acknowledged")


def with_recovered_alerts(db: Store, since: float) -> list[Alarm]:
    """Return the alarms that remember an alert which has ended since a time. Raises StoreError."""
    has_recovery = {"recovered_alerts.ends": {"$gte": since}}
    resolved = {"open": False, "resolved": {"$gte": since}}
    return [*_read_undamaged(db, {"open": True} | has_recovery), *_read_undamaged(db, resolved | has_recovery)]


def _read_undamaged(db: Store, wanted: Document, hint: str | None = None) -> list[Alarm]:
    """Read alarms without their history. A damaged one must not block the work on the others."""
    with store_errors("reading alarms"):
        documents = list(db[COLLECTION].find(wanted, {"steps": False}, hint=hint))
    readable = []
    for document in documents:
        with suppress(msgspec.ValidationError):
            readable.append(msgspec.convert(document, Alarm))
    return readable


def with_timers(db: Store, limit: int = 1000, attempt: Attempt | None = None) -> list[Alarm]:
    """Return the open alarms whose timers may need recomputing, because the configured delays may have changed.

    Raises StoreError.
    """
    with store_errors("reading alarms"):
        timed: Document = {"open": True, "wake_at": {"$gt": 0}}
        documents = list(db[COLLECTION].find(timed, WITHOUT_LARGE_FIELDS).limit(limit))
    return _decode_valid(documents, attempt)


def set_wake_at(db: Store) -> None:
    """Migration: give open alarms that are OK or cancelled the timer (``wake_at``) that will resolve them.

    The timer is due at once, and the engine reschedules it if that is too early. Safe to run again. Raises StoreError.
    """
    with store_errors("timing alarms"):
        old: Document = {"open": True, "wake_at": None, "$or": [{"state": 0}, {"cancel": {"$ne": None}}]}
        db[COLLECTION].update_many(old, [{"$set": {"wake_at": "$updated"}}])


def expire_renamed(db: Store) -> None:
    """Migration: make open alarms from Alertmanager, Grafana and Azure expire in a day. It is safe to run again.

    Alerts from these tools may now map to other entity names, so the old alarm would never receive its recovery. If the
    name is unchanged, the tool's next event keeps the alarm open. Raises StoreError.
    """
    ends = time.time() + _RENAMED_END_IN
    alert = {"fingerprint": "", "state": "$state", "output": "$output", "ends": ends}
    # Keep an existing timer: when it fires, the engine computes the next one from ``alerts``.
    changed = {"alerts": [alert], "wake_at": {"$ifNull": ["$wake_at", ends]}, "rev": {"$add": ["$rev", 1]}}
    old = {"open": True, "state": {"$gt": 0}, "alerts": {"$exists": False}}
    with store_errors("timing alarms"):
        db[COLLECTION].update_many(old | {"connector": {"$in": _RENAMED_CONNECTORS}}, [{"$set": changed}])


_RENAMED_CONNECTORS = ("alertmanager", "grafana", "azure")
_RENAMED_END_IN = 86_400.0
"""In seconds. By default, Alertmanager repeats a firing alert every four hours."""


def _decode_valid(documents: Sequence[Document], attempt: Attempt | None) -> list[Alarm]:
    if attempt is None:
        return [alarm for alarm in map(_decode_or_skip, documents) if alarm is not None]
    return list(decode_each("alarm", documents, lambda document: msgspec.convert(document, Alarm), attempt).values())


def _decode_or_skip(document: Document) -> Alarm | None:
    try:
        return msgspec.convert(document, Alarm)
    except msgspec.ValidationError as error:
        _LOG.error("the alarm %s is skipped because it cannot be read: %s", document.get("_id"), error)
        return None
