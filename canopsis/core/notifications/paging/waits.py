"""Decides whether a page should wait a little, because it may turn out to be needless."""

from collections.abc import Iterable, Iterator, Mapping

from canopsis.core.alarms.paging_history import NEVER
from canopsis.core.notifications.paging.coverage import ProblemPage
from canopsis.core.notifications.paging.group import CauseLink, Group
from canopsis.core.notifications.paging.problems import Problem
from canopsis.core.notifications.rule import MAX_WAIT
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.runbooks.hold import RepairHold

MANUAL_PAGE_LEAD = 420.0
"""Seconds until rules page for an alarm that was opened to page somebody."""

MAX_GROUPING_WAIT = 30.0
"""Seconds that a first page waits for grouping that is behind."""

MAX_JOINING_WAIT = 120.0
"""The same, for an alarm whose cause is known already, while a running worker has yet to store it."""

MAX_EXTRA_CAUSE_WAIT = 60.0
"""A follower that is due waits for a younger cause for at most the rule's ``after`` plus this many seconds."""

MIN_SIMILAR_WAIT = 5.0
MAX_SIMILAR_WAIT = 20.0
"""A first page waits for the similar alerts that fall due within the rule's ``after``, kept between these limits.

It can then name them too. Prometheus commonly evaluates its rules every 15 seconds.
"""

BACKLOG_LAG = 60.0
"""A failure that was delayed by this many seconds waits for a worker's backlog, for at most this long."""

GROUPING_POLL_INTERVAL = 0.5
POLL_INTERVAL = 4.0

UpcomingSimilar = Mapping[tuple[str, str, tuple[str, ...]], float]
"""When the next similar alert falls due, by subject, rule and owners."""


def index_upcoming_similar(problems: Iterable[Problem], group: Group) -> UpcomingSimilar:
    upcoming: dict[tuple[str, str, tuple[str, ...]], float] = {}
    for problem in problems:
        is_soon = group.now < problem.ready_at <= group.now + MAX_SIMILAR_WAIT
        if is_soon and problem.subject == problem.member.similar and problem.timeline.is_failing:
            key = problem.subject, problem.rule_id, problem.owners
            upcoming[key] = min(problem.ready_at, upcoming.get(key, NEVER))
    return upcoming


def find_pause(problem: Problem, due_at: float, group: Group) -> Verdict | None:
    """Return the pause of a page that fell due at ``due_at``, if the problem may end with its cause."""
    ends = []
    if problem.link is not None and problem.link.recovered_at != NEVER:
        # A cause that keeps recovering must not hold a page back for ever.
        ends.append(min(problem.link.end, due_at + MAX_WAIT))
    if problem.link is not None:
        # Also pause if the cause's own cause has recovered: a host stays down until its next check after its switch.
        ends += [link.end for link in problem.link.cause.links[-1:] if link.recovered_at != NEVER]
    elif problem.former_cause is not None and problem.links[-1].recovered_at != NEVER:
        ends.append(problem.links[-1].recovered_at + MAX_WAIT)
    until = max(ends, default=0.0)
    return None if group.has_passed(until) else Verdict("recovering", until=until)


def find_first_wait(problem: Problem, due_at: float, upcoming: UpcomingSimilar, group: Group) -> Verdict | None:
    """Return why the first page about a problem waits. All such waits end at one deadline."""
    if problem.member.history.is_manual:
        until = problem.timeline.began_at + MANUAL_PAGE_LEAD
        if not group.has_passed(until):
            return Verdict("by_hand", until=until)
    for wait in _list_waits(problem, due_at, upcoming, group):
        until = min(wait.until or NEVER, due_at + MAX_WAIT)
        if not group.has_passed(until):
            return Verdict(wait.reason, wait.detail, until)
    return None


