"""Stage 1: updates how long a problem has lasted, and whether a delivered page has reported it."""

from __future__ import annotations

from math import inf

from canopsis.core.event_types.regroup import JOIN, LEAVE
from canopsis.core.notifications.paging import holds, past_problems
from canopsis.core.notifications.paging.delayed_checks import measure_delayed_failures
from canopsis.core.notifications.paging.notice import (
    RECOVERY_TIME,
    Notice,
    Progress,
    notified_destinations,
)
from canopsis.core.notifications.paging.problem_clock import update_clock
from canopsis.core.notifications.paging.situation import Situation
from canopsis.core.notifications.paging.waits import MAX_CAUSE_WAIT
from canopsis.core.notifications.rule import ActiveRule, Mode


def observe_alarm(notice: Notice, rule: ActiveRule | None, situation: Situation) -> None:
    """Bring a notice's clocks up to date, and record which of its problems have been reported."""
    clock, waits = notice.clock, notice.waits
    observed_before = clock.observed_at
    was_due_before, began_before = waits.was_due, clock.began_at
    if rule is not None and rule.act.mode is not Mode.FORWARDING:
        _take_progress_from_cause(notice, rule, situation)
        # A new problem may begin in the changes, so deliveries are first credited to the one before it.
        past_problems.note_if_reported(notice, situation)
        update_clock(notice, rule, situation)
        if rule.act.mode is Mode.PAGING:
            notice.signature = rule.act.signature
            measure_delayed_failures(notice, rule, situation)
            is_new_problem = clock.began_at != began_before
            if is_new_problem:
                waits.owed_until = 0.0
            _note_owed_page(notice, rule, has_come_due=is_new_problem or not was_due_before, situation=situation)
        past_problems.note_if_reported(notice, situation)
    if of_causes := [*situation.cause_notices, *situation.last_cause_notices]:
        notified = notified_destinations([*situation.notices, *of_causes])
        notice.group.known_to = tuple(sorted(notified.union(notice.group.known_to)))
    notice.group.last_cause_id = "" if situation.cause is None else situation.cause.id
    has_just_failed = clock.is_failing or clock.observed_at != observed_before
    if has_just_failed and _is_muted_by_cause(notice, situation):
        waits.was_due, notice.escalation.progress = waits.was_due and _has_outlasted_cause(notice, situation), None
        for tracked in notice.alerts:
            tracked.was_due = tracked.was_due and waits.was_due


def _note_owed_page(notice: Notice, rule: ActiveRule, *, has_come_due: bool, situation: Situation) -> None:
    """Let a first page that fell due within the rule's hours go out after them, if Canopsis held it back."""
    waits = notice.waits
    now = situation.now
    # The sender may have stopped while the page was still owed.
    first_input_at = min([notice.wake_at or inf, *(change.at for change in situation.changes)])
    was_owed_then = waits.owed_until > 0 and first_input_at <= waits.owed_until < now
    is_late = was_owed_then or (waits.was_due and has_come_due)
    if notice.group.under:
        # The cause has the page, unless the alarm leaves its group before anybody was reached.
        is_late = situation.alarm.cause is None and waits.was_due and not notice.updates.is_reported
    has_begun = any(run.started_at >= notice.clock.began_at for run in notice.runs)
    due_at = (notice.clock.since or 0.0) + rule.act.after
    repair_ends_at = waits.held_for_repair_until(due_at)
    if has_begun or notice.seen.unmuted_at is None:
        waits.owed_until = 0.0
    elif notice.clock.is_failing and due_at <= now < repair_ends_at and rule.is_active(due_at):
        # The check may recover during the repair, and fail again just after the hours have ended.
        waits.owed_until = repair_ends_at + RECOVERY_TIME
    elif is_late and not rule.is_active(now + MAX_CAUSE_WAIT):
        waits.owed_until = now + MAX_CAUSE_WAIT


def _take_progress_from_cause(notice: Notice, rule: ActiveRule, situation: Situation) -> None:
    """Copy the root cause's escalation step to a grouped alarm, which resumes from that step if it is ungrouped."""
    waits = notice.waits
    problem = notice.group.problem
    owners = () if problem is None else situation.filter_owners(problem.owners, rule.act)
    for of_cause in (other for other in situation.cause_notices if other.id == notice.group.under):
        for run in (run for run in of_cause.runs if run.owners in (owners, None)):
            # The group's escalation can be older than this alarm, whose next step must not come early.
            shared = run.progress and Progress(run.step, max(run.step_at, notice.clock.began_at + rule.act.after))
            notice.escalation.progress = Progress.furthest([notice.escalation.progress, shared])
            if run.gaps and not rule.is_active(situation.now + MAX_CAUSE_WAIT):
                waits.owed_until = situation.now + MAX_CAUSE_WAIT
            if run.unreached_since is not None:
                waits.waited = max(waits.waited, situation.now - run.unreached_since)
        if situation.cause is None:
            waits.waited = max(waits.waited, of_cause.waits.waited)
    # A mute of the group has ended its escalation.
    joined_at = 0.0 if problem is None else problem.joined_at
    moves = (change.at for change in situation.changes if JOIN in change.words or LEAVE in change.words)
    left_at = min((at for at in moves if at > joined_at), default=inf)
    for cause in situation.former_causes:
        muted_at = left_at if cause.maintenance is not None else holds.last_mute_time(cause)
        if problem is not None and muted_at is not None and problem.changed_at <= muted_at <= left_at:
            notice.escalation.progress = None


def _is_muted_by_cause(notice: Notice, situation: Situation) -> bool:
    """Whether the alarm's root cause is in maintenance, or was muted while this alarm was grouped under it."""
    cause = situation.cause
    if cause is None:
        return False
    muted_at = holds.last_mute_time(cause)
    changed_at = max(
        situation.joined_at(notice), notice.seen.worsened_at, *(alert.changed_at for alert in notice.alerts)
    )
    was_in_group_then = muted_at is not None and changed_at <= muted_at <= (situation.alarm.resolved or inf)
    if was_in_group_then or cause.maintenance is None:
        return was_in_group_then
    # After a restart of the sender, the window may have begun when the problem was already over.
    return cause.maintenance_since < (notice.clock.break_at or inf)


def _has_outlasted_cause(notice: Notice, situation: Situation) -> bool:
    resolved_at = None if situation.cause is None else situation.cause.resolved
    return resolved_at is not None and resolved_at < (notice.clock.break_at or situation.now)
