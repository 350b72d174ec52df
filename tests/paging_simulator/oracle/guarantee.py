"""While a check fails, its problem is waiting, paged, muted or not notified. Any other time is a violation."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise
from math import inf

from tests.paging_simulator.observations import Message
from tests.paging_simulator.oracle.facts import Facts, grace_periods
from tests.paging_simulator.oracle.periods import ALWAYS, NEVER, Periods, between, next_after, union
from tests.paging_simulator.oracle.problems import RECOVERY, Problem
from tests.paging_simulator.oracle.staff import Roster, merge_rosters
from tests.paging_simulator.oracle.violation import Violation
from tests.paging_simulator.scenario import DAY, HOUR, MINUTE, SEVERITY, Repair

MAX_WAIT = 10 * MINUTE
"""The waits for a cause, for grouping, for a repair and for retries "add up to at most ten minutes for one problem"."""

COVERS_JOINERS_FOR = 10 * MINUTE
"""A message about a cause covers the followers "that join in the next ten minutes"."""

SUMMARY_INTERVAL = 5 * MINUTE
"""The first alert "that joins after a page is named at once, and further ones share one summary every five minutes"."""

STAYED_DOWN = 5 * MINUTE
"""Crash loops and flapping alarms "page again after five minutes of unbroken failure"."""

ON_TIME = 30.0
"""What "on time" means: within this many seconds."""

DELIVERY_TIMEOUT = 3 * MINUTE
"""The next step follows if no delivery "has succeeded after 3 minutes"."""

RUNNER_TIMEOUT = 30.0
"""The wait for a repair ends when the runner "has been silent for 30 seconds"."""


def repair_periods(facts: Facts, problem: Problem) -> Periods:
    """Return when the first page may wait for a repair: until its hold ends, it fails, or its runner is dead."""
    spans = []
    for repair in facts.day.operations_of(Repair):
        ends = {"succeeded": inf, "runner_dies": repair.result_at + RUNNER_TIMEOUT}
        hold = between(repair.at, min(repair.until, ends.get(repair.result, repair.result_at)))
        is_own = repair.entity == problem.check.entity
        spans += hold if is_own else hold & problem.check.causes.get(repair.entity, NEVER)
    return Periods(spans)


def summary_periods(facts: Facts, problem: Problem, other_recipients: Roster) -> Periods:
    """Return when an alert waits for the next summary, because its recipients have just had one about other alerts."""
    alert, alarm = problem.check, facts.checks[problem.check.entity]
    sent_at = []
    for name in facts.staff.roster((*problem.addresses, *facts.staff.fallback), alert.team) | other_recipients:
        for previous, message in pairwise(message for message in alarm.messages if message.destination == name):
            is_worse = "stateinc" in message.happened or SEVERITY[message.state] > SEVERITY[previous.state]
            has_new_alert = any(message.alerts) and next_after(alarm.new_alerts, previous.created) <= message.created
            if message.is_summary or (is_worse and has_new_alert):
                sent_at.append(message.created)
    # An alert that only reaches the state which its alarm already has joins the alerts in that state.
    joins = [*(problem.lasted - alert.muted).starts, *(dict(alert.changes).keys() - dict(alarm.changes).keys())]
    return Periods((joined, at + SUMMARY_INTERVAL) for at in sent_at for joined in joins if at <= joined)


def similar_summary_periods(facts: Facts, problem: Problem, other_recipients: Roster) -> Periods:
    """Return when a similar alert waits for the next summary, because its group has paged its recipients before."""
    check = problem.check
    if not check.similar:
        return NEVER
    recipients = facts.staff.roster((*problem.addresses, *facts.staff.fallback), check.team) | other_recipients
    in_group = union(check.similar.values()).shifted(ends_by=SUMMARY_INTERVAL)
    waits = NEVER
    for joined in (problem.lasted - problem.muted).starts:
        for peer in (facts.checks[name] for name in facts.peers[check.entity]):
            since = (peer.failing.shifted(ends_by=RECOVERY).span_at(joined) or (inf,))[0]
            if any(since <= page.created <= joined and page.destination in recipients for page in peer.mentions):
                waits |= between(joined, joined + SUMMARY_INTERVAL)
    return waits & in_group


def messages_about(facts: Facts, problem: Problem) -> list[tuple[Message, float]]:
    """Return the messages that name a problem or its cause, each with the time from which it covers the problem."""
    check = problem.check
    covering = [(message, message.created) for message in check.messages]
    for name, periods in check.causes.items():
        for joined, left in periods & between(0, problem.end):
            in_time = (
                message
                for message in facts.checks[name].mentions
                if joined - COVERS_JOINERS_FOR <= message.created < left
            )
            covering += [(message, max(message.created, joined)) for message in in_time if left > problem.start]
    # A message from before the problem is about an earlier one, unless only the rule is new.
    since = 0.0 if problem.start < problem.in_force[0] + RECOVERY else problem.start
    return [(message, at) for message, at in covering if at >= since or message.entity != check.entity]


class Coverage:
    """For each destination, when a message about a problem had been `sent` to it, and when it had `accepted` one.

    A message counts until the destination is told "resolved", and only for states that are not worse than its own.
    """

    def __init__(self, facts: Facts, problem: Problem, messages: list[tuple[Message, float]]) -> None:
        self.sent: Roster = defaultdict(Periods)
        self.accepted: Roster = defaultdict(Periods)
        worse_than = {
            state: Periods((start, end) for start, end, now in problem.check.spans() if SEVERITY[now] > severity)
            for state, severity in SEVERITY.items()
        }
        for message, since in messages:
            if message.is_resolution or message.is_past or not message.state:
                continue
            same_subject = facts.checks[message.entity].mentions
            resolutions = [e.created for e in same_subject if e.is_resolution and e.destination == message.destination]
            valid = between(since, next_after(resolutions, message.created))
            valid -= NEVER if problem.rule.terse else worse_than[message.state]
            self.sent[message.destination] |= valid
            self.accepted[message.destination] |= valid & between(message.delivered, inf)

    def reached(self, roster: Roster) -> Periods:
        return union(periods & self.accepted[name] for name, periods in roster.items())

    def unsent(self, roster: Roster) -> Periods:
        return union(periods - self.sent[name] for name, periods in roster.items())


def check_guarantee(facts: Facts, problem: Problem, problems: list[Problem]) -> Iterator[Violation]:
    check = problem.check
    due = problem.lasted - problem.muted
    if not due & problem.hours:
        return
    messages = messages_about(facts, problem)
    about = {"entity": check.entity, "rule": problem.rule.id, "detail": check.key}
    of_alert = (other for other in problems if (other.check.entity, other.check.key) == (check.entity, check.key))
    related = (other for other in of_alert if other.check is check or other.rule != problem.rule)
    others = [other for other in related if other is not problem]
    other_recipients = merge_rosters(facts.staff.roster(other.addresses, other.check.team) for other in others)
    other_people = merge_rosters(
        facts.staff.roster(facts.staff.people_in(other.addresses), other.check.team) for other in others
    )

    silent = late = without_fallback = reached = NEVER
    mutes = problem.muted & between(problem.start, problem.end)
    for (muted_at, start), (end, _) in pairwise([(0.0, 0.0), *mutes, (DAY, DAY)]):
        # After a mute, the escalation starts again with a new page. In a group, the cause's escalation goes on.
        was_noticed = ((between(muted_at, start) & check.muted_alone) - facts.downtime).longer_than(ON_TIME)
        since = muted_at if was_noticed and not check.listed_under else 0.0
        coverage = Coverage(
            facts, problem, [timed_message for timed_message in messages if timed_message[0].created >= since]
        )
        unmuted = due & between(start, end)
        due_at = (unmuted & problem.hours).longer_than(ON_TIME).first_from(0)
        step_times, late_steps = follow_steps(facts, problem, unmuted, coverage)

        paged = find_paged(facts, problem, step_times, coverage)
        # As long as a rule has named nobody in particular, it is enough that another rule has paged people.
        steps = [tuple(to for to in step if check.team or to != "alarm:team") for step in problem.steps]
        by_other_rules = coverage.reached(other_people) & between(0, find_people_due(facts, steps, step_times))
        failing = unmuted - facts.downtime
        unreached = failing - paged - by_other_rules
        # Outside the hours, a problem that fell due within them goes on until somebody or the fallback has its page.
        fallback = facts.staff.roster(facts.staff.fallback)
        done = union([paged, by_other_rules, *(coverage.sent[name] for name in fallback)])
        silent |= (unreached - check.marked) & (problem.hours | until_first(done | check.marked, due_at))
        fallback_owed = problem.hours | until_first(done, due_at)
        without_fallback |= unreached & fallback_owed & coverage.unsent(without_later_shifts(problem, fallback, due_at))
        late |= late_steps | overdue_reminders(problem, failing & problem.hours & paged, messages)
        reached |= paged

    # A flapping rule mutes what follows the first message, until the alarm stays down.
    late -= check.flapping - problem.failing.shifted(starts_by=STAYED_DOWN)
    grace = grace_periods(check)
    retrying = Periods((message.created, min(message.delivered, message.failed)) for message, _ in messages)
    summaries = summary_periods(facts, problem, other_recipients)
    summaries |= similar_summary_periods(facts, problem, other_recipients)
    common_reasons = union([facts.grouping_lag, summaries, grace, *check.causes.values()])
    has_reason = union([common_reasons, retrying, repair_periods(facts, problem)])
    for kind, waits in (("silence", silent), ("page_late", late - silent)):
        if unexplained := (waits - has_reason).longer_than(ON_TIME):
            yield Violation(kind, unexplained.starts[0], **about)
    # The wait after the recovery of a cause has its own ten minutes, unless it delays the first page.
    own_grace = (grace & between(reached.first_from(0), inf)).shifted(ends_by=ON_TIME)
    if beyond_limit := ((silent | late) - own_grace).after_total(MAX_WAIT):
        yield Violation("waited_too_long", beyond_limit.starts[0], **about)
    # "The next step follows, then the fallback": it waits only while a step's page has time left to arrive.
    in_flight = retrying & Periods((message.created, message.created + DELIVERY_TIMEOUT) for message, _ in messages)
    marked = without_fallback & check.marked
    if overdue := (marked - in_flight - common_reasons).longer_than(ON_TIME) | (marked - grace).longer_than(MAX_WAIT):
        yield Violation("fallback_missed", overdue.starts[0], **about)
    for overdue_at in find_unpaged_returns(facts, problem, excused=has_reason | check.marked | silent):
        yield Violation("stayed_down_unpaged", overdue_at, **about)
    if is_unreported(facts, problem, messages):
        yield Violation("past_unreported", problem.end, **about)


def until_first(periods: Periods, start: float) -> Periods:
    return between(start, periods.first_from(start))


def without_later_shifts(problem: Problem, roster: Roster, due_at: float) -> Roster:
    """Outside a rule's hours, keep only those who have been on call since the problem fell due."""
    if problem.rule.hours is None:
        return roster
    return {
        name: periods & (problem.hours | between(*periods.span_at(due_at) or (0, 0)))
        for name, periods in roster.items()
    }


