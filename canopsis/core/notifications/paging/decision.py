"""The function that decides who is paged. It reads only its arguments, and stores nothing."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

from canopsis.core.alarms.alarm import UnnotifiedMark
from canopsis.core.alarms.paging_history import Mute
from canopsis.core.notifications.paging import waits
from canopsis.core.notifications.paging.escalation import MIN_DELIVERY_WAIT, Escalation, Goal, Reach, is_report_of
from canopsis.core.notifications.paging.fallback import Fallback
from canopsis.core.notifications.paging.group import Group, Holds, Member, TrackedAlarm, build_members
from canopsis.core.notifications.paging.log import OWN_NOTIFIER, Log, LogEntry, Page
from canopsis.core.notifications.paging.manual_pages import find_manual_escalations, list_requests
from canopsis.core.notifications.paging.merging import merge_pages
from canopsis.core.notifications.paging.outgoing import OutgoingMessage, number_messages
from canopsis.core.notifications.paging.problems import EscalationKey, Problem, find_problems
from canopsis.core.notifications.paging.updates.finding import find_updates
from canopsis.core.notifications.paging.updates.updater import Updater
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.rule import ActiveRule, Mode
from canopsis.core.notifications.verdicts import Verdict


@dataclass(slots=True)
class Decision:
    """What is owed about a group of alarms.

    Attributes:
        messages: What to add to the outbox, in order.
        withdrawn: The ids of the queued messages that are out of date, and should not be sent any more.
        marks: The marks "nobody notified", by alarm id. The group's other alarms have none.
        problems: Each problem, with its state and the reason for it.
        unfinished: The ids of the histories that later decisions still need.
        wake_at: The next time at which the decision can be different, unless an input changes before.
    """

    group: Group
    messages: list[OutgoingMessage]
    withdrawn: set[str]
    marks: dict[str, UnnotifiedMark]
    problems: list[Problem]
    escalations: list[Escalation]
    unfinished: set[str]
    wake_at: float


def decide(
    alarms: Collection[TrackedAlarm],
    entries: Iterable[LogEntry],
    *,
    rules: Mapping[str, ActiveRule],
    directory: Directory,
    holds: Holds,
    now: float,
    merge_alike: bool = True,
) -> Decision:
    """Return the messages that are owed now about some alarms, given those that were sent.

    ``alarms`` must include the causes of each, and ``entries`` the delivery log of all. With ``merge_alike``, followers
    that have the same history are evaluated once, which changes only the cost.
    """
    log = Log(entries)
    members = build_members(alarms, log, holds, merge_alike=merge_alike)
    group = Group(alarms, members, log, rules, directory.with_ladders, holds, now)
    problems = _find_all_problems(group)
    by_alarm = _index_by_alarm(problems)

    escalations, waiting = _start_escalations(problems, by_alarm, group)
    for member in members:
        if member.history.happenings and list_requests(member):
            for escalation in find_manual_escalations(member, by_alarm.get(member, ()), group):
                escalation.advance()
                escalations.append(escalation)
    fallback = Fallback(escalations, waiting, group)
    fallback.page()
    marks = fallback.find_marks()
    pages = list(merge_pages(escalations, group))

    withdrawn = _find_needless_pages(problems, escalations, group)
    unfinished = {stay.cause.history.id for problem in problems for stay in problem.member.stays}
    unfinished.update(cover.page.entry.history for problem in problems for cover in problem.covers)
    updates: list[OutgoingMessage] = []
    for member in members:
        history = member.history
        # An acknowledged alarm is handed over even if only the page about its former cause has counted it.
        is_acknowledged = not member.phase.cause and any(mute.reason == "acknowledged" for mute in member.phase.mutes)
        if log.entries_about(history.id) or (history.happenings and (member.alarm.shape is None or is_acknowledged)):
            updater = Updater(member, by_alarm.get(member, ()), pages, group)
            updates += find_updates(updater)
            withdrawn |= updater.withdrawn
            if updater.is_unfinished:
                unfinished.add(history.id)
    messages = number_messages([*updates, *pages], log)
    if messages:
        group.wake_by(now + MIN_DELIVERY_WAIT)  # A delivery that hangs has no result to wake the group.
    wake_at = min([group.wake_at, *group.due_times.values()])
    return Decision(group, messages, withdrawn, marks, problems, escalations, unfinished, wake_at)


def _find_all_problems(group: Group) -> list[Problem]:
    """Also split the members whose alarms are alike, but have a problem that no cause explains and share no page."""
    problems = [problem for member in group.members for problem in find_problems(member, group)]
    own_subject = (problem.member for problem in problems if problem.subject == problem.member.history.id)
    to_split = dict.fromkeys(member for member in own_subject if len(member.alarms) > 1)
    if not to_split:
        return problems
    singles = [Member([alarm], member.stays) for member in to_split for alarm in member.alarms]
    group.members[:] = [*(member for member in group.members if member not in to_split), *singles]
    return _find_all_problems(group)


def _index_by_alarm(problems: Iterable[Problem]) -> dict[Member, list[Problem]]:
    """Return the problems of each alarm, together with those of its followers."""
    by_alarm: dict[Member, list[Problem]] = {}
    for problem in problems:
        by_alarm.setdefault(problem.member, []).append(problem)
        for cause in {stay.cause for stay in problem.member.stays[-1:]}:
            by_alarm.setdefault(cause, []).append(problem)
    return by_alarm


def _start_escalations(
    problems: Sequence[Problem], by_alarm: Mapping[Member, Sequence[Problem]], group: Group
) -> tuple[list[Escalation], list[Problem]]:
    """Advance an escalation for the problems that need somebody. Also return those that are due, but wait."""
    by_goal: dict[tuple[EscalationKey, Goal], list[Problem]] = {}
    paused: dict[EscalationKey, list[Problem]] = {}
    waits_by_problem: dict[Problem, tuple[EscalationKey, Goal, Verdict]] = {}
    left_to_cause = []
    upcoming = waits.index_upcoming_similar(problems, group)
    for problem in problems:
        key, timeline = problem.escalation_key, problem.timeline
        goal = _choose_goal(problem, by_alarm, group)
        if goal is Goal.REPORT and problem.cause is None and problem.member.phase.is_failing:
            # It is reported with the other alerts of its own alarm, and not with the alarms that have ended.
            key = problem.member.history.id, problem.rule_id, problem.owners
        if goal is not None and goal is not Goal.REPORT and (wait := waits.find_wait(problem, group, upcoming)):
            waits_by_problem[problem] = key, goal, wait
        elif goal is None:
            if not timeline.is_failing and group.now < timeline.ends_at and problem.mute is None:
                paused.setdefault(key, []).append(problem)
        elif problem.stay is not None and _was_left_to_cause(problem):
            left_to_cause.append((problem, key, goal))
        else:
            by_goal.setdefault((key, goal), []).append(problem)

    def advance() -> list[Escalation]:
        escalations = [Escalation(same, goal, group, paused.get(key, ())) for (key, goal), same in by_goal.items()]
        for escalation in escalations:
            escalation.advance()
        return escalations

    escalations = advance()
    # A problem has nothing to gain by waiting while the same people are paged about its subject anyway.
    paging = {item for item, escalation in zip(by_goal, escalations, strict=True) if escalation.owes_new_page}
    waiting = []
    for problem, (key, goal, wait) in waits_by_problem.items():
        if (key, goal) in (by_goal if problem.subject == problem.member.similar else paging):
            by_goal[key, goal].append(problem)
        else:
            problem.state, problem.verdict = "waiting", wait
            waiting.append(problem)
    if len(waiting) < len(waits_by_problem):
        escalations = advance()
    unexcused = [
        item for item in left_to_cause if not _leave_to_cause(item[0], escalations, by_alarm, group, waiting=waiting)
    ]
    for problem, key, goal in unexcused:
        by_goal.setdefault((key, goal), []).append(problem)
    return advance() if unexcused else escalations, waiting


def _choose_goal(problem: Problem, by_alarm: Mapping[Member, Sequence[Problem]], group: Group) -> Goal | None:
    """Return what a problem needs now, or None if it needs nothing."""
    timeline = problem.timeline
    if problem.rule.act.mode is Mode.EVERY_CHANGE:
        was_sent = any(
            cover.is_current and cover.claim and cover.page.entry.destination == OWN_NOTIFIER
            for cover in problem.covers
        )
        return Goal.RESPONSE if was_sent and timeline.is_failing and problem.mute is None else None
    if timeline.is_failing and problem.mute is None:
        # An edit of its rule's delay does not stop an escalation that has begun.
        is_due = problem.hours is not None and (
            problem.was_paged_by_name or group.is_due(problem.member, problem.ready_at)
        )
        return Goal.RESPONSE if is_due else None
    reached = [cover.page for cover in problem.covers if cover.is_counting and problem.was_delivered_by(cover)]
    if reached and not _has_team_come_on_call(problem, reached, group):
        return None
    delivered = (cover.page.entry for cover in problem.covers if cover.page.is_delivered)
    if any(entry.destination != OWN_NOTIFIER for entry in delivered) and _lacks_team(problem, group):
        return None
    if problem.past is not None:
        if _has_newer_alarm(problem, group):
            return None
        is_due = not waits.has_ended_in_repair(problem, group) and group.has_passed(_find_report_time(problem))
        return Goal.REPORT if is_due else None
    if timeline.is_failing and problem.mute is not None and _was_muted_by_others(problem, problem.mute, by_alarm):
        problem.ready_at = problem.due_at
        is_due = problem.hours is not None and problem.due_at < problem.hours.stop and group.has_passed(problem.due_at)
        return Goal.SINGLE_PAGE if is_due else None
    return None


def _has_team_come_on_call(problem: Problem, reached: Iterable[Page], group: Group) -> bool:
    """Whether only the fallback was paged for a problem, and somebody of the problem's own team is now on call."""
    if not problem.timeline.is_failing or problem.past or any(page.entry.occasion != "fallback" for page in reached):
        return False
    audience = group.directory.audience(problem.rule.rule.to, problem.owners, group.now)
    group.wake_by(audience.valid_until)
    tried = {cover.page.entry.destination for cover in problem.covers if not cover.page.is_pending}
    return bool(audience.counting) and tried.isdisjoint(audience.counting)


