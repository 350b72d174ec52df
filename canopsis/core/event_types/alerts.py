"""The ``alertsend`` event, which ends the alerts that have expired, and what the actions on one alert share."""

import msgspec
from msgspec import structs

from canopsis.core.alarms.alarm import Alarm, Alert, AlertMark, MutingMark
from canopsis.core.alarms.alert_updates import record_ended_alerts, show_worst_alert, store_alerts
from canopsis.core.alarms.alerts import combined_teams, firing_alerts, worst
from canopsis.core.alarms.change import Change, Draft, LifecycleRules, open_new_alarm, speaker
from canopsis.core.alarms.labels import combined_labels
from canopsis.core.alarms.silent_sources import SilentSource, has_only_expired, list_recovered, renew
from canopsis.core.alarms.steps import ALERT_MARK_STEPS
from canopsis.core.event_types.declaration import EventType, Field
from canopsis.core.events import fields
from canopsis.core.events.event import Action, Event

_EXPIRED = "the alert expired: its source did not send it again"

OWN_ALERT_ONLY = "own_alert_only"
"""The key in ``extra`` that limits an action to the alerts of its own source. The API sets it for tools."""

SILENT_SOURCES, TAKEN_BACK = "silent_sources", "taken_back"
"""The keys in the ``extra`` of ``alertsend``: the sources whose alerts must not expire, and an alert to fire again."""

FINGERPRINT = Field(
    fields.label_check("alert_fingerprint"),
    {"type": "string", "description": "Identifies one of several alerts on an entity; the worst sets the state."},
    "id of one of several alerts on an entity",
)

WITHOUT_KEY = "(no key)"
"""In an action, this names the checks without a key among an alarm's other alerts."""


class AlertsEnd(Event, tag="alertsend"):
    """Internal event of the alarm engine: alerts expired because their source did not resend them."""


class AlertAction(Action):
    """Base class of the actions that apply to only one alert if ``alert_fingerprint`` is set."""

    alert_fingerprint: str = ""


def find_target(event: AlertAction, alerts: list[Alert]) -> Alert | None:
    """Return the alert that an action names. If two sources use its key, the name must be ``CONNECTOR/KEY``."""
    key = "" if event.alert_fingerprint == WITHOUT_KEY else event.alert_fingerprint
    alerts = [alert for alert in alerts if _may_act_on(event, alert)]
    exact = [alert for alert in alerts if alert.id in (key, f"{event.connector}/{key}")]
    named = exact or [alert for alert in alerts if alert.fingerprint == key]
    return named[0] if len(named) == 1 else None


def leaves_other_alerts(event: AlertAction, alarm: Alarm) -> bool:
    """Whether an action names an alert that is not the alarm's only one, or may not act on all of the alarm."""
    if _mutes_lack_of_events(event, alarm):
        return True
    if event.alert_fingerprint:
        return len(alarm.alerts) != 1 or not find_target(event, firing_alerts(alarm))
    if not event.extra.get(OWN_ALERT_ONLY):
        return False
    # A tool may act only on its source's alerts, so it may not act on an alarm that has no firing alert.
    alerts = firing_alerts(alarm)
    return not alerts or not all(_may_act_on(event, alert) for alert in alerts)


def _mutes_lack_of_events(event: AlertAction, alarm: Alarm) -> bool:
    """A lack of events is no alert of a source, although its alarm has the source's name."""
    return alarm.silence is not None and bool(event.extra.get(OWN_ALERT_ONLY))


def _may_act_on(event: AlertAction, alert: Alert) -> bool:
    is_own = (alert.connector, alert.connector_name) == (event.connector, event.connector_name)
    return is_own or not event.extra.get(OWN_ALERT_ONLY)


def mark_alert(
    event: AlertAction, alarm: Alarm, now: float, *, kind: MutingMark, duration: float, keep_if_worse: bool
) -> Change | None:
    """Acknowledge or snooze the one alert that an action names. A ``duration`` of 0 has no end."""
    alerts = firing_alerts(alarm)
    target = find_target(event, alerts)
    if target is None or target.find_mark(kind) or _mutes_lack_of_events(event, alarm):
        return None
    draft = Draft(event, alarm, now)
    mark = AlertMark(
        kind=kind,
        author=speaker(event),
        message=event.output,
        t=draft.t,
        state=target.state,
        priority=target.priority,
        until=draft.t + duration if duration else None,
        keep_if_worse=keep_if_worse,
    )
    # Pagers stop ringing on the step "ack", so only the mark of the last alert may add that.
    message = f"{target.output} ({event.output})" if event.output else target.output
    draft.step(ALERT_MARK_STEPS[kind], mark.author, alarm.state, message)
    store_alerts(draft, [alert.with_mark(mark) if alert is target else alert for alert in alerts])
    return draft.change()


def _next_expiry(alarm: Alarm, _rules: LifecycleRules) -> float | None:
    if not alarm.alerts:
        return None
    return min((alert.ends for alert in alarm.alerts if alert.ends is not None), default=None)


def _end(event: AlertsEnd, alarm: Alarm, _rules: LifecycleRules, now: float) -> Change | None:
    at, alerts = min(event.timestamp, now), firing_alerts(alarm)
    if (taken_back := _read_taken_back(event, at)) is not None:
        left = alerts if any(alert.id == taken_back.id for alert in alerts) else [*alerts, taken_back]
    else:
        silent = msgspec.convert(event.extra.get(SILENT_SOURCES, ()), list[SilentSource])
        kept = (alert for alert in alerts if not _has_expired(alert, at) or has_only_expired(alert, silent))
        left = [renew(alert, at) if _has_expired(alert, at) else alert for alert in kept]
    if left == alerts:
        return None
    shown = worst(left)
    if taken_back is not None and taken_back.find_mark("ack") and not alarm.state:
        # A return after OK ends the alarm's acknowledgement. Without that, the alert's own gives it a new one.
        alarm = structs.replace(alarm, ack=None)
    draft = Draft(structs.replace(event, output=_EXPIRED if shown is None else shown.output), alarm, now)
    show_worst_alert(draft, left, ended_text=_EXPIRED)
    record_ended_alerts(draft, left)
    draft.set(recovered_alerts=list_recovered(alarm, left, ended_at=at))
    store_alerts(draft, left)
    if not left:
        draft.set(expired_at=at)
    return draft.change()


def _has_expired(alert: Alert, at: float) -> bool:
    return alert.ends is not None and alert.ends <= at


def _read_taken_back(event: AlertsEnd, at: float) -> Alert | None:
    return renew(msgspec.convert(event.extra[TAKEN_BACK], Alert), at) if TAKEN_BACK in event.extra else None


def _reopen(event: AlertsEnd, now: float) -> Change | None:
    """Open an alarm for an alert that was resolved before its source was known to be silent."""
    alert = _read_taken_back(event, min(event.timestamp, now))
    if alert is None:
        return None
    event = structs.replace(event, output=alert.output, tags=list(alert.tags))
    labels, teams = combined_labels([alert], None), combined_teams([alert], None)
    change = open_new_alarm(event, alert.state, now, alerts=[alert], alert_labels=labels, alert_teams=teams)
    draft = Draft.going_on(event, change, now)
    store_alerts(draft, [alert])
    return draft.change("opened")


_SUMMARY = "Alerts expired because their source did not send them again."

DECLARED = (EventType(AlertsEnd, _SUMMARY, from_sources=False, act=_end, opens=_reopen, due=_next_expiry),)
