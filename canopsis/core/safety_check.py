"""The safety check: finds critical alerts that nobody was notified of, and decides when to report them.

It exists to catch bugs in the notification pipeline, so it reads the alarms and the sent messages independently. It
imports nothing from ``core/notifications`` and evaluates no rules. Times are seconds since the epoch.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from math import inf
from typing import Literal, NamedTuple

import msgspec

from canopsis.core.alarms.alarm import SYSTEM, TEST_TAG, Alarm, Alert, Step
from canopsis.core.alarms.alerts import firing_alerts
from canopsis.core.alarms.failure_clocks import RECOVERY_TIME
from canopsis.core.entities.silence import source_of_alarm
from canopsis.core.event_types.regroup import JOIN
from canopsis.core.status import STATES

CRITICAL = STATES.index("critical")

WATCHED_STATES = (CRITICAL, STATES.index("unknown"))
"""A check that cannot run may hide any failure. Wherever this module says "critical", *unknown* is meant too."""

_STATE_STEPS = ("stateinc", "statedec", "changestate")

INTERVAL = 60.0
"""Seconds between two checks."""

STALE_AFTER = 300.0
"""Seconds after the last check at which its list is out of date."""

MIN_CRITICAL_TIME = 900.0
"""Seconds that an alarm must have been critical to be listed."""

MIN_OWN_CRITICAL_TIME = 60.0
"""The same for Canopsis's own alarms. While one lasts, other problems may go unnoticed."""

OWN_CONNECTOR_NAMES = ("forecasts", "runbooks")
"""The names under which the connector ``canopsis`` reports on the site itself, such as on its disks."""

LOOK_BACK = 600.0
"""A message counts for an alert if it was delivered at most this many seconds before the alert began."""

DELIVERY_PATIENCE = 240.0
"""Seconds for a due page to be delivered. After three minutes of retries, the pipeline marks the alarm instead."""

MIN_OVERDUE_CHECKS = 2
"""One check is not enough for a summary, because it reads alarms and messages at slightly different times."""

MAX_OVERDUE_CHECKS = 30
"""After this many checks, an alarm is reported even if there is always a new reason to wait."""

MIN_SUMMARY_INTERVAL = 300.0
"""Seconds between two summaries, so that a broken pipeline does not flood the fallback."""

SUMMARY = "safety_check"
"""The change type (``happened``) of the summary."""

RULE = "(safety check)"
"""The rule id of the summary. No real rule can have this id."""

NOT_COUNTED = frozenset({"resolve", "test", "write-back", SUMMARY})
"""A message with one of these change types does not make anybody aware of a problem."""

Reason = Literal[
    "no_rule",
    "nobody",
    "feed",
    "idle",
    "off_hours",
    "young",
    "unnotified",
    "expired",
    "unseen",
    "lost",
    "stuck",
    "damaged",
]

UNMATCHED: frozenset[Reason] = frozenset({"no_rule", "feed", "idle"})
"""The reasons that mean that no rule pages for the alert, as opposed to a fault in Canopsis."""

REASON_TEXTS: dict[Reason, str] = {
    "no_rule": "No notification rule matches the alarm.",
    "nobody": "The rule {rule} pages nobody on purpose.",
    "feed": "The rule {rule} only feeds a program, and no rule pages for the alarm.",
    "idle": "The rule {rule} reports only certain changes, and none has happened while it was active.",
    "off_hours": "The rule {rule} is outside its hours.",
    "young": "The rule {rule} waits until the problem has lasted longer.",
    "unnotified": "The rule {rule} reached nobody.",
    "expired": "The rule {rule} has sent nothing lately, and older messages are no longer stored.",
    "unseen": "The rule {rule} matches, but paging has no record of the alert.",
    "lost": "The rule {rule} has paged, but no message was delivered.",
    "stuck": "The rule {rule} is due, but has not paged.",
    "damaged": "The alarm or its notification records are damaged.",
}

LastDeliveries = dict[tuple[str, str | None], float]
"""When a message last named each alert, by entity id and alert id. The alert id None stands for any alert."""


class DeliveredMessage(NamedTuple):
    """A notification that was delivered, either alone or combined with others in a digest."""

    entity_id: str
    delivered_at: float
    happened: Collection[str]
    alert_ids: Collection[str] = ("",)


