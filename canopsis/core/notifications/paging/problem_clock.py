"""Measures how long an alarm has been failing, for the delay (``after``) of a notification rule.

A short recovery only pauses the timer. Otherwise a service that keeps crashing and restarting would never notify. A
problem ends once the check has been OK, or better than the rule's pattern, for five minutes. Unknown is not better.
"""

from __future__ import annotations

from math import inf

from canopsis.core.alarms.alert_updates import NEW_ALERT
from canopsis.core.alarms.alerts import subjects_of
from canopsis.core.event_types.regroup import JOIN, LEAVE
from canopsis.core.notifications.happenings import PROBLEM_WORDS
from canopsis.core.notifications.paging import holds
from canopsis.core.notifications.paging.alert_clock import AlertClocks, differs_only_in_text, is_no_better
from canopsis.core.notifications.paging.changes import AlarmChange
from canopsis.core.notifications.paging.notice import PRIVATE_RECEIVER, RECOVERY_TIME, Notice, Page
from canopsis.core.notifications.paging.situation import Situation
from canopsis.core.notifications.rule import ActiveRule, Mode
from canopsis.core.status import WEIGHTS


def update_clock(notice: Notice, rule: ActiveRule, situation: Situation) -> None:
    """Update the timer that a rule's delay is compared with: how long the alarm has been failing and matching."""
    if notice.is_failing and not notice.matched_state:  # Earlier releases did not store it.
        notice.matched_state = notice.worst_state = WEIGHTS.index(notice.severity)
    muted_at = None if situation.cause is None else holds.last_mute_time(situation.cause)
    if muted_at != notice.group_muted_at:
        notice.group_muted_at, notice.group_muted_severity = None, 0

    severity = notice.severity
    has_alerts = situation.alarm.alerts or notice.alerts or any(change.alerts for change in situation.changes)
    clocks = AlertClocks(notice, rule, situation) if has_alerts and rule.act.mode is Mode.PAGING else None
    for change in situation.changes if clocks is None else map(clocks.apply_change, situation.changes):
        # If the sender was down, the alarm may have got worse and recovered since the last round.
        if change.state is not None:
            is_muted_with_group = muted_at is not None and notice.worsened_at <= muted_at < change.at
            if not change.state:
                notice.group_muted_at, notice.group_muted_severity = None, 0
            elif severity and WEIGHTS[change.state] > max(severity, notice.group_muted_severity):
                notice.worsened_at = max(notice.worsened_at, change.at)
            elif is_muted_with_group and WEIGHTS[change.state] < severity:
                notice.group_muted_at = muted_at
                notice.group_muted_severity = max(notice.group_muted_severity, severity)
            severity = WEIGHTS[change.state]
        _apply_change(notice, rule, change, situation)

    alarm, alert, now = situation.alarm, situation.alert, situation.now
    state, are_alerts_muted = (alarm.state, False) if clocks is None else clocks.apply_present()
    has_been_ok = not notice.severity
    if WEIGHTS[state] > (0 if has_been_ok else max(notice.severity, notice.group_muted_severity)):
        notice.worsened_at = alarm.updated
    notice.severity = WEIGHTS[state]

    state = state if alarm.open else 0
    matches = bool(state) and (clocks is not None or any(map(rule.matches, subjects_of(alert))))
    if matches and rule.act.pages_any_match:
        notice.armed = True
    if matches and notice.armed:
        notice.matched_state = state
        for subject in filter(rule.matches, subjects_of(alert)) if rule.act.text_fields else ():
            notice.matched_texts = {name: subject[name] for name in rule.act.text_fields}
    elif not _outlasts_match(notice, rule, situation, state=state):
        state = 0
    _observe(notice, rule, failing_state=state, is_muted=are_alerts_muted or holds.is_muted(alert), at=now)


def _outlasts_match(notice: Notice, rule: ActiveRule, situation: Situation, *, state: int) -> bool:
    """Whether the problem of an alarm that no longer matches goes on, in another state or with another text."""
    alert, now = situation.alert, situation.now
    if _continues(notice, state, now) and rule.matches({**alert, "state": notice.matched_state}):
        return True
    first_output = situation.alarm.initial_output
    return now < ends_at(notice) and differs_only_in_text(notice, rule, alert, earlier_output=first_output)


