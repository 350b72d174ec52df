"""Reads what a dry run or a replay needs to know of an entity."""

from canopsis.core.dry_run.worker import StoredEntity
from canopsis.store import entities
from canopsis.store.mongo.client import Store


def read_entity(db: Store, entity_id: str) -> StoredEntity:
    """Return an entity's own attributes, and which of them a person has set. Raises StoreError."""
    document = entities.by_ids(db, [entity_id]).get(entity_id)
    return StoredEntity(entities.own_facts(document), frozenset(document.get("pinned", ()) if document else ()))
