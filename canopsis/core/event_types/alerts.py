"""Several alerts on one entity: the worst firing alert sets the state, which is OK when none fires."""

from __future__ import annotations

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm, Alert
from canopsis.core.alarms.change import Change, Draft, LifecycleRules, truncate_message
from canopsis.core.alarms.labels import combined_labels
from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.event import Event
from canopsis.core.status import WEIGHTS

MAX_ALERTS = 100
"""Maximum number of firing alerts tracked per entity. Beyond that, the oldest are dropped."""


NEW_ALERT = "newalert"
"""The type of the history step for an alert that begins to fire beside others, while the alarm is in a group."""


class AlertsEnd(Event, tag="alertsend"):
    """Internal event of the alarm engine: alerts expired because their source did not resend them."""


def update_firing_alerts(alarm: Alarm | None, received: Alert) -> list[Alert]:
    """Return the alarm's firing alerts after applying a newly received alert.

    Stored alerts without a fingerprint are dropped. They come from an older release and may be duplicates.
    """
    known = [] if alarm is None else alarm.alerts
    found = {each.fingerprint: each for each in known if each.fingerprint}
    found[received.fingerprint] = structs.replace(received, output=truncate_message(received.output))
    return [each for each in found.values() if each.state][-MAX_ALERTS:]


def is_new_alert(alarm: Alarm, fingerprint: str) -> bool:
    """Return whether an alarm is already failing and this fingerprint is not among its firing alerts yet."""
    firing = {each.fingerprint for each in alarm.alerts}
    # An older release stored alerts without their fingerprints, so it is unknown which of them fire.
    return bool(alarm.state and fingerprint) and firing.isdisjoint(("", fingerprint))


def worst(alerts: list[Alert]) -> Alert | None:
    """Return the alert with the worst state. In a tie the newest wins, because operators have not seen it yet."""
    return max(reversed(alerts), key=lambda each: WEIGHTS[each.state], default=None)


def _next_expiry(alarm: Alarm, _rules: LifecycleRules) -> float | None:
    return min((each.ends for each in alarm.alerts if each.ends is not None), default=None)


def _end(event: AlertsEnd, alarm: Alarm, _rules: LifecycleRules, now: float) -> Change | None:
    at = min(event.timestamp, now)
    left = [each for each in alarm.alerts if each.ends is None or each.ends > at]
    if len(left) == len(alarm.alerts):
        return None
    found = worst(left)
    text = "the alert expired: its source did not send it again" if found is None else found.output
    draft = Draft(structs.replace(event, output=text), alarm, now)
    draft.set(alert_labels=combined_labels(left, alarm.alert_labels))
    state = 0 if found is None else found.state
    if alarm.silence is not None:
        # The alerts expired because the source is silent, which is not a recovery.
        draft.set(alerts=left, silence=structs.replace(alarm.silence, state=state, output=text))
    else:
        draft.set(alerts=left, output=text)
        draft.settle(state)
    return draft.change()


_SUMMARY = "Alerts expired because their source did not send them again."

DECLARED = (EventType(AlertsEnd, _SUMMARY, from_sources=False, act=_end, due=_next_expiry),)
