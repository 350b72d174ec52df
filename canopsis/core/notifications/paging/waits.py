"""Stage 2: decides which problems are due, by looking for a reason to hold their pages."""

from __future__ import annotations

from math import inf

from canopsis.core.alarms.alerts import subjects_of
from canopsis.core.notifications.paging import holds
from canopsis.core.notifications.paging.escalation_and_handover import ALERT_SUMMARY_INTERVAL
from canopsis.core.notifications.paging.evaluation import Evaluation, Owners
from canopsis.core.notifications.paging.notice import (
    RECOVERY_TIME,
    EscalationRun,
    Muting,
    TrackedAlert,
    notice_id,
    notified_destinations,
)
from canopsis.core.notifications.recipients.directory import owners_of
from canopsis.core.notifications.rule import Mode
from canopsis.core.notifications.verdicts import Verdict

MAX_GROUPING_WAIT = 30.0
"""Seconds that a first page waits for grouping that is behind."""

MAX_JOINING_WAIT = 120.0
"""The same, for an alarm whose cause is known already, while a running worker has yet to store it."""

GROUPING_POLL_INTERVAL = 0.5

BACKLOG_LAG = 60.0
"""A failure that was delayed by this many seconds waits for a worker's backlog, for at most this long."""

BACKLOG_POLL_INTERVAL = 4.0

MAX_EXTRA_CAUSE_WAIT = 60.0
"""A follower that is due waits for a younger cause for at most the rule's ``after`` plus this many seconds."""

MAX_CAUSE_WAIT = 300.0
"""Seconds for which a problem that is due waits for its cause and for grouping, whatever these do meanwhile."""


