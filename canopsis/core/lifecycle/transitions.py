"""Applies an event to an alarm. The ``event_types`` package defines the effect of each type.

A non-OK check opens an alarm. After an OK check the alarm stays open, with status "off", until it is resolved. Another
non-OK check in that time reactivates it. Late checks are ignored, and by default so are soft states. Operator actions
affect only open alarms.
"""

from math import inf

from msgspec import structs

from canopsis.core.alarms.alarm import SYSTEM, Alarm, Step
from canopsis.core.alarms.alerts import changed_alerts
from canopsis.core.alarms.change import Change, ChangeType, LifecycleRules, alarm_id, has_future_timestamps
from canopsis.core.alarms.late_checks import alert_key, is_late, newest_in_alarm
from canopsis.core.event_types import EVENT_TYPES
from canopsis.core.event_types.check import Check, find_reported_alert, is_overtaken, is_same
from canopsis.core.event_types.resolve import Resolve
from canopsis.core.events.event import Action, Event, event_type
from canopsis.core.lifecycle.circumstances import EMPTY_CONTEXT, AlarmContext, apply_context
from canopsis.core.lifecycle.failure_start import with_failure_start
from canopsis.core.lifecycle.repeats import MAX_UNWRITTEN
from canopsis.core.lifecycle.timers import next_wake

APPLIED = "applied"
"""Outcome of an action that changed its alarm."""

_ACTS = {declared.struct: declared.act for declared in EVENT_TYPES.values() if declared.act is not None}

_OPENS = {declared.struct: declared.opens for declared in EVENT_TYPES.values() if declared.opens is not None}

OPENING = frozenset(_OPENS)

ACTING = frozenset(_ACTS)


def apply(
    event: Event,
    alarm: Alarm | None,
    rules: LifecycleRules,
    now: float,
    newest: float | None = None,
    *,
    around: AlarmContext = EMPTY_CONTEXT,
) -> Change | None:
    """Return the change that an event makes to the open alarm of its entity, or None if it has no effect.

    ``newest`` is the timestamp of the newest check of the same alert. By default, it is taken from the alarm.
    """
    act = _ACTS.get(type(event))
    if act is None:
        return None
    earlier_steps = steps_of_event(event.event_id, alarm)
    if alarm is not None and earlier_steps:
        return build_repeat(event, alarm, earlier_steps)
    if type(event) is Check:
        if newest is None:
            newest = newest_in_alarm(alarm, alert_key(event.entity_id, event.connector, event.alert_fingerprint))
        if is_late(event.timestamp, newest, now) or is_soft(event, rules):
            return None
        if event.alert_starts and is_overtaken(event, alarm, around.ended_alerts, now):
            return None
    if isinstance(event, Action) and alarm is not None and event.alarm_id not in ("", alarm.id):
        return None
    if alarm is not None and alarm.open:
        change = act(event, alarm, rules, now)
        if change is None and event.author == SYSTEM:
            # The delay changed after the timer was set. Reschedule it, or the timer would fire forever.
            change = Change("changed", alarm, (), frozenset())
    else:
        opens, alarm = _OPENS.get(type(event)), None
        change = None if opens is None else opens(event, now)
    if change is None or change.kind == "seen":
        return change
    if change.repeats_alert:
        # Alertmanager resends whole groups. Matching each alert against the rules again would take quadratic time.
        # Move a timer that would fire before the next write. That costs less than handling its event.
        return _with_next_wake(change, rules, exactly=(change.alarm.wake_at or inf) < now + MAX_UNWRITTEN)
    if change.alarm.state and (alarm is None or not alarm.state):
        change = with_failure_start(change, alarm, around, now=now)
    change = _with_next_wake(apply_context(change, alarm, event, around, now), rules, exactly=event.author == SYSTEM)
    if change is None:
        return None
    if change.alarm.alerts or (alarm is not None and alarm.alerts):
        concerns_all = not change.fields.isdisjoint(_SHARED_BY_ALERTS)
        return structs.replace(change, alerts=changed_alerts(alarm, change.alarm, include_all=concerns_all) or None)
    return structs.replace(change, alerts=()) if alarm is not None and "tags" in change.fields else change


