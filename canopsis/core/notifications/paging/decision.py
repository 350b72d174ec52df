"""The function that decides who is paged. It reads only its arguments, and stores nothing."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from msgspec import structs

from canopsis.core.alarms.alarm import UnnotifiedMark
from canopsis.core.notifications.paging.clock_changes import MAX_SKEW
from canopsis.core.notifications.paging.coverage import list_pages
from canopsis.core.notifications.paging.escalation import MIN_DELIVERY_WAIT, Escalation, escalate, is_report_of
from canopsis.core.notifications.paging.group import Group, Holds, Member, TrackedAlarm, build_members
from canopsis.core.notifications.paging.log import OWN_NOTIFIER, Log, LogEntry, Page
from canopsis.core.notifications.paging.manual_pages import escalate_requests
from canopsis.core.notifications.paging.needs import Need, find_need
from canopsis.core.notifications.paging.outcomes import Outcome, find_outcome, leave_to_cause
from canopsis.core.notifications.paging.outgoing import OutgoingMessage, number_messages
from canopsis.core.notifications.paging.pace import plan_messages
from canopsis.core.notifications.paging.pages import build_page
from canopsis.core.notifications.paging.problems import Problem, find_problems
from canopsis.core.notifications.paging.updates.finding import find_updates
from canopsis.core.notifications.paging.updates.updater import Updater
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.rule import ActiveRule


@dataclass(frozen=True, slots=True)
class Decision:
    """What is owed about a group of alarms.

    Attributes:
        messages: What to add to the outbox, in order.
        withdrawn: The ids of the queued messages that are out of date, and should not be sent any more.
        marks: The marks "nobody notified", by alarm id. The group's other alarms have none.
        problems: Those under the site's rules. ``escalations`` and ``outcomes`` also have the pages by hand.
        unfinished: The ids of the histories that later decisions still need.
        wake_at: The next time at which the decision can be different, unless an input changes before.
    """

    group: Group
    messages: list[OutgoingMessage]
    withdrawn: set[str]
    marks: dict[str, UnnotifiedMark]
    problems: list[Problem]
    escalations: dict[Problem, Escalation]
    outcomes: dict[Problem, Outcome]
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
    log = Log(entries, until=now + MAX_SKEW)
    members = build_members(alarms, log, holds, merge_alike=merge_alike)
    group = Group(alarms, members, log, rules, directory.with_ladders, holds, now)
    by_alarm = _find_all_problems(group)
    problems = [problem for of_alarm in by_alarm.values() for problem in of_alarm]

    escalations, left_to_cause = _escalate_all(by_alarm, group)
    planned = list(plan_messages(list(escalations.values()), group))
    pages = [page for message in planned if message.wait is None for page in build_page(message, group)]
    waits = {escalation: message.wait for message in planned if message.wait for escalation, _ in message.debts}
    outcomes = {
        problem: left_to_cause.get(problem) or find_outcome(escalation, waits.get(escalation), group)
        for problem, escalation in escalations.items()
    }

    withdrawn = _find_needless_pages(escalations.values(), group)
    unfinished = {link.cause.history.id for problem in problems for link in problem.member.links}
    unfinished.update(sent.page.entry.history for problem in problems for sent in escalations[problem].pages)
    updates: list[OutgoingMessage] = []
    for member, related in _list_alarms_with_updates(problems, group):
        updater = Updater(member, [escalations[problem] for problem in related], outcomes, pages, group)
        updates += find_updates(updater)
        withdrawn |= updater.withdrawn
        if updater.is_unfinished:
            unfinished.add(member.history.id)

    messages = number_messages([*updates, *pages], log)
    if messages:
        group.wake_by(now + MIN_DELIVERY_WAIT)  # A delivery that hangs has no result to wake the group.
    wake_at = min([group.wake_at, *group.due_times.values()])
    marks = _collect_marks(outcomes)
    return Decision(group, messages, withdrawn, marks, problems, escalations, outcomes, unfinished, wake_at)


def _find_all_problems(group: Group) -> dict[Member, list[Problem]]:
    """Also split the members whose alarms are alike, but have a problem that no cause explains and share no page."""
    by_alarm: dict[Member, list[Problem]] = {}
    for member in group.members:
        problems = list(find_problems(member, group))
        if len(member.alarms) > 1 and any(problem.subject == member.history.id for problem in problems):
            singles = (Member([alarm], member.links) for alarm in member.alarms)
            by_alarm |= {single: list(find_problems(single, group)) for single in singles}
        else:
            by_alarm[member] = problems
    group.members[:] = by_alarm
    return by_alarm


def _escalate_all(
    by_alarm: Mapping[Member, Sequence[Problem]], group: Group
) -> tuple[dict[Problem, Escalation], dict[Problem, Outcome]]:
    """Return the escalation of each problem, and the state of the followers that are left to their cause's team."""
    escalations: dict[Problem, Escalation] = {}
    for problems in by_alarm.values():
        for problem in problems:
            pages = list_pages(problem, group)
            escalations[problem] = escalate(problem, pages, find_need(problem, pages, by_alarm, group), group)

    left_to_cause: dict[Problem, Outcome] = {}
    for problem, escalation in escalations.items():
        if escalation.need is not None and problem.link is not None and problem.member.is_left_to_cause:
            of_cause = [escalations[other] for other in by_alarm.get(problem.link.cause, ())]
            if outcome := leave_to_cause(problem, of_cause, group):
                left_to_cause[problem] = outcome
    escalations |= {problem: Escalation(problem, escalations[problem].pages) for problem in left_to_cause}

    for member in (member for member in by_alarm if member.list_requests()):
        related = [problem for problem in escalations if member in (problem.member, problem.cause)]
        escalations |= {escalation.problem: escalation for escalation in escalate_requests(member, related, group)}
    return escalations, left_to_cause


