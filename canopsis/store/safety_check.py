"""Queries and storage for the check that finds critical alarms nobody was notified of. Reads raise StoreError."""

from collections.abc import Collection, Iterator
from typing import Annotated, NamedTuple

import msgspec
from msgspec import structs
from pymongo import IndexModel

from canopsis.core.alarms.alarm import SYSTEM, TEST_TAG, Alert
from canopsis.core.entities.silence import SOURCE_SUFFIX
from canopsis.core.safety_check import (
    CRITICAL,
    MIN_CRITICAL_TIME,
    MIN_OWN_CRITICAL_TIME,
    NOT_COUNTED,
    OWN_CONNECTOR_NAMES,
    STALE_AFTER,
    WATCHED_STATES,
    DeliveredMessage,
    Diagnosis,
    LastDeliveries,
    Patience,
    Reason,
    last_deliveries,
    needs_page,
)
from canopsis.store import alarms, notifications
from canopsis.store.alarms import AlarmQuery
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.decoding import Attempt, decode_each, skip_nothing
from canopsis.store.mongo.operations import Document, Upsert
from canopsis.store.mongo.query import COUNT_LIMIT, Listing, Page, check_paging, restrict_to_scope, sort_order
from canopsis.store.notifications.rule_targets import read_rule_targets
from canopsis.store.paging import delivery_log

COLLECTION = "safety_check"
PROGRESS = "safety_check_progress"

INDEXES = (IndexModel(["critical_since", "_id"], name="by_critical_since"),)

_PROGRESS_ID = "progress"
_BATCH_SIZE = 10_000
_ALERT_FIELDS = [
    f"alerts.{name}" for name in ("fingerprint", "connector", "state", "since", "marks", "maintenance", "pending_until")
]

_LIST = Listing(COLLECTION, {"critical_since": "critical_since"}, "-critical_since", entity="entity_id")


class Candidate(NamedTuple):
    """A critical alarm to check for a missed notification. ``cause_id`` is its root-cause alarm's id, or empty."""

    alarm_id: str
    entity_id: str
    created: float
    cause_id: str
    alerts: list[Alert]


