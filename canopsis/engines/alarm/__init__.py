"""The alarm engine: keeps open alarms in memory, writes each once per batch, and publishes an alert per change."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from math import inf
from typing import Annotated

import msgspec
from msgspec import UNSET, UnsetType, structs

from canopsis.core.alarms.alarm import Alarm, Swings
from canopsis.core.alarms.alert import alert_body, alert_routing_key
from canopsis.core.alarms.change import Change, LifecycleRules
from canopsis.core.alarms.circumstances import NONE, Circumstances, TimingRules
from canopsis.core.alarms.late_checks import is_late
from canopsis.core.alarms.lifecycle import ACTING, UNTOLD, apply, is_quiet, outcome_of
from canopsis.core.entities.entity import partition_of
from canopsis.core.event_types.check import Check
from canopsis.core.event_types.wake import Wake
from canopsis.core.events.envelope import Envelope, Suppression
from canopsis.core.events.event import Action, Event
from canopsis.core.rules.timing import delay, flapping, maintenance_window
from canopsis.engines.alarm import ticket_numbers
from canopsis.engines.alarm.grouping import Grouping
from canopsis.engines.alarm.history import Past
from canopsis.engines.alarm.timers import Timers
from canopsis.engines.alarm.window_sweep import WindowSweep
from canopsis.engines.alarm.writes import Writing
from canopsis.runtime.contract import Batch, Context, Effects, Engine, Outgoing, to_the_chain
from canopsis.runtime.manifest import Manifest, Options, Place, about, seconds
from canopsis.runtime.monitoring.source_counters import source_of
from canopsis.store import alarms
from canopsis.store.history import event_log
from canopsis.store.live_rules import LiveRules
from canopsis.transport.topology import ALERTS

_LONGEST_DELAY = 3.2e7

MOST_REMEMBERED = 1_000_000
"""Entities in memory; beyond that all are forgotten and read again."""

_ENCODER = msgspec.json.Encoder()


class AlarmOptions(Options, frozen=True):
    """How long alarms stay open, and what opens them."""

    resolve_delay: Annotated[
        float, seconds(0, _LONGEST_DELAY, "An alarm that is back to OK is resolved after this.")
    ] = 60.0
    cancel_resolve_delay: Annotated[float, seconds(0, _LONGEST_DELAY, "A cancelled alarm is resolved after this.")] = (
        3600.0
    )
    soft_states: Annotated[bool, about("Whether soft states (`state_type` 0) open, move and close alarms.")] = False


@dataclass(slots=True)
class _Known:
    """What is remembered of an entity: its open alarm, and the time of its newest check.

    Checks that came before ``since`` are missing in ``newest``, but none of them counts as later than ``since``, which
    is 0 once the event log was asked for them. ``unwritten`` is how many checks came since the alarm changed.
    ``swings`` are those of the last alarm that ended, UNSET until the database was asked.
    """

    alarm: Alarm | None
    newest: float | None
    since: float
    unwritten: int = 0
    swings: Swings | UnsetType | None = UNSET

    def see(self, timestamp: float | None, now: float) -> None:
        """Take note of the time of a check; one that is yet to come (a clock was ahead) is none."""
        if self.newest is not None and self.newest > now:
            self.newest, self.since = None, inf
        if timestamp is not None and (self.newest is None or timestamp > self.newest):
            self.newest = min(timestamp, now)

    def current(self, now: float) -> Alarm | None:
        """Return the alarm, with the time of the newest check and how many came: both move in memory alone."""
        alarm, newest = self.alarm, self.newest
        if alarm is None or newest is None or (alarm.last_event == newest and not self.unwritten):
            return alarm
        is_behind = alarm.last_event < newest or alarm.last_event > now
        last = newest if is_behind else alarm.last_event
        return structs.replace(alarm, last_event=last, events_count=alarm.events_count + self.unwritten)


@dataclass(slots=True)
class _Work:
    """What comes of a batch."""

    effects: Effects
    writing: Writing
    now: float
    rules: TimingRules
    envelope: Envelope


class AlarmEngine(Engine):
    """Remembers for each entity its open alarm, or that it has none: quiet events read and write nothing."""

    def __init__(self, options: AlarmOptions, partitions: int) -> None:
        self._partitions = partitions
        self._memory: dict[str, _Known] = {}
        self._since = inf
        """Whoever is not remembered had no check since then."""
        self._rules = LifecycleRules(**structs.asdict(options))
        self._windows, self._flapping = LiveRules(maintenance_window.KIND), LiveRules(flapping.KIND)
        self._delays = LiveRules(delay.KIND)
        self._timers, self._sweep = Timers(self._rules), WindowSweep(self._windows)
        self._grouping = Grouping()

    def process(self, batch: Batch, ctx: Context) -> Effects:
        """Forward every event; write and tell what it changes. Raises StoreError before anything is remembered."""
        effects = Effects(forward=list(batch.events))
        acting = [place for place, event in enumerate(batch.events) if type(event) in ACTING]
        events = [batch.events[place] for place in acting]
        self._recall(events, ctx)
        memory, now = self._memory, ctx.now
        moving = {event.entity_id for event in events if not is_quiet(event, *self._where(event), now)}
        rules = self._timing(events, moving, ctx)
        past = self._past([event for event in events if event.entity_id in moving], moving, ctx)
        if past is not None:
            effects.envelope.logged = past.logged
        work = _Work(effects, Writing(ctx.new_id), now, rules, batch.envelope)
        for place, event in zip(acting, events, strict=True):
            if past is not None and event.entity_id in moving:
                effects.forward[place] = self._act(event, work, past)
                continue
            own = event if past is None else past.identify(event)[0]
            effects.forward[place] = _let_pass(own, memory[own.entity_id], effects, now)
        effects.write = work.writing.writes(events, [effects.forward[place] for place in acting], now)
        return effects

    def beat(self, now: float, ctx: Context) -> Effects:
        """Publish an event for each thing that is due to happen to an alarm by itself. Raises StoreError."""
        effects = ticket_numbers.announced(now, ctx)
        placed, writes = self._grouping.beat(now, ctx)
        timed = [*self._timers.events(now, ctx), *self._sweep.events(now, ctx)]
        effects.publish += to_the_chain([*timed, *placed])
        effects.write = writes
        return effects

    def forget(self, partitions: frozenset[int] | None) -> None:
        """Forget the alarms of ``partitions``."""
        self._since = inf
        if partitions is None:
            self._memory.clear()
            return
        for entity in [entity for entity in self._memory if partition_of(entity, self._partitions) in partitions]:
            del self._memory[entity]

    def _where(self, event: Event) -> tuple[Alarm | None, LifecycleRules]:
        return self._memory[event.entity_id].alarm, self._rules

    def _timing(self, events: Sequence[Event], moving: Collection[str], ctx: Context) -> TimingRules:
        """Return the rules for the alarms that may change: quiet events meet none."""
        if not moving:
            return NONE.rules
        # The beat may have woken an alarm for a window that it knows and we do not yet.
        windows = self._windows.current(ctx, fresh=Wake in map(type, events))
        rules = TimingRules(windows, self._flapping.current(ctx), self._delays.current(ctx))
        known = {entity: self._memory[entity] for entity in moving} if rules.flapping.rules else {}
        if unknown := sorted(name for name, each in known.items() if each.alarm is None and each.swings is UNSET):
            found = ctx.ask(alarms.last_swings, unknown)
            for entity in unknown:
                known[entity].swings = found.get(entity)
        return rules

    def _past(self, events: Sequence[Event], moving: Collection[str], ctx: Context) -> Past | None:
        """Ask for the past of ``events``, all those on the entities that may change: quiet ones cost nothing."""
        if not events:
            return None
        memory, now = self._memory, ctx.now
        past = Past(events, {entity: memory[entity].alarm for entity in moving}, ctx)
        for entity in moving:
            memory[entity].see(None, now)
        unknown: dict[str, float] = {}
        for event in events:
            if type(event) is Check and event.timestamp < memory[event.entity_id].since:
                unknown[event.entity_id] = min(event.timestamp, unknown.get(event.entity_id, event.timestamp))
        newest = ctx.ask(event_log.newest_checks, unknown, now) if unknown else {}
        for entity in unknown:
            memory[entity].see(newest.get(entity), now)
            memory[entity].since = 0.0
        return past

    def _act(self, event: Event, work: _Work, past: Past) -> Event:
        """Do what ``event`` does to the alarm of its entity; return it as it is to go on."""
        known, effects, now = self._memory[event.entity_id], work.effects, work.now
        alarm = known.current(now)
        own, came = past.identify(event)
        came = came or past.is_written(own, alarm)
        if came or own is not event:
            effects.count(source_of(event), "repeated")
        if came:
            again = past.again(own, alarm)
            if again is not None:
                _tell(again, own, effects)
            return _with_outcome(own, alarm, again)
        around = Circumstances(work.rules, work.envelope.entity(own.entity_id), known.swings or None)
        change = apply(own, alarm, self._rules, now, known.newest, around=around)
        own = _see(own, known, effects, now) if type(own) is Check else own
        if change is not None:
            known.alarm, known.unwritten = _take(change, alarm, own, work), 0
            known.swings = change.alarm.swings if known.alarm is None else None
        return _with_outcome(own, alarm, change)

    def _recall(self, events: Sequence[Event], ctx: Context) -> None:
        memory = self._memory
        unknown = {event.entity_id for event in events if event.entity_id not in memory}
        if not unknown:
            return
        found = ctx.ask(alarms.open_alarms, sorted(unknown))
        if len(memory) >= MOST_REMEMBERED:
            self.forget(None)
            unknown = {event.entity_id for event in events}
            found = ctx.ask(alarms.open_alarms, sorted(unknown))
        self._since = min(self._since, ctx.now)
        for entity in unknown:
            alarm = found.get(entity)
            memory[entity] = _Known(alarm, None if alarm is None else alarm.last_event, self._since)


def _take(change: Change, before: Alarm | None, event: Event, work: _Work) -> Alarm | None:
    """Have a change written and told; return the alarm to remember."""
    after = change.alarm
    if change.kind != "seen":
        if change.steps or not change.fields <= UNTOLD:
            _tell(change, event, work.effects)
        after = work.writing.add(before, change)
    return after if after.open else None


def _let_pass(event: Event, known: _Known, effects: Effects, now: float) -> Event:
    """Return a quiet event as it is to go on."""
    if type(event) is not Check:
        return _with_outcome(event, known.alarm, None)
    known.unwritten += 1
    return _see(event, known, effects, now)


def _with_outcome(event: Event, alarm: Alarm | None, change: Change | None) -> Event:
    """Return an event, an action with what came of it."""
    if not isinstance(event, Action):
        return event
    return structs.replace(event, outcome=outcome_of(event, alarm, change))


def _see(event: Check, known: _Known, effects: Effects, now: float) -> Check:
    """Take note of a check; return it, marked where it is late."""
    if is_late(event.timestamp, known.newest, now):
        effects.count(source_of(event), "late")
        return structs.replace(event, late=True)
    known.see(event.timestamp, now)
    return event


def _tell(change: Change, event: Event, effects: Effects) -> None:
    """Tell subscribers and the engines to come what became of an alarm."""
    body = alert_body(change, event)
    effects.envelope.alerts[event.event_id] = body
    if (mark := change.alarm.maintenance) is not None:
        effects.envelope.suppressed[event.entity_id] = (
            Suppression("maintenance", mark.window, mark.reason, mark.until),
        )
    effects.publish.append(Outgoing(ALERTS, alert_routing_key(change, event), _ENCODER.encode(body)))


MANIFEST = Manifest(
    "alarm", AlarmEngine, options=AlarmOptions, place=Place(after=("context",)), beats=True, timers=True
)
