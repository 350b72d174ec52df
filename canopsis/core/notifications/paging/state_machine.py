"""The state machine that decides whether one notification rule pages for one alarm.

=========  ==========================================================  ===================================
Phase      Entered when                                                Effect on the escalation
=========  ==========================================================  ===================================
waiting    The alarm is OK, does not match the rule, or has not yet    Paused. It ends after 5 minutes.
           lasted for the rule's delay.
held       The rule is outside its hours and has no steps left, or     Paused, likewise.
           the first page waits for a cause or for grouping.
held       Maintenance or a delay rule mutes the alarm, pages about    Ended.
           its root cause cover it, or the rule is gone.
handled    Somebody acknowledged, snoozed or cancelled the alarm.      Ended.
notifying  The alarm, or one grouped under it, needs attention.        Started, or continued.
closed     The alarm is resolved, and its end has been reported.       Kept for the entity's next alarm.
=========  ==========================================================  ===================================

Any phase but ``closed`` can follow any other, because the phase is derived from the alarm's current state. An input (a
change, a timer, a delivery result, a handover, an edit) only triggers a new evaluation, so a late or repeated input is
harmless. An escalation that has ended starts again from its first step, with a new page.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from math import inf

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.event_types.regroup import LEAVE
from canopsis.core.notifications.messages.context import Occasion
from canopsis.core.notifications.messages.wording import title_of
from canopsis.core.notifications.paging import holds, past_problems
from canopsis.core.notifications.paging.alert_problems import AlertProblems
from canopsis.core.notifications.paging.delayed_checks import measure_delayed_failures
from canopsis.core.notifications.paging.escalation_and_handover import Escalator
from canopsis.core.notifications.paging.notice import (
    RECOVERY_TIME,
    SINGLE_PAGE,
    EscalationRun,
    Muting,
    Notice,
    Phase,
    Problem,
    Progress,
    notice_id,
)
from canopsis.core.notifications.paging.problem_clock import ends_at, update_clock
from canopsis.core.notifications.paging.situation import Situation
from canopsis.core.notifications.recipients.directory import owners_of
from canopsis.core.notifications.rule import BY_HAND, ActiveRule, Mode
from canopsis.core.notifications.verdicts import Verdict

MAX_GROUPING_WAIT = 30.0
"""Seconds that a first page waits for grouping that is behind."""

MAX_JOINING_WAIT = 120.0
"""The same, for an alarm whose cause is known already, while a running worker has yet to store it."""

GROUPING_POLL_INTERVAL = 0.5

BACKLOG_LAG = 60.0
"""A failure that was delayed by this many seconds waits for a worker's backlog, for at most this long."""

BACKLOG_POLL_INTERVAL = 4.0

FLAPPING_DELAY = 5.0
"""A flapping alarm has shown that it is a problem. It waits only this many seconds, for its cause to be found."""

MAX_EXTRA_CAUSE_WAIT = 60.0
"""A follower that is due waits for a younger cause for at most the rule's ``after`` plus this many seconds."""

MAX_CAUSE_WAIT = 300.0
"""Seconds for which a problem that is due waits for its cause and for grouping, whatever these do meanwhile."""

INDEPENDENT_LEAD = 60.0
"""An alarm that was paged keeps its own escalation if it began this many seconds before its cause."""

_PHASE_OF_STAGE = {"handled": Phase.HANDLED, "lasts": Phase.WAITING}
_ENDS_ESCALATION = holds.MUTES | {"folded", "no_rule"}

Owners = tuple[str, ...]


@dataclass(slots=True)
class _Demand:
    """The alarms of one group that share an escalation, because they have the same team, owner and assignee.

    Attributes:
        active: The alarms that nobody has muted.
        acknowledged: The grouped alarms that an acknowledgement or a snooze of the root cause covers.
        follower_muted_at: When a grouped alarm was last muted, not counting alarms covered by the root cause's mute.
        cause_may_return: The root cause belongs here, and has recovered too recently for its problem to have ended.
    """

    active: list[Problem] = field(default_factory=list)
    acknowledged: list[Problem] = field(default_factory=list)
    follower_muted_at: float = 0.0
    cause_may_return: bool = False


