"""Groups the alarms of a dry run under their causes, as the periodic task of the alarm engine does."""

from collections.abc import Collection

from msgspec import to_builtins

from canopsis.core.dry_run.worker import AlarmUpdate, SimulatedWorker
from canopsis.core.entities.entity import id_of
from canopsis.core.event_types.regroup import GroupMembership, Regroup
from canopsis.core.events.event import Event
from canopsis.core.grouping.causes import UNGROUPED, CauseGraph
from canopsis.core.grouping.node import Rules, node_of
from canopsis.core.grouping.regroups import GROUPING_TRIGGERS, build_regroups, fields_needed, read_membership


class SimulatedGrouping:
    def __init__(self, rules: Rules, worker: SimulatedWorker) -> None:
        self._rules = rules
        self._worker = worker
        self._fields = fields_needed(rules)
        self._graph = CauseGraph(rules)
        self._stored: dict[str, GroupMembership] = {}
        self._changed: set[str] = set()
        self._hosts_behind_failed_parents: Collection[str] = ()
        self._has_new_host_check = False

    @property
    def next_due_at(self) -> float:
        return self._graph.next_deadline

    def note_update(self, update: AlarmUpdate) -> None:
        if not GROUPING_TRIGGERS.isdisjoint(update.fields):
            self._changed.add(update.alarm.id)

    def note_event(self, event: Event) -> None:
        """A host's check can show that it is reachable, even if it changes no alarm."""
        if event.resource is None and event.component in self._hosts_behind_failed_parents:
            self._has_new_host_check = True

    def list_regroups(self, now: float) -> list[Regroup]:
        """Return an event for each alarm whose group has changed."""
        if not self._changed and not self._has_new_host_check and now < self.next_due_at:
            return []
        graph, changed = self._graph, self._changed
        self._changed, self._has_new_host_check = set(), False
        for alarm_id in sorted(changed):
            self._update_graph(alarm_id)
        self._hosts_behind_failed_parents = graph.hosts_behind_failed_parents()
        checks = (self._worker.host_checks.get(id_of(host)) for host in self._hosts_behind_failed_parents)
        graph.set_ok_hosts({check.component: check.timestamp for check in checks if check and not check.state})

        candidates = sorted(self._stored.keys() & (graph.settle(now) | changed))
        outdated = (name for name in candidates if graph.standing.get(name, UNGROUPED) != self._stored[name])
        events = build_regroups(graph, outdated, now)
        for event in events:
            event.entity_id = self._worker.alarms[event.alarm_id].entity_id
        return events

    def _update_graph(self, alarm_id: str) -> None:
        alarm = self._worker.alarms[alarm_id]
        if alarm.open:
            document = {"_id": alarm_id} | to_builtins({name: getattr(alarm, name, None) for name in self._fields})
            self._stored[alarm_id] = read_membership(document)
            self._graph.put(node_of(document, self._rules), self._stored[alarm_id])
        else:
            self._stored.pop(alarm_id, None)
            self._graph.remove(alarm_id)
