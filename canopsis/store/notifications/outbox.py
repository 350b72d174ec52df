"""The outbox: each notification with its delivery result and the time of its next attempt.

``{_id, rule, alarm_id, entity_id, event_id, happened, state, attempts, queued, order, wake_at, created, alert}``

``alert`` is the alarm's data as JSON bytes. ``wake_at`` is the time of a pending notification's next attempt. A sender
claims a notification by incrementing ``attempts`` and moving ``wake_at`` past the attempt's timeout; only the latest
claim may record a result. A notification goes to its ``receiver``, or else to the destination configured in its rule.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Annotated, Any, Literal, NamedTuple, get_args

import msgspec
from pymongo import ASCENDING, DESCENDING, IndexModel, UpdateOne
from pymongo.errors import DuplicateKeyError

from canopsis.core.alarms.alerts import read_alerts
from canopsis.core.notifications.messages.message import Attachment, DigestItem
from canopsis.core.notifications.paging.outgoing import change_id, notification_id
from canopsis.core.parameters import choice, moment, text, words
from canopsis.core.structs import prepare
from canopsis.store.entities import members
from canopsis.store.filters import TaggedQuery
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document, Insert, Operation, Update
from canopsis.store.mongo.query import Listing, Page, build_filter, date_of, fetch, search, window

COLLECTION = "notifications"

PROGRESS = "notification_progress"
"""The collection in which the jobs that queue notifications record how far they have come."""

KEPT = 30 * 86_400
"""Seconds that a notification is kept in the database."""

KEPT_IN_LOG = 400 * 86_400
"""The same, while it is part of the delivery log of a problem that goes on. See ``store/paging/delivery_log.py``."""

ORDER_STEP = 1e-6
"""Seconds added between notifications that are written together, so that they are delivered in order."""

_DUE = {"wake_at": {"$gt": 0}}

_WAITING = {
    "by_wake_at": ("wake_at", "rule", "receiver"),
    "by_rule": ("rule", "wake_at", "alarm_id"),
    "by_order": ("alarm_id", "rule", "order"),
}

_WAITING_FOR_RECEIVER = {
    "by_receiver": ("receiver", "wake_at", "alarm_id"),
    "by_receiver_order": ("receiver", "alarm_id", "order"),
    "in_order": ("receiver", "order"),
}

UNREPORTED: Document = {"watched": True, "state": {"$in": ["sent", "failed"]}}
"""The notifications with a result that the dispatcher has not seen yet; see ``results.py``."""

WITHDRAWAL: Document = {
    "$set": {"state": "withdrawn", "reason": "the problem ended first, or another channel delivered the page"},
    "$unset": {"wake_at": True, "watched": True, "digest": True},
}

_BY_ID = "_id_"
"""Without this hint, the planner considers every index for each update."""

_NOT_EMPTY = {"$gt": ""}
_NEWEST = [("created", DESCENDING), ("_id", DESCENDING)]

LOG_INDEXES = (
    IndexModel([("log_keys", ASCENDING)], name="by_log_key", sparse=True),
    IndexModel([("created", DESCENDING)], name="expiry", expireAfterSeconds=KEPT_IN_LOG),
    IndexModel(
        [("created", ASCENDING)],
        name="expiry_after_log",
        expireAfterSeconds=KEPT,
        partialFilterExpression={"log": None},
    ),
)

INDEXES = (
    *(
        IndexModel([(field, ASCENDING) for field in fields], name=name, partialFilterExpression=_DUE)
        for name, fields in _WAITING.items()
    ),
    *(
        IndexModel(list(fields), name=name, partialFilterExpression=_DUE | {"receiver": _NOT_EMPTY})
        for name, fields in _WAITING_FOR_RECEIVER.items()
    ),
    *(
        IndexModel([field, *_NEWEST], name=f"newest_by_{field}", partialFilterExpression={field: some})
        for field, some in (("receiver", _NOT_EMPTY), ("digest", _NOT_EMPTY), ("state", "failed"))
    ),
    IndexModel(["rule", "wake_at"], name="without_receiver", partialFilterExpression=_DUE | {"receiver": None}),
    IndexModel(["handover", "receiver"], name="handovers", partialFilterExpression=_DUE | {"handover": True}),
    IndexModel([("watched", ASCENDING)], name="unreported", partialFilterExpression=UNREPORTED),
    IndexModel(_NEWEST, name="newest"),
    IndexModel([("sent", ASCENDING)], name="by_sent", sparse=True),
    IndexModel([("alarm_id", ASCENDING), ("rule", ASCENDING)], name="by_alarm"),
    IndexModel([("entity_id", ASCENDING)], name="by_entity"),
    IndexModel(["mentions", "created"], name="by_mention", partialFilterExpression={"mentions": {"$exists": True}}),
    *LOG_INDEXES,
)

State = Literal["waiting", "sent", "failed", "folded", "withdrawn"]

_HIDDEN = (
    "order",
    "queued",
    "lines",
    "alarms",
    "watched",
    "handover",
    "attachments",
    "alert_ids",
    "log",
    "log_keys",
    "mentions",
)

_LIST = Listing(COLLECTION, {"created": "created"}, "-created", without=("alert", *_HIDDEN), entity="entity_id")

_ENCODER = msgspec.json.Encoder(enc_hook=repr)

prepare(DigestItem, Attachment)


class Notification(msgspec.Struct, kw_only=True):
    """A notification and the result of its delivery.

    - ``happened``: the alarm changes that it reports.
    - ``wake_at``: the Unix time of the next attempt.
    - ``receipt``: the receiver's response.
    - ``reason``: why the last attempt failed.
    - ``folded``: the number of messages combined in it, if it is a digest. A digest has no rule, alarm or entity.
    - ``digest``: the id of the digest that includes it, if any.
    """

    id: str = msgspec.field(name="_id")
    rule: str
    alarm_id: str
    entity_id: str
    event_id: str
    happened: list[str]
    state: State
    attempts: int
    created: datetime
    wake_at: float | None = None
    sent: datetime | None = None
    failed: datetime | None = None
    receiver: str = ""
    subject: str = ""
    folded: int | None = None
    digest: str = ""
    receipt: str = ""
    reason: str = ""
    retried_by: str = ""


class NotificationQuery(TaggedQuery, frozen=True):
    """Filters for the list of notifications. ``since`` and ``until`` are Unix times that limit the creation time."""

    LIST = _LIST

    state: Annotated[State | None, choice("Only notifications in this state.", get_args(State))] = None
    rule: Annotated[str | None, text("Only notifications of this rule.")] = None
    receiver: Annotated[str | None, text("Only notifications to this receiver or mail address.")] = None
    digest: Annotated[str | None, text("Only notifications included in this digest.")] = None
    alarm_id: Annotated[str | None, text("Only notifications of this alarm.")] = None
    entity_id: Annotated[str | None, text("Only notifications of this entity.")] = None
    search: Annotated[str, words("Words to find in the subject, the receiver, the rule or the reason.")] = ""
    since: Annotated[float | None, moment("Only notifications created at this time or later.")] = msgspec.field(
        name="from", default=None
    )
    until: Annotated[float | None, moment("Only notifications created before this time.")] = msgspec.field(
        name="to", default=None
    )


class Lane(NamedTuple):
    """A queue of notifications that are sent one at a time, to a receiver or to a destination configured in a rule."""

    field: Literal["receiver", "rule"]
    name: str

    @classmethod
    def of(cls, row: Mapping[str, Any]) -> Lane:
        """Return the delivery queue that a stored notification belongs to."""
        return cls("receiver", row["receiver"]) if row.get("receiver") else cls("rule", row["rule"])

    @property
    def waiting(self) -> Document:
        """The MongoDB filter for the pending notifications in this queue."""
        return {"receiver": None, self.field: self.name, **_DUE}

    @property
    def by_alarm(self) -> str:
        """The name of the index that returns this queue's notifications for one alarm in order."""
        return "by_order" if self.field == "rule" else "by_receiver_order"


