"""Resolve: the alarm engine closes an alarm that has been OK or cancelled for long enough."""

from __future__ import annotations

from canopsis.core.alarms.alarm import SYSTEM, TEST_TAG, Alarm
from canopsis.core.alarms.change import Change, Draft, LifecycleRules
from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.event import Event


class Resolve(Event, tag="resolve"):
    """Internal event that resolves an alarm after it has been OK or cancelled for long enough.

    The context engine sets ``at_once`` to skip the delay when the entity is disabled or deleted.
    """

    at_once: bool = False


def resolve_due(alarm: Alarm, rules: LifecycleRules) -> float | None:
    """Return when an OK or cancelled alarm is due to be resolved, or None if it must stay open."""
    delay = rules.resolve_delay if alarm.resolve_delay is None else alarm.resolve_delay
    has_recovered = alarm.state == 0 and alarm.unstable is None
    ends = [alarm.updated + (0.0 if TEST_TAG in alarm.tags else delay)] if has_recovered else []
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
