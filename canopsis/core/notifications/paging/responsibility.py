"""Stage 3: sorts the due problems by who is responsible for them, and keeps one escalation for each such team."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field
from math import inf

from msgspec import structs

from canopsis.core.notifications.messages.context import Occasion
from canopsis.core.notifications.paging import holds
from canopsis.core.notifications.paging.alert_problems import AlertProblems
from canopsis.core.notifications.paging.escalation_and_handover import Escalator
from canopsis.core.notifications.paging.evaluation import Evaluation, Owners
from canopsis.core.notifications.paging.notice import (
    RECOVERY_TIME,
    SINGLE_PAGE,
    EscalationRun,
    Muting,
    Problem,
)
from canopsis.core.notifications.paging.waits import MAX_CAUSE_WAIT
from canopsis.core.notifications.recipients.directory import owners_of
from canopsis.core.notifications.verdicts import Verdict


@dataclass(slots=True)
class TeamProblems:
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


class Responsibilities:
    """Starts, pauses and ends the escalations of one notice."""

    def __init__(self, evaluation: Evaluation) -> None:
        self._evaluation, self._followers, self._alerts = evaluation, evaluation.followers, evaluation.alerts
        self._notice, self._rule, self._situation = evaluation.notice, evaluation.rule, evaluation.situation
        self._alarm, self._now = self._situation.alarm, self._situation.now

    def resume_or_expire(self) -> None:
        notice = self._notice
        if notice.runs:
            self._resume_returned_problem()
            notice.end_runs([run for run in notice.runs if self._has_expired(run)])

    def apply_mute_changes(self) -> None:
        """End the escalations from before the start or the end of a mute."""
        notice = self._notice
        outdated = [run for run in notice.runs if self._has_mute_changed(run)]
        # Followers that the mute never covered keep their place in the escalation when it ends.
        active = (run for run in outdated if run.escalates and run.paused_at is None)
        self._evaluation.interrupted = [
            run for run in active if (self._evaluation.muted_at or 0.0) < (run.muted_at or 0.0)
        ]
        for run in (run for run in outdated if run not in self._evaluation.interrupted):
            notice.stop_waiting(run, self._now)
        notice.end_runs(outdated)
        for run in notice.runs:
            run.muted_at = self._evaluation.muted_at

    def group_by_team(self, own_hold: Verdict | None, *, include_followers: bool) -> dict[Owners, TeamProblems]:
        teams: dict[Owners, TeamProblems] = {}
        # A page about the alarm itself covers it, whenever it joined a group.
        own = structs.replace(self._evaluation.own_problem(), joined_at=0.0)
        if self._alerts is not None:
            for owners, group in self._alerts.group_by_owners(self._notice.alerts).items():
                last_mute = max((tracked.muted_at for tracked in group if tracked.mute), default=0.0)
                teams[owners] = TeamProblems(follower_muted_at=last_mute)
            for tracked in self._alerts.find_due() if own_hold is None else ():
                teams[self._alerts.owners_of(tracked)].active.append(self._alerts.build_problem(tracked, own))
        elif own_hold is None:
            teams[self._evaluation.relevant_owners(own.owners)] = TeamProblems(active=[own])
        elif own_hold.reason in holds.MUTES:
            teams[self._evaluation.relevant_owners(own.owners)] = TeamProblems()

        muted_at = holds.last_mute_time(self._alarm)
        followers = self._followers if include_followers else ()
        team_by_owners = {
            owners: teams.setdefault(self._evaluation.relevant_owners(owners), TeamProblems())
            for owners in dict.fromkeys(problem.owners for problem in followers)
        }
        for problem in followers:
            team = team_by_owners[problem.owners]
            was_in_group_then = muted_at is not None and problem.changed_at <= muted_at
            if problem.muted_at > team.follower_muted_at and not was_in_group_then:
                team.follower_muted_at = problem.muted_at
            if not problem.muting and not was_in_group_then:
                team.active.append(problem)
            elif problem.muting is not Muting.BY_ITSELF:
                team.acknowledged.append(problem)

        is_in_break = not self._notice.clock.is_failing and self._now < self._notice.clock.ends_at
        if is_in_break and muted_at is None and (shared := teams.get(self._evaluation.relevant_owners(own.owners))):
            shared.cause_may_return = True
        return teams

    def update_runs(self, teams: dict[Owners, TeamProblems]) -> list[Escalator]:
        """Start, continue, pause or end the escalation for each combination of team, owner and assignee."""
        notice = self._notice
        self._carry_over_runs(teams)
        notice.pause_runs([run for run in notice.runs if run.owners not in teams], self._now)

        escalators = []
        for owners, team in teams.items():
            escalates = bool(team.active)
            needs_announcement = bool(team.acknowledged) and not self._is_known_to(owners)
            if not needs_announcement:
                self._situation.taken_over.update(problem.alarm_id for problem in team.acknowledged)
            run = next((run for run in notice.runs if run.owners == owners), None)

            if not escalates and not needs_announcement:
                if run is not None:
                    self._retire_run(run, team)
                continue

            # If its active alarms have only recovered, keep the escalation, and use it to announce acknowledged ones.
            if run is None:
                run = self._start_run(owners, escalates=escalates)
                notice.escalation.progress = None
            elif run.escalates != escalates and not _awaits_return(run, team):
                run = self._replace_run(run, owners, team)
            run.paused_at = None
            if escalates:
                run.follower_muted_at = team.follower_muted_at
            problems = team.active + team.acknowledged if needs_announcement else team.active
            escalator = Escalator(run, problems, notice=notice, rule=self._rule.act, situation=self._situation)
            interrupted = (earlier.progress for earlier in self._evaluation.interrupted if earlier.owners == owners)
            run.catch_up([*self._evaluation.earlier_progress(team.active), *interrupted])
            escalators.append(escalator)
        return escalators

    def deliver_single_pages(self, alerts: AlertProblems, runs: Collection[EscalationRun]) -> list[Escalator]:
        """Escalate until one page has named the alerts that ended early, or that another team acknowledged."""
        notice, now = self._notice, self._now
        owed = alerts.find_acknowledged_by_others() if notice.clock.armed and not self._alarm.with_cause else []
        if owed and (off_hours := holds.check_schedule(self._rule, now)) and not runs:
            notice.wake_by(off_hours.until or inf)
            owed = []
        own = structs.replace(self._evaluation.own_problem(), joined_at=0.0)
        # The page about the cause also stands for the ended alerts of the same recipients.
        through_cause = alerts.group_by_owners(alerts.find_due()) if notice.group.under else {}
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

    def _has_mute_changed(self, run: EscalationRun) -> bool:
        """Whether the alarm was acknowledged or snoozed since the escalation last advanced, or a mute has ended."""
        before, now = run.muted_at, self._evaluation.muted_at
        if before is None or now is None or now >= before:
            return before != now
        # The later of two mutes has ended. That matters only for followers that the earlier one does not cover.
        unmuted = (follower for follower in self._followers if follower.muting is not Muting.BY_ITSELF)
        return any(now < problem.changed_at <= before for problem in unmuted)

    def _resume_returned_problem(self) -> None:
        """Resume an escalation that was paused by a recovery, if the alarm has failed again since, even briefly."""
        notice = self._notice
        observed_at = {self._evaluation.relevant_owners(owners_of(self._situation.alert)): notice.clock.observed_at}
        if self._alerts is not None:
            groups = self._alerts.group_by_owners(tracked for tracked in notice.alerts if tracked.mute is None)
            observed_at = {owners: max(tracked.observed_at for tracked in group) for owners, group in groups.items()}
        for run in notice.runs:
            if run.owners is None or run.paused_at is None or run.started_at < notice.clock.began_at:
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
        began_at = self._notice.clock.began_at
        is_for_earlier_problem = run.started_at < began_at and not self._followers
        if is_for_earlier_problem and run.paused_at is None:
            # A follower may have started the escalation. Keep it if it has since paged for the cause's own problem.
            pages = (recipient.page for recipient in self._notice.recipients if recipient.name in run.audience)
            is_for_earlier_problem = not any(page and page.at >= began_at for page in pages)
        has_paused_long = run.paused_at is not None and self._now >= run.paused_at + RECOVERY_TIME
        return is_for_earlier_problem or (has_paused_long and not self._evaluation.awaits_shift(run))

    def _replace_run(self, old: EscalationRun, owners: Owners, team: TeamProblems) -> EscalationRun:
        self._notice.end_runs([old])
        run = self._start_run(owners, escalates=bool(team.active))
        if team.active:
            # The acknowledged alarms have still reached nobody, so a late follower must not postpone their mark.
            run.unreached_since, run.unnotified = old.unreached_since, old.unnotified
        return run

    def _retire_run(self, run: EscalationRun, team: TeamProblems) -> None:
        """End an escalation whose last active alarm was muted. If that alarm recovered instead, only pause it."""
        if _awaits_return(run, team):
            self._notice.pause_runs([run], self._now)
        else:
            self._notice.end_runs([run])

    def _is_known_to(self, owners: Owners) -> bool:
        """Whether the people in ``owners`` need no page about their alarms, whose root cause is acknowledged.

        They need none if they were already notified, or if they also own the root cause, which is being handled.
        """
        if owners in self._notice.escalation.announced:
            return True
        # If somebody acknowledged the cause before its first page, the cause's own team needs no page.
        own = self._situation.find_owners([tracked for tracked in self._notice.alerts if tracked.is_firing])
        return self._evaluation.due_at is not None and owners == self._evaluation.relevant_owners(own)

    def _carry_over_runs(self, teams: dict[Owners, TeamProblems]) -> None:
        """Keep an escalation's current step and timers when the alarm's team, owner or assignee changes."""
        notice = self._notice
        orphan = next((run for run in notice.runs if run.owners not in teams and run.paused_at is None), None)
        if orphan is None:
            return

        taken = {run.owners for run in notice.runs}
        heirs = [owners for owners in teams if owners not in taken]
        if orphan.owners is not None:
            own_id = self._alarm.id
            heirs = [owners for owners in heirs if any(problem.alarm_id == own_id for problem in teams[owners].active)]
        if heirs:
            notice.runs = [run for run in notice.runs if run is not orphan]
            notice.runs += [structs.replace(orphan, owners=owners) for owners in heirs]

    def _start_run(self, owners: Owners, *, escalates: bool) -> EscalationRun:
        notice, now = self._notice, self._now
        occasion: Occasion = "problem"
        if escalates and self._followers and holds.last_mute_time(self._alarm) is not None:
            occasion = "new_followers"
        elif self._evaluation.was_follower:
            occasion = "left_group"
        elif escalates and owners in notice.escalation.announced:
            occasion = "resumed"
        run = EscalationRun(
            owners=owners,
            occasion=occasion,
            escalates=escalates,
            muted_at=self._evaluation.muted_at,
            started_at=now,
            step_at=self._first_step_at(owners),
            reminded_at=now,
        )
        notice.runs.append(run)
        return run

    def _first_step_at(self, owners: Owners) -> float:
        """Return the time from which a new escalation counts the delay of its next step.

        That is now, unless its first page has waited, such as for a repair, and that made no difference to the first
        step: nobody was on call when the page fell due, or another rule had paged them already.
        """
        notice, due_at, hours = self._notice, self._evaluation.due_at, self._rule.schedule.at(self._now)
        if due_at is None or notice.recipients:
            return self._now
        due_at = max(due_at, notice.seen.unmuted_at or 0.0, 0.0 if hours is None else hours.start)
        was_paged_through_cause = bool(notice.group.known_to) and self._now > due_at + MAX_CAUSE_WAIT
        if self._now < due_at or was_paged_through_cause:
            return self._now
        on_call = self._situation.directory.audience(self._rule.rule.to, owners, due_at)
        if on_call.destinations and self._situation.is_flapping:
            # Flapping shortens the rule's delay, which moves ``due_at`` into the past although no page has waited.
            return self._now
        step_at = due_at
        for name in on_call.responsible:
            pages = (recipient.page for recipient in self._situation.recipients_named(name))
            step_at = max(step_at, min((page.at for page in pages if page and not page.is_past), default=self._now))
        return step_at


def _awaits_return(run: EscalationRun, team: TeamProblems) -> bool:
    """Whether an escalation has no active alarms because they recovered, and not because somebody muted them."""
    return run.escalates and (team.cause_may_return or team.follower_muted_at <= run.follower_muted_at)
