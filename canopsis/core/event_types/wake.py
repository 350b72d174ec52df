"""The ``wake`` event, which makes the alarm engine re-evaluate an alarm after a timer or a context change."""

from __future__ import annotations

from canopsis.core.alarms.alarm import SYSTEM, Alarm
from canopsis.core.alarms.change import Change, Draft, LifecycleRules
from canopsis.core.alarms.marks import ACK_EXPIRED
from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.event import Event


class Wake(Event, tag="wake"):
    """Internal event that re-evaluates an alarm's maintenance, delays and timers, and ends an expired ack."""


def _wake(event: Wake, alarm: Alarm, _rules: LifecycleRules, now: float) -> Change:
    if alarm.ack is not None and alarm.ack_expires is not None and alarm.ack_expires <= now:
        draft = Draft(event, alarm, now)
        draft.unmark("ack", SYSTEM, ACK_EXPIRED)
        return draft.change()
    return Change("changed", alarm, (), frozenset())


def _next_timer(alarm: Alarm, _rules: LifecycleRules) -> float | None:
    due = alarm.pending_until
    if alarm.ack is not None and alarm.ack_expires is not None and (due is None or alarm.ack_expires < due):
        due = alarm.ack_expires
    for mark in (alarm.maintenance, alarm.unstable):
        if mark is not None and mark.until is not None and (due is None or mark.until < due):
            due = mark.until
    return due


_SUMMARY = "An alarm is re-evaluated because a timer fired, a maintenance window began or its entity changed."

DECLARED = (EventType(Wake, _SUMMARY, from_sources=False, kept=False, act=_wake, due=_next_timer),)
