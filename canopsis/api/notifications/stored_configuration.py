"""Loads the configuration on which a draft is tried."""

from collections.abc import Collection
from dataclasses import replace

from canopsis.core.dry_run.stored_configuration import StoredConfiguration
from canopsis.core.schedules.schedule import Period
from canopsis.notifiers.notifier import notifiers
from canopsis.store import dry_run
from canopsis.store.mongo.client import Store


def read_configuration(db: Store, span: Period, more_kinds: Collection[str] = ()) -> StoredConfiguration:
    """Return what the site has stored, with the properties of its notifiers. Raises StoreError."""
    kinds = notifiers().things.values()
    return replace(
        dry_run.read_configuration(db, span, more_kinds),
        tracking_notifiers={kind.kind for kind in kinds if kind.tracks},
        repeating_notifiers={kind.kind for kind in kinds if kind.repeats},
    )
