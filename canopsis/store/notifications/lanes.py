"""Locks and rate limits for lanes, the delivery queues of receivers. One sender works on a lane at a time.

``{_id, holder, until, ended, trying, failures, used}``, with Unix times. ``ended`` counts the attempts by the second in
which they ended. ``trying`` marks an attempt in progress, which counts as ending at ``until`` if the sender dies.
``leases`` is not used: holder and count must change in one write, or two senders could each use the full rate limit.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from math import ceil

from pymongo import ASCENDING, IndexModel, WriteConcern
from pymongo.collection import Collection
from pymongo.errors import DuplicateKeyError

from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.notifications import Lane

COLLECTION = "notification_lanes"

INDEXES = (IndexModel([("used", ASCENDING)], name="expiry", expireAfterSeconds=86_400),)

MINUTE = 60


@dataclass(slots=True)
class LaneLock:
    """A sender's lock on a receiver's queue, with its recent attempts and its number of consecutive failures."""

    key: str
    holder: str
    ended: Counter[int] = field(default_factory=Counter)
    failures: int = 0

    def count(self, now: float) -> None:
        """Count a delivery attempt at its end time, the latest moment at which the receiver can have got it."""
        self.ended[ceil(now)] += 1

    def spent(self, now: float) -> int:
        """Return the number of delivery attempts in the last minute, and discard older ones."""
        self.ended = Counter({at: number for at, number in self.ended.items() if at + MINUTE > now})
        return self.ended.total()

    @property
    def next_free_at(self) -> float:
        """The time when the oldest attempt stops counting towards the rate limit."""
        return min(self.ended) + MINUTE


def take(db: Store, lane: Lane, holder: str, now: float, seconds: float) -> LaneLock | None:
    """Lock a receiver's queue for ``seconds``. Return None if another sender holds it. Raises StoreError."""
    held = LaneLock(f"{lane.field}/{lane.name}", holder)
    change: Document = {"$set": {"holder": holder, "until": now + seconds}, "$currentDate": {"used": True}}
    with store_errors("taking a lane"):
        try:
            before = _unconfirmed(db).find_one_and_update(
                {"_id": held.key, "until": {"$lte": now}}, change, upsert=True
            )
        except DuplicateKeyError:
            return None
    if before is not None:
        held.failures = before.get("failures", 0)
        for at, number in before.get("ended", ()):
            # If the clock was set back, attempts that seem to be in the future must not block the lane.
            held.ended[min(at, ceil(now))] += number
        if before.get("trying"):
            held.count(before["until"])
    return held


def keep(db: Store, held: LaneLock, until: float) -> bool:
    """Extend the lock on a receiver's queue. Return False if another sender has taken it. Raises StoreError."""
    return _update_if_held(db[COLLECTION], held, {"until": until})


def spend(db: Store, held: LaneLock, until: float) -> bool:
    """Record the start of a delivery attempt and extend the lock. Return False if another sender has taken it."""
    return _update_if_held(db[COLLECTION], held, {"until": until, "trying": True, "ended": sorted(held.ended.items())})


def release(db: Store, held: LaneLock) -> None:
    """Unlock a receiver's queue, and save its attempt and failure counts. Raises StoreError."""
    free = {"holder": "", "until": 0, "trying": False}
    _update_if_held(_unconfirmed(db), held, free | {"ended": sorted(held.ended.items()), "failures": held.failures})


def _unconfirmed(db: Store) -> Collection[Document]:
    """Return the collection for writes that wait for neither the disk nor other members.

    This is safe: the next write claims a message, and makes the lock durable too. An unreleased lock expires.
    """
    return db[COLLECTION].with_options(write_concern=WriteConcern(w=1, j=False))


def _update_if_held(lanes: Collection[Document], held: LaneLock, fields: Document) -> bool:
    with store_errors("keeping a lane"):
        return lanes.update_one({"_id": held.key, "holder": held.holder}, {"$set": fields}).matched_count == 1
