"""The ``check`` event, which reports the state of an entity. A non-OK state opens an alarm."""

from collections.abc import Sequence
from typing import NamedTuple

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm, Alert, AlertReporter, EndedAlert
from canopsis.core.alarms.alert_annotations import sent_annotations
from canopsis.core.alarms.alert_overflow import may_drop_tags
from canopsis.core.alarms.alert_updates import (
    NEW_ALERT,
    AlertUpdate,
    apply_report,
    find_stored_alert,
    record_ended_alerts,
    reported_alerts,
    store_alerts,
)
from canopsis.core.alarms.alerts import combined_teams, firing_alerts, source_tags, worst
from canopsis.core.alarms.change import (
    Change,
    Draft,
    LifecycleRules,
    has_future_timestamps,
    open_new_alarm,
    speaker,
    truncate_message,
)
from canopsis.core.alarms.labels import combined_labels, sent_labels
from canopsis.core.alarms.marks import keeps_manual_state
from canopsis.core.alarms.reporters import Report, has_already_ended, reporters_of
from canopsis.core.alarms.service_report import SERVICE_SOURCE, read_service_report
from canopsis.core.alarms.silent_sources import list_recovered
from canopsis.core.event_types.alerts import FINGERPRINT
from canopsis.core.event_types.declaration import EventType, Field
from canopsis.core.events import fields
from canopsis.core.events.event import Event
from canopsis.core.events.slow_clocks import source_time
from canopsis.core.status import WEIGHTS

ASSUMED_END = "alert_end_is_assumed"
"""The key in ``extra`` by which a converter says that it chose ``alert_ends`` itself, and the source did not."""

_RELAYED_BY, ENDED_AT = "external_url", "ends_at"
"""The keys in ``extra`` with the URL of the Alertmanager that delivered a check, and with the end of its alert."""

_MAX_URL = 200


class Check(Event, tag="check"):
    """Reports the state of an entity: 0 OK, 1 warning, 2 critical, 3 unknown.

    Attributes:
        state_type: 0 for a soft (unconfirmed) state, 1 for a hard one.
        alert_fingerprint: Distinguishes several alerts on one entity.
        alert_ends: When the alert expires unless it is resent.
        alert_starts: When this occurrence of the alert began, according to its source.
        alert_group: The key of the group of similar alerts that its source has put it in.
        alert_new: Whether it is a new failure even if the alert already fires, such as another failed run of a job.
        dated_on_receipt: Set by the API if the source gave an id but no time. Each retry then gets a later time.
        late: Set by the alarm engine if the check is older than the newest check of its alert.
    """

    state: int = 0
    state_type: int = 1
    alert_fingerprint: str = ""
    alert_ends: float | None = None
    late: bool = False
    alert_starts: float | None = None
    alert_priority: str = ""
    alert_team: str = ""
    alert_url: str = ""
    alert_new: bool = False
    dated_on_receipt: bool = False
    alert_group: str = ""


def _reports_alert(event: Check) -> bool:
    """Whether a check has fields that only an entry in ``Alarm.alerts`` can hold."""
    return bool(
        event.alert_fingerprint
        or event.alert_starts
        or event.alert_priority
        or event.alert_team
        or event.alert_url
        or event.alert_group
        or event.alert_new
    )


def is_same(event: Check, alarm: Alarm) -> bool:
    """Return whether a check changes nothing but the time of the alarm's last event."""
    if alarm.silence is not None:
        return False
    if event.connector_name == SERVICE_SOURCE and read_service_report(event) != alarm.business_service:
        return False
    if alarm.alerts or _reports_alert(event):
        # A repeat changes the time at which its alert was last seen.
        return not event.state and _apply_to_alerts(event, alarm, event.timestamp).alerts == reported_alerts(alarm)
    has_same_state = event.state == alarm.state if alarm.state_lock is None else keeps_manual_state(alarm, event.state)
    return (
        has_same_state
        and event.output == alarm.output
        and event.long_output == alarm.long_output
        and not (event.tags and event.state and event.tags != source_tags(alarm))
    )


