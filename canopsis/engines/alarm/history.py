"""Detects events that were already processed, so that a redelivery does not change an alarm twice.

A processed event is normally in the event log. After a crash between the alarm write and the event log write, its id is
only in the alarm: in one of its history entries (steps), or in its list of event ids, ``written_by``.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm, Step
from canopsis.core.alarms.change import Change, alarm_id
from canopsis.core.event_types import LOGGED_EVENTS
from canopsis.core.event_types.resolve import Resolve
from canopsis.core.events.duplicates import REUSED, UNKNOWN_CONTENT, Content, content_of, derived_id
from canopsis.core.events.event import Event
from canopsis.core.lifecycle import OPENING, steps_of_event
from canopsis.runtime.contract import Context
from canopsis.store import alarms as stored_alarms
from canopsis.store.alarms import steps as alarm_steps
from canopsis.store.history import event_log, segments
from canopsis.store.history.event_log import EventRef

_BACKLOG_HOURS = 24
"""Hours of the event log to search for the events of an alarm's last batch. After an outage, a batch can span hours."""


class ProcessedEvents:
    """Recognises the redelivered events of one batch. Only the constructor queries the database (StoreError).

    Attributes:
        logged: The content that the event log holds for each event id, or None if the id is not there.
    """

    def __init__(self, events: Sequence[Event], alarms: Mapping[str, Alarm | None], ctx: Context) -> None:
        self._load(events, alarms, ctx)
        if earlier_uses := self._earlier_uses(events, alarms):
            self._load(events, alarms, ctx, earlier_uses)
        self._steps = self._load_archived_steps(events, alarms, ctx)

    def _load(
        self,
        events: Sequence[Event],
        alarms: Mapping[str, Alarm | None],
        ctx: Context,
        earlier_uses: Collection[EventRef] = (),
    ) -> None:
        self.logged = _read_logged_content(events, earlier_uses, ctx)
        self._log = {each: content for each, content in self.logged.items() if content is not None}
        self._resolved_alarms = _resolved_alarms(events, alarms, self._log, ctx)

    def _earlier_uses(self, events: Sequence[Event], alarms: Mapping[str, Alarm | None]) -> set[EventRef]:
        """Return (event id, time) pairs for a second event log lookup, for ids that were found only in an alarm.

        The log finds an id only in the hour of its event, unless the id contains a time. Without the earlier content,
        a different event that reuses the id hours later would count as a duplicate.
        """
        uses: set[EventRef] = set()
        for event in events:
            event_id = event.event_id
            if event_id in self._log or type(event) not in LOGGED_EVENTS or segments.time_in(event_id) is not None:
                continue
            for alarm in self._alarms(event, alarms[event.entity_id]):
                if steps := steps_of_event(event_id, alarm):
                    uses.add((event_id, steps[0].t))
                elif event_id in alarm.written_by:
                    newest = max(alarm.updated, alarm.last_event)
                    uses.update((event_id, newest - hours * segments.HOUR) for hours in range(_BACKLOG_HOURS + 1))
        return uses

    def identify(self, event: Event) -> tuple[Event, bool]:
        """Return the event and whether it is a duplicate. If a different event has used its id, it gets a new id."""
        if not event.event_id:
            return event, False
        content = content_of(event)
        for alarm in self._resolved_alarms.get(event.entity_id, ()):
            if alarm.id == alarm_id(event.entity_id, event.event_id) and event.timestamp != alarm.created:
                self._log.setdefault(event.event_id, UNKNOWN_CONTENT)
        known = self._log.setdefault(event.event_id, content)
        if known is content:
            return event, False
        if known == content:
            return event, True
        own = structs.replace(event, event_id=derived_id(event.event_id, content), warnings=[*event.warnings, REUSED])
        is_duplicate = own.event_id in self._log
        self._log[own.event_id] = content
        return own, is_duplicate

    def is_written(self, event: Event, alarm: Alarm | None) -> bool:
        """Return whether this event was already applied to an alarm, judging by the event ids stored in the alarm."""
        for each in self._alarms(event, alarm):
            if event.event_id in each.written_by or self._steps_of(event, each):
                return True
        return False

    def repeat_change(self, event: Event, alarm: Alarm | None) -> Change | None:
        """Rebuild the change that a redelivered event first caused, from the alarm's history. None if not found."""
        for found in self._alarms(event, alarm):
            made = self._steps_of(event, found)
            if made:
                return Change("repeat", found, made, frozenset())
        return None

    def _alarms(self, event: Event, alarm: Alarm | None) -> list[Alarm]:
        """Return the alarms that the event may have changed earlier: its entity's open alarm and resolved ones."""
        ended = self._resolved_alarms.get(event.entity_id, [])
        return ended if alarm is None else [alarm, *ended]

    def _steps_of(self, event: Event, alarm: Alarm) -> tuple[Step, ...]:
        return steps_of_event(event.event_id, alarm) or tuple(self._steps.get((alarm.id, event.event_id), ()))

    def _load_archived_steps(
        self, events: Sequence[Event], alarms: Mapping[str, Alarm | None], ctx: Context
    ) -> dict[tuple[str, str], list[Step]]:
        """Load the archived history entries from an earlier delivery of these events, by (alarm id, event id)."""
        known: dict[str, tuple[Alarm, set[str]]] = {}
        for event in events:
            for alarm in self._alarms(event, alarms[event.entity_id]):
                was_processed = event.event_id in self._log or event.event_id in alarm.written_by
                if alarm.older and was_processed:
                    known.setdefault(alarm.id, (alarm, set()))[1].update(self._ids_of(event, alarm))
        # A search stops at the first segment without a match, so include all events of the last write.
        searches = {
            alarm.older: ids.union(alarm.written_by)
            for alarm, ids in known.values()
            if not ids <= {step.e for step in alarm.steps}
        }
        archived = ctx.ask(alarm_steps.steps_of_events, searches) if searches else {}
        found: dict[tuple[str, str], list[Step]] = {}
        for owner, steps in archived.items():
            for step in steps:
                found.setdefault((owner, step.e), []).append(step)
        return found

    def _ids_of(self, event: Event, alarm: Alarm) -> list[str]:
        """Return the ids under which the event was already processed. The list is empty for a new event."""
        return [each for each in _ids(event, self._log) if each in self._log or each in alarm.written_by]