def _list_alarms_with_updates(problems: Iterable[Problem], group: Group) -> Iterator[tuple[Member, list[Problem]]]:
    """Yield each alarm that somebody may need an update about, with its problems and those of its followers."""
    related: dict[Member, list[Problem]] = {}
    for problem in problems:
        for member in (problem.member, *(link.cause for link in problem.member.links[-1:])):
            related.setdefault(member, []).append(problem)
    for member in group.members:
        history = member.history
        # An acknowledged alarm is handed over even if only the page about its former cause has counted it.
        is_acknowledged = not member.phase.cause and any(mute.reason == "acknowledged" for mute in member.phase.mutes)
        if group.log.entries_about(history.id) or (history.happenings and (not member.alarm.shape or is_acknowledged)):
            yield member, related.get(member, [])


def _collect_marks(outcomes: Mapping[Problem, Outcome]) -> dict[str, UnnotifiedMark]:
    marks: dict[str, UnnotifiedMark] = {}
    marked = [(problem, mark) for problem, outcome in outcomes.items() if (mark := outcome.mark)]
    # A mark names one rule. A page by hand comes first, because its sender is waiting for a response.
    for problem, mark in sorted(marked, key=lambda pair: pair[0].request is None):
        for alarm in problem.member.alarms if problem.member.phase.is_failing else ():
            marks.setdefault(alarm.id, mark if problem.cause else structs.replace(mark, via=alarm.id))
    return marks


def _find_needless_pages(escalations: Collection[Escalation], group: Group) -> set[str]:
    """Return the ids of the queued messages that would wake somebody for nothing, or tell them something untrue."""
    unsent = {page for page in group.log.pages if any(copy.result == "pending" for copy in page.copies)}
    if not unsent:
        return set()
    outdated, needed, still_paged = set[Page](), set[Page](), set[Page]()
    for escalation in escalations:
        problem, is_reported = escalation.problem, escalation.need is Need.REPORT
        if escalation.need is Need.RESPONSE:
            still_paged.update(sent.page for sent in escalation.pages if sent.destination in escalation.recipients)
        for sent in (sent for sent in escalation.pages if sent.page in unsent):
            entry = sent.page.entry
            is_replaced_by_report = is_reported and not is_report_of(problem, sent) and sent.destination != OWN_NOTIFIER
            is_back = entry.kind == "past" and problem.timeline.is_failing and problem.mute is None
            if is_replaced_by_report or (is_back and entry.entity_id == problem.member.alarm.entity_id):
                outdated.add(sent.page)
            elif is_reported or group.now < problem.timeline.ends_at:
                needed.add(sent.page)
    # Another channel has delivered these, and the person is no longer being paged.
    delivered = {page for page in unsent - still_paged if page.is_delivered}
    return {copy.id for page in (outdated - needed) | delivered for copy in page.copies if copy.result == "pending"}