@dataclass(frozen=True, slots=True)
class MissedAlarm:
    """A critical alert that is not muted, and about which no notification has been delivered.

    Attributes:
        cause: Its root cause. A similar alarm is none.
        alert: None if the alarm is judged as a whole, as one with only plain checks is.
    """

    alarm: Alarm
    cause: Alarm | None
    critical_since: float
    alert: Alert | None = None

    @property
    def id(self) -> str:
        return f"{self.alarm.id}/{self.alert.id}" if self.alert and self.alert.id else self.alarm.id

    @property
    def key(self) -> tuple[str, str | None]:
        """The ids of its alarm and its alert. The latter is None if the alarm is judged as a whole."""
        return self.alarm.id, None if self.alert is None else self.alert.id


class Diagnosis(msgspec.Struct, frozen=True, omit_defaults=True):
    """The reason why nobody was notified of a critical alarm.

    Attributes:
        rule: The id of the notification rule that the reason refers to.
        until: When the reason ends, if that is known.
        deadline: When a page should have been delivered at the latest. None if the alarm is only listed, because the
            site chose this silence or already shows it.
    """

    reason: Reason
    rule: str = ""
    until: float | None = None
    deadline: float | None = None

    @property
    def only_listed(self) -> bool:
        return self.deadline is None

    @property
    def text(self) -> str:
        return REASON_TEXTS[self.reason].format(rule=self.rule)


class Patience(msgspec.Struct, frozen=True, omit_defaults=True):
    """Tracks how long an alarm's page has been overdue, across runs of the check for missed notifications.

    Attributes:
        overdue_checks: How many checks in a row expected a page, not counting those while the sender was down.
        was_only_listed: Whether the last check expected no page.
        not_before: The earliest time for a summary.
    """

    overdue_checks: int = 0
    was_only_listed: bool = False
    not_before: float = 0.0


class SummaryDecision(NamedTuple):
    """The ids of the unnotified alarms to report now, and each alarm's state for the next run of the safety check."""

    alarm_ids: list[str]
    patience: dict[str, Patience]


def last_deliveries(messages: Iterable[DeliveredMessage]) -> LastDeliveries:
    latest: LastDeliveries = {}
    for message in messages:
        for alert_id in (None, *message.alert_ids) if NOT_COUNTED.isdisjoint(message.happened) else ():
            key = message.entity_id, alert_id
            latest[key] = max(message.delivered_at, latest.get(key, -inf))
    return latest


def find_missed_alarms(
    alarms: Iterable[Alarm], *, causes: Mapping[str, Alarm], delivered_at: LastDeliveries, now: float
) -> list[MissedAlarm]:
    """Return the unmuted alerts that have been critical for some time without any notification being delivered."""
    missed = []
    for alarm in alarms:
        if not alarm.open or alarm.state not in WATCHED_STATES or TEST_TAG in alarm.tags or _is_muted(alarm):
            continue
        cause = causes.get(alarm.cause_id)
        min_time = MIN_OWN_CRITICAL_TIME if is_own_alarm(alarm) else MIN_CRITICAL_TIME
        for alert, critical_since in _find_critical_alerts(alarm):
            began = alarm.created if alert is None else alert.since or alarm.created
            if now - critical_since < min_time or _is_muted_through_cause(alarm, cause, began):
                continue
            if now - began < min_time:
                # It has just started again without a recovery, as a job does that fails every few minutes.
                began = critical_since
            named_at = last_named_at(
                delivered_at, alarm.entity_id, alert=alert, cause_entity_id=cause.entity_id if cause else None
            )
            if named_at >= _find_problem_start(alarm, alert, began) - LOOK_BACK:
                continue
            if not _is_left_to_notified_cause(alarm, cause, delivered_at):
                missed.append(MissedAlarm(alarm, cause, critical_since, alert=alert))
    return missed


def _find_problem_start(alarm: Alarm, alert: Alert | None, began: float) -> float:
    """Return when an alert that last began at ``began`` first failed, if it has only had short recoveries since."""
    alert_id = "" if alert is None else alert.id
    history = next((known for known in alarm.paging.alerts if known.id == alert_id), None) if alarm.paging else None
    if history is None:
        return began
    later = history.spans[-1]
    for span in reversed(history.spans):
        has_ended = not span.state and (span.is_final or later.at - span.at >= RECOVERY_TIME)
        is_earlier_run = span.state and span.occurrence < later.occurrence
        if has_ended or is_earlier_run:
            return min(began, later.at)
        if span.state:
            later = span
    return min(began, later.at, *(folded.began_at for folded in history.folded))


def _is_left_to_notified_cause(alarm: Alarm, cause: Alarm | None, delivered_at: LastDeliveries) -> bool:
    """Whether a cause rule leaves an alarm to the team of its cause, and a message has named that cause."""
    if cause is None or alarm.cause is None or not alarm.cause.is_left_to_cause:
        return False
    return last_named_at(delivered_at, cause.entity_id) >= _find_problem_start(cause, None, cause.created) - LOOK_BACK


