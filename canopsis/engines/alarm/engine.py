"""The alarm engine: caches open alarms, writes each once per batch, and publishes an alert for each change."""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial
from math import inf
from typing import Annotated, Any, NamedTuple

import msgspec
from msgspec import UNSET, UnsetType, structs

from canopsis.core.alarms import delay_rule, flapping_rule
from canopsis.core.alarms.alarm import Alarm, AlertReporter, EndedAlert, FailureClock, FlapHistory
from canopsis.core.alarms.change import DEFAULT_CANCEL_RESOLVE_DELAY, DEFAULT_RESOLVE_DELAY, Change, LifecycleRules
from canopsis.core.alarms.failure_clocks import RECOVERY_TIME
from canopsis.core.alarms.kept_acks import AcknowledgedPods, index_acknowledged_pods
from canopsis.core.alarms.labels import SENT_LABELS
from canopsis.core.business_services.checkpoints import find_checkpoints
from canopsis.core.business_services.member_changes import member_changes
from canopsis.core.decoding.envelope import Envelope, Suppression
from canopsis.core.entities.entity import partition_of
from canopsis.core.event_types.ack import Ack
from canopsis.core.event_types.alerts import AlertsEnd
from canopsis.core.event_types.check import Check, EntryChange, find_entry_change
from canopsis.core.event_types.noevents import NoEvents
from canopsis.core.event_types.regroup import JOIN
from canopsis.core.event_types.wake import Wake
from canopsis.core.events.event import Action, Event
from canopsis.core.lifecycle import ACTING, apply, can_skip_lifecycle, is_published, outcome_of
from canopsis.core.lifecycle.alert import alert_body, alert_routing_key, regroup_alert
from canopsis.core.lifecycle.circumstances import EMPTY_CONTEXT, AlarmContext, TimingRules
from canopsis.core.lifecycle.repeats import Repeats, Repetition, extend_alerts
from canopsis.core.maintenance import maintenance_window
from canopsis.core.notifications import rule as notification_rule
from canopsis.core.notifications.ack_timeout import find_ack_timeout
from canopsis.core.source_health.ignored_checks import IgnoredChecks
from canopsis.engines.alarm import ticket_numbers
from canopsis.engines.alarm.check_order import CheckOrder
from canopsis.engines.alarm.grouping import AlarmGrouper
from canopsis.engines.alarm.history import ProcessedEvents
from canopsis.engines.alarm.last_ok import OK_SEARCH_PERIOD, LastOk, restore_last_ok
from canopsis.engines.alarm.lost_repeats import read_lost_repeats
from canopsis.engines.alarm.paging import PagingHistories
from canopsis.engines.alarm.silent_sources import SilentSourceSweep
from canopsis.engines.alarm.storms import StormBatch, StormLookups
from canopsis.engines.alarm.timers import AlarmTimers
from canopsis.engines.alarm.topics import FeedTopics
from canopsis.engines.alarm.window_sweep import WindowSweep
from canopsis.engines.alarm.writes import AlarmWrites
from canopsis.runtime.contract import Batch, Context, Effects, Engine, Publication, to_the_chain
from canopsis.runtime.failed_items import FailedItems
from canopsis.runtime.manifest import ChainPosition, Manifest, Options, about, seconds
from canopsis.runtime.monitoring.source_counters import source_of
from canopsis.store import alarms, change_feed
from canopsis.store.business_services import states
from canopsis.store.live_rules import LiveRules
from canopsis.store.paging import LiveRecorder
from canopsis.transport.topology import ALERTS

_MAX_DELAY = 3.2e7

MAX_CACHED_ENTITIES = 1_000_000
"""The cache is cleared when it holds this many entities or alerts."""

MAX_OK_SEARCHES = 20
"""The search for last OK checks is skipped if more entities of a batch need it, because it would slow down a storm."""

_ALERTS = frozenset({"alerts"})
_ENCODER = msgspec.json.Encoder()


