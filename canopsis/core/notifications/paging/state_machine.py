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

from collections.abc import Collection, Mapping
from itertools import product
from math import inf

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.notifications.paging import holds
from canopsis.core.notifications.paging.escalation_and_handover import Escalator
from canopsis.core.notifications.paging.evaluation import Evaluation
from canopsis.core.notifications.paging.notice import (
    SINGLE_PAGE,
    Muting,
    Notice,
    Phase,
    Problem,
    notice_id,
)
from canopsis.core.notifications.paging.responsibility import Responsibilities
from canopsis.core.notifications.paging.situation import Situation
from canopsis.core.notifications.paging.waits import MAX_CAUSE_WAIT, Waits
from canopsis.core.notifications.rule import BY_HAND, ActiveRule, Mode
from canopsis.core.notifications.verdicts import Verdict

INDEPENDENT_LEAD = 60.0
"""An alarm that was paged keeps its own escalation if it began this many seconds before its cause."""

_PHASE_OF_STAGE = {"handled": Phase.HANDLED, "lasts": Phase.WAITING}
_ENDS_ESCALATION = holds.MUTES | {"folded", "no_rule"}


def advance_notice(
    notice: Notice, rule: ActiveRule | None, followers: Collection[Problem], situation: Situation
) -> list[Escalator]:
    """Decide whether a rule pages for an alarm now, and return an ``Escalator`` for each active escalation.

    ``notice`` is the rule's stored state for the alarm, and is updated in place. ``rule`` is None if the rule is gone.
    ``followers`` are the alarms that are grouped under this alarm.
    """
    evaluation = None if rule is None else Evaluation(notice, rule, followers, situation)
    notice.group.under, notice.group.problem, notice.wake_at = "", None, None

    if not situation.alarm.open:
        notice.entity_id, notice.phase = situation.alarm.entity_id, Phase.WAITING
        notice.pause_runs(notice.runs, situation.now)
        if notice.clock.armed and not notice.log and not notice.recipients:
            # The alarm was over before the first round, and ``why`` needs a reason.
            notice.record(situation.now, holds.check_maintenance(situation.alert) or Verdict("ok"))
    elif rule is None and notice.rule != BY_HAND:
        _enter_hold(notice, Verdict("no_rule"), situation.now)
    elif rule is not None and rule.act.mode is Mode.FORWARDING:
        notice.end_runs(notice.runs)  # The rule may have paged before it was edited.
        notice.phase = Phase.WAITING
    elif evaluation is not None:
        return _Transition(evaluation).run()
    return []


def keeps_own_escalation(
    alarm: Alarm, cause: Alarm | None, notices: Collection[Notice], *, rules: Mapping[str, ActiveRule], now: float
) -> bool:
    """Whether an alarm that is already escalating keeps paging separately from its root cause."""
    if cause is None:
        return False
    for notice in notices:
        rule = rules.get(notice.rule)
        if rule is not None and rule.act.mode is Mode.PAGING and notice.runs and notice.clock.since is not None:
            # The problem can be older than the rule that measures it.
            began_at = min(notice.clock.since, alarm.updated)
            began_well_before = began_at < cause.updated - max(INDEPENDENT_LEAD, rule.act.after)
            # This escalation still has to page the next shift. The cause cannot take it over, because no escalation
            # starts outside the rule's hours.
            awaits_shift = any(run.gaps for run in notice.runs) and not rule.is_active(now)
            if began_well_before or awaits_shift:
                return True
    return False


def _enter_hold(notice: Notice, verdict: Verdict, now: float, *, log: bool = True) -> None:
    """Stop a rule's paging for an alarm. The reason in ``verdict`` decides whether its escalations pause or end."""
    notice.pause_runs(notice.runs, now)
    notice.phase = Phase.HELD if verdict.reason == "pending" else _PHASE_OF_STAGE.get(verdict.stage, Phase.HELD)
    if verdict.stage == "handled":
        # A run for late followers outlasts their short breaks, although the cause is acknowledged.
        notice.end_runs([run for run in notice.runs if run.muted_at is None])
    elif verdict.reason in _ENDS_ESCALATION:
        notice.end_runs(notice.runs)

    # The end of a mute changes the alarm, which is an input by itself.
    if verdict.until is not None and verdict.reason not in holds.MUTES:
        notice.wake_by(verdict.until)
    if log and verdict.reason != "grouping":
        notice.record(now, verdict)