def is_own_alarm(alarm: Alarm) -> bool:
    """Whether Canopsis has raised an alarm about itself, or about a source that has gone silent."""
    is_silent_source = alarm.silence is not None and source_of_alarm(alarm.entity_id) is not None
    return is_silent_source or (alarm.connector == SYSTEM and alarm.connector_name in OWN_CONNECTOR_NAMES)


def _find_critical_alerts(alarm: Alarm) -> Iterator[tuple[Alert | None, float]]:
    """Yield each unmuted critical alert of a critical alarm, and since when it is critical."""
    critical = [alert for alert in firing_alerts(alarm) if alert.state in WATCHED_STATES] if alarm.alerts else []
    yield from ((alert, alert.state_since) for alert in critical if needs_page(alert))
    if not critical:
        # No listed alert is critical, so use the time of the alarm's own last change of state.
        step = last_state_step(alarm)
        yield None, (alarm.failed_at or alarm.created) if step is None else step.t


def needs_page(alert: Alert) -> bool:
    return alert.state in WATCHED_STATES and not (alert.marks or alert.maintenance or alert.pending_until)


def last_named_at(
    delivered_at: LastDeliveries, entity_id: str, *, alert: Alert | None = None, cause_entity_id: str | None = None
) -> float:
    """Return when a delivered message last named an alert or its cause."""
    # An alert without ``since`` is older than the messages that record which alerts they name.
    alert_id = alert.id if alert is not None and alert.since else None
    return max(delivered_at.get((entity_id, alert_id), -inf), delivered_at.get((cause_entity_id or "", None), -inf))


def last_state_step(alarm: Alarm) -> Step | None:
    """Return the history entry of the alarm's last state change, or None if that entry has been archived."""
    return next((step for step in reversed(alarm.steps) if step.type in _STATE_STEPS), None)


def _is_muted(alarm: Alarm) -> bool:
    mutes = (alarm.ack, alarm.snooze, alarm.cancel, alarm.maintenance, alarm.pending_until)
    return any(mute is not None for mute in mutes)


def _is_muted_through_cause(alarm: Alarm, cause: Alarm | None, began: float) -> bool:
    if alarm.cause is None or cause is None:
        return False
    if cause.maintenance is not None and not cause.maintenance.is_silence:
        return True
    # ``since`` stays the same when an alarm moves from one group to another.
    joined_at = max([began, alarm.cause.since, *(step.t for step in alarm.steps if step.type == JOIN)])
    return any(mark is not None and mark.t >= joined_at for mark in (cause.ack, cause.snooze, cause.cancel))


def decide_summary(
    diagnoses: Mapping[str, Diagnosis],
    *,
    patience: Mapping[str, Patience],
    reported: Collection[str],
    last_summary_at: float | None,
    sender_up_since: float | None,
    now: float,
) -> SummaryDecision:
    """Decide which unnotified alarms to report to the fallback recipients now. Call it once per safety check.

    Args:
        diagnoses: The reason for each listed alert, by ``MissedAlarm.id``.
        patience: The state that the previous check returned.
        reported: The ids of the alarms in earlier summaries.
        last_summary_at: When the previous summary was queued, if there was one.
        sender_up_since: When the notification sender last started to work. None while it is down.
        now: The time of this check.
    """
    # The watchdog reports a sender that is down. Its pages follow when it is back.
    sender_uptime = -inf if sender_up_since is None else now - sender_up_since
    may_send = last_summary_at is None or now - last_summary_at >= MIN_SUMMARY_INTERVAL

    decision = SummaryDecision([], {})
    for alarm_id, diagnosis in diagnoses.items():
        if diagnosis.deadline is None:
            decision.patience[alarm_id] = Patience(was_only_listed=True)
            continue

        before = patience.get(alarm_id, Patience())
        checks = before.overdue_checks + 1 if sender_uptime >= INTERVAL else before.overdue_checks
        not_before = now + DELIVERY_PATIENCE if before.was_only_listed else before.not_before
        decision.patience[alarm_id] = Patience(overdue_checks=checks, not_before=not_before)

        had_time = now >= max(diagnosis.deadline, not_before) and sender_uptime >= DELIVERY_PATIENCE
        is_overdue = (had_time and checks >= MIN_OVERDUE_CHECKS) or checks >= MAX_OVERDUE_CHECKS
        if is_overdue and may_send and alarm_id not in reported:
            decision.alarm_ids.append(alarm_id)
    return decision
