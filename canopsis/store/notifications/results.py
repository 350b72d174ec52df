"""Reports delivery results back to the notification dispatcher.

A notification whose result the dispatcher needs is flagged ``watched``. Once it is sent or has failed, it appears in a
partial index until the dispatcher has seen it. The sender thus needs no extra write, and a crash loses no result.
"""

from __future__ import annotations

from collections.abc import Collection

from canopsis.core.notifications.paging.notice import DeliveryResult
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Update
from canopsis.store.notifications import COLLECTION, UNREPORTED

_RESULTS = {"sent": DeliveryResult.DELIVERED, "failed": DeliveryResult.FAILED, "withdrawn": DeliveryResult.FAILED}


def find_unreported(db: Store, limit: int) -> dict[str, list[str]]:
    """Find finished deliveries that escalation has not processed yet. Map each notification id to its alarm ids.

    Each alarm of a digest counts towards ``limit``. Raises StoreError.
    """
    unreported: dict[str, list[str]] = {}
    alarm_count = 0
    with (
        store_errors("reading notifications"),
        db[COLLECTION].find(UNREPORTED, ["alarm_id", "alarms"], limit=limit) as entries,
    ):
        for entry in entries:
            unreported[entry["_id"]] = entry.get("alarms") or [entry["alarm_id"]]
            alarm_count += len(unreported[entry["_id"]])
            if alarm_count >= limit:
                break
    return unreported


def seen_update(notification_ids: Collection[str]) -> Update:
    """Return the write that marks these delivery results as seen, except for notifications retried in the meantime."""
    return Update(UNREPORTED | {"_id": {"$in": sorted(notification_ids)}}, {"$unset": {"watched": True}})


def of_notifications(db: Store, notification_ids: Collection[str]) -> dict[str, DeliveryResult]:
    """Return the delivery result of each notification, or of the digest that includes it. Raises StoreError."""
    with store_errors("reading notifications"):
        entries = list(db[COLLECTION].find({"_id": {"$in": sorted(notification_ids)}}, ["state", "digest"]))
        digest_ids = sorted({entry["digest"] for entry in entries if "digest" in entry})
        digests = db[COLLECTION].find({"_id": {"$in": digest_ids}}, ["state"]) if digest_ids else ()
        digest_states = {digest["_id"]: digest["state"] for digest in digests}
    states = {entry["_id"]: digest_states.get(entry.get("digest")) or entry["state"] for entry in entries}
    return {name: _RESULTS.get(state, DeliveryResult.PENDING) for name, state in states.items()}