def _has_newer_alarm(problem: Problem, group: Group) -> bool:
    """Whether the check fails again under the same rule. A report would then read as if that were over."""
    member = problem.member
    newer = group.open_alarms.get(member.alarm.entity_id)
    if newer is None or newer is member:
        return False
    return any(timeline.is_failing and timeline.rule == problem.rule_id for timeline in newer.alarm.timelines)


def _lacks_team(problem: Problem, group: Group) -> bool:
    """A rule for the team of an alarm that has none needs no fallback once another rule has reached somebody."""
    audience = group.directory.audience(problem.rule.rule.to, problem.owners, group.now)
    return audience.lacks_team and not audience.destinations


def _find_report_time(problem: Problem) -> float:
    """A problem that may come back is reported once it has really ended, so that a page can replace the report."""
    timeline, member = problem.timeline, problem.member
    if timeline.is_failing:
        return 0.0  # It is in a window now, and was due before that.
    others_fire = any(
        alert.spans[-1].state for index, alert in enumerate(member.history.alerts) if index != timeline.alert
    )
    if others_fire:
        return timeline.break_at
    is_recurring = timeline.began_at < member.history.reopened_at
    return timeline.ends_at if member.is_open or is_recurring else member.history.closed_at


def _was_muted_by_others(problem: Problem, mute: Mute, by_alarm: Mapping[Member, Sequence[Problem]]) -> bool:
    """Whether the person who muted a problem may have been paged for something else: its cause, or another alert."""
    if mute.scope == "with_cause" and problem.stay is not None:
        cause = problem.stay.cause
        of_cause = (other for other in by_alarm.get(cause, ()) if other.member is cause)
        return not any((other.rule_id, other.owners) == (problem.rule_id, problem.owners) for other in of_cause)
    if mute.scope != "shared":
        return False
    of_alarm = [other for other in by_alarm[problem.member] if other.member is problem.member]
    firing = [other for other in of_alarm if other.timeline.began_at <= mute.at <= other.timeline.break_at]
    own = {
        other.timeline.alert for other in firing if (other.rule_id, other.owners) == (problem.rule_id, problem.owners)
    }
    return any(other.timeline.alert not in own for other in firing)


