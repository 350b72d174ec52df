"""Keeps the parts of a large file, and the batches of its import, between requests: any web server may get the next."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Literal, NamedTuple

from pymongo import ASCENDING, IndexModel

from canopsis.store.mongo.client import Store, store_errors

COLLECTION = "entity_imports"

INDEXES = (IndexModel([("expires", ASCENDING)], name="expiry", expireAfterSeconds=0),)

KEPT = 3600
"""Seconds."""


class Series(NamedTuple):
    """The parts of a file, or the batches of an import. Only their ``user`` finds them."""

    kind: Literal["part", "batch"]
    name: str
    user: str

    def key(self, number: int) -> str:
        """Return the id of one of them."""
        return f"{self.kind}/{self.name}/{number}/{self.user}"


def put(db: Store, series: Series, number: int, data: bytes, now: float) -> None:
    """Keep ``data``, in place of what has that number. Raises StoreError."""
    document = {"data": data, "expires": datetime.fromtimestamp(now + KEPT, UTC)}
    with store_errors("writing an import"):
        db[COLLECTION].replace_one({"_id": series.key(number)}, document, upsert=True)


def get(db: Store, series: Series, number: int) -> bytes | None:
    """Return what was kept, None if nothing is. Raises StoreError."""
    with store_errors("reading an import"):
        found = db[COLLECTION].find_one({"_id": series.key(number)})
    return None if found is None else bytes(found["data"])
