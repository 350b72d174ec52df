"""The floor of the guarantee: what must be sent."""

from collections.abc import Iterator
from itertools import pairwise
from math import inf

from tests.paging_simulator.observations import Message
from tests.paging_simulator.oracle.coverage import Coverage, messages_about, pace_periods, repair_periods
from tests.paging_simulator.oracle.facts import DEADLINE, Facts, grace_periods
from tests.paging_simulator.oracle.periods import ALWAYS, NEVER, Periods, between, union
from tests.paging_simulator.oracle.problems import Problem
from tests.paging_simulator.oracle.violation import Violation
from tests.paging_simulator.scenario import DAY, HOUR, MINUTE

ON_TIME = 30.0
"""What "on time" means: within this many seconds."""

DELIVERY_TIMEOUT = 3 * MINUTE
"""If a step "reaches nobody in three minutes, the next is due at once"."""

REPORTED_WITHIN = 10 * MINUTE


def check_floor(facts: Facts, problem: Problem) -> Iterator[Violation]:
    due = problem.lasted - problem.muted
    if not due & problem.hours:
        return
    messages = messages_about(facts, problem)
    faults: list[tuple[str, Periods]] = []
    mutes = problem.muted & between(problem.start, problem.end)
    for (muted_at, start), (end, _) in pairwise([(0.0, 0.0), *mutes, (DAY, DAY)]):
        # "A page stops covering when a mute ends."
        own_mute = (between(muted_at, start) & problem.check.muted_alone & problem.failing) - facts.downtime
        since = muted_at if own_mute.longer_than(ON_TIME) else 0.0
        current = [(message, at) for message, at in messages if message.created >= since]
        unmuted = due & between(start, end)
        # "A page that fell due within the rule's hours is sent", and its steps follow.
        began_at = (unmuted & problem.hours).longer_than(ON_TIME).first_from(0)
        if active := (unmuted & between(began_at, inf)) - facts.downtime:
            faults += EscalationCheck(facts, problem, active, current).run()
    if is_unreported(facts, problem, messages):
        faults.append(("past_unreported", between(problem.end, inf)))
    for kind, periods in faults:
        if periods:
            yield Violation(kind, periods.starts[0], problem.check.entity, problem.rule.id, problem.check.key)


