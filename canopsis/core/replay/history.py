"""Builds the stream of events that a replay plays.

The event log has every event as the worker applied it. An alarm that began before the log does is *rebuilt* from its
own timeline. That has its states and what operators did, but not the labels of each of its alerts.
"""

import heapq
from collections.abc import Iterable, Iterator
from itertools import count
from math import inf
from typing import NamedTuple

from msgspec import to_builtins

from canopsis.core.alarms.alarm import SYSTEM, Alarm, Step
from canopsis.core.alarms.steps import split_counter
from canopsis.core.alarms.worst_state import STATE_STEPS, worst_of
from canopsis.core.dry_run.stored_alarms import build_checks
from canopsis.core.event_types import EVENT_TYPES
from canopsis.core.event_types.check import Check
from canopsis.core.event_types.resolve import Resolve
from canopsis.core.event_types.snooze import Snooze
from canopsis.core.events.event import Action, Event
from canopsis.core.lifecycle import ACTING, APPLIED
from canopsis.core.lifecycle.timers import internal_event
from canopsis.core.subject import names_of

_REBUILT_ACTIONS = frozenset({"ack", "ackremove", "snooze", "unsnooze", "cancel", "uncancel"})
_TIMER_EVENTS = frozenset(declared.struct for declared in EVENT_TYPES.values() if declared.due is not None)


class PastEvent(NamedTuple):
    """An event, and when the worker processed it. ``opens`` is the stored alarm that it opened, if any."""

    at: float
    event: Event
    opens: Alarm | None = None


class StoredAlarm(NamedTuple):
    """An alarm with all its steps. ``is_logged`` is set if the event that opened it is among the logged events."""

    alarm: Alarm
    is_logged: bool = False


def merge_history(alarms: Iterable[StoredAlarm], logged: Iterable[PastEvent], start: float) -> Iterator[PastEvent]:
    """Yield the events to replay, in order. What happened before ``start`` is moved to that time.

    ``alarms`` must be sorted by their creation, and ``logged`` by arrival. Both are read lazily.
    """
    rebuilt: list[tuple[float, int, PastEvent]] = []
    positions = count()
    rebuilt_until: dict[str, float] = {}
    by_opening_event: dict[str, Alarm] = {}
    sources: list[Iterable[StoredAlarm | PastEvent]] = [alarms, logged]
    for item in heapq.merge(*sources, key=_get_time):
        while rebuilt and rebuilt[0][0] <= _get_time(item):
            yield heapq.heappop(rebuilt)[2]
        if isinstance(item, PastEvent):
            if _is_input(item.event) and item.at > rebuilt_until.get(item.event.entity_id, -inf):
                opened = by_opening_event.pop(item.event.event_id, None)
                yield item if opened is None else item._replace(opens=opened)
        elif item.is_logged:
            by_opening_event[item.alarm.steps[0].e] = item.alarm
        else:
            rebuilt_until[item.alarm.entity_id] = item.alarm.resolved or inf
            for past in rebuild_events(item.alarm, start):
                heapq.heappush(rebuilt, (past.at, next(positions), past))
    yield from (past for _, _, past in sorted(rebuilt))


def _get_time(item: StoredAlarm | PastEvent) -> float:
    return item.at if isinstance(item, PastEvent) else item.alarm.created


def _is_input(event: Event) -> bool:
    """Whether to replay an event. Late or rejected ones are skipped, and the simulation makes its own timer events."""
    if type(event) is Check:
        return not event.late
    if type(event) not in ACTING or (isinstance(event, Action) and event.outcome not in ("", APPLIED)):
        return False
    ends_deleted_entity = isinstance(event, Resolve) and event.at_once
    return ends_deleted_entity or event.author != SYSTEM or type(event) not in _TIMER_EVENTS


def rebuild_events(alarm: Alarm, start: float) -> Iterator[PastEvent]:
    """Yield events that give an alarm its timeline again."""
    counter, steps = split_counter(alarm.steps)
    if counter is not None or not steps:
        # Its first steps are missing, so it is taken to have opened in its worst state.
        state, output = worst_of(to_builtins(alarm))
        steps = [Step("stateinc", alarm.created, "", output, state, ""), *steps]

    events = [event for step in steps for event in _rebuild_step(alarm, step, max(step.t, start))]
    if alarm.resolved is not None and alarm.state:
        closing = internal_event(Resolve, names_of(alarm), max(alarm.resolved, start))
        closing.at_once = True
        events.append(closing)
    if 0 < alarm.last_ok < alarm.created:
        # Grouping rules out a cause that began before the last OK.
        last_ok = build_checks(alarm, state=0, output="", now=alarm.last_ok)[0]
        last_ok.event_id = f"{alarm.id}-ok"
        yield PastEvent(max(alarm.created, start), last_ok)
    for number, event in enumerate(events):
        event.entity_id, event.event_id = alarm.entity_id, f"{alarm.id}-{number}"
        yield PastEvent(event.timestamp, event, None if number else alarm)


def _rebuild_step(alarm: Alarm, step: Step, at: float) -> list[Event]:
    if step.type in STATE_STEPS:
        return [*build_checks(alarm, state=step.value, output=step.message, now=at)]
    if step.type not in _REBUILT_ACTIONS or step.author == SYSTEM:
        return []
    action = internal_event(EVENT_TYPES[step.type].struct, names_of(alarm), at)
    action.author, action.output = step.author, step.message
    if isinstance(action, Snooze):
        action.duration = step.value - at  # The step's value is the end of the snooze.
        if action.duration <= 0:
            return []
    return [action]