def observe_alarm(notice: Notice, rule: ActiveRule | None, situation: Situation) -> None:
    """Bring a notice's clocks up to date, and record which of its problems have been reported."""
    observed_before = notice.observed_at
    was_due_before, began_before = notice.was_due, notice.began_at
    if rule is not None and rule.act.mode is not Mode.FORWARDING:
        _take_progress_from_cause(notice, rule, situation)
        # A new problem may begin in the changes, so deliveries are first credited to the one before it.
        past_problems.note_if_reported(notice, situation)
        update_clock(notice, rule, situation)
        if rule.act.mode is Mode.PAGING:
            notice.signature = rule.act.signature
            measure_delayed_failures(notice, rule, situation)
            has_come_due = not was_due_before or notice.began_at != began_before
            _note_owed_page(notice, rule, has_come_due=has_come_due, now=situation.now)
        past_problems.note_if_reported(notice, situation)
    if of_causes := [*situation.cause_notices, *situation.last_cause_notices]:
        notified = _notified_destinations([*situation.notices, *of_causes])
        notice.known_to = tuple(sorted(notified.union(notice.known_to)))
    notice.last_cause_id = "" if situation.cause is None else situation.cause.id
    has_just_failed = notice.is_failing or notice.observed_at != observed_before
    if has_just_failed and _is_muted_by_cause(notice, situation):
        notice.was_due, notice.progress = notice.was_due and _has_outlasted_cause(notice, situation), None
        for tracked in notice.alerts:
            tracked.was_due = tracked.was_due and notice.was_due


def _note_owed_page(notice: Notice, rule: ActiveRule, *, has_come_due: bool, now: float) -> None:
    """Let a first page that fell due within the rule's hours go out after them, if Canopsis itself was late."""
    # The page may have been waiting for its cause when the sender stopped.
    has_missed_timer = notice.wake_at is not None and notice.wake_at <= notice.owed_until < now
    has_begun = any(run.started_at >= notice.began_at for run in notice.runs)
    if not notice.was_due or has_begun:
        notice.owed_until = 0.0
    elif (has_come_due or has_missed_timer) and not notice.under and not rule.is_active(now + MAX_CAUSE_WAIT):
        notice.owed_until = now + MAX_CAUSE_WAIT


def advance_notice(
    notice: Notice, rule: ActiveRule | None, followers: Collection[Problem], situation: Situation
) -> list[Escalator]:
    """Decide whether a rule pages for an alarm now, and return an ``Escalator`` for each active escalation.

    ``notice`` is the rule's stored state for the alarm, and is updated in place. ``rule`` is None if the rule is gone.
    ``followers`` are the alarms that are grouped under this alarm.
    """
    was_follower = bool(notice.under)
    muted_since = 0.0 if notice.problem is None else notice.problem.muted_at
    notice.under, notice.problem, notice.wake_at = "", None, None

    if not situation.alarm.open:
        notice.entity_id, notice.phase = situation.alarm.entity_id, Phase.WAITING
        _pause_runs(notice, notice.runs, situation.now)
        if notice.armed and not notice.log and not notice.recipients:
            # The alarm was over before the first round, and ``why`` needs a reason.
            notice.record(situation.now, holds.check_maintenance(situation.alert) or Verdict("ok"))
    elif rule is None and notice.rule != BY_HAND:
        _enter_hold(notice, Verdict("no_rule"), situation.now)
    elif rule is not None and rule.act.mode is Mode.FORWARDING:
        _end_runs(notice, notice.runs)  # The rule may have paged before it was edited.
        notice.phase = Phase.WAITING
    elif rule is not None:
        return _Transition(notice, rule, followers, situation, was_follower=was_follower, muted_since=muted_since).run()
    return []


def keeps_own_escalation(
    alarm: Alarm, cause: Alarm | None, notices: Collection[Notice], rules: Mapping[str, ActiveRule]
) -> bool:
    """Whether an alarm keeps paging separately from its root cause: it began well before, and is already escalating."""
    if cause is None:
        return False
    for notice in notices:
        rule = rules.get(notice.rule)
        if rule is not None and rule.act.mode is Mode.PAGING and notice.runs and notice.since is not None:
            # The problem can be older than the rule that measures it.
            began_at = min(notice.since, alarm.updated)
            if began_at < cause.updated - max(INDEPENDENT_LEAD, rule.act.after):
                return True
    return False


def close_notice(notice: Notice) -> None:
    notice.phase, notice.wake_at = Phase.CLOSED, None
    notice.under, notice.problem = "", None


def _notified_destinations(notices: Iterable[Notice]) -> set[str]:
    """Return the destinations that were sent a page or an update, and not the end of the problem."""
    recipients = (each for notice in notices if not notice.has_ended for each in notice.recipients)
    return {each.name for each in recipients if each.page is None or not each.page.is_past}


