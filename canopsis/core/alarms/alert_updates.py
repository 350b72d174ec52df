"""Applies a source's report to the alerts of an alarm, and derives the alarm's state, tags and marks from them."""

from collections.abc import Sequence
from math import inf
from typing import NamedTuple

from msgspec import structs

from canopsis.core.alarms import alert_overflow, reporters
from canopsis.core.alarms.alarm import (
    MUTING_MARKS,
    SYSTEM,
    Alarm,
    Alert,
    AlertMark,
    EndedAlert,
    Mark,
    MutingMark,
    RecoveredSnooze,
    SnoozeMark,
)
from canopsis.core.alarms.alerts import combined_tags, combined_teams, firing_alerts, is_repeat_of, rank_priority, worst
from canopsis.core.alarms.change import Draft, speaker, truncate_message
from canopsis.core.alarms.labels import (
    combined_labels,
    find_by_labels,
    fingerprint_of,
    labels_by_name,
    without_severity,
)
from canopsis.core.alarms.reporters import REPLICA_TOLERANCE, Report
from canopsis.core.status import WEIGHTS

NEW_ALERT, ALERT_END = "newalert", "alertend"
"""The types of the history steps for an alert that begins or ends while the alarm goes on."""

MAX_CLOCK_LAG = 3600.0
"""Seconds by which a source's clock may be slow. An alert that arrives still older has fired for a long time."""


class AlertUpdate(NamedTuple):
    """The result of a source's report.

    Attributes:
        alerts: The alerts that fire afterwards.
        is_new: Whether the report is a new alert.
        is_worse: Whether it raises the state or the priority of a known alert.
        is_repeat: Whether it changes only when its alert was last seen and when it expires.
        ended: The recoveries for the alarm to remember, if the report adds one.
    """

    alerts: list[Alert]
    is_new: bool = False
    is_worse: bool = False
    is_repeat: bool = False
    ended: list[EndedAlert] | None = None


def apply_report(alarm: Alarm | None, report: Report) -> AlertUpdate:
    """Apply a check to the alerts of its entity's open alarm."""
    alerts = [] if alarm is None else reported_alerts(alarm)
    known, sent, copies = _identify(alerts, report)
    if copies:
        alerts = [alert for alert in alerts if alert not in copies]
    if sent is not report.alert:
        report = report._replace(alert=sent)

    if entry := alert_overflow.find_entry(alerts, sent):
        is_new = report.is_new or _has_started_again(entry, report, last_seen=entry.last_seen)
        if sent.state == entry.state and not is_new and not _is_worse(sent, entry):
            repeated = alert_overflow.repeat_member(entry, sent)
            return AlertUpdate(_replace(alerts, entry, repeated), is_repeat=repeated.tags is entry.tags)
        remove = alert_overflow.remove_member if sent.state else alert_overflow.remove_reporter
        alerts = _replace(alerts, entry, remove(entry, sent))

    if not sent.state:
        return _apply_recovery(alerts, known, report, ended=(alarm and alarm.ended_alerts) or ())
    if alarm is None or known is None:
        if sent.fingerprint and not alert_overflow.has_room(alerts):
            return AlertUpdate(_replace(alerts, *alert_overflow.add_member(alerts, sent)), is_new=True)
        new = _with_ack_of_worse_twin(reporters.with_first_reporter(sent, report), alerts)
        return AlertUpdate([*alerts, new], is_new=True)

    if report.is_new or _has_started_again(known, report, last_seen=_last_seen_at_source(known, alarm)):
        others = [alert for alert in alerts if alert is not known]
        return AlertUpdate([*others, _with_ack_of_worse_twin(_renew(known, report), others)], is_new=True)
    update = _apply_repeat(alarm, alerts, known, report)
    return update._replace(is_repeat=False) if copies else update