def _build_report(event: Check, at: float) -> Report:
    ends = event.alert_ends
    if not event.state and isinstance(ended_at := event.extra.get(ENDED_AT), int | float):
        ends = ended_at
    alert = Alert(
        event.alert_fingerprint,
        event.state,
        truncate_message(event.output),
        ends=ends if event.alert_fingerprint else None,
        labels=sent_labels(event.extra),
        annotations=sent_annotations(event.extra),
        connector=event.connector,
        connector_name=event.connector_name,
        tags=tuple(event.tags),
        priority=event.alert_priority,
        team=event.alert_team,
        url=event.alert_url,
        started=event.alert_starts or at,
        since=at,
        state_since=at,
        last_seen=at,
    )
    start = event.alert_starts or 0.0
    if start and event.sent_timestamp is not None:
        # The correction for a slow clock differs from check to check.
        start -= max(0.0, event.timestamp - source_time(event))
    relayed_by = str(event.extra.get(_RELAYED_BY, ""))[:_MAX_URL]
    return Report(alert, start, event.alert_new, ASSUMED_END in event.extra, relayed_by)


def _apply_to_alerts(event: Check, alarm: Alarm | None, at: float) -> AlertUpdate:
    return apply_report(alarm, _build_report(event, at))


def is_overtaken(event: Check, alarm: Alarm | None, earlier: Sequence[EndedAlert], now: float) -> bool:
    """Whether a failure arrives after its own recovery. ``earlier`` are the recoveries of the entity's last alarm."""
    ended = [*earlier, *((alarm and alarm.ended_alerts) or ())]
    if not ended or not event.state or event.alert_new:
        return False
    report = _build_report(event, min(event.timestamp, now))
    if not has_already_ended(report, ended):
        return False
    known, sender = find_stored_alert(alarm.alerts, report) if alarm else None, report.reporter
    still_reporting = [(other.source, other.replica, other.started) for other in reporters_of(known)] if known else []
    return (sender.source, sender.replica, sender.started) not in still_reporting


def find_reported_alert(event: Check, alarm: Alarm) -> Alert | None:
    """Find the alert that a redelivered check is about, so that it can be published again.

    For a failing check, return the alert as it is stored now, or None if it is no longer firing.
    For an OK check, return the alert with state 0, or None if it is firing again.
    Return None for a plain check on an alarm that has no alerts.
    """
    report = _build_report(event, event.timestamp)
    firing = find_stored_alert(firing_alerts(alarm), report)
    if event.state:
        return firing if alarm.alerts else None
    return report.alert if event.alert_fingerprint and firing is None else None


def find_reporter(event: Check, alarm: Alarm, now: float) -> tuple[Alert, AlertReporter] | None:
    """Return the stored alert that a check reports, and the check's reporter. None if it is unknown or merged."""
    report = _build_report(event, min(event.timestamp, now))
    alert = find_stored_alert(alarm.alerts, report)
    return None if alert is None or alert.overflow is not None else (alert, report.reporter)


class EntryChange(NamedTuple):
    """A check that adds its alert to an entry of merged alerts, or takes it out, and changes no other alert.

    Attributes:
        alerts: All alerts of the alarm afterwards.
    """

    check: Check
    entry_id: str
    alerts: list[Alert]

    def is_like(self, other: EntryChange) -> bool:
        return (self.entry_id, self.check.state) == (other.entry_id, other.check.state)


def find_entry_change(event: Check, alarm: Alarm, earlier: Sequence[EndedAlert], now: float) -> EntryChange | None:
    """Return what a check does to an entry of merged alerts, unless it does anything else, or begins or ends it."""
    if not event.state_type or alarm.silence is not None or not any(alert.overflow for alert in alarm.alerts):
        return None
    before = reported_alerts(alarm)
    update = _apply_to_alerts(event, alarm, min(event.timestamp, now))
    if len(update.alerts) != len(before) or update.is_new != bool(event.state):
        return None
    changed = [(old, new) for old, new in zip(before, update.alerts, strict=True) if old is not new and old != new]
    if len(changed) != 1 or is_overtaken(event, alarm, earlier, now):
        return None
    [(old, new)] = changed
    # Rules must see each tag before its entry drops it.
    is_entry = new.overflow is not None and new.id == old.id and not may_drop_tags(new)
    return EntryChange(event, new.id, update.alerts) if is_entry else None