def _apply_change(notice: Notice, rule: ActiveRule, change: AlarmChange, situation: Situation) -> None:
    if JOIN in change.words or LEAVE in change.words:
        notice.regrouped = max(notice.regrouped, change.at)
    # A worker of an earlier release does not list the alerts. Once they are tracked, the alarm itself shows a new one.
    if NEW_ALERT in change.words and not change.alerts and not notice.alerts:
        notice.worsened_at = max(notice.worsened_at, change.at)
    if change.state is None:
        return

    if rule.act.mode is Mode.PAGING and change.matches(notice.rule) and _arms(rule, change):
        notice.armed = True

    if change.at >= notice.observed_at:
        # The lowest state since the last round shows whether the alarm has got worse again.
        notice.severity = min(notice.severity, WEIGHTS[change.state])
        matches = notice.armed and bool(change.state) and change.matches(notice.rule)
        if matches:
            notice.matched_state = change.state
        is_problem = matches or _continues(notice, change.state, change.at)
        if not is_problem and rule.act.text_fields and change.at < ends_at(notice):
            subject = {**situation.alert, "state": change.state}
            is_problem = differs_only_in_text(notice, rule, subject, earlier_output=situation.alarm.initial_output)
        # Records of earlier releases, and those about rules with a notifier, do not list every match.
        lists_every_match = change.matching is not None and rule.act.mode is Mode.PAGING
        if is_problem or lists_every_match or not change.state:
            state = change.state if is_problem else 0
            _observe(notice, rule, failing_state=state, is_muted=change.is_muted, at=change.at)


def ends_at(notice: Notice) -> float:
    """Return when an alarm's recovery becomes final. Infinity while it is still failing, and 0 if it never failed."""
    if notice.since is None:
        return 0.0
    return inf if notice.break_at is None else notice.break_at + RECOVERY_TIME


def _continues(notice: Notice, state: int, at: float) -> bool:
    """Whether an alarm that no longer matches the rule still counts as failing, because it got worse or unknown."""
    return is_no_better(state, notice.matched_state) and at < ends_at(notice)


def _arms(rule: ActiveRule, change: AlarmChange) -> bool:
    if rule.act.pages_any_match or (NEW_ALERT in change.words and rule.act.reports_worse):
        return True
    return not (PROBLEM_WORDS & rule.act.on).isdisjoint(change.words)


def track_queued_message(notice: Notice, change: AlarmChange, now: float) -> None:
    """Start tracking the delivery of a message that was queued without escalation, such as a rule's webhook call."""
    recipient = notice.ensure_recipient(PRIVATE_RECEIVER)
    notification_id = change.queued[notice.rule]
    if recipient.page is None or (recipient.page.at <= change.at and recipient.page.notification_id != notification_id):
        # A sender that was down has not tried the message yet, so the time for its delivery starts now.
        severity = WEIGHTS[change.state or 0]
        recipient.page = Page(notification_id=notification_id, at=change.at, severity=severity, waiting_since=now)
    notice.armed = True


def _observe(notice: Notice, rule: ActiveRule, *, failing_state: int, is_muted: bool, at: float) -> None:
    """Start, pause or resume the timer of an alarm's failure at time ``at``. ``failing_state`` 0 means recovered."""
    # A mute that begins after the problem has ended does not cancel the report about it.
    if failing_state or at < ends_at(notice):
        notice.was_due = not is_muted and (notice.was_due or _was_due_before(notice, rule, at))
    if is_muted:
        notice.unmuted_at, notice.progress = None, None
    elif notice.unmuted_at is None:
        notice.unmuted_at = at

    if not failing_state:
        if notice.is_failing:
            notice.break_at = notice.observed_at = at
        return

    if notice.since is None or at >= ends_at(notice):
        _begin_problem(notice, at)
    elif notice.break_at is not None:
        notice.since += max(0.0, at - notice.break_at)
        notice.break_at, notice.observed_at = None, at
    notice.worst_state = max(notice.worst_state, failing_state, key=WEIGHTS.__getitem__)


def _begin_problem(notice: Notice, at: float) -> None:
    notice.began_at = notice.since = notice.observed_at = at
    notice.break_at = notice.progress = None
    notice.delayed_seconds = 0.0
    notice.worst_state, notice.waited, notice.known_to = 0, 0.0, ()
    # If the sender was down for all of the previous problem, the next message stands for both.
    notice.was_due, notice.is_reported = notice.was_due and not notice.is_reported, False


def _was_due_before(notice: Notice, rule: ActiveRule, at: float) -> bool:
    """Whether the rule should have paged before ``at``: its delay had passed, within its hours, while not muted."""
    if notice.since is None or notice.break_at is not None or notice.unmuted_at is None:
        return False
    due_at = notice.since + rule.act.after
    start = max(due_at, notice.held_for_repair_until(due_at), notice.observed_at, notice.unmuted_at)
    period = rule.schedule.next(start)
    return period is not None and max(start, period.start) < at