def _identify(alerts: Sequence[Alert], report: Report) -> tuple[Alert | None, Alert, Sequence[Alert]]:
    """Return the stored alert that a report is about, the report with that alert's key, and obsolete copies of it."""
    sent = report.alert
    candidates = [alert for alert in alerts if _is_same_alert(alert, sent)]
    if sent.state and len(candidates) == 1:
        known = candidates[0]
        if not known.source_key and reporters.has_source(known, sent.connector_name):
            return known, sent, ()
    candidates += [alert for alert in find_by_labels(alerts, sent) if alert not in candidates]
    if not candidates:
        return None, sent, ()

    own = [alert for alert in candidates if reporters.has_source(alert, sent.connector_name)]
    matching = own or [
        alert for alert in candidates if not sent.fingerprint or reporters.has_similar_start(alert, report)
    ]
    if not matching:
        # Another start from another source: two clusters can have alerts with equal labels.
        fingerprint = fingerprint_of({"key": sent.fingerprint, "source": sent.connector_name})
        while any(alert.fingerprint == fingerprint for alert in candidates):
            fingerprint = fingerprint_of({"key": fingerprint})
        return None, structs.replace(sent, fingerprint=fingerprint, source_key=sent.fingerprint), ()

    known = matching[0]
    if known.fingerprint:
        sent = structs.replace(sent, fingerprint=known.fingerprint, source_key=known.source_key)
    # Releases up to 1.1.0 stored an alert for each replica.
    return known, sent, [alert for alert in matching[1:] if not alert.source_key and not known.source_key]


def _apply_recovery(
    alerts: list[Alert], known: Alert | None, report: Report, *, ended: Sequence[EndedAlert]
) -> AlertUpdate:
    if not report.alert.fingerprint:
        others = (_without_source(alert, report.alert) for alert in alerts if alert is not known)
        return AlertUpdate([alert for alert in others if alert is not None])
    if known is None:
        return AlertUpdate(alerts)
    if not known.last_seen:
        return AlertUpdate([alert for alert in alerts if alert is not known])

    recovered, remaining = reporters.remove_reporters(known, report, ended)
    if not recovered:
        return AlertUpdate(alerts)
    left = reporters.with_reporters(known, remaining) if remaining else structs.replace(known, state=0)
    can_be_repeated = report.source_start or remaining
    recoveries = reporters.record_recovery(ended, report, recovered) if can_be_repeated else None
    return AlertUpdate(_replace(alerts, known, left), ended=recoveries)


def _without_source(alert: Alert, ok: Alert) -> Alert | None:
    """Apply an OK without a key, which ends what its own source has reported. Return None if the alert ends."""
    if alert.connector != ok.connector:
        return alert
    before = reporters.reporters_of(alert)
    remaining = [
        reporter for reporter in before if reporter.source != ok.connector_name or reporter.last_seen > ok.last_seen
    ]
    if len(remaining) == len(before):
        return alert
    return reporters.with_reporters(alert, remaining) if remaining else None


def _renew(known: Alert, report: Report) -> Alert:
    sent = report.alert
    renewed = structs.replace(
        sent,
        occurrence=known.occurrence + 1,
        state_since=_state_since(known, sent),
        marks=tuple(mark for mark in _remaining_marks(known, sent) if mark.kind == "snooze"),
        pending_until=known.pending_until,
    )
    if not _tracks_reporters(known):
        return renewed
    return reporters.with_reporters(renewed, reporters.restart_reporters(known, report))


def _tracks_reporters(alert: Alert) -> bool:
    """Checks without a key are one alert whatever their source, and the migration could only guess an alert's."""
    return bool(alert.fingerprint and alert.last_seen) and alert.overflow is None