@dataclass(frozen=True, slots=True)
class ClaimedNotification:
    """A notification that a sender has claimed for one delivery attempt.

    Attributes:
        queued: The Unix time when it was queued.
        reached: The recipients that an earlier attempt already delivered it to.
        subject, folded: For a digest, its subject line and the messages that it combines.
        attachments: The files of a scheduled report.
    """

    id: str
    rule: str
    alert: dict[str, Any]
    attempts: int
    queued: float
    reached: frozenset[str] = frozenset()
    subject: str = ""
    folded: tuple[DigestItem, ...] = ()
    attachments: tuple[Attachment, ...] = ()

    @classmethod
    def of(cls, row: Document) -> ClaimedNotification:
        return cls(
            id=row["_id"],
            rule=row["rule"],
            alert=msgspec.json.decode(row["alert"]),
            attempts=row["attempts"],
            queued=row["queued"],
            reached=frozenset(row.get("reached", ())),
            subject=row.get("subject", ""),
            folded=msgspec.convert(row.get("lines", ()), tuple[DigestItem, ...]),
            attachments=msgspec.convert(row.get("attachments", ()), tuple[Attachment, ...]),
        )


class Delivery(NamedTuple):
    """A notification that its receiver has accepted, and the receiver's response."""

    claimed: ClaimedNotification
    receipt: str


