"""Filters events and applies them to alarms in memory, with the steps of a worker's engines."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from itertools import count
from typing import Any, NamedTuple

import msgspec
from msgspec import structs

from canopsis.base.hashing import blake2b
from canopsis.core import lifecycle
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.change import Change
from canopsis.core.alarms.kept_acks import index_acknowledged_pods
from canopsis.core.alarms.labels import SENT_LABELS
from canopsis.core.alarms.steps import archive_old_steps
from canopsis.core.decoding.names import resolve_names
from canopsis.core.dry_run.configuration import SiteConfiguration
from canopsis.core.entities import learning
from canopsis.core.event_filter.rule import apply_filters
from canopsis.core.event_types.ack import Ack
from canopsis.core.event_types.check import Check
from canopsis.core.events.event import Action, Event
from canopsis.core.facts import UNKNOWN, KnownEntity, host_of, inherit_from_host
from canopsis.core.lifecycle.alert import alert_body, find_paging_body
from canopsis.core.lifecycle.circumstances import AlarmContext
from canopsis.core.lifecycle.transitions import is_soft
from canopsis.core.notifications.ack_timeout import find_ack_timeout
from canopsis.core.notifications.outlived_problems import has_outlived_problem
from canopsis.core.references.fields import PERSON
from canopsis.core.subject import entity_label


class StoredEntity(NamedTuple):
    """The attributes of a host or a service itself, and the names of those that events may not overwrite."""

    facts: KnownEntity = UNKNOWN
    pinned: frozenset[str] = frozenset()


ReadEntity = Callable[[str], StoredEntity]


class IgnoredEvent(msgspec.Struct, frozen=True, omit_defaults=True):
    """An alert or an action that had no effect.

    Attributes:
        name: Its host and service.
        reason: ``dropped``, ``disabled``, ``soft``, ``ok`` or ``no_effect``. ``text`` describes it in English.
        detail: The event filter rule that dropped it, or the action.
    """

    t: float
    name: str
    reason: str
    text: str
    detail: str = ""


class AlarmUpdate(NamedTuple):
    """An alarm after an event.

    Attributes:
        published: The message about the change, if a worker would publish one.
        fields: The names of the fields that have changed.
    """

    event: Event
    alarm: Alarm
    published: dict[str, Any] | None
    fields: frozenset[str] = frozenset()


class SimulatedWorker:
    """The alarms and the entities of a dry run.

    Attributes:
        alarms: All alarms, by id.
        newest: The newest alarm of each entity, which may be resolved.
        host_checks: The newest check of each host, by entity id.
    """

    def __init__(self, configuration: SiteConfiguration, read_entity: ReadEntity) -> None:
        self._configuration = configuration
        self._read_entity = read_entity
        self._acknowledged: dict[str, Alarm] = {}
        self._timing = replace(
            configuration.timing,
            ack_timeout=self._find_ack_timeout,
            outlived_problem=partial(has_outlived_problem, configuration.rules),
        )
        self._entities: dict[str, StoredEntity] = {}
        self._past_facts: dict[str, KnownEntity] = {}
        self._followers: dict[str, dict[str, None]] = {}
        self._last_ok: dict[str, float] = {}
        self._event_numbers = count()
        self.alarms: dict[str, Alarm] = {}
        self.newest: dict[str, Alarm] = {}
        self.host_checks: dict[str, Check] = {}
        self.ignored: list[IgnoredEvent] = []

    def list_open(self) -> list[Alarm]:
        return [alarm for alarm in self.newest.values() if alarm.open]

    def list_followers(self, cause_id: str) -> list[Alarm]:
        return [self.alarms[alarm_id] for alarm_id in self._followers.get(cause_id, ())]

    def get_open_alarm(self, entity_id: str) -> Alarm | None:
        newest = self.newest.get(entity_id)
        return newest if newest is not None and newest.open else None

    def store(self, alarm: Alarm) -> None:
        old_cause_id, cause_id = _get_open_cause_id(self.alarms.get(alarm.id)), _get_open_cause_id(alarm)
        if old_cause_id and old_cause_id != cause_id:
            del self._followers[old_cause_id][alarm.id]
        if cause_id:
            self._followers.setdefault(cause_id, {})[alarm.id] = None
        if alarm.ack is not None and alarm.alert_labels:
            self._acknowledged[alarm.id] = alarm
        else:
            self._acknowledged.pop(alarm.id, None)
        self.alarms[alarm.id] = self.newest[alarm.entity_id] = alarm

    def forget(self, alarm_id: str) -> None:
        """Free the memory of a resolved alarm that the sender has finished with."""
        alarm = self.alarms.pop(alarm_id)
        self._acknowledged.pop(alarm_id, None)
        if not self._followers.get(alarm_id):
            self._followers.pop(alarm_id, None)
        next_alarm_needs_it = alarm.state or alarm.swings
        if self.newest.get(alarm.entity_id) is alarm and not next_alarm_needs_it:
            del self.newest[alarm.entity_id]

    def set_past_facts(self, entity_id: str, facts: KnownEntity) -> None:
        """Use the attributes that an entity had in the past, which include those of its host."""
        self._past_facts[entity_id] = self._resolve_names(facts)

    def receive(self, event: Event, now: float) -> Iterator[AlarmUpdate]:
        """Process an event from a source: filter it, learn the attributes of its entity, and apply it."""
        names, event.event_id = self._configuration.names, ""  # Invented events can repeat an id.
        resolve_names([event], names)
        if result := apply_filters(self._configuration.filters, event, now, self._get_facts(event.entity_id)):
            if result.dropped:
                rule_id = result.trail[-1].rule
                self._ignore(event, now, reason="dropped", text=f"the event filter {rule_id} drops it", detail=rule_id)
                return
            event = result.event
            resolve_names([event], names)
        if not self._get_facts(event.entity_id).enabled:
            self._ignore(event, now, reason="disabled", text="the entity is disabled")
            return
        if not isinstance(event, Action):
            own = self._get_entity(event.entity_id)
            learned = learning.extract_fact_update(event.extra, own.facts, own.pinned)
            if learned.infos or learned.fields:
                self._entities[event.entity_id] = own._replace(facts=learned.added_to(own.facts))
        if update := self.apply(event, now):
            yield update
        elif isinstance(event, Check) and is_soft(event, self._configuration.lifecycle):
            self._ignore(event, now, reason="soft", text="it is a soft state, which its source has not confirmed yet")
        elif isinstance(event, Check) and not event.state:
            self._ignore(event, now, reason="ok", text="it is OK, and has no alarm to end")

    def receive_logged(self, event: Event, now: float) -> AlarmUpdate | None:
        """Apply an event from the event log. Its entity learns only the attributes that the filters change."""
        filters, names = self._configuration.filters, self._configuration.names
        if filters.rules and (result := apply_filters(filters, event, now, self._get_facts(event.entity_id))):
            if result.dropped:
                return None
            is_moved = result.event.entity_id != event.entity_id
            known = {} if is_moved else event.extra
            reported = {name: value for name, value in result.event.extra.items() if known.get(name) != value}
            event = result.event
            self._learn_past_facts(event.entity_id, reported)
        if type(event) is Check and event.alert_team:
            event = structs.replace(event, alert_team=names.resolve_team(event.alert_team))
        if isinstance(event, Action) and event.alarm_id and (alarm := self.get_open_alarm(event.entity_id)):
            # The logged action names the real alarm. Point it at the entity's simulated alarm, whose id can differ.
            event = structs.replace(event, alarm_id=alarm.id)
        return self.apply(event, now)

    def apply(self, event: Event, now: float) -> AlarmUpdate | None:
        """Apply an event that needs no filtering. Return None if it changes nothing."""
        before, rules = self.get_open_alarm(event.entity_id), self._configuration.lifecycle
        change = None
        if before is not None or not lifecycle.can_skip_lifecycle(event, None, rules, now):
            event.event_id = event.event_id or blake2b(b"%d" % next(self._event_numbers), digest_size=16).hexdigest()
            change = lifecycle.apply(event, before, rules, now, newest=0.0, around=self._build_context(event))
        if type(event) is Check:
            self._note_check(event, before if change is None else change.alarm, now)
        if change is None:
            return None

        alarm, published = change.alarm, None
        if change.kind != "seen":
            alarm.rev = 1 if before is None else before.rev + 1
            published = alert_body(change, event) if lifecycle.is_published(change) else None
            if body := find_paging_body(before, alarm, published):
                self._record_history(event, change, published=body, now=now)
            alarm, _ = archive_old_steps(alarm, len(change.steps), lambda _count: "")
        self.store(alarm)
        return AlarmUpdate(event, alarm, published, change.fields)

    def _build_context(self, event: Event) -> AlarmContext:
        entity_id, timing = event.entity_id, self._timing
        if self._acknowledged and type(event) is Check and event.state and "pod" in event.extra.get(SENT_LABELS, ()):
            timing = replace(timing, acknowledged_pods=index_acknowledged_pods(self._acknowledged.values()))
        context = AlarmContext(timing, self._get_facts(entity_id), last_ok=self._last_ok.get(entity_id, 0.0))
        resolved = self.newest.get(entity_id)
        if resolved is None or resolved.open:
            return context
        return context._replace(
            swings=resolved.swings,
            unrecovered=resolved if resolved.state else None,
            failure_clocks=resolved.failure_clocks or (),
            ended_alerts=resolved.ended_alerts or (),
            history=resolved.paging,
        )

    def _note_check(self, check: Check, alarm: Alarm | None, now: float) -> None:
        if check.resource is None:
            self.host_checks[check.entity_id] = check
        if not check.state and not (alarm and alarm.state):
            self._last_ok[check.entity_id] = min(check.timestamp, now)

    def _learn_past_facts(self, entity_id: str, reported: Mapping[str, Any]) -> None:
        if not learning.KEYS.isdisjoint(reported):
            facts = self._get_facts(entity_id)
            learned = learning.extract_fact_update(reported, facts, self._get_entity(entity_id).pinned)
            self.set_past_facts(entity_id, learned.added_to(facts))

    def _record_history(self, event: Event, change: Change, *, published: Mapping[str, Any], now: float) -> None:
        previous = self.newest.get(event.entity_id)
        history = self._configuration.recorder.record(
            event,
            change,
            published,
            history=previous.paging if previous else None,
            windows=self._timing.windows,
            now=now,
        )
        change.alarm.paging = history or change.alarm.paging

    def _find_ack_timeout(self, event: Ack, alarm: Alarm) -> float | None:
        followers = {alarm.id: self.list_followers(alarm.id)} if alarm.followers else {}
        return find_ack_timeout(self._configuration.rules, event, alarm, followers=followers)

    def _get_facts(self, entity_id: str) -> KnownEntity:
        if entity_id in self._past_facts:
            return self._past_facts[entity_id]
        host_id = host_of(entity_id)
        own = self._get_entity(entity_id).facts
        return inherit_from_host(own, self._get_entity(host_id).facts) if host_id else own

    def _get_entity(self, entity_id: str) -> StoredEntity:
        if entity_id not in self._entities:
            facts, pinned = self._read_entity(entity_id)
            self._entities[entity_id] = StoredEntity(self._resolve_names(facts), pinned)
        return self._entities[entity_id]

    def _resolve_names(self, facts: KnownEntity) -> KnownEntity:
        if not facts.team and not facts.owner:
            return facts
        names = self._configuration.names
        return structs.replace(facts, team=names.resolve_team(facts.team), owner=names.resolve(PERSON, facts.owner))

    def _ignore(self, event: Event, now: float, *, reason: str, text: str, detail: str = "") -> None:
        self.ignored.append(IgnoredEvent(now, entity_label(event.entity_id), reason, text, detail))


def _get_open_cause_id(alarm: Alarm | None) -> str:
    return alarm.cause.alarm_id if alarm is not None and alarm.open and alarm.cause else ""