class AlarmOptions(Options, frozen=True):
    """Options that control which checks open an alarm, and how long it stays open."""

    resolve_delay: Annotated[float, seconds(0, _MAX_DELAY, "An alarm that is back to OK is resolved after this.")] = (
        DEFAULT_RESOLVE_DELAY
    )
    cancel_resolve_delay: Annotated[float, seconds(0, _MAX_DELAY, "A cancelled alarm is resolved after this.")] = (
        DEFAULT_CANCEL_RESOLVE_DELAY
    )
    soft_states: Annotated[bool, about("Whether soft states (`state_type` 0) open, move and close alarms.")] = False


@dataclass(slots=True, kw_only=True)
class _CachedEntity(LastOk):
    """The cached alarm state of one entity.

    Attributes:
        newest: The timestamp of its newest known check result, of any alert.
        since: This process has seen all its events since this Unix time.
        unwritten: The number of check results received since the alarm was last written to the database.
        swings: The flapping history of its last resolved alarm, or UNSET until it is loaded.
        failure_clocks: Those of its last resolved alarm, or UNSET until they are loaded.
        unrecovered: Its last alarm, if that was closed while its check still failed and no other has opened since.
        ended_alerts: The last recoveries of its last resolved alarm, if this process resolved it.
        soft_since: The timestamp of its first soft failure. It is out of date unless it is later than ``last_ok``.
        repeats: The repeats of its alerts, whose times can be newer than those in ``alarm``.
        may_lack_repeats: Whether the event log may have repeats that an earlier cache did not write to the alarm.
    """

    alarm: Alarm | None
    newest: float | None
    since: float
    unwritten: int = 0
    swings: FlapHistory | UnsetType | None = UNSET
    failure_clocks: list[FailureClock] | UnsetType | None = UNSET
    unrecovered: Alarm | None = None
    ended_alerts: Sequence[EndedAlert] = ()
    soft_since: float = 0.0
    repeats: Repeats | None = None
    may_lack_repeats: bool = False

    @property
    def needs_ok_search(self) -> bool:
        is_failing = self.unrecovered is not None or (self.alarm is not None and self.alarm.state != 0)
        # If the entity was failing when it was loaded, this process would have seen it recover. The event log could
        # mislead: an OK there may have ended only one of its alerts.
        return not (is_failing or self.was_failing) and not self.last_ok and self.has_logged_checks is None

    def current(self, now: float) -> Alarm | None:
        """Return the alarm with current ``last_event`` and ``events_count``.

        Check results that change nothing else are only counted in memory, so the stored values can lag behind.
        """
        alarm, newest = self.alarm, self.newest
        if alarm is None or newest is None:
            return alarm
        if alarm.last_event == newest and not self.unwritten:
            return alarm
        is_outdated = alarm.last_event < newest or alarm.last_event > now
        last = newest if is_outdated else alarm.last_event
        return structs.replace(alarm, last_event=last, events_count=alarm.events_count + self.unwritten)


class _HeldCheck(NamedTuple):
    change: EntryChange
    around: AlarmContext


@dataclass(slots=True)
class _PendingChange:
    """A change that the lifecycle has made, and that is not yet cached or queued to be stored and published.

    Attributes:
        before: The alarm before the change, or None if it opens one.
        published: The message about the change, once that is queued.
    """

    event: Event
    known: _CachedEntity
    before: Alarm | None
    change: Change
    published: dict[str, Any] | None = None


@dataclass(slots=True)
class _BatchState:
    """The inputs and accumulated results of the batch that is being processed.

    Attributes:
        held: By entity id, the last of a series of checks that add to or remove from one entry of merged alerts. Only
            that check goes through the lifecycle, because each change costs as much as the alarm has alerts.
        pending: By entity id, in the order of their events. These entities' cached alarms are out of date.
    """

    effects: Effects
    alarm_writes: AlarmWrites
    now: float
    rules: TimingRules
    envelope: Envelope
    has_business_services: bool
    storm: StormBatch | None
    held: dict[str, _HeldCheck] = field(default_factory=dict)
    pending: dict[str, _PendingChange] = field(default_factory=dict)


