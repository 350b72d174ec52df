"""Spares a storm's new followers the stages, if a delivered page about their cause already covers them.

Nothing needs to be decided for such a follower. Those of one group and team share one record, from which their notices
are built when they are needed. A follower gets a notice of its own with its next change.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import inf
from typing import NamedTuple

import msgspec

from canopsis.core.notifications.paging.changes import AlarmChange, NewFollower
from canopsis.core.notifications.paging.delayed_checks import MIN_LAG
from canopsis.core.notifications.paging.notice import (
    COVERS_JOINERS_FOR,
    DelayedFailure,
    DeliveryResult,
    EscalationRun,
    GroupState,
    LastSeen,
    LogEntry,
    Notice,
    Page,
    Phase,
    Problem,
    ProblemClock,
    UpdateState,
    WaitState,
    notice_id,
    notified_destinations,
)
from canopsis.core.notifications.paging.situation import filter_owners
from canopsis.core.notifications.paging.waits import MAX_CAUSE_WAIT
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.rule import ActiveRule
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.status import WEIGHTS

MAX_FOLLOWERS = 100
"""The size limit of a record. Reading one follower decodes the others too."""


class CoveredFollower(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """One alarm of a record. It is stored as an array, so new fields go at the end and need a default.

    Attributes:
        name, failed_at: As in ``NewFollower``.
        state, at, checked_at: As in the ``AlarmChange`` that opened it.
    """

    alarm_id: str
    name: str
    failed_at: float
    state: int
    at: float
    checked_at: float


class CoveredFollowers(msgspec.Struct, kw_only=True):
    """The followers of one cause that one round found covered, for one rule and one team.

    Attributes:
        signature, after: Those of the rule.
        owners: The team, owner and assignee of each follower.
        known_to: The destinations that had been notified of the cause.
        covered_at: The time of the round.
    """

    rule: str
    signature: str
    after: float
    cause_id: str
    cause_name: str
    owners: tuple[str, ...]
    known_to: tuple[str, ...]
    covered_at: float
    followers: list[CoveredFollower]

    @property
    def under(self) -> str:
        """The id of the cause's notice."""
        return notice_id(self.rule, self.cause_id)

    def build_problem(self, follower: CoveredFollower) -> Problem:
        return Problem(
            alarm_id=follower.alarm_id,
            name=follower.name,
            owners=self.owners,
            severity=WEIGHTS[follower.state],
            due_at=follower.at + self.after,
            joined_at=follower.at,
            changed_at=max(follower.at, follower.failed_at),
            known_to=self.known_to,
        )

    def build_notice(self, follower: CoveredFollower) -> Notice:
        """Return the notice that the stages would have made for a follower in that round."""
        at, lag = follower.at, follower.at - follower.checked_at
        return Notice(
            id=notice_id(self.rule, follower.alarm_id),
            rule=self.rule,
            alarm_id=follower.alarm_id,
            phase=Phase.HELD,
            signature=self.signature,
            log=[LogEntry(self.covered_at, Verdict("folded", self.cause_name))],
            clock=ProblemClock(
                armed=True,
                began_at=at,
                since=at,
                observed_at=at,
                matched_state=follower.state,
                worst_state=follower.state,
                delayed=(DelayedFailure("", since=follower.checked_at, lag=lag),) if lag >= MIN_LAG else (),
            ),
            seen=LastSeen(severity=WEIGHTS[follower.state], worsened_at=follower.failed_at),
            waits=WaitState(was_due=True),
            group=GroupState(
                regrouped=at,
                under=self.under,
                problem=self.build_problem(follower),
                last_cause_id=self.cause_id,
                cause_name=self.cause_name,
                known_to=self.known_to,
            ),
            updates=UpdateState(is_reported=True),
        )


class _Coverage(NamedTuple):
    """The followers that a team's pages cover: those that opened between two times, up to a severity."""

    opened_from: float = inf
    opened_before: float = -inf
    severity: int = 0


_NO_COVERAGE = _Coverage()