def _was_left_to_cause(problem: Problem) -> bool:
    return next((phase.is_left_to_cause for phase in reversed(problem.member.history.phases) if phase.cause), False)


def _leave_to_cause(
    problem: Problem,
    escalations: Sequence[Escalation],
    by_alarm: Mapping[Member, Sequence[Problem]],
    group: Group,
    *,
    waiting: Collection[Problem],
) -> bool:
    """Return whether a follower needs no page, because its cause's own team has been reached or is about to be."""
    assert problem.stay is not None  # noqa: S101 - only followers are left to their cause
    cause = problem.stay.cause
    of_cause = [other for other in by_alarm.get(cause, ()) if other.member is cause and other.rule.rule.to]
    paging = [(each, other) for each in escalations for other in of_cause if other in each.covered_problems]
    if people := [(each, other) for each, other in paging if each.names_people]:
        paging = people
    reach = max((each.find_reach(other) for each, other in paging), default=Reach.NOBODY)
    pages = [cover.page for other in of_cause for cover in other.covers if cover.is_counting]
    delivered_at = [page.entry.at for page in pages if page.is_delivered and page.entry.occasion != "fallback"]
    if not paging:
        # The cause has been acknowledged, or has recovered.
        if delivered_at:
            reach = Reach.REACHED
        elif any(other in waiting for other in of_cause):
            reach = Reach.IN_FLIGHT  # Its page is due, and only waits, for example for grouping.
    if reach is Reach.REACHED:
        problem.state, problem.verdict = "muted", Verdict("left_to_cause")
        return True
    waiting_since = problem.ready_at
    if delivered_at:
        # The cause's team needs another page, such as a handover. The followers wait again while that is delivered.
        waiting_since = min((page.entry.at for page in pages if page.entry.at > max(delivered_at)), default=group.now)
    if reach is Reach.IN_FLIGHT and not group.has_passed(waiting_since + waits.MAX_WAIT):
        problem.state, problem.verdict = "waiting", Verdict("left_to_cause")
        return True
    return False