def build_repeat(event: Event, alarm: Alarm, steps: tuple[Step, ...]) -> Change:
    """Rebuild the change of a redelivered event, so that it can be published again. The alarm stays as it is.

    ``steps`` are the history entries that the event added when it was first applied.
    """
    alert = find_reported_alert(event, alarm) if type(event) is Check else None
    return Change("repeat", alarm, steps, frozenset(), alerts=None if alert is None else (alert,))


_SHARED_BY_ALERTS = frozenset({"state_lock", "silence", "team", "owner", "infos", "entity_tags", "assignee"})
"""The fields of an alarm whose change can make a rule match any of its alerts."""


def _with_next_wake(change: Change, rules: LifecycleRules, *, exactly: bool = False) -> Change | None:
    """Add the time of the alarm's next timer (``wake_at``) to a change. Return None if nothing changes at all.

    Unless ``exactly`` is set, an earlier stored time is kept: a timer that fires early is cheaper than frequent writes.
    """
    wake_at, scheduled = next_wake(change.alarm, rules), change.alarm.wake_at
    wakes_early_enough = scheduled is not None and (wake_at is None or scheduled <= wake_at)
    keep_schedule = change.alarm.open and not exactly and wakes_early_enough
    if wake_at != scheduled and not keep_schedule:
        timed = structs.replace(change.alarm, wake_at=wake_at)
        return structs.replace(change, alarm=timed, fields=change.fields | WAKE_AT)
    return change if change.steps or change.fields else None


WAKE_AT = frozenset({"wake_at"})
UNPUBLISHED_FIELDS = WAKE_AT | {
    "alerts",
    "alert_group",
    "alert_teams",
    "ended_alerts",
    "kept_acks",
    "recovered_alerts",
    "last_event",
    "events_count",
    "regrouped_at",
    "muted",
    "swings",
    "failure_clocks",
    "resolve_delay",
    "followers",
    "needs",
}
"""Bookkeeping fields of an alarm. A change to only these fields is not published."""


def is_published(change: Change) -> bool:
    """Return whether subscribers and notification rules get a message about a change."""
    return bool(change.steps or change.alerts) or not change.fields <= UNPUBLISHED_FIELDS


def outcome_of(event: Action, alarm: Alarm | None, change: Change | None) -> str:
    """Return the outcome of an operator's action on an alarm: ``applied``, or the reason why it had no effect."""
    if change is not None:
        return APPLIED
    if event.alarm_id and (alarm is None or alarm.id != event.alarm_id):
        return f"alarm {event.alarm_id} is not open any more"
    if alarm is None:
        return "the entity has no open alarm"
    objection = EVENT_TYPES[event_type(event)].objection
    return (objection(alarm) if objection is not None else "") or "the alarm says so already"


def steps_of_event(event_id: str, alarm: Alarm | None) -> tuple[Step, ...]:
    return tuple([step for step in alarm.steps if step.e == event_id]) if alarm is not None and event_id else ()


def is_soft(event: Check, rules: LifecycleRules) -> bool:
    """Return whether a check must be ignored because its state is soft, that is, not yet confirmed by its source."""
    return not event.state_type and not rules.soft_states


def can_skip_lifecycle(event: Event, alarm: Alarm | None, rules: LifecycleRules, now: float) -> bool:
    """Return whether an event needs no alarm processing, because it changes at most the ``last_event`` time.

    The result is False for a redelivered event that has changed the alarm before.
    """
    if type(event) is not Check:
        return alarm is None and type(event) is not Resolve and type(event) not in OPENING
    if is_soft(event, rules):
        return True
    if alarm is None:
        return event.state == 0
    return is_same(event, alarm) and not has_future_timestamps(alarm, now) and event.event_id not in alarm.written_by


def kind_of(steps: tuple[Step, ...], alarm: Alarm) -> ChangeType:
    """Return whether these new history entries mean that the alarm was ``opened``, ``resolved`` or just ``changed``."""
    if any(alarm_id(alarm.entity_id, step.e) == alarm.id for step in steps):
        return "opened"
    return "resolved" if any(step.type == "resolve" for step in steps) else "changed"
