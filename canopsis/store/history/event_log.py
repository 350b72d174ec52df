"""The event log, which keeps every event for a limited time in compressed batches called segments."""

from bisect import bisect_left
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from math import inf
from typing import NamedTuple

import msgspec
from pymongo import ASCENDING, DESCENDING, IndexModel

from canopsis.core.alarms.late_checks import AlertKey, alert_key
from canopsis.core.batches import chunks
from canopsis.core.decoding.envelope import Decision
from canopsis.core.event_types.check import Check
from canopsis.core.events.duplicates import Content, content_of, ids_of
from canopsis.core.events.event import Event, to_document
from canopsis.core.events.timestamps import time_in
from canopsis.store.history import segments
from canopsis.store.history.segments import Head, RawGroup
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document, Insert, Operation, Upsert

COLLECTION = "event_log"
PROGRESS = "event_log_progress"
HOURLY, MERGED = "hourly", "merged"
"""The two background jobs on the log: copying metrics to hourly documents, and merging small segments."""

INDEXES = (
    IndexModel([("ids", ASCENDING)], name="by_id"),
    IndexModel([("entities", ASCENDING), ("_id", DESCENDING)], name="by_entity"),
)
"""The keys of both indexes begin with the hour, so new entries are appended at the end of the index."""

_HOURS_PER_QUERY = 500
_ENTITIES_PER_QUERY = 100
"""The batch sizes keep a query with this many keys far below MongoDB's 16 MB message limit."""

_MAX_COMBINED_KEYS = 10_000
"""Entities are looked up together only if they have at most this many index keys in all."""

_SEARCH_DEPTHS = (3, 100)
"""How many of an entity's newest segments to search for its last check: first a few, then more if needed."""

_CLOCK_SKEW = 60.0
"""Seconds by which the time of a check may be ahead of the clock of the worker that stores it."""

EventRef = tuple[str, float]
"""An event's id and timestamp."""


def inserts(events: Sequence[Event], trail: Mapping[str, Sequence[Decision]], received: float) -> list[Insert]:
    """Return the inserts that log a batch of events, in the same transaction as the batch's alarm changes."""
    return [Insert(document, guarded=True) for document in segments.pack(events, trail, received)]


def events_with_ids(db: Store, refs: Collection[EventRef]) -> dict[str, Sequence[Event]]:
    """Return the events that have or reused each id in the hour of its timestamp, oldest first. Raises StoreError."""
    wanted: dict[str, Sequence[Event]] = {event_id: () for event_id, _ in refs}
    uses: dict[str, list[Event]] = {}
    for segment in _with_ids(db, _keys(refs)):
        for event in (event for group in segments.groups(segment) for event in group.events):
            for event_id in wanted.keys() & ids_of(event):
                uses.setdefault(event_id, []).append(event)
    wanted.update(uses)
    return wanted


def contents(db: Store, named: Iterable[EventRef]) -> dict[str, Content]:
    """Return the content of the logged events with these ids and timestamps, by event id. Raises StoreError."""
    logged = events_with_ids(db, list(named))
    return {name: content_of(event) for name, events in logged.items() for event in events if event.event_id == name}


def outcomes(db: Store, event_ids: Sequence[str], timestamp: float) -> dict[str, str]:
    """Return the logged outcome of each of these user actions, by event id. Raises StoreError."""
    wanted = dict.fromkeys(event_ids, timestamp)
    heads = (head for segment in _with_ids(db, _keys(wanted.items())) for head in segments.heads(segment))
    return {head.event_id: head.outcome for head in heads if head.event_id in wanted}


def trails(db: Store, entity_id: str, named: Iterable[EventRef]) -> dict[str, list[Decision]]:
    """Return the decisions that the engines logged for these events of an entity, by event id. Raises StoreError."""
    wanted = dict(named)
    needle = segments.needle("entity_id", entity_id)
    return {
        event.event_id: group.trail.get(event.event_id, [])
        for segment in _with_ids(db, _keys(wanted.items()))
        for group in segments.raw_groups(segment)
        for event in segments.events(group, needle)
        if event.event_id in wanted
    }


