"""Stores the incident updates and secret links of status pages."""

from collections.abc import Collection

import msgspec
from pymongo import ASCENDING, DESCENDING, IndexModel

from canopsis.core.rules.rule import parse
from canopsis.core.status_pages.status_page import KIND, IncidentUpdate, StatusPage
from canopsis.store import rules
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.status_pages import announcements, subscribers

UPDATES, LINKS = "status_page_updates", "status_page_links"

INDEXES = (IndexModel([("page", ASCENDING), ("created", DESCENDING)], name="by_page"),)

MAX_UPDATES = 500

_NEWEST_FIRST = [("created", DESCENDING), ("_id", DESCENDING)]


def get_page(db: Store, page_id: str) -> StatusPage | None:
    """Return a status page, or None if it does not exist or this release cannot use it. Raises StoreError."""
    stored = rules.get_all(db, KIND.name, [page_id]).get(page_id)
    return None if stored is None or "unusable" in stored else parse(StatusPage, rules.without_metadata(stored))


def updates(db: Store, page_id: str) -> list[IncidentUpdate]:
    """Return the latest incident updates of a status page, newest first. Raises StoreError."""
    with store_errors("reading incident updates"):
        documents = list(db[UPDATES].find({"page": page_id}, sort=_NEWEST_FIRST, limit=MAX_UPDATES))
    return msgspec.convert(documents, list[IncidentUpdate])


def add_update(db: Store, update: IncidentUpdate) -> None:
    with store_errors("storing an incident update"):
        db[UPDATES].insert_one(msgspec.to_builtins(update))


def unannounced_updates(db: Store, page_id: str, since: float) -> list[IncidentUpdate]:
    """Return the updates that have not been queued for subscribers yet, oldest first. Raises StoreError."""
    wanted = {"page": page_id, "created": {"$gt": since}, "announced": None}
    with store_errors("reading incident updates"):
        documents = list(db[UPDATES].find(wanted, sort=_NEWEST_FIRST))
    return msgspec.convert(documents[::-1], list[IncidentUpdate])


def mark_announced(db: Store, update_id: str) -> None:
    with store_errors("storing an incident update"):
        if not db[UPDATES].update_one({"_id": update_id}, {"$set": {"announced": True}}).matched_count:
            # It was withdrawn while it was being queued.
            db[announcements.COLLECTION].delete_one({"_id": update_id})


def delete_update(db: Store, page_id: str, update_id: str) -> IncidentUpdate | None:
    """Delete an incident update and its queued mail. Return it, or None if it does not exist. Raises StoreError."""
    with store_errors("deleting an incident update"):
        deleted = db[UPDATES].find_one_and_delete({"_id": update_id, "page": page_id})
        db[announcements.COLLECTION].delete_one({"_id": update_id, "page": page_id})
    return None if deleted is None else msgspec.convert(deleted, IncidentUpdate)


def link_key(db: Store, page_id: str) -> str:
    """Return the secret in the link of a page, or an empty string if it has no link. Raises StoreError."""
    with store_errors("reading a status page"):
        document = db[LINKS].find_one({"_id": page_id})
    return str(document["key"]) if document else ""


def set_link_key(db: Store, page_id: str, key: str) -> None:
    with store_errors("storing the link of a status page"):
        db[LINKS].replace_one({"_id": page_id}, {"key": key}, upsert=True)


def forget(db: Store, page_ids: Collection[str]) -> None:
    """Delete what belongs to deleted pages, so that a new page with the same id does not inherit it."""
    with store_errors("deleting a status page"):
        for name in (LINKS, announcements.WORK):
            db[name].delete_many({"_id": {"$in": list(page_ids)}})
        for name in (UPDATES, subscribers.COLLECTION, subscribers.OPT_OUTS, announcements.COLLECTION):
            db[name].delete_many({"page": {"$in": list(page_ids)}})
