"""A page to a person with a ladder goes on to each of the channels that they chose, on time."""

from collections.abc import Iterator
from math import inf

from tests.paging_simulator.observations import Message
from tests.paging_simulator.oracle.facts import Facts
from tests.paging_simulator.oracle.floor import ON_TIME
from tests.paging_simulator.oracle.periods import ALWAYS, NEVER, between
from tests.paging_simulator.oracle.problems import Problem
from tests.paging_simulator.oracle.violation import Violation
from tests.paging_simulator.scenario import MINUTE

CHANNEL_TIMEOUT = MINUTE
"""A channel that has not accepted a page "within a minute" brings the next one forward."""


def check_ladders(facts: Facts, problems: list[Problem]) -> Iterator[Violation]:
    pages = [message for message in facts.observations.messages if message.copies and message.asks_for_response]
    for page in (page for page in pages if not page.is_past):
        same_person = [other for other in pages if other.destination == page.destination]
        delays = choose_channels(facts, page, page.created, page.state)
        for channel, due_at in list_deadlines(facts, page, delays):
            end = due_at + ON_TIME
            copies = (copy for other in same_person for copy in other.copies if copy.destination == channel)
            if any(page.created <= copy.created <= end for copy in copies):
                continue
            is_replaced = any(other is not page and page.created <= other.created <= end for other in same_person)
            if due_at == page.created or (not is_replaced and needs_response(facts, problems, page, delays, end)):
                yield Violation("channel_missed", due_at, page.entity, page.rule, f"to {channel}")


def choose_channels(facts: Facts, page: Message, at: float, state: int) -> dict[str, int]:
    person = page.destination.removeprefix("contact:")
    in_hours = (channel for channel in facts.site.ladders[person] if at in between(*channel.hours))
    chosen = {channel.to: channel.after for channel in in_hours if not channel.states or state in channel.states}
    return chosen or dict.fromkeys(facts.site.contacts[person], 0)


def failure_time(copy: Message) -> float:
    timeout = copy.created + CHANNEL_TIMEOUT
    return min(copy.failed, timeout if copy.delivered >= timeout else inf)


def list_deadlines(facts: Facts, page: Message, delays: dict[str, int]) -> Iterator[tuple[str, float]]:
    """Yield when each channel is due at the latest: after its delay, or when the one before it has failed."""
    for channel, delay in delays.items():
        previous_delay = max((other for other in delays.values() if other < delay), default=None)
        previous = (copy for copy in page.copies if delays.get(copy.destination) == previous_delay)
        yield (
            channel,
            page.created if previous_delay is None else min([page.created + delay, *map(failure_time, previous)]),
        )
    chosen = [copy for copy in page.copies if copy.destination in delays]
    all_failed_at = max(map(failure_time, chosen)) if len(chosen) == len(delays) else inf
    if page.delivered > all_failed_at + ON_TIME:
        yield from (
            (channel, all_failed_at) for channel in facts.site.contacts[page.destination.removeprefix("contact:")]
        )


def needs_response(facts: Facts, problems: list[Problem], page: Message, delays: dict[str, int], end: float) -> bool:
    """Whether the person was responsible for a problem of the page until `end`, and it asked for the same channels."""
    since_page, named = between(page.created, end), facts.alerts_in(page)
    for problem in (problem for problem in problems if problem.rule.id == page.rule and problem.check in named):
        check = problem.check
        states = {page.state, *(state for at, state in check.changes if at in since_page)}
        if any(choose_channels(facts, page, end, state) != delays for state in states):
            continue
        steps = problem.steps if "escalation" in page.happened and not page.is_fallback else problem.steps[:1]
        shifts = (facts.staff.roster(addresses, check.team).get(page.destination, NEVER) for addresses in steps)
        on_call = next((shift for shift in shifts if page.created in shift), NEVER)
        has_same_subject = ALWAYS if check.entity in page.entities else check.causes.get(page.entity, NEVER)
        if not since_page - (((problem.lasted & on_call & has_same_subject) - check.muted) - facts.downtime):
            return True
    return False