def _keys(refs: Iterable[EventRef]) -> set[int]:
    """Return the event log's index keys for (event id, timestamp) pairs. The same id may occur in several pairs."""
    return {key for event_id, timestamp in refs for key in segments.id_keys(event_id, timestamp)}


def _with_ids(db: Store, keys: Collection[int]) -> Iterator[Document]:
    with store_errors("reading events"):
        # Force this index and sort here: with a sort in the query, the planner would scan all segments.
        cursor = db[COLLECTION].find({"ids": {"$in": list(keys)}}, {"_id": 1}, hint="by_id")
        there = sorted(row["_id"] for row in cursor)
        if there:
            yield from db[COLLECTION].find({"_id": {"$in": there}}, {"z": 1}, batch_size=50).sort("_id", ASCENDING)


def count(db: Store, since: int, until: int) -> int:
    """Count the events in the event log documents whose id is in [since, until). Raises StoreError."""
    condition: Document = {"_id": {"$gte": since, "$lt": until}}
    with store_errors("counting events"):
        rows = list(db[COLLECTION].aggregate([{"$match": condition}, {"$group": {"_id": None, "n": {"$sum": "$n"}}}]))
    return int(rows[0]["n"]) if rows else 0


def remove_entities(db: Store, entity_ids: Collection[str], since: float) -> int:
    """Delete the events of these entities that arrived after ``since``, and return their number. Raises StoreError."""
    removed = 0
    with store_errors("deleting events"):
        for segment in db[COLLECTION].find({"_id": {"$gte": segments.position(since - _CLOCK_SKEW)}}, batch_size=50):
            if not any(head.entity_id in entity_ids for head in segments.heads(segment)):
                continue
            rest = segments.without_entities(segment, entity_ids)
            # ``n`` differs if the upkeep has merged the segment meanwhile. The caller repeats until nothing is found.
            unchanged = {"_id": segment["_id"], "n": segment["n"]}
            if rest is None:
                db[COLLECTION].delete_one(unchanged)
            else:
                db[COLLECTION].replace_one(unchanged, rest)
            removed += segment["n"] - (rest["n"] if rest else 0)
    return removed


class Progress(NamedTuple):
    """A background job's position in the event log.

    Attributes:
        segment: The id of the last log document that is fully processed.
        part: How many of its write batches the job has completed for the next documents, so that it can resume there.
    """

    segment: int = 0
    part: int = 0


def note(work: str, progress: Progress) -> Operation:
    """Return the write that saves a background job's progress. Apply it after the job's own writes."""
    return Upsert(work, {"$set": progress._asdict()})


def progress(db: Store, work: str) -> Progress:
    """Return how far a background job has processed the event log. Raises StoreError.

    ``work`` is ``HOURLY`` (copying metrics to hourly documents) or ``MERGED`` (merging small log documents).
    """
    with store_errors("reading the event log"):
        document = db[PROGRESS].find_one({"_id": work})
    return Progress(document["segment"], document["part"]) if document else Progress()


def entity_values_after(db: Store, entity_id: str, since: float, until: float, done: int) -> Iterator[Document]:
    """Yield the event log documents that may hold an entity's metric values in a time range. Raises StoreError.

    Only documents with an id above ``done`` are read, and only their metric values.
    """
    wanted = hours(db, since, until)
    with store_errors("reading metrics"):
        for begin in range(0, len(wanted), _HOURS_PER_QUERY):
            keys = entity_keys(entity_id, wanted[begin : begin + _HOURS_PER_QUERY])
            yield from db[COLLECTION].find({"entities": {"$in": keys}, "_id": {"$gt": done}}, {"v": 1})


def segments_after(db: Store, done: int, before: int, most: int) -> list[Document]:
    """Return up to ``most`` event log documents with an id between ``done`` and ``before``. Raises StoreError."""
    with store_errors("reading the event log"):
        return list(db[COLLECTION].find({"_id": {"$gt": done, "$lt": before}}).sort("_id", ASCENDING).limit(most))


def values_after(db: Store, done: int, before: int, most: int) -> list[Document]:
    """Return up to ``most`` event log documents with ``done < id < before``. Raises StoreError.

    Only their metric values and their number of events are read.
    """
    condition: Document = {"_id": {"$gt": done, "$lt": before}}
    with store_errors("reading metrics"):
        return list(db[COLLECTION].find(condition, {"v": 1, "n": 1}).sort("_id", ASCENDING).limit(most))


