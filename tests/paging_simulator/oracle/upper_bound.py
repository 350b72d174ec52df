"""One cause or group sends one person one first page. Each further page needs one of the listed reasons."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from math import inf

from tests.paging_simulator.observations import BY_HAND, Message
from tests.paging_simulator.oracle.checks import Check
from tests.paging_simulator.oracle.facts import MAX_GRACE, Facts, clears_with_cause, grace_periods
from tests.paging_simulator.oracle.guarantee import (
    COVERS_JOINERS_FOR,
    ON_TIME,
    STAYED_DOWN,
    SUMMARY_INTERVAL,
    messages_about,
)
from tests.paging_simulator.oracle.periods import ALWAYS, NEVER, Periods, between, union
from tests.paging_simulator.oracle.problems import EDIT_DELAY, RECOVERY, Problem
from tests.paging_simulator.oracle.shared_alarms import is_owed_after_ack
from tests.paging_simulator.oracle.violation import Violation
from tests.paging_simulator.scenario import CRITICAL, DAY, HOUR, SEVERITY, UNKNOWN, Outage, Rule, host_of

ROUNDING = 1e-6


def check_upper_bound(facts: Facts, problems: list[Problem]) -> Iterator[Violation]:
    inboxes: dict[str, Inbox] = {}
    for message in facts.observations.messages:
        # `manual_pages.py` has the upper bound of pages by hand.
        if not message.is_page or message.rule == BY_HAND or message.destination in facts.feeds:
            continue
        if message.rule in facts.feeds:
            yield from check_fallback_of_feed(facts, message)
            continue
        if message.destination not in inboxes:
            inboxes[message.destination] = Inbox(facts, message.destination)
        for kind in inboxes[message.destination].receive(message, problems):
            yield Violation(kind, message.created, message.entity, message.rule, f"to {message.destination}")
    for subject in facts.checks.values():
        yield from check_repeated_updates(facts, subject)
        yield from check_mark(facts, subject, problems)


@dataclass
class Page:
    """A page, with what it is about.

    Attributes:
        subject: The key of its group of similar alerts, or else its entity.
        alerts: The firing alerts that it names or counts.
        problems: The problems that were due and unmuted, and for which its destination was responsible.
        is_summary: Its only reason was that alerts had joined.
    """

    message: Message
    subject: str
    alerts: set[Check]
    problems: list[Problem]
    is_summary: bool = False

    @property
    def at(self) -> float:
        return self.message.created


def routing_of(rule: Rule) -> tuple:
    """Return whom a rule pages, and for what. Only an edit that changes this is a reason to page again."""
    return rule.to, [step.to for step in rule.escalate], rule.states, rule.team, rule.label


class Inbox:
    """The pages to one destination, in order of time."""

    def __init__(self, facts: Facts, destination: str) -> None:
        self._facts, self._destination = facts, destination
        self._messages = [message for message in facts.observations.messages if message.destination == destination]
        self._delivered: list[Page] = []
        self._steps_taken: dict[tuple[Rule, str], Counter[str]] = defaultdict(Counter)
        self._reminded_at: dict[tuple[Rule, str], float] = {}
        self._recovery_pages: dict[tuple, float] = {}

    def receive(self, message: Message, problems: list[Problem]) -> Iterator[str]:
        """Yield the kind of each violation by the next page."""
        facts, check = self._facts, self._facts.checks[message.entity]
        in_scope = [problem for problem in problems if is_about(message, problem.check)]
        of_rule = (problem for problem in in_scope if problem.rule.id == message.rule)
        due = [problem for problem in of_rule if is_responsible(facts, problem, message)]
        if not due:
            yield "page_without_reason"
            return
        keys = (key for key, periods in check.similar.items() if is_recent(periods, message))
        page = Page(message, next(keys, message.entity), facts.alerts_in(message), due)
        if had_cause_from_start(facts, check, message, due):
            yield "follower_paged_alone"
        if message.others and page.subject != message.entity and names_wrong_alert_first(facts, page, in_scope):
            yield "wrong_alert_first"
        if message.delivered == inf:
            return
        reasons = self._find_reasons(page)
        if not reasons:
            yield "flood"
        elif not any(self._respects_hours(page, problem, due_at) for problem, due_at in reasons):
            yield "page_outside_hours"
        self._delivered.append(page)

    def _find_reasons(self, page: Page) -> list[tuple[Problem, float]]:
        """Return the problems that justify a page, each with the time at which that page fell due for it."""
        news = [(problem, at) for problem in page.problems for at in self._find_news(page, problem)]
        for problem, _ in news:
            self._steps_taken.pop((problem.rule, root_of(problem, page)), None)
        if news:
            return news
        # Each of these reasons is used up by the page that it justifies.
        turns = [self._take_step, self._take_recovery_page, self._take_summary]
        # A summary also counts as a `reminder` in `happened`. Only the subject tells them apart.
        turns.insert(0 if "(reminder" in page.message.subject else len(turns), self._take_reminder)
        for take_turn in turns:
            for problem in page.problems:
                if (due_at := take_turn(page, problem)) is not None:
                    return [(problem, due_at)]
        return []

    def _earlier_pages(self, problem: Problem) -> Iterator[Page]:
        """Yield the delivered pages of a problem's rule, newest first. A renamed rule is still the same."""
        for page in reversed(self._delivered):
            rule = page.problems[0].rule
            if routing_of(rule) == routing_of(problem.rule) and (rule.id == problem.rule.id or problem.began_with_edit):
                yield page

    def _last_page_naming(self, problem: Problem) -> Page | None:
        since = problem.start
        if problem.began_with_edit:
            since = (problem.check.failing.shifted(ends_by=RECOVERY).span_at(since) or (since,))[0]
        naming = (page for page in self._earlier_pages(problem) if problem.check in page.alerts)
        return next((page for page in naming if page.at >= since), None)

    def _last_page_about(self, subject: str, problem: Problem) -> Page | None:
        """Return the last page about a cause or group, unless all that it paged for ended before a problem began."""
        for page in self._earlier_pages(problem):
            if subject in (page.subject, page.message.entity, *self._facts.checks[page.message.entity].similar):
                return page if any(problem.start < other.failing.ends[-1] for other in page.problems) else None
        return None

    def _find_news(self, page: Page, problem: Problem) -> list[float]:
        """Return the moments since its last page at which the destination needed a new one about a problem."""
        check, fell_due = problem.check, due_periods(problem).first_from(0)
        named, last = self._last_page_naming(problem), self._last_page_about(page.subject, problem)
        previous = named or last
        is_follower = check.entity not in page.message.entities
        if previous is None or (last is None and is_follower):
            # This is the first page about a problem, or about its present cause.
            if self._was_left_out_of_recovery_page(page, problem):
                return []
            # A late first page about a cause that has recovered leaves its followers their shared page.
            if not is_follower:
                self._take_recovery_page(page, problem)
            return [max(fell_due, self._find_shift_start(page, problem))]

        moments = [*self._find_changes(page, problem, previous), *self._find_returns(page, problem, previous)]
        if all(other.team != problem.team for other in previous.problems):
            moments.append(fell_due)  # The last page was for other recipients, who share this destination.
        if named is None and is_follower and fell_due > previous.at + COVERS_JOINERS_FOR - ON_TIME:
            moments.append(fell_due)  # The summary of the late followers.
        was_muted = union(alert.muted for alert in previous.alerts).overlaps(previous.at, fell_due)
        if named is None and was_muted:
            moments.append(fell_due)  # A mute covers only the alerts that fired at that time.
        moments = [at for at in moments if previous.at < at + ROUNDING and at <= page.at + ROUNDING]

        shown = previous.message.state if named is None else check.state_at(previous.at)
        is_worse = SEVERITY[check.state_at(page.at)] > SEVERITY[shown]
        if is_worse or SEVERITY[page.message.state] > SEVERITY[previous.message.state]:
            moments.append(max(at for at, _ in check.changes if at <= page.at))
        # A report of a past problem, or a resolution that is not true of this alert, is put right at once.
        for message in self._messages:
            is_between = previous.at <= message.created <= page.at and message is not page.message
            says_ended = message.is_past or (message.is_resolution and message.entity == check.entity)
            is_related = message.entities & (page.message.entities | previous.message.entities)
            if is_between and is_related and (says_ended or message.failed <= page.at):
                moments.append(fell_due)
        return moments

    def _find_changes(self, page: Page, problem: Problem, previous: Page) -> Iterator[float]:
        """Yield when a problem got worse, lost a mute or its cause, changed hands, or was escalated by hand."""
        facts, check = self._facts, problem.check
        if check in previous.alerts or problem.start < previous.at:
            yield from check.worsenings()
        if check.entity not in page.message.entities:
            yield from facts.checks[page.message.entity].worsenings()
        yield from (at for mute in check.mutes for at in mute.ends)
        grace = grace_periods(check).shifted(ends_by=ON_TIME)
        grace |= Periods(span for span in facts.grouping_lag.shifted(ends_by=ON_TIME) if grace.overlaps(*span))
        for cause, periods in (*check.listed_under.items(), *check.causes.items()):
            # Leaving a cause that has failed again has nothing to do with its earlier recovery.
            failing_again = facts.checks[cause].failing.shifted(starts_by=ON_TIME) - facts.grouping_lag
            yield from (at for at in periods.ends if check.state_at(at) and at not in grace - failing_again)
        for step in (*problem.steps, facts.staff.fallback):
            yield from facts.staff.roster(step, check.team).get(self._destination, NEVER).starts
        for request in facts.observations.requests:
            if request.escalates and request.entity in (check.entity, page.message.entity):
                yield (ALWAYS - facts.downtime).first_from(request.at)

    def _find_returns(self, page: Page, problem: Problem, previous: Page) -> Iterator[float]:
        """Yield when a problem was back after a break. Of a crash loop, only a failure that stays counts."""
        check = problem.check
        recoveries = [
            message.created
            for message in self._messages
            if message.created >= previous.at and check.entity in message.entities and not message.is_page
        ]
        for number, (start, end) in enumerate(problem.failing.spans[1:]):
            is_first_return_of_alarm = number == 0 and start in self._facts.checks[check.entity].failing.starts
            if is_first_return_of_alarm or any(at <= start for at in recoveries):
                yield start
            if end - start >= STAYED_DOWN - ON_TIME:
                yield from (start + STAYED_DOWN - ON_TIME, start + STAYED_DOWN)
        # The page about a cause that flaps, or stays down at last, also goes to the teams of its followers.
        for unstable in (check, self._facts.checks[page.message.entity]):
            yield from unstable.flapping.starts
            for start, end, state in unstable.spans():
                if state and end - start >= STAYED_DOWN and unstable.flapping.overlaps(start, end):
                    yield start + STAYED_DOWN

    def _take_step(self, page: Page, problem: Problem) -> float | None:
        staff = self._facts.staff
        rosters = (staff.roster(step, problem.check.team) for step in (*problem.steps[1:], staff.fallback))
        allowed = sum(self._destination in roster for roster in rosters)
        taken = self._steps_taken[problem.rule, root_of(problem, page)]
        if not page.message.is_step or taken[problem.check.team] >= allowed:
            return None
        taken[problem.check.team] += 1
        return page.at

    def _take_reminder(self, page: Page, problem: Problem) -> float | None:
        # A rule without an interval of its own reminds every hour, and only while a problem is critical.
        interval = problem.rule.repeat or (HOUR if is_recent(problem.check.critical, page.message) else inf)
        key = problem.rule, page.message.entity
        is_reminder = "reminder" in page.message.happened and not page.message.is_summary
        if not is_reminder or page.at - self._reminded_at.get(key, 0.0) < interval - ON_TIME:
            return None
        self._reminded_at[key] = page.at
        # The sender may have been down when it fell due.
        return (self._facts.downtime.span_at(page.at - ON_TIME) or (page.at,))[0]

    def _take_recovery_page(self, page: Page, problem: Problem) -> float | None:
        """When a cause recovers, the followers "that remain then share one page"."""
        named, due_at = self._last_page_naming(problem), None
        for cause, at in problem.check.cause_recoveries:
            key = problem.rule, problem.team, cause, at
            is_pending = at <= page.at and (named is None or named.at < at + MAX_GRACE)
            # If the cause has failed again, a page about it is its own.
            is_for_cause = page.message.entity == cause and self._facts.checks[cause].state_at(page.at)
            remains = not clears_with_cause(problem.check, at)
            if is_pending and remains and not is_for_cause and key not in self._recovery_pages:
                self._recovery_pages[key], due_at = page.at, at
        return due_at

    def _was_left_out_of_recovery_page(self, page: Page, problem: Problem) -> bool:
        """Whether a follower pages by itself, although it could have shared the page after its cause's recovery."""
        check = problem.check
        on_call = self._facts.staff.roster(problem.addresses, check.team).get(self._destination, NEVER)
        due = (due_periods(problem) & on_call) - check.muted_alone
        for cause, at in check.cause_recoveries:
            shared_at = self._recovery_pages.get((problem.rule, problem.team, cause, at), inf)
            if shared_at in due and page.at <= at + MAX_GRACE + ON_TIME:
                return True
        return False

    def _take_summary(self, page: Page, problem: Problem) -> float | None:
        """Alerts that join an alarm, or a group of similar alerts, "share one summary every five minutes"."""
        check, named = problem.check, self._last_page_naming(problem)
        is_own = check.entity == page.message.entity
        is_similar = page.subject != page.message.entity
        if not is_own and not is_similar:
            return None
        joins = [*problem.failing.starts, *problem.lasted.starts]
        if named is not None:
            # An alert that shares its alarm has also joined when it falls due, or when it returns.
            shares_alarm = is_own and any(alert.key for alert in self._facts.alerts[check.entity])
            joins = [at for at in joins if named.at <= at <= page.at + ROUNDING] if shares_alarm else []
        resolutions = (
            other.created for other in self._messages if other.is_resolution and other.entity == page.subject
        )
        began_at = max((at for at in resolutions if at < page.at), default=0.0)
        summaries = (other for other in self._earlier_pages(problem) if other.is_summary and other.at > began_at)
        last_at = next((other.at for other in summaries if other.subject == page.subject), -inf)
        if not joins or page.at - last_at < SUMMARY_INTERVAL - ON_TIME:
            return None
        page.is_summary = True
        return min(joins)

    def _find_shift_start(self, page: Page, problem: Problem) -> float:
        """Return when the destination took a problem over from others who had been paged for it, or 0."""
        staff = self._facts.staff
        roster = staff.roster((*problem.addresses, *staff.fallback), problem.check.team)
        shifts = staff.roster(problem.addresses, problem.check.team).get(self._destination, NEVER)
        start = (shifts.span_at(page.at) or (0.0,))[0]
        messages = (message for message, _ in messages_about(self._facts, problem))
        earlier = (message for message in messages if problem.start <= message.created < start)
        return (
            start
            if any(message.rule == problem.rule.id and message.destination in roster for message in earlier)
            else 0.0
        )

    def _respects_hours(self, page: Page, problem: Problem, due_at: float) -> bool:
        """Outside its rule's hours, a problem only takes the steps that remain, and gets what fell due within them."""
        hours = problem.hours.shifted(ends_by=ON_TIME)
        began_in_hours = (due_periods(problem) & hours).first_from(0) <= page.at
        is_overdue = due_at < hours.ends[-1]
        is_first = self._last_page_naming(problem) is None and self._find_shift_start(page, problem) < hours.ends[-1]
        return page.at in hours or (began_in_hours and (is_overdue or is_first or page.message.is_step))


