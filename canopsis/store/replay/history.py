"""Reads the past of a site in small batches, so that no query holds up the database. All raise StoreError."""

import heapq
from collections.abc import Collection, Iterator, Sequence
from functools import partial
from itertools import batched
from math import inf

import msgspec
from msgspec import structs
from pymongo import ASCENDING

from canopsis.core.alarms.alarm import Alarm, Step
from canopsis.core.alarms.steps import restore_steps, split_counter
from canopsis.core.replay.history import PastEvent, StoredAlarm
from canopsis.core.replay.playback import PlayedPage
from canopsis.core.schedules.schedule import Period
from canopsis.store import alarms
from canopsis.store.alarms import steps as alarm_steps
from canopsis.store.history import event_log, segments
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.decoding import Attempt, decode_each, skip_nothing
from canopsis.store.mongo.operations import Document
from canopsis.store.reports import activity

_ALARMS_PER_QUERY = 500
_SEGMENTS_PER_QUERY = 50
_SECONDS_OF_PAGES_PER_QUERY = 6 * 3600

_REMEMBERED_BATCHES = 5 * segments.MAX_SEGMENT_EVENTS
"""How many recent batches are remembered to skip duplicates, which appear while segments are being merged."""


def list_alarm_ids(db: Store, span: Period) -> list[str]:
    """Return the ids of the alarms that were open at some time in a span, the oldest first."""
    conditions: list[Document] = [{"open": True}, {"open": False, "resolved": {"$gte": span.start}}]
    with store_errors("reading alarms"):
        rows = [
            (row["created"], row["_id"])
            for condition in conditions
            for row in db[alarms.COLLECTION].find(condition, ["created"], batch_size=10 * _ALARMS_PER_QUERY)
            if isinstance(row.get("created"), int | float) and row["created"] < span.stop
        ]
    # An alarm that was resolved between the two queries is in both.
    return [alarm_id for _, alarm_id in sorted(set(rows))]


def read_alarms(db: Store, alarm_ids: Sequence[str], start: float, attempt: Attempt) -> Iterator[StoredAlarm]:
    """Yield alarms in the given order. Those that began before ``start`` count as not logged."""
    for batch in batched(alarm_ids, _ALARMS_PER_QUERY, strict=False):
        complete = read_with_steps(db, batch, attempt=attempt)
        logged_ids = _find_logged(db, [alarm for alarm in complete if alarm.created >= start])
        yield from (StoredAlarm(alarm, alarm.id in logged_ids) for alarm in complete)


def read_with_steps(
    db: Store, alarm_ids: Sequence[str], *, max_segments: float = inf, attempt: Attempt = skip_nothing
) -> list[Alarm]:
    """Return alarms in the given order, each with the steps of its newest ``max_segments`` archived segments."""
    by_id = {alarm.id: alarm for alarm in alarms.by_ids(db, alarm_ids, attempt)}
    older: dict[str, list[list[Step]]] = {}
    wanted, depth = {alarm.older for alarm in by_id.values() if alarm.older}, 0
    while wanted and depth < max_segments:
        stored = alarm_steps.get_many(db, wanted)
        documents = (segment | {"_id": name} for name, segment in stored.items())
        for name, steps in decode_each("steps", documents, _decode_steps, attempt).items():
            older.setdefault(stored[name]["alarm_id"], []).append(steps)
        wanted, depth = {segment["older"] for segment in stored.values() if segment["older"]}, depth + 1

    def restore(alarm: Alarm) -> Alarm:
        steps = [step for segment in reversed(older.get(alarm.id, [])) for step in segment]
        return structs.replace(alarm, steps=restore_steps(alarm.steps, steps), paging=None)

    return [restore(by_id[alarm_id]) for alarm_id in alarm_ids if alarm_id in by_id]


def _decode_steps(segment: Document) -> list[Step]:
    return msgspec.convert(segment["steps"], list[Step])


def _find_logged(db: Store, candidates: Collection[Alarm]) -> set[str]:
    """Return the ids of the alarms whose opening event is in the event log."""
    keys = {
        alarm.id: segments.id_keys(alarm.steps[0].e, alarm.steps[0].t)
        for alarm in candidates
        if alarm.steps and split_counter(alarm.steps)[0] is None
    }
    wanted = {"ids": {"$in": [key for own in keys.values() for key in own]}}
    with store_errors("reading events"):
        cursor = db[event_log.COLLECTION].find(wanted, ["ids"], batch_size=_SEGMENTS_PER_QUERY)
        logged = {key for segment in cursor for key in segment["ids"]} if keys else set()
    return {alarm_id for alarm_id, own in keys.items() if not logged.isdisjoint(own)}


def read_events(db: Store, span: Period, attempt: Attempt) -> Iterator[PastEvent]:
    """Yield the logged events that arrived in a span, in order."""
    seen: dict[tuple[float, str], None] = {}
    last_id, at = segments.position(span.start) - 1, span.start
    while batch := _read_segments(db, last_id):
        last_id = batch[-1]["_id"]
        decoded = (attempt(f"events of segment {segment['_id']}", segments.groups, segment) for segment in batch)
        for group in (group for groups in decoded for group in groups or ()):
            key = group.received, group.events[0].event_id
            if key in seen or not span.start <= group.received < span.stop:
                continue
            seen[key] = None
            at = max(at, group.received)
            yield from map(partial(PastEvent, at), group.events)
        if len(seen) > 2 * _REMEMBERED_BATCHES:
            seen = dict.fromkeys(heapq.nlargest(_REMEMBERED_BATCHES, seen))
        if segments.received_at(last_id) >= span.stop:
            return


def _read_segments(db: Store, after: int) -> list[Document]:
    with store_errors("reading events"):
        cursor = db[event_log.COLLECTION].find({"_id": {"$gt": after}}, ["z"], sort=[("_id", ASCENDING)])
        return list(cursor.limit(_SEGMENTS_PER_QUERY))


def read_sent_pages(db: Store, span: Period, attempt: Attempt) -> Iterator[PlayedPage]:
    """Yield the pages that were delivered in a span. A digest counts as the pages that it replaced."""
    start = span.start
    while start < span.stop:
        stop = min(start + _SECONDS_OF_PAGES_PER_QUERY, span.stop)
        for page in activity.pages(db, Period(start, stop), attempt):
            yield from [PlayedPage(page.sent, page.destination, page.contact, page.rule, "problem")] * len(page.alerts)
        start = stop
