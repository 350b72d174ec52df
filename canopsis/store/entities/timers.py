"""Timers on entities. A periodic job uses them to publish an event when an entity changes or stops sending events.

Fields of an entity document:
    wake_at: When the job next examines the entity.
    changed: Its metadata changed, and the event for that is not published yet.
    announce: It stopped or resumed sending, and the event for that is not published yet.
    watch, watched_since: How often events are expected, and since when.
    heard: The time of the last recorded event. It is copied to ``silent_since`` when events become overdue.
    missed_at: When the job of a heartbeat last missed a run, while it is overdue.
    polled, habit: Whether a source may be a poller, and its longest recent pauses.
    watchdog_timeout: The seconds within which a source must repeat its Watchdog alert.
    stopped_watchdogs: For each Watchdog of a source that has stopped firing, its ``labels`` and since when.

The collection ``entity_timers`` holds one document, with the progress of the job itself.
"""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from math import inf

import msgspec
from pymongo import ASCENDING, ReturnDocument

from canopsis.core.alarms import silent_sources
from canopsis.core.alarms.labels import fingerprint_of, labels_by_name
from canopsis.core.alarms.silent_sources import WATCHDOG_LAG, WATCHDOG_LEAD, SilentSource
from canopsis.core.entities import watchdog_alert
from canopsis.core.entities.entity import connector_id
from canopsis.core.subject import names_in
from canopsis.store.entities import CHANGED, COLLECTION, DUE_NOW
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Delete, Document, Operation, Update, Upsert, Writes

PROGRESS, _JOB_ID = "entity_timers", "silence"

OUTAGE = 30.0
"""The site counts as having been down if the periodic job has not run for this many seconds (database time)."""


@dataclass(frozen=True, slots=True)
class SilenceJobProgress:
    """The progress of the periodic job that detects entities which have stopped sending events.

    Attributes:
        since: The Unix time since which Canopsis itself has run without an outage.
        rules: A hash of the rules being applied, which say how often each entity must send events.
        after: The id of the last entity that these rules were applied to, or None if all are done.
        heartbeats: The version of the configured heartbeat checks for which entities were last created.
    """

    since: float
    rules: str = ""
    after: str | None = None
    heartbeats: int = 0


def progress(db: Store, now: float, *, renew: bool) -> SilenceJobProgress:
    """Return the progress of the job that detects overdue events. Raises StoreError.

    With ``renew``, also record that the job is running.
    """
    is_unbroken = {"$gt": ["$beat", {"$subtract": ["$$NOW", OUTAGE * 1000]}]}
    change = [{"$set": {"since": {"$cond": [is_unbroken, {"$min": ["$since", now]}, now]}, "beat": "$$NOW"}}]
    with store_errors("reading the timers of entities"):
        if renew:
            document = db[PROGRESS].find_one_and_update({"_id": _JOB_ID}, change, return_document=ReturnDocument.AFTER)
        else:
            document = db[PROGRESS].find_one({"_id": _JOB_ID})
        if document is None:
            first = {"$setOnInsert": {"since": now}, "$currentDate": {"beat": True}}
            db[PROGRESS].update_one({"_id": _JOB_ID}, first, upsert=True)
    return msgspec.convert(document or {"since": now}, SilenceJobProgress)


def progress_update(fields: Document) -> Writes:
    """Return the write that saves the progress of the job that detects overdue events. Empty ``fields`` give none."""
    return {PROGRESS: [Upsert(_JOB_ID, {"$set": fields})]} if fields else {}


def has_rule_team(document: Document) -> bool:
    """Whether an entity has its team from a silence rule or a heartbeat."""
    is_pinned = "team" in document.get("pinned", ())
    return "rule_team" in document and document.get("team") == document["rule_team"] and not is_pinned


def find_due(db: Store, now: float, limit: int) -> list[Document]:
    """Return the entities whose timer is due, earliest first. Raises StoreError."""
    wanted = {"wake_at": {"$gt": 0, "$lte": now}}
    with store_errors("reading the timers of entities"):
        return list(db[COLLECTION].find(wanted, sort=[("wake_at", ASCENDING)], limit=limit))