def is_recent(periods: Periods, page: Message) -> bool:
    # Failures that add up to exactly `after` differ from it by a rounding error.
    return periods.overlaps(page.created - ON_TIME, page.created + ROUNDING)


def is_about(page: Message, alert: Check) -> bool:
    if alert.entity == page.entity or (alert.entity, alert.key) in page.others:
        return True
    return any(name in page.entities and is_recent(periods, page) for name, periods in alert.listed_under.items())


def root_of(problem: Problem, page: Page) -> str:
    """Return the entity whose escalation a page is a part of: the problem's cause if it names that, or its own."""
    causes = (name for name, periods in problem.check.listed_under.items() if page.at in periods)
    return next((name for name in causes if name in page.message.entities), problem.check.entity)


def due_periods(problem: Problem) -> Periods:
    """Return when a problem may page. After an edit, the failures from before it can count towards `after`."""
    if problem.began_with_edit:
        return problem.failing.shifted(starts_by=-EDIT_DELAY)
    return problem.escalating | (problem.failing & problem.check.flapping)


def is_responsible(facts: Facts, problem: Problem, page: Message) -> bool:
    """Whether a problem was due and unmuted when a page was sent, and the page went to one of its recipients."""
    check, due = problem.check, due_periods(problem)
    on_call = facts.staff.roster((*problem.addresses, *facts.staff.fallback), check.team).get(page.destination, NEVER)
    unmuted = due - union(mute.certain for mute in problem.mutes)
    if check.key in page.ended_alerts or (
        not check.state_at(page.created) and (check.entity, check.key) in page.others
    ):
        due, unmuted = due.shifted(ends_by=inf), unmuted.shifted(ends_by=inf)  # The page is also its report as past.
    if not is_recent(on_call, page) or not is_recent(due, page):
        return False
    return is_recent(unmuted, page) or is_owed_after_ack(facts, problem, page)


