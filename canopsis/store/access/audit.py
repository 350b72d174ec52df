"""The audit trail: each change with its user, time, origin, and old and new value.

``{_id, at, user, via, address, right, method, path, status, reason, before, after}``. Ids sort by time, and ``before``
and ``after`` are JSON in bytes. An entry is written before the change, so that no change goes unrecorded, and its
outcome is added afterwards. It is then immutable until it expires.
"""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from typing import Annotated, Any

import msgspec
from pymongo import ASCENDING, IndexModel

from canopsis.core.parameters import moment, text, words
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Listing, Page, Query, build_filter, date_of, fetch, search, window

COLLECTION = "audit"

INDEXES = (IndexModel([("user", ASCENDING), ("_id", ASCENDING)], name="by_user"),)

MAX_VALUE_BYTES = 1 << 20
"""The maximum size of the JSON stored for the old value, and for the new value."""

_LIST = Listing(COLLECTION, {"at": "_id"}, "-at", ("at",), by_key=True)
_ENCODER = msgspec.json.Encoder(enc_hook=str)
_JSON_FIELDS = ("before", "after")


class AuditEntry(msgspec.Struct, kw_only=True):
    """An audit record of one user action.

    - ``right``: the permission that the action needed, such as ``alarms:act``.
    - ``via``: the login method.
    - ``status``: the HTTP status of the response, or null while it is unknown.
    - ``reason``: why the request was rejected.
    """

    id: str = msgspec.field(name="_id")
    at: datetime
    # Not a ``Login``, which screens show by name: names can change, and two people can share one.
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
    """Filters for the audit trail. ``since`` and ``until`` are Unix times."""

    LIST = _LIST

    user: Annotated[str | None, text("Only actions of this user.")] = None
    right: Annotated[str | None, text("Only actions that needed this right, such as alarms:act.")] = None
    path: Annotated[str | None, text("Only actions on this API path.")] = None
    search: Annotated[str, words("Words to find in the user, the right, the path, the reason or the address.")] = ""
    since: Annotated[float | None, moment("Only entries at this time or later.")] = msgspec.field(
        name="from", default=None
    )
    until: Annotated[float | None, moment("Only entries before this time.")] = msgspec.field(name="to", default=None)


def add(db: Store, entry: AuditEntry) -> None:
    document = msgspec.to_builtins(entry, builtin_types=(datetime,), enc_hook=str)
    with store_errors("writing the audit trail"):
        db[COLLECTION].insert_one(document | _encode_values(document))


def conclude(db: Store, entry_id: str, status: int, reason: str, facts: Mapping[str, Any]) -> None:
    """Add a request's HTTP status and rejection reason to its audit entry. Raises StoreError.

    ``facts`` may hold the changed object's old and new value, as ``before`` and ``after``.
    """
    with store_errors("writing the audit trail"):
        outcome: Document = {"status": status, "reason": reason} | _encode_values(facts)
        db[COLLECTION].update_one({"_id": entry_id, "status": None}, {"$set": outcome})


def listing(db: Store, query: AuditQuery) -> Page:
    """Return a page of audit entries, newest first. Raises InputError, StoreError."""
    facts: Document = {"user": query.user, "right": query.right, "path": query.path}
    condition = build_filter(**facts, at=window(date_of(query.since), date_of(query.until)))
    condition |= search(query.search, ("user", "right", "path", "reason", "address"))
    page = fetch(db, _LIST, condition, query.paging)
    return replace(page, data=[_to_api(entry) for entry in page.data])


def get(db: Store, entry_id: str) -> Document | None:
    with store_errors("reading the audit trail"):
        document = db[COLLECTION].find_one({"_id": entry_id})
    return None if document is None else _to_api(document)


def _encode_values(facts: Mapping[str, Any]) -> Document:
    encoded = {name: _ENCODER.encode(facts[name]) for name in _JSON_FIELDS if facts.get(name) is not None}
    return {
        name: encoded_value
        if len(encoded_value) <= MAX_VALUE_BYTES
        else _ENCODER.encode(f"left out: {len(encoded_value)} bytes")
        for name, encoded_value in encoded.items()
    }


def _to_api(entry: Document) -> Document:
    return entry | {name: msgspec.json.decode(entry[name]) for name in _JSON_FIELDS if entry.get(name) is not None}
