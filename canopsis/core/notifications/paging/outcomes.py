"""Says whether a problem is waiting, paged, muted or not notified, and why."""

from collections.abc import Sequence
from typing import NamedTuple

from canopsis.core.alarms.alarm import UnnotifiedMark
from canopsis.core.alarms.paging_history import NEVER, Mute
from canopsis.core.notifications.paging.coverage import list_reached
from canopsis.core.notifications.paging.escalation import DELIVERY_TIMEOUT, MIN_DELIVERY_WAIT, Escalation, Reach
from canopsis.core.notifications.paging.group import Group
from canopsis.core.notifications.paging.log import OWN_NOTIFIER
from canopsis.core.notifications.paging.needs import Need
from canopsis.core.notifications.paging.problems import Problem
from canopsis.core.notifications.recipients.directory import Destination
from canopsis.core.notifications.rule import MAX_WAIT
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.notifications.why.state_names import StateName


class Outcome(NamedTuple):
    """Whether a problem is waiting, paged, muted or not notified, and why.

    Attributes:
        reached: The destinations that have accepted a page.
        mark: If nobody was notified, the warning that the console shows on the alarm.
    """

    state: StateName
    verdict: Verdict
    reached: tuple[Destination, ...] = ()
    mark: UnnotifiedMark | None = None


LEFT_TO_CAUSE = Outcome("muted", Verdict("left_to_cause"))


def find_outcome(escalation: Escalation, wait: Verdict | None, group: Group) -> Outcome:
    """``wait`` is why a page that the escalation owes is not sent yet."""
    problem, recipients = escalation.problem, escalation.recipients
    if escalation.need in (None, Need.REPORT):
        return _explain_no_need(problem, group)
    if escalation.reach is Reach.REACHED:
        reached = (recipient.destination for recipient in recipients.values() if recipient.reach is Reach.REACHED)
        return Outcome("paged", Verdict("delivered"), tuple(to for to in reached if to.name != OWN_NOTIFIER))

    # The three minutes count from the first undelivered page, so that slow steps cannot postpone "nobody notified".
    reached_at = max((entry.at for entry in list_reached(problem, escalation.pages)), default=0.0)
    attempts = (sent for sent in escalation.pages if sent.is_current or escalation.need is Need.SINGLE_PAGE)
    since = next((sent.at for sent in attempts if sent.counts and sent.at > reached_at), group.now)
    deadline = max(since + DELIVERY_TIMEOUT, group.holds.sending_since + MIN_DELIVERY_WAIT)
    if escalation.reach is Reach.IN_FLIGHT and (since == group.now or not group.has_passed(deadline)):
        return Outcome("waiting", wait or Verdict("delivering"))

    obstacle = next(iter(escalation.obstacles), None)
    reason = "delayed" if obstacle is None else obstacle.reason
    mark = UnnotifiedMark(since=since, rule=problem.rule.rule.id, reason=reason, via=problem.head.alarm.id)
    return Outcome("not_notified", obstacle or Verdict("unreached"), mark=mark)


def _explain_no_need(problem: Problem, group: Group) -> Outcome:
    if not problem.timeline.is_failing:
        return Outcome("waiting", Verdict("unmatched" if problem.member.state else "ok"))
    if problem.mute is not None:
        return Outcome("muted", explain_mute(problem.mute))
    if group.now < problem.due_at:
        return Outcome("waiting", Verdict("young", until=problem.due_at))
    if problem.hours is None:
        upcoming = problem.rule.schedule.next(group.now)
        return Outcome("waiting", Verdict("off_hours", until=upcoming.start if upcoming else None))
    return Outcome("waiting", Verdict("ok"))


def explain_mute(mute: Mute) -> Verdict:
    return Verdict(mute.reason, mute.window or mute.author, None if mute.until == NEVER else mute.until)


def leave_to_cause(follower: Problem, of_cause: Sequence[Escalation], group: Group) -> Outcome | None:
    """Return the state of a follower that a rule leaves to the team of its cause, or None if it must page.

    It must unless that team has been reached, or is about to be.
    """
    paging = [escalation for escalation in of_cause if escalation.problem.rule.rule.to]
    # If a rule names people for the cause, a chat room that another names does not count.
    paging = [escalation for escalation in paging if _names_people(escalation.problem, group)] or paging
    is_trying = False
    for escalation in paging:
        own_steps = [recipient for recipient in escalation.recipients.values() if not recipient.step.is_fallback]
        # A cause that has been acknowledged, or has recovered, has no steps.
        can_be_reached = any(recipient.counts and recipient.reach for recipient in own_steps)
        can_be_reached &= find_outcome(escalation, None, group).mark is None
        reached = list_reached(escalation.problem, escalation.pages)
        if (can_be_reached or escalation.need is None) and any(entry.occasion != "fallback" for entry in reached):
            return LEFT_TO_CAUSE
        is_trying |= can_be_reached
    if is_trying and not group.has_passed(follower.ready_at + MAX_WAIT):
        return Outcome("waiting", Verdict("left_to_cause"))
    return None


def _names_people(problem: Problem, group: Group) -> bool:
    return group.directory.audience(problem.rule.rule.to, problem.owners, group.now).names_people
