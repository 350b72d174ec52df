"""Idempotency keys: a repeated request gets the stored response and is not run again.

``{_id, digest, begun, status, headers, body}``. The last three fields are added when the response is ready.
"""

import re
import zlib
from collections.abc import Collection, Mapping
from datetime import datetime, timedelta

import msgspec
from pymongo import ASCENDING, IndexModel

from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document

COLLECTION = "answers"

KEPT = 86_400
"""Seconds for which a response is kept."""

ABANDONED_AFTER = timedelta(minutes=2)
"""If a request has no response after this long, its web server is presumed dead and the request may run again."""

INDEXES = (IndexModel([("begun", ASCENDING)], name="expiry", expireAfterSeconds=KEPT),)


class StoredResponse(msgspec.Struct, frozen=True):
    """The hash of an idempotent request and its stored HTTP response. ``status`` is 0 while it is in progress."""

    digest: str
    status: int = 0
    headers: Mapping[str, str] = {}
    body: bytes = b""


def begin(db: Store, key: str, digest: str, now: datetime) -> StoredResponse | None:
    """Register an idempotency key. Return the earlier request's record, or None to proceed. Raises StoreError."""
    new = {"digest": digest, "begun": now}
    with store_errors("writing idempotency keys"):
        stored = db[COLLECTION].find_one_and_update({"_id": key}, {"$setOnInsert": new}, upsert=True)
        if stored is None:
            return None
        if "status" not in stored and stored["begun"] < now - ABANDONED_AFTER:
            taken = db[COLLECTION].update_one({"_id": key, "begun": stored["begun"]}, {"$set": new})
            return None if taken.modified_count else StoredResponse(stored["digest"])
    if "status" not in stored:
        return StoredResponse(stored["digest"])
    return StoredResponse(stored["digest"], stored["status"], stored["headers"], zlib.decompress(stored["body"]))


def keep(db: Store, key: str, answer: StoredResponse) -> None:
    """Store the response to a request under its idempotency key. Raises StoreError."""
    facts: Document = {"status": answer.status, "headers": answer.headers, "body": zlib.compress(answer.body, 1)}
    with store_errors("writing idempotency keys"):
        db[COLLECTION].update_one({"_id": key, "digest": answer.digest}, {"$set": facts})


def forget(db: Store, key: str) -> None:
    """Release the idempotency key of a request that had no effect, so that it can be reused. Raises StoreError."""
    with store_errors("writing idempotency keys"):
        db[COLLECTION].delete_one({"_id": key})


def forget_creations(db: Store, item_ids: Collection[str]) -> None:
    """Delete the stored responses of the requests that created these items. Raises StoreError."""
    locations = [re.compile(f"/{re.escape(item_id)}$") for item_id in item_ids]
    with store_errors("writing idempotency keys"):
        db[COLLECTION].delete_many({"headers.Location": {"$in": locations}})
