"""Marks: a message without events goes through queues, and their readers tell here when all before it is done."""

from __future__ import annotations

from collections.abc import Iterable

from canopsis.store.coordination.leases import COLLECTION
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Update, Writes

BODY = b"[]"
"""The body of a mark. Its message id is the mark's id."""


def expect(db: Store, host: str, mark: str, queues: Iterable[str]) -> None:
    """Note that ``host`` waits for ``mark`` in ``queues``, and no longer for an earlier one. Raises StoreError."""
    with store_errors("setting a mark"):
        db[COLLECTION].replace_one({"_id": f"mark:{host}"}, {"mark": mark, "queues": list(queues)}, upsert=True)


def waiting(db: Store, host: str) -> list[str]:
    """Return the queues that the mark of ``host`` has not passed. Raises StoreError."""
    with store_errors("looking for a mark"):
        found = db[COLLECTION].find_one({"_id": f"mark:{host}"})
    return list(found["queues"]) if found else []


def passed(marks: Iterable[tuple[str, str]]) -> Writes:
    """Return the writes which say that each (mark, queue) has passed."""
    return {COLLECTION: [Update({"mark": mark}, {"$pull": {"queues": queue}}) for mark, queue in marks]}
