"""Counts and samples of each source's events, with one document for each source and outcome. Raises StoreError."""

import threading
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Annotated, get_args

import msgspec
from pymongo import IndexModel, UpdateOne

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alertmanagers.alertmanager import CONNECTOR
from canopsis.core.entities.entity import connector_id
from canopsis.core.entities.scope import Scope
from canopsis.core.entities.silence import loss_entity_of_source
from canopsis.core.events.event import Event
from canopsis.core.health import LostFailure
from canopsis.core.matching.search import split_text
from canopsis.core.parameters import words
from canopsis.core.source_health.observations import UNPROCESSED, Observation, Outcome, SourceName, SourceSample
from canopsis.core.source_health.report import (
    ADVICE,
    ALARM_SECONDS,
    SourceHealth,
    SourceOutcome,
    SourceState,
    describe_loss,
)
from canopsis.core.subject import entity_label
from canopsis.store import alarms, alertmanagers, entities
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document, Update
from canopsis.store.mongo.query import Listing, Page, Query, check_paging

COLLECTION = "source_health"

KEPT = 7 * 86_400

INDEXES = (
    IndexModel(["updated"], name="expiry", expireAfterSeconds=KEPT),
    IndexModel(["failure.received"], name="by_failure", sparse=True),
)

MAX_UNREGISTERED = 1000
"""Invalid events can have any name. Past this many records of rejections, only a source with an entity gets another."""


class OutcomeRecord(msgspec.Struct, kw_only=True):
    """The stored count of a source's events that had one outcome.

    Attributes:
        failure: The latest failure that was lost in this way.
        is_set_up: Whether an authenticated request named the source by its URL or its key.
        announced: When the failure that the source's alarm quotes was received.
        reported_at: When a message about that alarm was last queued for the fallback.
    """

    id: str = msgspec.field(name="_id")
    source_id: str
    outcome: Outcome
    count: int
    since: float
    sample: SourceSample
    failure: SourceSample | None = None
    is_set_up: bool = False
    announced: float = 0.0
    reported_at: float = 0.0


@dataclass(slots=True)
class PendingCount:
    """The events with one source and outcome that are not stored yet. Observations come with their time of receipt."""

    latest: tuple[Observation, float]
    failure: tuple[Observation, float] | None = None
    count: int = 0


PendingCounts = dict[tuple[SourceName, Outcome], PendingCount]