class Waits:
    """Each ``find`` method returns the first reason not to page now, or None."""

    def __init__(self, evaluation: Evaluation) -> None:
        self._evaluation, self._followers, self._alerts = evaluation, evaluation.followers, evaluation.alerts
        self._notice, self._rule, self._situation = evaluation.notice, evaluation.rule, evaluation.situation
        self._alarm, self._now = self._situation.alarm, self._situation.now

    def find_own_hold(self) -> Verdict | None:
        if self._evaluation.awaits_alert:
            return Verdict("ok")
        # A mark that came with the cause is weighed by the cause's notice, which knows who has been notified.
        marks_of_group = self._alarm.with_cause if self._alarm.cause is not None and self._rule.rule.to else ()
        return (
            holds.check_maintenance(self._situation.alert)
            or holds.check_handled(self._situation.alert, ignore=marks_of_group)
            or holds.check_pending(self._situation.alert)
            or (self._mute_of_each_alert() if self._alerts is None else self._alerts.mute)
            or holds.check_duration(self._situation.alert, self._evaluation.due_at, self._now)
            or holds.check_paged_by_hand(self._alarm, self._now)
            or self._schedule_hold()
            or self._repair_hold()
            or self._backlog_hold()
        )

    def find_group_hold(self, own_hold: Verdict | None) -> Verdict | None:
        """Return why the alarms grouped under this one must not be paged for now, such as maintenance, or None."""
        is_escalating = own_hold is None or bool(self._notice.runs or self._evaluation.interrupted)
        return (
            holds.check_maintenance(self._situation.alert)
            or (None if is_escalating else self._wait_for_cause())
            or self._schedule_hold()
        )

    def find_grouping_hold(self) -> Verdict | None:
        """Delay an alarm's first page while grouping has a backlog, because the alarm may be about to be grouped."""
        grouped_until = self._situation.grouped_until
        if (
            grouped_until is None
            or self._notice.runs
            or self._evaluation.interrupted
            or self._rule.act.mode is not Mode.PAGING
        ):
            return None

        due_at = max(
            self._notice.group.regrouped, self._followers_due_at if self._followers else self._evaluation.due_at or 0.0
        )
        grouping_is_behind = grouped_until <= due_at
        until = due_at + MAX_GROUPING_WAIT
        if self._situation.is_joining:
            until = max(until, holds.limit_wait_to_hours(self._rule, due_at + MAX_JOINING_WAIT, self._now))
        waited_too_long = self._now >= min(until, self._wait_limit)
        if not grouping_is_behind or waited_too_long:
            return None
        # Joining a group wakes the alarm anyway. Polling often would only slow down the worker.
        interval = BACKLOG_POLL_INTERVAL if self._situation.is_joining else GROUPING_POLL_INTERVAL
        return Verdict("grouping", until=min(self._now + interval, until, self._wait_limit))

    def _mute_of_each_alert(self) -> Verdict | None:
        """For a rule with a notifier, return a mute if all alerts are muted.

        The alarm itself shows none if, for example, one alert is acknowledged and another is snoozed.
        """
        if self._rule.act.mode is Mode.PAGING or len(self._alarm.alerts) <= 1:
            return None
        mutes = [holds.find_mute(subject) for subject in subjects_of(self._situation.alert)]
        return mutes[0] if mutes and all(mutes) else None

    def _backlog_hold(self) -> Verdict | None:
        """Delay the first page about an old failure while its recovery may still be in a worker's backlog."""
        notice = self._notice
        lags = [failure.lag for failure in notice.clock.delayed if failure.break_at is None]
        if min(lags, default=0.0) < BACKLOG_LAG or notice.runs or notice.recipients:
            return None
        until = holds.limit_wait_to_hours(self._rule, (self._evaluation.due_at or 0.0) + BACKLOG_LAG, self._now)
        if self._now >= until or not self._situation.has_backlog():
            return None
        # Polling thousands of followers would prolong the backlog. Those whose team is paged lose nothing by waiting.
        if not self._is_team_paged_for_cause():
            notice.wake_by(self._now + BACKLOG_POLL_INTERVAL)
        return Verdict("young", until=until)

    def _is_team_paged_for_cause(self) -> bool:
        """Whether a page about the alarm's cause covers it, and its team's escalation is under way."""
        notice, situation = self._notice, self._situation
        if (
            situation.cause is None
            or situation.is_independent
            or self._alerts is not None
            or not notice.updates.is_reported
        ):
            return False
        cause_notice_id = notice_id(notice.rule, situation.cause.id)
        owners = self._evaluation.relevant_owners(owners_of(situation.alert))
        runs = (run for other in situation.cause_notices if other.id == cause_notice_id for run in other.runs)
        return any(run.owners == owners and run.escalates and run.paused_at is None for run in runs)

    def _repair_hold(self) -> Verdict | None:
        repair, due_at = self._notice.waits.repair, self._evaluation.due_at
        if repair is None or due_at is None:
            return None
        until = self._notice.waits.held_for_repair_until(due_at)
        return Verdict("repair", repair.name, until) if self._now < until else None

    def _schedule_hold(self) -> Verdict | None:
        """Hold pages outside the rule's hours. An escalation that has begun first takes its remaining steps."""
        off_hours = holds.check_schedule(self._rule, self._now)
        if off_hours is None:
            return None
        notice, steps = self._notice, self._rule.act.steps
        last_step = len(steps) - 1
        if not notice.runs and self._now < max(
            [notice.waits.owed_until, *(problem.owed_until for problem in self._followers)]
        ):
            return None
        # The escalation may have begun under an earlier alarm or cause.
        for progress in (notice.escalation.progress, *self._evaluation.earlier_progress(self._followers)):
            if progress is not None and progress.step < last_step:
                next_step_at = progress.step_at + steps[progress.step + 1].delay
                if self._now < next_step_at + RECOVERY_TIME + MAX_CAUSE_WAIT and not notice.runs:
                    return None
        for run in (*notice.runs, *self._evaluation.interrupted):
            fallback_may_follow = run.unreached_since is not None and not run.unnotified
            if run.escalates and (run.step < last_step or fallback_may_follow):
                return None
            if self._evaluation.awaits_shift(run) and self._has_shift_begun(run):
                return None
        return None if self._has_news_from_hours() else off_hours

    def _has_shift_begun(self, run: EscalationRun) -> bool:
        addresses = [address for step in self._rule.act.steps for address in step.to]
        directory = self._situation.directory
        audience = directory.audience([*addresses, *directory.fallback], run.owners or (), self._now)
        self._notice.wake_by(audience.valid_until)
        return any(gap not in audience.missing for gap in run.gaps)

    def _has_news_from_hours(self) -> bool:
        """Whether an alert or a worse state fell due within the rule's hours, and no page has followed."""
        notice, rule = self._notice, self._rule
        # Each team has its own summaries, so the oldest page decides.
        pages = (recipient.page for recipient in notice.recipients if recipient.is_current)
        paged_at = min((page.at for page in pages if page), default=inf)
        if not notice.runs or (paged_at == inf and self._alerts is None):
            return False
        if self._alerts is None:
            is_worse = all(
                recipient.page.severity < notice.seen.severity for recipient in notice.recipients if recipient.page
            )
            return is_worse and rule.act.reports_worse and rule.is_active(notice.seen.worsened_at)
        for tracked in self._alerts.find_due():
            owners = self._alerts.owners_of(tracked)
            has_begun = bool(tracked.paged) or any(run.serves(owners) for run in notice.runs)
            if has_begun and tracked.news_at <= paged_at:
                continue
            has_steps_left = tracked.progress is not None and tracked.progress.step + 1 < len(rule.act.steps)
            # Until an alert's first page, a recovery or a change of state does not move the time when it fell due.
            fell_due_at = max(tracked.changed_at if tracked.paged else 0.0, tracked.since + self._evaluation.after)
            lacks_page = not tracked.is_reported or self._awaits_summary(tracked, owners)
            if has_steps_left or (lacks_page and rule.is_active(fell_due_at)):
                return True
        return False

    def _awaits_summary(self, tracked: TrackedAlert, owners: Owners) -> bool:
        """Whether one of an alert's recipients will learn of it only from their next summary."""
        names = {name for run in self._notice.runs if run.serves(owners) for name in run.audience}
        return any(
            recipient.page.at < tracked.news_at <= recipient.alerts_named_at + ALERT_SUMMARY_INTERVAL
            for recipient in self._notice.recipients
            if recipient.name in names and recipient.page is not None
        )

    def _wait_for_cause(self) -> Verdict | None:
        """Return a reason to delay the first page about the alarms grouped under this root cause, or None.

        If the root cause has recovered, they will probably clear at their next check. If it has only just begun, it may
        still recover, or be grouped under another alarm itself.
        """
        if self._alarm.state:
            reason, until = "young", max(self._followers_due_at, self._alarm.pending_until or 0.0)
        else:
            reason, until = "recovering", inf
        until = holds.limit_wait_to_hours(self._rule, min(until, self._wait_limit), self._now)
        if self._now >= until or self._has_known_follower():
            return None
        return Verdict(reason, until=until)

    def _has_known_follower(self) -> bool:
        """Whether the first recipients of some follower know of it, so that waiting would only delay its steps."""
        notified = notified_destinations(self._situation.notices)
        for owners, known_to in {
            (follower.owners, follower.known_to) for follower in self._followers if not follower.muting
        }:
            names = self._situation.directory.audience(self._rule.rule.to, owners, self._now).responsible
            if names and notified.union(known_to).issuperset(names):
                return True
        return False

    @property
    def _wait_limit(self) -> float:
        """The latest time to which a group's first page may be delayed: ``MAX_CAUSE_WAIT`` after it became due."""
        due_times = [follower.due_at for follower in self._followers if follower.muting is Muting.NONE] + [
            self._evaluation.due_at
        ]
        return min(filter(None, due_times), default=self._now) + MAX_CAUSE_WAIT

    @property
    def _followers_due_at(self) -> float:
        began = max(self._alarm.created, self._notice.clock.since or 0.0)
        # A muted follower that is OK has no due time.
        first_due_at = min((problem.due_at for problem in self._followers if problem.due_at), default=began)
        return max(
            first_due_at,
            min(began + self._evaluation.after, first_due_at + self._evaluation.after + MAX_EXTRA_CAUSE_WAIT),
        )
