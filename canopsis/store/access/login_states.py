"""Pending logins at an external login server. The store sees only the SHA-256 of a state."""

from __future__ import annotations

from pymongo import ASCENDING, IndexModel

from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document

COLLECTION = "departures"

INDEXES = (IndexModel([("expires", ASCENDING)], name="expiry", expireAfterSeconds=0),)

LASTS = 600.0
"""Seconds that somebody has to log in there."""


def add(db: Store, state_sha256: str, provider: str, facts: Document) -> None:
    """Remember that a browser leaves for a ``provider``, with ``facts``. Raises StoreError."""
    expires = {"$dateAdd": {"startDate": "$$NOW", "unit": "second", "amount": int(LASTS)}}
    fields = {"provider": provider, "facts": {"$literal": facts}, "expires": expires}
    with store_errors("writing departures"):
        db[COLLECTION].update_one({"_id": state_sha256}, [{"$set": fields}], upsert=True)


def take(db: Store, state_sha256: str, provider: str) -> Document | None:
    """Return the facts of a browser that comes back, and forget them; None when it is too late. Raises StoreError."""
    alive = {"_id": state_sha256, "provider": provider, "$expr": {"$gt": ["$expires", "$$NOW"]}}
    with store_errors("reading departures"):
        found = db[COLLECTION].find_one_and_delete(alive)
    return found["facts"] if found else None
