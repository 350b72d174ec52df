"""Measures a problem by its checks' own times if they were delayed, for example while Canopsis was down.

The other clocks run from the time of processing, so that a slow clock cannot skip a rule's delay. To them, an outage
whose start and end arrive together lasts no time at all.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import inf

from msgspec import structs

from canopsis.core.notifications.messages.context import PastProblem
from canopsis.core.notifications.paging.alert_clock import MAX_ENDED_ALERTS, is_no_better
from canopsis.core.notifications.paging.changes import AlarmChange
from canopsis.core.notifications.paging.notice import RECOVERY_TIME, DelayedFailure, Notice, ProblemBeforeWindow
from canopsis.core.notifications.paging.situation import Situation
from canopsis.core.notifications.rule import ActiveRule

MIN_LAG = 5.0
"""Seconds between a check and its processing from which it counts as delayed."""

HISTORY_AFTER = 86_400.0
"""A problem that ended more than this many seconds ago is not reported."""


def measure_delayed_failures(notice: Notice, rule: ActiveRule, situation: Situation) -> None:
    """Mark a problem as due for a report if it has ended, and was due by the times of its delayed checks."""
    failures = {failure.alert_id: failure for failure in notice.clock.delayed}
    for change in situation.changes:
        at = change.checked_at or change.at
        if change.state is None or not (failures or change.at - at >= MIN_LAG):
            continue
        for alert_id, fails, muted_until in _read_alerts(change, notice):
            failure = failures.get(alert_id)
            is_check_or_mute = change.checked_at or change.marks
            if fails and not is_check_or_mute and failure is not None and failure.predates_window:
                continue  # A timer or a change of group shows the present window, which came after this failure.
            if muted_until == inf or not (fails or change.checked_at or (failure and failure.break_at)):
                # Stop measuring a failure that was muted, or that ended without a check to give the time.
                failures.pop(alert_id, None)
            elif fails and change.checked_at:
                failure = _continue_failure(failure, alert_id, at=at, change=change)
                if failure is not None:
                    failures[alert_id] = structs.replace(failure, muted_until=muted_until)
            elif not fails and failure is not None and failure.break_at is None:
                failures[alert_id] = structs.replace(failure, break_at=at)
                ended = structs.replace(failure, predates_window=change.predates_window)
                _note_if_due(notice, rule, ended, ended_at=at, now=situation.now)

    if not situation.alarm.open and not situation.alarm.state:
        # A sender with a backlog can read the resolved alarm before the change that ended its problem.
        for failure in [failure for failure in failures.values() if failure.break_at is None]:
            del failures[failure.alert_id]
            _note_if_due(notice, rule, failure, ended_at=situation.alarm.updated, now=situation.now)
    notice.clock.delayed = tuple(failures.values())[-MAX_ENDED_ALERTS:]


def _read_alerts(change: AlarmChange, notice: Notice) -> Iterator[tuple[str, bool, float]]:
    """Yield the id of each changed alert, whether it fails for the rule, and until when it is muted."""
    for match in change.alerts:
        matches = notice.rule in (*match.rules, *match.team_rules)
        tracked_states = (tracked.matched_state for tracked in notice.alerts if tracked.id == match.id)
        fails = matches or any(is_no_better(match.state, state) for state in tracked_states)
        muted_until = 0.0
        if match.mute is not None and change.predates_window:
            muted_until = change.pending_until
        elif match.mute is not None:
            muted_until = (match.mute.until or inf) if match.mute.reason == "pending" else inf
        yield match.id, fails, muted_until
    if not change.alerts and not notice.alerts:
        state = change.state or 0
        fails = bool(state) and (change.matches(notice.rule) or is_no_better(state, notice.clock.matched_state))
        is_muted_without_end = change.is_muted and not (change.pending_until or change.predates_window)
        yield "", fails, inf if is_muted_without_end else change.pending_until


def _continue_failure(
    earlier: DelayedFailure | None, alert_id: str, *, at: float, change: AlarmChange
) -> DelayedFailure | None:
    """Return the failure after a failing check, or None if the other clocks measure it well enough."""
    failure = DelayedFailure(alert_id, since=at, lag=change.at - at, predates_window=change.predates_window)
    if earlier is not None:
        if earlier.break_at is None or at < earlier.break_at:
            return earlier
        if at < earlier.break_at + RECOVERY_TIME:
            return structs.replace(failure, since=earlier.since + at - earlier.break_at)
    return failure if failure.lag >= MIN_LAG else None


def _note_if_due(notice: Notice, rule: ActiveRule, failure: DelayedFailure, *, ended_at: float, now: float) -> None:
    due_at = max(failure.since + rule.act.after, failure.muted_until)
    period = rule.schedule.next(due_at)
    was_due = period is not None and max(due_at, period.start) < ended_at
    clock, is_muted = notice.clock, notice.seen.unmuted_at is None
    is_held = not clock.armed or (is_muted and not failure.predates_window) or notice.waits.repair is not None
    if not was_due or is_held or now - ended_at > HISTORY_AFTER:
        return
    clock.delayed_seconds = max(clock.delayed_seconds, ended_at - failure.since)
    if is_muted:
        # The window would clear ``was_due`` again in the next round.
        report_at = now + RECOVERY_TIME if clock.before_window is None else clock.before_window.report_at
        clock.before_window = ProblemBeforeWindow(PastProblem(clock.worst_state, clock.delayed_seconds), report_at)
    else:
        notice.waits.was_due = True
    for tracked in notice.alerts:
        tracked.was_due = tracked.was_due or tracked.id == failure.alert_id