def get(db: Store, event_id: str) -> Document | None:
    """Return an event by its id. Unless the id contains a time, all hours are searched. Raises StoreError."""
    inside = time_in(event_id)
    if inside is not None:
        return _get(db, event_id, [segments.hour_of(inside)])
    left = hours(db)[::-1]
    while left := without_gap(db, left):
        event = _get(db, event_id, left[:_HOURS_PER_QUERY])
        if event is not None:
            return event
        left = left[_HOURS_PER_QUERY:]
    return None


def _get(db: Store, event_id: str, hours: Iterable[int]) -> Document | None:
    needle = segments.needle("event_id", event_id)
    for segment in _with_ids(db, {segments.id_key(hour, event_id) for hour in hours}):
        for group in segments.raw_groups(segment):
            for event in segments.events(group, needle):
                if event.event_id == event_id:
                    return show_event(event, group)
    return None


def hours(db: Store, since: float = 0.0, until: float = inf) -> range:
    """Return the hours (since the epoch) in a time range, clipped to the span of the log. Raises StoreError."""
    with store_errors("reading events"):
        ends = [
            db[COLLECTION].find_one({}, {"entities": 1}, sort=[("entities", way)]) for way in (ASCENDING, DESCENDING)
        ]
    if ends[0] is None or ends[1] is None:
        return range(0)
    first, last = segments.hour_in(min(ends[0]["entities"])), segments.hour_in(max(ends[1]["entities"]))
    return range(max(first, segments.hour_of(since)), min(last, segments.hour_of(until)) + 1)


def without_gap(db: Store, hours: range) -> range:
    """Skip the leading hours of an ascending or descending range in which the log has no events.

    It uses a binary search, so a gap of years costs a few queries instead of one per hour. Raises StoreError.
    """

    def has_any(count: int) -> bool:
        part = hours[:count]
        within = {"$gte": segments.first_key(min(part)), "$lt": segments.first_key(max(part) + 1)}
        return db[COLLECTION].find_one({"entities": {"$elemMatch": within}}, {"_id": 1}) is not None

    if not hours:
        return hours
    with store_errors("reading events"):
        if has_any(1):
            return hours
        first = bisect_left(range(1, len(hours) + 1), True, key=has_any)
    return hours[first:]


def show_event(event: Event, group: RawGroup) -> Document:
    """Return an event as the API shows it, with its arrival time and the decisions that the engines made about it."""
    document = to_document(event)
    document["received"] = datetime.fromtimestamp(group.received, UTC)
    trail = group.trail.get(event.event_id)
    if trail:
        document["trail"] = msgspec.to_builtins(trail)
    return document


class CheckResult(NamedTuple):
    """The time and state of a check result, whether that state is soft or hard."""

    timestamp: float
    state: int
    alert_fingerprint: str = ""
    alert_starts: float | None = None


def newest_checks(db: Store, since: Mapping[str, float], now: float) -> dict[str, float]:
    """Return the time of each entity's newest check result, ignoring any later than ``now``. Raises StoreError.

    ``since`` maps each entity to the time of a known check. Earlier hours are not searched.
    """
    return {entity: check.timestamp for entity, check in _newest_results(db, since, now, first_segment=0).items()}


def recent_check_results(db: Store, since: Mapping[str, float], now: float) -> dict[str, CheckResult]:
    """Return the newest check result of each entity in ``since``, which maps it to the time to search from.

    An entity's result can be older than that time. To keep repeated calls cheap, nothing that was logged before the
    earliest time in ``since`` is read. Raises StoreError.
    """
    earliest = min(since.values(), default=now)
    return _newest_results(db, since, now, first_segment=segments.position(earliest - _CLOCK_SKEW))


