"""Paging as the sender runs it, on records in memory. It has no periodic sweep, so a forgotten timer is a violation."""

from collections.abc import Collection
from dataclasses import replace
from math import inf

import msgspec

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.paging_history import PagingHistory
from canopsis.core.notifications.paging.action_scope import Target, find_targets
from canopsis.core.notifications.paging.decision import Decision, decide
from canopsis.core.notifications.paging.group import Holds, TrackedAlarm
from canopsis.core.notifications.paging.log import NO_DESTINATION, LogEntry
from canopsis.core.notifications.paging.manual_pages import find_next_step
from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.core.notifications.paging.recording import Recorder
from canopsis.core.notifications.paging.rounds import Pager, Round, StoredState, track
from canopsis.core.notifications.paging.routing import build_log_entry, is_relevant, route_change
from canopsis.core.notifications.paging.tracker import Tracker
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.rule import DEFAULT_RULE, KIND
from canopsis.engines.notification_sender.options import SenderOptions
from canopsis.store.notifications import build_insert
from tests.paging_simulator import documents
from tests.paging_simulator.pipelines import why
from tests.paging_simulator.pipelines.repairs import find_holds
from tests.paging_simulator.pipelines.safety_check import SafetyCheck

RESULTS = {"waiting": "pending", "sent": "delivered"}


class Database:
    """The `Records` that a round reads."""

    def __init__(self, simulation) -> None:
        self._simulation = simulation
        self.sent: dict[str, LogEntry] = {}
        self.log: dict[str, dict[str, LogEntry]] = {}
        self.lost: set[str] = set()
        """The ids of the messages that sabotage has kept out of the outbox."""

    def add(self, entry: LogEntry) -> None:
        assert entry.id not in self.sent, f"two messages have the id {entry.id}"
        self.sent[entry.id] = self.log.setdefault(entry.history, {})[entry.id] = entry

    def release(self, entry_ids: Collection[str]) -> None:
        for entry in map(self.sent.get, entry_ids):
            self.log[entry.history].pop(entry.id, None)

    def read_state(self, resolved_since: float) -> StoredState:
        alarms = [
            alarm for alarm in self._simulation.alarms.by_id.values() if (alarm.resolved or inf) >= resolved_since
        ]
        return StoredState(
            revisions={alarm.id: alarm.paging.rev if alarm.paging else 0 for alarm in alarms},
            logged={name: entry.alarm_id for name, entries in self.log.items() for entry in entries.values()},
            marks={alarm.id: alarm.unnotified for alarm in alarms if alarm.open and alarm.unnotified},
        )

    def read_alarms(self, alarm_ids: Collection[str]) -> list[Alarm]:
        return [self._simulation.alarms.by_id[alarm_id] for alarm_id in sorted(alarm_ids)]

    def read_histories(self, alarm_ids: Collection[str]) -> list[TrackedAlarm]:
        return [as_stored(alarm) for alarm in self.read_alarms(alarm_ids)]

    def read_log(self, history_ids: Collection[str]) -> list[LogEntry]:
        entries = [entry for name in sorted(history_ids) for entry in self.log.get(name, {}).values()]
        queued = self._simulation.outbox.by_id
        for entry in entries:
            state = "sent" if entry.id in self.lost else queued[entry.id].state if entry.id in queued else "failed"
            entry.result = RESULTS.get(state, "failed")
        return entries

    def find_repairs(self, alarm_ids: Collection[str], now: float) -> dict:
        repairs = self._simulation.repairs
        return find_holds(repairs, self.read_alarms(repairs.keys() & alarm_ids), now) if repairs else {}


def as_stored(alarm: Alarm) -> TrackedAlarm:
    empty = PagingHistory(id=alarm.id, closed_at=alarm.resolved or 0.0)
    return TrackedAlarm(alarm.id, alarm.entity_id, alarm.paging or empty)


