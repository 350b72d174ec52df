"""Saved views of lists, private or shared.

``{_id, title, screen, query, layout, shared, start, owner, rev, created, updated}``. One that is not shared is its
owner's alone: nobody else finds it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import Annotated, Any

import msgspec
from pymongo import ASCENDING, IndexModel
from pymongo.client_session import ClientSession

from canopsis.core.parameters import flag, text, words
from canopsis.errors import InputError
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Listing, Page, Query, fetch, given, search

COLLECTION = "views"

INDEXES = (
    IndexModel([("owner", ASCENDING), ("title", ASCENDING)], name="by_owner"),
    IndexModel([("shared", ASCENDING), ("title", ASCENDING)], name="by_sharing"),
)

MOST_VIEWS = 200
"""Of one user."""

_LIST = Listing(COLLECTION, {"title": "title"}, "title", personal=True)


class View(msgspec.Struct, kw_only=True, forbid_unknown_fields=True):
    """A view. ``query`` has the parameters of its list, ``start`` the roles whose first page it is."""

    id: str
    title: str
    screen: str
    query: dict[str, Any]
    layout: dict[str, Any]
    shared: bool
    start: list[str]


class ViewQuery(Query, frozen=True):
    """Which views."""

    LIST = _LIST

    screen: Annotated[str | None, text("Only views of this screen, as in `alarms`.", 64)] = None
    role: Annotated[str | None, text("Only views that are the start page of this role.", 64)] = None
    shared: Annotated[bool | None, flag("Only views that are, or are not, shared.")] = None
    search: Annotated[str, words("Words to find in the title.")] = ""


def listing(db: Store, query: ViewQuery, user: str) -> Page:
    """Return a page of the views that ``user`` sees, by title. Raises InputError, StoreError."""
    condition = given(screen=query.screen, start=query.role, shared=query.shared) | search(query.search, ("title",))
    page = fetch(db, _LIST, {"$and": [condition, _seen_by(user)]}, query.paging)
    return replace(page, data=list(map(_shown, page.data)))


def get(db: Store, view_id: str, user: str) -> Document | None:
    """Return a view, None where ``user`` sees none. Raises StoreError."""
    with store_errors("reading views"):
        found = db[COLLECTION].find_one({"_id": view_id} | _seen_by(user))
    return _shown(found) if found else None


def shared(db: Store) -> dict[str, Document]:
    """Return the shared views by id. Raises StoreError."""
    with store_errors("reading views"):
        return {each["_id"]: _shown(each) for each in db[COLLECTION].find({"shared": True})}


def obstacles(db: Store, view_ids: Sequence[str], author: str) -> dict[str, InputError]:
    """Return what ``put`` would raise for each of these new shared views, stored in this order. Raises StoreError."""
    with store_errors("reading views"):
        owners = {each["_id"]: each["owner"] for each in db[COLLECTION].find({"_id": {"$in": view_ids}}, ["owner"])}
        room = max(0, MOST_VIEWS - db[COLLECTION].count_documents({"owner": author}))
    taken = {key: _taken(key) for key, owner in owners.items() if owner != author}
    return taken | {key: _no_room() for key in [key for key in view_ids if key not in owners][room:]}


def put(db: Store, view: View, author: str, rev: int | None) -> Document | None:
    """Store a view, a new one or in place of another; ``rev`` is the revision that is replaced, 0 for none.

    Returns the view as it is stored; None when it has another revision. It stays its owner's, whoever changes it.
    Raises InputError for an id that somebody else's own view has, and for too many views; StoreError.
    """
    facts = msgspec.structs.asdict(view)
    key = facts.pop("id")

    def write(session: ClientSession) -> Document | None:
        old = db[COLLECTION].find_one({"_id": key}, session=session)
        if rev is not None and rev != (old["rev"] if old else 0):
            return None
        if old is None:
            _demand_room(db, author, session)
        elif not old["shared"] and old["owner"] != author:
            raise _taken(key)
        now = datetime.now(UTC)
        kept = {"owner": old["owner"], "created": old["created"]} if old else {"owner": author, "created": now}
        document = {"_id": key} | facts | kept | {"updated": now, "rev": old["rev"] + 1 if old else 1}
        db[COLLECTION].replace_one({"_id": key}, document, upsert=True, session=session)
        return document

    with store_errors("writing views"), db.client.start_session() as session:
        stored = session.with_transaction(write)
    return _shown(stored) if stored else None


def delete(db: Store, view_id: str, rev: int | None) -> bool:
    """Delete a view; False when there is none, of revision ``rev``. Raises StoreError."""
    with store_errors("writing views"):
        return db[COLLECTION].delete_one({"_id": view_id} | given(rev=rev)).deleted_count == 1


def delete_of(db: Store, user: str) -> None:
    """Delete the views that only ``user`` sees. Raises StoreError."""
    with store_errors("writing views"):
        db[COLLECTION].delete_many({"owner": user, "shared": False})


def _demand_room(db: Store, owner: str, session: ClientSession) -> None:
    if db[COLLECTION].count_documents({"owner": owner}, limit=MOST_VIEWS, session=session) >= MOST_VIEWS:
        raise _no_room()


def _no_room() -> InputError:
    return InputError("id", "one more", f"at most {MOST_VIEWS} views per user: delete one first")


def _taken(view_id: str) -> InputError:
    return InputError("id", view_id, "an id that no other view has")


def _seen_by(user: str) -> Document:
    return {"$or": [{"owner": user}, {"shared": True}]}


def _shown(stored: Document) -> Document:
    return {"id": stored["_id"]} | {name: value for name, value in stored.items() if name != "_id"}
