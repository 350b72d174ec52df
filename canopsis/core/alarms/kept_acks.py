"""The two cases in which a new failure is acknowledged already. Without them, a crash loop could not be acknowledged.

An alert keeps its acknowledgement through short recoveries, and a pod gets that of another pod of its workload.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from math import inf

from msgspec import structs

from canopsis.core.alarms.alarm import SYSTEM, Alarm, Alert, AlertMark, KeptAck
from canopsis.core.alarms.alert_updates import raise_mark_to_alarm
from canopsis.core.alarms.alerts import firing_alerts, rank_priority
from canopsis.core.alarms.change import Draft
from canopsis.core.alarms.failure_clocks import RECOVERY_TIME
from canopsis.core.alarms.labels import fingerprint_of, labels_by_name, without_severity
from canopsis.core.alarms.marks import is_ack_removal
from canopsis.core.alarms.paging_history import NEVER, AlertSpan, Mute, PagingHistory
from canopsis.core.status import WEIGHTS

STAYED_DOWN = "The problem came back, and has now lasted for five minutes."

AcknowledgedPods = Mapping[str, Alarm]
"""An acknowledged alarm for each ``find_workload_key``."""

_POD_LABELS = frozenset({"pod", "uid", "instance", "node", "pod_ip", "container_id"})
"""The labels that differ between the pods of one workload."""

_POD_SUFFIX = re.compile(r"(-[0-9bcdfghjklmnpqrstvwxz]{6,10})?-[2456789bcdfghjklmnpqrstvwxz]{5}$|-[0-9]+$")
"""What Kubernetes appends to a workload's name: a hash and five random letters, only the letters, or a number."""


def find_workload_key(texts: Sequence[str]) -> str:
    """Return what the labels of an alert share with those of the other pods of its workload, or "" without a pod."""
    if not any(text.startswith("pod=") for text in texts):
        return ""
    labels = without_severity(labels_by_name(texts))
    workload, is_replica = _POD_SUFFIX.subn("", labels["pod"])
    shared = {name: value for name, value in labels.items() if name not in _POD_LABELS}
    return fingerprint_of(shared | {"pod": workload}) if is_replica else ""


def index_acknowledged_pods(alarms: Iterable[Alarm]) -> AcknowledgedPods:
    # One that still fails replaces those that have recovered, and a later recovery an earlier one.
    acknowledged = sorted(
        (alarm for alarm in alarms if alarm.ack), key=lambda alarm: (bool(alarm.state), alarm.updated)
    )
    keys = ((find_workload_key(alarm.alert_labels or ()), alarm) for alarm in acknowledged)
    return {key: alarm for key, alarm in keys if key}


def find_new_acks(
    alarm: Alarm, before: Alarm | None, *, history: PagingHistory | None, pods: AcknowledgedPods, now: float
) -> dict[str, tuple[AlertMark, KeptAck | None]]:
    """Return the acknowledgement for each alert that a check has just begun, if it has one, by alert id."""
    earlier_ids = set() if before is None else {alert.id for alert in firing_alerts(before)}
    acks: dict[str, tuple[AlertMark, KeptAck | None]] = {}
    for alert in (
        alert for alert in firing_alerts(alarm) if alert.id not in earlier_ids and not alert.find_mark("ack")
    ):
        if history is not None and (mute := _find_lasting_ack(history, alert, now)):
            until = None if mute.until == NEVER else mute.until
            mark = _build_mark(alert, mute.author, "It still covers this short return.", until=until, now=now)
            acks[alert.id] = mark, KeptAck(alert.id, given_at=mute.at, ends_at=now + RECOVERY_TIME)
        elif (twin := pods.get(find_workload_key(alert.labels))) and twin.ack and _covers_twin(twin, alarm, alert, now):
            message = f"It also covers this pod, like {labels_by_name(twin.alert_labels or ())['pod']}."
            # Whoever has read "Resolved" must be paged if this pod stays down.
            kept = None if twin.open else KeptAck(alert.id, given_at=twin.ack.t, ends_at=now + RECOVERY_TIME)
            acks[alert.id] = _build_mark(alert, twin.ack.author, message, until=twin.ack_expires, now=now), kept
    return acks


def has_been_acknowledged(history: PagingHistory) -> bool:
    own = (mute for alert in history.alerts for span in alert.spans[-2:] for mute in span.mutes)
    shared = (mute for phase in history.phases[-1:] for mute in phase.mutes)
    return any(mute.reason == "acknowledged" for mute in (*shared, *own))


