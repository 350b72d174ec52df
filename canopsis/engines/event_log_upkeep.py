"""Upkeep of the event log: merges small segments (documents that hold a batch of events), and imports legacy events."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from canopsis.runtime.contract import Context, Effects, RejectedMessage
from canopsis.runtime.failed_items import FailedItems
from canopsis.store import metrics
from canopsis.store.history import event_log, legacy_log, segments
from canopsis.store.history.event_log import HOURLY, MERGED, PROGRESS, Progress
from canopsis.store.mongo.operations import Delete, Document, Merge, Operation

QUIET_SECONDS = 600
"""The segments of an hour are merged this many seconds after the hour ends."""

SEGMENTS_AT_ONCE = 200
MAX_SEGMENT_BYTES = 256 << 10
"""The maximum compressed size of a merged segment, in bytes."""

MOVED_AT_ONCE = 1000


def merge(now: float, ctx: Context, failed: FailedItems) -> Effects:
    """Return the writes that merge the next few small event log documents of past hours into larger ones.

    Metric values are left out if they were already copied to the hourly metric documents. Raises StoreError.
    """
    before = segments.position((now - QUIET_SECONDS) // segments.HOUR * segments.HOUR)
    done = ctx.ask(event_log.progress, MERGED).segment
    later_segments = ctx.ask(event_log.segments_after, done, before, SEGMENTS_AT_ONCE)
    if not later_segments:
        return Effects()
    hourly = ctx.ask(event_log.progress, HOURLY).segment
    merges: list[Operation] = []
    for run in (run for run in _runs(later_segments) if len(run) > 1):
        ids = tuple(part["_id"] for part in run)
        if merged := failed.attempt(
            f"segments {ids[0]} to {ids[-1]}", segments.merge_documents, run, values=ids[-1] > hourly
        ):
            merges.append(Merge(ids, merged))
    reached = event_log.note(MERGED, Progress(later_segments[-1]["_id"]))
    return Effects(
        write={event_log.COLLECTION: merges, PROGRESS: [reached]}, more=len(later_segments) == SEGMENTS_AT_ONCE
    )


def _runs(documents: Sequence[Document]) -> Iterator[list[Document]]:
    """Yield groups of adjacent event log documents to merge. Each group is within one hour and the size limits."""
    run: list[Document] = []
    for segment in documents:
        if run and not _fits(run, segment):
            yield run
            run = []
        run.append(segment)
    yield run


def _fits(run: Sequence[Document], more: Document) -> bool:
    hours = {int(segments.received_at(part["_id"]) // segments.HOUR) for part in (run[0], more)}
    count = sum(part["n"] for part in run) + more["n"]
    size = sum(len(part["z"]) for part in run) + len(more["z"])
    return len(hours) == 1 and count <= segments.MAX_SEGMENT_EVENTS and size <= MAX_SEGMENT_BYTES


def move(ctx: Context) -> Effects:
    """Return the writes that import the next chunk of an older release's events and metrics. Raises StoreError."""
    effects = Effects()
    raw = ctx.ask(legacy_log.raw_metrics, MOVED_AT_ONCE)
    if raw:
        readable = [document for document in raw if legacy_log.is_readable(document)]
        effects.dead += [_dead(document, "it fits no hourly document") for document in raw if document not in readable]
        hourly = [write for document in readable for write in _hours_of(document)]
        effects.write |= {metrics.HOURLY: hourly, legacy_log.METRICS: [Delete(document["_id"]) for document in raw]}
    documents = ctx.ask(legacy_log.newest_events, MOVED_AT_ONCE)
    if documents:
        _move_events(documents, effects, ctx)
    effects.more = bool(raw or documents)
    return effects


def _hours_of(document: Mapping[str, Any]) -> list[Operation]:
    key = document["_id"]
    return metrics.hourly(key["e"], {metric: [(key["t"], value)] for metric, value in document["v"].items()})


def _dead(document: Mapping[str, Any], why: str) -> RejectedMessage:
    reason = f"this document of an earlier release cannot be read: {why}"
    return RejectedMessage(repr(document).encode("utf-8", "backslashreplace"), reason, key=repr(document["_id"]))


def _move_events(documents: Sequence[Document], effects: Effects, ctx: Context) -> None:
    known = ctx.ask(event_log.contents, [(document["_id"], document.get("timestamp", 0.0)) for document in documents])
    new = [document for document in documents if document["_id"] not in known]
    read, unreadable = legacy_log.read(new)
    effects.write[event_log.COLLECTION] = [*legacy_log.inserts(read)]
    effects.write[legacy_log.EVENTS] = [Delete(document["_id"]) for document in documents]
    effects.dead += [_dead(document, why) for document, why in unreadable]