def _with_ack_of_worse_twin(new: Alert, alerts: Sequence[Alert]) -> Alert:
    """Extend an acknowledgement to a new alert that differs from the acknowledged one only by a milder severity."""
    acknowledged = [(alert, mark) for alert in alerts if alert.marks and (mark := alert.find_mark("ack"))]
    if not acknowledged or not new.labels:
        return new
    labels = labels_by_name(new.labels)
    for alert, mark in acknowledged:
        twin_labels = labels_by_name(alert.labels)
        is_twin = alert.connector == new.connector and without_severity(twin_labels) == without_severity(labels)
        if not is_twin or alert.overflow or not reporters.has_source(alert, new.connector_name):
            continue
        has_lower_rank = 0 < rank_priority(labels.get("severity", "")) < rank_priority(twin_labels.get("severity", ""))
        is_milder = WEIGHTS[new.state] < WEIGHTS[alert.state] or has_lower_rank
        if is_milder and not _is_worse(new, alert):
            return new.with_mark(mark)
    return new


def _apply_repeat(alarm: Alarm, alerts: list[Alert], known: Alert, report: Report) -> AlertUpdate:
    sent, has_start = report.alert, bool(report.source_start)
    needs_reporters = _tracks_reporters(known) and not reporters.is_from_only_reporter(known, report)
    if needs_reporters and reporters.is_about_earlier_start(known, report):
        return AlertUpdate(alerts, is_repeat=True)

    seen = known
    if alarm.state_lock is not None and known.seen_state:
        seen = structs.replace(known, state=known.seen_state, priority=known.seen_priority)
    is_worse = _is_worse(sent, seen)
    # A return to the state that a person overruled does not end their snooze, unless they set it during the milder one.
    older_snoozes = [mark for mark in known.marks if mark.kind == "snooze" and mark.t <= known.state_since]
    kept = [*_remaining_marks(known, sent), *(() if is_worse else older_snoozes)]
    repeated = structs.replace(
        sent,
        tags=sent.tags or known.tags,
        started=sent.started if has_start and not known.last_seen else known.started,
        since=known.since,
        state_since=_state_since(known, sent),
        occurrence=known.occurrence,
        marks=tuple(mark for mark in known.marks if mark in kept),
        seen_state=known.seen_state,
        seen_priority=known.seen_priority,
        maintenance=known.maintenance,
        pending_until=known.pending_until,
    )
    if sent.fingerprint and not has_start and sent.ends is None:
        # Without a start or an expiry, a repeat may be a new failure, so it ends the cancellation.
        repeated = repeated.without_mark("cancel")
    if needs_reporters:
        repeated = reporters.with_reporters(repeated, reporters.add_reporter(known, report))
    is_repeat = bool(known.last_seen) and not is_worse and is_repeat_of(known, repeated)
    if known.reporters and known.maintenance:
        silences = (reporters.find_source_silence(alert, sent.last_seen) for alert in (known, repeated))
        is_repeat = is_repeat and len(set(silences)) == 1
    return AlertUpdate(_replace(alerts, known, repeated), is_worse=is_worse, is_repeat=is_repeat)


def find_stored_alert(alerts: Sequence[Alert], report: Report) -> Alert | None:
    """Find where an alarm has stored a reported alert.

    Look for the same key first, then for the same labels, then in the entries that merge alerts beyond ``MAX_ALERTS``.
    """
    known, sent, _ = _identify(alerts, report)
    return known or alert_overflow.find_entry(alerts, sent)


def reported_alerts(alarm: Alarm) -> list[Alert]:
    """Return the firing alerts as their sources left them. A lack of events is not one of them."""
    if alarm.silence is not None:
        alarm = structs.replace(alarm, state=alarm.silence.state, output=alarm.silence.output, state_lock=None)
    return firing_alerts(alarm)


def _is_same_alert(alert: Alert, report: Alert) -> bool:
    if not alert.last_seen:
        # The migration could only guess this alert's source, and may not have known its key.
        return alert.fingerprint in ("", report.fingerprint)
    if (alert.source_key or alert.fingerprint) != report.fingerprint:
        return False
    return alert.connector == report.connector or not report.fingerprint


def _last_seen_at_source(known: Alert, alarm: Alarm) -> float:
    """Return the earliest time that the source's clock can have shown at the alert's newest event."""
    age_on_arrival = max(0.0, known.since - known.started)
    return (known.last_seen or alarm.last_event) - min(age_on_arrival, MAX_CLOCK_LAG)


