"""Reports a change of an alarm's state that no page reports, such as an improvement."""

from collections.abc import Iterator

from canopsis.core.alarms.change import TRANSITION_STEP_TYPES
from canopsis.core.notifications.happenings import RESOLVED
from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.core.notifications.paging.updates.sending import send_update
from canopsis.core.notifications.paging.updates.subscribers import (
    Subscriber,
    list_rules,
)
from canopsis.core.notifications.paging.updates.updater import Updater
from canopsis.core.notifications.rule import BY_HAND, DEFAULT_RULE, CompiledRule, Mode
from canopsis.core.status import WEIGHTS

RESOLUTION_WAIT = 90.0
"""A rule that reports resolutions reports an OK only if its alarm is still open after this many seconds.

Most alarms are resolved a minute after their recovery, and that one message is enough.
"""


def report_state(updater: Updater, subscriber: Subscriber) -> Iterator[OutgoingMessage]:
    member, last_state = updater.member, subscriber.last.state
    state, reasons = member.state, {mute.reason for mute in member.phase.mutes}
    is_quiet = member.phase.is_flapping or not reasons <= {"acknowledged", "cancelled"}
    if state == last_state or is_quiet or subscriber.destination.name in updater.paged:
        return
    is_follower = any(problem.link for problem in updater.problems if problem.member is member)
    if is_follower and WEIGHTS[state] > WEIGHTS[last_state]:
        return  # If that is news, a page about its cause says so.
    if "acknowledged" in reasons and 0 < WEIGHTS[state] < WEIGHTS[last_state]:
        return  # Somebody is working on it, and a check can swing between two states for hours.
    words = [TRANSITION_STEP_TYPES["state", state > last_state]]
    if not state or not last_state:
        words.append(TRANSITION_STEP_TYPES["status", bool(state)])
    was_paged_by_hand = any(entry.rule == BY_HAND for entry in subscriber.thread)
    for rule in list_rules(updater, subscriber):
        if rule is DEFAULT_RULE and not was_paged_by_hand:
            continue  # A deleted rule sends only the resolution.
        subscribed = tuple(word for word in words if word in rule.on)
        if subscribed and rule.mode is Mode.PAGING and _concerns_state(updater, rule, subscriber):
            yield from send_update(updater, subscriber, subscribed, rule_id=rule.rule.id)
            return


def _concerns_state(updater: Updater, rule: CompiledRule, subscriber: Subscriber) -> bool:
    """Whether the alarm's present state is news to a rule's recipient, and no page is going to bring it."""
    member, name, rule_id = updater.member, subscriber.destination.name, rule.rule.id
    if not member.state:
        if any(problem.timeline.is_failing for problem in updater.problems):
            return False  # Its followers get time to recover too.
        if RESOLVED in rule.on and _is_resolution_enough(updater):
            return False
        routes = (route for alert in member.history.alerts for route in alert.spans[-1].routes)
        return rule_id == BY_HAND or any(rule_id in route.rules for route in routes)
    if rule_id == BY_HAND:
        return True
    own = (each for each in updater.escalations if (each.problem.member, each.problem.rule_id) == (member, rule_id))
    pages = {escalation.problem: [sent for sent in escalation.pages if sent.destination == name] for escalation in own}
    known = [problem for problem in pages if pages[problem]]
    for problem in (problem for problem in known if problem.timeline.is_failing):
        is_current = any(sent.is_current for sent in pages[problem])
        if problem.alert_state == member.state and (is_current or problem.mute is not None):
            return True
    # What the recipient was paged for is over, and something milder is left.
    has_improved = WEIGHTS[member.state] < WEIGHTS[subscriber.last.state]
    if not has_improved or not known or any(problem.timeline.is_failing for problem in known):
        return False
    return updater.group.has_passed(max(problem.timeline.ends_at for problem in known))


def _is_resolution_enough(updater: Updater) -> bool:
    """Whether to skip the message about an OK: the resolution follows soon, or its group shares one later."""
    recovered_at = max((alert.spans[-1].at for alert in updater.history.alerts), default=0.0)
    return bool(updater.member.phase.similar) or not updater.group.has_passed(recovered_at + RESOLUTION_WAIT)
