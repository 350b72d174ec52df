"""The ticket that a receiver has made of an alarm; ``_id`` is the mark of its messages.

It outlives the notifications, since an alarm may be open for longer than those are kept.
"""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

import msgspec
from pymongo import ASCENDING, IndexModel

from canopsis.core.rules.notification import Filed
from canopsis.store import notifications
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document, Update

COLLECTION = "tickets"

MOST_ANNOUNCED = 1000
"""Tickets that one beat announces."""

_UNANNOUNCED: Document = {"news.event_id": {"$gt": ""}}

INDEXES = (
    IndexModel([("news.event_id", ASCENDING)], name="unannounced", partialFilterExpression=_UNANNOUNCED),
    # As long as a notification that failed can be tried again.
    IndexModel([("ended", ASCENDING)], name="expiry", expireAfterSeconds=notifications.KEPT, sparse=True),
)


class News(msgspec.Struct, frozen=True):
    """What the event ``event_id`` is to tell an alarm: ``system`` has made ``ticket``. ``names`` are its entity's."""

    event_id: str
    alarm_id: str
    names: dict[str, Any]
    system: str
    ticket: Filed


class Tracked(msgspec.Struct, frozen=True):
    """``told`` is the id of the newest message that the receiver took, ``ended`` is when it took the end."""

    ticket: Filed | None = None
    told: str = ""
    ended: datetime | None = None


def get(db: Store, mark: str) -> Tracked:
    """Return what is known of a ticket, which may be nothing. Raises StoreError."""
    with store_errors("reading tickets"):
        return msgspec.convert(db[COLLECTION].find_one({"_id": mark}) or {}, Tracked)


def keep(db: Store, mark: str, told: str, news: News | None) -> None:
    """Note that the receiver took a message; ``news`` is for a ticket that was not known. Raises StoreError."""
    new = {"news": news, "ticket": news.ticket} if news else {}
    _set(db, mark, msgspec.to_builtins({"told": told, **new}))


def end(db: Store, mark: str, now: float) -> None:
    """Note that the receiver took the end of the alarm. Raises StoreError."""
    _set(db, mark, {"ended": datetime.fromtimestamp(now, UTC)})


def _set(db: Store, mark: str, fields: Document) -> None:
    with store_errors("writing tickets"):
        db[COLLECTION].update_one({"_id": mark}, {"$set": fields}, upsert=True)


def unannounced(db: Store) -> list[News]:
    """Return news that the broker may not have yet. Raises StoreError."""
    with store_errors("reading tickets"):
        found = db[COLLECTION].find(_UNANNOUNCED, ["news"], limit=MOST_ANNOUNCED)
        return [msgspec.convert(each["news"], News) for each in found]


def announced(news: list[News]) -> Update:
    """Return the write that forgets ``news``."""
    return Update({"news.event_id": {"$gt": "", "$in": [each.event_id for each in news]}}, {"$unset": {"news": True}})