def _has_started_again(known: Alert, report: Report, *, last_seen: float) -> bool:
    started = report.alert.started
    # Some sources round the start down to the second.
    if not report.source_start or started <= known.started + REPLICA_TOLERANCE or started < int(last_seen):
        return False
    return not known.last_seen or not reporters.is_still_reported(known, report)


def _state_since(known: Alert, report: Alert) -> float:
    return known.state_since if known.state == report.state else report.state_since


def _is_worse(report: Alert, seen: Alert | AlertMark) -> bool:
    is_more_urgent = 0 < rank_priority(seen.priority) < rank_priority(report.priority)
    return is_more_urgent or WEIGHTS[report.state] > WEIGHTS[seen.state]


def _remaining_marks(known: Alert, report: Alert) -> tuple[AlertMark, ...]:
    if not _is_worse(report, known):
        return known.marks
    return tuple(mark for mark in known.marks if mark.keep_if_worse or not _is_worse(report, mark))


def _replace(alerts: Sequence[Alert], old: Alert | None, new: Alert) -> list[Alert]:
    if old is None:
        return [*alerts, new]
    return [new if alert is old else alert for alert in alerts if alert is not old or new.state]


def store_alerts(draft: Draft, alerts: list[Alert], *, reason: str = "") -> None:
    """Replace an alarm's alerts, and recompute its state, tags, acknowledgement, snooze and cancellation.

    The alarm has a mark only while all its alerts do. ``reason`` is the history's text for a mark that it loses.
    """
    alerts = _carry_snoozes(draft, alerts)
    alarm, shown = draft.alarm, worst(alerts)
    lacking = [kind for kind in MUTING_MARKS if getattr(alarm, kind) and not _covers_all(alarm, kind, alerts)]
    if draft.now_has("silence") is None:
        draft.settle(0 if shown is None else shown.state, ended=dict.fromkeys(lacking, reason))
    else:
        draft.end_marks(dict.fromkeys(lacking, reason))

    for kind in MUTING_MARKS:
        if getattr(alarm, kind) is None:
            raise_mark_to_alarm(draft, kind, alerts)
        elif draft.now_has(kind) is None and (kind not in lacking or kind in alarm.with_cause):
            alerts = [alert.without_mark(kind) for alert in alerts]
    draft.set(alerts=alerts, alert_labels=combined_labels(alerts, alarm.alert_labels))
    draft.set(alert_teams=combined_teams([*alarm.alerts, *alerts], alarm.alert_teams))
    if alerts:
        draft.set(tags=list(dict.fromkeys((*combined_tags(alerts), *alarm.entity_tags))))


def expire_mark(draft: Draft, kind: MutingMark, message: str | None = None) -> None:
    """Remove an alarm's expired acknowledgement or snooze. Alerts that were muted for longer stay muted."""
    alerts = []
    for alert in firing_alerts(draft.current()):
        mark = alert.find_mark(kind)
        # If the clock was set back, a mark can start in the future. Drop it, or it would mute for too long.
        is_running = mark is not None and mark.t <= draft.now < (mark.until or inf)
        alerts.append(alert if is_running else alert.without_mark(kind))
    draft.unmark(kind, SYSTEM, message)
    if draft.alarm.alerts:
        draft.set(alerts=alerts)
        raise_mark_to_alarm(draft, kind, alerts)


def show_worst_alert(draft: Draft, alerts: Sequence[Alert], *, ended_text: str) -> None:
    """Set an alarm's output after alerts have expired or were resolved. ``ended_text`` is used if none is left."""
    alarm, shown = draft.alarm, worst(alerts)
    state, output = (0, ended_text) if shown is None else (shown.state, shown.output)
    if (silence := draft.now_has("silence")) is not None:
        draft.set(silence=structs.replace(silence, state=state, output=output))
    elif output != truncate_message(alarm.output):
        draft.set(output=output, long_output="")


