"""Store functions of release 5e6e166 that have no direct successor, for the extensions that call them.

``renamed_names.py`` offers each under its old name. Canopsis itself does not use them. All raise StoreError.
"""

from __future__ import annotations

from collections.abc import Callable, Collection

from canopsis.core.alarms.alarm import Step
from canopsis.core.maintenance import maintenance_window
from canopsis.core.notifications.paging.notice import notice_id
from canopsis.core.subject import names_in
from canopsis.store import alarms, notifications, rules
from canopsis.store.alarms import changes, steps
from canopsis.store.history import segments
from canopsis.store.mongo import indexes
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.notifications import ClaimedNotification, Delivery, Lane, covered_followers, lanes, notices


def follow_alarms(db: Store, position: str, see: Callable[[changes.ChangedAlarms], object]) -> None:
    changes.follow(db, position, see)


def steps_made_by(db: Store, newest: str, event_ids: Collection[str]) -> list[Step]:
    return next(iter(steps.steps_of_events(db, {newest: event_ids}).values()), []) if newest else []


def drop_retired_alarm_indexes(db: Store) -> None:
    with store_errors("dropping an index"):
        indexes.drop(db, alarms.COLLECTION, alarms.RETIRED_INDEXES)


def hours_of_id(event_id: str, timestamp: float) -> tuple[int, ...]:
    return tuple(map(segments.hour_in, segments.id_keys(event_id, timestamp)))


def windows_perhaps_covering(db: Store, entity_id: str, since: float, until: float) -> list[Document]:
    """Return the maintenance windows, as they are now, that may cover an entity in a time range."""
    kind, host, _ = names_in(entity_id)
    covering = []
    for window in rules.of_kind(db, maintenance_window.KIND.name, since, ()).values():
        has_begun = "start" not in window or window["start"].timestamp() < until
        if not has_begun or not window["enabled"] or "unusable" in window:
            continue
        if entity_id in window.get("entities", ()) or (kind != "connector" and host in window.get("hosts", ())):
            covering.append(window | {"listed": True})
        elif "pattern" in window:
            covering.append(window)
    return covering


def due_notices(db: Store, now: float, limit: int) -> dict[str, str]:
    """Return ``{notice id: alarm id}`` for the due notices. A notice is an alarm's notification state in one rule."""
    with store_errors("reading notices"):
        cursor = db[notices.COLLECTION].find({"wake_at": {"$gte": 0, "$lte": now}}, ["alarm_id"])
        return {document["_id"]: document["alarm_id"] for document in cursor.sort("wake_at").limit(limit)}


def notice_members(db: Store, notice_ids: Collection[str]) -> dict[str, dict[str, list[str]]]:
    """Return ``{root cause's notice id: {grouped notice id: its alarm's teams and owners}}`` for ``notice_ids``."""
    members: dict[str, dict[str, list[str]]] = {}
    for record in covered_followers.of_causes(db, notice_ids):
        covered_ids = [notice_id(record.rule, follower.alarm_id) for follower in record.followers]
        for under, problem in notices.followers_among(db, covered_ids):
            if under == record.under:
                members.setdefault(under, {})[notice_id(record.rule, problem.alarm_id)] = list(problem.owners)
    with store_errors("reading notices"):
        for document in db[notices.COLLECTION].find({"under": {"$in": sorted(notice_ids)}}):
            owners = document["problem"].get("owners", []) if "problem" in document else document.get("names", [])
            members.setdefault(document["under"], {})[document["_id"]] = owners
    return members


def lone_alarm(db: Store, lane: Lane) -> str:
    """Return the alarm id of a queue's only pending notification, or an empty string."""
    with store_errors("reading notifications"):
        waiting = list(db[notifications.COLLECTION].find(lane.waiting, ["alarm_id"], limit=2))
    return str(waiting[0]["alarm_id"]) if len(waiting) == 1 else ""


def mark_one_sent(db: Store, claimed: ClaimedNotification, receipt: str) -> bool:
    return bool(notifications.mark_sent(db, [Delivery(claimed, receipt)]))


def take_lane(db: Store, lane: Lane, holder: str, now: float, seconds: float) -> lanes.LaneLock | None:
    return lanes.take(db, [lane], holder, now, seconds).get(lane)


def release_lane(db: Store, held: lanes.LaneLock) -> None:
    lanes.release(db, [held])
