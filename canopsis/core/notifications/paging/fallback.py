"""Handles the problems that their rule has not brought to anybody: the fallback, and the mark "nobody notified".

An escalation that names people or pagers must reach one of them. Any other, such as one for a chat room, needs no
fallback while another rule has reached a person or a pager about the same alert.
"""

from collections.abc import Iterable, Sequence

from msgspec import structs

from canopsis.core.alarms.alarm import UnnotifiedMark
from canopsis.core.notifications.paging.escalation import (
    DELIVERY_TIMEOUT,
    MAX_SUMMARY_WAIT,
    MIN_DELIVERY_WAIT,
    Escalation,
    Goal,
    Reach,
)
from canopsis.core.notifications.paging.group import Group, Member
from canopsis.core.notifications.paging.log import NO_DESTINATION
from canopsis.core.notifications.paging.problems import Problem
from canopsis.core.notifications.verdicts import Verdict


class Fallback:
    def __init__(self, escalations: Sequence[Escalation], waiting: Iterable[Problem], group: Group) -> None:
        """``waiting`` are the problems that are due, and whose first page is only held back for a moment."""
        self._escalations, self._group = escalations, group
        self._by_alert: dict[tuple[Member, int], list[tuple[Escalation, Problem]]] = {}
        for escalation in escalations:
            # A page by hand may have gone to anybody, so it stands in for nothing.
            for problem in escalation.problems if escalation.request is None else ():
                self._by_alert.setdefault((problem.member, problem.timeline.alert), []).append((escalation, problem))
        self._waiting = {(problem.member, problem.timeline.alert) for problem in waiting}

    def page(self) -> None:
        """Page the site's fallback for each escalation that has nobody left to try."""
        # Those that name people come first, because their fallback can stand in for the others.
        for escalation in sorted(self._escalations, key=lambda escalation: not escalation.must_reach_person):
            missed = [problem for problem in escalation.problems if not escalation.find_reach(problem)]
            if unreached := [problem for problem in missed if not self._find_reach(escalation, problem)]:
                escalation.page_fallback(unreached)
            elif missed:
                escalation.remind_fallback(missed)

    def find_marks(self) -> dict[str, UnnotifiedMark]:
        """Set the state of each problem that is being paged. Return the marks "nobody notified", by alarm id."""
        marks: dict[str, UnnotifiedMark] = {}
        paging = (escalation for escalation in self._escalations if escalation.goal is not Goal.REPORT)
        # A mark names one rule. A page by hand comes first, because its sender is waiting for a response.
        for escalation in sorted(paging, key=lambda escalation: escalation.request is None):
            for problem in escalation.problems:
                mark = self._judge(escalation, problem)
                if mark is not None and problem.member.phase.is_failing:
                    for alarm in problem.member.alarms:
                        marks.setdefault(alarm.id, mark if problem.cause else structs.replace(mark, via=alarm.id))
        return marks

    def _judge(self, escalation: Escalation, problem: Problem) -> UnnotifiedMark | None:
        reach, now = self._find_reach(escalation, problem), self._group.now
        if reach is Reach.REACHED:
            problem.state, problem.verdict = "paged", Verdict("delivered")
            responsible = escalation.responsible.items()
            problem.reached = tuple(to for name, to in responsible if escalation.find_reach(problem, [name]) is reach)
            return None

        attempts = [page.entry.at for page in escalation.list_attempts(problem)]
        problem.state = "waiting"
        problem.verdict = Verdict("joined" if not attempts and escalation.awaits_summary(problem) else "delivering")
        own = (cover.page for cover in problem.covers if cover.is_current and cover.is_severe and cover.claim)
        sent = [page for page in own if page.entry.destination != NO_DESTINATION]
        if not escalation.counting:
            # Count from the first attempt to reach the fallback. A later page by another rule does not reset that.
            attempts = [page.entry.at for page in sent if page.has_failed or page.entry.occasion == "fallback"]
        elif not any(page.is_delivered for page in sent):
            # The attempts of an earlier step or shift count too.
            attempts += [page.entry.at for page in sent]
        since = min(attempts, default=now if reach else escalation.step_at)
        # One deadline spans all steps, so that several slow ones in a row cannot postpone the mark.
        deadline = since + DELIVERY_TIMEOUT
        if not any(cover.is_current and cover.page.is_delivered and cover.is_counting for cover in problem.covers):
            deadline = min(deadline, max(problem.ready_at, problem.timeline.renewed_at) + MAX_SUMMARY_WAIT)
        if _has_waited_before(problem):
            deadline = since
        earliest = max(since, self._group.holds.sending_since) + MIN_DELIVERY_WAIT
        if self._waits_with_other_rule(escalation, problem):
            return None
        if reach is Reach.IN_FLIGHT and not self._group.has_passed(max(deadline, earliest)):
            return None

        obstacle = next(iter(escalation.obstacles), Verdict("delayed"))
        problem.state, problem.verdict = "not_notified", obstacle if escalation.obstacles else Verdict("unreached")
        via = (problem.cause or problem.member).alarm.id
        return UnnotifiedMark(since=since, rule=escalation.rule.rule.id, reason=obstacle.reason, via=via)

    def _find_reach(self, escalation: Escalation, problem: Problem) -> Reach:
        """Return whether a problem has reached somebody, by its own escalation or by one that can stand in for it."""
        reach = escalation.find_reach(problem)
        if reach is Reach.REACHED or escalation.must_reach_person:
            return reach
        alert = problem.member, problem.timeline.alert
        for other, same_alert in self._by_alert.get(alert, ()):
            # A chat room or a feed stands in only for a feed.
            can_stand_in = other.names_people or escalation.rule.rule.is_feed
            if (
                other is not escalation
                and can_stand_in
                and (other.goal is Goal.REPORT) == (escalation.goal is Goal.REPORT)
            ):
                reach = max(reach, other.find_reach_for(same_alert, problem))
        return max(reach, Reach.IN_FLIGHT) if self._waits_with_other_rule(escalation, problem) else reach

    def _waits_with_other_rule(self, escalation: Escalation, problem: Problem) -> bool:
        return escalation.rule.rule.is_feed and (problem.member, problem.timeline.alert) in self._waiting


def _has_waited_before(problem: Problem) -> bool:
    """Whether a problem used up its time for waits before a mute or a resolution began its escalation again."""
    earlier = [cover.page for cover in problem.covers if not cover.is_current and cover.page.entry.at >= problem.due_at]
    was_late = bool(earlier) and min(page.entry.at for page in earlier) > problem.due_at + DELIVERY_TIMEOUT
    return was_late or any(page.entry.occasion == "fallback" for page in earlier)
