"""Notices (``core/notifying/notice.py``), each with the date when it ``expires``. Only the dispatcher writes them."""

from __future__ import annotations

from collections.abc import Collection
from datetime import UTC, datetime

import msgspec
from pymongo import ASCENDING, IndexModel

from canopsis.core.notifying.notice import Notice
from canopsis.core.structs import prepare
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document, Upsert
from canopsis.store.notifications import KEPT

COLLECTION = "notices"

KEPT_OPEN = 400 * 86_400
"""Seconds that a notice stays after its last change, while its alarm is open."""

INDEXES = (
    IndexModel([("alarm_id", ASCENDING)], name="by_alarm"),
    IndexModel([("wake_at", ASCENDING)], name="by_wake_at", sparse=True),
    IndexModel([("under", ASCENDING)], name="by_cause", sparse=True),
    IndexModel([("expires", ASCENDING)], name="expiry", expireAfterSeconds=0),
)

prepare(Notice)

_FIELDS = frozenset(Notice.__struct_encode_fields__) - {"_id"}
_AT_ONCE = 10_000


def of_alarms(db: Store, alarm_ids: Collection[str]) -> list[Notice]:
    """Return the notices about these alarms. Raises StoreError."""
    with store_errors("reading notices"):
        found = list(db[COLLECTION].find({"alarm_id": {"$in": sorted(alarm_ids)}}, batch_size=_AT_ONCE))
    return msgspec.convert(found, list[Notice])


def due(db: Store, now: float, limit: int) -> dict[str, str]:
    """Return the alarm of each notice whose ``wake_at`` has come, by id, the earliest first. Raises StoreError."""
    wanted = {"wake_at": {"$gte": 0, "$lte": now}}
    with store_errors("reading notices"):
        found = db[COLLECTION].find(wanted, ["alarm_id"], sort=[("wake_at", ASCENDING)], limit=limit)
        return {each["_id"]: each["alarm_id"] for each in found}


def members(db: Store, notice_ids: Collection[str]) -> dict[str, dict[str, list[str]]]:
    """Return for each of these notices the ``names`` of those folded into it, by id. Raises StoreError."""
    found: dict[str, dict[str, list[str]]] = {}
    with store_errors("reading notices"):
        for each in db[COLLECTION].find(
            {"under": {"$in": sorted(notice_ids)}}, ["under", "names"], batch_size=_AT_ONCE
        ):
            found.setdefault(each["under"], {})[each["_id"]] = each.get("names", [])
    return found


def saved(notice: Notice, now: float, *, is_new: bool) -> Upsert:
    """Return the write of a whole notice."""
    document: Document = msgspec.to_builtins(notice, builtin_types=(bytes, datetime))
    del document["_id"]
    document["expires"] = datetime.fromtimestamp(now + (KEPT if notice.over else KEPT_OPEN), UTC)
    change = {"$set": document, "$unset": dict.fromkeys(sorted(_FIELDS - document.keys()), "")}
    return Upsert(notice.id, change, document if is_new else None)