class CoverageCheck:
    """Finds the covered followers of one round. ``cause_notices`` are the stored notices of their causes."""

    def __init__(
        self, cause_notices: Iterable[Notice], *, rules: Mapping[str, ActiveRule], directory: Directory, now: float
    ) -> None:
        self._rules, self._directory, self._now = rules, directory, now
        self._cause_notices: dict[str, dict[str, Notice]] = {}
        for notice in cause_notices:
            self._cause_notices.setdefault(notice.alarm_id, {})[notice.rule] = notice
        self._coverages: dict[tuple[str, str, tuple[str, ...]], _Coverage] = {}

    def is_covered(self, opening: AlarmChange) -> bool:
        """Whether a new follower is due, and covered under every rule that it matches."""
        follower = opening.follower
        if follower is None:
            return False
        for rule_id, signature in follower.signatures.items():
            rule = self._rules.get(rule_id)
            # An edited rule may no longer match the alarm.
            if rule is None or rule.act.signature != signature:
                return False
            key = follower.cause_id, rule_id, follower.owners
            if key not in self._coverages:
                self._coverages[key] = self._find_coverage(follower, rule)
            opened_from, opened_before, severity = self._coverages[key]
            if not opened_from <= opening.at < opened_before or WEIGHTS[opening.state or 0] > severity:
                return False
        return True

    def build_records(self, openings: Iterable[AlarmChange]) -> Iterator[CoveredFollowers]:
        """Yield the records of these covered followers."""
        teams: dict[tuple[str, str, str, tuple[str, ...]], list[CoveredFollower]] = {}
        for opening in openings:
            new = opening.follower
            assert new is not None  # noqa: S101 - checked by is_covered
            follower = CoveredFollower(
                opening.alarm_id, new.name, new.failed_at, opening.state or 0, opening.at, opening.checked_at
            )
            for rule_id in new.signatures:
                teams.setdefault((rule_id, new.cause_id, new.cause_name, new.owners), []).append(follower)

        for (rule_id, cause_id, cause_name, owners), followers in teams.items():
            rule = self._rules[rule_id].act
            known_to = tuple(sorted(notified_destinations(self._cause_notices[cause_id].values())))
            for start in range(0, len(followers), MAX_FOLLOWERS):
                yield CoveredFollowers(
                    rule=rule_id,
                    signature=rule.signature,
                    after=rule.after,
                    cause_id=cause_id,
                    cause_name=cause_name,
                    owners=owners,
                    known_to=known_to,
                    covered_at=self._now,
                    followers=followers[start : start + MAX_FOLLOWERS],
                )

    def _find_coverage(self, follower: NewFollower, rule: ActiveRule) -> _Coverage:
        notices = self._cause_notices.get(follower.cause_id, {})
        notice, hours = notices.get(rule.id), rule.schedule.at(self._now)
        # Near the end of the rule's hours, a follower must record that it is owed a page.
        if notice is None or hours is None or hours.stop <= self._now + MAX_CAUSE_WAIT:
            return _NO_COVERAGE
        # An escalation that has reached nobody yet may have to mark the new follower too, and its deadline can move.
        is_unreached = any(run.unreached_since is not None for other in notices.values() for run in other.runs)
        if is_unreached or not _is_plainly_paging(notice, rule, self._now):
            return _NO_COVERAGE

        owners = filter_owners(follower.owners, rule.act, self._directory)
        run = next((run for run in notice.runs if run.owners == owners), None)
        pages = () if run is None else _find_delivered_pages(notice, run)
        if not pages:
            return _NO_COVERAGE
        return _Coverage(
            opened_from=hours.start,
            opened_before=min(self._now - rule.act.after, *(page.at + COVERS_JOINERS_FOR for page in pages)),
            severity=min(page.severity for page in pages),
        )


def _is_plainly_paging(notice: Notice, rule: ActiveRule, now: float) -> bool:
    """Whether a cause escalates under the present rule, is not muted, and is not reporting a past problem."""
    is_up_to_date = notice.signature == rule.act.signature and (notice.wake_at is None or now < notice.wake_at)
    is_escalating = notice.phase is Phase.NOTIFYING and notice.seen.unmuted_at is not None
    return is_up_to_date and is_escalating and notice.updates.past is None


def _find_delivered_pages(notice: Notice, run: EscalationRun) -> Sequence[Page]:
    """Return the page of each recipient of an active escalation, or nothing unless all of them were delivered."""
    # A flapping cause is paged again when its group grows.
    if not run.escalates or run.paused_at is not None or run.muted_at is not None or run.flapping or run.obstacles:
        return ()
    recipients = (notice.find_recipient(name) for name in run.audience)
    pages = [recipient.page for recipient in recipients if recipient and recipient.is_current and recipient.page]
    are_delivered = all(page.result is DeliveryResult.DELIVERED and not page.is_past for page in pages)
    return pages if are_delivered and len(pages) == len(run.audience) else ()
