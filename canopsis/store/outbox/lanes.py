"""Lanes: which sender delivers to a receiver now, and what that got in the last minute.

``{_id, holder, until, ended, trying, failures, used}``, times in seconds since the epoch. ``ended`` counts attempts by
the second in which they were over. ``trying`` stands for one more, which is over at ``until`` if its holder dies.
These are no ``leases``: the count must change with the holder in one write, or two senders both spend the minute.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from math import ceil

from pymongo import ASCENDING, IndexModel
from pymongo.errors import DuplicateKeyError

from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.notifications import Lane

COLLECTION = "notification_lanes"

INDEXES = (IndexModel([("used", ASCENDING)], name="expiry", expireAfterSeconds=86_400),)

MINUTE = 60


@dataclass(slots=True)
class Held:
    """A lane in the hands of ``holder``. ``failures`` is how often in a row its receiver could not take a message."""

    key: str
    holder: str
    ended: Counter[int] = field(default_factory=Counter)
    failures: int = 0

    def count(self, now: float) -> None:
        """Count an attempt from its end: the receiver got it no later."""
        self.ended[ceil(now)] += 1

    def spent(self, now: float) -> int:
        """Return the attempts of the minute before ``now``, and forget those before."""
        self.ended = Counter({at: number for at, number in self.ended.items() if at + MINUTE > now})
        return self.ended.total()

    @property
    def eases(self) -> float:
        """When the oldest attempt no longer counts."""
        return min(self.ended) + MINUTE


def take(db: Store, lane: Lane, holder: str, now: float, seconds: float) -> Held | None:
    """Take a lane for ``seconds``; None while another has it. Raises StoreError."""
    held = Held(f"{lane.field}/{lane.name}", holder)
    change: Document = {"$set": {"holder": holder, "until": now + seconds}, "$currentDate": {"used": True}}
    with store_errors("taking a lane"):
        try:
            before = db[COLLECTION].find_one_and_update({"_id": held.key, "until": {"$lte": now}}, change, upsert=True)
        except DuplicateKeyError:
            return None
    if before is not None:
        held.failures = before.get("failures", 0)
        for at, number in before.get("ended", ()):
            # A clock that is set back must not close the lane for that long.
            held.ended[min(at, ceil(now))] += number
        if before.get("trying"):
            held.count(before["until"])
    return held


def keep(db: Store, held: Held, until: float) -> bool:
    """Keep a lane ``until`` a time; False when another has it by now. Raises StoreError."""
    return _note(db, held, {"until": until})


def spend(db: Store, held: Held, until: float) -> bool:
    """Note that an attempt begins, and ``keep`` the lane."""
    return _note(db, held, {"until": until, "trying": True, "ended": sorted(held.ended.items())})


def release(db: Store, held: Held) -> None:
    """Give a lane back. Raises StoreError."""
    free = {"holder": "", "until": 0, "trying": False}
    _note(db, held, free | {"ended": sorted(held.ended.items()), "failures": held.failures})


def _note(db: Store, held: Held, fields: Document) -> bool:
    with store_errors("keeping a lane"):
        return db[COLLECTION].update_one({"_id": held.key, "holder": held.holder}, {"$set": fields}).matched_count == 1