def names_wrong_alert_first(facts: Facts, page: Page, in_scope: list[Problem]) -> bool:
    """A person's message about similar alerts "names their own worst alert first"."""
    message, staff = page.message, facts.staff
    first, others = [], []
    for problem in in_scope:
        check = problem.check
        severity = SEVERITY[check.state_at(page.at)]
        if message.entity in (check.entity, root_of(problem, page)):
            addresses = (*problem.addresses, *(staff.fallback if message.is_step else ()))
            if message.destination in staff.roster(addresses, check.team) and problem.start <= page.at < problem.end:
                first.append(severity)
        elif problem in page.problems and page.at in problem.lasted - problem.muted:
            on_call = staff.roster(problem.rule.to, check.team).get(message.destination, NEVER)
            others += [severity] if page.at in on_call else []
    return max(others, default=0) > max(first, default=0)


def check_repeated_updates(facts: Facts, subject: Check) -> Iterator[Violation]:
    """Nobody is notified twice that the same alert has made an alarm worse."""
    last: dict[tuple[str, str], Message] = {}
    changed_at = [at for alert in facts.alerts[subject.entity] for at, _ in alert.changes]
    for message in subject.messages:
        previous, last[message.rule, message.destination] = last.get((message.rule, message.destination)), message
        if previous is None or not any(message.alerts) or previous.delivered > message.created:
            continue
        is_repeat = message.happened == previous.happened == ("stateinc",) and message.state == previous.state
        if is_repeat and not any(previous.created <= at <= message.created for at in changed_at):
            yield Violation("flood", message.created, subject.entity, message.rule, f"to {message.destination}")