def _take_progress_from_cause(notice: Notice, rule: ActiveRule, situation: Situation) -> None:
    """Copy the root cause's escalation step to a grouped alarm, which resumes from that step if it is ungrouped."""
    owners = () if notice.problem is None else situation.filter_owners(notice.problem.owners, rule.act)
    for of_cause in (each for each in situation.cause_notices if each.id == notice.under):
        for run in (each for each in of_cause.runs if each.owners in (owners, None)):
            notice.progress = Progress.furthest([notice.progress, run.progress])
            if run.unreached_since is not None:
                notice.waited = max(notice.waited, situation.now - run.unreached_since)
    # A mute of the group has ended its escalation.
    left_at = max((change.at for change in situation.changes if LEAVE in change.words), default=inf)
    for cause in situation.former_causes:
        muted_at = left_at if cause.maintenance is not None else holds.last_mute_time(cause)
        if notice.problem is not None and muted_at is not None and notice.problem.changed_at <= muted_at <= left_at:
            notice.progress = None


def _is_muted_by_cause(notice: Notice, situation: Situation) -> bool:
    """Whether the alarm's root cause is in maintenance, or was muted while this alarm was grouped under it."""
    cause = situation.cause
    if cause is None:
        return False
    muted_at = holds.last_mute_time(cause)
    changed_at = max(situation.joined_at(notice), notice.worsened_at, *(alert.changed_at for alert in notice.alerts))
    was_in_group_then = muted_at is not None and changed_at <= muted_at <= (situation.alarm.resolved or inf)
    if was_in_group_then or cause.maintenance is None:
        return was_in_group_then
    # After a restart of the sender, the window may have begun when the problem was already over.
    return cause.maintenance_since < (notice.break_at or inf)


def _has_outlasted_cause(notice: Notice, situation: Situation) -> bool:
    resolved_at = None if situation.cause is None else situation.cause.resolved
    return resolved_at is not None and resolved_at < (notice.break_at or situation.now)


def release_recipients(notice: Notice) -> None:
    """Flag the recipients who are no longer responsible for an alarm, so they get a new page if that changes back."""
    if notice.rule == BY_HAND:
        return
    responsible = {name for run in notice.runs for name in run.audience}
    for recipient in notice.recipients:
        if recipient.name not in responsible:
            recipient.is_current = False


def _enter_hold(notice: Notice, verdict: Verdict, now: float, *, log: bool = True) -> None:
    """Stop a rule's paging for an alarm. The reason in ``verdict`` decides whether its escalations pause or end."""
    _pause_runs(notice, notice.runs, now)
    notice.phase = Phase.HELD if verdict.reason == "pending" else _PHASE_OF_STAGE.get(verdict.stage, Phase.HELD)
    if verdict.stage == "handled":
        # A run for late followers outlasts their short breaks, although the cause is acknowledged.
        _end_runs(notice, [run for run in notice.runs if run.muted_at is None])
    elif verdict.reason in _ENDS_ESCALATION:
        _end_runs(notice, notice.runs)

    # The end of a mute changes the alarm, which is an input by itself.
    if verdict.until is not None and verdict.reason not in holds.MUTES:
        notice.wake_by(verdict.until)
    if log and verdict.reason != "grouping":
        notice.record(now, verdict)


def _pause_runs(notice: Notice, runs: Collection[EscalationRun], now: float) -> None:
    for run in runs:
        notice.stop_waiting(run, now)
        if run.paused_at is None:
            run.paused_at = now


def _end_runs(notice: Notice, runs: Collection[EscalationRun]) -> None:
    if runs:
        notice.runs = [run for run in notice.runs if not any(run is ended for ended in runs)]
        release_recipients(notice)


