"""Carries out what operators ask for: page somebody, or take the next escalation step now.

A page by hand is a problem of its own, under a rule that is made for it. It thus gets handovers, retries, the fallback
and the mark "nobody notified" like any other. No mute holds it back, and only a later one ends it.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from itertools import accumulate, dropwhile, pairwise

from msgspec import structs

from canopsis.core.alarms.alarm import OPERATOR_MARKS
from canopsis.core.alarms.muting import OPENED
from canopsis.core.alarms.paging_history import NEVER, AlertSpan, Happening, PageRequest
from canopsis.core.notifications.paging.coverage import list_pages
from canopsis.core.notifications.paging.escalation import Escalation, escalate
from canopsis.core.notifications.paging.group import Group, Member
from canopsis.core.notifications.paging.needs import Need
from canopsis.core.notifications.paging.problems import Problem
from canopsis.core.notifications.paging.timelines import Timeline
from canopsis.core.notifications.rule import BY_HAND, DEFAULT_RULE, Step
from canopsis.core.notifications.rule import Escalation as RuleStep
from canopsis.core.rules.rule_set import LoadedRule
from canopsis.core.schedules.schedule import Schedule
from canopsis.core.status import WEIGHTS

SECOND_AFTER = 300.0
"""Seconds after which a page by hand to a team also goes to its second on call."""

_ALWAYS = Schedule(None, None)


def claim_name(happening: Happening) -> str:
    return f"{BY_HAND} {happening.event_id}"


def escalate_requests(member: Member, problems: Sequence[Problem], group: Group) -> Iterator[Escalation]:
    """Yield an escalation for each page by hand that goes on. ``problems`` are those of the alarm and its followers."""
    requests = member.list_requests()
    for happening, request in requests:
        state = _find_state(member, happening, group)
        if not state:
            continue
        owners = member.owners
        steps = [Step(request.to)]
        if request.kind == "page":
            steps += _find_seconds_on_call(request, owners, group)
        elif not any(later.at > happening.at and other.kind == "escalate" for later, other in requests):
            steps += _find_remaining_steps(request, problems)
        problem = _build_problem(member, happening, steps, state)
        pages = list_pages(problem, group)
        if not _is_muted_since(member, happening, request, group):
            yield escalate(problem, pages, Need.RESPONSE, group)
        elif not any(sent.page.is_delivered for sent in pages) and happening.at > group.holds.settled_until:
            yield escalate(problem, pages, Need.SINGLE_PAGE, group)


def find_next_step(escalations: Collection[Escalation]) -> list[str]:
    """Return the addresses of each rule's next step, given the escalations of an alarm and of its followers."""
    by_rules = (escalation for escalation in escalations if escalation.problem.request is None)
    paging = [escalation for escalation in by_rules if escalation.problem.timeline.is_failing]
    paged = {address for escalation in paging for address in _list_paged_addresses(escalation)}
    of_running: list[str] = []
    of_stopped: list[str] = []
    for escalation in paging:
        steps = escalation.problem.rule.act.steps
        if escalation.has_begun and escalation.next_step:
            of_running += steps[escalation.next_step].to
        of_stopped += next((later.to for later in steps[1:] if not paged.issuperset(later.to)), ())
    return list(dict.fromkeys(of_running or of_stopped))


def _list_paged_addresses(escalation: Escalation) -> Iterator[str]:
    """Yield the addresses of the steps that a problem has taken, also before a mute or at an operator's request."""
    problem = escalation.problem
    claims = (claim for sent in escalation.pages for claim in sent.page.entry.claims if claim.rule == problem.rule_id)
    for step in problem.rule.act.steps[: max((claim.step for claim in claims), default=-1) + 1]:
        yield from step.to
    for happening, request in problem.head.list_requests():
        if request.kind == "escalate" and happening.at >= problem.timeline.began_at:
            yield from request.to


def _find_state(member: Member, happening: Happening, group: Group) -> int:
    """Return the worst state of an alarm and its followers, or 0 if they have recovered since a request."""
    if not member.is_open or happening.at < member.history.reopened_at:
        return 0
    followers = (other for other in group.members if other.phase.cause == member.alarm.id)
    states = [follower.state for follower in followers if follower.phase.is_failing]
    is_failing, since = member.find_change(NEVER)
    if is_failing and (since <= happening.at or states):
        states.append(member.state)
    return max(states, key=WEIGHTS.__getitem__, default=0)


def _build_problem(member: Member, happening: Happening, steps: Sequence[Step], state: int) -> Problem:
    later_steps = [RuleStep(after=step.delay, to=list(step.to)) for step in steps[1:]]
    recipients = structs.replace(DEFAULT_RULE.rule, to=list(steps[0].to), escalate=later_steps)
    delays = tuple(step.delay for step in steps[1:])
    compiled = replace(DEFAULT_RULE, rule=recipients, on=frozenset({OPENED}), escalate=delays)
    rule = LoadedRule(recipients, compiled, matches=bool, place=0, schedule=_ALWAYS, document=None)
    at, name = happening.at, claim_name(happening)
    timeline = Timeline(-1, name, "", began_at=at, latest=AlertSpan(at, state), renewed_at=at)
    return Problem(
        member=member,
        timeline=timeline,
        rule=rule,
        rule_id=name,
        owners=member.owners,
        subject=member.history.id,
        due_at=at,
        ready_at=at,
        request=happening,
    )


def _find_seconds_on_call(request: PageRequest, owners: Collection[str], group: Group) -> list[Step]:
    seconds = (f"{to}/2" for to in request.to if to.startswith(("team:", "alarm:team")) and "/" not in to)
    staffed = [to for to in seconds if group.directory.audience([to], owners, group.now).destinations]
    return [Step(staffed, SECOND_AFTER)] if staffed else []


def _find_remaining_steps(request: PageRequest, problems: Collection[Problem]) -> list[Step]:
    """Return the steps after the requested one, of the rules that do not take them because somebody has the alarm."""
    failing = (problem for problem in problems if problem.timeline.is_failing)
    muted = (problem for problem in failing if problem.mute and problem.mute.reason in OPERATOR_MARKS.values())
    by_time: dict[float, list[str]] = {}
    for rule in {problem.rule_id: problem.rule.act for problem in muted}.values():
        steps = [*dropwhile(lambda step: not set(step.to) <= set(request.to), rule.steps[1:])][1:]
        for step, seconds in zip(steps, accumulate(step.delay for step in steps), strict=True):
            by_time.setdefault(seconds, []).extend(to for to in step.to if to not in request.to)
    times = sorted(seconds for seconds, addresses in by_time.items() if addresses)
    return [Step(by_time[seconds], seconds - before) for before, seconds in pairwise([0.0, *times])]


def _is_muted_since(member: Member, happening: Happening, request: PageRequest, group: Group) -> bool:
    """Whether somebody has responded to a request. Acknowledging one's own page to somebody else is no response."""
    mutes = {
        (later.mute, later.muted_by) for later in member.history.happenings if later.mute and later.rev > happening.rev
    }
    if request.kind == "page" and ("ack", request.author) in mutes:
        directory = group.directory
        audience = directory.audience(request.to, member.owners, group.now)
        people = (directory.contacts.get(destination.contact) for destination in audience.responsible.values())
        if all(person.user_name != request.author for person in people if person):
            mutes.discard(("ack", request.author))
    return bool(mutes)