def check_fallback_of_feed(facts: Facts, page: Message) -> Iterator[Violation]:
    """A rule with a notifier feeds a program. It pages only the fallback, and only if that program got no message."""
    fed = (message for message in facts.observations.messages if message.destination == page.rule)
    has_failed = any(
        message.entity == page.entity and message.created < page.created <= message.delivered for message in fed
    )
    if not has_failed or page.destination not in facts.staff.roster(facts.staff.fallback):
        yield Violation("page_without_reason", page.created, page.entity, page.rule, f"to {page.destination}")


def had_cause_from_start(facts: Facts, check: Check, page: Message, due: list[Problem]) -> bool:
    """Whether the host above a check, or a member of a business service, was down from its first failure on."""
    host = host_of(check.entity) if "/" in check.entity else facts.site.hosts[check.entity].parent
    members = [member for member in facts.site.business_services.get(check.entity, ()) if member in facts.checks]
    above = facts.checks.get(members[0] if len(members) == 1 else host)
    if above is None or above.muted or facts.grouping_lag:
        return False
    down = Periods((start, end) for start, end, state in above.spans() if state in (CRITICAL, UNKNOWN))
    explains = down & check.can_follow(above) & facts.may_be_cause(above, check)
    # An alert that has been OK since the cause began pages for itself, also if it shares its alarm with others.
    if any(page.created not in problem.check.can_follow(above) for problem in due):
        return False
    is_root = not above.listed_under
    return is_root and len(check.changes) > 1 and not between(check.changes[1][0], page.created + 1) - explains


def check_mark(facts: Facts, check: Check, problems: list[Problem]) -> Iterator[Violation]:
    """An alarm is marked only while it fails, and some destination is unavailable or some address names nobody."""
    if not check.marked:
        return
    failing = check.failing
    troubled = Periods((outage.at, DAY) for outage in facts.day.operations_of(Outage))
    for problem in (problem for problem in problems if problem.check.entity == check.entity):
        for address in problem.addresses:
            troubled |= between(0, DAY) - union(facts.staff.roster((address,), problem.check.team).values())
    for request in (request for request in facts.observations.requests if request.entity == check.entity):
        troubled |= union(
            between(request.at, DAY) - union(facts.staff.roster((to,), check.team).values()) for to in request.to
        )
    troubled |= Periods((message.created, message.delivered) for message in facts.observations.messages)
    if needless := (check.marked - (failing & troubled) - facts.downtime - facts.grouping_lag).longer_than(ON_TIME):
        yield Violation("needless_mark", needless.starts[0], check.entity)
