"""Reads the alerts of an alarm, and presents each to rules as if it had the alarm to itself."""

import re
from collections.abc import Iterable, Mapping, Sequence
from itertools import chain
from typing import Any

import msgspec
from msgspec import structs

from canopsis.core.alarms.alarm import MUTING_MARKS, Alarm, Alert, AlertMark, MutingMark
from canopsis.core.events.fields import MAX_TAGS
from canopsis.core.status import WEIGHTS

Subject = Mapping[str, Any]
"""The fields that a rule's pattern is matched against."""

SUBJECT_FIELDS = frozenset(
    {"alerts", "state", "state_lock", "silence", "tags", "entity_tags", "team", "alert_labels"}
    | {"connector", "connector_name", "maintenance", "pending_until"}
)
"""The fields of a stored alarm that ``subjects_of`` needs, besides those that the patterns name."""

MAX_ALARM_TAGS = 4 * MAX_TAGS
MAX_ALERT_TEAMS = 200

_NUMBERED_PRIORITY = re.compile(r"(?:p|sev)?([0-5])")
_PRIORITY_NUMBERS = {"disaster": 0, "critical": 1, "high": 2, "error": 2, "average": 3, "medium": 3, "moderate": 3}
_PRIORITY_NUMBERS |= {"normal": 3, "warning": 4, "low": 4, "info": 5, "information": 5}


def rank_priority(priority: str) -> int:
    """Return how urgent a priority such as ``P1`` or ``high`` is. Higher is more urgent, and 0 is unknown."""
    word = priority.lower()
    numbered = _NUMBERED_PRIORITY.fullmatch(word)
    return 6 - (int(numbered[1]) if numbered else _PRIORITY_NUMBERS.get(word, 6))


def worst(alerts: Sequence[Alert]) -> Alert | None:
    """Return the alert with the worst state. In a tie the newest wins, because operators have not seen it yet."""
    return max(reversed(alerts), key=lambda alert: WEIGHTS[alert.state], default=None)


def combined_tags(alerts: Iterable[Alert]) -> list[str]:
    return list(dict.fromkeys(chain.from_iterable([alert.tags for alert in alerts])))[:MAX_ALARM_TAGS]


def combined_teams(alerts: Sequence[Alert], previous: list[str] | None) -> list[str] | None:
    """Add the teams of the firing alerts to those that an alarm has had before."""
    if not alerts:
        return previous
    teams = [*(previous or ()), *(alert.team for alert in alerts if alert.team)]
    return list(dict.fromkeys(teams))[:MAX_ALERT_TEAMS]


def source_tags(alarm: Alarm) -> list[str]:
    """Return the tags that came with an alarm's events, without those of its entity."""
    return [tag for tag in alarm.tags if tag not in alarm.entity_tags] if alarm.entity_tags else alarm.tags


def firing_alerts(alarm: Alarm) -> list[Alert]:
    """Return an alarm's alerts with all their fields and marks. Failing checks without a key are one alert."""
    alerts = list(alarm.alerts) or _alerts_without_key(alarm)
    for kind in MUTING_MARKS:
        if getattr(alarm, kind) is not None:
            alerts = [_with_mark_of_alarm(alert, kind, alarm) for alert in alerts]
    return alerts


def _alerts_without_key(alarm: Alarm) -> list[Alert]:
    state = alarm.state if alarm.state_lock is None else alarm.mark_states.get("state_lock", alarm.state)
    if not state:
        return []
    alert = Alert(
        "",
        state,
        alarm.output,
        connector=alarm.connector,
        connector_name=alarm.connector_name,
        tags=tuple(source_tags(alarm)),
        started=alarm.failed_at or alarm.created,
        state_since=alarm.updated,
        last_seen=alarm.last_event,
        maintenance=alarm.maintenance,
        pending_until=alarm.pending_until,
    )
    return [alert]


