"""Stores the subscribers of status pages.

Each document holds its own queue of mail, so mails arrive in order, and unsubscribing also deletes the queued ones.
Beside the fields of ``Subscriber``, it has:
    page: The id of the status page.
    due: The Unix time of the next attempt, while the queue is not empty.
    purge_at: When MongoDB deletes it, while it is unconfirmed.
"""

import secrets
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Annotated

import msgspec
from pymongo import ASCENDING, IndexModel, ReturnDocument, UpdateOne
from pymongo.errors import DuplicateKeyError

from canopsis.core.parameters import words
from canopsis.core.status_pages.subscribers import (
    CONFIRMATION,
    CONFIRMATION_SECONDS,
    MAX_SUBSCRIBERS,
    SignUp,
    Subscriber,
    subscriber_id,
)
from canopsis.core.structs import prepare
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Listing, Page, Query, date_of, fetch, search

COLLECTION, SIGN_UP_COUNTS = "status_page_subscribers", "status_page_sign_up_counts"
"""The second collection has hourly counters, of sign-ups and also of sent mails."""

OPT_OUTS = "status_page_opt_outs"
"""``{_id, page}`` for each reader who has unsubscribed. The id is the subscriber's, a hash, so no address is kept."""

EXPIRY_INDEXES = (IndexModel([("purge_at", ASCENDING)], name="expiry", expireAfterSeconds=0),)
INDEXES = (
    IndexModel([("page", ASCENDING), ("address", ASCENDING)], name="by_address"),
    IndexModel([("page", ASCENDING), ("due", ASCENDING)], name="by_due"),
    IndexModel([("token", ASCENDING)], name="by_token"),
    *EXPIRY_INDEXES,
)

_LIST = Listing(COLLECTION, {"address": "address"}, "address", indexed=("address",))
_HOUR = 3600
_COUNTED_HOURS = 25
"""The last 24 hours overlap this many hours of the clock."""

prepare(Subscriber)


class SubscriberQuery(Query, frozen=True):
    """Filters for the list of subscribers."""

    LIST = _LIST

    search: Annotated[str, words("Words to find in the address.")] = ""


def listing(db: Store, page_id: str, query: SubscriberQuery) -> Page:
    return fetch(db, _LIST, {"page": page_id} | search(query.search, ("address",)), query.paging)


def get_by_token(db: Store, page_id: str, token: str) -> Subscriber | None:
    with store_errors("reading a subscriber"):
        return _decode(db[COLLECTION].find_one({"token": token, "page": page_id}))


def get_confirmed(db: Store, page_id: str, address: str) -> Subscriber | None:
    wanted = {"_id": subscriber_id(page_id, address), "confirmed": {"$exists": True}}
    with store_errors("reading a subscriber"):
        return _decode(db[COLLECTION].find_one(wanted))


def has_room_for(db: Store, page_id: str, address: str) -> bool:
    """Return whether the page is below its limit. Unconfirmed addresses do not count, so bots cannot fill it."""
    others = {"page": page_id, "address": {"$ne": address}, "confirmed": {"$exists": True}}
    with store_errors("counting subscribers"):
        return db[COLLECTION].count_documents(others) < MAX_SUBSCRIBERS


def activate(db: Store, page_id: str, address: str, *, choices: SignUp, added_by: str) -> Subscriber:
    """Create or change a subscription, which receives updates from ``choices.at`` on. Raises StoreError."""
    fields = {"services": choices.services, "language": choices.language, "audience": choices.audience}
    change = {
        "$setOnInsert": _new_fields(page_id, address),
        "$set": fields | {"added_by": added_by},
        "$min": {"confirmed": choices.at},
        "$unset": {"sign_up": "", "purge_at": "", "bounced": "", "error": ""},
    }
    key = {"_id": subscriber_id(page_id, address)}
    with store_errors("storing a subscriber"):
        stored = db[COLLECTION].find_one_and_update(key, change, upsert=True, return_document=ReturnDocument.AFTER)
    return msgspec.convert(stored, Subscriber)


def find_confirmed(db: Store, page_id: str) -> dict[str, Subscriber]:
    """Return the confirmed subscribers of a page by address, without their queues. Raises StoreError."""
    with store_errors("reading subscribers"):
        documents = db[COLLECTION].find({"page": page_id, "confirmed": {"$exists": True}}, {"queue": False})
        return {document["address"]: msgspec.convert(document, Subscriber) for document in documents}


def save_imported(db: Store, page_id: str, fields_by_address: Mapping[str, Document], now: float) -> None:
    """Create confirmed subscribers, or set these fields of existing ones. Raises StoreError."""
    writes = []
    for address, fields in fields_by_address.items():
        change = {
            "$setOnInsert": _new_fields(page_id, address),
            "$set": fields,
            "$min": {"confirmed": now},
            "$unset": {"purge_at": ""},
        }
        writes.append(UpdateOne({"_id": subscriber_id(page_id, address)}, change, upsert=True))
    with store_errors("storing subscribers"):
        db[COLLECTION].bulk_write(writes, ordered=False)


