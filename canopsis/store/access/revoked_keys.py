"""Remembers the API keys that were revoked, so that a tool which still posts with one is told apart from a stranger."""

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Annotated

import msgspec
from pymongo import ASCENDING, IndexModel
from pymongo.client_session import ClientSession

from canopsis.core.parameters import words
from canopsis.core.subject import entity_label
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Listing, Page, Query, date_of, fetch, search

COLLECTION = "revoked_keys"

INDEXES = (IndexModel([("id", ASCENDING)], name="by_id"),)

_LIST = Listing(COLLECTION, {"revoked": "revoked"}, "-revoked")


class RevokedKey(msgspec.Struct, kw_only=True, frozen=True):
    """A key that was revoked or replaced, or whose user was deleted.

    Attributes:
        id: Identifies it in the API, which never shows a hash.
        roles, limit: The roles of its user and its own role, when it was revoked.
        sends_as: The name of its source in the formats that have none, such as PagerDuty's.
        sources: The ids of the sources that have sent with it.
        is_watched: Whether a post with it raises an alarm.
    """

    sha256: str = msgspec.field(name="_id")
    id: str
    user: str
    name: str
    revoked: float
    roles: list[str]
    limit: str | None
    sends_as: str
    sources: list[str]
    is_watched: bool = True


class RevokedKeyQuery(Query, frozen=True):
    """A query for the revoked keys whose posts raise an alarm."""

    LIST = _LIST

    search: Annotated[str, words("Words to find in the name, the user or the sources.")] = ""


def update(db: Store, session: ClientSession, *, revoked: Sequence[RevokedKey], added: Collection[str]) -> None:
    """Store newly revoked keys, and forget the hashes that somebody has put to use again."""
    if added:
        db[COLLECTION].delete_many({"_id": {"$in": list(added)}}, session=session)
    for key in revoked:
        db[COLLECTION].replace_one({"_id": key.sha256}, msgspec.to_builtins(key), upsert=True, session=session)


def find_watched(db: Store, sha256: str) -> RevokedKey | None:
    with store_errors("reading revoked keys"):
        document = db[COLLECTION].find_one({"_id": sha256, "is_watched": True})
    return msgspec.convert(document, RevokedKey) if document else None


def listing(db: Store, query: RevokedKeyQuery) -> Page:
    """Return a page of the watched keys, without their hashes. Raises InputError, StoreError."""
    page = fetch(db, _LIST, {"is_watched": True} | search(query.search, ("name", "user", "sources")), query.paging)
    return replace(page, data=list(map(_to_api, page.data)))


def ignore(db: Store, revocation_id: str) -> Document | None:
    """Stop watching a key, and return it without its hash. It stays revoked. Raises StoreError."""
    with store_errors("writing revoked keys"):
        document = db[COLLECTION].find_one_and_update(
            {"id": revocation_id, "is_watched": True}, {"$set": {"is_watched": False}}
        )
    return _to_api(document) if document else None


def find_ids(db: Store, *, user: str, name: str) -> list[str]:
    """Return the ids of the watched keys that a user had under one name. Raises StoreError."""
    with store_errors("reading revoked keys"):
        return list(db[COLLECTION].distinct("id", {"user": user, "name": name, "is_watched": True}))


def _to_api(stored: Document) -> Document:
    return {
        "id": stored["id"],
        "user": stored["user"],
        "name": stored["name"],
        "revoked": date_of(stored["revoked"]),
        "sources": [entity_label(source_id) for source_id in stored["sources"]],
    }
