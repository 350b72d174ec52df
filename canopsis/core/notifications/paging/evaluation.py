"""The facts that stages 2 and 3 share while they evaluate one rule for one open alarm."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from canopsis.core.notifications.messages.wording import title_of
from canopsis.core.notifications.paging import holds
from canopsis.core.notifications.paging.alert_problems import AlertProblems
from canopsis.core.notifications.paging.notice import (
    EscalationRun,
    Muting,
    Notice,
    Problem,
    Progress,
)
from canopsis.core.notifications.paging.situation import Situation
from canopsis.core.notifications.recipients.directory import owners_of
from canopsis.core.notifications.rule import ActiveRule, Mode

FLAPPING_DELAY = 5.0
"""A flapping alarm has shown that it is a problem. It waits only this many seconds, for its cause to be found."""

Owners = tuple[str, ...]


class Evaluation:
    """One rule, one open alarm and its followers. Create it before ``under`` and ``problem`` are reset.

    Attributes:
        after: The rule's delay for this alarm, in seconds.
        alerts: The alerts that the rule tracks. None for an alarm with only plain checks.
        interrupted: The escalations that have just ended, because a mute of the cause did.
    """

    def __init__(self, notice: Notice, rule: ActiveRule, followers: Collection[Problem], situation: Situation) -> None:
        self.notice, self.rule, self.situation = notice, rule, situation
        # An alarm that is itself grouped has no followers. Stored notices that still point to it are out of date.
        can_have_followers = rule.act.mode is Mode.PAGING and situation.alarm.cause is None
        self.followers = followers if can_have_followers else ()
        self.was_follower = bool(notice.group.under)
        self.after = min(rule.act.after, FLAPPING_DELAY) if situation.is_flapping else rule.act.after
        self.alerts = AlertProblems(notice, rule.act, situation, after=self.after) if notice.alerts else None
        self.awaits_alert = self.alerts is not None and self.alerts.awaits_return
        self.interrupted: list[EscalationRun] = []
        self._muted_since = 0.0 if notice.group.problem is None else notice.group.problem.muted_at

    @property
    def due_at(self) -> float | None:
        """When the alarm will have outlasted the rule's delay. None while it is OK or does not match the rule."""
        notice = self.notice
        if notice.clock.since is None or notice.clock.break_at is not None:
            return None
        return notice.clock.since + self.after if self.alerts is None else self.alerts.due_at

    @property
    def muted_at(self) -> float | None:
        """When the alarm was acknowledged, snoozed or cancelled. None if it was not, or is grouped under another."""
        alarm = self.situation.alarm
        return holds.last_mute_time(alarm) if alarm.cause is None and not self.awaits_alert else None

    def own_problem(self, muting: Muting = Muting.NONE) -> Problem:
        notice = self.notice
        joined_at = self.situation.joined_at(notice)
        return Problem(
            alarm_id=self.situation.alarm.id,
            name=title_of(self.situation.alert),
            owners=owners_of(self.situation.alert),
            severity=notice.seen.severity,
            due_at=self.due_at or 0.0,
            joined_at=joined_at,
            changed_at=max(joined_at, notice.seen.worsened_at),
            muting=muting,
            muted_at=0.0 if muting is Muting.NONE else self._muted_since or self.situation.now,
            progress=notice.escalation.progress,
            owed_until=notice.waits.owed_until,
            # If people already know of a follower, its group is paged without waiting for the cause, so that the next
            # step is not delayed. A follower with ``progress`` keeps its step's time, and does not need this.
            known_to=() if notice.escalation.progress else notice.group.known_to,
        )

    def relevant_owners(self, owners: Owners) -> Owners:
        return self.situation.filter_owners(owners, self.rule.act)

    def earlier_progress(self, problems: Iterable[Problem]) -> Iterator[Progress]:
        """Yield the escalation steps that these alarms reached earlier, except where a group page has covered them."""
        notice = self.notice
        paged_at = max(
            (recipient.page.at for recipient in notice.recipients if recipient.page is not None), default=0.0
        )
        for problem in problems:
            if problem.progress is None:
                continue
            was_paged_here = (
                problem.joined_at <= paged_at and self.relevant_owners(problem.owners) in notice.escalation.announced
            )
            if problem.alarm_id == self.situation.alarm.id or not was_paged_here:
                yield problem.progress

    def awaits_shift(self, run: EscalationRun) -> bool:
        """Whether the rule's hours have ended before anybody was on call for a step of an escalation."""
        is_failing = self.notice.clock.is_failing or any(not follower.muting for follower in self.followers)
        return is_failing and bool(run.gaps) and not self.rule.is_active(self.situation.now)
