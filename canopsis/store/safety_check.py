"""Queries and storage for the check that finds critical alarms nobody was notified of. Reads raise StoreError."""

from __future__ import annotations

from collections.abc import Collection
from typing import Annotated, NamedTuple

import msgspec
from msgspec import structs
from pymongo import IndexModel

from canopsis.core.alarms.alarm import TEST_TAG
from canopsis.core.safety_check import (
    CRITICAL,
    MIN_CRITICAL_TIME,
    NOT_COUNTED,
    STALE_AFTER,
    Diagnosis,
    Patience,
    Reason,
)
from canopsis.store import alarms, notifications
from canopsis.store.alarms import AlarmQuery
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.decoding import Attempt, decode_each, skip_nothing
from canopsis.store.mongo.operations import Document, Upsert
from canopsis.store.mongo.query import COUNT_LIMIT, Listing, Page, check_paging, restrict_to_scope, sort_order

COLLECTION = "safety_check"
PROGRESS = "safety_check_progress"

INDEXES = (IndexModel(["critical_since", "_id"], name="by_critical_since"),)

_PROGRESS_ID = "progress"
_BATCH_SIZE = 10_000

_LIST = Listing(COLLECTION, {"critical_since": "critical_since"}, "-critical_since", entity="entity_id")


class Candidate(NamedTuple):
    """A critical alarm to check for a missed notification. ``cause_id`` is its root-cause alarm's id, or empty."""

    alarm_id: str
    entity_id: str
    created: float
    cause_id: str


class StoredAlarm(msgspec.Struct, frozen=True, kw_only=True):
    """The stored record of a critical alarm that nobody was notified of.

    Attributes:
        is_listed: False for an alarm that has left the list. It is kept while it is open, so it is reported only once.
        reported_at: When a summary with this alarm was queued.
    """

    id: str = msgspec.field(name="_id")
    entity_id: str
    name: str
    critical_since: float
    diagnosis: Diagnosis
    patience: Patience
    is_listed: bool = True
    reported_at: float | None = None


class CheckProgress(msgspec.Struct, frozen=True, kw_only=True):
    """When the check for missed notifications last ran, last sent a report, and last found the sender down."""

    checked_at: float = 0.0
    last_summary_at: float | None = None
    sender_down_at: float = 0.0


class SafetyCheckQuery(AlarmQuery, frozen=True):
    """Filters for the alarms that the safety check lists, as in the list of alarms."""

    LIST = _LIST


class SafetyCheckEntry(msgspec.Struct, kw_only=True):
    """A critical alarm that no delivered message has named. Times are Unix seconds."""

    alarm_id: str
    name: str
    critical_since: float
    reason: Reason
    text: Annotated[str, msgspec.Meta(description="The reason in English.")]
    rule: Annotated[str, msgspec.Meta(description="The notification rule that the reason refers to, if any.")]
    until: Annotated[float | None, msgspec.Meta(description="When the reason ends, if that is known.")]
    only_listed: Annotated[bool, msgspec.Meta(description="This reason sends no summary to the fallback.")]
    reported_at: Annotated[float | None, msgspec.Meta(description="When the summary for the fallback was queued.")]


def find_candidates(db: Store, now: float) -> list[Candidate]:
    wanted: Document = {"open": True, "state": CRITICAL, "created": {"$lte": now - MIN_CRITICAL_TIME}}
    # The timers skip a damaged alarm, so its snooze, delay or maintenance would never end.
    has_stuck_timer = {"wake_at": {"$gt": 0, "$lte": now - STALE_AFTER}}
    wanted |= {"$or": [dict.fromkeys(alarms.HANDLED_BY), has_stuck_timer], "tags": {"$ne": TEST_TAG}}
    fields = {"entity_id": True, "created": True, "cause_id": "$cause.alarm_id"}
    with store_errors("reading alarms"):
        found = db[alarms.COLLECTION].find(wanted, fields, hint="by_state_and_created", batch_size=_BATCH_SIZE)
        return [
            Candidate(each["_id"], str(each.get("entity_id")), each["created"], str(each.get("cause_id") or ""))
            for each in found
        ]