def is_current_failure(event: Check, alarm: Alarm) -> bool:
    """Return whether a check reports a failure, and applying it again would not change the alarm."""
    if not event.state:
        return False
    return _apply_to_alerts(event, alarm, event.timestamp).is_repeat if alarm.alerts else is_same(event, alarm)


def open_alarm(event: Check, now: float) -> Change | None:
    if not event.state:
        return None
    alerts = _apply_to_alerts(event, None, min(event.timestamp, now)).alerts if _reports_alert(event) else []
    return open_new_alarm(
        event,
        event.state,
        now,
        alerts=alerts,
        alert_labels=combined_labels(alerts, None),
        alert_group=event.alert_group or None,
        alert_teams=combined_teams(alerts, None),
        business_service=read_service_report(event),
    )


def _check(event: Check, alarm: Alarm, _rules: LifecycleRules, now: float) -> Change | None:
    at = min(event.timestamp, now)
    # Checks are ordered per alert, so this one may be older than the alarm's last event.
    last_event = alarm.last_event if at < alarm.last_event <= now else at
    if is_same(event, alarm) and not has_future_timestamps(alarm, now):
        return _seen(last_event, alarm)
    has_alerts = alarm.alerts or alarm.recovered_snoozes or _reports_alert(event)
    update = _apply_to_alerts(event, alarm, at) if has_alerts else None
    shown = event if update is None else _with_text_of_worst(event, alarm, update.alerts)
    group = _choose_group(event, alarm)
    if update is not None and update.is_repeat and group == alarm.alert_group and _shows_the_same(shown, alarm, now):
        seen = structs.replace(_seen(last_event, alarm).alarm, alerts=update.alerts)
        return Change("changed", seen, (), _SEEN | {"alerts"}, repeats_alert=True)

    draft = Draft(shown, alarm, now)
    draft.set(
        output=shown.output,
        long_output=shown.long_output,
        silence=None,
        alert_group=group,
        last_event=last_event,
        events_count=alarm.events_count + 1,
    )
    if event.connector_name == SERVICE_SOURCE:
        draft.set(business_service=read_service_report(event))
    draft.put_right()
    if update is not None:
        _store_update(draft, event, update)
        return draft.change()

    if event.state and (event.tags or alarm.alert_labels or not alarm.state) and event.tags != source_tags(alarm):
        # The entity's tags are added again with its other facts.
        draft.set(tags=event.tags, entity_tags=[])
    if event.state and alarm.alert_labels:
        draft.set(alert_labels=None)
    if alarm.snooze is not None and event.state and "" not in (alarm.snoozed_alerts or [""]):
        draft.settle(event.state, new_alert=truncate_message(event.output))
    else:
        draft.settle(event.state)
    return draft.change()


def _choose_group(event: Check, alarm: Alarm) -> str | None:
    """Return the alarm's ``alert_group`` after a check.

    Alertmanager sends an alert once for each route that matches. The first group stays unless a worse alert brings
    another, so that the alarm does not move back and forth.
    """
    if not event.state:
        return alarm.alert_group
    if not alarm.state:
        return event.alert_group or None
    is_worse = WEIGHTS[event.state] > WEIGHTS[alarm.state]
    return event.alert_group if event.alert_group and (is_worse or not alarm.alert_group) else alarm.alert_group


def _shows_the_same(shown: Check, alarm: Alarm, now: float) -> bool:
    has_same_text = (shown.output, shown.long_output) == (alarm.output, alarm.long_output)
    return has_same_text and bool(alarm.alerts) and alarm.silence is None and not has_future_timestamps(alarm, now)


