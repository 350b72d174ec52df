"""Stores which notification configuration has been applied to open alarms, so that a restart misses no edit."""

from __future__ import annotations

import msgspec

from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Upsert

COLLECTION = "notification_progress"

_ID = "applied_config"


class AppliedConfig(msgspec.Struct, frozen=True):
    """The configuration that the dispatcher has applied.

    Attributes:
        directory: The hash of all receivers, contacts, rotas and settings.
        rules: The id and the hash of each enabled rule.
        recheck: The rules whose open alarms are still to be searched a second time.
        recheck_at: When that search is due, in seconds since the epoch.
    """

    directory: str
    rules: tuple[tuple[str, str], ...]
    recheck: tuple[str, ...] = ()
    recheck_at: float = 0.0


def get(db: Store) -> AppliedConfig | None:
    """Return the configuration that was last applied, or None on a new or just upgraded site. Raises StoreError."""
    with store_errors("reading the progress of notifications"):
        document = db[COLLECTION].find_one({"_id": _ID})
    return None if document is None else msgspec.convert(document, AppliedConfig)


def saved(config: AppliedConfig) -> Upsert:
    return Upsert(_ID, {"$set": msgspec.to_builtins(config)})