class ObservationBuffer:
    """Sums observations in memory, so that a busy source costs one write for each outcome. Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._pending: PendingCounts = {}

    def add(self, observations: Iterable[Observation], now: float) -> None:
        with self._lock:
            for observation in observations:
                latest = observation, now
                pending = self._pending.setdefault((observation.source, observation.outcome), PendingCount(latest))
                pending.latest = latest
                pending.count += observation.events
                if observation.is_lost_failure:
                    pending.failure = latest

    def take(self) -> PendingCounts:
        """Empty the buffer and return its counts. If saving them fails, call ``put_back``."""
        with self._lock:
            counts, self._pending = self._pending, {}
            return counts

    def put_back(self, counts: PendingCounts) -> None:
        with self._lock:
            for key, older in counts.items():
                pending = self._pending.setdefault(key, PendingCount(older.latest))
                pending.count += older.count
                pending.failure = pending.failure or older.failure


def save(db: Store, counts: PendingCounts) -> None:
    """Add to the stored counts, and replace the samples."""
    counts = _without_deleted_entities(db, counts)
    if not counts:
        return
    with store_errors("counting the events of sources"):
        surplus = _find_surplus(db, [connector_id(*source) for source, outcome in counts if outcome == "rejected"])
        writes = []
        for (source, outcome), pending in counts.items():
            source_id = connector_id(*source)
            observation, received = pending.latest
            fields: Document = {
                "sample": msgspec.to_builtins(observation.to_sample(received)),
                "updated": datetime.fromtimestamp(received, UTC),
            }
            if pending.failure is not None:
                failure, failed_at = pending.failure
                fields |= {"failure": msgspec.to_builtins(failure.to_sample(failed_at)), "is_set_up": failure.is_set_up}
            identity = {"source_id": source_id, "outcome": outcome, "since": received}
            change = {"$set": fields, "$inc": {"count": pending.count}, "$setOnInsert": identity}
            writes.append(UpdateOne({"_id": f"{outcome} {source_id}"}, change, upsert=source_id not in surplus))
        db[COLLECTION].bulk_write(writes, ordered=False)


def _without_deleted_entities(db: Store, counts: PendingCounts) -> PendingCounts:
    """Leave out the counts whose entity was deleted while they waited, or removing the demo would leave samples."""
    entity_ids = {
        key: example.entity_id
        for key, pending in counts.items()
        if pending.failure is None and isinstance(example := pending.latest[0].example, Event)
    }
    existing = entities.by_ids(db, [*entity_ids.values()], ["_id"]) if entity_ids else {}
    return {key: pending for key, pending in counts.items() if key not in entity_ids or entity_ids[key] in existing}


def _find_surplus(db: Store, source_ids: Sequence[str]) -> set[str]:
    """Return those of the sources for which no new record may be created."""
    if not source_ids:
        return set()
    room = max(0, MAX_UNREGISTERED - db[COLLECTION].count_documents({"_id": {"$regex": "^rejected "}}))
    beyond = source_ids[room:]
    return set(beyond) - entities.by_ids(db, beyond, ["_id"]).keys() if beyond else set()


def find_recent_losses(db: Store, now: float) -> list[OutcomeRecord]:
    """Return the records with a lost failure that is recent enough for an alarm."""
    return _read(db, {"failure.received": {"$gt": now - ALARM_SECONDS}})


def _read(db: Store, condition: Document) -> list[OutcomeRecord]:
    with store_errors("reading the health of sources"):
        return msgspec.convert(list(db[COLLECTION].find(condition)), list[OutcomeRecord])


def mark_announced(record_id: str, received: float) -> Update:
    return Update({"_id": record_id}, {"$set": {"announced": received}})


def mark_reported(source_ids: Iterable[str], now: float) -> Update:
    return Update({"source_id": {"$in": sorted(source_ids)}}, {"$set": {"reported_at": now}})


def find_reported_since(db: Store, since: float) -> set[str]:
    """Return the ids of the sources about which the fallback was notified after this time."""
    return {record.source_id for record in _read(db, {"reported_at": {"$gt": since}})}


def find_alarms(db: Store, records: Iterable[OutcomeRecord]) -> dict[str, Alarm]:
    """Return the failing alarms for the lost failures of these records, by source id."""
    sources = {loss_entity_of_source(record.source_id): record.source_id for record in records if record.announced}
    open_alarms = alarms.open_alarms(db, sorted(sources)) if sources else {}
    return {sources[entity_id]: alarm for entity_id, alarm in open_alarms.items() if alarm.state}


def find_lost_failures(db: Store, now: float) -> list[LostFailure]:
    """Return the failures for which sources have an alarm now."""
    records = find_recent_losses(db, now)
    failing = find_alarms(db, records)
    return [
        describe_loss(record.source_id, record.outcome, record.failure)
        for record in records
        if record.failure is not None and record.source_id in failing
    ]


class SourceHealthQuery(Query, frozen=True):
    """Filters for the list of sources."""

    LIST = Listing(COLLECTION, {"state": "state"}, "state", entity="source_id")

    search: Annotated[str, words("Words to find in the name of the source.")] = ""


def listing(db: Store, query: SourceHealthQuery, now: float) -> Page:
    """Return a page of the sources, those with a problem first. Raises InputError, StoreError."""
    paging, scope = query.paging, query.paging.within
    check_paging(paging)
    with store_errors("reading entities"):
        documents = db[entities.COLLECTION].find({"type": "connector"}, ["heard", "silent_since"])
        registered = {document["_id"]: document for document in documents}
    records = _read(db, {})
    failing = find_alarms(db, records)
    by_source: dict[str, list[OutcomeRecord]] = {source_id: [] for source_id in registered}
    for record in sorted(records, key=lambda record: get_args(Outcome).index(record.outcome)):
        # A source with accepted events and no entity was deleted.
        if record.source_id in registered or record.outcome in UNPROCESSED:
            by_source.setdefault(record.source_id, []).append(record)

    searched = split_text(query.search.lower())
    sources = [
        _describe(source_id, own, registered.get(source_id, {}), alarm=failing.get(source_id), scope=scope, now=now)
        for source_id, own in by_source.items()
        if _is_visible(source_id, own, scope) and all(word in entity_label(source_id).lower() for word in searched)
    ]
    _add_read_errors(db, sources, is_limited=scope is not None)
    states = get_args(SourceState)
    sources.sort(key=lambda source: (states.index(source.state), source.name), reverse=paging.sort.startswith("-"))
    end = paging.skip + paging.limit
    rows = msgspec.to_builtins(sources[paging.skip : end])
    return Page(len(sources), rows, next=end if rows and end < len(sources) else None)


def _add_read_errors(db: Store, sources: Sequence[SourceHealth], *, is_limited: bool) -> None:
    errors = {f"{CONNECTOR}/{name}": status.error for name, status in alertmanagers.read_statuses(db).items()}
    for source in sources:
        if error := errors.get(source.name):
            # The error can quote a response, which may be about any host.
            source.read_error = "the reason is outside your scope" if is_limited else error
            source.state = "warning" if source.state == "ok" else source.state


def _is_visible(source_id: str, records: Sequence[OutcomeRecord], scope: Scope | None) -> bool:
    if scope is None:
        return True
    lost_entity_ids = [record.failure.entity_id for record in records if record.failure and record.failure.entity_id]
    return any(map(scope.holds, [source_id, loss_entity_of_source(source_id), *lost_entity_ids]))


def _describe(
    source_id: str,
    records: Sequence[OutcomeRecord],
    entity: Document,
    *,
    alarm: Alarm | None,
    scope: Scope | None,
    now: float,
) -> SourceHealth:
    recent = now - ALARM_SECONDS
    outcomes = []
    for record in records:
        failure = record.failure if record.failure and record.failure.received > recent else None
        sample = failure or record.sample
        is_in_scope = scope is None or (bool(sample.entity_id) and scope.holds(sample.entity_id))
        outcomes.append(
            SourceOutcome(
                outcome=record.outcome,
                count=record.count,
                since=record.since,
                last=record.sample.received,
                is_losing=alarm is not None and failure is not None,
                sample=sample if is_in_scope else None,
                advice=ADVICE[record.outcome],
            )
        )

    state: SourceState = "ok"
    if alarm is not None:
        state = "losing"
    elif entity.get("silent_since"):
        state = "silent"
    elif any(row.outcome in UNPROCESSED and row.last > recent for row in outcomes):
        state = "warning"
    return SourceHealth(
        id=source_id,
        name=entity_label(source_id),
        state=state,
        last_sent=max([entity.get("heard") or 0.0, *(row.last for row in outcomes)]) or None,
        alarm_id=alarm.id if alarm is not None and (scope is None or scope.holds(alarm.entity_id)) else None,
        outcomes=outcomes,
    )
