"""Runs the sender's rounds on the alarms of a dry run. Every message counts as delivered at once."""

from collections.abc import Collection, Iterator, Mapping
from math import inf
from typing import Any, NamedTuple

from msgspec import structs

from canopsis.core import budget
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.dry_run.configuration import SiteConfiguration
from canopsis.core.dry_run.worker import AlarmUpdate, SimulatedWorker
from canopsis.core.notifications.messages.wording import MAX_LISTED
from canopsis.core.notifications.paging.decision import Decision, decide
from canopsis.core.notifications.paging.group import Holds, TrackedAlarm
from canopsis.core.notifications.paging.log import NO_DESTINATION, LogEntry
from canopsis.core.notifications.paging.outgoing import OutgoingMessage, notification_id
from canopsis.core.notifications.paging.rounds import SETTLING_TIME, Pager, StoredState
from canopsis.core.notifications.paging.routing import build_log_entry, is_relevant, route_change
from canopsis.core.runbooks.hold import RepairHold
from canopsis.core.schedules.durations import MAX_DURATION_SECONDS

_STEPS_PER_PROBLEM = 100
_STEPS_PER_LOG_ENTRY = 10
_STEPS_PER_MESSAGE = 500


class SentMessage(NamedTuple):
    """A message of a dry run, with the snapshot of the alarm from which its text is rendered."""

    entry: LogEntry
    snapshot: Mapping[str, Any]


class _MemoryRecords:
    """Implements ``paging.rounds.Records``."""

    def __init__(self, alarms: Mapping[str, Alarm]) -> None:
        self._alarms = alarms
        self._log: dict[str, dict[str, LogEntry]] = {}
        self._history_ids: dict[str, str] = {}

    def add(self, entry: LogEntry) -> None:
        result = "failed" if entry.destination == NO_DESTINATION else "delivered"
        self._log.setdefault(entry.history, {})[entry.id] = structs.replace(entry, result=result)
        self._history_ids[entry.id] = entry.history

    def release(self, entry_id: str) -> None:
        if history_id := self._history_ids.pop(entry_id, ""):
            del self._log[history_id][entry_id]
            if not self._log[history_id]:
                del self._log[history_id]

    def read_state(self, resolved_since: float) -> StoredState:
        current = (alarm for alarm in self._alarms.values() if (alarm.resolved or inf) >= resolved_since)
        revisions = {alarm.id: alarm.paging.rev for alarm in current if alarm.paging}
        logged = {history_id: entry.alarm_id for history_id, log in self._log.items() for entry in log.values()}
        return StoredState(revisions, logged, {})

    def read_alarms(self, alarm_ids: Collection[str]) -> list[Alarm]:
        return [self._alarms[alarm_id] for alarm_id in alarm_ids if alarm_id in self._alarms]

    def read_histories(self, alarm_ids: Collection[str]) -> list[TrackedAlarm]:
        alarms = self.read_alarms(alarm_ids)
        return [TrackedAlarm(alarm.id, alarm.entity_id, alarm.paging) for alarm in alarms if alarm.paging]

    def read_log(self, history_ids: Collection[str]) -> list[LogEntry]:
        entries = [entry for history_id in history_ids for entry in self._log.get(history_id, {}).values()]
        budget.spend(_STEPS_PER_LOG_ENTRY * len(entries))
        return entries

    def find_repairs(self, _alarm_ids: Collection[str], _now: float, /) -> Mapping[str, RepairHold]:
        return {}