class _Transition:
    """Decides whether one notification rule pages for an open alarm now, and updates its escalations."""

    def __init__(
        self,
        notice: Notice,
        rule: ActiveRule,
        followers: Collection[Problem],
        situation: Situation,
        *,
        was_follower: bool,
        muted_since: float,
    ) -> None:
        self._notice = notice
        self._rule = rule
        # When a cause gets a cause itself, its followers move there too. Their notices may not show that yet.
        can_have_followers = rule.act.mode is Mode.PAGING and situation.alarm.cause is None
        self._followers = followers if can_have_followers else ()
        self._situation = situation
        self._alarm, self._alert, self._now = situation.alarm, situation.alert, situation.now
        self._was_follower = was_follower
        self._muted_since = muted_since
        self._after = min(rule.act.after, FLAPPING_DELAY) if situation.is_flapping else rule.act.after
        self._alerts = AlertProblems(notice, rule.act, situation, after=self._after) if notice.alerts else None
        self._awaits_alert = self._alerts is not None and self._alerts.awaits_return
        self._interrupted: list[EscalationRun] = []
        """The escalations that ended in this round because a mute of the cause did."""

    def run(self) -> list[Escalator]:
        notice = self._notice
        self._resume_returned_problem()
        _end_runs(notice, [run for run in notice.runs if self._has_expired(run)])

        # Escalations that owe only one page continue even while the alarm's other escalations are held.
        single_runs = [run for run in notice.runs if SINGLE_PAGE in (run.owners or ())]
        notice.runs = [run for run in notice.runs if SINGLE_PAGE not in (run.owners or ())]
        if self._is_paged_through_cause():
            self._follow_cause()
            escalators = []
        else:
            escalators = self._escalate()
        if self._alerts is not None:
            self._alerts.set_timers()
            escalators += self._deliver_single_pages(self._alerts, single_runs)
        return escalators

    def _deliver_single_pages(self, alerts: AlertProblems, runs: Collection[EscalationRun]) -> list[Escalator]:
        """Escalate until one page has named the alerts that ended early, or that another team acknowledged."""
        notice, now = self._notice, self._now
        owed = alerts.find_acknowledged_by_others() if notice.armed and not self._alarm.with_cause else []
        if owed and (off_hours := holds.check_schedule(self._rule, now)) and not runs:
            notice.wake_by(off_hours.until or inf)
            owed = []
        own = structs.replace(self._own_problem(), joined_at=0.0)
        # The page about the cause also stands for the ended alerts of the same recipients.
        through_cause = alerts.group_by_owners(alerts.find_due()) if notice.under else {}
        ended = [tracked for tracked in alerts.find_ended() if alerts.owners_of(tracked) not in through_cause]
        escalators = []
        for owners, group in alerts.group_by_owners([*owed, *ended]).items():
            run = next((run for run in runs if run.serves(owners)), None) or EscalationRun(
                owners=(*owners, SINGLE_PAGE), escalates=False, started_at=now, step_at=now, reminded_at=now
            )
            notice.runs.append(run)
            problems = [alerts.build_problem(tracked, own) for tracked in group]
            escalators.append(Escalator(run, problems, notice=notice, rule=self._rule.act, situation=self._situation))
        return escalators

    def _escalate(self) -> list[Escalator]:
        notice = self._notice
        outdated = [run for run in notice.runs if self._has_mute_changed(run)]
        # Followers that the mute never covered keep their place in the escalation when it ends.
        active = (run for run in outdated if run.escalates and run.paused_at is None)
        self._interrupted = [run for run in active if (self._muted_at or 0.0) < (run.muted_at or 0.0)]
        _end_runs(notice, outdated)
        for run in notice.runs:
            run.muted_at = self._muted_at

        own_hold = self._own_hold()
        group_hold = self._group_hold(own_hold) if self._followers else None
        for hold in (own_hold, group_hold):
            if (
                hold is not None
                and hold.reason in ("young", "recovering", "by_hand", "repair")
                and hold.until is not None
            ):
                notice.wake_by(hold.until)
        if own_hold is not None and (not self._followers or group_hold is not None):
            self._hold(group_hold or own_hold)
            return []

        demands = self._collect_demands(own_hold, include_followers=group_hold is None)
        grouping_hold = self._grouping_hold(demands)
        if grouping_hold is not None:
            self._hold(grouping_hold)
            return []

        escalators = self._update_runs(demands)
        if not escalators:
            self._hold(own_hold or Verdict("ok"))
            return []

        notice.phase = Phase.NOTIFYING
        period = self._rule.schedule.at(self._now)
        notice.wake_by(inf if period is None else period.stop)
        return escalators

    def _hold(self, verdict: Verdict) -> None:
        # The worker records why a rule with a notifier sends nothing.
        log = self._rule.act.mode is Mode.PAGING and self._is_concerned
        runs = self._notice.runs
        _enter_hold(self._notice, verdict, self._now, log=log)
        if verdict.reason == "pending" and self._alarm.followers is not None:
            # A delay rule mutes only the cause. Followers that fail again with it continue at their step.
            self._notice.runs = runs

    @property
    def _muted_at(self) -> float | None:
        """When the alarm was acknowledged, snoozed or cancelled. None if it was not, or is grouped under another."""
        return holds.last_mute_time(self._alarm) if self._alarm.cause is None and not self._awaits_alert else None

    def _has_mute_changed(self, run: EscalationRun) -> bool:
        """Whether the alarm was acknowledged or snoozed since the escalation last advanced, or a mute has ended."""
        before, now = run.muted_at, self._muted_at
        if before is None or now is None or now >= before:
            return before != now
        # The later of two mutes has ended. That matters only for followers that the earlier one does not cover.
        unmuted = (each for each in self._followers if each.muting is not Muting.BY_ITSELF)
        return any(now < problem.changed_at <= before for problem in unmuted)

    @property
    def _is_concerned(self) -> bool:
        return self._notice.armed or bool(self._followers) or bool(self._notice.recipients)

    def _resume_returned_problem(self) -> None:
        """Resume an escalation that was paused by a recovery, if the alarm has failed again since, even briefly."""
        notice = self._notice
        observed_at = {self._relevant_owners(owners_of(self._alert)): notice.observed_at}
        if self._alerts is not None:
            groups = self._alerts.group_by_owners(tracked for tracked in notice.alerts if tracked.mute is None)
            observed_at = {owners: max(tracked.observed_at for tracked in group) for owners, group in groups.items()}
        for run in notice.runs:
            if run.owners is None or run.paused_at is None or run.started_at < notice.began_at:
                continue
            # Other alerts can keep the notice's problem going after that of this escalation has ended.
            is_in_time = self._alerts is None or any(
                (tracked.observed_at if tracked.muted_at else tracked.joined_at) < run.paused_at + RECOVERY_TIME
                for tracked in groups.get(run.owners, ())
            )
            if is_in_time and run.paused_at < observed_at.get(run.owners, 0.0):
                run.paused_at = None

    def _has_expired(self, run: EscalationRun) -> bool:
        # While the sender was down, a problem can have ended and another begun.
        is_for_earlier_problem = run.started_at < self._notice.began_at and not self._followers
        has_paused_long = run.paused_at is not None and self._now >= run.paused_at + RECOVERY_TIME
        return is_for_earlier_problem or (has_paused_long and not self._awaits_shift(run))

    def _awaits_shift(self, run: EscalationRun) -> bool:
        """Whether the rule's hours have ended before anybody was on call for an escalation."""
        notice = self._notice
        had_gap = run.escalates and any(obstacle.reason == "gap" for obstacle in run.obstacles)
        if not had_gap or not notice.is_failing or self._rule.is_active(self._now):
            return False
        return not any(recipient.via_rota and recipient.is_current for recipient in notice.recipients)

    def _has_shift_begun(self, run: EscalationRun) -> bool:
        addresses = [address for step in self._rule.act.steps for address in step.to]
        audience = self._situation.directory.audience(addresses, run.owners or (), self._now)
        self._notice.wake_by(audience.valid_until)
        return any(name not in run.audience for name in audience.destinations)

    # The alarm by itself

    @property
    def _due_at(self) -> float | None:
        """When the alarm will have outlasted the rule's delay. None while it is OK or does not match the rule."""
        notice = self._notice
        if notice.since is None or notice.break_at is not None:
            return None
        return notice.since + self._after if self._alerts is None else self._alerts.due_at

    def _own_hold(self) -> Verdict | None:
        if self._awaits_alert:
            return Verdict("ok")
        # A mark that came with the cause is weighed by the cause's notice, which knows who has been notified.
        marks_of_group = self._alarm.with_cause if self._alarm.cause is not None and self._rule.rule.to else ()
        return (
            holds.check_maintenance(self._alert)
            or holds.check_handled(self._alert, ignore=marks_of_group)
            or holds.check_pending(self._alert)
            or (None if self._alerts is None else self._alerts.mute)
            or holds.check_duration(self._alert, self._due_at, self._now)
            or holds.check_paged_by_hand(self._alarm, self._now)
            or self._schedule_hold()
            or self._repair_hold()
            or self._backlog_hold()
        )

    def _backlog_hold(self) -> Verdict | None:
        """Delay the first page about an old failure while its recovery may still be in a worker's backlog."""
        notice = self._notice
        lags = [failure.lag for failure in notice.delayed if failure.break_at is None]
        if min(lags, default=0.0) < BACKLOG_LAG or notice.runs or notice.recipients:
            return None
        until = holds.limit_wait_to_hours(self._rule, (self._due_at or 0.0) + BACKLOG_LAG, self._now)
        if self._now >= until or not self._situation.has_backlog():
            return None
        notice.wake_by(self._now + BACKLOG_POLL_INTERVAL)
        return Verdict("young", until=until)

    def _repair_hold(self) -> Verdict | None:
        repair, due_at = self._notice.repair, self._due_at
        if repair is None or due_at is None:
            return None
        until = self._notice.held_for_repair_until(due_at)
        return Verdict("repair", repair.name, until) if self._now < until else None

    def _schedule_hold(self) -> Verdict | None:
        """Hold pages outside the rule's hours. An escalation that has begun first takes its remaining steps."""
        notice, steps = self._notice, self._rule.act.steps
        last_step = len(steps) - 1
        if not notice.runs and self._now < max(
            [notice.owed_until, *(problem.owed_until for problem in self._followers)]
        ):
            return None
        # The escalation may have begun under an earlier alarm or cause.
        for progress in (notice.progress, *self._earlier_progress(self._followers)):
            if progress is not None and progress.step < last_step:
                next_step_at = progress.step_at + steps[progress.step + 1].delay
                if self._now < next_step_at + RECOVERY_TIME + MAX_CAUSE_WAIT and not notice.runs:
                    return None
        for run in (*notice.runs, *self._interrupted):
            fallback_may_follow = run.unreached_since is not None and not run.unnotified
            if run.escalates and (run.step < last_step or fallback_may_follow):
                return None
            if self._awaits_shift(run) and self._has_shift_begun(run):
                return None
        off_hours = holds.check_schedule(self._rule, self._now)
        return None if off_hours is None or self._has_news_from_hours() else off_hours

    def _has_news_from_hours(self) -> bool:
        """Whether an alert or a worse state fell due within the rule's hours, and no page has followed."""
        notice, rule = self._notice, self._rule
        # Each team has its own summaries, so the oldest page decides.
        pages = (recipient.page for recipient in notice.recipients if recipient.is_current)
        paged_at = min((page.at for page in pages if page), default=inf)
        if not notice.runs or paged_at == inf:
            return False
        if self._alerts is None:
            is_worse = all(
                recipient.page.severity < notice.severity for recipient in notice.recipients if recipient.page
            )
            return is_worse and rule.act.reports_worse and rule.is_active(notice.worsened_at)
        return any(
            not tracked.is_reported and rule.is_active(max(tracked.changed_at, tracked.since + self._after))
            for tracked in self._alerts.find_due()
            if paged_at < tracked.news_at
        )

    def _own_problem(self, muting: Muting = Muting.NONE) -> Problem:
        notice = self._notice
        joined_at = self._situation.joined_at(notice)
        return Problem(
            alarm_id=self._alarm.id,
            name=title_of(self._alert),
            owners=owners_of(self._alert),
            severity=notice.severity,
            due_at=self._due_at or 0.0,
            joined_at=joined_at,
            changed_at=max(joined_at, notice.worsened_at),
            muting=muting,
            muted_at=0.0 if muting is Muting.NONE else self._muted_since or self._now,
            progress=notice.progress,
            owed_until=notice.owed_until,
            # An escalation that has begun keeps its clock during a wait.
            known_to=() if notice.progress else notice.known_to,
        )

    # The alarm as a follower

    def _is_paged_through_cause(self) -> bool:
        if self._rule.act.mode is not Mode.PAGING or self._alarm.cause is None:
            return False
        return not self._situation.is_independent

    def _follow_cause(self) -> None:
        notice, alarm = self._notice, self._alarm
        assert alarm.cause is not None  # noqa: S101 - checked by _is_paged_through_cause
        notice.progress = Progress.furthest([notice.progress, *(run.progress for run in notice.runs)])
        _end_runs(notice, notice.runs)

        hold = self._own_hold()
        if hold is None:
            is_muted_with_cause = any(getattr(alarm, mark) is not None for mark in alarm.with_cause)
            notice.problem = self._own_problem(Muting.WITH_CAUSE if is_muted_with_cause else Muting.NONE)
        elif hold.reason in holds.MUTES and self._was_follower:
            # The cause's notice must be able to tell a follower that was muted from one that has recovered.
            notice.problem = self._own_problem(Muting.BY_ITSELF)

        if notice.problem is not None and self._alerts is not None:
            alerts = self._alerts.find_due() if hold is None else notice.alerts
            notice.problem = self._alerts.summarise_for_cause(notice.problem, alerts)
        if notice.problem is not None:
            notice.under, notice.cause_name = notice_id(notice.rule, alarm.cause.alarm_id), alarm.cause.name
        self._hold(hold or Verdict("folded", alarm.cause.name))

    # The alarm as a cause

    def _group_hold(self, own_hold: Verdict | None) -> Verdict | None:
        """Return why the alarms grouped under this one must not be paged for now, such as maintenance, or None."""
        is_escalating = own_hold is None or bool(self._notice.runs or self._interrupted)
        return (
            holds.check_maintenance(self._alert)
            or (None if is_escalating else self._wait_for_cause())
            or self._schedule_hold()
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
        notified = _notified_destinations(self._situation.notices)
        for owners, known_to in {(each.owners, each.known_to) for each in self._followers if not each.muting}:
            names = self._situation.directory.audience(self._rule.rule.to, owners, self._now).destinations
            if names and notified.union(known_to).issuperset(names):
                return True
        return False

    @property
    def _wait_limit(self) -> float:
        """The latest time to which a group's first page may be delayed: ``MAX_CAUSE_WAIT`` after it became due."""
        due_times = [each.due_at for each in self._followers if each.muting is Muting.NONE] + [self._due_at]
        return min(filter(None, due_times), default=self._now) + MAX_CAUSE_WAIT

    @property
    def _followers_due_at(self) -> float:
        began = max(self._alarm.created, self._notice.since or 0.0)
        # A muted follower that is OK has no due time.
        first_due_at = min((problem.due_at for problem in self._followers if problem.due_at), default=began)
        return max(first_due_at, min(began + self._after, first_due_at + self._after + MAX_EXTRA_CAUSE_WAIT))

    def _grouping_hold(self, demands: dict[Owners, _Demand]) -> Verdict | None:
        """Delay an alarm's first page while grouping has a backlog, because the alarm may be about to be grouped."""
        grouped_until = self._situation.grouped_until
        if grouped_until is None or self._notice.runs or self._interrupted or self._rule.act.mode is not Mode.PAGING:
            return None
        if not any(demand.active for demand in demands.values()):
            return None

        due_at = max(self._notice.regrouped, self._followers_due_at if self._followers else self._due_at or 0.0)
        grouping_is_behind = grouped_until <= due_at
        until = due_at + MAX_GROUPING_WAIT
        if self._situation.is_joining:
            until = max(until, holds.limit_wait_to_hours(self._rule, due_at + MAX_JOINING_WAIT, self._now))
        waited_too_long = self._now >= min(until, self._wait_limit)
        if not grouping_is_behind or waited_too_long:
            return None
        return Verdict("grouping", until=self._now + GROUPING_POLL_INTERVAL)

    # Escalation runs

    def _collect_demands(self, own_hold: Verdict | None, *, include_followers: bool) -> dict[Owners, _Demand]:
        demands: dict[Owners, _Demand] = {}
        # A page about the alarm itself covers it, whenever it joined a group.
        own = structs.replace(self._own_problem(), joined_at=0.0)
        if self._alerts is not None:
            for owners, group in self._alerts.group_by_owners(self._notice.alerts).items():
                last_mute = max((tracked.muted_at for tracked in group if tracked.mute), default=0.0)
                demands[owners] = _Demand(follower_muted_at=last_mute)
            for tracked in self._alerts.find_due() if own_hold is None else ():
                demands[self._alerts.owners_of(tracked)].active.append(self._alerts.build_problem(tracked, own))
        elif own_hold is None:
            demands[self._relevant_owners(own.owners)] = _Demand(active=[own])
        elif own_hold.reason in holds.MUTES:
            demands[self._relevant_owners(own.owners)] = _Demand()

        muted_at = holds.last_mute_time(self._alarm)
        followers = self._followers if include_followers else ()
        demand_by_owners = {
            owners: demands.setdefault(self._relevant_owners(owners), _Demand())
            for owners in dict.fromkeys(problem.owners for problem in followers)
        }
        for problem in followers:
            demand = demand_by_owners[problem.owners]
            was_in_group_then = muted_at is not None and problem.changed_at <= muted_at
            if not was_in_group_then:
                demand.follower_muted_at = max(demand.follower_muted_at, problem.muted_at)
            if problem.muting is Muting.BY_ITSELF:
                continue
            if problem.muting is Muting.WITH_CAUSE or was_in_group_then:
                demand.acknowledged.append(problem)
            else:
                demand.active.append(problem)

        is_in_break = not self._notice.is_failing and self._now < ends_at(self._notice)
        if is_in_break and muted_at is None and (shared := demands.get(self._relevant_owners(own.owners))):
            shared.cause_may_return = True
        return demands

    def _relevant_owners(self, owners: Owners) -> Owners:
        return self._situation.filter_owners(owners, self._rule.act)

    def _update_runs(self, demands: dict[Owners, _Demand]) -> list[Escalator]:
        """Start, continue, pause or end the escalation for each combination of team, owner and assignee."""
        notice = self._notice
        self._carry_over_runs(demands)
        _pause_runs(notice, [run for run in notice.runs if run.owners not in demands], self._now)

        escalators = []
        for owners, demand in demands.items():
            escalates = bool(demand.active)
            needs_announcement = bool(demand.acknowledged) and not self._is_known_to(owners)
            if not needs_announcement:
                self._situation.taken_over.update(problem.alarm_id for problem in demand.acknowledged)
            run = next((each for each in notice.runs if each.owners == owners), None)

            if not escalates and not needs_announcement:
                if run is not None:
                    self._retire_run(run, demand)
                continue

            # While nobody has been reached, a run whose problems have recovered also serves the acknowledged ones.
            if run is None:
                run = self._start_run(owners, escalates=escalates)
                notice.progress = None
            elif run.escalates != escalates and not _awaits_return(run, demand):
                run = self._replace_run(run, owners, demand)
            run.paused_at = None
            if escalates:
                run.follower_muted_at = demand.follower_muted_at
            problems = demand.active + demand.acknowledged if needs_announcement else demand.active
            escalator = Escalator(run, problems, notice=notice, rule=self._rule.act, situation=self._situation)
            interrupted = (each.progress for each in self._interrupted if each.owners == owners)
            run.catch_up([*self._earlier_progress(demand.active), *interrupted])
            escalators.append(escalator)
        return escalators

    def _earlier_progress(self, problems: Iterable[Problem]) -> Iterator[Progress]:
        """Yield the escalation steps that these alarms reached earlier, except where a group page has covered them."""
        notice = self._notice
        paged_at = max((each.page.at for each in notice.recipients if each.page is not None), default=0.0)
        for problem in problems:
            if problem.progress is None:
                continue
            was_paged_here = problem.joined_at <= paged_at and self._relevant_owners(problem.owners) in notice.announced
            if problem.alarm_id == self._alarm.id or not was_paged_here:
                yield problem.progress

    def _replace_run(self, old: EscalationRun, owners: Owners, demand: _Demand) -> EscalationRun:
        _end_runs(self._notice, [old])
        run = self._start_run(owners, escalates=bool(demand.active))
        if demand.active:
            # The acknowledged alarms have still reached nobody, so a late follower must not postpone their mark.
            run.unreached_since, run.unnotified = old.unreached_since, old.unnotified
        return run

    def _retire_run(self, run: EscalationRun, demand: _Demand) -> None:
        """End an escalation whose last active alarm was muted. If that alarm recovered instead, only pause it."""
        if _awaits_return(run, demand):
            _pause_runs(self._notice, [run], self._now)
        else:
            _end_runs(self._notice, [run])

    def _is_known_to(self, owners: Owners) -> bool:
        """Whether the people in ``owners`` need no page about their alarms, whose root cause is acknowledged.

        They need none if they were already notified, or if they also own the root cause, which is being handled.
        """
        if owners in self._notice.announced:
            return True
        # Whoever handles the cause before its first page has taken it over from the people responsible for it.
        own = self._situation.find_owners([tracked for tracked in self._notice.alerts if tracked.is_firing])
        return self._due_at is not None and owners == self._relevant_owners(own)

    def _carry_over_runs(self, demands: dict[Owners, _Demand]) -> None:
        """Keep an escalation's current step and timers when the alarm's team, owner or assignee changes."""
        notice = self._notice
        orphan = next((run for run in notice.runs if run.owners not in demands and run.paused_at is None), None)
        if orphan is None:
            return

        taken = {run.owners for run in notice.runs}
        heirs = [owners for owners in demands if owners not in taken]
        if orphan.owners is not None:
            own_id = self._alarm.id
            heirs = [owners for owners in heirs if any(each.alarm_id == own_id for each in demands[owners].active)]
        if heirs:
            notice.runs = [run for run in notice.runs if run is not orphan]
            notice.runs += [structs.replace(orphan, owners=owners) for owners in heirs]

    def _start_run(self, owners: Owners, *, escalates: bool) -> EscalationRun:
        notice, now = self._notice, self._now
        occasion: Occasion = "problem"
        if escalates and self._followers and holds.last_mute_time(self._alarm) is not None:
            occasion = "new_followers"
        elif self._was_follower:
            occasion = "left_group"
        elif escalates and owners in notice.announced:
            occasion = "resumed"
        run = EscalationRun(
            owners=owners,
            occasion=occasion,
            escalates=escalates,
            muted_at=self._muted_at,
            started_at=now,
            step_at=self._first_step_at(owners),
            reminded_at=now,
        )
        notice.runs.append(run)
        return run

    def _first_step_at(self, owners: Owners) -> float:
        """Return the time from which a new escalation counts the delay of its next step.

        That is now, unless nobody was on call when the alarm began to wait for its cause or a repair. Without that wait
        it would have escalated at once, so a shift that has begun since does not start the clock again.
        """
        notice, due_at = self._notice, self._due_at
        if due_at is None or notice.recipients:
            return self._now
        has_waited_for_cause = notice.was_due and due_at < notice.regrouped and self._now <= due_at + MAX_CAUSE_WAIT
        has_waited = has_waited_for_cause or due_at < notice.held_for_repair_until(due_at)
        if not has_waited or (notice.unmuted_at or 0.0) > due_at or self._rule.schedule.at(due_at) is None:
            return self._now
        on_call = self._situation.directory.audience(self._rule.rule.to, owners, due_at)
        return self._now if on_call.destinations else due_at


def _awaits_return(run: EscalationRun, demand: _Demand) -> bool:
    """Whether an escalation has no active alarms because they recovered, and not because somebody muted them."""
    return run.escalates and (demand.cause_may_return or demand.follower_muted_at <= run.follower_muted_at)