def record_ended_alerts(draft: Draft, alerts: Sequence[Alert]) -> None:
    """Add a history step for each alert that has ended. The end of the last one is the alarm's own recovery."""
    if 0 < len(alerts) < len(draft.alarm.alerts):
        left = {alert.id for alert in alerts}
        for alert in firing_alerts(draft.alarm):
            if alert.id not in left:
                draft.step(ALERT_END, speaker(draft.event), alert.state, alert.output)


def _carry_snoozes(draft: Draft, alerts: list[Alert]) -> list[Alert]:
    """Store the snoozes of the alerts that have recovered, and give them back to the alerts that have returned."""
    alarm = draft.alarm
    if not alarm.recovered_snoozes and not alarm.has_mark("snooze"):
        return alerts
    snoozes = {stored.alert_id: stored.mark for stored in alarm.recovered_snoozes or ()}
    if alarm.snooze is not None and not alarm.state and alarm.snoozed_alerts == [""]:
        # A plain check leaves its snooze on the alarm when it recovers.
        seen = alarm.mark_states.get("snooze", 0)
        snoozes[""] = AlertMark(kind="snooze", state=seen, **structs.asdict(alarm.snooze))
    firing = {alert.id for alert in alerts}
    recovered = (alert for alert in firing_alerts(alarm) if alert.id not in firing)
    snoozes |= {alert.id: mark for alert in recovered if (mark := alert.find_mark("snooze"))}
    snoozes = {alert_id: mark for alert_id, mark in snoozes.items() if draft.t < (mark.until or 0.0)}

    updated = []
    for alert in alerts:
        snooze = snoozes.pop(alert.id, None)
        if snooze is not None and (snooze.keep_if_worse or not _is_worse(alert, snooze)):
            updated.append(alert.with_mark(snooze))
        else:
            updated.append(alert)
    draft.set(recovered_snoozes=[RecoveredSnooze(alert_id, mark) for alert_id, mark in snoozes.items()] or None)
    return updated


def _covers_all(alarm: Alarm, kind: MutingMark, alerts: Sequence[Alert]) -> bool:
    unmarked = {alert.id for alert in alerts if alert.find_mark(kind) is None}
    if kind == "snooze" and unmarked:
        # The operator chose a time, so a snooze also covers the return of its alerts after OK.
        seen = WEIGHTS[alarm.mark_states.get(kind, alarm.state)]
        no_worse = {alert.id for alert in alerts if WEIGHTS[alert.state] <= seen}
        returned = no_worse.difference(alert.id for alert in firing_alerts(alarm))
        # An alert with a stored snooze was judged by its own earlier state, which another alert's may have exceeded.
        returned -= {stored.alert_id for stored in alarm.recovered_snoozes or ()}
        unmarked -= returned if alarm.snoozed_alerts is None else returned.intersection(alarm.snoozed_alerts)
    return not unmarked


def raise_mark_to_alarm(draft: Draft, kind: MutingMark, alerts: Sequence[Alert]) -> None:
    marks = [mark for alert in alerts if alert.marks and (mark := alert.find_mark(kind))]
    if not alerts or len(marks) < len(alerts):
        return
    first = min(marks, key=lambda mark: mark.t)
    until = min((mark.until for mark in marks if mark.until is not None), default=None)
    state = max((mark.state for mark in marks), key=WEIGHTS.__getitem__)
    draft.set(mark_states=draft.now_has("mark_states") | {kind: state})
    value = draft.now_has("state")
    if kind == "snooze":
        snooze = SnoozeMark(first.author, first.message, first.t, until or draft.t)
        draft.set(snooze=snooze, snoozed_alerts=[alert.id for alert in alerts])
        value = int(snooze.until)
    else:
        draft.set(**{kind: Mark(first.author, first.message, first.t)})
    if kind == "ack":
        draft.set(ack_expires=until, ack_until_ok=all(mark.keep_if_worse for mark in marks))
    draft.step(kind, first.author, value, "This now covers all firing alerts.")
    if kind == "cancel":
        draft.follow_status()