def key_of(rule: str, alarm_id: str, event_id: str) -> str:
    """Return a deterministic notification id, so that a redelivered event does not create a duplicate."""
    return notification_id(rule, alarm_id, event_id)


def build_insert(
    rule: str,
    alert: Mapping[str, Any],
    happened: Sequence[str],
    now: float,
    receiver: str = "",
    *,
    watched: bool = False,
) -> Insert:
    """Return the insert that queues a notification for immediate delivery.

    An alarm's notifications are sent in the order of ``now``. ``receiver`` is a receiver id or a mail address; if it is
    empty, the destination configured in the rule is used. ``watched`` reports the delivery result to the dispatcher.
    """
    names = ("alarm_id", "entity_id", "event_id")
    document: Document = {"_id": key_of(rule, alert["alarm_id"], change_id(alert)), "rule": rule}
    if receiver:
        document |= {"_id": key_of(rule, alert["alarm_id"], f"{alert['event_id']}\0{receiver}"), "receiver": receiver}
    document |= {name: alert[name] for name in names} | {"happened": list(happened)}
    document |= {"state": "waiting", "attempts": 0, "queued": now, "order": now, "wake_at": now}
    document |= {"created": datetime.fromtimestamp(now, UTC), "alert": _ENCODER.encode(alert)}
    if alert.get("alerts"):
        document["alert_ids"] = [named.id for named in read_alerts(alert)]
    if watched:
        document["watched"] = True
    # Written in the alarm's transaction: after a crash, the alarm's state between two events of a batch is lost.
    return Insert(document, guarded=True, may_exist=True)


def build_withdrawal(notification_ids: Collection[str]) -> list[Operation]:
    """Return the writes that cancel these notifications if they are still unsent, even as part of a digest."""
    among_ids = {"$in": sorted(notification_ids)}
    in_digest = {"alarm_id": "", "lines.notification_id": among_ids, **_DUE}
    return [
        Update({"_id": among_ids, "state": "waiting"}, WITHDRAWAL),
        # The digest may be on its way, so its notifications keep their state until its next attempt.
        Update(in_digest, {"$pull": {"lines": {"notification_id": among_ids}}}),
    ]


def add(db: Store, notification: Insert) -> None:
    """Insert a pending notification into the outbox. Raises StoreError."""
    with store_errors("writing notifications"):
        db[COLLECTION].insert_one(notification.document)


def add_once(db: Store, notification: Insert) -> bool:
    """Insert a pending notification. Return False if one with its id exists. Raises StoreError."""
    try:
        add(db, notification)
    except DuplicateKeyError:
        return False
    return True


def notified_pairs(db: Store, alarm_ids: Collection[str]) -> set[tuple[str, str]]:
    """Return the (alarm id, rule) pairs for which these alarms already have a notification. Raises StoreError."""
    pair = {"alarm_id": "$alarm_id", "rule": "$rule"}
    stages: list[Document] = [{"$match": {"alarm_id": {"$in": sorted(alarm_ids)}}}, {"$group": {"_id": pair}}]
    with store_errors("reading notifications"):
        return {(row["_id"]["alarm_id"], row["_id"]["rule"]) for row in db[COLLECTION].aggregate(stages)}


def due_lanes(db: Store, now: float) -> list[Lane]:
    """Return the delivery queues that have notifications due, longest wait first. Raises StoreError."""
    due = {"wake_at": {"$gt": 0, "$lte": now}}
    with store_errors("reading notifications"):
        due_since = _first_wake_times(db, "receiver", due)
        due_since |= _first_wake_times(db, "rule", due | {"receiver": None})
    return sorted(due_since, key=due_since.__getitem__)


def _first_wake_times(db: Store, field: Literal["receiver", "rule"], condition: Document) -> dict[Lane, float]:
    # Given a range of names, $sort and $first, MongoDB reads one index key of each queue, however long it is.
    stages: list[Document] = [
        {"$match": condition | {field: _NOT_EMPTY}},
        {"$sort": {field: ASCENDING, "wake_at": ASCENDING}},
        {"$group": {"_id": f"${field}", "since": {"$first": "$wake_at"}}},
    ]
    return {Lane(field, row["_id"]): row["since"] for row in db[COLLECTION].aggregate(stages)}


