"""Wake: the alarm engine looks at an alarm again, because a timer fired or its circumstances changed."""

from __future__ import annotations

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.change import Change, LifecycleRules
from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.event import Event


class Wake(Event, tag="wake"):
    """The engines' own. It changes nothing itself: ``circumstances.py`` does what is due, and the timer is reset."""


def _wake(_event: Wake, alarm: Alarm, _rules: LifecycleRules, _now: float) -> Change:
    return Change("changed", alarm, (), frozenset())


def _due(alarm: Alarm, _rules: LifecycleRules) -> float | None:
    due = alarm.pending_until
    for mark in (alarm.maintenance, alarm.unstable):
        if mark is not None and mark.until is not None and (due is None or mark.until < due):
            due = mark.until
    return due


_SUMMARY = "An alarm is looked at again: a mark ends, a window begins, or its entity has changed."

DECLARED = (EventType(Wake, _SUMMARY, from_sources=False, kept=False, act=_wake, due=_due),)
