"""Wake: the alarm engine resets a timer that fired when nothing was due."""

from __future__ import annotations

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.change import Change, LifecycleRules
from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.event import Event


class Wake(Event, tag="wake"):
    """The alarm engine's own: an alarm is given the time at which it is to be looked at next."""


def _wake(_event: Wake, alarm: Alarm, _rules: LifecycleRules, _now: float) -> Change:
    return Change("changed", alarm, (), frozenset())


_SUMMARY = "The timer of an alarm fired early and is reset."

DECLARED = (EventType(Wake, _SUMMARY, from_sources=False, kept=False, act=_wake),)