def request_confirmation(db: Store, page_id: str, address: str, sign_up: SignUp) -> None:
    """Store a sign-up and queue its confirmation mail, unless an earlier one is still valid. Raises StoreError."""
    key = {"_id": subscriber_id(page_id, address)}
    still_valid = {"sign_up.at": {"$gt": sign_up.at - CONFIRMATION_SECONDS}, "sign_up.audience": sign_up.audience}
    expiry = {"purge_at": date_of(sign_up.at + CONFIRMATION_SECONDS)}
    change = {
        "$setOnInsert": _new_fields(page_id, address) | expiry,
        # The visitor is waiting, so this mail goes before those of other subscribers.
        "$set": {"sign_up": msgspec.to_builtins(sign_up), "due": 0},
        "$addToSet": {"queue": CONFIRMATION},
    }
    # If a valid sign-up exists, the filter matches nothing and the upsert collides with it.
    with store_errors("storing a subscriber"), suppress(DuplicateKeyError):
        db[COLLECTION].update_one({**key, "$nor": [still_valid]}, change, upsert=True)
        db[COLLECTION].update_one({**key, "confirmed": None}, {"$set": expiry})


def count_sign_up(db: Store, counter: str, now: float) -> int:
    """Add one to a counter, and return its value for the current hour. Raises StoreError."""
    change = {"$inc": {"count": 1}, "$setOnInsert": {"purge_at": date_of(now + _HOUR)}}
    with store_errors("counting sign-ups"):
        before = db[SIGN_UP_COUNTS].find_one_and_update({"_id": f"{int(now // _HOUR)} {counter}"}, change, upsert=True)
    return int(before["count"]) + 1 if before else 1


def record_sent_mail(db: Store, mail_server: str, now: float) -> None:
    change = {"$inc": {"count": 1}, "$setOnInsert": {"purge_at": date_of(now + _COUNTED_HOURS * _HOUR)}}
    with store_errors("counting the mail of subscribers"):
        db[SIGN_UP_COUNTS].update_one({"_id": _mail_counter(mail_server, now)}, change, upsert=True)


def count_sent_mails(db: Store, mail_server: str, now: float) -> int:
    """Return how many mails subscribers got through a mail server in the last day. Raises StoreError."""
    keys = [_mail_counter(mail_server, now - hours * _HOUR) for hours in range(_COUNTED_HOURS)]
    with store_errors("counting the mail of subscribers"):
        return sum(counter["count"] for counter in db[SIGN_UP_COUNTS].find({"_id": {"$in": keys}}))


def _mail_counter(mail_server: str, now: float) -> str:
    return f"mails {int(now // _HOUR)} {mail_server}"


def delete(db: Store, page_id: str, key: str) -> Subscriber | None:
    """Delete a subscriber by id and return it, or None if it does not exist. Raises StoreError."""
    with store_errors("deleting a subscriber"):
        return _decode(db[COLLECTION].find_one_and_delete({"_id": key, "page": page_id}))


def unsubscribe(db: Store, page_id: str, key: str) -> None:
    """Delete a subscriber at their own request, so that no import adds them again. Raises StoreError."""
    with store_errors("deleting a subscriber"):
        db[OPT_OUTS].replace_one({"_id": key}, {"page": page_id}, upsert=True)
    delete(db, page_id, key)


def find_opt_outs(db: Store, page_id: str, addresses: Iterable[str]) -> set[str]:
    """Return those of the addresses that have ever unsubscribed from a page. Raises StoreError."""
    by_id = {subscriber_id(page_id, address): address for address in addresses}
    with store_errors("reading subscribers"):
        return {by_id[opt_out["_id"]] for opt_out in db[OPT_OUTS].find({"_id": {"$in": list(by_id)}})}


def claim_due(db: Store, page_id: str, now: float, until: float) -> Document | None:
    """Return the subscriber who has waited longest for a mail. If the sender dies, it is due again at ``until``."""
    due = {"page": page_id, "due": {"$lte": now}}
    with store_errors("reading the mail of subscribers"):
        return db[COLLECTION].find_one_and_update(due, {"$set": {"due": until}}, sort=[("due", ASCENDING)])


def finish_mail(db: Store, subscriber: Subscriber, now: float, error: str) -> None:
    """Remove the first mail from a subscriber's queue. Raises StoreError."""
    rest = {"$filter": {"input": "$queue", "cond": {"$ne": ["$$this", {"$literal": subscriber.queue[0]}]}}}
    steps: list[Document] = [
        {"$set": {"queue": rest, "error": {"$literal": error}}},
        {"$set": {"due": {"$cond": [{"$size": "$queue"}, now, "$$REMOVE"]}}},
    ]
    with store_errors("recording the mail of a subscriber"):
        db[COLLECTION].update_one({"_id": subscriber.id}, steps)


def mark_bounced(db: Store, subscriber: Subscriber, error: str) -> None:
    change = {"$set": {"bounced": True, "error": error, "queue": []}, "$unset": {"due": ""}}
    with store_errors("recording the mail of a subscriber"):
        db[COLLECTION].update_one({"_id": subscriber.id}, change)


def postpone_mail(db: Store, subscriber: Subscriber, until: float, error: str) -> None:
    with store_errors("recording the mail of a subscriber"):
        db[COLLECTION].update_one({"_id": subscriber.id}, {"$set": {"due": until, "error": error}})


def _new_fields(page_id: str, address: str) -> Document:
    # The token has the format of an API key, so logs mask it.
    return {"page": page_id, "address": address, "token": secrets.token_urlsafe(32)}


def _decode(document: Document | None) -> Subscriber | None:
    return None if document is None else msgspec.convert(document, Subscriber)
