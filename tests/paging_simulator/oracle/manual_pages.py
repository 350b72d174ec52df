"""A page by hand goes out at once whatever mutes the alarm: to those who were asked for, or else to the fallback."""

from collections.abc import Iterator

from tests.paging_simulator.observations import BY_HAND, Request
from tests.paging_simulator.oracle.facts import Facts
from tests.paging_simulator.oracle.floor import ON_TIME
from tests.paging_simulator.oracle.periods import ALWAYS, between, union
from tests.paging_simulator.oracle.problems import saved_rules
from tests.paging_simulator.oracle.violation import Violation


def later_steps(facts: Facts, request: Request) -> list[tuple[str, ...]]:
    """Return the addresses of the steps that follow the one to which an operator has escalated."""
    steps = []
    for rule, (_, replaced_at) in saved_rules(facts) if request.escalates else ():
        taken = [number for number, step in enumerate(rule.escalate) if set(step.to) <= set(request.to)]
        if taken and request.at <= replaced_at:
            steps += [step.to for step in rule.escalate[taken[0] + 1 :]]
    return steps


def check_manual_pages(facts: Facts) -> Iterator[Violation]:
    for request in facts.observations.requests:
        check = facts.checks[request.entity]
        deadline = (ALWAYS - facts.downtime.shifted(-ON_TIME)).first_from(request.at) + ON_TIME
        window = between(request.at, deadline)
        roster = facts.staff.roster(request.to, check.team)
        sent = [message for message in check.messages if message.created in window]
        paged = {message.destination for message in sent if message.rule == BY_HAND}
        if not any(periods & window for periods in roster.values()):
            following = (facts.staff.roster(step, check.team) for step in later_steps(facts, request))
            tiers = (
                tier for tier in map(facts.staff.roster, facts.staff.fallback_tiers) if union(tier.values()) & window
            )
            roster = next((step for step in following if paged & step.keys()), None) or next(tiers, {})
        for name in {name for name, periods in roster.items() if not window - periods} - paged:
            yield Violation("manual_page_missed", request.at, request.entity, detail=f"to {name}")