class StoredAlarm(msgspec.Struct, frozen=True, kw_only=True):
    """The stored record of a critical alert that nobody was notified of.

    Attributes:
        id: As in ``MissedAlarm``.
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
    alert_id: str = ""
    output: str = ""
    state: int = CRITICAL

    @property
    def alarm_id(self) -> str:
        return _alarm_id_of(self.id, self.alert_id)


class CheckProgress(msgspec.Struct, frozen=True, kw_only=True):
    """When the check for missed notifications last ran, last sent a report, and last found the sender down.

    ``has_reported_upgrade`` is whether the alarms that were open at the upgrade have had their one summary.
    """

    checked_at: float = 0.0
    last_summary_at: float | None = None
    sender_down_at: float = 0.0
    has_reported_upgrade: bool = False


class SafetyCheckQuery(AlarmQuery, frozen=True):
    """Filters for the alarms that the safety check lists, as in the list of alarms."""

    LIST = _LIST


class SafetyCheckEntry(msgspec.Struct, kw_only=True):
    """A critical alert that no delivered message has named. Times are Unix seconds."""

    alarm_id: str
    name: str
    critical_since: float
    reason: Reason
    text: Annotated[str, msgspec.Meta(description="The reason in English.")]
    rule: Annotated[str, msgspec.Meta(description="The notification rule that the reason refers to, if any.")]
    until: Annotated[float | None, msgspec.Meta(description="When the reason ends, if that is known.")]
    only_listed: Annotated[bool, msgspec.Meta(description="This reason sends no summary to the fallback.")]
    reported_at: Annotated[float | None, msgspec.Meta(description="When the summary for the fallback was queued.")]
    alert_id: Annotated[str, msgspec.Meta(description="Empty for checks without a key.")] = ""
    output: Annotated[str, msgspec.Meta(description="The text of the alert. Empty for an alarm of plain checks.")] = ""


def find_candidates(db: Store, now: float) -> list[Candidate]:
    wanted: Document = {
        "open": True,
        "state": {"$in": WATCHED_STATES},
        "created": {"$lte": now - MIN_OWN_CRITICAL_TIME},
    }
    is_own = {"connector": SYSTEM, "connector_name": {"$in": OWN_CONNECTOR_NAMES}}
    is_silent_source = {"silence": {"$ne": None}, "resource": {"$regex": f"{SOURCE_SUFFIX}$"}}
    wanted["$and"] = [{"$or": [{"created": {"$lte": now - MIN_CRITICAL_TIME}}, is_own, is_silent_source]}]
    # The timers skip a damaged alarm, so its snooze, delay or maintenance would never end.
    has_stuck_timer = {"wake_at": {"$gt": 0, "$lte": now - STALE_AFTER}}
    wanted |= {"$or": [dict.fromkeys(alarms.HANDLED_BY), has_stuck_timer], "tags": {"$ne": TEST_TAG}}
    cause_id = {"$cond": [{"$gt": ["$cause.similar", ""]}, "$cause.root_id", "$cause.alarm_id"]}
    fields = {"entity_id": True, "created": True, "cause_id": cause_id, **dict.fromkeys(_ALERT_FIELDS, True)}
    with store_errors("reading alarms"):
        cursor = db[alarms.COLLECTION].find(wanted, fields, hint="by_state_and_created", batch_size=_BATCH_SIZE)
        return [
            Candidate(
                document["_id"],
                str(document.get("entity_id")),
                document["created"],
                str(document.get("cause_id") or ""),
                _alerts_needing_page(document),
            )
            for document in cursor
        ]


def _alerts_needing_page(alarm: Document) -> list[Alert]:
    try:
        return list(filter(needs_page, msgspec.convert(alarm.get("alerts", []), list[Alert])))
    except msgspec.ValidationError:
        # The alarm is then judged as a whole, and reported as damaged.
        return []


def _alarm_id_of(entry_id: str, alert_id: str) -> str:
    return entry_id.removesuffix(f"/{alert_id}")


def read_last_deliveries(db: Store, entity_ids: Collection[str]) -> LastDeliveries:
    """Return when a delivered message last named these entities and their alerts. A feed to a program is none."""
    wanted: Document = {"entity_id": {"$in": sorted(entity_ids)}, "state": {"$in": ["sent", "folded"]}}
    # A deleted rule with its own notifier may have been a feed, so its messages do not count either.
    wanted["$or"] = [{"receiver": {"$gt": ""}}, {"rule": {"$in": sorted(read_rule_targets(db).direct)}}]
    stages: list[Document] = [
        {"$match": wanted | {"happened": {"$nin": sorted(NOT_COUNTED)}}},
        # ``sent`` comes from the database's clock, which may be behind.
        {
            "$group": {
                "_id": {"entity": "$entity_id", "digest": "$digest", "alert_ids": "$alert_ids"},
                "at": {"$max": {"$max": ["$sent", "$created"]}},
            }
        },
    ]
    outbox = db[notifications.COLLECTION]
    with store_errors("reading notifications"):
        groups = list(outbox.aggregate(stages, hint="by_entity"))
        digest_ids = sorted({group["_id"]["digest"] for group in groups if group["_id"].get("digest")})
        digests = outbox.find({"_id": {"$in": digest_ids}}, ["sent"]) if digest_ids else ()
        digest_sent_at = {digest["_id"]: digest["sent"] for digest in digests if "sent" in digest}

    messages = []
    for group in groups:
        entity_id, digest_id = group["_id"]["entity"], group["_id"].get("digest")
        if not digest_id or digest_id in digest_sent_at:
            delivered_at = max(group["at"], digest_sent_at.get(digest_id) or group["at"]).timestamp()
            alert_ids = group["_id"].get("alert_ids") or [""]
            messages.append(DeliveredMessage(entity_id, delivered_at, happened=(), alert_ids=alert_ids))
    return last_deliveries([*messages, *_find_mentions(db, entity_ids)])


def _find_mentions(db: Store, entity_ids: Collection[str]) -> Iterator[DeliveredMessage]:
    """Yield the delivered pages about other alarms that name or count the alerts of these entities."""
    # A page that counts very many alarms is not indexed by all of them, but it is by its history.
    is_long: Document = {"log_keys": {"$gt": ""}, f"log_keys.{delivery_log.MAX_KEYS}": {"$exists": True}}
    with store_errors("reading notifications"):
        rows = db[notifications.COLLECTION].find(is_long, {"log_keys": {"$slice": 1}, "alarm_id": True})
        history_ids = {row["log_keys"][0] for row in rows}
    for entry in delivery_log.read_entries(db, {*entity_ids, *history_ids}):
        if entry.kind == "page" and entry.result == "delivered":
            for entity_id in entry.mentions.keys() & entity_ids:
                yield DeliveredMessage(entity_id, entry.at, entry.happened, entry.mentions[entity_id])


def read_stored_alarms(db: Store, attempt: Attempt = skip_nothing) -> dict[str, StoredAlarm]:
    with store_errors("reading the safety check"):
        cursor = db[COLLECTION].find(batch_size=_BATCH_SIZE)
        return decode_each(
            "safety check entry", cursor, lambda document: msgspec.convert(document, StoredAlarm), attempt
        )


def read_progress(db: Store) -> CheckProgress:
    with store_errors("reading the safety check"):
        return msgspec.convert(db[PROGRESS].find_one({"_id": _PROGRESS_ID}) or {}, CheckProgress)


def save_alarm(alarm: StoredAlarm) -> Upsert:
    fields = msgspec.to_builtins(alarm)
    return Upsert(fields.pop("_id"), {"$set": fields})


def save_progress(progress: CheckProgress) -> Upsert:
    return Upsert(_PROGRESS_ID, {"$set": msgspec.to_builtins(progress)})


def listing(db: Store, query: SafetyCheckQuery, now: float) -> Page:
    """Return a page of the critical alerts that nobody was notified of or has handled since, newest first.

    ``counts`` has ``checked_at`` (0 before the first check), ``stale`` (whether that is too long ago) and ``unmarked``
    (how many of the alarms lack the mark "nobody notified"). Raises InputError, StoreError.
    """
    paging = query.paging
    check_paging(paging)
    order = sort_order(paging.sort or _LIST.default_sort, _LIST)
    in_scope = restrict_to_scope(_LIST, {"is_listed": True}, paging.within)
    unhandled = alarms.scoped_filter(db, structs.replace(query, show="open", unhandled=True, fold=False))
    with store_errors("reading the safety check"):
        listed = {
            row["_id"]: (_alarm_id_of(row["_id"], row.get("alert_id", "")), row.get("alert_id", ""))
            for row in db[COLLECTION].find(in_scope, ["alert_id"], sort=order, limit=COUNT_LIMIT)
        }
        alarm_ids = sorted({alarm_id for alarm_id, _ in listed.values()})
        wanted = {"$and": [{"_id": {"$in": alarm_ids}, "state": {"$in": WATCHED_STATES}}, unhandled]}
        fields = ["unnotified", "connector", *_ALERT_FIELDS]
        current = list(db[alarms.COLLECTION].find(wanted, fields, hint="_id_")) if listed else []
        still_firing = {(alarm["_id"], alert_id) for alarm in current for alert_id in _unmuted_alert_ids(alarm)}
        entry_ids = [entry_id for entry_id, key in listed.items() if key in still_firing]
        marked = {alarm["_id"] for alarm in current if alarm.get("unnotified")}
        end = paging.skip + paging.limit
        rows = list(db[COLLECTION].find({"_id": {"$in": entry_ids[paging.skip : end]}}, sort=order))

    checked_at = read_progress(db).checked_at
    return Page(
        len(entry_ids),
        [structs.asdict(_entry(msgspec.convert(row, StoredAlarm))) for row in rows],
        exact=len(listed) < COUNT_LIMIT,
        next=end if rows and end < len(entry_ids) else None,
        counts={
            "checked_at": int(checked_at),
            "stale": now - checked_at > STALE_AFTER,
            "unmarked": len({listed[entry_id][0] for entry_id in entry_ids} - marked),
        },
    )


def _unmuted_alert_ids(alarm: Document) -> list[str]:
    return ["", *(alert.id for alert in _alerts_needing_page(alarm))]


def _entry(alarm: StoredAlarm) -> SafetyCheckEntry:
    diagnosis = alarm.diagnosis
    return SafetyCheckEntry(
        alarm_id=alarm.alarm_id,
        alert_id=alarm.alert_id,
        output=alarm.output,
        name=alarm.name,
        critical_since=alarm.critical_since,
        reason=diagnosis.reason,
        text=diagnosis.text,
        rule=diagnosis.rule,
        until=diagnosis.until,
        only_listed=diagnosis.only_listed,
        reported_at=alarm.reported_at,
    )
