"""Stores the records that stand in for the notices of a storm's followers. Read them through ``notices``.

A document has the fields of ``CoveredFollowers``, with ``followers`` as JSON, and ``alarm_ids``: those of its followers
that it still stands for. A follower is taken off that list after it has got a notice of its own.
"""

from __future__ import annotations

import logging
from collections.abc import Collection, Iterable, Iterator
from datetime import datetime

import msgspec
from pymongo import IndexModel

from canopsis.core.notifications.paging.covered_followers import CoveredFollower, CoveredFollowers
from canopsis.core.notifications.paging.notice import Notice
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document, Insert, Update

COLLECTION = "covered_followers"

INDEXES = (
    IndexModel(["alarm_ids"], name="by_alarm"),
    IndexModel(["under"], name="by_cause"),
    IndexModel(["expires"], name="expiry", expireAfterSeconds=0),
)

_BATCH_SIZE = 10_000

_LOG = logging.getLogger(__name__)

_FOLLOWERS = msgspec.json.Decoder(list[CoveredFollower])


def of_alarms(db: Store, alarm_ids: Collection[str]) -> list[CoveredFollowers]:
    """Return the records of these alarms, without their other followers. Raises StoreError."""
    return _decode(_find(db, {"alarm_ids": {"$in": sorted(alarm_ids)}}), only=set(alarm_ids))


def of_causes(db: Store, notice_ids: Collection[str]) -> list[CoveredFollowers]:
    """Return the records under these notices of causes. Raises StoreError."""
    return _decode(_find(db, {"under": {"$in": sorted(notice_ids)}}))


def find_alarm_ids(db: Store, rule_ids: Collection[str]) -> set[str]:
    """Return the ids of the alarms in the records of these rules. Raises StoreError."""
    documents = _find(db, {"rule": {"$in": sorted(rule_ids)}}, ["alarm_ids"])
    return {alarm_id for document in documents for alarm_id in document["alarm_ids"]}


def _find(db: Store, condition: Document, fields: list[str] | None = None) -> list[Document]:
    with store_errors("reading covered followers"):
        return list(db[COLLECTION].find(condition, fields, batch_size=_BATCH_SIZE))


def _decode(documents: Iterable[Document], only: set[str] | None = None) -> list[CoveredFollowers]:
    records = []
    for document in documents:
        try:
            alarm_ids = set(document["alarm_ids"]) if only is None else only.intersection(document["alarm_ids"])
            stored = _FOLLOWERS.decode(document["followers"])
            followers = [follower for follower in stored if follower.alarm_id in alarm_ids]
            records.append(msgspec.convert(document | {"followers": followers}, CoveredFollowers))
        except (KeyError, TypeError, msgspec.DecodeError) as error:
            # Raising would stop the cause's pages too. A skipped follower gets a notice with its next change.
            _LOG.warning("record %s of %s is damaged and is skipped: %r", document["_id"], COLLECTION, error)
    return records


def build_insert(record: CoveredFollowers, new_id: str, expires: datetime) -> Insert:
    stored = {
        "_id": new_id,
        "under": record.under,
        "alarm_ids": [follower.alarm_id for follower in record.followers],
        "followers": msgspec.json.encode(record.followers),
        "expires": expires,
    }
    return Insert(msgspec.structs.asdict(record) | stored)


def build_removals(written: Iterable[Notice]) -> Iterator[Update]:
    """Yield the writes that take the alarms of these notices off their records. An empty record expires at once."""
    alarm_ids_by_rule: dict[str, list[str]] = {}
    for notice in written:
        alarm_ids_by_rule.setdefault(notice.rule, []).append(notice.alarm_id)
    for rule_id, alarm_ids in alarm_ids_by_rule.items():
        remaining = {"$setDifference": ["$alarm_ids", {"$literal": alarm_ids}]}
        expires = {"$cond": [{"$eq": ["$alarm_ids", []]}, "$$NOW", "$expires"]}
        change: list[Document] = [{"$set": {"alarm_ids": remaining}}, {"$set": {"expires": expires}}]
        yield Update({"alarm_ids": {"$in": alarm_ids}, "rule": rule_id}, change)
