"""Plays a day on the product's own converters, alarm engine, grouping and notification logic, in memory.

Only the plumbing is modelled: the clock, the change feed, the database and the outbox. Times in this module, in
the outbox and in the pipelines are seconds since the epoch, as in the product.
"""

import heapq
from collections import defaultdict
from collections.abc import Callable
from dataclasses import replace
from itertools import count
from math import floor, inf

import msgspec

from canopsis.api.grouping.members import indirect_action_fields
from canopsis.base.hashing import blake2b
from canopsis.base.ids import derived_id
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.change import PAGED_FOR_ALL, WITH_CAUSE
from canopsis.core.entities.entity import id_of
from canopsis.core.event_types import EVENT_TYPES
from canopsis.core.event_types.regroup import GroupMembership, Regroup
from canopsis.core.grouping.causes import UNGROUPED, CauseGraph
from canopsis.core.grouping.links import RECOVERY_GRACE
from canopsis.core.grouping.node import BASE_FIELDS, fields_read, node_of
from canopsis.core.lifecycle import timers
from canopsis.core.notifications.paging.action_scope import keep_covered_alerts, list_pending_keys
from canopsis.core.status import FLAPPING
from tests.paging_simulator import documents, payloads, scenario
from tests.paging_simulator.documents import MIDNIGHT
from tests.paging_simulator.observations import (
    Action,
    CitedMessage,
    Explanation,
    ListedAlarm,
    Message,
    Observations,
    PageAction,
    Request,
    Row,
)
from tests.paging_simulator.outbox import Outbox
from tests.paging_simulator.scenario import CHECK_INTERVAL, DAY, Day
from tests.paging_simulator.web_server import WebServer
from tests.paging_simulator.worker import Worker

GROUPING_BEAT = 1.0
SENDER_BEAT = 2.0

CAUSES_DELAY = 1.01
"""Seconds until a failing business service reports a change of its members, just after any change of its state."""

REGROUPING_FIELDS = BASE_FIELDS | {"open", "cause", "followers"}


class Simulation:
    """The clock, and the parts of a site that the pipeline works with."""

    def __init__(self, day: Day, pipeline_class: type) -> None:
        self.day = day
        self.now = MIDNIGHT
        self.observations = Observations()
        self._agenda: list[tuple] = []
        self._sequence, self._event_numbers = count(), count()
        self.rules = {rule.id: rule for rule in day.site.rules}
        self.overrides: list[scenario.Override] = []
        self.disabled: set[str] = set()
        self.repairs: dict[str, scenario.Repair] = {}
        """The automatic repairs that have begun, by alarm id."""
        self.web_server = WebServer(self)
        self.worker = Worker(self)
        self.alarms = AlarmList(self)
        self.grouping = Grouping(self)
        self.outbox = Outbox(self)
        self.sender = Sender(self)
        self.pipeline = pipeline_class(self)

    @property
    def time_of_day(self) -> float:
        return round(self.now - MIDNIGHT, 3)

    def schedule(self, at: float, function: Callable, *arguments: object) -> None:
        heapq.heappush(self._agenda, (max(at, self.now), next(self._sequence), function, arguments))

    def new_event_id(self) -> str:
        return derived_id(self.now, blake2b(b"%d" % next(self._event_numbers)).digest())

    def next_beat(self, interval: float, not_before: float) -> float:
        return (floor(max(self.now, not_before - 0.001) / interval) + 1) * interval

    def run(self) -> Observations:
        for operation in self.day.operations:
            self.schedule(MIDNIGHT + operation.at, self._perform, operation)
        while self._agenda and self._agenda[0][0] < MIDNIGHT + DAY:
            self.now, _, function, arguments = heapq.heappop(self._agenda)
            function(*arguments)
        return self.observations

    def rotas(self) -> dict:
        rotas = {
            rota.id: documents.stored_rota(
                rota, tuple(override for override in self.overrides if override.rota == rota.id)
            )
            for rota in self.day.site.rotas
        }
        absences = self.day.operations_of(scenario.Absence)
        if absences or self.disabled:
            return documents.apply_absences(rotas, absences, self.day.site.contacts.keys() - self.disabled)
        return rotas

    def _perform(self, operation: scenario.Operation) -> None:
        match operation:
            case scenario.Report():
                self.alarms.report(operation)
            case scenario.SourceAck():
                self.alarms.acknowledge_at_source(operation)
            case scenario.WorkerRestart():
                self.alarms.restart_worker()
            case scenario.Act() if operation.from_page:
                self.alarms.act_from_page(operation)
            case scenario.Act():
                self.alarms.act(operation)
            case scenario.PageByHand():
                self.alarms.page_by_hand(operation)
            case scenario.Repair():
                if alarm := self.alarms.latest.get(operation.entity):
                    self.repairs[alarm.id] = operation
            case scenario.Window():
                self.alarms.sweep_windows()
            case scenario.Outage():
                self.outbox.outages.append(operation)
            case scenario.GroupingLag():
                self.grouping.stalled_until = max(self.grouping.stalled_until, MIDNIGHT + operation.until)
            case scenario.Restart():
                self.sender.restart(MIDNIGHT + operation.until)
            case scenario.AskWhy():
                self._ask_why(operation.entity)
            case _:
                self._reconfigure(operation)

    def _reconfigure(self, operation: scenario.Operation) -> None:
        match operation:
            case scenario.Override():
                self.overrides.append(operation)
            case scenario.DisableUser():
                self.disabled.add(operation.contact)
            case scenario.SaveRule():
                self.rules[operation.rule.id] = operation.rule
            case scenario.DeleteRule():
                self.rules.pop(operation.rule_id, None)
        self.worker.configure()
        self.pipeline.configure()
        self.sender.wake()

    def _ask_why(self, entity: str) -> None:
        alarm = self.alarms.latest.get(entity)
        if alarm is None:
            return
        deliveries, predictions = self.pipeline.explain(alarm)
        cited = tuple(
            CitedMessage(delivery.notification_id, delivery.state == "sent", bool(delivery.through), delivery.earlier)
            for delivery in deliveries
        )
        self.observations.explanations.append(Explanation(self.time_of_day, alarm.id, cited, tuple(predictions)))


