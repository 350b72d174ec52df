"""Stores login sessions, keyed by the SHA-256 of the session token. The token itself is never stored."""

from dataclasses import replace
from typing import Annotated

from pymongo import ASCENDING, DESCENDING, IndexModel

from canopsis.core.parameters import text, words
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Listing, Page, Query, build_filter, fetch, search

COLLECTION = "sessions"

INDEXES = (
    IndexModel([("user", ASCENDING), ("created", DESCENDING)], name="by_user"),
    IndexModel([("created", DESCENDING)], name="by_time"),
    IndexModel([("login", ASCENDING)], name="by_login", sparse=True),
    IndexModel([("expires", ASCENDING)], name="expiry", expireAfterSeconds=0),
)

_ALIVE: Document = {"$expr": {"$gt": ["$expires", "$$NOW"]}}


class OwnSessionQuery(Query, frozen=True):
    """A query for the current user's own sessions."""

    LIST = Listing(COLLECTION, {"created": "created"}, "-created")

    search: Annotated[str, words("Words to find in the user, the address or the browser.")] = ""


class SessionQuery(OwnSessionQuery, frozen=True):
    """A query for the sessions of all users, or of one user."""

    user: Annotated[str | None, text("Only sessions of this user.", 64)] = None


def create(db: Store, /, token_sha256: str, user: str, lifetime: float, **facts: object) -> None:
    """Create a session that expires after ``lifetime`` seconds, with ``facts`` as extra fields. Raises StoreError."""
    fields = {"user": user, "created": "$$NOW", "expires": _after(lifetime), **_literal(facts)}
    with store_errors("writing sessions"):
        db[COLLECTION].update_one({"_id": token_sha256}, [{"$set": fields}], upsert=True)


def find(db: Store, token_sha256: str) -> Document | None:
    """Return the session with this token hash, or None if it is unknown or expired. Raises StoreError."""
    with store_errors("reading sessions"):
        return db[COLLECTION].find_one({"_id": token_sha256} | _ALIVE)


def listing(db: Store, query: SessionQuery) -> Page:
    """Return a page of the active sessions, newest first. Raises InputError, StoreError."""
    condition = build_filter(user=query.user) | search(query.search, ("user", "address", "browser"))
    page = fetch(db, query.LIST, condition | _ALIVE, query.paging)
    return replace(page, data=list(map(_to_api, page.data)))


def _to_api(session: Document) -> Document:
    known = {name: session.get(name, "") for name in ("user", "address", "browser")}
    return {"id": session["_id"], "created": session["created"], "expires": session["expires"]} | known


def delete(db: Store, token_sha256: str) -> bool:
    """Delete a session. Return False if it does not exist. Raises StoreError."""
    with store_errors("writing sessions"):
        return db[COLLECTION].delete_one({"_id": token_sha256}).deleted_count == 1


def end_login(db: Store, login_sha256: str) -> str | None:
    """End the session created by a single sign-on login, and return its user name, if any. Raises StoreError."""
    with store_errors("writing sessions"):
        session = db[COLLECTION].find_one_and_delete({"login": login_sha256})
    return str(session["user"]) if session else None


def end(db: Store, user: str | None, but: str = "", bound_to: str | None = None) -> int:
    """End the sessions of ``user`` (None: all users), and return their number. Raises StoreError.

    The session with the id ``but`` is kept, as are those whose credential fingerprint equals ``bound_to``.
    """
    condition = {"_id": {"$ne": but}} | build_filter(user=user)
    if bound_to is not None:
        condition["binding"] = {"$ne": bound_to}
    with store_errors("writing sessions"):
        return db[COLLECTION].delete_many(condition).deleted_count


def _after(seconds: float) -> Document:
    return {"$dateAdd": {"startDate": "$$NOW", "unit": "millisecond", "amount": int(seconds * 1000)}}


def _literal(facts: dict[str, object]) -> Document:
    return {name: {"$literal": value} for name, value in facts.items()}