class Pipeline:
    max_attempts = SenderOptions().attempts
    sweep_interval = 3600.0
    """Seconds between two sweeps, if there is other work. They let the sender forget what has ended."""

    def __init__(self, simulation) -> None:
        self._simulation = simulation
        self._database = Database(simulation)
        self._safety_check = SafetyCheck(simulation, self._database)
        self._settled_until = 0.0
        self.restart()
        self.configure()

    def configure(self) -> None:
        simulation, site = self._simulation, self._simulation.day.site
        self._rule_set = documents.compile_rules(KIND, [*map(documents.rule_document, simulation.rules.values())])
        self._rules = {compiled_rule.rule.id: compiled_rule for compiled_rule in self._rule_set.rules}
        self._safety_check.rules = self._rule_set
        self._recorder = Recorder(self._rule_set, dict(simulation.worker.rules_saved_at))
        self._directory = Directory(
            receivers=site.receivers,
            contacts=documents.stored_contacts(site),
            rotas=simulation.rotas(),
            fallback=site.fallback,
            tracking=site.pagers,
            inactive=set(simulation.disabled),
            pagers=site.pagers,
        )
        self._pager.request_sweep()

    def restart(self) -> None:
        self._pager = Pager(lambda _item, work: work(), sweep_interval=self.sweep_interval)

    def note_write(self, alarm: Alarm) -> None:
        self._safety_check.note_change(alarm)
        self._pager.note_changes([as_stored(alarm)])
        if self._pager.has_work:
            self._simulation.sender.wake()

    def receive(self, alert: dict, event) -> None:
        simulation = self._simulation
        if not self._recorder.has_notifiers or not is_relevant(event, alert, self._rule_set):
            return
        senders = {entry.message.rule for entry in simulation.outbox.by_alarm.get(alert["alarm_id"], ())}
        routing = route_change(event, alert, self._rule_set, notified_by=senders, now=simulation.now)
        for rule in routing.send_now:
            snapshot = routing.snapshots.get(rule.id, alert)
            message_id = build_insert(rule.id, snapshot, (), simulation.now).document["_id"]
            if message_id not in simulation.outbox.by_id:
                self._send(message_id, rule.id, snapshot, destination=rule.id)
                if rule.id in routing.watched:
                    self._database.add(
                        msgspec.structs.replace(build_log_entry(rule, alert, simulation.now), id=message_id)
                    )

    def note_outcome(self, entry) -> None:
        logged = self._database.sent.get(entry.message.id)
        if logged is not None and logged.kind in ("page", "past"):
            self._pager.note_messages([logged.alarm_id])
            self._simulation.sender.wake()

    def dispatch(self) -> float | None:
        simulation = self._simulation
        result = self._pager.run_round(self._database, self._recorder, self._directory, self._holds(), simulation.now)
        for message_id in sorted(result.withdrawn):
            simulation.outbox.withdraw(message_id)
        for message in result.messages:
            self._database.add(message.entry)
            if message.entry.destination != NO_DESTINATION:
                self._queue(message, result)
        for alarm_id, mark in result.marks.items():
            if (alarm := simulation.alarms.by_id[alarm_id]).open:
                simulation.alarms.store(msgspec.structs.replace(alarm, unnotified=mark))
        self._database.release(result.released)
        self._settled_until = result.settled_until or self._settled_until
        next_timer = self._pager.tracker.next_timer
        return next_timer if next_timer < inf else None

    def decide_about(self, alarm: Alarm) -> Decision:
        """Evaluate the group of an alarm from the stored facts alone, as the API does."""
        tracker = Tracker()
        for stored in self._database.read_alarms(self._database.read_state(self._settled_until).revisions):
            tracker.put(track(stored, self._recorder))
        entries = self._database.read_log(self._database.log)
        for entry in entries:
            tracker.link(entry)
            tracker.put(track(self._simulation.alarms.by_id[entry.alarm_id], self._recorder))
        tracker.put(track(alarm, self._recorder))
        [alarm_ids] = tracker.find_groups([alarm.id])
        alarms, now = [tracker.alarms[alarm_id] for alarm_id in sorted(alarm_ids)], self._simulation.now
        keys = {name for member in alarms for name in (member.id, member.history.id)}
        holds = replace(self._holds(), repairs=self._database.find_repairs(alarm_ids, now))
        log = [entry for entry in entries if entry.history in keys]
        return decide(alarms, log, rules=self._rules, directory=self._directory, holds=holds, now=now)

    def next_step(self, alarm: Alarm) -> tuple[str, ...]:
        own = [
            escalation
            for problem, escalation in self.decide_about(alarm).escalations.items()
            if alarm.id in {tracked.id for tracked in problem.head.alarms + problem.member.alarms}
        ]
        return tuple(find_next_step(own) or self._directory.fallback_addresses(self._simulation.now))

    def targets_of(self, message_id: str) -> list[Target]:
        entry = self._database.sent.get(message_id)
        alarm = self._simulation.alarms.by_id[self._simulation.outbox.by_id[message_id].message.alarm_id]
        alarms = self._simulation.alarms.by_id
        return find_targets(entry, self.decide_about(alarm), lambda name: alarms[name].alerts) if entry else []

    def explain(self, alarm: Alarm):
        return why.explain(self.decide_about(alarm), alarm, self._simulation.outbox)

    def _holds(self) -> Holds:
        simulation = self._simulation
        return Holds(
            grouped_until=simulation.grouping.behind_since,
            sending_since=simulation.sender.down_until,
            settled_until=self._settled_until,
        )

    def _queue(self, message: OutgoingMessage, result: Round) -> None:
        entry = message.entry
        others = {
            (alarm.id, alert_id): mention.state if state else 0
            for alarms, state in message.related
            for alarm in alarms
            for alert_id, mention in entry.mentions.get(alarm.entity_id, {}).items()
        }
        if entry.kind == "resolution":
            ended = (alarm for alarms, state in message.related for alarm in alarms if not state)
            others = {(alarm.id, alert.id): 0 for alarm in ended for alert in alarm.history.alerts}
        self._send(entry.id, entry.rule, message.build_snapshot(result.alarms[entry.alarm_id]), entry.receiver, others)
        if self._simulation.day.site.ladders:
            observed = self._simulation.outbox.by_id[entry.id].message
            observed.copy_of = entry.channel and (
                entry.page_id or f"{entry.history} {entry.destination} {entry.at} {entry.happened}"
            )
            observed.asks_for_response = entry.kind in ("page", "past")

    def _send(self, message_id: str, rule_id: str, alert: dict, destination: str, others: dict | None = None) -> None:
        wording = self._rules[rule_id].act if rule_id in self._rules else DEFAULT_RULE
        rendered = wording.message(message_id, alert)
        self._simulation.outbox.add(rendered, rule=rule_id, destination=destination, others=others)