class AlarmList:
    """Sends the events of sources, operators and timers to the worker, and records the alarm list."""

    def __init__(self, simulation: Simulation) -> None:
        self._simulation = simulation
        self._site = simulation.day.site
        self.by_id: dict[str, Alarm] = {}
        self.latest: dict[str, Alarm] = {}
        self.keys = {"": ""}
        """The scenario's key for each fingerprint that the product has made."""
        self.keys_by_text: dict[str, set[str]] = defaultdict(set)
        self._firing: dict[str, list[scenario.Report]] = {}
        self._last_ok: dict[str, float] = {}
        self._last_event = None

    def open_alarms(self) -> list[Alarm]:
        return [alarm for alarm in self.latest.values() if alarm.open]

    def followers_of(self, cause_id: str) -> list[Alarm]:
        return [alarm for alarm in self.open_alarms() if alarm.cause and alarm.cause.alarm_id == cause_id]

    def cause_of(self, alarm: Alarm) -> str:
        """Return the id of an alarm's root cause, or "". The chain of causes ends before a link to a similar alarm."""
        if alarm.cause is None:
            return ""
        member = self._find_linked_member(alarm)
        if member is None:
            return alarm.cause.alarm_id
        return "" if member is alarm else member.id

    def similar_key_of(self, alarm: Alarm) -> str:
        """Return the key of the group of similar alerts that an alarm or its root cause is in, or ""."""
        if not self._site.groups_bursts:
            return ""
        root = self.by_id[self.cause_of(alarm) or alarm.id]
        is_linked = root.cause is not None and root.cause.by == "field"
        is_leader = any(member.cause.by == "field" for member in self.followers_of(root.id))
        return root.resource if is_linked or is_leader else ""

    def _find_linked_member(self, alarm: Alarm) -> Alarm | None:
        """Return the first alarm in a chain of causes that is listed under a similar one."""
        visited = set()
        while alarm.cause is not None and alarm.id not in visited:
            if alarm.cause.by == "field":
                return alarm
            visited.add(alarm.id)
            alarm = self.by_id[alarm.cause.via]
        return None

    def report(self, report: scenario.Report) -> None:
        simulation = self._simulation
        if not report.is_backlog:
            earlier = (other for other in self._firing.get(report.entity, ()) if not replaces(report, other))
            self._firing[report.entity] = [*earlier, report] if report.state else list(earlier)
        for check in simulation.worker.decode(simulation.web_server.report(report)):
            self.keys[check.alert_fingerprint] = report.key
            # A message calls a plain check by its name if the alarm had no other alert while that failed.
            for text in (check.output, *(() if report.key else (report.entity,))):
                self.keys_by_text[text].add(report.key)
            if report.entity in self._site.business_services:
                check.connector_name, check.extra = "business-services", {"business_service": self._describe(report)}
            self.apply(check)
        for name, members in self._site.business_services.items():
            if report.entity in members:
                self._simulation.schedule(self._simulation.now + CAUSES_DELAY, self._repeat_checks, name)
        if report.state == scenario.OK:
            self._last_ok[report.entity] = self._simulation.now
        if "/" not in report.entity:
            self._simulation.grouping.note_host_check(report.entity, report.state)

    def _describe(self, report: scenario.Report) -> dict:
        """Return what the business service engine adds to a check: the members that cause its state."""
        services, name = self._site.business_services, report.entity
        members = {member: self.latest[member] for member in services[name] if member in self.latest}
        causes = [
            {"name": member} | ({"business_service": member} if member in services else {"alarm_id": alarm.id})
            for member, alarm in members.items()
            if alarm.open and alarm.state == report.state != scenario.OK
        ]
        return {"id": name, "name": name.title(), "causes": causes, "recovered_at": self._last_ok.get(name, 0.0)}

    def act(self, act: scenario.Act) -> None:
        alarm = self.latest.get(act.entity)
        if alarm is not None and alarm.open and act.on_cause and alarm.cause is not None:
            alarm = self.by_id[alarm.cause.alarm_id]
        if alarm is None or not alarm.open:
            return
        if act.action == "resolve":
            self._resolve(act, alarm)
            return
        event_type, author = EVENT_TYPES[act.action], f"operator at {act.at}"
        fields = {"duration": act.duration} if act.duration else {}
        if act.until_ok:
            fields["until_ok"] = True
        if act.action == "changestate":
            fields["state"] = act.state
        # The API skips the followers that an action does not apply to, such as those that are acknowledged already.
        followers = self.followers_of(alarm.id) if act.with_followers else []
        for target in [alarm, *(follower for follower in followers if not event_type.objection(follower))]:
            entity, extra = entity_of(target), indirect_action_fields(target, [alarm.id])
            event = self._event(event_type.struct, entity, alarm_id=target.id, author=author, extra=extra, **fields)
            with_cause = target is not alarm and bool(self.cause_of(target))
            has_followers = target.followers and target.followers.burning and not self.similar_key_of(target)
            in_group = target.followers.state if has_followers else scenario.OK
            states = (target.state, max(target.state, in_group, key=scenario.SEVERITY.get))
            action = Action(
                self._simulation.time_of_day, entity, act.action, with_cause, act.duration, act.until_ok, states
            )
            if self.apply(event):
                self._simulation.observations.actions.append(replace(action, state=act.state))

    def act_from_page(self, act: scenario.Act) -> None:
        simulation, page = self._simulation, self._find_latest_page(act)
        if page is None:
            return
        simulation.observations.page_actions.append(
            PageAction(simulation.time_of_day, act.action, page.id, act.duration)
        )
        struct = EVENT_TYPES[act.action].struct
        fields = {"author": f"operator at {act.at}"} | ({"duration": act.duration} if act.duration else {})
        for target in simulation.pipeline.targets_of(page.id):
            alarm = keep_covered_alerts(self.by_id[target.alarm_id], target)
            extra = {WITH_CAUSE: target.with_cause, PAGED_FOR_ALL: target.is_paged_for_all}
            fields |= {"alarm_id": alarm.id, "extra": extra}
            for key in list_pending_keys(alarm, act.action, target):
                self.apply(self._event(struct, entity_of(alarm), alert_fingerprint=key, **fields))

    def _find_latest_page(self, act: scenario.Act) -> Message | None:
        """Return the latest delivered page about an entity, its cause or its group. An ended alarm has no link."""
        alarm = self.latest.get(act.entity)
        if alarm is None or not alarm.open:
            return None
        line = self.by_id[alarm.cause.alarm_id] if alarm.cause else alarm
        group = {entity_of(member) for member in (line, *self.followers_of(line.id))}
        pages = (
            message
            for message in self._simulation.observations.messages
            if message.destination == act.from_page and message.is_page and message.delivered < inf
            if (message.entity in group and self.by_id[message.alarm_id].open)
            or any(entity == act.entity for entity, _ in message.others)
        )
        return max(pages, key=lambda page: (page.delivered, page.created), default=None)

    def _resolve(self, act: scenario.Act, alarm: Alarm) -> None:
        event_type = EVENT_TYPES["resolve"]
        chosen = [alert.fingerprint for alert in alarm.alerts if act.key and self.keys[alert.fingerprint] == act.key]
        if act.key and not chosen:
            return
        fields = {"author": f"operator at {act.at}", "alert_fingerprint": chosen[0] if chosen else ""}
        self.apply(self._event(event_type.struct, act.entity, alarm_id=alarm.id, **fields))
        self._simulation.observations.actions.append(Action(act.at, act.entity, "resolve", key=act.key))
        self._firing[act.entity] = [report for report in self._firing[act.entity] if act.key not in ("", report.key)]

    def acknowledge_at_source(self, ack: scenario.SourceAck) -> None:
        simulation = self._simulation
        for event in simulation.worker.decode(simulation.web_server.acknowledge(ack)):
            if self.apply(event):
                simulation.observations.actions.append(Action(ack.at, ack.entity, "ack", key=ack.key))

    def page_by_hand(self, page: scenario.PageByHand) -> None:
        simulation, alarm = self._simulation, self.latest.get(page.entity)
        if alarm is None or not alarm.open:
            return
        to = (page.to,) if page.to else simulation.pipeline.next_step(alarm)
        if to:
            struct, author = EVENT_TYPES["page" if page.to else "escalate"].struct, f"operator at {page.at:.2f}"
            self.apply(self._event(struct, page.entity, author=author, recipients=" ".join(to)))
            request = Request(simulation.time_of_day, page.entity, alarm.id, author, to, escalates=not page.to)
            simulation.observations.requests.append(request)

    def sweep_windows(self) -> None:
        for event in self._simulation.worker.sweep_windows():
            self.apply(event)

    def restart_worker(self) -> None:
        self._simulation.worker.restart()
        if self._last_event is not None:
            self.apply(self._last_event)

    def apply_own(self, struct: type, alarm: Alarm, **fields: object) -> None:
        """Apply an event that the product sends to itself."""
        self.apply(self._event(struct, entity_of(alarm), author="canopsis", **fields))

    def apply(self, event) -> bool:
        """Apply an event, and return whether it changed the alarm."""
        simulation = self._simulation
        if not event.event_id:
            event.event_id, event.entity_id = simulation.new_event_id(), entity_id_of(entity_of(event))
        self._last_event = event
        result = simulation.worker.process(event)
        if result.alarm is not None:
            self._note_write(result.alarm)
        if result.alert is not None:
            simulation.pipeline.receive(result.alert, result.event)
        return result.alarm is not None

    def _note_write(self, alarm: Alarm) -> None:
        simulation, before = self._simulation, self.by_id.get(alarm.id)
        # The sender writes this mark, and the worker leaves it alone.
        alarm.unnotified = before and before.unnotified
        self.store(alarm)
        simulation.pipeline.note_write(alarm)
        if alarm.wake_at is not None and (before is None or alarm.wake_at != before.wake_at):
            simulation.schedule(alarm.wake_at, self._run_timers, alarm.id)
        if before is None or any(getattr(alarm, name) != getattr(before, name) for name in REGROUPING_FIELDS):
            simulation.grouping.note_change(alarm)
        if not alarm.open and alarm.state:
            simulation.schedule(simulation.now + CHECK_INTERVAL, self._repeat_checks, entity_of(alarm))

    def _repeat_checks(self, entity: str) -> None:
        """Tools repeat their checks. That matters for a closed alarm that still fails, and for new causes."""
        for report in self._firing.get(entity, ()):
            self.report(replace(report, at=self._simulation.time_of_day))

    def store(self, alarm: Alarm) -> None:
        now, entity = self._simulation.time_of_day, entity_of(alarm)
        self.by_id[alarm.id] = self.latest[entity] = alarm
        listed_alarms = self._simulation.observations.alarms
        if alarm.id not in listed_alarms:
            listed_alarms[alarm.id] = ListedAlarm(alarm.id, entity, now)
        self.record_row(alarm)
        if not alarm.open:
            listed_alarms[alarm.id].closed = now

    def record_row(self, alarm: Alarm) -> None:
        rows = self._simulation.observations.alarms[alarm.id].rows
        row = Row(
            state=alarm.state,
            cause=self.cause_of(alarm),
            flapping=alarm.unstable is not None and alarm.unstable.status == FLAPPING,
            unnotified=alarm.unnotified is not None,
            similar=self.similar_key_of(alarm),
        )
        if not rows or rows[-1][1] != row:
            rows.append((self._simulation.time_of_day, row))

    def _run_timers(self, alarm_id: str) -> None:
        alarm, now = self.by_id[alarm_id], self._simulation.now
        if alarm.open and alarm.wake_at is not None and alarm.wake_at <= now:
            for event in timers.wake_events(alarm, self._simulation.worker.lifecycle_rules, now):
                self.apply(event)

    def _event(self, struct: type, entity: str, **fields: object):
        return struct(**payloads.event_names(entity), timestamp=self._simulation.now, **fields)


