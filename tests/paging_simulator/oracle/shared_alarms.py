"""A person's acknowledgement covers the firing alerts, but those responsible only for another still get one page."""

from collections.abc import Iterator

from tests.paging_simulator.observations import Action, Message
from tests.paging_simulator.oracle.coverage import messages_about
from tests.paging_simulator.oracle.facts import DEADLINE, Facts, grace_periods
from tests.paging_simulator.oracle.floor import ON_TIME
from tests.paging_simulator.oracle.periods import ALWAYS, Periods, between, union
from tests.paging_simulator.oracle.problems import Problem, saved_rules
from tests.paging_simulator.oracle.violation import Violation


def shared_mutes(facts: Facts) -> Iterator[Action]:
    """Yield the mutes by people that covered several alerts, or an alert of several teams."""
    for action in facts.observations.actions:
        is_personal_mute = action.action in ("ack", "snooze", "cancel") and not action.key
        if is_personal_mute and sum(bool(alert.state_at(action.at)) for alert in facts.alerts[action.entity]) > 1:
            yield action


def is_owed_after_ack(facts: Facts, problem: Problem, page: Message) -> bool:
    """Whether a page is the first that its destination gets about an alert that was muted along with others."""
    alert = problem.check
    is_shared = any(mute.entity == alert.entity and mute.at <= page.created for mute in shared_mutes(facts))
    if not is_shared and page.created in alert.muted_alone:
        return False
    if not is_shared and not any(mute.is_inherited and mute.action for mute in problem.mutes):
        return False
    messages = alert.messages if is_shared else [message for message, _ in messages_about(facts, problem)]
    pages = [message for message in messages if message.is_page and problem.start <= message.delivered < page.created]
    first_step = facts.staff.roster(facts.staff.people_in(problem.rule.to) or problem.rule.to, alert.team)
    team_has_its_page = any(page.created in first_step.get(message.destination, ()) for message in pages)
    if not is_shared and page.is_step and team_has_its_page:
        return False
    # A chat room can get the page beside a person, and again as the fallback.
    return not any(
        message.destination == page.destination and message.is_fallback == page.is_fallback for message in pages
    )


def check_cause_acks(facts: Facts, problems: list[Problem]) -> Iterator[Violation]:
    """Check that the acknowledgement of a cause "leaves each follower's team its one page"."""
    for problem in problems:
        acks = [mute for mute in problem.mutes if mute.is_inherited and mute.action and mute.action.action == "ack"]
        other_mutes = [mute for mute in problem.mutes if mute not in acks]
        for ack in (ack for ack in acks if ack.certain):
            # Operators have no names here. One acts for anybody whom a rule could page for the cause's team.
            teams = {alert.team for alert in facts.alerts[ack.action.entity]}
            rules = (rule for rule, _ in saved_rules(facts) if not rule.team or rule.team in teams)
            own = {name for rule in rules for team in teams for name in facts.staff.roster(rule.to, team)}
            muted = union(mute.periods for mute in other_mutes) | (ALWAYS - ack.certain)
            yield from find_missing_page(facts, problem, since=ack.action.at, muted=muted, own=own)


def check_shared_acks(facts: Facts, problems: list[Problem]) -> Iterator[Violation]:
    for ack in (mute for mute in shared_mutes(facts) if mute.action == "ack"):
        covered = [problem for problem in problems if problem.check.entity == ack.entity and ack.at in problem.failing]
        paged = [
            problem
            for problem in covered
            for message, _ in messages_about(facts, problem)
            if message.delivered <= ack.at and message.destination in recipients_of(facts, problem)
        ]
        # Operators have no names here. One acts for an alert that has paged, or for any if none has.
        firing = [alert for alert in facts.alerts[ack.entity] if alert.state_at(ack.at)]
        keys = sorted({alert.key for alert in [problem.check for problem in paged] or firing})
        yield from min((list(find_unpaged(facts, ack, covered, own_key=key)) for key in keys), key=len)


def recipients_of(facts: Facts, problem: Problem) -> set[str]:
    return set(facts.staff.roster(problem.addresses, problem.check.team))


def find_unpaged(facts: Facts, ack: Action, covered: list[Problem], *, own_key: str) -> Iterator[Violation]:
    own = {name for problem in covered if problem.check.key == own_key for name in recipients_of(facts, problem)}
    acks = [mute for mute in shared_mutes(facts) if mute.action == "ack" and not mute.with_cause]
    for problem in covered:
        muted = union(mute.periods for mute in problem.mutes if mute.is_inherited or mute.action not in acks)
        yield from find_missing_page(facts, problem, since=ack.at, muted=muted, own=own)


def find_missing_page(
    facts: Facts, problem: Problem, *, since: float, muted: Periods, own: set[str]
) -> Iterator[Violation]:
    """Yield a violation if the first step of a problem got no message. `own` are those who have acknowledged."""
    alert = problem.check
    due = (problem.lasted & problem.hours & between(since, problem.end)) - muted - facts.downtime
    notified = {message.destination for message, _ in messages_about(facts, problem)}
    roster = facts.staff.roster(problem.rule.to, alert.team)
    if notified.isdisjoint(roster):
        for name in roster.keys() - own:
            if overdue := ((due & roster[name]) - grace_periods(alert)).longer_than(DEADLINE + ON_TIME):
                yield Violation("other_team_unpaged", overdue.starts[0], alert.entity, problem.rule.id, alert.key)
