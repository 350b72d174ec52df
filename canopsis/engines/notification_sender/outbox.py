"""The database calls that every delivery makes, batched across the delivery threads.

In a storm, many receivers have one message each, and a database command costs more than the message's HTTP request.
A thread that calls alone is served at once.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

from canopsis.call_batcher import BatchedFunction
from canopsis.runtime.contract import Context
from canopsis.store import notifications
from canopsis.store.mongo.operations import Document
from canopsis.store.notifications import Delivery, Lane, lanes
from canopsis.store.notifications.lanes import LaneLock

CLAIM_SECONDS = 15.0
"""Seconds until a sender's lock on a receiver's queue expires. The messages that it had claimed are then due again."""


@dataclass(frozen=True, slots=True)
class TurnRequest:
    """A lane that a thread wants to deliver from, its rate limit (None if unlimited), and the Unix time."""

    lane: Lane
    per_minute: int | None
    now: float


@dataclass(slots=True)
class TurnStart:
    """A locked lane.

    Attributes:
        only_message: If the lane had just one pending message, and that could be sent now, its claimed outbox entry.
    """

    lock: LaneLock
    only_message: Document | None = None


@dataclass(frozen=True, slots=True)
class TurnProgress:
    """A delivery to record, a lock to release, or both."""

    delivery: Delivery | None = None
    release: LaneLock | None = None


class BatchedOutbox:
    """Starts turns and records their progress. Both calls block until their batch is written, and raise StoreError.

    Attributes:
        start: Locks a lane. Returns None if another sender holds it.
        record: Returns False if another sender has claimed the delivered message since.
    """

    def __init__(self, ctx: Context) -> None:
        self.start = BatchedFunction(partial(_start_turns, ctx))
        self.record = BatchedFunction(partial(_record_progress, ctx))


def _start_turns(ctx: Context, requests: Sequence[TurnRequest]) -> list[TurnStart | None]:
    now = max(request.now for request in requests)
    locks = ctx.ask(lanes.take, [request.lane for request in requests], ctx.new_id(), now, CLAIM_SECONDS)
    starts = {lane: TurnStart(lock) for lane, lock in locks.items()}

    may_send = [
        request.lane
        for request in requests
        if request.lane in locks and (request.per_minute is None or locks[request.lane].spent(now) < request.per_minute)
    ]
    due = [row for row in ctx.ask(notifications.only_pending, may_send) if row["wake_at"] <= now]
    for row in ctx.ask(notifications.claim_rows, due, now + CLAIM_SECONDS):
        starts[Lane.of(row)].only_message = row
    return [starts.get(request.lane) for request in requests]


def _record_progress(ctx: Context, batch: Sequence[TurnProgress]) -> list[bool]:
    recorded = ctx.ask(notifications.mark_sent, [each.delivery for each in batch if each.delivery])
    ctx.ask(lanes.release, [each.release for each in batch if each.release])
    return [each.delivery is None or each.delivery.claimed.id in recorded for each in batch]
