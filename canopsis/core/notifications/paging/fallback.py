"""Handles an escalation that reaches nobody: pages the fallback recipients, or marks the alarm "nobody notified".

An escalation that names people or pagers must reach one of them. Any other, such as one for a chat room, needs no
fallback while another rule of the alarm has reached a person or a pager.
"""

from __future__ import annotations

from collections.abc import Sequence

from canopsis.core.alarms.alarm import UnnotifiedMark
from canopsis.core.notifications.paging.escalation_and_handover import DELIVERY_TIMEOUT, Escalator, Reach
from canopsis.core.notifications.paging.notice import Muting, Problem
from canopsis.core.notifications.paging.situation import Situation

MIN_DELIVERY_WAIT = 15.0
"""Seconds that a page may take before the alarm is marked, once its problem has used up its time for retries."""


def page_fallback(escalators: Sequence[Escalator], situation: Situation) -> None:
    """Page the site's fallback recipients for each escalation that has nobody left to try."""
    for escalator in escalators:
        if escalator.reach is not Reach.NOBODY:
            continue
        if _uncovered_alarms(escalator, escalators, situation, by=(Reach.REACHED, Reach.IN_FLIGHT)):
            escalator.notify_fallback()


def find_unnotified(escalators: Sequence[Escalator], situation: Situation) -> dict[str, UnnotifiedMark]:
    """Return a "nobody notified" marker, by alarm id, for each alarm whose escalations have failed to reach anybody."""
    marks: dict[str, UnnotifiedMark] = {}
    now = situation.now
    for escalator in escalators:
        run = escalator.run
        uncovered = _uncovered_alarms(escalator, escalators, situation, by=(Reach.REACHED,))
        if not uncovered:
            escalator.notice.stop_waiting(run, now)
            run.unnotified = False
            continue

        if run.unreached_since is None:
            run.unreached_since = now
        # The deadline spans all steps and handovers, so that several slow ones in a row cannot postpone the marker.
        deadline = run.unreached_since + max(DELIVERY_TIMEOUT - escalator.notice.waits.waited, MIN_DELIVERY_WAIT)
        may_still_reach = not _uncovered_alarms(escalator, escalators, situation, by=(Reach.REACHED, Reach.IN_FLIGHT))
        run.unnotified = run.unnotified or not may_still_reach or now >= deadline
        if not run.unnotified:
            escalator.notice.wake_by(deadline)
            continue

        escalator.notice.escalation.has_marks = True
        reason = escalator.obstacles[0].reason if escalator.obstacles else "delayed"
        mark = UnnotifiedMark(
            since=run.unreached_since, rule=escalator.notice.rule, reason=reason, via=situation.alarm.id
        )
        if not situation.alarm.state:
            # A page by hand goes on for the followers of a cause that has recovered.
            uncovered.discard(situation.alarm.id)
        for alarm_id in uncovered:
            marks.setdefault(alarm_id, mark)
    return marks


def _uncovered_alarms(
    escalator: Escalator, escalators: Sequence[Escalator], situation: Situation, *, by: Sequence[Reach]
) -> set[str]:
    """Return the ids of the alarms in ``escalator`` that nobody was notified of, by it or by any other escalation.

    ``by`` lists the delivery states that count as notified.
    """
    if escalator.reach in by:
        return set()
    problems = escalator.unreported_problems(escalator.problems)
    if escalator.must_reach_person:
        return {problem.alarm_id for problem in problems}

    for other in escalators:
        # A chat room or a feed stands in only for a feed. A page by hand, which may have gone to anybody, never does.
        can_stand_in = other.names_people or escalator.rule.rule.is_feed
        if other.reach in by and can_stand_in and other.run.request is None:
            problems = _left_uncovered(problems, of=escalator, by=other)
    alarm_ids = {problem.alarm_id for problem in problems} - situation.taken_over

    # If another rule pages for this alarm through its cause, the escalation of the cause decides.
    grouped = (notice.group.problem for notice in situation.notices)
    if any(problem is not None and problem.muting is Muting.NONE for problem in grouped):
        alarm_ids.discard(situation.alarm.id)
    return alarm_ids


def _left_uncovered(problems: Sequence[Problem], *, of: Escalator, by: Escalator) -> list[Problem]:
    """Return the problems of the escalation ``of`` that the pages of the escalation ``by`` do not cover."""
    # The other rule's page may be older than a problem, or than a worse state that it does not report.
    misses_worse_state = of.rule.reports_worse and not by.rule.reports_worse
    began_later = of.notice.clock.began_at > by.notice.clock.began_at
    outdated: set[Problem] = set()
    if by.reach is Reach.REACHED and (misses_worse_state or began_later):
        outdated.update(by.unreported_problems([*problems, *by.problems], since=of.notice.clock.began_at))

    paged: dict[str, list[Problem]] = {}
    for problem in (problem for problem in by.problems if problem not in outdated):
        paged.setdefault(problem.alarm_id, []).append(problem)

    def stands_in(other: Problem, problem: Problem) -> bool:
        if problem.alarm_id == of.notice.alarm_id:
            return problem.alert_id in (None, other.alert_id)
        # A follower has one problem for the alerts of each team. A new alert resets its ``joined_at``, but only under
        # the rules that match it, so an earlier time means that the other rule has not paged for that alert.
        return other.owners == problem.owners and other.joined_at >= problem.joined_at

    return [
        problem
        for problem in problems
        if problem in outdated or not any(stands_in(other, problem) for other in paged.get(problem.alarm_id, ()))
    ]