def latest_check_results(db: Store, since: Mapping[str, float], now: float, depth: int) -> dict[str, list[CheckResult]]:
    """Return the check results in each entity's last ``depth`` segments, oldest first. Raises StoreError.

    ``since`` maps each entity to the time to search from. Late checks are left out.
    """
    first_segment = segments.position(min(since.values(), default=now) - _CLOCK_SKEW)
    results: dict[str, list[CheckResult]] = {}
    for segment in _newest_of(db, since, now, depth=depth, first_segment=first_segment):
        for head in segments.heads(segment):
            if head.event_type == "check" and head.entity_id in since and head.timestamp <= now and not head.late:
                result = CheckResult(head.timestamp, head.state, head.alert_fingerprint, head.alert_starts)
                results.setdefault(head.entity_id, []).append(result)
    return {entity: sorted(checks, key=lambda check: check.timestamp) for entity, checks in results.items()}


def first_check_time(db: Store, entity_id: str, states: Collection[int], *, since: float, until: float) -> float | None:
    """Return the time of an entity's first check in one of ``states`` between two times. Raises StoreError."""
    keys = entity_keys(entity_id, range(segments.hour_of(since), segments.hour_of(until) + 1)[:_HOURS_PER_QUERY])
    with store_errors("reading events"):
        segment_ids = sorted(row["_id"] for row in db[COLLECTION].find({"entities": {"$in": keys}}, {"_id": 1}))
        with db[COLLECTION].find({"_id": {"$in": segment_ids}}, {"z": 1}, batch_size=10).sort("_id") as cursor:
            for head in (head for segment in cursor for head in segments.heads(segment)):
                is_own_check = head.event_type == "check" and head.entity_id == entity_id
                if is_own_check and head.state in states and since <= head.timestamp < until:
                    return head.timestamp
    return None


def newest_alert_checks(
    db: Store, wanted: Mapping[str, Mapping[AlertKey, float]], now: float
) -> dict[str, dict[AlertKey, Head]]:
    """Return the newest check of some alerts, and of others seen in the search, by entity id. Raises StoreError.

    ``wanted`` has each entity's alerts, with the time to search from.
    """
    since = {entity: min(alerts.values()) for entity, alerts in wanted.items()}
    first_segment = segments.position(min(since.values(), default=now) - _CLOCK_SKEW)
    newest: dict[str, dict[AlertKey, Head]] = {}
    for head in _search_checks(db, since, now, first_segment=first_segment, alerts=wanted):
        heads = newest.setdefault(head.entity_id, {})
        key = alert_key(head.entity_id, head.connector, head.alert_fingerprint)
        if key not in heads or head.timestamp >= heads[key].timestamp:
            heads[key] = head
    return newest


def expiring_checks(db: Store, seen_at: Mapping[str, Collection[float]], seconds: float) -> dict[str, list[Check]]:
    """Return the checks with ``alert_ends`` that came within ``seconds`` after some times, by entity id.

    ``seen_at`` has these times for each entity. The result can have further checks. Raises StoreError.
    """
    since = {entity: min(times) for entity, times in seen_at.items()}
    keys = [
        key
        for entity, times in seen_at.items()
        for key in entity_keys(entity, {segments.hour_of(at + offset) for at in times for offset in (0, seconds)})
    ]
    first_segment = segments.position(min(since.values()) - _CLOCK_SKEW)
    segment_ids: set[int] = set()
    checks: dict[str, list[Check]] = {}
    with store_errors("reading events"):
        for part in chunks(keys, _MAX_COMBINED_KEYS):
            condition = {"entities": {"$in": part}, "_id": {"$gte": first_segment}}
            segment_ids.update(row["_id"] for row in db[COLLECTION].find(condition, {"_id": 1}, hint="by_entity"))
        for segment in db[COLLECTION].find({"_id": {"$in": sorted(segment_ids)}}, {"z": 1}, batch_size=50):
            for event in segments.events_after(segment, since):
                if type(event) is Check and event.alert_ends is not None:
                    checks.setdefault(event.entity_id, []).append(event)
    return checks


def latest_events(db: Store, entity_id: str, now: float, depth: int) -> list[Event]:
    """Return the events in an entity's last ``depth`` segments, oldest first. Raises StoreError."""
    needle = segments.needle("entity_id", entity_id)
    return [
        event
        for segment in _newest_of(db, {entity_id: 0.0}, now, depth=depth, first_segment=0)
        for group in segments.raw_groups(segment)
        for event in segments.events(group, needle)
        if event.entity_id == entity_id
    ]


