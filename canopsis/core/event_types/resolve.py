"""Resolve: the alarm engine closes an alarm that has been OK or cancelled for long enough."""

from __future__ import annotations

from canopsis.core.alarms.alarm import SYSTEM, TEST, Alarm
from canopsis.core.alarms.change import Change, Draft, LifecycleRules
from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.event import Event


class Resolve(Event, tag="resolve"):
    """The alarm engine's own: the delay of an alarm that is back to OK, or cancelled, is over.

    ``at_once`` is set by the context engine: the entity is disabled or deleted, as ``output`` says.
    """

    at_once: bool = False


def resolve_due(alarm: Alarm, rules: LifecycleRules) -> float | None:
    """Return when an open alarm is to be resolved: OK, or cancelled, for long enough."""
    delay = rules.resolve_delay if alarm.resolve_delay is None else alarm.resolve_delay
    is_over = alarm.state == 0 and alarm.unstable is None
    ends = [alarm.updated + (0.0 if TEST in alarm.tags else delay)] if is_over else []
    if alarm.cancel is not None:
        ends.append(alarm.cancel.t + rules.cancel_resolve_delay)
    return min(ends, default=None)


def _resolve(event: Resolve, alarm: Alarm, rules: LifecycleRules, now: float) -> Change | None:
    due = resolve_due(alarm, rules)
    if not event.at_once and (due is None or min(event.timestamp, now) < due):
        return None
    draft = Draft(event, alarm, now)
    draft.set(open=False, resolved=draft.t)
    draft.step("resolve", event.author or SYSTEM, alarm.state)
    return draft.change("resolved")


_SUMMARY = "An alarm is resolved because its delay has passed."

DECLARED = (EventType(Resolve, _SUMMARY, from_sources=False, act=_resolve, due=resolve_due),)