def find_wait_after_return(problem: Problem, group: Group) -> Verdict | None:
    """An alert that fails again has probably come back together with its cause, or with its similar alerts."""
    since = problem.timeline.returned_at
    if any(phase.similar for phase in problem.member.history.phases):
        since += MIN_SIMILAR_WAIT
        if not group.has_passed(since):
            return Verdict("grouping", until=since)
    return _wait_for_grouping(problem, since, group)


def has_ended_in_repair(problem: Problem, pages: Iterable[ProblemPage], group: Group) -> bool:
    repair = _find_repair(problem, group)
    # A follower that fell due before it joined its cause was not waiting for that repair.
    was_due_earlier = problem.link is not None and problem.ready_at < problem.link.start
    if repair is None or was_due_earlier or any(sent.claim for sent in pages):
        return False
    return problem.timeline.break_at <= min(repair.until, problem.ready_at + MAX_WAIT)


def _find_repair(problem: Problem, group: Group) -> RepairHold | None:
    """A follower waits for the repair of its cause."""
    member = problem.link.cause if problem.link else problem.member
    return group.holds.repairs.get(member.alarm.id)


def _list_waits(problem: Problem, due_at: float, upcoming: UpcomingSimilar, group: Group) -> Iterator[Verdict]:
    holds, now = group.holds, group.now
    # Somebody who pages by hand does not count on the repair.
    repair = None if problem.member.list_requests() else _find_repair(problem, group)
    if repair is not None and now < repair.until:
        group.wake_by(now + POLL_INTERVAL)  # The repair can fail at any time.
        yield Verdict("repair", repair.name, repair.until)

    # The recovery of an old failure may be in the backlog too.
    if holds.has_backlog and problem.timeline.latest.lag >= BACKLOG_LAG and now < due_at + BACKLOG_LAG:
        group.wake_by(now + POLL_INTERVAL)
        yield Verdict("young", until=due_at + BACKLOG_LAG)

    if problem.link is not None and problem.link.recovered_at == NEVER:
        yield _wait_for_cause(problem, problem.link, due_at)
    # An alert whose mute ended while it was OK is due as soon as it returns. Give grouping time to see the return.
    if problem.timeline.returned_at > due_at and (wait := find_wait_after_return(problem, group)):
        yield wait
    if wait := _wait_for_grouping(problem, due_at, group):
        yield wait

    next_similar_at = upcoming.get((problem.subject, problem.rule_id, problem.owners), NEVER)
    if next_similar_at <= due_at + min(max(problem.rule.act.after, MIN_SIMILAR_WAIT), MAX_SIMILAR_WAIT):
        yield Verdict("grouping", until=next_similar_at)


def _wait_for_cause(problem: Problem, link: CauseLink, due_at: float) -> Verdict:
    """A cause that has just begun may still recover."""
    _, began_at = link.cause.find_change(NEVER)
    delays = (mute.until for mute in link.cause.phase.mutes if mute.reason == "pending")
    return Verdict("young", until=max([min(began_at, due_at + MAX_EXTRA_CAUSE_WAIT) + problem.rule.act.after, *delays]))


def _wait_for_grouping(problem: Problem, since: float, group: Group) -> Verdict | None:
    holds, member = group.holds, problem.member
    alarm_id = (problem.link.cause if problem.link else member).alarm.id
    grouped_until = holds.regroups_since.get(alarm_id, holds.grouped_until)
    # An alarm that has just changed its group may be about to change it again.
    changed_at = max(since, member.phase.at if member.links else 0.0)
    if grouped_until is None or grouped_until > changed_at:
        return None
    is_joining = alarm_id in holds.joining
    until = changed_at + (MAX_JOINING_WAIT if is_joining else MAX_GROUPING_WAIT)
    if until <= group.now:
        return None
    # Joining a group wakes the alarm anyway.
    group.wake_by(group.now + (POLL_INTERVAL if is_joining else GROUPING_POLL_INTERVAL))
    return Verdict("grouping", until=until)
