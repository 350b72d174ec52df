"""A page by hand goes out at once whatever mutes the alarm: to those who were asked for, or else to the fallback."""

from __future__ import annotations

from collections.abc import Iterator

from tests.paging_simulator.observations import BY_HAND, Request
from tests.paging_simulator.oracle.facts import Facts
from tests.paging_simulator.oracle.guarantee import ON_TIME
from tests.paging_simulator.oracle.periods import ALWAYS, Periods, between, next_after
from tests.paging_simulator.oracle.violation import Violation


def followed_up(facts: Facts, request: Request) -> Periods:
    """Return when a page by hand awaits a response: until the next mute by a person, or the end of the alarm."""
    actions = (each for each in facts.observations.actions if each.entity == request.entity)
    mutes = (each.at for each in actions if each.action in ("ack", "snooze", "cancel"))
    return between(request.at, next_after([*mutes, facts.observations.alarms[request.alarm_id].closed], request.at))


def check_manual_pages(facts: Facts) -> Iterator[Violation]:
    for request in facts.observations.requests:
        check = facts.checks[request.entity]
        deadline = (ALWAYS - facts.downtime.shifted(-ON_TIME)).first_from(request.at) + ON_TIME
        window = between(request.at, deadline)
        roster = facts.staff.roster(request.to, check.team)
        if not any(periods & window for periods in roster.values()):
            roster = facts.staff.roster(facts.site.fallback)
        sent = [each for each in check.messages if each.created in window]
        paged = {each.destination for each in sent if each.rule == BY_HAND}
        for name in {name for name, periods in roster.items() if not window - periods} - paged:
            yield Violation("manual_page_missed", request.at, request.entity, detail=f"to {name}")
    yield from check_upper_bound(facts)


def check_upper_bound(facts: Facts) -> Iterator[Violation]:
    """One request sends a person one page for each of their shifts, or one as the fallback."""
    pages = [each for each in facts.observations.messages if each.rule == BY_HAND and each.is_page]
    for number, page in enumerate(pages):
        allowed = 0
        for request in (each for each in facts.observations.requests if each.alarm_id == page.alarm_id):
            for addresses in (request.to, facts.site.fallback):
                shifts = facts.staff.roster(addresses, facts.checks[page.entity].team).get(page.destination, Periods())
                allowed += len((shifts & between(request.at, page.created + 1)).spans)
        earlier = (
            each for each in pages[:number] if (each.alarm_id, each.destination) == (page.alarm_id, page.destination)
        )
        if sum(each.failed > page.created for each in earlier) >= allowed:
            kind = "flood" if allowed else "page_without_reason"
            yield Violation(kind, page.created, page.entity, BY_HAND, f"to {page.destination}")
