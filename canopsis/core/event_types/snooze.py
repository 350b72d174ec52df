"""Snooze: an operator mutes an alarm, and a timer ends the snooze."""

from collections.abc import Mapping
from typing import Any

from msgspec import structs

from canopsis.core.alarms.alarm import SYSTEM, Alarm, Alert, SnoozeMark
from canopsis.core.alarms.alert_updates import expire_mark
from canopsis.core.alarms.alerts import firing_alerts
from canopsis.core.alarms.change import WITH_CAUSE, Change, Draft, LifecycleRules, remove_mark, speaker
from canopsis.core.event_types.alerts import FINGERPRINT, AlertAction, leaves_other_alerts, mark_alert
from canopsis.core.event_types.declaration import EventType, Field
from canopsis.core.events import fields
from canopsis.core.events.event import Action
from canopsis.core.status import STATES

DURATION = 300.0


class Snooze(AlertAction, tag="snooze"):
    """Mutes the entity's open alarm for ``duration`` seconds. A worse state ends that, unless ``keep_if_worse``."""

    duration: float = DURATION
    keep_if_worse: bool = False


class Unsnooze(Action, tag="unsnooze"):
    """Ends the snooze of an alarm, because it expired or an operator asked for it."""


def _snooze(event: Snooze, alarm: Alarm, _rules: LifecycleRules, now: float) -> Change | None:
    if alarm.snooze is not None:
        is_later = min(event.timestamp, now) > alarm.snooze.t
        if not is_later or leaves_other_alerts(event, alarm) or not _may_replace(alarm, event.extra):
            return None
    if leaves_other_alerts(event, alarm):
        return mark_alert(event, alarm, now, kind="snooze", duration=event.duration, keep_if_worse=event.keep_if_worse)
    draft = Draft(event, alarm, now)
    until = draft.t + event.duration
    draft.mark("snooze", SnoozeMark(speaker(event), event.output, draft.t, until))
    # This snooze replaces the earlier ones, including those of the alerts that have recovered.
    draft.set(snoozed_alerts=[alert.id for alert in firing_alerts(alarm)] or None, recovered_snoozes=None)
    if event.keep_if_worse and alarm.alerts:
        draft.set(alerts=[_keep_snooze_if_worse(alert) for alert in firing_alerts(draft.current())])
    if event.keep_if_worse:
        draft.set(mark_states=alarm.mark_states | {"snooze": STATES.index("critical")})
    draft.step("snooze", speaker(event), int(until))
    return draft.change()


def _may_replace(alarm: Alarm, given: Mapping[str, Any]) -> bool:
    """Return whether a snooze with these event fields takes the place of the alarm's present one."""
    if given.get("alert_fingerprint"):
        return False
    # A group's snooze ends when the alarm leaves the group, so it must not replace the alarm's own.
    return not given.get(WITH_CAUSE) or "snooze" in alarm.with_cause


def _keep_snooze_if_worse(alert: Alert) -> Alert:
    mark = alert.find_mark("snooze")
    return alert if mark is None else alert.with_mark(structs.replace(mark, keep_if_worse=True))


def _unsnooze(event: Unsnooze, alarm: Alarm, rules: LifecycleRules, now: float) -> Change | None:
    if event.author != SYSTEM:
        return remove_mark("snooze", event, alarm, rules, now)
    if alarm.snooze is None or min(event.timestamp, now) < alarm.snooze.until:
        return None
    draft = Draft(event, alarm, now)
    expire_mark(draft, "snooze")
    return draft.change()


def _unsnooze_due(alarm: Alarm, _rules: LifecycleRules) -> float | None:
    return alarm.snooze.until if alarm.snooze else None


def _why_not_snooze(alarm: Alarm) -> str:
    return f"{alarm.snooze.author} snoozed it already" if alarm.snooze else ""


def _not_snoozed(alarm: Alarm) -> str:
    return "" if alarm.has_mark("snooze") else "it is not snoozed"


_DURATION = Field(
    fields.duration,
    {"type": "number", "exclusiveMinimum": 0, "maximum": fields.MAX_DURATION, "default": DURATION}
    | {"description": "Snooze time in seconds."},
    f"length of a snooze in seconds ({DURATION:g})",
)

_KEEP_IF_WORSE = Field(
    fields.flag_check("keep_if_worse"),
    {"type": "boolean", "default": False, "description": "Keep the snooze even if the state gets worse."},
    "keep the snooze even if the state gets worse",
)

DECLARED = (
    EventType(
        Snooze,
        "Snooze an alarm for a while.",
        {"duration": _DURATION, "keep_if_worse": _KEEP_IF_WORSE, "alert_fingerprint": FINGERPRINT},
        act=_snooze,
        objection=_why_not_snooze,
        overrides=_may_replace,
    ),
    EventType(Unsnooze, "End the snooze of an alarm.", act=_unsnooze, objection=_not_snoozed, due=_unsnooze_due),
)
