"""When a message "covers a problem for a destination", and when a page may wait."""

from collections import defaultdict
from collections.abc import Iterable
from itertools import pairwise
from math import inf

from tests.paging_simulator.observations import Message
from tests.paging_simulator.oracle.checks import Check, is_more_urgent
from tests.paging_simulator.oracle.facts import Facts
from tests.paging_simulator.oracle.periods import NEVER, Periods, between, next_after, union
from tests.paging_simulator.oracle.problems import RECOVERY, Problem
from tests.paging_simulator.oracle.staff import Roster
from tests.paging_simulator.scenario import DAY, MINUTE, SEVERITY, Repair

COVERS_JOINERS_FOR = 10 * MINUTE
"""A page about a cause "also covers followers that join in the next ten minutes"."""

PACE = 5 * MINUTE
"""After a page, "the next comes five minutes later at the earliest"."""

RUNNER_TIMEOUT = 30.0
"""The wait for a repair ends when the runner "has been silent for 30 seconds"."""


def messages_about(facts: Facts, problem: Problem) -> list[tuple[Message, float]]:
    """Return the messages that name or count a problem, each with the time from which it covers the problem."""
    check = problem.check
    # A message from before the problem is about an earlier one, unless only the rule is new.
    since = 0.0 if problem.start < problem.in_force[0] + RECOVERY else problem.start
    covering = [(message, message.created) for message in check.messages if message.created >= since]
    for name, periods in check.causes.items():
        for joined, left in periods & between(0, problem.end):
            for message in facts.checks[name].mentions if left > problem.start else ():
                if joined - COVERS_JOINERS_FOR <= message.created < left:
                    covering.append((message, max(message.created, joined)))
    return covering


def find_worse_periods(check: Check, message: Message) -> Periods:
    """Return when an alert had a worse state or priority than a message gave it."""
    worse = [(start, end) for start, end, state in check.spans() if SEVERITY[state] > SEVERITY[message.state]]
    shown = next((report for report in reversed(check.reports) if report.at <= message.created), None)
    if shown is not None and message.entity == check.entity:
        times = pairwise([*(report.at for report in check.reports), DAY])
        worse += [span for report, span in zip(check.reports, times, strict=True) if is_more_urgent(report, shown)]
    return Periods(worse)


def find_resolution(facts: Facts, message: Message) -> float:
    """Return when the destination of a message was next told "Resolved" about its alarm."""
    later = (other for other in facts.checks[message.entity].mentions if other.destination == message.destination)
    return next_after((other.created for other in later if other.is_resolution and not other.is_past), message.created)


class Coverage:
    """For each destination, when a message that covers a problem had been `sent`, and when one had been `accepted`."""

    def __init__(self, facts: Facts, problem: Problem, messages: Iterable[tuple[Message, float]]) -> None:
        self.sent: Roster = defaultdict(Periods)
        self.accepted: Roster = defaultdict(Periods)
        for message, since in messages:
            if message.is_resolution or message.is_past or not message.state:
                continue
            valid = between(since, find_resolution(facts, message))
            # A rule whose `on` leaves changes of state out has chosen not to page for them.
            valid -= NEVER if problem.rule.terse else find_worse_periods(problem.check, message)
            self.sent[message.destination] |= valid
            self.accepted[message.destination] |= valid & between(message.delivered, inf)

    def reached(self, roster: Roster) -> Periods:
        return union(periods & self.accepted[name] for name, periods in roster.items())

    def unsent(self, roster: Roster) -> Periods:
        return union(periods - self.sent[name] for name, periods in roster.items())


def repair_periods(facts: Facts, problem: Problem) -> Periods:
    """Return when the first page may wait for a repair: until its hold ends, it fails, or its runner is dead."""
    spans = []
    for repair in facts.day.operations_of(Repair):
        ends = {"succeeded": inf, "runner_dies": repair.result_at + RUNNER_TIMEOUT}
        hold = between(repair.at, min(repair.until, ends.get(repair.result, repair.result_at)))
        is_own = repair.entity == problem.check.entity
        spans += hold if is_own else hold & problem.check.causes.get(repair.entity, NEVER)
    return Periods(spans)


def pace_periods(facts: Facts, problem: Problem, destination: str) -> Periods:
    """Return when a problem may wait because a destination has just had a page about its subject."""
    check = problem.check
    related = facts.peers[check.entity].union(check.listed_under)
    related |= {name for name, other in facts.checks.items() if other.listed_under.keys() & check.listed_under.keys()}
    related = related.union(*(facts.peers[name] for name in related))
    waits = NEVER
    for page in facts.observations.messages:
        if page.destination == destination and page.entities & related and not page.is_resolution:
            named = facts.alerts_in(page)
            all_muted = (
                between(0, DAY) - union(between(0, DAY) - alert.muted_alone for alert in named) if named else NEVER
            )
            until = min(page.created + PACE, find_resolution(facts, page))
            worse = Periods(
                (start, end) for start, end, state in check.spans() if SEVERITY[state] > SEVERITY[page.state]
            )
            waits |= between(page.created, until) - all_muted - worse
    return waits