class EscalationCheck:
    """Follows a problem through its steps while it is `active`: due, failing and not muted, with the sender up."""

    def __init__(self, facts: Facts, problem: Problem, active: Periods, messages: list[tuple[Message, float]]) -> None:
        self.facts, self.problem, self.active, self.messages = facts, problem, active, messages
        self.coverage, self.grace = Coverage(facts, problem, messages), grace_periods(problem.check)
        # A page "may wait for grouping, for a cause that has just failed or recovered, for a repair".
        causes = problem.check.causes.values()
        self.may_wait = union([facts.grouping_lag, self.grace, *causes, repair_periods(facts, problem)])

    def run(self) -> Iterator[tuple[str, Periods]]:
        problem, staff, team = self.problem, self.facts.staff, self.problem.check.team
        delays = [step.after for step in problem.rule.escalate]
        required, timed_at = self.active, inf
        paged, pending, people_due_at = NEVER, NEVER, inf
        for number, addresses in enumerate([*problem.steps, *staff.fallback_tiers]):
            roster = staff.roster(addresses, team)
            kind = "page_late" if number < len(problem.steps) else "fallback_missed"
            for name, on_call in roster.items():
                missing = (required & on_call) - self.coverage.sent[name]
                yield kind, self._find_overdue(missing, name, timed_at)

            # "If a step names people or pagers, only they count."
            people = staff.people_in(addresses)
            counting = staff.roster(people or addresses, team)
            is_own = number < len(problem.steps)
            people_due_at = min(people_due_at, required.first_from(0)) if people and is_own else people_due_at
            reached = self.coverage.reached(counting)
            paged |= reached if people else reached & between(0, people_due_at)
            trying = self._find_attempts(counting) | self.coverage.unsent(counting)
            pending |= required & trying

            # "If it names nobody, or reaches nobody in three minutes, the next is due at once."
            unreached = required - reached - trying - self._find_closed_hours(counting, reached)
            timed_at = self._find_paged_at(required, roster) + delays[number] if number < len(delays) else inf
            required = (self.active & between(timed_at, inf)) | unreached.longer_than(ON_TIME)
            paged |= self._find_closed_hours(counting, reached)

        unmarked = self.active - paged - pending - problem.check.marked - self.may_wait
        yield "unmarked", unmarked.longer_than(ON_TIME)
        yield "reminder_late", (self._find_overdue_reminders(paged) - self.grace).longer_than(ON_TIME)

    def _find_overdue(self, missing: Periods, name: str, timed_at: float) -> Periods:
        if not missing.longer_than(ON_TIME):
            return NEVER
        # The pace "does not wait if a step is due".
        pace = pace_periods(self.facts, self.problem, name)
        if not any(sent.is_step and sent.destination == name and sent.created < timed_at for sent, _ in self.messages):
            pace -= between(timed_at, self.coverage.sent[name].first_from(timed_at))
        unexplained = (missing - self.may_wait - pace).longer_than(ON_TIME)
        # "All waits share one deadline, six minutes after it fell due or its cause recovered."
        beyond_deadline = missing.shifted(starts_by=DEADLINE) - self.grace
        return unexplained | beyond_deadline.longer_than(ON_TIME)

    def _find_attempts(self, counting: dict[str, Periods]) -> Periods:
        """Return when a message to one of those who count was on its way, and had time left."""
        attempts = (message for message, _ in self.messages if message.destination in counting)
        ends = (
            (message, min(message.delivered, message.failed, message.created + DELIVERY_TIMEOUT))
            for message in attempts
        )
        return Periods((message.created, end) for message, end in ends)

    def _find_closed_hours(self, counting: dict[str, Periods], reached: Periods) -> Periods:
        """Return when, after the rule's hours, a step named nobody any more. It has reached somebody all the same."""
        if self.problem.rule.hours is None or not reached:
            return NEVER
        return between(max(reached.starts[0], self.problem.rule.hours[1]), inf) - union(counting.values())

    def _find_paged_at(self, required: Periods, roster: dict[str, Periods]) -> float:
        """Steps "count from the page that covered this problem at the step before"."""
        # What lasts only for a moment can be over before Canopsis has looked.
        covered = (required & union(roster.values())) - self.coverage.unsent(roster) - self.grace
        return covered.longer_than(ON_TIME).first_from(0)

    def _find_overdue_reminders(self, paged: Periods) -> Periods:
        # A rule without an interval of its own reminds every hour, and only while the problem is critical.
        problem = self.problem
        repeat = problem.rule.repeat or HOUR
        reminded = self.active & problem.hours & paged & (ALWAYS if problem.rule.repeat else problem.check.critical)
        # A destination gets no reminder while its previous message is still being retried.
        sent = [(message.created, min(message.delivered, message.failed)) for message, _ in self.messages]
        starts = [(at, at) for at in (self.active.starts[0], *self.grace.ends)]
        return reminded - Periods((start, end + repeat) for start, end in (*sent, *starts))


def is_unreported(facts: Facts, problem: Problem, messages: list[tuple[Message, float]]) -> bool:
    """Whether a problem that was due for a page has ended, and neither reached anybody nor was reported as past."""
    check = problem.check
    due = problem.lasted - problem.muted - repair_periods(facts, problem)
    due_at = (due & problem.hours).longer_than(0.01).first_from(0)
    deadline = (ALWAYS - facts.downtime.shifted(-ON_TIME)).first_from(problem.end) + REPORTED_WITHIN
    if due_at == inf or deadline >= problem.in_force[1] or problem.muted.overlaps(due_at, problem.end):
        return False
    addresses = (*problem.addresses, *facts.staff.fallback)
    on_call = union(facts.staff.roster(addresses, check.team).values())
    if between(problem.failing.ends[-1], deadline) - on_call:
        return False  # There was nobody to report it to.
    later = [*check.messages, *(message for name in check.causes for message in facts.checks[name].mentions)]
    reports = [message for message, _ in messages] + [message for message in later if message.created >= due_at]
    return not any(message.is_past or (message.delivered < inf and message.state) for message in reports)