class SimulatedSender:
    """The sender of a dry run.

    Attributes:
        decisions: The state of the groups that the last ``send_due`` has evaluated, after their messages.
    """

    def __init__(self, configuration: SiteConfiguration, worker: SimulatedWorker) -> None:
        self._configuration = configuration
        self._worker = worker
        self._records = _MemoryRecords(worker.alarms)
        # The sweep makes up for lost hints, and none is lost here.
        self._pager = Pager(lambda _item, function: function(), sweep_interval=MAX_DURATION_SECONDS)
        self._has_notifiers = any(rule.rule.notifier for rule in configuration.rules.rules)
        self._notified_by: dict[str, set[str]] = {}
        self._queued: list[SentMessage] = []
        self.decisions: list[Decision] = []

    @property
    def next_due_at(self) -> float:
        return self._pager.tracker.next_timer

    def note_update(self, update: AlarmUpdate, now: float) -> None:
        """Mark an alarm for the next round, and queue the messages of the rules that have a notifier."""
        event, alarm, published = update.event, update.alarm, update.published
        self._pager.note_changes(self._records.read_histories([alarm.id]))
        rules = self._configuration.rules
        if published is None or not self._has_notifiers or not is_relevant(event, published, rules):
            return
        notified_by = self._notified_by.setdefault(alarm.id, set())
        routing = route_change(event, published, rules, notified_by=notified_by, now=now)
        for rule in routing.send_now:
            notified_by.add(rule.id)
            snapshot = routing.snapshots.get(rule.id, published)
            entry = build_log_entry(rule, published, now)
            entry.id, entry.happened = notification_id(rule.id, event.event_id), rule.act.tells(snapshot)
            if rule.id in routing.watched:
                self._deliver(entry)
            else:
                entry.kind = "update" if alarm.open else "resolution"
            self._queued.append(SentMessage(entry, snapshot))

    def send_due(self, now: float) -> Iterator[SentMessage]:
        """Yield all messages that are owed at this time. A delivery can make further ones due."""
        queued, self._queued, self.decisions = self._queued, [], []
        budget.spend(_STEPS_PER_MESSAGE * len(queued))
        yield from queued
        recorder, directory = self._configuration.recorder, self._configuration.directory
        while self._pager.is_due(now):
            result = self._pager.run_round(self._records, recorder, directory, _build_holds(now), now)
            problem_count = sum(len(decision.problems) for decision in result.decisions)
            budget.spend(_STEPS_PER_PROBLEM * problem_count + _STEPS_PER_MESSAGE * len(result.messages))
            self.decisions += [decision for decision in result.decisions if not decision.messages]
            for entry_id in result.released:
                self._records.release(entry_id)
            for message in result.messages:
                self._deliver(message.entry)
                if message.entry.destination != NO_DESTINATION:
                    yield SentMessage(message.entry, self._build_snapshot(message))
            if not result.messages and not self._pager.has_work:
                return

    def finish(self, alarm_ids: Collection[str], now: float) -> list[SentMessage]:
        """Evaluate resolved alarms as a sweep would, so that the pager drops those that need no further message."""
        self._pager.tracker.wake(alarm_ids)
        messages = list(self.send_due(now))
        for alarm_id in alarm_ids:
            self._notified_by.pop(alarm_id, None)
        return messages

    def is_tracking(self, alarm_id: str) -> bool:
        return alarm_id in self._pager.tracker.alarms

    def decide_all(self, now: float) -> Decision:
        """Return the state of every problem. Call it after ``send_due``."""
        configuration, alarms = self._configuration, list(self._pager.tracker.alarms.values())
        budget.spend(_STEPS_PER_PROBLEM * len(alarms))
        log = self._records.read_log({name for alarm in alarms for name in (alarm.id, alarm.history.id)})
        rules = {rule.id: rule for rule in configuration.rules.rules}
        return decide(alarms, log, rules=rules, directory=configuration.directory, holds=_build_holds(now), now=now)

    def _deliver(self, entry: LogEntry) -> None:
        self._records.add(entry)
        self._pager.note_messages([entry.alarm_id])

    def _build_snapshot(self, message: OutgoingMessage) -> dict[str, Any]:
        alarm = self._worker.alarms[message.entry.alarm_id]
        snapshot = message.build_snapshot(alarm)
        if alarm.open and snapshot["followers"] is not None and "behind" not in snapshot:
            followers = sorted(self._worker.list_followers(alarm.id), key=lambda follower: follower.entity_id)
            snapshot["behind"] = [
                {"component": follower.component, "resource": follower.resource, "state": follower.state}
                for follower in followers[:MAX_LISTED]
            ]
        return snapshot


def _build_holds(now: float) -> Holds:
    return Holds(settled_until=now - SETTLING_TIME)
