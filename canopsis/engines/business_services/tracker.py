"""Keeps the graph of business services in step with entities, alarms, silent sources and maintenance windows."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import islice
from math import inf

from canopsis.core.business_services.business_service import SOURCE, BusinessService
from canopsis.core.business_services.graph import Graph, Node, OwnMarks
from canopsis.core.business_services.health import NOT_EVALUATED, Status
from canopsis.core.business_services.members import (
    ALARM_FIELDS,
    status_of_alarm,
    status_of_damaged_alarm,
    status_of_entity,
)
from canopsis.core.entities.entity import connector_id
from canopsis.core.facts import KnownEntity, subject_of
from canopsis.core.maintenance.maintenance_window import Windows, find_covering_window
from canopsis.engines.alarm_feed import AlarmFeed, current_alarms
from canopsis.engines.window_periods import next_periods
from canopsis.runtime.contract import Context
from canopsis.runtime.failed_items import FailedItems
from canopsis.store import alarms, change_feed
from canopsis.store.business_services import members
from canopsis.store.business_services.members import Candidate, Containers
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document, Operation

ENTITIES_PER_RUN = 5000
"""Loading takes several runs on a large site, so that the engine renews its lease in between."""

UPDATES_PER_RUN = 2000

RELOAD_DELAYS = (6.0, 20.0)
"""Seconds after loading at which all alarms are read again, because a worker may have noticed the subscription late."""

RELOAD_INTERVAL = 300.0
"""From then on they are read at this interval. The feed can contain a change that the database rejected."""

_ANY_ENTITY = "*"
"""Stands for the ids in a damaged entry of the change feed."""

_OWN_SOURCES = [connector_id(SOURCE["connector"], SOURCE["connector_name"])]


class MemberTracker:
    """Keeps the members of business services, and their states, up to date in memory.

    Call ``load_more`` until ``is_loaded``, and from then on ``follow``. Each method raises StoreError.

    Attributes:
        alarm_ids: The id of the open alarm of each entity that has one.
        alarm_statuses: The status of each of those alarms, by entity id.
    """

    def __init__(self, definitions: Iterable[BusinessService], failed: FailedItems) -> None:
        self._failed = failed
        self._unreadable_entities: set[str] = set()
        self.graph = Graph(definitions)
        self.is_loaded = False
        self.alarm_ids: dict[str, str] = {}
        self.alarm_statuses: dict[str, Status] = {}
        self._entity_of_alarm: dict[str, str] = {}
        self._sources: dict[str, tuple[str, ...]] = {}
        self._silent: frozenset[str] = frozenset()
        self._feed = AlarmFeed(change_feed.MEMBER_ALARMS, failed)
        self._loaded_until = ""
        self._reloads: list[float] = []
        self._node_of_entity = {node.definition.entity_id: node for node in self.graph.nodes.values()}
        self._with_ancestors = {node: self.graph.containing([node]) for node in self.graph.nodes.values()}
        self._unrecorded: dict[str, Containers] = {}
        self._windows: Windows | None = None
        self._windows_valid_until = -inf

    @property
    def has_updates(self) -> bool:
        """Whether some entities have a changed list of business services that is not saved yet."""
        return bool(self._unrecorded)

    def load_more(self, now: float, ctx: Context) -> None:
        found = ctx.ask(members.page, self._loaded_until, ENTITIES_PER_RUN, self._failed.attempt)
        self._put_entities(found)
        if len(found) == ENTITIES_PER_RUN:
            self._loaded_until = found[-1].entity_id
        else:
            self.is_loaded = True
            self._reloads = [now, *(now + delay for delay in RELOAD_DELAYS)]

    def follow(self, windows: Windows, now: float, ctx: Context) -> list[Operation]:
        """Update the business services from the change feed. Return the writes that delete the processed entries."""
        entity_ids, done = ctx.ask(self._read_changed_entities)
        if _ANY_ENTITY in entity_ids:
            self.is_loaded, self._loaded_until = False, ""
            # Loading all entities again does not show which members were deleted.
            entity_ids = list(self.graph.members)
        if now >= self._reloads[0]:
            entity_ids += self._unreadable_entities
        if entity_ids:
            self._put_entities(ctx.ask(members.by_ids, set(entity_ids), self._failed.attempt))
        changed = self._feed.read(ALARM_FIELDS, ctx)
        if now >= self._reloads[0] or changed.has_gap:
            self._put_alarms(list(self._entity_of_alarm), ctx.ask(alarms.open_with_fields, None, ALARM_FIELDS))
            self._reloads = [each for each in self._reloads if each > now] or [now + RELOAD_INTERVAL]
        else:
            self._put_alarms(*current_alarms(changed, ALARM_FIELDS, ctx))
        silent = ctx.ask(members.silent_sources)
        if silent != self._silent:
            self._silent = silent
            self._refresh(list(self.graph.members))
        if windows is not self._windows or now >= self._windows_valid_until:
            self._apply_windows(windows, now)
        return [*done, *changed.done]

    def take_updates(self) -> list[Operation]:
        """Return the next batch of writes that store, on each entity, the business services that contain it."""
        taken = {name: self._unrecorded.pop(name) for name in list(islice(self._unrecorded, UPDATES_PER_RUN))}
        return members.container_updates(taken)

    def _read_changed_entities(self, db: Store) -> tuple[list[str], list[Operation]]:
        return change_feed.read_oldest(
            db,
            change_feed.MEMBER_ENTITIES,
            str,
            ENTITIES_PER_RUN,
            attempt=self._failed.attempt,
            if_skipped=[_ANY_ENTITY],
        )

    def _put_entities(self, candidates: Iterable[Candidate]) -> None:
        for each in candidates:
            entity_id = each.entity_id
            if each.is_unreadable:
                # It stays a member, or its business services would be OK without it.
                self._unreadable_entities.add(entity_id)
                service_ids = self._containers(entity_id).ids + (each.recorded.ids if each.recorded else ())
                self.graph.put_unreadable_entity(entity_id, service_ids, self._status(entity_id))
                continue
            self._unreadable_entities.discard(entity_id)
            self._sources[entity_id] = each.sources
            self.graph.put_entity(entity_id, each.subject, self._status(entity_id))
            if entity_id not in self.graph.members:
                del self._sources[entity_id]
            containers = self._containers(entity_id)
            if each.recorded in (None, containers):
                self._unrecorded.pop(entity_id, None)
            else:
                self._unrecorded[entity_id] = containers

    def _containers(self, entity_id: str) -> Containers:
        """Return the business services that contain an entity, and the sum of their configured ``importance`` values.

        If the entity itself represents a business service, the sum includes that service too.
        """
        own, membership = self._node_of_entity.get(entity_id), self.graph.members.get(entity_id)
        direct = [own] if own else [link.node for link in membership.links] if membership else []
        nodes: set[Node] = set().union(*(self._with_ancestors[each] for each in direct))
        ids = sorted(node.definition.id for node in nodes if node is not own)
        return Containers(tuple(ids), sum(node.definition.importance for node in nodes))

    def _put_alarms(self, changed_ids: Iterable[str], open_alarms: Iterable[Document]) -> None:
        touched = set()
        for alarm_id in changed_ids:
            entity_id = self._entity_of_alarm.pop(alarm_id, None)
            if entity_id is not None and self.alarm_ids.get(entity_id) == alarm_id:
                del self.alarm_ids[entity_id], self.alarm_statuses[entity_id]
                touched.add(entity_id)
        for alarm in open_alarms:
            status = self._failed.attempt(f"alarm {alarm['_id']}", status_of_alarm, alarm)
            entity_id = self._entity_of_alarm[alarm["_id"]] = str(alarm.get("entity_id"))
            self.alarm_ids[entity_id] = alarm["_id"]
            self.alarm_statuses[entity_id] = status or status_of_damaged_alarm(alarm)
            touched.add(entity_id)
        self._refresh(touched)

    def _refresh(self, entity_ids: Iterable[str]) -> None:
        for entity_id in entity_ids:
            if entity_id in self.graph.members:
                self.graph.set_status(entity_id, self._status(entity_id))
            elif node := self._node_of_entity.get(entity_id):
                alarm = self.alarm_statuses.get(entity_id)
                self.graph.set_own(node.definition.id, node.own._replace(handled=bool(alarm and alarm.handled)))

    def _status(self, entity_id: str) -> Status:
        alarm = self.alarm_statuses.get(entity_id)
        if entity_id in self._unreadable_entities:
            return alarm if alarm and alarm.state else NOT_EVALUATED.status
        return status_of_entity(alarm, self._sources.get(entity_id, ()), self._silent)

    def _apply_windows(self, windows: Windows, now: float) -> None:
        """Record which business services are under a maintenance window, including those that have no alarm."""
        periods = (period for _, period in next_periods(windows, now, self._failed))
        self._windows_valid_until = min(
            (each.start if each.start > now else each.stop for each in periods), default=inf
        )
        self._windows = windows
        for entity_id, node in self._node_of_entity.items():
            facts = KnownEntity(team=node.definition.team, business_services=self._containers(entity_id).ids)
            item = f"maintenance of business service {node.definition.id}"
            subject = subject_of(entity_id, facts, _OWN_SOURCES)
            mark = self._failed.attempt(item, find_covering_window, windows, subject, now)
            marks = OwnMarks(mark is not None, mark is not None and mark.excuses_downtime, node.own.handled)
            self.graph.set_own(node.definition.id, marks)
