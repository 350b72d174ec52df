"""Idempotency keys: a repeated request gets the stored response and is not run again.

``{_id, digest, begun, status, headers, body}``; those after ``begun`` are there once it is answered.
"""

from __future__ import annotations

import zlib
from collections.abc import Mapping
from datetime import datetime, timedelta

import msgspec
from pymongo import ASCENDING, IndexModel

from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document

COLLECTION = "answers"

KEPT = 86_400
"""Seconds for which an answer is kept."""

LOST = timedelta(minutes=2)
"""After so long without an answer its web server is taken to have died over it: the request may be done again."""

INDEXES = (IndexModel([("begun", ASCENDING)], name="expiry", expireAfterSeconds=KEPT),)


class Answer(msgspec.Struct, frozen=True):
    """What is known of a request: the digest of what was sent, and the answer; ``status`` 0 while there is none."""

    digest: str
    status: int = 0
    headers: Mapping[str, str] = {}
    body: bytes = b""


def begin(db: Store, key: str, digest: str, now: datetime) -> Answer | None:
    """Take note of a request that begins; return what is known of one with its key, None when it is to be done.

    Raises StoreError.
    """
    new = {"digest": digest, "begun": now}
    with store_errors("writing answers"):
        found = db[COLLECTION].find_one_and_update({"_id": key}, {"$setOnInsert": new}, upsert=True)
        if found is None:
            return None
        if "status" not in found and found["begun"] < now - LOST:
            taken = db[COLLECTION].update_one({"_id": key, "begun": found["begun"]}, {"$set": new})
            return None if taken.modified_count else Answer(found["digest"])
    if "status" not in found:
        return Answer(found["digest"])
    return Answer(found["digest"], found["status"], found["headers"], zlib.decompress(found["body"]))


def keep(db: Store, key: str, answer: Answer) -> None:
    """Keep the answer to a request. Raises StoreError."""
    facts: Document = {"status": answer.status, "headers": answer.headers, "body": zlib.compress(answer.body, 1)}
    with store_errors("writing answers"):
        db[COLLECTION].update_one({"_id": key, "digest": answer.digest}, {"$set": facts})


def forget(db: Store, key: str) -> None:
    """Forget a request that did nothing: it may be sent again, and changed. Raises StoreError."""
    with store_errors("writing answers"):
        db[COLLECTION].delete_one({"_id": key})
