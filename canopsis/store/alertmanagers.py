"""Stores how the reading of each source's Alertmanager goes, and the alerts that Canopsis has ended because of it."""

from collections.abc import Collection
from datetime import UTC, datetime

import msgspec
from pymongo import ASCENDING, IndexModel

from canopsis.core.alertmanagers.alertmanager import CONNECTOR
from canopsis.core.alertmanagers.comparison import AlertKey, TrackedAlert
from canopsis.core.subject import NAMES
from canopsis.store import alarms
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Delete, Document, Upsert

COLLECTION = "alertmanager_reads"

VANISHED = "vanished_alerts"
VANISHED_INDEXES = (
    IndexModel([("expires", ASCENDING)], name="expiry", expireAfterSeconds=0),
    IndexModel([("source", ASCENDING)], name="by_source"),
)

KEPT_VANISHED = 7 * 86_400
"""By default, Alertmanager remembers for five days what it has sent."""


class ReadStatus(msgspec.Struct, frozen=True):
    """The result of reading a source's Alertmanager.

    Attributes:
        is_confirmed: Whether the Alertmanager at ``url`` has had an alert of the source.
        error: Why the last reading failed, or empty.
    """

    url: str
    is_confirmed: bool = False
    error: str = ""


class VanishedAlert(msgspec.Struct, frozen=True):
    """An alert that Canopsis ended at ``at``, because Alertmanager no longer listed it.

    Its entity and its group are stored so that it gets the same ones if it returns.
    """

    labels: str
    replica: str
    at: float
    component: str
    resource: str | None = None
    alert_group: str | None = None


def read_statuses(db: Store) -> dict[str, ReadStatus]:
    """Return the status of each Alertmanager, by the name of its source. Raises StoreError."""
    with store_errors("reading the status of Alertmanagers"):
        return {document["_id"]: msgspec.convert(document, ReadStatus) for document in db[COLLECTION].find()}


def status_update(source: str, status: ReadStatus) -> Upsert:
    return Upsert(source, {"$set": msgspec.to_builtins(status)})


def find_alarms(db: Store, sources: Collection[str]) -> list[Document]:
    """Return the names and alerts of the open alarms on which one of these sources reports. Raises StoreError."""
    names = {"$in": list(sources)}
    reported = {"connector": CONNECTOR, "$or": [{"connector_name": names}, {"reporters.source": names}]}
    # The condition on the state selects an index that holds only the open alarms.
    wanted = {"open": True, "state": {"$gt": 0}, "alerts": {"$elemMatch": reported}}
    with store_errors("reading alarms"):
        return list(db[alarms.COLLECTION].find(wanted, [*NAMES, "alerts", "alert_group"]))


def find_vanished(db: Store, source: str, keys: Collection[AlertKey]) -> dict[AlertKey, VanishedAlert]:
    """Return those of a source's alerts that have vanished before. Raises StoreError."""
    with store_errors("reading the alerts that vanished from Alertmanager"):
        documents = list(db[VANISHED].find({"source": source, "labels": {"$in": [key.labels for key in keys]}}))
    vanished = {
        AlertKey(alert.labels, alert.replica): alert for alert in msgspec.convert(documents, list[VanishedAlert])
    }
    return {key: alert for key, alert in vanished.items() if key in keys}


def vanished_update(tracked: TrackedAlert, now: float) -> Upsert:
    source, key, names = tracked.reporter.source, tracked.key, tracked.names
    alert = VanishedAlert(
        labels=key.labels,
        replica=key.replica,
        at=now,
        component=names["component"],
        resource=names.get("resource"),
        alert_group=names.get("alert_group"),
    )
    fields = {"source": source, "expires": datetime.fromtimestamp(now + KEPT_VANISHED, UTC)}
    return Upsert(_vanished_id(source, key), {"$set": msgspec.to_builtins(alert) | fields})


def vanished_delete(source: str, key: AlertKey) -> Delete:
    return Delete(_vanished_id(source, key))


def _vanished_id(source: str, key: AlertKey) -> str:
    return f"{source}/{key.labels}/{key.replica}"
