"""Tracks which maintenance periods were sent to which monitoring tool as downtimes, and queues their changes."""

from typing import NamedTuple

import msgspec

from canopsis.base.hashing import blake2b
from canopsis.core.notifications.write_back import WINDOW, RemoteDowntime
from canopsis.store import notifications
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Delete, Insert, Operation, Upsert

COLLECTION = "written_windows"


class PeriodKey(NamedTuple):
    """Identifies one period of a maintenance window, and the rule that sends it to a monitoring tool."""

    rule: str
    window: str
    start: int

    @property
    def id(self) -> str:
        return f"{self.rule}/{self.window}/{self.start}"


def fingerprint_of(downtime: RemoteDowntime) -> str:
    return blake2b(msgspec.json.encode(downtime), digest_size=16).hexdigest()


def fingerprints(db: Store) -> dict[PeriodKey, str]:
    """Return, by maintenance period, a hash of the downtime last queued for a monitoring tool. Raises StoreError."""
    with store_errors("reading the windows that were written back"):
        return {PeriodKey(x["rule"], x["window"], x["start"]): x["fingerprint"] for x in db[COLLECTION].find()}


def list_windows(db: Store, rule_id: str) -> list[str]:
    """Return the windows for which a rule has a downtime in its tool, or has yet to try a change. Raises StoreError."""
    untried = {"rule": rule_id, "state": "waiting", "happened": WINDOW, "reason": {"$exists": False}}
    with store_errors("reading the windows that were written back"):
        queued = (key.split("/")[1] for key in db[notifications.COLLECTION].distinct("alarm_id", untried))
        return sorted({*db[COLLECTION].distinct("window", {"rule": rule_id}), *queued})


def remember(key: PeriodKey, downtime: RemoteDowntime) -> Operation:
    if not downtime.entities:
        return forget(key)
    return Upsert(key.id, {"$set": key._asdict() | {"fingerprint": fingerprint_of(downtime)}})


def forget(key: PeriodKey) -> Operation:
    return Delete(key.id)


def outbox_entry(key: PeriodKey, downtime: RemoteDowntime, change_id: str, now: float) -> Insert:
    """Return the insert that queues a downtime in the notification outbox, for delivery to a monitoring tool.

    The entry names no entity, so users who may see only some entities do not see it.
    """
    content = {"alarm_id": key.id, "entity_id": "", "event_id": change_id, WINDOW: downtime}
    subject = f"{'Maintenance' if downtime.entities else 'End of maintenance'}: {key.window}"
    return Insert(notifications.build_insert(key.rule, content, [WINDOW], now).document | {"subject": subject})