def read_last_deliveries(db: Store, entity_ids: Collection[str]) -> dict[str, float]:
    """Map each of these entity ids to the time of the last delivered notification about it, if any."""
    wanted = {"entity_id": {"$in": sorted(entity_ids)}, "state": {"$in": ["sent", "folded"]}}
    stages: list[Document] = [
        {"$match": wanted | {"happened": {"$nin": sorted(NOT_COUNTED)}}},
        # ``sent`` comes from the database's clock, which may be behind.
        {
            "$group": {
                "_id": {"entity": "$entity_id", "digest": "$digest"},
                "at": {"$max": {"$max": ["$sent", "$created"]}},
            }
        },
    ]
    outbox = db[notifications.COLLECTION]
    with store_errors("reading notifications"):
        groups = list(outbox.aggregate(stages, hint="by_entity"))
        digest_ids = sorted({each["_id"]["digest"] for each in groups if each["_id"].get("digest")})
        digests = outbox.find({"_id": {"$in": digest_ids}}, ["sent"]) if digest_ids else ()
        digest_sent_at = {each["_id"]: each["sent"] for each in digests if "sent" in each}

    latest: dict[str, float] = {}
    for group in groups:
        entity_id, digest_id = group["_id"]["entity"], group["_id"].get("digest")
        if not digest_id or digest_id in digest_sent_at:
            delivered_at = max(group["at"], digest_sent_at.get(digest_id, group["at"])).timestamp()
            latest[entity_id] = max(delivered_at, latest.get(entity_id, 0.0))
    return latest


def read_stored_alarms(db: Store, attempt: Attempt = skip_nothing) -> dict[str, StoredAlarm]:
    with store_errors("reading the safety check"):
        found = db[COLLECTION].find(batch_size=_BATCH_SIZE)
        return decode_each("safety check entry", found, lambda each: msgspec.convert(each, StoredAlarm), attempt)


def read_progress(db: Store) -> CheckProgress:
    with store_errors("reading the safety check"):
        return msgspec.convert(db[PROGRESS].find_one({"_id": _PROGRESS_ID}) or {}, CheckProgress)


def save_alarm(alarm: StoredAlarm) -> Upsert:
    fields = msgspec.to_builtins(alarm)
    return Upsert(fields.pop("_id"), {"$set": fields})


def save_progress(progress: CheckProgress) -> Upsert:
    return Upsert(_PROGRESS_ID, {"$set": msgspec.to_builtins(progress)})


def listing(db: Store, query: SafetyCheckQuery, now: float) -> Page:
    """Return a page of the critical alarms that nobody was notified of or has handled since, newest first.

    ``counts`` has ``checked_at`` (0 before the first check), ``stale`` (whether that is too long ago) and ``unmarked``
    (how many of the alarms lack the mark "nobody notified"). Raises InputError, StoreError.
    """
    paging = query.paging
    check_paging(paging)
    order = sort_order(paging.sort or _LIST.default_sort, _LIST)
    in_scope = restrict_to_scope(_LIST, {"is_listed": True}, paging.within)
    unhandled = alarms.scoped_filter(db, structs.replace(query, show="open", unhandled=True, fold=False))
    with store_errors("reading the safety check"):
        listed_ids = [each["_id"] for each in db[COLLECTION].find(in_scope, ["_id"], sort=order, limit=COUNT_LIMIT)]
        wanted = {"$and": [{"_id": {"$in": listed_ids}, "state": CRITICAL}, unhandled]}
        current = db[alarms.COLLECTION].find(wanted, ["unnotified"], hint="_id_") if listed_ids else ()
        is_marked = {each["_id"]: bool(each.get("unnotified")) for each in current}
        alarm_ids = [each for each in listed_ids if each in is_marked]
        end = paging.skip + paging.limit
        rows = list(db[COLLECTION].find({"_id": {"$in": alarm_ids[paging.skip : end]}}, sort=order))

    checked_at = read_progress(db).checked_at
    return Page(
        len(alarm_ids),
        [structs.asdict(_entry(msgspec.convert(row, StoredAlarm))) for row in rows],
        exact=len(listed_ids) < COUNT_LIMIT,
        next=end if rows and end < len(alarm_ids) else None,
        counts={
            "checked_at": int(checked_at),
            "stale": now - checked_at > STALE_AFTER,
            "unmarked": len(is_marked) - sum(is_marked.values()),
        },
    )


def _entry(alarm: StoredAlarm) -> SafetyCheckEntry:
    diagnosis = alarm.diagnosis
    return SafetyCheckEntry(
        alarm_id=alarm.id,
        name=alarm.name,
        critical_since=alarm.critical_since,
        reason=diagnosis.reason,
        text=diagnosis.text,
        rule=diagnosis.rule,
        until=diagnosis.until,
        only_listed=diagnosis.only_listed,
        reported_at=alarm.reported_at,
    )
