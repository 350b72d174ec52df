"""Stores the incident updates and secret links of status pages. ``store/rules.py`` stores the pages themselves."""

from __future__ import annotations

from collections.abc import Collection

import msgspec
from pymongo import ASCENDING, DESCENDING, IndexModel

from canopsis.core.status_pages.status_page import IncidentUpdate
from canopsis.store.mongo.client import Store, store_errors

UPDATES, LINKS = "status_page_updates", "status_page_links"

INDEXES = (IndexModel([("page", ASCENDING), ("created", DESCENDING)], name="by_page"),)

MAX_UPDATES = 500

_NEWEST_FIRST = [("created", DESCENDING), ("_id", DESCENDING)]


def updates(db: Store, page_id: str) -> list[IncidentUpdate]:
    """Return the latest incident updates of a status page, newest first. Raises StoreError."""
    with store_errors("reading incident updates"):
        found = list(db[UPDATES].find({"page": page_id}, sort=_NEWEST_FIRST, limit=MAX_UPDATES))
    return msgspec.convert(found, list[IncidentUpdate])


def add_update(db: Store, update: IncidentUpdate) -> None:
    with store_errors("storing an incident update"):
        db[UPDATES].insert_one(msgspec.to_builtins(update))


def delete_update(db: Store, page_id: str, update_id: str) -> IncidentUpdate | None:
    """Delete an incident update of a status page and return it, or None if it does not exist. Raises StoreError."""
    with store_errors("deleting an incident update"):
        found = db[UPDATES].find_one_and_delete({"_id": update_id, "page": page_id})
    return None if found is None else msgspec.convert(found, IncidentUpdate)


def link_key(db: Store, page_id: str) -> str:
    """Return the secret in the link of a page, or an empty string if it has no link. Raises StoreError."""
    with store_errors("reading a status page"):
        found = db[LINKS].find_one({"_id": page_id})
    return str(found["key"]) if found else ""


def set_link_key(db: Store, page_id: str, key: str) -> None:
    with store_errors("storing the link of a status page"):
        db[LINKS].replace_one({"_id": page_id}, {"key": key}, upsert=True)


def forget(db: Store, page_ids: Collection[str]) -> None:
    """Delete the links and updates of deleted pages, so that a new page with the same id does not inherit them."""
    with store_errors("deleting a status page"):
        db[LINKS].delete_many({"_id": {"$in": list(page_ids)}})
        db[UPDATES].delete_many({"page": {"$in": list(page_ids)}})
