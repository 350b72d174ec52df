"""The ``wake`` event, which makes the alarm engine re-evaluate an alarm after a timer or a context change."""

from collections.abc import Iterator
from math import inf

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm, AlertMark
from canopsis.core.alarms.alert_updates import expire_mark
from canopsis.core.alarms.alerts import firing_alerts
from canopsis.core.alarms.change import Change, Draft, LifecycleRules
from canopsis.core.alarms.kept_acks import end_kept_acks
from canopsis.core.alarms.marks import ACK_EXPIRED
from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.event import Event


class Wake(Event, tag="wake"):
    """Internal event that re-evaluates an alarm's maintenance, delays and timers, and ends an expired ack."""


def _wake(event: Wake, alarm: Alarm, rules: LifecycleRules, now: float) -> Change:
    draft = Draft(event, alarm, now)
    if alarm.ack is not None and alarm.ack_expires is not None and alarm.ack_expires <= now:
        expire_mark(draft, "ack", ACK_EXPIRED)
    if alarm.kept_acks:
        end_kept_acks(draft)
    if alarm.alerts:
        alerts = []
        for alert in firing_alerts(draft.current()):
            marks = tuple(mark for mark in alert.marks if now < _end_of(mark, rules))
            alerts.append(structs.replace(alert, marks=marks))
        draft.set(alerts=alerts)
    return draft.change()


def _end_of(mark: AlertMark, rules: LifecycleRules) -> float:
    return mark.t + rules.cancel_resolve_delay if mark.kind == "cancel" else mark.until or inf


def _alert_timers(alarm: Alarm, rules: LifecycleRules) -> Iterator[float]:
    for alert in alarm.alerts:
        yield alert.pending_until or inf
        if alert.maintenance is not None:
            yield alert.maintenance.until or inf
        # A mute of the whole alarm already has a timer, so only those of single alerts need one.
        yield from (_end_of(mark, rules) for mark in alert.marks if getattr(alarm, mark.kind) is None)


def _next_timer(alarm: Alarm, rules: LifecycleRules) -> float | None:
    due = alarm.pending_until
    if alarm.alerts and (first := min(_alert_timers(alarm, rules))) < (due or inf):
        due = first
    if alarm.ack is not None and alarm.ack_expires is not None and (due is None or alarm.ack_expires < due):
        due = alarm.ack_expires
    for kept in alarm.kept_acks or ():
        due = min(due or inf, kept.ends_at)
    for mark in (alarm.maintenance, alarm.unstable):
        if mark is not None and mark.until is not None and (due is None or mark.until < due):
            due = mark.until
    return due


_SUMMARY = "An alarm is re-evaluated because a timer fired, a maintenance window began or its entity changed."

DECLARED = (EventType(Wake, _SUMMARY, from_sources=False, kept=False, act=_wake, due=_next_timer),)