def _with_mark_of_alarm(alert: Alert, kind: MutingMark, alarm: Alarm) -> Alert:
    """Copy a mark from the alarm. Every change of an alert stores this copy, so it has the state that was seen."""
    mark, own = getattr(alarm, kind), alert.find_mark(kind)
    if own is not None and own.t >= mark.t:
        return alert
    is_shared = len(alarm.alerts) > 1
    seen = alert.state if is_shared else alarm.mark_states.get(kind, alert.state)
    if alarm.state_lock is not None and kind == "snooze":
        # A snooze also covers the alert's return after OK, but only up to the state that the alarm showed.
        seen = min(alarm.mark_states.get(kind, seen), alert.state, key=WEIGHTS.__getitem__)
    elif alarm.state_lock is not None:
        seen = max(seen, alert.state, key=WEIGHTS.__getitem__)  # A state set by hand can be milder than the alert's.
    copy = AlertMark(
        kind=kind,
        author=mark.author,
        message=mark.message,
        t=mark.t,
        state=seen,
        priority=alert.priority,
        until=alarm.ack_expires if kind == "ack" else getattr(mark, "until", None),
        keep_if_worse=kind == "ack" and alarm.ack_until_ok,
        is_shared=is_shared and (own is None or own.is_shared),
    )
    return alert.with_mark(copy)


def read_alerts(alarm: Mapping[str, Any]) -> list[Alert]:
    """Return the alerts that are listed in a stored or published alarm."""
    return msgspec.convert(alarm.get("alerts") or (), list[Alert])


def subjects_of(alarm: Mapping[str, Any]) -> list[Subject]:
    """Return what rules are matched against. A rule matches an alarm if it matches one of these."""
    if not alarm.get("alerts"):
        return [alarm]
    return [subject for alert in read_alerts(alarm) for _, subject in subjects_by_team(alarm, alert)]


def subjects_by_team(alarm: Mapping[str, Any], alert: Alert) -> list[tuple[str, Subject]]:
    """Return an alert's subjects for the team of its entity, under an empty name, and for its own team."""
    subjects = subjects_of_alert(alarm, alert)
    pairs: list[tuple[str, Subject]] = [("", subject) for subject in subjects]
    if alert.team and alert.team != alarm.get("team"):
        pairs += [(alert.team, subject | {"team": alert.team}) for subject in subjects]
    return pairs


def subjects_of_alert(alarm: Mapping[str, Any], alert: Alert) -> list[dict[str, Any]]:
    """Return the alarm with the fields of one alert.

    Merged alerts give two subjects: one with the tags that any of them has, and one with those that all have.
    """
    is_state_imposed = alert.state and (alarm.get("state_lock") or alarm.get("silence"))
    entity_tags = alarm.get("entity_tags", ())
    subject = {
        **alarm,
        "state": alarm["state"] if is_state_imposed else alert.state,
        "connector": alert.connector,
        "connector_name": alert.connector_name,
        "tags": [*alert.tags, *entity_tags],
        "alert_labels": list(alert.labels) or None,
        "priority": alert.priority or None,
        "maintenance": alert.maintenance and msgspec.to_builtins(alert.maintenance),
        "pending_until": alert.pending_until,
    }
    # The alarm has the complete texts of the alert that it shows.
    is_shortened = alert.output.endswith("…") and alarm.get("output", "").startswith(alert.output[:-1])
    if alert.output != alarm.get("output") and not is_shortened and not alarm.get("silence"):
        subject |= {"output": alert.output, "long_output": ""}
    for mark in alert.marks:
        subject[mark.kind] = alarm.get(mark.kind) or msgspec.to_builtins(mark)
        if mark.kind == "ack":
            subject["ack_expires"] = mark.until
    if alert.overflow is None:
        return [subject]
    common = {"tags": [*alert.overflow.common_tags, *entity_tags], "alert_labels": list(alert.overflow.common_labels)}
    return [subject, subject | common]


def is_repeat_of(old: Alert, new: Alert) -> bool:
    if old is new:
        return True
    # Annotations often quote the current value, which differs each time. Each replica sends a link to itself.
    renewed = structs.replace(
        old, ends=new.ends, last_seen=new.last_seen, reporters=new.reporters, annotations=new.annotations, url=new.url
    )
    return renewed == new


def changed_alerts(before: Alarm | None, after: Alarm, *, include_all: bool) -> tuple[Alert, ...]:
    """Return the alerts that began or changed, and with state 0 those that ended. A mere repeat is no change."""
    # A migrated alert has no ``last_seen`` until its next event, and no rule has judged it by its own fields yet.
    was_listed = before is not None and any(alert.last_seen for alert in before.alerts)
    earlier = {alert.id: alert for alert in firing_alerts(before)} if before is not None else {}
    changed = []
    for alert in firing_alerts(after):
        old = earlier.pop(alert.id, None)
        if include_all or not was_listed or old is None or not is_repeat_of(old, alert):
            changed.append(alert)
    return (*changed, *(structs.replace(alert, state=0) for alert in earlier.values()))