def claim(db: Store, lane: Lane, now: float, seconds: float, blocked: set[str]) -> ClaimedNotification | None:
    """Claim the next due notification in the delivery queue ``lane`` for ``seconds``, or return None.

    Digests (combined notifications) are skipped, and so are the alarm ids in ``blocked``. An alarm is added to that set
    if its oldest notification cannot be claimed, because its notifications must be sent in order. Raises StoreError.
    """
    rows = db[COLLECTION]
    with store_errors("taking a notification"):
        while True:
            due = lane.waiting | {"wake_at": {"$gt": 0, "$lte": now}, "alarm_id": {"$nin": ["", *sorted(blocked)]}}
            due_one = rows.find_one(due, {"alarm_id": True}, sort=[("wake_at", ASCENDING)], hint=f"by_{lane.field}")
            if due_one is None:
                return None
            if claimed := claim_first(db, lane, due_one["alarm_id"], now, seconds):
                return claimed
            blocked.add(due_one["alarm_id"])


def claim_first(db: Store, lane: Lane, alarm_id: str, now: float, seconds: float) -> ClaimedNotification | None:
    """Claim an alarm's oldest pending notification in the delivery queue ``lane``, if it is due. Raises StoreError."""
    of_alarm = lane.waiting | {"alarm_id": alarm_id}
    with store_errors("taking a notification"):
        first = db[COLLECTION].find_one(of_alarm, sort=[("order", ASCENDING)], hint=lane.by_alarm)
    return None if first is None or first["wake_at"] > now else _claim(db, first, now + seconds)


def has_untried(db: Store, lane: Lane, queued_before: float) -> bool:
    """Return whether a notification from before this time still waits for its first attempt. Raises StoreError."""
    untried = lane.waiting | {"attempts": 0, "wake_at": {"$gt": 0, "$lte": queued_before}}
    with store_errors("reading notifications"):
        return db[COLLECTION].find_one(untried, ["_id"], hint=f"by_{lane.field}") is not None


def only_pending(db: Store, lanes: Collection[Lane]) -> list[Document]:
    """Return the pending notification of each of these delivery queues that has exactly one. Raises StoreError.

    Digests are left out. The result may be incomplete, because only a limited number of notifications is read in total.
    """
    alone = []
    for field in {lane.field for lane in lanes}:
        names = [lane.name for lane in lanes if lane.field == field]
        condition = {"receiver": None, field: {"$in": names}, **_DUE}
        limit = 4 * len(names)
        with store_errors("reading notifications"):
            rows = list(db[COLLECTION].find(condition, sort=[(field, ASCENDING)], limit=limit, hint=f"by_{field}"))
        counts = Counter(row[field] for row in rows)
        # The limit may have cut off further notifications of the last lane, so its last row proves nothing.
        complete = rows[:-1] if len(rows) == limit else rows
        alone += [row for row in complete if counts[row[field]] == 1 and row["alarm_id"]]
    return alone


def claim_rows(db: Store, rows: Sequence[Document], until: float) -> list[Document]:
    """Reserve notifications for delivery and return them, except any changed since the read. Raises StoreError."""
    updates, outcomes = [], []
    for row in rows:
        unchanged = {name: row[name] for name in ("_id", "wake_at", "attempts", "state")}
        updates.append(UpdateOne(unchanged, {"$set": {"wake_at": until}, "$inc": {"attempts": 1}}, hint=_BY_ID))
        outcomes.append({"_id": row["_id"], "wake_at": until, "attempts": row["attempts"] + 1})
    with store_errors("taking a notification"):
        claimed_ids = _update_each(db, updates, outcomes)
    return [row | outcome for row, outcome in zip(rows, outcomes, strict=True) if row["_id"] in claimed_ids]


def claim_one(db: Store, notification_id: str, until: float) -> ClaimedNotification | None:
    """Claim a notification by id, even if it is not due. Return None if it is not pending. Raises StoreError."""
    with store_errors("taking a notification"):
        document = db[COLLECTION].find_one({"_id": notification_id, "state": "waiting"})
        return None if document is None else _claim(db, document, until)


def _claim(db: Store, row: Document, until: float) -> ClaimedNotification | None:
    claimed = claim_rows(db, [row], until)
    return ClaimedNotification.of(claimed[0]) if claimed else None