class AlarmEngine(Engine):
    """Applies events to alarms. Open alarms are cached, so an event that changes nothing needs no database access."""

    partitioned = True

    def __init__(self, options: AlarmOptions, partitions: int) -> None:
        self._partitions = partitions
        self._memory: dict[str, _CachedEntity] = {}
        self._since = inf
        """Entities that are not in the cache have had no check since this time."""
        self._rules = LifecycleRules(**structs.asdict(options))
        self._windows, self._flapping = LiveRules(maintenance_window.KIND), LiveRules(flapping_rule.KIND)
        self._delays = LiveRules(delay_rule.KIND)
        self._notification_rules = LiveRules(notification_rule.KIND)
        self._paging = PagingHistories(LiveRecorder(self._notification_rules))
        self._timers = AlarmTimers(self._rules, self.failed_items)
        self._sweep = WindowSweep(self._windows, self.failed_items)
        self._silent_sources = SilentSourceSweep()
        self._acknowledged_pods: tuple[float, AcknowledgedPods] = (0.0, {})
        self._ignored = IgnoredChecks()
        self._topics = FeedTopics()
        self._grouping = AlarmGrouper(self.failed_items)
        self._storms = StormLookups(self._memory)
        self._order = CheckOrder(self._memory)

    def process(self, batch: Batch, ctx: Context) -> Effects:
        """Apply the events to their alarms, and forward all of them. Raises StoreError before changing cached state."""
        effects = Effects(forward=list(batch.events))
        acting = [index for index, event in enumerate(batch.events) if type(event) in ACTING]
        events = [batch.events[index] for index in acting]
        self._load_alarms(events, ctx)
        memory, now = self._memory, ctx.now
        may_change, repetitions = self._classify(acting, events, now)
        rules = self._load_timing_rules(events, may_change, ctx)
        topics = self._topics.current(ctx) if may_change else []
        if may_change:
            self._paging.prepare(ctx)
        changing = [event for event in events if event.entity_id in may_change]
        self._load_last_ok((event for event in changing if isinstance(event, (Check, NoEvents)) and event.state), ctx)
        # The first alert from a Prometheus with a slow clock looks expired, so it arrives as an OK. Look up the
        # entity's real last OK now, before that false one is logged.
        self._load_last_ok((event for event in events if type(event) is Check and event.alert_starts), ctx)
        storm = self._storms.load(batch, changing, ctx)
        history, lost_repeats = None, read_lost_repeats(changing, memory, ctx)
        if changing:
            history = ProcessedEvents(changing, {entity: memory[entity].alarm for entity in may_change}, ctx)
            self._order.load([event for event in changing if type(event) is Check], ctx)
            effects.envelope.logged_events = history.logged
        has_business_services = any(topic.name == change_feed.MEMBER_ALARMS for topic in topics)
        work = _BatchState(effects, AlarmWrites(ctx.new_id), now, rules, batch.envelope, has_business_services, storm)
        for entity in may_change:
            if memory[entity].repeats is not None or entity in lost_repeats:
                _store_repeats(memory[entity], lost_repeats.get(entity), work)
        for index, event in zip(acting, events, strict=True):
            if history is not None and event.entity_id in may_change:
                effects.forward[index] = self._apply_event(event, work, history)
                continue
            own = history.identify(event)[0] if history is not None and event.event_id in history.logged else event
            known = memory[own.entity_id]
            if type(own) is Check:
                known.unwritten += 1
                effects.forward[index] = check = self._record_check(own, known, effects, now)
                if index in repetitions and not check.late:
                    repetitions[index].record(check, now)
            else:
                effects.forward[index] = _with_outcome(own, known.alarm, None)
        if history is not None:
            for entity in list(work.held):
                self._apply_held(entity, work, history)
            self._finish_changes(work, history)
        effects.write = work.alarm_writes.writes(now, topics)
        if effects.counts:
            late = (event for event in effects.forward if type(event) is Check and event.late)
            effects.observed += (
                self._ignored.observe(check, "late", memory[check.entity_id].alarm, now) for check in late
            )
        if checkpoints := find_checkpoints(events, self._partitions):
            effects.write |= states.checkpoints_update(checkpoints)
        return effects

    def beat(self, now: float, ctx: Context) -> Effects:
        """Return the internal events that update alarms in the background. Raises StoreError.

        They report new ticket numbers, expired timers, changed maintenance windows and changed alarm groups.
        """
        effects = ticket_numbers.events_for_new_tickets(now, ctx, self.failed_items)
        regroup_events, writes = self._grouping.beat(now, ctx)
        timed = [*self._timers.events(now, ctx), *self._sweep.events(now, ctx)]
        timed += self._silent_sources.complete(timed, now, ctx)
        effects.publish += to_the_chain([*timed, *regroup_events])
        effects.write = writes
        return effects

    def next_beat_at(self) -> float:
        return 0.0 if self._sweep.is_unfinished else inf

    def urgency_filter(self, ctx: Context) -> Callable[[Sequence[Event]], Sequence[bool]] | None:
        outage = self._storms.current_outage(ctx.now)
        return partial(outage.find_urgent, ctx=ctx) if outage.down_hosts else None

    def forget_beat(self) -> None:
        self._sweep = WindowSweep(self._windows, self.failed_items)
        self._silent_sources = SilentSourceSweep()
        self._grouping = AlarmGrouper(self.failed_items)

    def forget(self, partitions: frozenset[int] | None) -> None:
        self._since = inf
        self._paging.forget()
        if partitions is None:
            self._memory.clear()
        else:
            for entity in [entity for entity in self._memory if partition_of(entity, self._partitions) in partitions]:
                del self._memory[entity]
        self._order.prune()

    def _classify(
        self, indexes: Sequence[int], events: Sequence[Event], now: float
    ) -> tuple[set[str], dict[int, Repetition]]:
        """Return the entities whose alarms may change, and the repetitions that events continue, by their index."""
        may_change, repetitions = set[str](), dict[int, Repetition]()
        for index, event in zip(indexes, events, strict=True):
            if event.entity_id in may_change:
                continue
            known = self._memory[event.entity_id]
            if known.repeats is not None and (repetition := known.repeats.find(event, now)):
                repetitions[index] = repetition
            elif not can_skip_lifecycle(event, known.alarm, self._rules, now):
                may_change.add(event.entity_id)
        return may_change, repetitions

    def _load_timing_rules(self, events: Sequence[Event], may_change: Collection[str], ctx: Context) -> TimingRules:
        """Load the maintenance, flapping and delay rules, unless no alarm can change in this batch."""
        if not may_change:
            return EMPTY_CONTEXT.rules
        # The periodic thread may have woken an alarm for a maintenance window that is not in our cache yet.
        windows = self._windows.current(ctx, fresh=Wake in map(type, events))
        ack_timeout = self._load_ack_timeout(events, ctx) if Ack in map(type, events) else None
        rules = TimingRules(
            windows,
            self._flapping.current(ctx),
            self._delays.current(ctx),
            ack_timeout=ack_timeout,
            outlived_problem=self._paging.has_outlived_problem,
            acknowledged_pods=self._load_acknowledged_pods(events, may_change, ctx),
        )
        known = {entity: self._memory[entity] for entity in may_change} if rules.flapping.rules else {}
        unknown = sorted(name for name, cached in known.items() if cached.alarm is None and cached.swings is UNSET)
        if unknown:
            swings = ctx.ask(alarms.last_swings, unknown)
            for entity in unknown:
                known[entity].swings = swings.get(entity)
        if any(rule.act.problem for rule in rules.delays.rules):
            self._load_failure_clocks(may_change, ctx)
        return rules

    def _load_acknowledged_pods(
        self, events: Sequence[Event], may_change: Collection[str], ctx: Context
    ) -> AcknowledgedPods:
        """Return them if a check may begin an alert about a pod. A storm of such alerts reads them once a second."""
        checks = (event for event in events if type(event) is Check and event.state and event.entity_id in may_change)
        labels = (check.extra.get(SENT_LABELS) for check in checks)
        if not any(isinstance(sent, dict) and "pod" in sent for sent in labels):
            return {}
        read_at, pods = self._acknowledged_pods
        if not read_at <= ctx.now < read_at + 1:
            pods = index_acknowledged_pods(ctx.ask(alarms.acknowledged_pods, ctx.now - RECOVERY_TIME))
            self._acknowledged_pods = ctx.now, pods
        return pods

    def _load_failure_clocks(self, entity_ids: Collection[str], ctx: Context) -> None:
        memory = self._memory
        unknown = sorted(
            name for name in entity_ids if memory[name].alarm is None and memory[name].failure_clocks is UNSET
        )
        clocks = ctx.ask(alarms.last_failure_clocks, unknown) if unknown else {}
        for entity in unknown:
            memory[entity].failure_clocks = clocks.get(entity)

    def _load_ack_timeout(self, events: Sequence[Event], ctx: Context) -> Callable[[Ack, Alarm], float | None] | None:
        """Return the function that limits the acknowledgements among these events, or None if no rule has a limit."""
        rules = self._notification_rules.current(ctx)
        if all(rule.act.ack_timeout is None for rule in rules.rules):
            return None
        acknowledged = (self._memory[event.entity_id].alarm for event in events if type(event) is Ack)
        cause_ids = {alarm.id for alarm in acknowledged if alarm is not None and alarm.followers is not None}
        followers = {cause_id: ctx.ask(alarms.open_followers, cause_id) for cause_id in cause_ids}
        return partial(find_ack_timeout, rules, followers=followers)

    def _load_last_ok(self, events: Iterable[Event], ctx: Context) -> None:
        """After a restart, search the event log for the time at which each event's entity was last OK."""
        if self._since < ctx.now - OK_SEARCH_PERIOD:
            return
        memory = self._memory
        unknown = {event.entity_id: known for event in events if (known := memory[event.entity_id]).needs_ok_search}
        if 0 < len(unknown) <= MAX_OK_SEARCHES:
            restore_last_ok(unknown, ctx)

    def _apply_event(self, event: Event, work: _BatchState, history: ProcessedEvents) -> Event:
        """Apply an event to the alarm of its entity, and return the event to forward."""
        known, effects, now = self._memory[event.entity_id], work.effects, work.now
        if event.entity_id in work.pending:
            self._finish_changes(work, history)
        entry_change = self._follow_series(event, work, history)
        alarm = known.current(now)
        own, is_duplicate = history.identify(event)
        reuses_id = own is not event
        if is_duplicate or reuses_id:
            effects.count(source_of(event), "repeated")
        if is_duplicate:
            self._finish_changes(work, history)  # The messages are published in the order of their events.
            if type(event) is Check:
                effects.observed.append(self._ignored.observe(event, "repeated", alarm, now))
            if type(own) is Check and not history.logged.get(own.event_id):
                self._order.record(own, now)
            repeat_change = history.repeat_change(own, alarm)
            # If this batch also has the event's first copy, keep that copy's message. The rebuilt message would
            # replace it, and would show the alarm as later events left it.
            if repeat_change is not None and own.event_id not in effects.envelope.alerts:
                _publish_alert(repeat_change, own, effects)
            return _with_outcome(own, alarm, repeat_change)
        entity = work.envelope.entity(own.entity_id)
        if type(own) is Check and own.state:
            known.retract_false_ok(own)
        last_ok = known.last_ok
        if not last_ok and known.unrecovered is None:
            last_ok = known.estimate_last_ok(own.timestamp, watched_since=self._since)
        around = AlarmContext(
            work.rules,
            entity,
            known.swings or None,
            last_ok,
            known.unrecovered,
            known.failure_clocks or (),
            known.ended_alerts,
            self._paging.get_resolved(own.entity_id),
        )
        if type(own) is Check:
            own = self._record_check(own, known, effects, now)
            if own.late:
                return own
            if entry_change is not None:
                _hold(entry_change._replace(check=own), around, known=known, work=work)
                return own
        return _with_outcome(own, alarm, self._change_alarm(own, alarm, around, work=work))

    def _follow_series(self, event: Event, work: _BatchState, history: ProcessedEvents) -> EntryChange | None:
        """Return what an event does to an entry of merged alerts. If it ends a series, apply the held check first."""
        known = self._memory[event.entity_id]
        alarm = known.alarm
        if alarm is None or not alarm.alerts:
            return None
        held = work.held.get(event.entity_id)
        if held is not None:
            alarm = structs.replace(alarm, alerts=held.change.alerts)
        change = find_entry_change(event, alarm, known.ended_alerts, work.now) if type(event) is Check else None
        if held is None or (change is not None and change.is_like(held.change)):
            return change
        self._apply_held(event.entity_id, work, history)
        return None

    def _apply_held(self, entity_id: str, work: _BatchState, history: ProcessedEvents) -> None:
        change, around = work.held.pop(entity_id)
        self._change_alarm(change.check, self._memory[entity_id].current(work.now), around, work=work)
        self._finish_changes(work, history)

    def _change_alarm(
        self, own: Event, alarm: Alarm | None, around: AlarmContext, *, work: _BatchState
    ) -> Change | None:
        """Take an event through the lifecycle, and leave its change for ``_finish_changes``."""
        known = self._memory[own.entity_id]
        change = apply(own, alarm, self._rules, work.now, newest=0.0, around=around)
        if change is None:
            return None
        if alarm is not None and alarm.alerts and type(own) is Check and not change.alarm.state:
            known.last_ok = change.alarm.updated  # An entity is OK only once its last alert is.
        if type(own) is AlertsEnd and change.alarm.has_expired and change.alarm.last_ok:
            known.earlier_ok, known.was_failing = change.alarm.last_ok, True
        work.pending[own.entity_id] = _PendingChange(own, known, alarm, change)
        return change

    def _finish_changes(self, work: _BatchState, history: ProcessedEvents) -> None:
        """Queue the pending changes to be stored and published, and cache their alarms.

        Each step has its own loop. The code of one step fits in the processor's caches, and that of all steps does not.
        """
        changes, now = list(work.pending.values()), work.now
        work.pending.clear()
        if work.storm is not None:
            for pending in changes:
                pending.change = work.storm.group(pending.change, now)
        if work.has_business_services:
            for pending in changes:
                _report_to_business_services(pending.event, pending.change, known=pending.known, work=work)
        written = [pending for pending in changes if pending.change.kind != "seen"]
        for pending in written:
            history.record_write(pending.change.alarm)
            if is_published(pending.change):
                pending.published = _publish_alert(pending.change, pending.event, work.effects)
        for pending in written:
            pending.change = self._paging.record(
                pending.event, pending.change, pending.before, pending.published, windows=work.rules.windows, now=now
            )
            work.alarm_writes.add(pending.before, pending.change)
        for pending in changes:
            _cache_change(pending, now)

    def _record_check(self, event: Check, known: _CachedEntity, effects: Effects, now: float) -> Check:
        """Record the time of a check and return the check, with ``late`` set if it arrived out of order."""
        if self._order.record(event, now):
            effects.count(source_of(event), "late")
            return structs.replace(event, late=True)
        at = event.timestamp if event.timestamp < now else now
        if known.newest is None or not at < known.newest <= now:
            known.newest = at
        if not event.state:
            if known.alarm is None or not known.alarm.alerts:
                known.record_ok(event, at, ends_failure=known.alarm is not None and known.alarm.state != 0)
            else:
                known.unseen_alerts = None
        elif not event.state_type and known.soft_since <= known.last_ok:
            known.soft_since = at
        return event

    def _load_alarms(self, events: Sequence[Event], ctx: Context) -> None:
        memory = self._memory
        if max(len(memory), len(self._order)) >= MAX_CACHED_ENTITIES:
            self.forget(None)
        unknown = {event.entity_id for event in events if event.entity_id not in memory}
        if not unknown:
            return
        open_alarms = ctx.ask(alarms.open_alarms, sorted(unknown))
        self._since = min(self._since, ctx.now)
        for entity in unknown:
            alarm = open_alarms.get(entity)
            newest, earlier_ok = (None, 0.0) if alarm is None else (alarm.last_event, alarm.last_ok)
            was_failing = bool(alarm is not None and alarm.state and earlier_ok)
            memory[entity] = _CachedEntity(
                alarm=alarm,
                newest=newest,
                since=self._since,
                earlier_ok=earlier_ok,
                was_failing=was_failing,
                may_lack_repeats=alarm is not None and bool(alarm.alerts),
            )


