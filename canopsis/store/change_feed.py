"""A change feed from the event workers to the periodic jobs, written in the transaction that changes the alarms.

Each batch is one document, ``{_id, topic, at, created, items}``, where ``items`` is a JSON list in bytes. A job deletes
the entries that it has processed, so it never has to scan the open alarms to find the few that changed.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import TypeVar

import msgspec
from pymongo import ASCENDING, IndexModel

from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Delete, Insert, Operation, Upsert

T = TypeVar("T")

COLLECTION = "news"

GROUPING, NOTICES = "grouping", "notices"
"""The feed's topics: ids of alarms that may need regrouping, and alarm changes for the notification dispatcher."""

_UNSETTLED = "unsettled"
"""The id and topic of the single document that records since when a computed regrouping has been pending."""

KEPT = 30 * 86_400
"""Seconds that an unprocessed feed entry is kept if its periodic job does not run."""

INDEXES = (
    IndexModel([("topic", ASCENDING), ("at", ASCENDING)], name="by_topic"),
    IndexModel([("created", ASCENDING)], name="expiry", expireAfterSeconds=KEPT),
)

MAX_BATCHES = 1000


def insert_entry(topic: str, items: Sequence[object], new_id: str, now: float) -> Insert:
    """Return the insert that adds one batch's items to the change feed."""
    document = {"_id": new_id, "topic": topic, "at": now, "created": datetime.fromtimestamp(now, UTC)}
    return Insert(document | {"items": msgspec.json.encode(items)}, guarded=True)


def add(db: Store, news: Insert) -> None:
    """Insert a change feed entry directly, outside of any batch. Raises StoreError."""
    with store_errors("writing the change feed"):
        db[COLLECTION].insert_one(news.document)


def unread(db: Store, topic: str, kind: type[T], enough: int) -> tuple[list[T], list[Operation]]:
    """Return the oldest items of a change feed topic, and the writes that delete them. Raises StoreError.

    Complete batches are read until there are at least ``enough`` items.
    """
    items: list[T] = []
    done: list[Operation] = []
    with (
        store_errors("reading the change feed"),
        db[COLLECTION].find({"topic": topic}, ["items"], sort=[("at", ASCENDING)], limit=MAX_BATCHES) as found,
    ):
        for each in found:
            items += msgspec.json.decode(each["items"], type=list[kind])  # type: ignore[valid-type]
            done.append(Delete(each["_id"]))
            if len(items) >= enough:
                break
    return items, done


def pending_since_update(since: float | None) -> Operation:
    """Return the write that records since when a regrouping of alarms has been pending. None clears it."""
    return Delete(_UNSETTLED) if since is None else Upsert(_UNSETTLED, {"$set": {"topic": _UNSETTLED, "at": since}})


def grouped_until(db: Store) -> float | None:
    """Return the time of the oldest alarm change that grouping has not processed yet, if any. Raises StoreError."""
    topics = [GROUPING, _UNSETTLED]
    with store_errors("reading the change feed"):
        found = db[COLLECTION].find_one({"topic": {"$in": topics}}, ["at"], sort=[("at", ASCENDING)])
    return None if found is None else float(found["at"])
