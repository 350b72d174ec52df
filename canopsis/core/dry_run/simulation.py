"""The clock of a dry run. It jumps from one event or timer to the next."""

import heapq
from collections.abc import Iterable
from math import inf

from msgspec import structs, to_builtins

from canopsis.core.alarms.alarm import SYSTEM, Alarm, Step
from canopsis.core.alarms.change import TRANSITION_STEP_TYPES
from canopsis.core.alarms.failure_clocks import RECOVERY_TIME
from canopsis.core.alarms.muting import OPENED
from canopsis.core.dry_run.configuration import SiteConfiguration
from canopsis.core.dry_run.grouping import SimulatedGrouping
from canopsis.core.dry_run.sender import SentMessage, SimulatedSender
from canopsis.core.dry_run.worker import AlarmUpdate, ReadEntity, SimulatedWorker
from canopsis.core.event_types.wake import Wake
from canopsis.core.events.event import Event
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.lifecycle.timers import internal_event, wake_events
from canopsis.core.maintenance.maintenance_window import window_subjects
from canopsis.core.notifications.paging.rounds import SETTLING_TIME
from canopsis.core.subject import names_of

_RESOLVED_KEPT = SETTLING_TIME + RECOVERY_TIME + 1
"""Seconds after which the sender has usually finished with a resolved alarm."""


class _Timers:
    """One time for each alarm. A new time replaces the previous one."""

    def __init__(self) -> None:
        self._times: dict[str, float] = {}
        self._heap: list[tuple[float, str]] = []

    @property
    def next_at(self) -> float:
        while self._heap and self._times.get(self._heap[0][1]) != self._heap[0][0]:
            heapq.heappop(self._heap)
        return self._heap[0][0] if self._heap else inf

    def put(self, alarm_id: str, at: float | None) -> None:
        if at is None:
            self._times.pop(alarm_id, None)
        elif self._times.get(alarm_id) != at:
            self._times[alarm_id] = at
            heapq.heappush(self._heap, (at, alarm_id))

    def take_due(self, now: float) -> list[str]:
        due = []
        while self.next_at <= now:
            due.append(heapq.heappop(self._heap)[1])
            del self._times[due[-1]]
        return due