def _find_needless_pages(problems: Sequence[Problem], escalations: Sequence[Escalation], group: Group) -> set[str]:
    """Return the ids of the queued messages that would wake somebody for nothing, or tell them something untrue."""
    unsent = {page for page in group.log.pages if any(copy.result == "pending" for copy in page.copies)}
    if not unsent:
        return set()
    reported = {problem for each in escalations if each.goal is Goal.REPORT for problem in each.problems}
    paged = {(each.subject, name) for each in escalations if each.goal is Goal.RESPONSE for name in each.responsible}
    needless, needed = set(), set()
    for problem in problems:
        for cover in (cover for cover in problem.covers if cover.page in unsent):
            page, is_report = cover.page, cover.page.entry.kind == "past"
            if (
                problem in reported and not is_report_of(problem, cover) and page.entry.destination != OWN_NOTIFIER
            ) or (
                is_report
                and problem.timeline.is_failing
                and problem.mute is None
                and page.entry.entity_id == problem.member.alarm.entity_id
            ):
                needless.add(page)
            elif group.now < problem.timeline.ends_at or problem in reported:
                needed.add(page)
    needless -= needed
    # Another channel has delivered these, and the person is no longer being paged.
    needless |= {
        page for page in unsent if page.is_delivered and (page.entry.subject, page.entry.destination) not in paged
    }
    return {copy.id for page in needless for copy in page.copies if copy.result == "pending"}
