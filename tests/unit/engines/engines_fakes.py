"""An in-memory context for engine tests."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import msgspec

from canopsis.core.alarms.alarm import Alarm, Step
from canopsis.core.alarms.silent_sources import SilentSource
from canopsis.core.alarms.steps import Segment
from canopsis.core.decoding.normalise import normalise
from canopsis.core.disk_reserve.reserve import MemberDisk
from canopsis.core.event_types.check import Check
from canopsis.core.events.duplicates import Content
from canopsis.core.events.event import Event
from canopsis.errors import StoreError
from canopsis.runtime.contract import InternalMessage
from canopsis.store import alarms, change_feed, disk_reserve, entities, notifications, paging, rules
from canopsis.store.alarms import steps as alarm_steps
from canopsis.store.coordination import leases
from canopsis.store.entities import timers as entity_timers
from canopsis.store.history import event_log
from canopsis.store.history.event_log import Progress
from canopsis.store.mongo.operations import Document
from canopsis.store.notifications import tickets
from tests.support.memory_store import MemoryStore

NOW = 1_700_000_000.0

ANSWERS: dict[Callable[..., Any], str] = {
    alarms.open_alarms: "open_alarms",
    alarms.latest: "latest_alarms",
    alarms.by_ids: "alarms_of_ids",
    alarms.find_due: "due_alarms",
    alarms.find_for_windows: "coverable_alarms",
    alarms.last_failure_clocks: "last_failure_clocks",
    alarms.last_expiry_times: "last_expiry_times",
    alarms.last_ok_times: "last_ok_times",
    alarms.last_swings: "last_swings",
    alarms.with_timers: "mistimed_alarms",
    alarms.acknowledged_pods: "acknowledged_pods",
    alarms.with_recovered_alerts: "with_recovered_alerts",
    entity_timers.list_silent_sources: "list_silent_sources",
    alarm_steps.steps_of_events: "older_steps",
    event_log.contents: "stored_contents",
    event_log.events_with_ids: "stored_events",
    event_log.newest_alert_checks: "newest_checks",
    event_log.recent_check_results: "check_results",
    event_log.latest_check_results: "latest_check_results",
    event_log.progress: "log_progress",
    event_log.values_after: "log_behind",
    event_log.segments_after: "log_behind",
    entities.by_ids: "known_entities",
    rules.read_if_changed: "changed_rules",
    rules.saved_times: "saved_times",
    paging.read_resolved_histories: "resolved_histories",
    rules.get_all: "rules_by_id",
    notifications.notified_pairs: "told_alarms",
    change_feed.unread_alarms: "unread_news",
    change_feed.is_subscribed: "is_subscribed",
    tickets.pending_events: "new_tickets",
    leases.is_behind: "is_behind",
    alarms.open_with_fields: "grouped_alarms",
    disk_reserve.measure: "member_disks",
    disk_reserve.latest: "shortage",
    disk_reserve.ongoing: "shortage",
    disk_reserve.incomplete_until: "log_incomplete_until",
}
"""What answers for each function of the store that engines ask."""


@dataclass
class FakeContext:
    """Serves reads from dictionaries and records them in ``reads``. Set ``away`` to make every read fail."""

    now: float = NOW
    alarms: dict[str, Alarm] = field(default_factory=dict)
    resolved: list[Alarm] = field(default_factory=list)
    due: list[Alarm] = field(default_factory=list)
    entities: dict[str, Document] = field(default_factory=dict)
    rules_of: dict[str, list[Document]] = field(default_factory=dict)
    told: set[tuple[str, str]] = field(default_factory=set)
    version: int = 1
    log_segments: list[Document] = field(default_factory=list)
    progress: dict[str, Progress] = field(default_factory=dict)
    log: list[Event] = field(default_factory=list)
    segments: dict[str, Segment] = field(default_factory=dict)
    reads: list[tuple[Any, ...]] = field(default_factory=list)
    silent_sources: list[SilentSource] = field(default_factory=list)
    away: bool = False
    ids: int = 0

    def new_id(self) -> str:
        self.ids += 1
        return f"new-{self.ids}"

    def ask(self, read: Callable[..., Any], *args: Any) -> Any:
        """Return the fake result of a store function."""
        return getattr(self, ANSWERS[read])(*args)

    def is_subscribed(self, _now: float) -> bool:
        return False

    def member_disks(self) -> list[MemberDisk]:
        return [MemberDisk("db1:27017", free=10**12)]

    def shortage(self) -> None:
        return None

    def log_incomplete_until(self, _now: float) -> float:
        return 0.0

    def resolved_histories(self, _since: float, _attempt) -> dict[str, Any]:
        return {alarm.entity_id: alarm.paging for alarm in self.resolved if alarm.paging}

    def acknowledged_pods(self, resolved_since: float) -> list[Alarm]:
        return [alarm for alarm in self._open_or_resolved(resolved_since) if alarm.ack]

    def with_recovered_alerts(self, since: float) -> list[Alarm]:
        return [alarm for alarm in self._open_or_resolved(since) if alarm.recovered_alerts]

    def _open_or_resolved(self, since: float) -> list[Alarm]:
        return [*self.alarms.values(), *(alarm for alarm in self.resolved if (alarm.resolved or 0) >= since)]

    def list_silent_sources(self, _now: float) -> list[SilentSource]:
        return self.silent_sources

    def new_tickets(self, _attempt) -> list[tickets.TicketAnnouncement]:
        return []

    def open_alarms(self, entity_ids: Sequence[str]) -> dict[str, Alarm]:
        self._read("open_alarms", *entity_ids)
        return {entity: self.alarms[entity] for entity in entity_ids if entity in self.alarms}

    def latest_alarms(self, entity_ids: Sequence[str]) -> list[Alarm]:
        self._read("latest_alarms", *entity_ids)
        known = [*self.alarms.values(), *self.resolved]
        return sorted((alarm for alarm in known if alarm.entity_id in entity_ids), key=lambda each: -each.created)

    def alarms_of_ids(self, alarm_ids: Sequence[str]) -> list[Alarm]:
        self._read("alarms_of_ids", *alarm_ids)
        known = {alarm.id: alarm for alarm in (*self.alarms.values(), *self.resolved)}
        return [known[alarm_id] for alarm_id in alarm_ids if alarm_id in known]

    def older_steps(self, searches):
        return {self.segments[newest].alarm_id: self._steps_of(newest, ids) for newest, ids in searches.items()}

    def _steps_of(self, newest: str, event_ids: Collection[str]) -> list[Step]:
        self._read("older_steps", newest, *sorted(event_ids))
        steps: list[Step] = []
        while newest:
            segment = self.segments[newest]
            own = [step for step in segment.steps if step.e in event_ids]
            steps, newest = own + steps, segment.older if own else ""
        return steps

    def stored_events(self, refs: Collection[tuple[str, float]]) -> dict[str, Sequence[Event]]:
        self._read("stored_events", *sorted(dict(refs)))
        return event_log.events_with_ids(self._log_store(), refs)

    def stored_contents(self, refs: Collection[tuple[str, float]]) -> dict[str, Content]:
        return event_log.contents(self._log_store(), refs)

    def _log_store(self) -> Any:
        store = MemoryStore()
        store.apply({event_log.COLLECTION: [*event_log.inserts(self.log, {}, self.now)]})
        return store

    def log_progress(self, work: str) -> Progress:
        self._read("progress", work)
        return self.progress.get(work, Progress())

    def log_behind(self, done: int, before: int, most: int) -> list[Document]:
        self._read("behind", done, before)
        return [segment for segment in self.log_segments if done < segment["_id"] < before][:most]

    def newest_checks(self, wanted: Mapping[str, Any], now: float):
        self._read("newest_checks", *sorted(wanted))
        return event_log.newest_alert_checks(self._log_store(), wanted, now)

    def check_results(self, entity_ids: Mapping[str, float], _now: float) -> dict[str, event_log.CheckResult]:
        self._read("check_results", *sorted(entity_ids))
        checks = (entry for entry in self.log if isinstance(entry, Check) and entry.entity_id in entity_ids)
        return {
            check.entity_id: event_log.CheckResult(
                check.timestamp, check.state, check.alert_fingerprint, check.alert_starts
            )
            for check in checks
        }

    def latest_check_results(self, since: Mapping[str, float], now: float, depth: int) -> dict[str, list]:
        self._read("latest_check_results", *sorted(since))
        return event_log.latest_check_results(self._log_store(), since, now, depth)

    def coverable_alarms(self, _patterns, _windows) -> list[str]:
        return [alarm.id for alarm in self.alarms.values()]

    def last_failure_clocks(self, entity_ids: Sequence[str]) -> dict[str, Any]:
        self._read("last_failure_clocks", *entity_ids)
        return {alarm.entity_id: alarm.failure_clocks for alarm in self.resolved if alarm.entity_id in entity_ids}

    def last_ok_times(self, entity_ids: Sequence[str]) -> dict[str, float]:
        self._read("last_ok_times", *entity_ids)
        resolved = [alarm for alarm in self.resolved if alarm.entity_id in entity_ids]
        return {alarm.entity_id: alarm.last_ok for alarm in resolved if alarm.last_ok is not None}

    def last_expiry_times(self, entity_ids: Sequence[str]) -> dict[str, float]:
        self._read("last_expiry_times", *entity_ids)
        known = [alarm for alarm in (*self.resolved, *self.alarms.values()) if alarm.entity_id in entity_ids]
        return {alarm.entity_id: alarm.expired_at for alarm in known if alarm.expired_at}

    def last_swings(self, entity_ids: Sequence[str]) -> dict[str, Any]:
        self._read("last_swings", *entity_ids)
        return {alarm.entity_id: alarm.swings for alarm in self.resolved if alarm.entity_id in entity_ids}

    def due_alarms(self, now: float, _limit: int, but: Collection[tuple[str, float]], _attempt) -> list[Alarm]:
        self._read("due_alarms", now)
        return [alarm for alarm in self.due if (alarm.id, alarm.wake_at or 0.0) not in but]

    def mistimed_alarms(self, _limit: int, _attempt) -> list[Alarm]:
        self._read("mistimed_alarms")
        return list(self.alarms.values())

    def known_entities(self, entity_ids: Sequence[str]) -> dict[str, Document]:
        self._read("known_entities", *sorted(entity_ids))
        return {entity: self.entities[entity] for entity in entity_ids if entity in self.entities}

    def changed_rules(self, kinds: Collection[str], known: Mapping[str, int], _since=0.0) -> rules.Rules | None:
        self._read("rules", *kinds)
        if known == dict.fromkeys(kinds, self.version):
            return None
        stored = {kind: self.rules_of.get(kind, []) for kind in kinds}
        return rules.Rules(dict.fromkeys(kinds, self.version), stored)

    def saved_times(self, *_arguments: Any) -> dict[str, float]:
        return {}

    def rules_by_id(self, kind: str, rule_ids: Collection[str]) -> dict[str, Document]:
        self._read("rules_by_id", kind, *rule_ids)
        return {rule["id"]: rule for rule in self.rules_of.get(kind, []) if rule["id"] in rule_ids}

    def told_alarms(self, alarm_ids: Collection[str]) -> set[tuple[str, str]]:
        self._read("told_alarms", *sorted(alarm_ids))
        return {pair for pair in self.told if pair[0] in alarm_ids}

    def unread_news(self, *_arguments: Any) -> change_feed.ChangedAlarms:
        return change_feed.ChangedAlarms()

    def is_behind(self) -> bool:
        return False

    def grouped_alarms(self, alarm_ids: Collection[str] | None, _fields) -> list[Document]:
        return [msgspec.to_builtins(alarm) for alarm in self.alarms.values() if alarm.id in (alarm_ids or ())]

    def _read(self, *what: Any):
        self.reads.append(what)
        if self.away:
            raise StoreError("away")


def event(component: str = "web", **fields: Any) -> Event:
    """Return a normalised event with an id, an OK check by default."""
    raw = {
        "connector": "nagios",
        "connector_name": "central",
        "event_type": "check",
        "component": component,
        "timestamp": NOW,
        "event_id": "e1",
    }
    if fields.get("event_type", "check") == "check":
        raw["state"] = 0
    return normalise(raw | fields, NOW)


def message(body: bytes, **fields: Any) -> InternalMessage:
    """Return a raw message as the broker delivers it."""
    return InternalMessage(body, **({"exchange": "canopsis.events", "routing_key": "a.key"} | fields))
