"""Measures how long an alarm has been a problem, for the delay (``after``) of a notification rule.

A short recovery pauses the timer and does not reset it. Otherwise a service in a crash loop would never notify.
"""

from __future__ import annotations

from canopsis.core.event_types.regroup import JOIN, LEAVE
from canopsis.core.notifications.changes import AlarmChange
from canopsis.core.notifications.happenings import PROBLEM_WORDS
from canopsis.core.notifications.notice import PRIVATE_RECEIVER, Notice, Page
from canopsis.core.notifications.rule import ActiveRule, Mode
from canopsis.core.notifications.situation import Situation
from canopsis.core.status import WEIGHTS

RECOVERY_TIME = 300.0
"""Seconds that a problem must be gone for its return to count as a new problem."""


def update_clock(notice: Notice, rule: ActiveRule, situation: Situation) -> None:
    """Update how long an alarm has been a problem for a rule, from its recent changes and its current state."""
    for change in situation.changes:
        _apply_change(notice, rule, change)

    alarm = situation.alarm
    if WEIGHTS[alarm.state] > notice.severity:
        notice.worsened_at = alarm.updated
    notice.severity = WEIGHTS[alarm.state]

    matches = bool(alarm.state) and rule.matches(situation.alert)
    if matches and rule.act.pages_any_match:
        notice.armed = True
    _observe(notice, is_problem=matches and notice.armed, at=situation.now)


def _apply_change(notice: Notice, rule: ActiveRule, change: AlarmChange) -> None:
    if JOIN in change.words or LEAVE in change.words:
        notice.regrouped = max(notice.regrouped, change.at)
    if change.state is None:
        return

    if rule.act.mode is Mode.PAGING and change.matches(notice.rule) and _arms(rule, change):
        notice.armed = True

    if change.at >= notice.observed_at:
        # The lowest state since the last round shows whether the alarm has got worse again.
        notice.severity = min(notice.severity, WEIGHTS[change.state])
        is_problem = notice.armed and bool(change.state) and change.matches(notice.rule)
        # Records of earlier releases, and those about rules with a notifier, do not list every match.
        lists_every_match = change.matching is not None and rule.act.mode is Mode.PAGING
        if is_problem or lists_every_match or not change.state:
            _observe(notice, is_problem=is_problem, at=change.at)


def _arms(rule: ActiveRule, change: AlarmChange) -> bool:
    if rule.act.pages_any_match:
        return True
    return not (PROBLEM_WORDS & rule.act.on).isdisjoint(change.words)


def track_queued_message(notice: Notice, change: AlarmChange) -> None:
    """Start tracking the delivery of a message that was queued without escalation, such as a rule's webhook call."""
    recipient = notice.ensure_recipient(PRIVATE_RECEIVER)
    notification_id = change.queued[notice.rule]
    if recipient.page is None or (recipient.page.at <= change.at and recipient.page.notification_id != notification_id):
        recipient.page = Page(notification_id=notification_id, at=change.at, severity=WEIGHTS[change.state or 0])
    notice.armed = True


def _observe(notice: Notice, *, is_problem: bool, at: float) -> None:
    if not is_problem:
        if notice.since is not None and notice.break_at is None:
            notice.break_at = notice.observed_at = at
        return

    if notice.since is None:
        notice.since = notice.observed_at = at
    elif notice.break_at is not None:
        break_length = max(0.0, at - notice.break_at)
        notice.since = notice.since + break_length if break_length < RECOVERY_TIME else at
        notice.break_at, notice.observed_at = None, at