def find_unpaged_returns(facts: Facts, problem: Problem, *, excused: Periods) -> Iterator[float]:
    """Yield when a crash loop or a flapping alarm had stayed down, and no message had reported this failure."""
    check = problem.check
    opened_at = [alarm.opened for alarm in facts.observations.alarms.values() if alarm.entity == check.entity]
    for start in problem.failing.starts[1:]:
        failure = between(start, start + STAYED_DOWN + ON_TIME)
        is_new_alert = bool(check.key) and start in check.failing.starts
        is_unstable = start in opened_at or is_new_alert or not failure - check.flapping
        is_due = not failure - ((problem.lasted & problem.hours) - problem.muted - facts.downtime - excused)
        if is_unstable and is_due and not any(message.created in failure for message in check.messages):
            yield start + STAYED_DOWN


def follow_steps(facts: Facts, problem: Problem, unmuted: Periods, coverage: Coverage) -> tuple[list[float], Periods]:
    """Return when each step was due, and when somebody in a step that was due had not been sent a message."""
    step_times, late = [], NEVER
    failing = unmuted - facts.downtime
    # What lasts only for a moment can be over before Canopsis has looked.
    noticed = failing.longer_than(ON_TIME)
    first_due_at = (unmuted & problem.hours).longer_than(ON_TIME).first_from(0)
    due_at = noticed.first_from(first_due_at)
    for addresses, delay in zip(problem.steps, [*(step.after for step in problem.rule.escalate), inf], strict=True):
        roster = without_later_shifts(problem, facts.staff.roster(addresses, problem.check.team), first_due_at)
        # Outside the rule's hours a problem waits, except that an escalation which has begun takes each step once.
        required = problem.hours | between(0, union(coverage.sent[name] for name in roster).first_from(0))
        missing = failing & between(due_at, inf) & required & coverage.unsent(roster)
        step_times.append(due_at)
        late |= missing
        due_at = (noticed - missing).shifted(ends_by=-ON_TIME).first_from(due_at) + delay
    return step_times, late


