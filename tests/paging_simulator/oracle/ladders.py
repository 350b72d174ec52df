"""Each page to a person with a ladder uses the channels that they chose: all of them, on time, and no others."""

from __future__ import annotations

from collections.abc import Iterator
from math import inf

from tests.paging_simulator.observations import BY_HAND, Message
from tests.paging_simulator.oracle.facts import Facts
from tests.paging_simulator.oracle.guarantee import ON_TIME, Coverage, follow_steps, messages_about
from tests.paging_simulator.oracle.manual_pages import followed_up
from tests.paging_simulator.oracle.periods import NEVER, Periods, between, union
from tests.paging_simulator.oracle.problems import Problem
from tests.paging_simulator.oracle.violation import Violation
from tests.paging_simulator.scenario import MINUTE

CHANNEL_TIMEOUT = MINUTE
"""A channel that has not accepted a page "within a minute" brings the next one forward."""


def check_ladders(facts: Facts, problems: list[Problem]) -> Iterator[Violation]:
    for message in (each for each in facts.observations.messages if each.copies and not each.is_past):
        same_person = [
            each for each in facts.checks[message.entity].messages if each.destination == message.destination
        ]
        if message.asks_for_response:
            found = LadderCheck(facts, problems, page=message, same_person=same_person).run()
        else:
            found = check_update(message, same_person)
        for kind, at, channel in found:
            yield Violation(kind, at, message.entity, message.rule, f"to {channel}")


def check_update(update: Message, same_person: list[Message]) -> Iterator[tuple[str, float, str]]:
    earlier = [
        copy for each in same_person if each is not update for copy in each.copies if copy.created <= update.created
    ]
    if any(each.alarm_id == update.alarm_id and each.created < update.created for each in earlier):
        for channel in {each.destination for each in update.copies} - {each.destination for each in earlier}:
            yield "wrong_channel", update.created, channel


def failure_time(copy: Message) -> float:
    timeout = copy.created + CHANNEL_TIMEOUT
    return min(copy.failed, timeout if copy.delivered >= timeout else inf)