class Simulation:
    """A site in memory.

    For each moment, in ascending order, call ``advance``, pass in the events of that moment, and call ``settle``.
    The moments must include every ``next_due_at``.

    Attributes:
        updated_ids: The alarms that were added or changed since the caller last cleared this.
    """

    def __init__(self, configuration: SiteConfiguration, read_entity: ReadEntity, start: float) -> None:
        self.now = start
        self.worker = SimulatedWorker(configuration, read_entity)
        self.sender = SimulatedSender(configuration, self.worker)
        self._grouping = SimulatedGrouping(configuration.grouping, self.worker)
        self._configuration = configuration
        self.updated_ids: dict[str, None] = {}
        self._timers = _Timers()
        self._resolved = _Timers()
        """For each resolved alarm, when to see whether the sender has finished with it."""
        self._adopted: set[str] = set()
        self._window_changes = _Timers()
        """For each open alarm that a window can cover, when one of those windows next begins or ends."""

    @property
    def next_timer_at(self) -> float:
        """The time of the next alarm timer, such as the end of a snooze."""
        return min(self._timers.next_at, self._grouping.next_due_at)

    @property
    def next_due_at(self) -> float:
        return min(self.next_timer_at, self.sender.next_due_at, self._window_changes.next_at)

    def adopt(self, alarms: Iterable[Alarm]) -> None:
        """Add open alarms with their paging histories. They keep their groups, whose other alarms may be missing."""
        for alarm in alarms:
            self._adopted.add(alarm.id)
            self.updated_ids[alarm.id] = None
            self.worker.store(alarm)
            self._set_timer(alarm)
            self._window_changes.put(alarm.id, self.now)
        self.advance(self.now)
        for alarm in self.worker.list_open():
            # A rule with a notifier reports only changes, so it gets the opening of the alarm again.
            event = internal_event(Wake, names_of(alarm), self.now)
            event.event_id = alarm.id
            step = Step(TRANSITION_STEP_TYPES["state", True], self.now, SYSTEM, alarm.output, alarm.state, alarm.id)
            opening = snapshot_alert(alarm) | {"kind": OPENED, "steps": [to_builtins(step)]}
            is_muted = alarm.maintenance or alarm.pending_until or alarm.muted
            self.sender.note_update(AlarmUpdate(event, alarm, None if is_muted else opening), self.now)

    def advance(self, now: float) -> None:
        """Move the clock, and apply the timers and the maintenance windows that are due."""
        self.now = now
        for alarm_id in self._timers.take_due(now):
            alarm = self.worker.alarms[alarm_id]
            for event in wake_events(alarm, self._configuration.lifecycle, now):
                event.entity_id = alarm.entity_id
                self.apply(event)
        for alarm in [self.worker.alarms[alarm_id] for alarm_id in self._window_changes.take_due(now)]:
            self._watch_windows(alarm)
            event = internal_event(Wake, names_of(alarm), now)
            event.entity_id = alarm.entity_id
            self.apply(event)

    def receive(self, event: Event) -> None:
        """Process an event from a source."""
        self._grouping.note_event(event)
        for update in self.worker.receive(event, self.now):
            self._note_update(update)

    def receive_logged(self, event: Event) -> None:
        """Process an event from the history of a site."""
        self._grouping.note_event(event)
        if update := self.worker.receive_logged(event, self.now):
            self._note_update(update)

    def apply(self, event: Event) -> bool:
        """Process an event that has been filtered already, or needs no filter. Return whether it changed an alarm."""
        update = self.worker.apply(event, self.now)
        if update is not None:
            self._note_update(update)
        return update is not None

    def settle(self) -> list[SentMessage]:
        """Group the alarms, and return the messages that are sent at this moment."""
        has_changed = True
        while has_changed:
            has_changed = False
            for event in self._grouping.list_regroups(self.now):
                has_changed |= self.apply(event)
        return list(self.sender.send_due(self.now))

    def forget_finished(self) -> list[SentMessage]:
        """Free the alarms that need no further message, and return any that are sent. Call it after ``settle``."""
        if self.now < self._resolved.next_at:
            return []
        alarm_ids = self._resolved.take_due(self.now)
        messages = self.sender.finish(alarm_ids, self.now)
        for alarm_id in alarm_ids:
            if self.sender.is_tracking(alarm_id):
                self._resolved.put(alarm_id, self.now + _RESOLVED_KEPT)
            else:
                self.worker.forget(alarm_id)
        return messages

    def _note_update(self, update: AlarmUpdate) -> None:
        alarm = update.alarm
        self._set_timer(alarm)
        self.updated_ids[alarm.id] = None
        if update.published is not None:
            self._watch_windows(alarm)
        if not alarm.open:
            self._resolved.put(alarm.id, self.now + _RESOLVED_KEPT)
        if alarm.id not in self._adopted:
            self._grouping.note_update(update)
        self.sender.note_update(update, self.now)

    def _set_timer(self, alarm: Alarm) -> None:
        self._timers.put(alarm.id, None if alarm.wake_at is None else max(alarm.wake_at, self.now))

    def _watch_windows(self, alarm: Alarm) -> None:
        self._window_changes.put(alarm.id, None)
        windows = self._configuration.timing.windows
        if not windows.rules or not alarm.open:
            return
        fields = structs.asdict(alarm)
        subjects = [subject for alert in alarm.alerts for subject in window_subjects(fields, alert)]
        periods = (window.schedule.next(self.now) for window in windows.matching_any(subjects or [fields]))
        if changes := [period.start if period.start > self.now else period.stop for period in periods if period]:
            self._window_changes.put(alarm.id, min(changes))
