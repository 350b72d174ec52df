"""Merges what is owed into one message for each subject and destination, and decides which of those are sent now."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from canopsis.core.notifications.paging import waits
from canopsis.core.notifications.paging.coverage import find_own_claim
from canopsis.core.notifications.paging.escalation import Escalation, OwedPage
from canopsis.core.notifications.paging.group import Group
from canopsis.core.notifications.paging.log import Page
from canopsis.core.notifications.paging.needs import Need
from canopsis.core.notifications.paging.problems import Problem
from canopsis.core.notifications.rule import BY_HAND, MAX_WAIT
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.status import WEIGHTS

Debt = tuple[Escalation, OwedPage]


class PlannedMessage(NamedTuple):
    """A page, or a report of past problems, for one subject and destination.

    Attributes:
        debts: What it is sent for.
        subject: The escalations of all problems with its subject.
        last: The previous page about the subject, unless the destination has learnt since that this was resolved.
        wait: Why it is not sent yet, or None to send it now.
    """

    debts: Sequence[Debt]
    subject: Sequence[Escalation]
    last: Page | None
    wait: Verdict | None


def plan_messages(escalations: Sequence[Escalation], group: Group) -> Iterator[PlannedMessage]:
    by_message: dict[tuple[str, str, bool], list[Debt]] = {}
    for escalation in escalations:
        for owed in escalation.owed:
            key = escalation.problem.subject, owed.recipient.destination.name, escalation.need is Need.REPORT
            by_message.setdefault(key, []).append((escalation, owed))
    if not by_message:
        return
    by_subject: dict[str, list[Escalation]] = {}
    named_by: dict[Page, list[Problem]] = {}
    for escalation in escalations:
        by_subject.setdefault(escalation.problem.subject, []).append(escalation)
        for sent in escalation.pages:
            named_by.setdefault(sent.page, []).append(escalation.problem)
    upcoming = waits.index_upcoming_similar((escalation.problem for escalation in escalations), group)

    for (subject, name, is_report), debts in by_message.items():
        of_subject = by_subject[subject]
        last = _find_last_page(of_subject, name, group, with_reports=is_report)
        new = [(escalation, owed) for escalation, owed in debts if owed.continues is None]
        is_paced = last is not None and not _has_muted_all(last, named_by.get(last, ()), group)
        wait = _find_shortest_wait(new, last if is_paced else None, upcoming, group)
        if new:
            yield PlannedMessage(new, of_subject, last, wait)
        if wait is not None or not new:
            # A new page would replace the one that a person's ladder goes on with.
            continued = {owed.continues: (escalation, owed) for escalation, owed in debts[::-1] if owed.continues}
            yield from (PlannedMessage([debt], of_subject, last, None) for debt in continued.values())


def _find_shortest_wait(
    debts: Sequence[Debt], last: Page | None, upcoming: waits.UpcomingSimilar, group: Group
) -> Verdict | None:
    """Return why a message waits, or None if one of its problems cannot wait. It is then sent for all of them."""
    verdicts = []
    for escalation, owed in debts:
        wait = _find_wait(escalation, owed, upcoming, group)
        if wait is None and last is not None and not _is_urgent(escalation, owed, last, group):
            until = last.entry.at + escalation.problem.rule.act.group_interval
            wait = None if group.has_passed(until) else Verdict("joined", until=until)
        if wait is None:
            return None
        verdicts.append(wait)
    return min(verdicts, key=lambda verdict: verdict.until or 0.0, default=None)


def _find_wait(escalation: Escalation, owed: OwedPage, upcoming: waits.UpcomingSimilar, group: Group) -> Verdict | None:
    problem = escalation.problem
    if problem.request is not None or not problem.rule.rule.to or escalation.need is Need.REPORT:
        return None
    if owed.occasion != "handover" and (pause := waits.find_pause(problem, owed.due_at, group)):
        return pause
    if not escalation.has_begun:
        return waits.find_first_wait(problem, owed.due_at, upcoming, group)
    return waits.find_wait_after_return(problem, group) if owed.occasion == "problem" else None


def _find_last_page(of_subject: Sequence[Escalation], name: str, group: Group, *, with_reports: bool) -> Page | None:
    subject = of_subject[0].problem.subject
    # The first of a group of similar alerts may have been paged while it was still alone.
    history_ids = {escalation.problem.head.history.id for escalation in of_subject}
    for page in reversed(group.log.pages_to(name)):
        entry = page.entry
        is_about_subject = entry.subject == subject or entry.history in history_ids
        if (
            is_about_subject
            and entry.rule != BY_HAND
            and not page.has_failed
            and (with_reports or entry.kind == "page")
        ):
            return None if page.is_outdated else page
    return None


def _is_urgent(escalation: Escalation, owed: OwedPage, last: Page, group: Group) -> bool:
    """Whether a page does not wait for the pace."""
    problem, step, entry = escalation.problem, owed.recipient.step, last.entry
    if escalation.need is Need.REPORT:
        return False
    if owed.occasion in ("escalation", "fallback"):
        # While the first step reaches nobody, every new alert comes here at once, and must not be a page each.
        is_same_step = entry.occasion == "fallback" if step.is_fallback else any(claim.step for claim in entry.claims)
        if step.is_timed or not is_same_step or group.has_passed(owed.due_at + MAX_WAIT):
            return True
    has_mute_ended = escalation.need is Need.RESPONSE and problem.restarted_at > entry.at
    # An update may have reported an improvement since, but one about a similar alert says nothing about the others.
    updates = group.log.find_thread(entry.history, entry.destination) if problem.subject == entry.history else ()
    is_more_urgent = problem.timeline.latest.urgency > entry.urgency
    is_worse_than_last = is_more_urgent or WEIGHTS[problem.alert_state] > WEIGHTS[[entry, *updates][-1].group_state]
    return problem.request is not None or owed.occasion == "reminder" or has_mute_ended or is_worse_than_last


def _has_muted_all(last: Page, named: Sequence[Problem], group: Group) -> bool:
    """Whether all that a page was sent for is muted or has recovered. A new alert must then page at once."""
    paged = [problem for problem in named if find_own_claim(problem, last.entry.claims, group)]
    was_muted = any(period.end > last.entry.at for problem in paged for period in problem.mutes)
    return was_muted and not any(problem.timeline.is_failing and problem.mute is None for problem in paged)