def _newest_results(db: Store, since: Mapping[str, float], now: float, *, first_segment: int) -> dict[str, CheckResult]:
    results: dict[str, CheckResult] = {}
    for head in _search_checks(db, since, now, first_segment=first_segment, alerts={}):
        known = results.get(head.entity_id)
        # Of two checks with the same time, the one that was received later counts.
        if known is None or head.timestamp >= known.timestamp:
            results[head.entity_id] = CheckResult(head.timestamp, head.state, head.alert_fingerprint, head.alert_starts)
    return results


def _search_checks(
    db: Store, since: Mapping[str, float], now: float, *, first_segment: int, alerts: Mapping[str, Collection[AlertKey]]
) -> Iterator[Head]:
    """Yield each entity's latest checks. Search deeper if there is none, or none of one of its ``alerts``."""
    missing = {entity: set(alerts.get(entity, ())) for entity in since}
    for depth in _SEARCH_DEPTHS:
        left = {entity: since[entity] for entity in missing}
        has_segments = False
        for segment in _newest_of(db, left, now, depth=depth, first_segment=first_segment) if left else ():
            has_segments = True
            for head in segments.heads(segment):
                if head.event_type != "check" or head.entity_id not in left or head.timestamp > now:
                    continue
                yield head
                # A late check means that a newer one was logged before it.
                if not head.late and head.entity_id in missing:
                    missing[head.entity_id].discard(alert_key(head.entity_id, head.connector, head.alert_fingerprint))
                    if not missing[head.entity_id]:
                        del missing[head.entity_id]
        if not has_segments:
            return


def _newest_of(
    db: Store, since: Mapping[str, float], now: float, *, depth: int, first_segment: int
) -> Iterator[Document]:
    """Yield each entity's latest event log documents (at most ``depth`` of them), oldest first.

    ``since`` maps each entity to the time to search from. Documents with an id below ``first_segment`` are skipped.
    """
    last = segments.hour_of(now)
    keys = [
        {"k": entity_keys(entity, range(segments.hour_of(moment), last + 1)[-_HOURS_PER_QUERY:])}
        for entity, moment in since.items()
    ]
    ids: set[int] = set()
    with store_errors("reading events"):
        for begin in range(0, len(keys), _ENTITIES_PER_QUERY):
            part = keys[begin : begin + _ENTITIES_PER_QUERY]
            few = _find_if_few(db, part, limit=depth, first_segment=first_segment)
            ids |= _newest_with(db, part, depth) if few is None else few
        wanted = sorted(segment_id for segment_id in ids if segment_id >= first_segment)
        yield from db[COLLECTION].find({"_id": {"$in": wanted}}, {"z": 1}, batch_size=50).sort("_id", ASCENDING)


def _find_if_few(db: Store, keys: Sequence[Document], *, limit: int, first_segment: int) -> set[int] | None:
    """Return the ids of all segments of these entities, or None if there may be more than ``limit``.

    New entities and hosts without a check have none. One index scan shows that, instead of a subquery for each.
    """
    combined = [key for lookup in keys for key in lookup["k"]]
    if len(combined) > _MAX_COMBINED_KEYS:
        return None
    condition = {"entities": {"$in": combined}, "_id": {"$gte": first_segment}}
    segment_ids = {row["_id"] for row in db[COLLECTION].find(condition, {"_id": 1}, hint="by_entity", limit=limit + 1)}
    return segment_ids if len(segment_ids) <= limit else None


def _newest_with(db: Store, keys: Sequence[Document], depth: int) -> set[int]:
    newest: list[Document] = [{"$sort": {"_id": DESCENDING}}, {"$limit": depth}, {"$project": {"_id": 1}}]
    joined = {"from": COLLECTION, "localField": "k", "foreignField": "entities", "pipeline": newest, "as": "found"}
    stages: list[Document] = [
        {"$documents": keys},
        {"$lookup": joined},
        {"$unwind": "$found"},
        {"$group": {"_id": "$found._id"}},
    ]
    return {row["_id"] for row in db.aggregate(stages)}


def entity_keys(entity_id: str, hours: Iterable[int]) -> list[int]:
    """Return the values to look up in the event log's ``entities`` index, for one entity and the given hours."""
    return [key for hour in hours for key in segments.entity_keys(hour, entity_id)]
