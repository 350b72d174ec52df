"""Finds the destinations to which notifications currently fail."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime

from pymongo import ASCENDING, DESCENDING

from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.notifications import COLLECTION, Lane

MAX_DESTINATIONS = 20


@dataclass(frozen=True, slots=True)
class FailingDestination:
    """A destination to which no notification has been delivered since its last delivery failure.

    Attributes:
        lane: Identifies the destination: a receiver, or a rule that has its destination configured in it.
        count: The number of notifications that have failed or are being retried.
        reason: The most recent delivery error.
    """

    lane: Lane
    count: int
    reason: str


def find_failing(db: Store, since: float) -> list[FailingDestination]:
    """Return the failing destinations, judged by the notifications created after ``since``. Raises StoreError."""
    recent: Document = {"created": {"$gte": datetime.fromtimestamp(since, UTC)}}
    is_retried: Document = {"wake_at": {"$gt": 0}, "reason": {"$gt": ""}}
    has_receiver = {"$gt": ["$receiver", ""]}
    lane_of_notification = {
        "$cond": [has_receiver, {"field": "receiver", "name": "$receiver"}, {"field": "rule", "name": "$rule"}]
    }
    stages: list[Document] = [
        {"$match": {"$or": [recent | {"state": "failed"}, recent | is_retried]}},
        {"$project": {"lane": lane_of_notification, "reason": True, "at": {"$ifNull": ["$failed", "$created"]}}},
        {"$sort": {"at": ASCENDING}},
        {"$group": {"_id": "$lane", "count": {"$sum": 1}, "reason": {"$last": "$reason"}, "at": {"$last": "$at"}}},
        {"$sort": {"at": DESCENDING}},
        {"$limit": MAX_DESTINATIONS},
    ]
    failing = []
    with store_errors("reading notifications"):
        for row in list(db[COLLECTION].aggregate(stages)):
            lane = Lane(**row["_id"])
            delivered_later = recent | {"receiver": None} | {lane.field: lane.name, "sent": {"$gt": row["at"]}}
            if db[COLLECTION].find_one(delivered_later, ["_id"]) is None:
                failing.append(FailingDestination(lane, row["count"], row.get("reason") or ""))
    return failing