def _cache_change(pending: _PendingChange, now: float) -> None:
    known, change, alarm = pending.known, pending.change, pending.change.alarm
    known.alarm, known.unwritten = alarm if alarm.open else None, 0
    if change.repeats_alert and type(pending.event) is Check:
        known.repeats = known.repeats or Repeats()
        known.repeats.remember(pending.event, alarm, now)
    elif change.kind != "seen":
        known.repeats = None
    known.swings = None if alarm.open else alarm.swings
    known.failure_clocks = None if alarm.open else alarm.failure_clocks
    if not alarm.open:
        known.ended_alerts = alarm.ended_alerts or ()
    known.unrecovered = alarm if not alarm.open and alarm.state else None


def _hold(change: EntryChange, around: AlarmContext, *, known: _CachedEntity, work: _BatchState) -> None:
    """Hold back a check. The one that was held before it only leaves its alert, and is stored with this one."""
    earlier = work.held.get(change.check.entity_id)
    if earlier is not None and known.alarm is not None:
        known.alarm = structs.replace(known.alarm, alerts=earlier.change.alerts)
        known.unwritten += 1
    work.held[change.check.entity_id] = _HeldCheck(change, around)


def _store_repeats(known: _CachedEntity, lost: Sequence[tuple[str, AlertReporter]] | None, work: _BatchState) -> None:
    """Write an alarm's unwritten repeats, before the events that may change it are applied.

    ``lost`` are those that were read from the event log, if it was searched.
    """
    if lost is not None:
        known.may_lack_repeats = False
    unwritten = [*(lost or ()), *(known.repeats.take_unwritten() if known.repeats else ())]
    if unwritten and (alarm := known.current(work.now)) is not None:
        alerts = extend_alerts(alarm.alerts, unwritten)
        last_event = max(alarm.last_event, *(alert.last_seen for alert in alerts))
        extended = structs.replace(alarm, alerts=alerts, last_event=last_event)
        known.alarm, known.unwritten = work.alarm_writes.add(alarm, Change("changed", extended, (), _ALERTS)), 0