def find_existing(db: Store, entity_ids: Sequence[str]) -> set[str]:
    """Return those of the ids that are stored. This reads only the index. Raises StoreError."""
    with store_errors("reading entities"):
        return {document["_id"] for document in db[COLLECTION].find({"_id": {"$in": list(entity_ids)}}, ["_id"])}


def page(db: Store, after: str, limit: int) -> list[Document]:
    """Return up to ``limit`` entities with an id greater than ``after``, in id order. Raises StoreError."""
    with store_errors("reading entities"):
        return list(db[COLLECTION].find({"_id": {"$gt": after}}, sort=[("_id", ASCENDING)], limit=limit))


def inheriting_entities(db: Store, hosts: Sequence[str]) -> list[Document]:
    """Return the id and connectors of the services and sources that inherit from these hosts. Raises StoreError."""
    names = {"$in": list(hosts)}
    wanted = {"$or": [{"component": names, "type": "resource"}, {"type": "connector", "name": names}]}
    with store_errors("reading entities"):
        return list(db[COLLECTION].find(wanted | {"deleted": {"$ne": True}}, ["connectors"]))


def sample_entities_of_source(db: Store, source_id: str, size: int) -> list[str]:
    """Return the ids of some hosts and services that a source has reported, chosen at random. Raises StoreError."""
    reported = {"connectors": source_id, "type": {"$ne": "connector"}}
    stages: list[Document] = [{"$match": reported}, {"$project": {"_id": True}}, {"$sample": {"size": size}}]
    with store_errors("reading entities"):
        return [document["_id"] for document in db[COLLECTION].aggregate(stages)]


def record_event(entity_ids: Collection[str], now: float, *, polled: bool = False) -> Update:
    """Return the write that sets these entities' last-seen time to ``now``, so that they are no longer overdue.

    ``polled`` means that they send regularly. A periodic job then examines them at once, to learn their usual interval.
    """
    is_silent = {"$gt": ["$silent_since", None]}
    fields: Document = {"heard": {"$max": ["$heard", now]}, "announce": {"$cond": [is_silent, True, "$announce"]}}
    fields |= {"wake_at": {"$cond": [is_silent, DUE_NOW, "$wake_at"]}}
    fields |= {"wake_at": DUE_NOW, "polled": True} if polled else {}
    return Update({"_id": {"$in": sorted(entity_ids)}}, [{"$set": fields}, {"$unset": "silent_since"}])


def expect_watchdog(source_id: str, key: str, timeout: float | None, now: float) -> Update:
    """Return the write that watches a source for its next Watchdog alert. Without a ``timeout``, the last one stays."""
    last_timeout = {"$ifNull": ["$watchdog_timeout", watchdog_alert.DEFAULT_TIMEOUT]}
    return _set_watchdog(source_id, {"watchdog_timeout": timeout or last_timeout, _stopped_field(key): "$$REMOVE"}, now)


def stop_expecting_watchdog(source_id: str, key: str, labels: Mapping[str, str], *, since: float, now: float) -> Update:
    stopped = {"$literal": {"since": since, "labels": [f"{name}={value}" for name, value in labels.items()]}}
    return _set_watchdog(source_id, {"watchdog_timeout": None, _stopped_field(key): stopped}, now)


def _stopped_field(key: str) -> str:
    return f"stopped_watchdogs.{fingerprint_of({'key': key})}"


def _set_watchdog(source_id: str, fields: Document, now: float) -> Update:
    # Changing ``heard`` voids the write of a periodic job that has read the old timeout.
    return Update({"_id": source_id}, [{"$set": fields | {"heard": {"$max": ["$heard", now]}, "wake_at": DUE_NOW}}])


class _StoppedWatchdog(msgspec.Struct):
    since: float
    labels: list[str]


class _WatchedSource(msgspec.Struct):
    heard: float | None = None
    silent_since: float | None = None
    watchdog_timeout: float | None = None
    stopped_watchdogs: dict[str, _StoppedWatchdog] = {}