class LadderCheck:
    def __init__(self, facts: Facts, problems: list[Problem], *, page: Message, same_person: list[Message]) -> None:
        self.facts, self.page = facts, page
        self.pages = [each for each in same_person if each.asks_for_response]
        self.subject = facts.checks[page.entity]
        self.group = [each for each in problems if page.entity in (each.check.entity, *each.check.listed_under)]

        person = page.destination.removeprefix("contact:")
        self.defaults = facts.site.contacts[person]
        in_hours = (each for each in facts.site.ladders[person] if page.created in between(*each.hours))
        chosen = {each.to: each.after for each in in_hours if not each.states or page.state in each.states}
        self.delays = chosen or dict.fromkeys(self.defaults, 0)

    def run(self) -> Iterator[tuple[str, float, str]]:
        page = self.page
        used = [each.destination for each in page.copies]
        for copy in page.copies:
            before = [each for each in page.copies if each.created < copy.created]
            all_failed = self.delays.keys() <= set(used) and all(failure_time(each) <= copy.created for each in before)
            is_allowed = copy.destination in self.delays or (
                copy.destination in self.defaults and before and all_failed
            )
            if not is_allowed or used.count(copy.destination) > 1:
                yield "wrong_channel", copy.created, copy.destination
            elif self._is_early(copy):
                yield "channel_too_early", copy.created, copy.destination
            elif page.delivered < copy.created and not self._may_page.overlaps(copy.created - ON_TIME, copy.created):
                yield "channel_after_end", copy.created, copy.destination

        for channel, due_at in self._deadlines():
            sent_at = (each.created for other in self.pages for each in other.copies if each.destination == channel)
            was_sent = any(page.created <= at <= due_at + ON_TIME for at in sent_at)
            if not was_sent and (due_at == page.created or self._must_go_on_until(due_at + ON_TIME)):
                yield "channel_missed", due_at, channel

    def _is_early(self, copy: Message) -> bool:
        delay = self.delays.get(copy.destination, 0)
        if delay <= min(self.delays.values()):
            return False
        since_page = (each for page in self.pages for each in page.copies if each.created >= self.page.created)
        if any(failure_time(each) <= copy.created for each in since_page):
            return False
        return copy.created < self._first_paged_at() + delay

    def _first_paged_at(self) -> float:
        """Return when the person was first paged. A page by hand, and the end of a mute, start their ladder again."""
        if self.page.rule == BY_HAND:
            return self.page.created
        alert = self.facts.alerts[self.page.entity][0]
        is_alone = all(problem.check is alert for problem in self.group)
        mutes = (alert.muted_alone - self.facts.downtime).longer_than(ON_TIME) if is_alone else NEVER
        since = max((start for start, end in mutes if end <= self.page.created), default=0.0)
        return min(each.created for each in self.pages if each.created >= since)

    def _deadlines(self) -> Iterator[tuple[str, float]]:
        """Yield when each channel is due at the latest: after its delay, or when the one before it has failed."""
        copies, start = self.page.copies, self.page.created
        for channel, delay in self.delays.items():
            previous_delay = max((each for each in self.delays.values() if each < delay), default=None)
            if previous_delay is None:
                yield channel, start
            else:
                previous = (each for each in copies if self.delays.get(each.destination) == previous_delay)
                yield channel, min([start + delay, *map(failure_time, previous)])
        chosen = [each for each in copies if each.destination in self.delays]
        all_failed_at = max(map(failure_time, chosen)) if len(chosen) == len(self.delays) else inf
        if self.page.delivered > all_failed_at + ON_TIME:
            yield from ((channel, all_failed_at) for channel in self.defaults)

    def _on_call(self, addresses: tuple[str, ...], team: str) -> Periods:
        return self.facts.staff.roster(addresses, team).get(self.page.destination, NEVER)

    @property
    def _may_page(self) -> Periods:
        """When the person was responsible for a problem that nobody had muted, or for a page by hand."""
        fallback = self.facts.site.fallback
        by_rule = (
            (each.failing - each.check.muted_alone) & self._on_call((*each.addresses, *fallback), each.check.team)
            for each in self.group
        )
        requests = (each for each in self.facts.observations.requests if each.entity == self.page.entity)
        # A rule with a notifier has no problems here. It pages the fallback if its program got no message.
        unmuted = union(alert.failing - alert.muted_alone for alert in self.facts.alerts[self.page.entity])
        by_feed = unmuted if self.page.rule in self.facts.feeds else NEVER
        return union([*by_rule, by_feed, *(followed_up(self.facts, each) for each in requests)])

    def _must_go_on_until(self, end: float) -> bool:
        """Whether nothing ended or replaced the page before `end`."""
        page = self.page
        if any(each is not page and page.created <= each.created <= end for each in self.pages):
            return False
        return any(not between(page.created, end) - (each - self.facts.downtime) for each in self._escalations())

    def _escalations(self) -> Iterator[Periods]:
        subject = self.subject
        for request in self.facts.observations.requests if self.page.rule == BY_HAND else ():
            if request.entity == subject.entity and request.author in self.page.subject:
                failing = subject.failing
                yield followed_up(self.facts, request) & failing & self._on_call(request.to, subject.team)
        for problem in (each for each in self.group if each.rule.id == self.page.rule):
            check = problem.check
            active = (problem.lasted & problem.hours) - check.muted - union(subject.listed_under.values())
            if check.entity != subject.entity:
                # A follower that was paged before it joined can keep its own ladder, which is checked with its pages.
                has_own_pages = any(problem.start <= each.created <= self.page.created for each in check.messages)
                active &= NEVER if has_own_pages else check.causes[subject.entity]
            # In a group, a later step may have been reached by the escalation of another team.
            is_only_team = all(each.check.team == check.team for each in self.group)
            steps = problem.steps if is_only_team and not self.page.is_fallback else problem.steps[:1]
            shifts = [self._on_call(addresses, check.team) for addresses in steps]
            # The page itself shows that the first step that names the person was due.
            yield active & next((each for each in shifts if self.page.created in each), NEVER)
            for on_call, due_at in zip(shifts, self._find_step_times(problem), strict=False):
                yield active & on_call & between(due_at, inf)

    def _find_step_times(self, problem: Problem) -> list[float]:
        """Return when each step was due in the escalation that sent the page."""
        facts, muted = self.facts, problem.check.muted
        unmuted_at = max((end for end in muted.ends if end <= self.page.created), default=0.0)
        failing = (problem.lasted & between(unmuted_at, inf)) - muted - facts.downtime
        return follow_steps(facts, problem, failing, Coverage(facts, problem, messages_about(facts, problem)))[0]