def find_people_due(facts: Facts, steps: Sequence[tuple[str, ...]], step_times: list[float]) -> float:
    """Return when the first step that names people was due."""
    timed = zip(steps, step_times, strict=True)
    return min((due_at for addresses, due_at in timed if facts.staff.people_in(addresses)), default=inf)


def find_paged(facts: Facts, problem: Problem, step_times: list[float], coverage: Coverage) -> Periods:
    """Return when somebody responsible, or the fallback, had accepted a message."""
    staff, team, fallback = facts.staff, problem.check.team, facts.staff.fallback
    paged = NEVER
    # A chat room does not stand in for a person. It counts only until a step that names people is due.
    people_due_at = find_people_due(facts, problem.steps, step_times)
    for addresses in problem.steps:
        if people := staff.people_in(addresses):
            paged |= coverage.reached(staff.roster(people, team))
        else:
            paged |= coverage.reached(staff.roster(addresses, team)) & between(0, people_due_at)
    if people := staff.people_in(fallback):
        paged |= coverage.reached(staff.roster(people))
    else:
        paged |= coverage.reached(staff.roster(fallback)) & between(0, people_due_at)
    return paged


def overdue_reminders(problem: Problem, paged: Periods, messages: list[tuple[Message, float]]) -> Periods:
    # A rule without an interval of its own reminds every hour, and only while the problem is critical.
    repeat = problem.rule.repeat or HOUR
    if problem.rule.repeat is None:
        paged &= problem.check.critical
    # A destination gets no reminder while its previous message is still being retried.
    sent = [(message.created, min(message.delivered, message.failed)) for message, _ in messages] + [
        (problem.start,) * 2
    ]
    return paged - Periods((start, max(end, start + problem.rule.after) + repeat) for start, end in sent)


def is_unreported(facts: Facts, problem: Problem, messages: list[tuple[Message, float]]) -> bool:
    """Whether a problem that was due for a page has ended, and neither reached anybody nor was reported as past."""
    check = problem.check
    due = problem.lasted - problem.muted - repair_periods(facts, problem)
    due_at = (due & problem.hours).longer_than(0.01).first_from(0)
    deadline = (ALWAYS - facts.downtime.shifted(-ON_TIME)).first_from(problem.end) + MAX_WAIT
    if due_at == inf or deadline >= problem.in_force[1] or problem.muted.overlaps(due_at, problem.end):
        return False
    addresses = (*problem.addresses, *facts.staff.fallback)
    on_call = union(facts.staff.roster(addresses, check.team).values())
    if between(problem.failing.ends[-1], deadline) - on_call:
        return False  # There was nobody to report it to.
    of_alarm = facts.checks[check.entity].messages
    if any(check.key in message.ended_alerts and message.created >= due_at for message in of_alarm):
        return False
    later = [*check.messages, *(message for name in check.causes for message in facts.checks[name].mentions)]
    reports = [message for message, _ in messages] + [message for message in later if message.created >= due_at]
    return not any(message.is_past or (message.delivered < inf and message.state) for message in reports)
