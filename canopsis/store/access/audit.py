"""The audit trail: each change with its user, time, origin, and old and new value.

``{_id, at, user, via, address, right, method, path, status, reason, before, after}``; ids are in order of time,
``before`` and ``after`` are JSON in bytes. An entry is written before the change, so that none goes without one, and
gets its outcome afterwards. Nothing else changes an entry; the database deletes those whose time is over.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from typing import Annotated, Any

import msgspec
from pymongo import ASCENDING, IndexModel

from canopsis.core.parameters import moment, text
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Listing, Page, Query, date_of, fetch, given, window

COLLECTION = "audit"

INDEXES = (IndexModel([("user", ASCENDING), ("_id", ASCENDING)], name="by_user"),)

MOST_BYTES = 1 << 20
"""Bytes of JSON that are kept of what was there before, and of what is there after."""

_LIST = Listing(COLLECTION, {"at": "_id"}, "-at", ("at",), by_key=True)
_ENCODER = msgspec.json.Encoder(enc_hook=str)
_KEPT = ("before", "after")


class Entry(msgspec.Struct, kw_only=True):
    """One action of a user. ``right`` is the right that it needed, such as ``alarms:act``; ``via`` the login method.

    ``status`` is that of the answer, None while it is not known; ``reason`` why it was refused.
    """

    id: str = msgspec.field(name="_id")
    at: datetime
    user: str
    via: str = ""
    address: str = ""
    right: str
    method: str = ""
    path: str = ""
    status: int | None = None
    reason: str = ""
    before: Any = None
    after: Any = None


class AuditQuery(Query, frozen=True):
    """Which entries. ``since`` and ``until`` are in seconds since the epoch."""

    LIST = _LIST

    user: Annotated[str | None, text("Only actions of this user.")] = None
    right: Annotated[str | None, text("Only actions that needed this right, such as alarms:act.")] = None
    path: Annotated[str | None, text("Only actions on this API path.")] = None
    since: Annotated[float | None, moment("Only entries at this time or later.")] = msgspec.field(
        name="from", default=None
    )
    until: Annotated[float | None, moment("Only entries before this time.")] = msgspec.field(name="to", default=None)


def add(db: Store, entry: Entry) -> None:
    """Write an entry. Raises StoreError."""
    document = msgspec.to_builtins(entry, builtin_types=(datetime,), enc_hook=str)
    with store_errors("writing the audit trail"):
        db[COLLECTION].insert_one(document | _kept(document))


def conclude(db: Store, entry_id: str, status: int, reason: str, facts: Mapping[str, Any]) -> None:
    """Say what came of an entry; ``facts`` are ``before`` and ``after``, where there are some. Raises StoreError."""
    with store_errors("writing the audit trail"):
        outcome: Document = {"status": status, "reason": reason} | _kept(facts)
        db[COLLECTION].update_one({"_id": entry_id, "status": None}, {"$set": outcome})


def listing(db: Store, query: AuditQuery) -> Page:
    """Return a page of entries, the latest first. Raises InputError, StoreError."""
    facts: Document = {"user": query.user, "right": query.right, "path": query.path}
    page = fetch(db, _LIST, given(**facts, at=window(date_of(query.since), date_of(query.until))), query.paging)
    return replace(page, data=[_shown(each) for each in page.data])


def get(db: Store, entry_id: str) -> Document | None:
    """Return an entry by its id. Raises StoreError."""
    with store_errors("reading the audit trail"):
        found = db[COLLECTION].find_one({"_id": entry_id})
    return None if found is None else _shown(found)


def _kept(facts: Mapping[str, Any]) -> Document:
    encoded = {name: _ENCODER.encode(facts[name]) for name in _KEPT if facts.get(name) is not None}
    return {
        name: found if len(found) <= MOST_BYTES else _ENCODER.encode(f"left out: {len(found)} bytes")
        for name, found in encoded.items()
    }


def _shown(entry: Document) -> Document:
    return entry | {name: msgspec.json.decode(entry[name]) for name in _KEPT if entry.get(name) is not None}
