"""Finds what an action from a page covers: only the alerts that the page was sent for."""

from collections.abc import Callable, Collection, Sequence
from typing import Literal, NamedTuple

from msgspec import structs

from canopsis.core.alarms.alarm import Alarm, Alert
from canopsis.core.alarms.alerts import firing_alerts, worst
from canopsis.core.alarms.labels import differ_only_in_severity
from canopsis.core.event_types.alerts import WITHOUT_KEY
from canopsis.core.notifications.paging.coverage import find_own_claim
from canopsis.core.notifications.paging.decision import Decision
from canopsis.core.notifications.paging.group import Member, TrackedAlarm
from canopsis.core.notifications.paging.log import LogEntry
from canopsis.core.notifications.paging.problems import Problem
from canopsis.core.status import WEIGHTS


class Target(NamedTuple):
    """An alarm to act on.

    Attributes:
        alert_ids: Its alerts that are covered, or None for all.
        with_cause: Whether it is covered together with its cause, so that the action ends when it leaves the group.
        is_paged_for_all: Whether the page was sent for each alert. If not, other recipients still get their one page.
    """

    alarm_id: str
    alert_ids: tuple[str, ...] | None
    with_cause: bool = False
    is_paged_for_all: bool = False


def find_targets(page: LogEntry, decision: Decision, read_alerts: Callable[[str], Sequence[Alert]]) -> list[Target]:
    """Return the alarms to acknowledge or snooze when somebody responds to a page. The page's own alarm is first.

    ``read_alerts`` returns the firing alerts of an alarm by its id. Only an alarm that is covered in part needs it.
    """
    about = next((member for member in decision.group.members if member.history.id == page.history), None)
    failing = [
        problem
        for problem in decision.problems
        if decision.group.now < problem.timeline.ends_at and problem.rule.rule.to
    ]
    covered: dict[Member, set[int]] = {}
    for problem in failing:
        if _was_sent_for(problem, page, decision):
            covered.setdefault(problem.member, set()).add(problem.timeline.alert)

    paged: dict[Member, set[int]] = {}
    for problem in failing:
        paged.setdefault(problem.member, set()).add(problem.timeline.alert)

    def list_alert_ids(alarm: TrackedAlarm, member: Member) -> tuple[str, ...] | None:
        alerts = alarm.history.alerts
        own = [alerts[index].id for index in sorted(covered[member])]
        left = {index for index, alert in enumerate(alerts) if alert.spans[-1].state} - covered[member]
        if unpaged := {alerts[index].id for index in left - paged.get(member, set())}:
            own += _list_milder_twins(read_alerts(alarm.id), among=unpaged, of=own)
        is_whole = paged.get(member, set()) <= covered[member] and unpaged.issubset(own)
        return None if is_whole else tuple(own)

    targets = []
    if about is not None and about.is_open:
        others = [problem for problem in failing if problem.cause is about and problem.member not in covered]
        is_by_hand = not any(claim.signature for claim in page.claims)
        has_no_escalation = not any(claim.rule in decision.group.rules and claim.signature for claim in page.claims)
        if is_by_hand:
            covered[about] = set(range(len(about.history.alerts)))
        elif has_no_escalation or about not in paged:
            # Its rule has gone or no longer matches, so it stands for the alerts that it was sent for.
            mentions = page.mentions.get(about.alarm.entity_id, {})
            named = {alert_id for alert_id, mention in mentions.items() if mention.claims}
            if own := {index for index, alert in enumerate(about.history.alerts) if alert.id in named}:
                covered[about] = own
        counted = (problem for problem in others if is_by_hand or problem.timeline.began_at <= page.at)
        covered |= {problem.member: paged[problem.member] for problem in counted if has_no_escalation}
        if about in covered:
            alert_ids = list_alert_ids(about.alarm, about)
            targets.append(Target(about.alarm.id, alert_ids, is_paged_for_all=not is_by_hand))
            del covered[about]
    covers_cause = bool(targets) and targets[0].alert_ids is None
    for member in covered:
        with_cause = covers_cause and about is not None and member.phase.cause == about.alarm.id
        targets += [
            Target(alarm.id, list_alert_ids(alarm, member), with_cause, is_paged_for_all=True)
            for alarm in member.alarms
        ]
    # The cause's mute covers the alerts of its followers. A mark on a single alert would outlast the group.
    return [target for target in targets if target.alert_ids is None or not target.with_cause]


