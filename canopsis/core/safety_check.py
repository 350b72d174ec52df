"""The safety check: finds critical alarms that nobody was notified of, and decides when to report them.

It exists to catch bugs in the notification pipeline, so it reads the alarms and the sent messages independently. It
imports nothing from ``core/notifications`` and evaluates no rules. Times are seconds since the epoch.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from math import inf
from typing import Literal, NamedTuple

import msgspec

from canopsis.core.alarms.alarm import TEST_TAG, Alarm, Step
from canopsis.core.event_types.regroup import JOIN
from canopsis.core.status import STATES

CRITICAL = STATES.index("critical")

_STATE_STEPS = ("stateinc", "statedec", "changestate")

INTERVAL = 60.0
"""Seconds between two checks."""

STALE_AFTER = 300.0
"""Seconds after the last check at which its list is out of date."""

MIN_CRITICAL_TIME = 900.0
"""Seconds that an alarm must have been critical to be listed."""

LOOK_BACK = 600.0
"""A message counts for an alarm if it was delivered at most this many seconds before the alarm opened."""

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

Reason = Literal["no_rule", "idle", "off_hours", "young", "unnotified", "expired", "unseen", "lost", "stuck", "damaged"]

REASON_TEXTS: dict[Reason, str] = {
    "no_rule": "No notification rule matches the alarm.",
    "idle": "The rule {rule} reports only certain changes, and none has happened while it was active.",
    "off_hours": "The rule {rule} is outside its hours.",
    "young": "The rule {rule} waits until the problem has lasted longer.",
    "unnotified": "The rule {rule} reached nobody.",
    "expired": "The rule {rule} has sent nothing lately, and older messages are no longer stored.",
    "unseen": "The rule {rule} matches, but the notification sender has no record of the alarm.",
    "lost": "The rule {rule} has paged, but no message was delivered.",
    "stuck": "The rule {rule} is due, but has not paged.",
    "damaged": "The alarm or its notification records are damaged.",
}


class DeliveredMessage(NamedTuple):
    """A notification that was delivered, either alone or combined with others in a digest."""

    entity_id: str
    delivered_at: float
    happened: Collection[str]


@dataclass(frozen=True, slots=True)
class MissedAlarm:
    """A critical alarm that is not muted, and about which no notification has been delivered."""

    alarm: Alarm
    cause: Alarm | None
    critical_since: float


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


def last_deliveries(messages: Iterable[DeliveredMessage]) -> dict[str, float]:
    """Map each entity id to the time of the last delivered notification about any of that entity's alarms."""
    latest: dict[str, float] = {}
    for message in messages:
        if NOT_COUNTED.isdisjoint(message.happened):
            latest[message.entity_id] = max(message.delivered_at, latest.get(message.entity_id, -inf))
    return latest


def find_missed_alarms(
    alarms: Iterable[Alarm], *, causes: Mapping[str, Alarm], delivered_at: Mapping[str, float], now: float
) -> list[MissedAlarm]:
    """Return the unmuted alarms that have been critical for some time without any notification being delivered."""
    missed = []
    for alarm in alarms:
        if not alarm.open or alarm.state != CRITICAL or TEST_TAG in alarm.tags:
            continue
        cause = None if alarm.cause is None else causes.get(alarm.cause.alarm_id)
        entity_ids = [each.entity_id for each in (alarm, cause) if each is not None]
        is_muted = _is_muted(alarm) or _is_muted_through_cause(alarm, cause)
        if is_muted or was_named(entity_ids, alarm.created, delivered_at):
            continue
        step = last_state_step(alarm)
        critical_since = alarm.created if step is None else step.t
        if now - critical_since >= MIN_CRITICAL_TIME:
            missed.append(MissedAlarm(alarm, cause, critical_since))
    return missed


def was_named(entity_ids: Iterable[str], created: float, delivered_at: Mapping[str, float]) -> bool:
    """Whether a notification about one of these entities was delivered after, or shortly before, ``created``."""
    return any(delivered_at.get(each, -inf) >= created - LOOK_BACK for each in entity_ids)


def last_state_step(alarm: Alarm) -> Step | None:
    """Return the history entry of the alarm's last state change, or None if that entry has been archived."""
    return next((step for step in reversed(alarm.steps) if step.type in _STATE_STEPS), None)


def _is_muted(alarm: Alarm) -> bool:
    mutes = (alarm.ack, alarm.snooze, alarm.cancel, alarm.maintenance, alarm.pending_until)
    return any(mute is not None for mute in mutes)


def _is_muted_through_cause(alarm: Alarm, cause: Alarm | None) -> bool:
    if alarm.cause is None or cause is None:
        return False
    if cause.maintenance is not None:
        return True
    # ``since`` stays the same when an alarm moves from one group to another.
    joined_at = max([alarm.cause.since, *(step.t for step in alarm.steps if step.type == JOIN)])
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
        diagnoses: The reason for each listed alarm, by alarm id.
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
