"""What an engine remembers of the entities of its partitions. An ``entityupdated`` event has one read again."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping

import msgspec

from canopsis.core.entities.entity import partition_of
from canopsis.core.entities.facts import UNKNOWN, KnownEntity, host_of, inherited
from canopsis.core.entities.silence import Watch
from canopsis.core.event_types.entities.changes import EntityDeleted, EntityUpdated
from canopsis.core.event_types.entities.noevents import NoEvents
from canopsis.core.events.event import Event
from canopsis.runtime.contract import Context
from canopsis.store import entities
from canopsis.store.mongo.operations import Document

MOST_REMEMBERED = 500_000
"""Entities in memory; beyond that all are forgotten and read again."""

NEWS = frozenset({EntityUpdated, EntityDeleted, NoEvents})
"""The events that say that what is remembered of their entity is out of date."""


class KnownEntities:
    """``facts`` has each remembered entity with what it inherits, ``own`` and ``pinned`` what is stored with it.

    ``watched`` has, for an entity, those that are watched for silence among it and its host, each with its slack.
    """

    def __init__(self, partitions: int) -> None:
        self._partitions = partitions
        self.facts: dict[str, KnownEntity] = {}
        self.own: dict[str, KnownEntity] = {}
        self.pinned: dict[str, frozenset[str]] = {}
        self.watched: dict[str, tuple[tuple[str, float], ...]] = {}
        self._pins: dict[frozenset[str], frozenset[str]] = {}

    def recall(self, events: Iterable[Event], ctx: Context) -> None:
        """Read the entities of ``events`` that are unknown or out of date. Raises StoreError."""
        if len(self.facts) >= MOST_REMEMBERED:
            self.forget(None)
        facts = self.facts
        if stale := {each.entity_id for each in events if each.entity_id not in facts or type(each) in NEWS}:
            self.take(stale, ctx.ask(entities.known, entities.and_hosts(stale)))

    def take(self, entity_ids: Collection[str], documents: Mapping[str, Document]) -> None:
        """Remember entities; ``documents`` has those of them and of their hosts that are stored."""
        for name in entities.and_hosts(entity_ids):
            own = entities.own_facts(documents.get(name))
            if own is UNKNOWN:
                self.own.pop(name, None)
            elif self.own.get(name) != own:
                # An equal one stays: the services of a host share it.
                self.own[name] = own
        for name in entity_ids:
            self.set(name, self.own.get(name, UNKNOWN))
            pins = frozenset(documents.get(name, {}).get("pinned", ()))
            self.pinned[name] = self._pins.setdefault(pins, pins)
            watches = ((each, documents.get(each, {}).get("watch")) for each in (name, host_of(name) or ""))
            self.watched.pop(name, None)
            if found := tuple((each, msgspec.convert(watch, Watch).slack) for each, watch in watches if watch):
                self.watched[name] = found

    def set(self, entity_id: str, own: KnownEntity) -> None:
        """Remember the facts that an entity has itself."""
        if own is not UNKNOWN:
            self.own[entity_id] = own
        self.facts[entity_id] = inherited(own, self.own.get(host_of(entity_id) or "", UNKNOWN))

    def forget(self, partitions: frozenset[int] | None) -> None:
        """Forget the entities of ``partitions``; None: all."""
        if partitions is None:
            self.facts, self.own, self.pinned, self.watched, self._pins = {}, {}, {}, {}, {}
            return
        # Their own facts stay until they are read again: services of other partitions inherit them.
        for name in [name for name in self.facts if partition_of(name, self._partitions) in partitions]:
            del self.facts[name]