class _Transition:
    """Decides whether one notification rule pages for an open alarm now, and updates its escalations."""

    def __init__(self, evaluation: Evaluation) -> None:
        self._evaluation, self._followers, self._alerts = evaluation, evaluation.followers, evaluation.alerts
        self._notice, self._rule, self._situation = evaluation.notice, evaluation.rule, evaluation.situation
        self._alarm, self._now = self._situation.alarm, self._situation.now
        self._waits, self._responsibilities = Waits(evaluation), Responsibilities(evaluation)

    def run(self) -> list[Escalator]:
        notice = self._notice
        self._responsibilities.resume_or_expire()

        # Escalations that owe only one page continue even while the alarm's other escalations are held.
        single_runs = [run for run in notice.runs if SINGLE_PAGE in (run.owners or ())]
        notice.runs = [run for run in notice.runs if SINGLE_PAGE not in (run.owners or ())]
        for single_run, run in product(single_runs, notice.runs):
            # If an ended alert has escalated because nobody was reached, the others continue from that step.
            if run.escalates and run.step < single_run.step and single_run.serves(run.owners or ()):
                run.step, run.step_at = single_run.step, single_run.step_at
        if self._rule.act.mode is Mode.PAGING and self._situation.is_paged_through_cause:
            self._follow_cause()
            escalators = []
        else:
            escalators = self._escalate()
        if self._alerts is not None:
            self._alerts.set_timers()
            escalators += self._responsibilities.deliver_single_pages(self._alerts, single_runs)
        return escalators

    def _escalate(self) -> list[Escalator]:
        notice = self._notice
        self._responsibilities.apply_mute_changes()
        own_hold = self._waits.find_own_hold()
        group_hold = self._waits.find_group_hold(own_hold) if self._followers else None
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

        teams = self._responsibilities.group_by_team(own_hold, include_followers=group_hold is None)
        if any(team.active for team in teams.values()) and (grouping_hold := self._waits.find_grouping_hold()):
            self._hold(grouping_hold)
            return []

        escalators = self._responsibilities.update_runs(teams)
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
    def _is_concerned(self) -> bool:
        return self._notice.clock.armed or bool(self._followers) or bool(self._notice.recipients)

    def _follow_cause(self) -> None:
        notice, alarm = self._notice, self._alarm
        assert alarm.cause is not None  # noqa: S101 - checked by is_paged_through_cause
        notice.escalation.progress = notice.furthest_progress()
        if notice.runs and not notice.updates.is_reported:
            # Its escalation has reached nobody yet, so the cause must continue it, even outside the rule's hours.
            notice.waits.owed_until = self._now + MAX_CAUSE_WAIT
        notice.end_runs(notice.runs)

        hold = self._waits.find_own_hold()
        if hold is None:
            is_muted_with_cause = any(getattr(alarm, mark) is not None for mark in alarm.with_cause)
            notice.group.problem = self._evaluation.own_problem(
                Muting.WITH_CAUSE if is_muted_with_cause else Muting.NONE
            )
        elif hold.reason in holds.MUTES and self._evaluation.was_follower:
            # The cause's notice must be able to tell a follower that was muted from one that has recovered.
            notice.group.problem = self._evaluation.own_problem(Muting.BY_ITSELF)

        if notice.group.problem is not None and self._alerts is not None:
            alerts = self._alerts.find_due() if hold is None else notice.alerts
            notice.group.problem = self._alerts.summarise_for_cause(notice.group.problem, alerts)
        if notice.group.problem is not None:
            notice.group.under, notice.group.cause_name = notice_id(notice.rule, alarm.cause.alarm_id), alarm.cause.name
        self._hold(hold or Verdict("folded", alarm.cause.name))