def replaces(report: scenario.Report, earlier: scenario.Report) -> bool:
    """Whether a source no longer repeats an earlier report. One replica's recovery leaves the other's alert firing."""
    if report.key or report.state:
        return (report.key, report.replica) == (earlier.key, earlier.replica)
    return report.ends(earlier)


def entity_of(alarm: Alarm) -> str:
    return f"{alarm.component}/{alarm.resource}" if alarm.resource else alarm.component


def entity_id_of(entity: str) -> str:
    host, _, service = entity.partition("/")
    return id_of(host, service or None)


class Grouping:
    """The grouping beat: reads the alarms that changed, and sends each alarm its place as a `regroup` event."""

    def __init__(self, simulation: Simulation) -> None:
        self._simulation = simulation
        site = simulation.day.site
        self._rules = documents.compile_grouping(site.database, site.page_followers, site.groups_bursts)
        self._fields = fields_read(self._rules)
        self._causes = CauseGraph(self._rules)
        self._changed: dict[str, None] = {}
        self._is_scheduled = False
        self._ok_hosts: dict[str, float] = {}
        self.stalled_until = 0.0
        self.behind_since: float | None = None
        """The time of the oldest change that the groups do not reflect yet."""

    def note_change(self, alarm: Alarm) -> None:
        simulation = self._simulation
        self._changed[alarm.id] = None
        if self.behind_since is None:
            self.behind_since = simulation.now
        if not alarm.state and alarm.followers is not None:
            simulation.schedule(alarm.updated + RECOVERY_GRACE, self._request_beat)
        self._request_beat()

    def note_host_check(self, host: str, state: int) -> None:
        if state == scenario.OK:
            self._ok_hosts[host] = self._simulation.now
            self._request_beat()
        else:
            self._ok_hosts.pop(host, None)

    def _request_beat(self) -> None:
        if not self._is_scheduled:
            self._is_scheduled = True
            self._simulation.schedule(self._simulation.next_beat(GROUPING_BEAT, 0), self._beat)

    def _beat(self) -> None:
        simulation, alarms = self._simulation, self._simulation.alarms
        if simulation.now < self.stalled_until:
            simulation.schedule(self.stalled_until, self._beat)
            return
        changed, self._changed = self._changed, {}
        self._is_scheduled, self.behind_since = False, None
        for alarm in map(alarms.by_id.get, changed):
            if alarm.open:
                self._causes.put(node_of(grouping_document(alarm, self._fields), self._rules), standing_of(alarm))
            else:
                self._causes.remove(alarm.id)
        hosts = self._causes.hosts_behind_failed_parents().keys() & self._ok_hosts.keys()
        self._causes.set_ok_hosts({host: self._ok_hosts[host] for host in hosts})
        concerned = sorted(self._causes.settle(simulation.now) | changed.keys())
        wanted = {alarm_id: self._causes.standing.get(alarm_id, UNGROUPED) for alarm_id in concerned}
        for alarm_id in sorted(concerned, key=lambda alarm_id: wanted[alarm_id].followers is not None):
            alarm = alarms.by_id[alarm_id]
            if alarm.open and wanted[alarm_id] != standing_of(alarm):
                alarms.apply_own(Regroup, alarm, alarm_id=alarm_id, extra=msgspec.to_builtins(wanted[alarm_id]))
        # With similar alarms, a row also depends on the links of other alarms.
        for alarm in alarms.open_alarms() if simulation.day.site.groups_bursts else ():
            alarms.record_row(alarm)