def _read_logged_content(
    events: Sequence[Event], earlier_uses: Collection[EventRef], ctx: Context
) -> dict[str, Content | None]:
    """Return the content that the event log holds under each event's id, or None for an id that is not logged.

    If two different events share an id, the later one is logged under a replacement id, which is looked up too.
    """
    events = [event for event in events if type(event) in LOGGED_EVENTS]
    named = [(event.event_id, event.timestamp) for event in events]
    log = ctx.ask(event_log.contents, [*named, *earlier_uses]) if named else {}
    unlogged: dict[str, Content | None] = dict.fromkeys([event.event_id for event in events])
    all_ids_are_new = not log and len(unlogged) == len(events)
    if all_ids_are_new:
        return unlogged

    seen = dict(log)
    derived: set[tuple[str, float]] = set()
    for event in events:
        content = content_of(event)
        if seen.setdefault(event.event_id, content) != content:
            derived.add((derived_id(event.event_id, content), event.timestamp))
    if derived:
        log |= ctx.ask(event_log.contents, derived)
    return {each: log.get(each) for each, _ in (*named, *derived)}


def _ids(event: Event, log: Mapping[str, Content]) -> tuple[str, ...]:
    """Return the ids that an event may be logged under.

    These are its own id and, if the log already has that id, the one that it gets when two different events share an
    id.
    """
    if event.event_id not in log:
        return (event.event_id,)
    return event.event_id, derived_id(event.event_id, content_of(event))


def _may_have_resolved(alarm: Alarm | None, event: Resolve) -> bool:
    """Return whether this may be a redelivered ``resolve`` event, which closed an alarm on its first delivery."""
    return alarm is None or event.event_id in alarm.written_by


def _resolved_alarms(
    events: Sequence[Event], alarms: Mapping[str, Alarm | None], log: Mapping[str, Content], ctx: Context
) -> dict[str, list[Alarm]]:
    """Load the resolved alarms that these events may have opened or resolved on an earlier delivery, by entity id.

    They are needed to recognise a redelivered event that has expired from the event log, and to publish an alarm change
    again if a crash may have prevented that.
    """
    resolving = [event for event in events if type(event) is Resolve]
    resolved = {event.entity_id for event in resolving}
    maybe_redelivered = {each.entity_id for each in resolving if _may_have_resolved(alarms[each.entity_id], each)}
    without_alarm = {entity for entity, alarm in alarms.items() if alarm is None}
    problems = [event for event in events if type(event) in OPENING and getattr(event, "state", True)]
    opening = {
        alarm_id(event.entity_id, each)
        for event in problems
        if event.entity_id in without_alarm or event.entity_id in resolved
        for each in _ids(event, log)
    }
    found = ctx.ask(stored_alarms.by_ids, sorted(opening)) if opening else []
    latest = ctx.ask(stored_alarms.latest, sorted(maybe_redelivered)) if maybe_redelivered else []
    ended: dict[str, list[Alarm]] = {}
    for alarm in {alarm.id: alarm for alarm in (*latest, *found) if not alarm.open}.values():
        ended.setdefault(alarm.entity_id, []).append(alarm)
    return ended
