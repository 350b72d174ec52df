"""Decides whether the first page about a problem should wait a little, because it may turn out to be needless."""

from collections.abc import Iterable, Iterator, Mapping, Sequence

from canopsis.core.alarms.paging_history import NEVER
from canopsis.core.notifications.paging.group import RECOVERY_GRACE, Group, Stay
from canopsis.core.notifications.paging.manual_pages import list_requests
from canopsis.core.notifications.paging.problems import EscalationKey, Problem
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.runbooks.hold import RepairHold

MAX_WAIT = 360.0
"""Seconds after a problem fell due at which all its waits end. Retries then still fit in the guaranteed ten minutes."""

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


def index_upcoming_similar(problems: Iterable[Problem], group: Group) -> dict[EscalationKey, list[float]]:
    """Return the times at which the similar alerts of each escalation are about to fall due."""
    upcoming: dict[EscalationKey, list[float]] = {}
    for problem in problems:
        is_soon = group.now < problem.ready_at <= group.now + MAX_SIMILAR_WAIT
        if is_soon and problem.subject == problem.member.similar and problem.timeline.is_failing:
            upcoming.setdefault(problem.escalation_key, []).append(problem.ready_at)
    return upcoming


def find_wait(problem: Problem, group: Group, upcoming: Mapping[EscalationKey, Sequence[float]]) -> Verdict | None:
    """Return why a problem that is due is not paged now. After its first page, it waits only for its group."""
    if not problem.rule.rule.to:
        return None
    # An escalation that is running goes on. One that would begin again can wait, because somebody knows.
    is_running = any(cover.is_current and cover.claim for cover in problem.covers)
    if not is_running and any(cover.is_counting and cover.page.is_delivered for cover in problem.covers):
        # A follower can have moved on to another cause since its first one recovered.
        earlier = (stay for stay in problem.stays[:-1] if stay.recovered_at != NEVER and problem.stay is not None)
        for stay in (*_list_recoveries(problem), *earlier):
            if not group.has_passed(until := stay.recovered_at + RECOVERY_GRACE):
                return Verdict("recovering", until=until)
    if problem.has_begun:
        return None if is_running else _wait_after_return(problem, group)
    if problem.member.history.is_manual:
        until = problem.timeline.began_at + MANUAL_PAGE_LEAD
        if not group.has_passed(until):
            return Verdict("by_hand", until=until)
    for wait in _list_waits(problem, group):
        until = min(wait.until or NEVER, problem.ready_at + MAX_WAIT)
        if not group.has_passed(until):
            return Verdict(wait.reason, wait.detail, until)
    # Each of those wakes the group when it falls due.
    latest = problem.ready_at + min(max(problem.rule.act.after, MIN_SIMILAR_WAIT), MAX_SIMILAR_WAIT)
    next_due_at = next((at for at in upcoming.get(problem.escalation_key, ()) if at <= latest), None)
    return None if next_due_at is None else Verdict("grouping", until=next_due_at)


def _wait_after_return(problem: Problem, group: Group) -> Verdict | None:
    """An alert that fails again has probably come back together with its cause, or with its similar alerts."""
    since = problem.timeline.returned_at
    if any(phase.similar for phase in problem.member.history.phases):
        since += MIN_SIMILAR_WAIT
        if not group.has_passed(since):
            return Verdict("grouping", until=since)
    return next(_wait_for_grouping(problem, group, since=since), None)


def has_ended_in_repair(problem: Problem, group: Group) -> bool:
    repair = _find_repair(problem, group)
    # A follower that fell due before it joined its cause was not waiting for that repair.
    if repair is None or problem.has_begun or (problem.stay and problem.ready_at < problem.stay.start):
        return False
    return problem.timeline.break_at <= min(repair.until, problem.ready_at + MAX_WAIT)


def _find_repair(problem: Problem, group: Group) -> RepairHold | None:
    """A follower waits for the repair of its cause."""
    member = problem.stay.cause if problem.stay else problem.member
    return group.holds.repairs.get(member.alarm.id)


def _list_waits(problem: Problem, group: Group) -> Iterator[Verdict]:
    holds, now, ready_at = group.holds, group.now, problem.ready_at
    # Somebody who pages by hand does not count on the repair.
    repair = None if list_requests(problem.member) else _find_repair(problem, group)
    if repair is not None and now < repair.until:
        group.wake_by(now + POLL_INTERVAL)  # The repair can fail at any time.
        yield Verdict("repair", repair.name, repair.until)

    # The recovery of an old failure may be in the backlog too.
    if holds.has_backlog and problem.timeline.latest.lag >= BACKLOG_LAG and now < ready_at + BACKLOG_LAG:
        group.wake_by(now + POLL_INTERVAL)
        yield Verdict("young", until=ready_at + BACKLOG_LAG)

    yield from (Verdict("recovering", until=stay.end) for stay in _list_recoveries(problem))
    if problem.stay is not None and problem.stay.recovered_at == NEVER:
        yield _wait_for_cause(problem, problem.stay)
    # An alert whose mute ended while it was OK is due as soon as it returns. Give grouping time to see the return.
    if problem.timeline.returned_at > ready_at and (wait := _wait_after_return(problem, group)):
        yield wait
    yield from _wait_for_grouping(problem, group)


def _list_recoveries(problem: Problem) -> list[Stay]:
    """Return the stays under a cause that has recovered, and may take the problem with it: its own, or its cause's."""
    stays = [problem.stay, *(problem.cause.stays[-1:] if problem.cause else ())]
    return [stay for stay in stays if stay is not None and stay.recovered_at != NEVER]


def _wait_for_cause(problem: Problem, stay: Stay) -> Verdict:
    """A cause that has just begun may still recover."""
    after = problem.rule.act.after
    _, began_at = stay.cause.find_change(NEVER)
    delays = (mute.until for mute in stay.cause.phase.mutes if mute.reason == "pending")
    return Verdict("young", until=max([min(began_at, problem.ready_at + MAX_EXTRA_CAUSE_WAIT) + after, *delays]))


def _wait_for_grouping(problem: Problem, group: Group, *, since: float = 0.0) -> Iterator[Verdict]:
    holds, phase = group.holds, problem.member.phase
    alarm_id = (problem.stay.cause if problem.stay else problem.member).alarm.id
    grouped_until = holds.regroups_since.get(alarm_id, holds.grouped_until)
    # An alarm that has just changed its group may be about to change it again.
    due_at = max(problem.ready_at, since, phase.at if problem.member.stays else 0.0)
    if grouped_until is not None and grouped_until <= due_at:
        is_joining = alarm_id in holds.joining
        until = due_at + (MAX_JOINING_WAIT if is_joining else MAX_GROUPING_WAIT)
        if group.now < until:
            # Joining a group wakes the alarm anyway.
            group.wake_by(group.now + (POLL_INTERVAL if is_joining else GROUPING_POLL_INTERVAL))
            yield Verdict("grouping", until=until)
