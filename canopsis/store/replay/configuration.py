"""Reads the configuration that a replay starts from."""

from collections.abc import Collection
from functools import cache, partial

from canopsis.core.maintenance import maintenance_window
from canopsis.core.notifications.recipients import directory
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.replay.configuration import REPLAYED_KINDS, StoredConfiguration
from canopsis.core.schedules.schedule import Period
from canopsis.store import fallback, inactive_contacts, rules
from canopsis.store.live_rules import parse_usable
from canopsis.store.maintenance import windows
from canopsis.store.mongo.client import Store
from canopsis.store.references.names import read_items

_CURRENT_KINDS = sorted(REPLAYED_KINDS - {maintenance_window.KIND.name})
"""A replay uses today's items of these kinds. Only windows are replayed as they were."""


def read_configuration(
    db: Store, span: Period, *, tracking_notifiers: Collection[str], repeating_notifiers: Collection[str]
) -> StoredConfiguration:
    """Return today's configuration, and the windows that existed during ``span``. Raises StoreError.

    The names of teams and people are read on first use, which can raise StoreError too.
    """
    stored = rules.read_if_changed(db, _CURRENT_KINDS, {})
    documents = stored.of_kind if stored else {}
    return StoredConfiguration(
        since=span.start,
        rules=documents,
        windows=windows.all_versions(db, span),
        recipients={kind.name: dict(parse_usable(kind, documents[kind.name])) for kind in directory.KINDS},
        build_directory=partial(
            Directory.of,
            tracking_notifiers=tracking_notifiers,
            repeating_notifiers=repeating_notifiers,
            inactive=inactive_contacts.find_ids(db),
            defaults=fallback.read_defaults(db),
        ),
        read_names=cache(partial(read_items, db)),
    )


def find_last_edit(db: Store) -> float:
    """Return when one of the items that a replay takes from today was last saved, or 0. Raises StoreError."""
    return max((at for kind in _CURRENT_KINDS for at in rules.saved_times(db, kind).values()), default=0.0)