def mark_sent(db: Store, deliveries: Sequence[Delivery]) -> set[str]:
    """Mark notifications as sent and return their ids, except any that another sender took over. Raises StoreError."""
    common = {"$currentDate": {"sent": True}, "$unset": {"wake_at": True, "reason": True}}
    updates, outcomes = [], []
    for claimed, receipt in deliveries:
        change = common | {"$set": {"state": "sent", "receipt": receipt}}
        # A notification can be withdrawn while it is being delivered.
        updates.append(_result_update(claimed, change, states=("waiting", "withdrawn")))
        outcomes.append({"_id": claimed.id, "state": "sent", "attempts": claimed.attempts})
    with store_errors("writing notifications"):
        return _update_each(db, updates, outcomes)


def schedule_retry(
    db: Store, claimed: ClaimedNotification, reason: str, at: float, reached: Collection[str] = ()
) -> bool:
    """Schedule a retry for the recipients not yet ``reached``. Return False if another sender has taken over."""
    have = {"$addToSet": {"reached": {"$each": sorted(reached)}}} if reached else {}
    return _record_result(db, claimed, {"$set": {"reason": reason, "wake_at": at}} | have)


def mark_failed(db: Store, claimed: ClaimedNotification, reason: str) -> bool:
    """Mark a notification as permanently failed. Return False if another sender has claimed it since."""
    change: Document = {"$set": {"state": "failed", "reason": reason}, "$currentDate": {"failed": True}}
    return _record_result(db, claimed, change | {"$unset": {"wake_at": True}})


def _record_result(db: Store, claimed: ClaimedNotification, change: Document) -> bool:
    with store_errors("writing notifications"):
        return db[COLLECTION].bulk_write([_result_update(claimed, change)]).matched_count == 1


def _result_update(claimed: ClaimedNotification, change: Document, states: Sequence[State] = ("waiting",)) -> UpdateOne:
    still_claimed = {"_id": claimed.id, "state": {"$in": states}, "attempts": claimed.attempts}
    return UpdateOne(still_claimed, change | {"$set": change["$set"] | {"subject": claimed.subject}}, hint=_BY_ID)


def _update_each(db: Store, updates: list[UpdateOne], outcomes: list[Document]) -> set[str]:
    """Run conditional updates in one command, and return the ids of the notifications that they changed.

    MongoDB reports only how many updates matched, not which. ``outcomes`` therefore has one filter per update, which
    includes the ``_id`` and matches the notification only if the update was applied.
    """
    if not updates or db[COLLECTION].bulk_write(updates, ordered=False).matched_count == len(updates):
        return {outcome["_id"] for outcome in outcomes}
    return {row["_id"] for row in db[COLLECTION].find({"$or": outcomes}, ["_id"])}


def retry(db: Store, notification_id: str, user: str, now: float) -> bool:
    """Requeue a failed notification. Return False if it does not exist or has not failed. Raises StoreError."""
    fresh = {"state": "waiting", "attempts": 0, "queued": now, "wake_at": now, "retried_by": user, "watched": True}
    with store_errors("writing notifications"):
        change: Document = {"$set": fresh, "$unset": {"failed": True}}
        return db[COLLECTION].update_one({"_id": notification_id, "state": "failed"}, change).matched_count == 1


def count_waiting(db: Store) -> int:
    """Return how many notifications are not sent yet and will be tried. Raises StoreError."""
    with store_errors("counting notifications"):
        return db[COLLECTION].count_documents(_DUE, hint="by_wake_at")


def listing(db: Store, query: NotificationQuery) -> Page:
    """Return a page of notifications, the newest first. Raises InputError, StoreError."""
    names = {"state": query.state, "rule": query.rule, "alarm_id": query.alarm_id, "entity_id": query.entity_id}
    created = window(date_of(query.since), date_of(query.until))
    condition = build_filter(**names, receiver=query.receiver, digest=query.digest, created=created)
    condition |= search(query.search, ("subject", "receiver", "rule", "reason", "entity_id"), id_field="entity_id")
    return fetch(db, _LIST, condition, members.narrow_scope(db, query))


def get(db: Store, notification_id: str) -> Document | None:
    """Return a notification with its alert, or None. Raises StoreError."""
    with store_errors("reading notifications"):
        document = db[COLLECTION].find_one({"_id": notification_id}, dict.fromkeys(_HIDDEN, False))
        return None if document is None else document | {"alert": msgspec.json.decode(document["alert"])}