def _list_milder_twins(alerts: Sequence[Alert], *, among: Collection[str], of: Collection[str]) -> list[str]:
    """Return the ids in ``among`` whose alert differs from one in ``of`` only by a milder severity."""
    worse = [alert for alert in alerts if alert.id in of]
    return [
        alert.id
        for alert in alerts
        if alert.id in among
        if any(
            WEIGHTS[alert.state] < WEIGHTS[other.state] and differ_only_in_severity(alert.labels, other.labels)
            for other in worse
        )
    ]


def _was_sent_for(problem: Problem, page: LogEntry, decision: Decision) -> bool:
    escalation, page_id = decision.escalations[problem], page.page_id or page.id
    is_named = any((sent.page.entry.page_id or sent.page.entry.id) == page_id for sent in escalation.pages)
    # A page about a cause covers the followers that join soon after it only while they follow that cause.
    is_named &= problem.timeline.began_at <= page.at or problem.link is not None
    if not is_named or _was_listed_as_snoozed(problem, page):
        return False
    # The reader is a recipient for this problem, so the action covers it even if another rule sent the page.
    recipient = escalation.recipients.get(page.destination)
    if recipient is not None and not recipient.step.is_fallback:
        return True
    # If the rule was edited after the page, an alert that began to match later may have other recipients.
    claim = find_own_claim(problem, page.claims, decision.group)
    matched_at = max(problem.timeline.began_at, (problem.member.history.matched_late or {}).get(problem.rule_id, 0.0))
    return claim is not None and (matched_at <= page.at or claim.signature == problem.rule.act.signature)


def _is_named(problem: Problem, page: LogEntry) -> bool:
    mentions = page.mentions.get(problem.member.alarm.entity_id, {})
    return problem.alert_id in mentions and problem.timeline.began_at <= page.at


def _was_listed_as_snoozed(problem: Problem, page: LogEntry) -> bool:
    """Whether a page for other alerts also listed one that was snoozed. A shorter snooze must not replace that one."""
    mute = problem.mute
    was_snoozed = mute is not None and mute.reason == "snoozed" and mute.at < page.at
    if not was_snoozed or not _is_named(problem, page):
        return False
    mentions = page.mentions[problem.member.alarm.entity_id]
    return not mentions[problem.alert_id].claims and any(other.claims for other in mentions.values())


def keep_covered_alerts(alarm: Alarm, target: Target) -> Alarm:
    """Return an alarm with only the alerts that a target covers, and with their state and text."""
    if target.alert_ids is None:
        return alarm
    alerts = [alert for alert in firing_alerts(alarm) if alert.id in target.alert_ids]
    if (shown := worst(alerts)) is None:
        return structs.replace(alarm, alerts=[])
    return structs.replace(alarm, alerts=alerts, state=shown.state, output=shown.output, team=shown.team or alarm.team)


def list_pending_keys(alarm: Alarm, action: Literal["ack", "snooze"], target: Target) -> list[str]:
    """Return the keys of the alerts that an action from a page would change. The empty key stands for the whole alarm.

    ``alarm`` is the result of ``keep_covered_alerts``. What somebody has acknowledged or snoozed is left alone.
    """
    # A snooze of the whole alarm would replace the longer one of an alert.
    has_snoozed_alert = action == "snooze" and any(alert.find_mark("snooze") for alert in alarm.alerts)
    if target.alert_ids is not None or has_snoozed_alert:
        pending = (alert for alert in alarm.alerts if not alert.find_mark("ack") and not alert.find_mark(action))
        return [alert.id or WITHOUT_KEY for alert in pending]
    # A follower's team still gets its page if the follower was only acknowledged along with the cause.
    only_acked_with_cause = not target.with_cause and "ack" in alarm.with_cause
    is_acknowledged = alarm.ack is not None and not only_acked_with_cause and not alarm.is_paged_since_ack
    is_snoozed_again = action == "snooze" and alarm.snooze is not None
    return [] if is_acknowledged or is_snoozed_again else [""]