def grouping_document(alarm: Alarm, fields: list[str]) -> dict:
    return {"_id": alarm.id} | msgspec.to_builtins({name: getattr(alarm, name) for name in fields})


def standing_of(alarm: Alarm) -> GroupMembership:
    return GroupMembership(alarm.cause and msgspec.structs.replace(alarm.cause, since=0.0), alarm.followers)


class Sender:
    """The sender's process. It runs the pipeline at the first beat after there is something to do."""

    def __init__(self, simulation: Simulation) -> None:
        self._simulation = simulation
        self._next_beat = inf
        self.down_until = 0.0

    def restart(self, until: float) -> None:
        self.down_until = max(self.down_until, until)
        self._simulation.pipeline.restart()
        self.wake()

    def wake(self, at: float = 0.0) -> None:
        beat = self._simulation.next_beat(SENDER_BEAT, max(at, self.down_until))
        if beat < self._next_beat:
            self._next_beat = beat
            self._simulation.schedule(beat, self._beat, beat)

    def _beat(self, planned_for: float) -> None:
        if planned_for != self._next_beat:
            return
        self._next_beat = inf
        is_down = self._simulation.now < self.down_until
        next_due = self.down_until if is_down else self._simulation.pipeline.dispatch()
        if next_due is not None:
            self.wake(next_due)