def _report_to_business_services(event: Event, change: Change, *, known: _CachedEntity, work: _BatchState) -> None:
    soft_since = known.soft_since if known.soft_since > known.last_ok else 0.0

    def report() -> None:
        work.alarm_writes.member_changes += member_changes(
            event, known.alarm, change.alarm, now=work.now, soft_since=soft_since, unrecovered=known.unrecovered
        )

    # An error must not lose the alarm. Its copy in the feed still gives the state, from the time of its arrival.
    FailedItems().attempt(f"the time of a change of {event.entity_id}", report)


def _with_outcome(event: Event, alarm: Alarm | None, change: Change | None) -> Event:
    """Record on a user's action, such as an acknowledgement, whether it took effect. Other events are unchanged."""
    if not isinstance(event, Action):
        return event
    return structs.replace(event, outcome=outcome_of(event, alarm, change))


def _publish_alert(change: Change, event: Event, effects: Effects) -> dict[str, Any]:
    """Queue a message about an alarm change for the broker, and attach it to the batch for the later engines."""
    body = alert_body(change, event)
    effects.envelope.alerts[event.event_id] = body
    if (mark := change.alarm.maintenance) is not None:
        effects.envelope.suppressed[event.entity_id] = (
            Suppression("maintenance", mark.window, mark.reason, mark.until),
        )
    effects.publish.append(Publication(ALERTS, alert_routing_key(change, event), _ENCODER.encode(body)))
    opened_as_follower = body["kind"] == "opened" and change.steps[-1].type == JOIN
    if opened_as_follower:
        # No regroup event follows in a storm, but subscribers learn of groups from its message.
        routing_key, regroup_body = regroup_alert(body)
        effects.publish.append(Publication(ALERTS, routing_key, _ENCODER.encode(regroup_body)))
    return body


MANIFEST = Manifest(
    "alarm", AlarmEngine, options=AlarmOptions, place=ChainPosition(after=("context",)), beats=True, timers=True
)
