"""News: what a batch of the worker leaves for a beat, in the transaction that changes the alarms.

``{_id, topic, at, created, items}``, one document a batch; ``items`` is a JSON list in bytes. The beat deletes what it
has dealt with, so it never has to go through the open alarms to find the few that changed.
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
"""The topics: ids of alarms whose group may be another, and what the dispatcher of notifications is to hear."""

_UNSETTLED = "unsettled"
"""The id and topic of the one document that says since when alarms wait for the groups that were found for them."""

KEPT = 30 * 86_400
"""Seconds that news waits for a beat that does not run."""

INDEXES = (
    IndexModel([("topic", ASCENDING), ("at", ASCENDING)], name="by_topic"),
    IndexModel([("created", ASCENDING)], name="expiry", expireAfterSeconds=KEPT),
)

MOST_BATCHES = 1000


def posted(topic: str, items: Sequence[object], new_id: str, now: float) -> Insert:
    """Return the write of one batch's news."""
    document = {"_id": new_id, "topic": topic, "at": now, "created": datetime.fromtimestamp(now, UTC)}
    return Insert(document | {"items": msgspec.json.encode(items)}, guarded=True)


def add(db: Store, news: Insert) -> None:
    """Store news that belongs to no batch. Raises StoreError."""
    with store_errors("writing news"):
        db[COLLECTION].insert_one(news.document)


def unread(db: Store, topic: str, kind: type[T], enough: int) -> tuple[list[T], list[Operation]]:
    """Return the oldest items, whole batches until there are ``enough``, and the writes that delete them.

    Raises StoreError.
    """
    items: list[T] = []
    done: list[Operation] = []
    with (
        store_errors("reading news"),
        db[COLLECTION].find({"topic": topic}, ["items"], sort=[("at", ASCENDING)], limit=MOST_BATCHES) as found,
    ):
        for each in found:
            items += msgspec.json.decode(each["items"], type=list[kind])  # type: ignore[valid-type]
            done.append(Delete(each["_id"]))
            if len(items) >= enough:
                break
    return items, done


def unsettled(since: float | None) -> Operation:
    """Return the write that says since when alarms wait for their groups; None if none does."""
    return Delete(_UNSETTLED) if since is None else Upsert(_UNSETTLED, {"$set": {"topic": _UNSETTLED, "at": since}})


def grouped_until(db: Store) -> float | None:
    """Return the time of the oldest change that the stored groups do not reflect yet, if any. Raises StoreError."""
    topics = [GROUPING, _UNSETTLED]
    with store_errors("reading news"):
        found = db[COLLECTION].find_one({"topic": {"$in": topics}}, ["at"], sort=[("at", ASCENDING)])
    return None if found is None else float(found["at"])
