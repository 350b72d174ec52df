"""Combines a batch's updates to each entity into one database write."""

from collections.abc import Iterable, Mapping

from canopsis.core.entities.entity import EntityFacts, id_of
from canopsis.core.entities.learning import FactUpdate
from canopsis.core.facts import FACTS, INFOS, host_of
from canopsis.store.entities import CHANGED, DUE_NOW
from canopsis.store.mongo.field_names import escape
from canopsis.store.mongo.operations import Document, Operation, Upsert

_RESET_ON_RESTORE = ("deleted", "enabled", "pinned", *(name for name in FACTS if name != "parents"))


class EntityWrites:
    """Collects the entity upserts of one batch."""

    def __init__(self, now: float) -> None:
        self._now = now
        self._upserts: dict[str, Upsert] = {}

    def register(self, facts: Iterable[EntityFacts], stored: Mapping[str, Document]) -> None:
        """Queue an upsert for each entity that is new, or that has a new connector or parent."""
        merged: dict[str, list[EntityFacts]] = {}
        for fact in facts:
            merged.setdefault(fact.id, []).append(fact)
        for name, reported in merged.items():
            if _needs_write(reported, stored.get(name)):
                self._upserts[name] = _upsert(reported, stored.get(name), self._now)

    def learn(self, entity_id: str, news: FactUpdate) -> bool:
        """Queue an update of an entity's metadata, and return whether it was queued.

        It is skipped if this batch also restores the entity from deletion. The entity's next event then updates it.
        """
        known = self._upserts.get(entity_id)
        change: Document = {"$inc": {"rev": 1}} if known is None else known.change
        if "$unset" in change:
            return False
        fields = {f"{INFOS}.{escape(name)}": value for name, value in news.infos.items()} | news.fields
        if "parents" in fields:
            fields["parents"] = [*filter(None, [host_of(entity_id)]), *map(id_of, fields["parents"])]
            change.get("$addToSet", {}).pop("parents", None)
        change["$set"] = change.get("$set", {}) | fields | CHANGED
        self._upserts[entity_id] = Upsert(entity_id, change)
        return True

    def new_service_ids(self) -> list[str]:
        """Return the ids of the services that are inserted without any metadata to announce."""
        return [name for name, upsert in self._upserts.items() if upsert.new and upsert.new["type"] == "resource"]

    def omit_timers(self, entity_ids: Iterable[str]) -> None:
        """Insert these entities without a timer. One that turns out to exist already still gets it."""
        for name in entity_ids:
            if document := self._upserts[name].new:
                del document["wake_at"]

    def operations(self) -> list[Operation]:
        return [*self._upserts.values()]


def _needs_write(facts: list[EntityFacts], stored: Document | None) -> bool:
    """Return whether the entity needs a write: it is new or deleted, or has a new connector or parent."""
    if stored is None or stored.get("deleted"):
        return True
    connectors, parents = stored.get("connectors", ()), stored.get("parents", ())
    return any(fact.connector not in connectors or not set(fact.parents) <= set(parents) for fact in facts)


def _upsert(facts: list[EntityFacts], stored: Document | None, now: float) -> Upsert:
    first = facts[0]
    own: Document = {"type": first.type, "name": first.name, "created": now}
    if first.component is not None:
        own["component"] = first.component
    reported = {
        "connectors": sorted({fact.connector for fact in facts}),
        "parents": sorted({parent for fact in facts for parent in fact.parents}),
    }
    # Have the periodic task check it once, because a silence rule may match it.
    woken = {"wake_at": DUE_NOW}
    change: Document = {"$setOnInsert": own, "$set": woken, "$inc": {"rev": 1}}
    if stored is not None and stored.get("deleted"):
        return Upsert(first.id, change | {"$set": reported | CHANGED, "$unset": dict.fromkeys(_RESET_ON_RESTORE, "")})
    if stored is not None and stored.get("connectors") == []:
        # It was imported or added by hand. Nothing is known about its state before now.
        change["$set"] = woken | {"first_event": now}
    change["$addToSet"] = {name: {"$each": new_values} for name, new_values in reported.items()}
    return Upsert(first.id, change, own | reported | woken | {"rev": 1} if stored is None else None)