def _find_lasting_ack(history: PagingHistory, alert: Alert, now: float) -> Mute | None:
    """Return the acknowledgement that an alert had when it recovered a moment ago, if it had come back before that."""
    spans = next((known.spans for known in history.alerts if known.id == alert.id), ())
    if not spans or not _is_short_recovery(spans[-1], now):
        return None
    failure_ends = max((index for index, span in enumerate(spans) if span.state), default=0)
    failure_starts = max((index + 1 for index, span in enumerate(spans[:failure_ends]) if not span.state), default=0)
    if not failure_starts or not _is_short_recovery(spans[failure_starts - 1], spans[failure_starts].at):
        return None
    last = spans[failure_ends]
    is_worse = WEIGHTS[alert.state] > WEIGHTS[last.state] or 0 < last.urgency < rank_priority(alert.priority)
    # An acknowledgement that was given while the alert was OK is recorded on the alarm, and not on the alert.
    recovered = (phase for phase in history.phases[-1:] if not phase.is_failing)
    during_recovery = [mute for phase in recovered for mute in phase.mutes if mute.at >= spans[-1].at]
    mutes = (mute for mute in (*during_recovery, *last.mutes) if mute.reason == "acknowledged" and now < mute.until)
    mute = next(mutes, None)
    if mute is None or is_worse:
        return None
    removals = (happening for happening in history.happenings if is_ack_removal(happening))
    return None if any(removal.at > max(mute.at, last.at) for removal in removals) else mute


def _is_short_recovery(span: AlertSpan, until: float) -> bool:
    return not span.state and not span.is_final and until < span.at + RECOVERY_TIME


def _covers_twin(twin: Alarm, alarm: Alarm, alert: Alert, now: float) -> bool:
    is_other_pod = twin.entity_id != alarm.entity_id and twin.team == alarm.team
    has_ended = not twin.state and twin.updated + RECOVERY_TIME <= now
    is_worse = WEIGHTS[alert.state] > WEIGHTS[twin.mark_states.get("ack", twin.state)]
    is_same_source = (twin.connector, twin.connector_name) == (alert.connector, alert.connector_name)
    return is_other_pod and is_same_source and not has_ended and not is_worse and now < (twin.ack_expires or inf)


def _build_mark(alert: Alert, author: str, message: str, *, until: float | None, now: float) -> AlertMark:
    return AlertMark(author, message, now, kind="ack", state=alert.state, priority=alert.priority, until=until)


def give_acks(draft: Draft, acks: Mapping[str, tuple[AlertMark, KeptAck | None]]) -> None:
    """Acknowledge some alerts. Nobody has acted, so the history's step for that notifies nobody."""
    alerts = [
        alert.with_mark(acks[alert.id][0]) if alert.id in acks else alert for alert in firing_alerts(draft.current())
    ]
    kept = [kept for kept in draft.alarm.kept_acks or () if kept.alert_id not in acks]
    draft.set(kept_acks=[*kept, *(kept for _, kept in acks.values() if kept)] or None)
    if draft.alarm.alerts:
        draft.set(alerts=alerts)
    raise_mark_to_alarm(draft, "ack", alerts)
    if (ack := draft.now_has("ack")) is not None:
        *steps, given = (step for step in draft.steps if step.type != "ackremove")
        draft.steps = [*steps, structs.replace(given, message=ack.message, muted=True)]


def end_kept_acks(draft: Draft) -> None:
    """End the acknowledgements of the alerts that have failed for five minutes since they came back."""
    kept_acks = draft.alarm.kept_acks or ()
    ends = {kept.alert_id: kept.ends_at for kept in kept_acks if kept.ends_at <= draft.now}
    draft.set(kept_acks=[kept for kept in kept_acks if kept.alert_id not in ends] or None)
    marks = {alert.id: mark for alert in firing_alerts(draft.current()) if (mark := alert.find_mark("ack"))}
    # Do not end an acknowledgement that a person has renewed since the alert came back.
    if ended := {name for name, at in ends.items() if name in marks and marks[name].t + RECOVERY_TIME <= at}:
        end_acks(draft, ended, STAYED_DOWN)


def end_acks(draft: Draft, alert_ids: set[str], reason: str) -> None:
    alarm = draft.current()
    alerts = [alert.without_mark("ack") if alert.id in alert_ids else alert for alert in firing_alerts(alarm)]
    if alarm.ack is not None:
        draft.unmark("ack", SYSTEM, reason)
    if alarm.alerts:
        draft.set(alerts=alerts)


def find_ack_time(alarm: Alarm, marked_at: float) -> float:
    """Return when a person acknowledged. A kept acknowledgement must not cover the followers that joined since."""
    kept_acks = alarm.kept_acks or ()
    return next((kept.given_at for kept in kept_acks if kept.ends_at == marked_at + RECOVERY_TIME), marked_at)
