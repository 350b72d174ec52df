"""Reads what a dry run or a replay needs to know of a site. All functions raise StoreError."""

from collections.abc import Collection
from functools import cache, partial

from canopsis.core.dry_run.stored_configuration import SIMULATED_KINDS, WINDOW, StoredConfiguration
from canopsis.core.dry_run.worker import StoredEntity
from canopsis.core.schedules.schedule import Period
from canopsis.store import entities, fallback, inactive_contacts, rules
from canopsis.store.maintenance import windows
from canopsis.store.mongo.client import Store
from canopsis.store.references.names import read_items

_CURRENT_KINDS = sorted(SIMULATED_KINDS - {WINDOW})
"""Only windows are simulated as they were. Of these kinds, today's items are used."""


def read_entity(db: Store, entity_id: str) -> StoredEntity:
    """Return an entity's own attributes, and which of them a person has set."""
    document = entities.by_ids(db, [entity_id]).get(entity_id)
    return StoredEntity(entities.own_facts(document), frozenset(document.get("pinned", ()) if document else ()))


def read_configuration(db: Store, span: Period, more_kinds: Collection[str] = ()) -> StoredConfiguration:
    """Return today's configuration, and the windows that exist during ``span``. Names are read on first use."""
    stored = rules.read_if_changed(db, {*_CURRENT_KINDS, *more_kinds}, {})
    by_kind = stored.of_kind if stored else {}
    return StoredConfiguration(
        span=span,
        documents={kind: {item["id"]: item for item in items} for kind, items in by_kind.items()},
        windows=windows.all_versions(db, span),
        inactive=inactive_contacts.find_ids(db),
        defaults=fallback.read_defaults(db),
        read_names=cache(partial(read_items, db)),
    )


def find_last_edit(db: Store) -> float:
    """Return when one of the items that a replay takes from today was last saved, or 0."""
    return max((at for kind in _CURRENT_KINDS for at in rules.saved_times(db, kind).values()), default=0.0)
