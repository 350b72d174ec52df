"""The ceiling of the guarantee: what must not be sent. Any other page is allowed."""

from collections.abc import Iterator
from math import inf

from tests.paging_simulator.observations import BY_HAND, Message
from tests.paging_simulator.oracle.checks import Check, is_more_urgent
from tests.paging_simulator.oracle.coverage import PACE, messages_about
from tests.paging_simulator.oracle.facts import DEADLINE, Facts
from tests.paging_simulator.oracle.floor import ON_TIME
from tests.paging_simulator.oracle.periods import Periods, between, union
from tests.paging_simulator.oracle.problems import Problem
from tests.paging_simulator.oracle.shared_alarms import is_owed_after_ack
from tests.paging_simulator.oracle.violation import Violation
from tests.paging_simulator.scenario import SEVERITY


def check_ceiling(facts: Facts, problems: list[Problem]) -> Iterator[Violation]:
    earlier: list[Message] = []
    for page in facts.observations.messages:
        if not page.is_page or page.rule == BY_HAND or page.rule in facts.feeds:
            continue
        named = [problem for problem in problems if is_named(page, problem)]
        faults = {
            "too_soon": breaks_pace(facts, page, earlier),
            "muted_page": bool(named) and all(is_muted(facts, problem, page) for problem in named),
            "page_in_pause": bool(named) and all(is_paused(facts, problem, page) for problem in named),
        }
        for kind in (kind for kind, is_found in faults.items() if is_found):
            yield Violation(kind, page.created, page.entity, page.rule, f"to {page.destination}")
        earlier.append(page)


def is_recent(periods: Periods, page: Message) -> bool:
    return periods.overlaps(page.created - ON_TIME, page.created + 1e-6)


def is_named(page: Message, problem: Problem) -> bool:
    alert = problem.check
    causes = (name for name, periods in alert.listed_under.items() if is_recent(periods, page))
    is_listed = (
        alert.entity == page.entity or (alert.entity, alert.key) in page.others or not page.entities.isdisjoint(causes)
    )
    return is_listed and is_recent(problem.failing, page)


# 7. Pace


def list_subjects(facts: Facts, page: Message) -> set[str]:
    """An alarm's subject "is its latest root cause, else its group of similar alerts"."""
    check = facts.checks[page.entity]
    has_outlasted_cause = any(
        at <= page.created and not between(at, page.created) - check.failing for _, at in check.cause_recoveries
    )
    groups = () if has_outlasted_cause else check.similar.items()
    return {page.entity, *(key for key, periods in groups if page.created in periods)}


def breaks_pace(facts: Facts, page: Message, earlier: list[Message]) -> bool:
    """Whether a page comes less than five minutes after the last one, and is none of those that "do not wait"."""
    own = (other for other in reversed(earlier) if other.destination == page.destination)
    last = next((other for other in own if list_subjects(facts, other) & list_subjects(facts, page)), None)
    if last is None or page.created - last.created >= PACE - ON_TIME or last.failed <= page.created:
        return False
    if page.is_step or "(reminder" in page.subject or ", reminder" in page.subject or "reminder)" in page.subject:
        return False
    named, named_before = facts.alerts_in(page), facts.alerts_in(last)
    since = between(last.created - ON_TIME, page.created + 1e-6)
    said_resolved = any(
        message.is_resolution and message.destination == page.destination and message.created in since
        for message in facts.checks[last.entity].mentions
    )
    mutes = (mute for alert in named for mute in alert.mutes)
    mute_has_ended = any(at in since for mute in mutes for at in (*mute.ends, *mute.periods.ends, *mute.certain.ends))
    hours_have_begun = any(rule.hours and rule.hours[0] in since for rule in facts.rules)
    was_muted = any(alert.muted & since for alert in named_before)
    has_got_worse = any(is_worse(alert, page, than=earlier, last=last) for alert in named for earlier in named_before)
    return not (said_resolved or mute_has_ended or hours_have_begun or was_muted or has_got_worse)


def is_worse(alert: Check, page: Message, *, than: Check, last: Message) -> bool:
    """Whether an alert of a page is worse than one of the last page, which may have been its reader's only own."""
    report, earlier = (
        next(report for report in reversed(check.reports) if report.at <= message.created)
        for check, message in ((alert, page), (than, last))
    )
    return SEVERITY[alert.state_at(page.created)] > SEVERITY[than.state_at(last.created)] or is_more_urgent(
        report, earlier
    )


# 8. Mutes


def is_muted(facts: Facts, problem: Problem, page: Message) -> bool:
    unmuted = problem.failing - union(mute.certain for mute in problem.mutes)
    return not is_recent(unmuted, page) and not is_owed_after_ack(facts, problem, page)


# 9. Recoveries


def is_paused(facts: Facts, problem: Problem, page: Message) -> bool:
    """Whether a page for a follower came during the pause after its cause recovered, and before its own deadline."""
    for cause, recovered_at in problem.check.cause_recoveries:
        pause = between(recovered_at + ON_TIME, recovered_at + DEADLINE - ON_TIME)
        if page.created not in pause or facts.checks[cause].failing.overlaps(recovered_at, page.created):
            continue
        # A page that was owed before the recovery has an earlier deadline.
        sent = (message for message, _ in messages_about(facts, problem) if message.destination == page.destination)
        pages = (message for message in sent if message.is_page and message.delivered <= recovered_at)
        was_covered = any(not problem.muted.overlaps(message.created, recovered_at) for message in pages)
        was_held = facts.downtime | Periods(
            (at, at + DEADLINE) for _, at in problem.check.cause_recoveries if at < recovered_at
        )
        has_kept_failing = not between(recovered_at, page.created) - problem.failing
        has_failed = any(message.failed < inf for message, _ in messages_about(facts, problem))
        if (
            was_covered
            and has_kept_failing
            and not has_failed
            and not was_held.overlaps(recovered_at - DEADLINE, page.created)
        ):
            return True
    return False