def _with_text_of_worst(event: Check, alarm: Alarm, alerts: list[Alert]) -> Check:
    shown = worst(alerts)
    if shown is None or (event.state == shown.state and truncate_message(event.output) == shown.output):
        return event
    if shown.output in (alarm.output, truncate_message(alarm.output)):
        return structs.replace(event, output=alarm.output, long_output=alarm.long_output)
    return structs.replace(event, output=shown.output, long_output="")


def _store_update(draft: Draft, event: Check, update: AlertUpdate) -> None:
    text = truncate_message(event.output)
    if update.is_new:
        reason = f"A new alert fired: {text}"
    elif update.is_worse:
        reason = f"An alert got worse: {text}"
    else:
        reason = f"The alert fired again: {text}"
    if update.is_new or update.is_worse:
        draft.set(state_lock=None)
    if update.ended is not None:
        draft.set(ended_alerts=update.ended)
    record_ended_alerts(draft, update.alerts)
    ends_at = None if event.state else event.extra.get(ENDED_AT)
    ended_at = ends_at if isinstance(ends_at, int | float) and ends_at > 0 else draft.t
    draft.set(recovered_alerts=list_recovered(draft.alarm, update.alerts, ended_at=ended_at))
    store_alerts(draft, update.alerts, reason=reason)
    if update.is_new and draft.alarm.state:
        draft.step(NEW_ALERT, speaker(event), event.state, text)


def _seen(at: float, alarm: Alarm) -> Change:
    seen = structs.replace(alarm, last_event=at, events_count=alarm.events_count + 1)
    return Change("seen", seen, (), _SEEN)


_SEEN = frozenset({"last_event", "events_count"})


STATE = Field(
    fields.state,
    {
        "enum": [0, 1, 2, 3],
        "description": "0 OK, 1 warning, 2 critical, 3 unknown. For check and changestate events.",
    },
    "0 OK, 1 warning, 2 critical, 3 unknown",
)
_STATE_TYPE = Field(
    fields.state_type, {"enum": [0, 1], "default": 1, "description": "0 soft, 1 hard."}, "0 soft, 1 hard"
)
_ENDS = Field(
    fields.alert_ends,
    {"type": "number", "description": "The alert expires at this time unless it is resent; seconds since the epoch."},
    "time at which the alert expires unless it is resent",
)

_ALERT_FIELDS = {
    "alert_fingerprint": FINGERPRINT,
    "alert_ends": _ENDS,
    "alert_starts": Field(
        fields.time_check("alert_starts"),
        {"type": "number", "description": "When this occurrence of the alert began; seconds since the epoch."},
        "time at which the alert began",
    ),
    "alert_priority": Field(
        fields.label_check("alert_priority"),
        {"type": "string", "description": "The alert's priority, such as P1. Rules match it as priority."},
        "priority of the alert, such as P1",
    ),
    "alert_team": Field(
        fields.label_check("alert_team"),
        {"type": "string", "description": "A team that is responsible for the alert, besides that of its entity."},
        "team that is responsible for the alert",
    ),
    "alert_url": Field(
        fields.alert_url,
        {"type": "string", "description": "The alert's page in its source."},
        "link to the alert in its source",
    ),
    "alert_group": Field(
        fields.label_check("alert_group"),
        {"type": "string", "description": "The key of the alert's group in its source. Grouping rules can keep it."},
        "key of the alert's group in its source",
    ),
    "alert_new": Field(
        fields.flag_check("alert_new"),
        {"type": "boolean", "default": False, "description": "A new failure, even if the alert already fires."},
        "count it as a new failure, even if the alert already fires",
    ),
}

DECLARED = (
    EventType(
        Check,
        "The state of an entity.",
        {"state": STATE, "state_type": _STATE_TYPE, **_ALERT_FIELDS},
        required=("state",),
        act=_check,
        opens=open_alarm,
    ),
)