def list_silent_sources(db: Store, now: float) -> list[SilentSource]:
    """Return the sources like Prometheus that are silent, or whose Watchdog has stopped. Raises StoreError."""
    ids = [re.compile(f"^{re.escape(connector_id(connector, ''))}") for connector in sorted(silent_sources.CONNECTORS)]
    with store_errors("reading sources"):
        documents = list(db[COLLECTION].find({"_id": {"$in": ids}}, list(_WatchedSource.__struct_fields__)))
    sources = []
    for document in documents:
        try:
            source = msgspec.convert(document, _WatchedSource)
        except msgspec.ValidationError:
            continue  # One damaged source must not stop the timers of all alarms.
        _, connector, name = names_in(document["_id"])
        heard = source.heard or now
        # The first alerts expire a little before the Watchdog, which by then has missed two of its repeats.
        if source.silent_since or heard + (source.watchdog_timeout or inf) / 2 < now:
            sources.append(SilentSource(connector, name or "", since=heard))
        for stopped in source.stopped_watchdogs.values():
            since, until = stopped.since - WATCHDOG_LEAD, stopped.since + WATCHDOG_LAG
            sources.append(SilentSource(connector, name or "", since, until, labels_by_name(stopped.labels)))
    return sources


def wake_entities(entity_ids: Sequence[str]) -> Update:
    """Return the write that schedules an immediate check of these entities."""
    return Update({"_id": {"$in": list(entity_ids)}}, {"$set": {"wake_at": DUE_NOW}})


def wake_all_services() -> Update:
    """Return the write that schedules an immediate check of every service."""
    return Update({"type": "resource", "wake_at": {"$ne": DUE_NOW}}, {"$set": {"wake_at": DUE_NOW}})


def wake_connector_entities(connector: str) -> Update:
    """Return the write that makes a periodic job check at once whether a source's entities have stopped sending."""
    return Update({"connectors": connector}, {"$set": {"wake_at": DUE_NOW}, "$inc": {"rev": 1}})


def deletion(entity_ids: Collection[str]) -> Update:
    """Return the write that marks entities as deleted. A periodic job later resolves their alarms and removes them."""
    return Update({"_id": {"$in": sorted(entity_ids)}}, {"$set": {"deleted": True} | CHANGED, "$inc": {"rev": 1}})


def removal_write(document: Document) -> Delete:
    """Return the write that removes an entity marked as deleted, unless a new event has restored it."""
    return Delete(document["_id"], {"deleted": True})


def updates_if_unchanged(changes: Iterable[tuple[Document, Document]]) -> list[Operation]:
    """Return the updates for (entity document, new fields) pairs. A field set to None is removed.

    An entity that has changed since it was read is not updated, so the periodic job examines it again.
    """
    groups: dict[bytes, tuple[Document, Document, list[str]]] = {}
    for document, fields in changes:
        seen = {name: document.get(name) for name in ("rev", "heard")}
        groups.setdefault(msgspec.json.encode([seen, fields]), (seen, fields, []))[2].append(document["_id"])
    return [Update({"_id": {"$in": ids}, **seen}, _change(fields)) for seen, fields, ids in groups.values()]


def _change(fields: Document) -> Document:
    kept = {name: value for name, value in fields.items() if value is not None}
    both = {"$set": kept, "$unset": dict.fromkeys(fields.keys() - kept.keys(), "")}
    return {operator: fields for operator, fields in both.items() if fields}


def announce_infos(db: Store) -> None:
    """Migration: flag entities so that their custom attributes are copied to their alarms. Raises StoreError."""
    _announce(db, {"infos": {"$exists": True}})


def announce_needs(db: Store) -> None:
    """Migration: mark services that depend on other hosts as changed. Raises StoreError.

    Their alarms then receive the names of those hosts, in the field ``needs``.
    """
    _announce(db, {"type": "resource", "parents.1": {"$exists": True}})


def _announce(db: Store, condition: Document) -> None:
    wanted = condition | {"changed": {"$exists": False}}
    with store_errors("marking entities"):
        ids = [document["_id"] for document in db[COLLECTION].find(wanted, ["_id"])]
        for start in range(0, len(ids), _BATCH_SIZE):
            db[COLLECTION].update_many({"_id": {"$in": ids[start : start + _BATCH_SIZE]}}, {"$set": CHANGED})


_BATCH_SIZE = 5000
