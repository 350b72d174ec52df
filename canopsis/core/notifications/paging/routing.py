"""Matches a change of an alarm against the notification rules, for those that have a notifier of their own.

Such a rule sends every change, so its message is queued in the transaction that saves the alarm. ``decide`` only
watches its delivery. For the rules with recipients, this module merely notes in the event's trail what they met.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from canopsis.core.alarms.alarm import TEST_TAG
from canopsis.core.alarms.alert_updates import NEW_ALERT
from canopsis.core.alarms.alerts import read_alerts, subjects_by_team
from canopsis.core.alarms.muting import OPENED
from canopsis.core.event_types.check import Check
from canopsis.core.events.event import Event
from canopsis.core.notifications.happenings import PROBLEM_WORDS, RESOLVED, happened
from canopsis.core.notifications.paging.holds import Alert, explain_silence, is_muted
from canopsis.core.notifications.paging.log import OWN_NOTIFIER, Claim, LogEntry, Mention
from canopsis.core.notifications.rule import ActiveRule, Mode, Rules
from canopsis.core.notifications.rule_matching import (
    AlertSubjects,
    match_alarm,
    match_alert,
    match_alerts,
    split_alerts,
)
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.notifications.write_back import needs_write_back

_SET_BY_CHECKS = frozenset({"output", "long_output", "alerts"})
"""The alarm fields that a check result can change without adding a step to the alarm's history."""


@dataclass(slots=True)
class Routing:
    """The result of matching one change of an alarm against the notification rules.

    Attributes:
        send_now: The rules that send directly, such as to a webhook. Their messages are queued immediately.
        triggered: The rules with recipients (``to``) that subscribe to this change.
        held: The rules that match, but send nothing, each with the reason.
        snapshots: What a rule of ``send_now`` sends instead of the alarm's change, by rule id.
        watched: The ids of the rules of ``send_now`` that report a problem, so that a failed delivery needs a fallback.
    """

    send_now: list[ActiveRule] = field(default_factory=list)
    triggered: list[ActiveRule] = field(default_factory=list)
    held: list[tuple[ActiveRule, Verdict]] = field(default_factory=list)
    snapshots: dict[str, Alert] = field(default_factory=dict)
    watched: set[str] = field(default_factory=set)


def is_relevant(event: Event, alert: Alert, rules: Rules) -> bool:
    """Whether a change of an alarm can affect any notification."""
    if TEST_TAG in alert["tags"]:
        return False
    # Many checks change their output every time. That matters only if a pattern reads it.
    changes_only_output = type(event) is Check and not alert["steps"] and "changed_alerts" not in alert
    return not changes_only_output or not _SET_BY_CHECKS.isdisjoint(rules.fields)


def route_change(
    event: Event,
    alert: Alert,
    rules: Rules,
    *,
    notified_by: Collection[str],
    now: float,
) -> Routing:
    """Match a change of an alarm against the notification rules.

    ``notified_by`` holds the ids of the rules that sent a message about the alarm earlier, to report its resolution.
    """
    words = happened(alert)
    words_and_muted = {*words, *(step["type"] for step in alert["steps"] if step.get("muted"))}
    if alert["kind"] == OPENED:
        words_and_muted.add(OPENED)

    matching = _match_any_alert(alert, rules)
    concerned = [rule for rule in matching if not rule.act.on.isdisjoint(words_and_muted)]
    triggered = [rule for rule in concerned if rule.rule.to and not rule.act.on.isdisjoint(words)]

    if RESOLVED in words:
        earlier_senders = [rule for rule in rules.rules if rule.id in notified_by] if notified_by else []
        send_now = _senders_of_resolution(alert, words, concerned, earlier_senders=earlier_senders, now=now)
        held = []
    else:
        send_now = _senders_of_change(alert, words, concerned, now)
        acting = {rule.id for rule in (*send_now, *triggered)}
        silent = [rule for rule in concerned if rule.id not in acting]
        held = [(rule, explain_silence(rule, alert, now) or Verdict("unstable")) for rule in silent]

    writing_back = [rule for rule in matching if rule.rule.writes_back]
    if writing_back and needs_write_back(event, alert):
        send_now += [rule for rule in writing_back if rule.is_active(now)]

    is_problem = bool(alert["state"]) and alert["open"]
    reporting_problem = [rule for rule in send_now if is_problem and PROBLEM_WORDS & rule.act.on & set(words)]
    snapshots: dict[str, Alert] = {}
    for rule in _find_newly_matching(alert, rules) if NEW_ALERT in words else ():
        if rule.act.mode is Mode.PAGING and rule not in triggered:
            triggered.append(rule)
        elif rule.act.mode is Mode.EVERY_CHANGE and rule not in send_now and rule.is_active(now):
            send_now.append(rule)
            reporting_problem.append(rule)
            snapshots[rule.id] = {
                **alert,
                "kind": OPENED,
                "output": event.output,
                "long_output": event.long_output,
            }
    return Routing(send_now, triggered, held, snapshots, watched={rule.id for rule in reporting_problem})


def build_log_entry(rule: ActiveRule, alert: Alert, now: float) -> LogEntry:
    """Return what the delivery log keeps of the message with which a rule's own notifier reports a problem."""
    states = {named.id: alert["state"] if alert["state_lock"] else named.state for named in read_alerts(alert)}
    mentions = {alert_id: Mention(state, claims=(0,)) for alert_id, state in (states or {"": alert["state"]}).items()}
    return LogEntry(
        at=now,
        kind="page",
        rule=rule.id,
        history=alert["alarm_id"],
        alarm_id=alert["alarm_id"],
        entity_id=alert["entity_id"],
        destination=OWN_NOTIFIER,
        state=alert["state"],
        group_state=alert["state"],
        claims=(Claim(rule.id, step_at=now),),
        mentions={alert["entity_id"]: mentions},
    )


def _match_any_alert(alert: Alert, rules: Rules) -> list[ActiveRule]:
    places = set()
    for match in (match for subjects in _list_subjects(alert, rules) for match in match_alert(rules, subjects)):
        # Rules with a notifier know only the window of the whole alarm.
        is_silenced_alone = match.subject.get("maintenance") is not None and alert["maintenance"] is None
        places |= {rule.place for rule in match.rules if rule.rule.to or not is_silenced_alone}
    return [rules.rules[place] for place in sorted(places)]


def _list_subjects(alert: Alert, rules: Rules) -> list[AlertSubjects]:
    """Return the alerts to match against the rules, each as the fields that a pattern reads.

    These are the changed alerts, or all firing alerts if any rule has a notifier.
    """
    changed = [changed for changed in read_alerts({"alerts": alert.get("changed_alerts")}) if changed.state]
    if changed and not any(rule.rule.notifier for rule in rules.rules):
        return [subjects_by_team(alert, changed_alert) for changed_alert in changed]
    return split_alerts(alert)


def _find_newly_matching(alert: Alert, rules: Rules) -> list[ActiveRule]:
    """Return the rules for which the alarm begins with its newest alert, because they match none of the others."""
    changed = (changed for changed in read_alerts({"alerts": alert.get("changed_alerts")}) if changed.state)
    newest = max(reversed(list(changed)), key=lambda changed: changed.since, default=None)
    own_subjects = [] if newest is None else subjects_by_team(alert, newest)
    if newest is None or is_muted(own_subjects[0][1]):
        return []
    candidates = [
        rule
        for rule in match_alerts(rules, [own_subjects]).rules
        if not rule.act.pages_any_match and (OPENED in rule.act.on or rule.act.reports_worse)
    ]
    if not candidates:
        return []
    others = [other for other in read_alerts(alert) if other.id != newest.id and other.maintenance is None]
    of_others = {rule.id for rule in match_alarm(rules, {**alert, "alerts": others or alert["alerts"]}).rules}
    return [rule for rule in candidates if rule.id not in of_others]


def _senders_of_change(
    alert: Alert, words: Sequence[str], concerned: Sequence[ActiveRule], now: float
) -> list[ActiveRule]:
    if alert["snooze"] is not None and "snooze" not in words:
        return []
    return [rule for rule in concerned if _sends_every_change(rule, words) and rule.is_active(now)]


def _senders_of_resolution(
    alert: Alert,
    words: Sequence[str],
    concerned: Sequence[ActiveRule],
    *,
    earlier_senders: Sequence[ActiveRule],
    now: float,
) -> list[ActiveRule]:
    # The pattern is ignored here, because a resolved alarm is usually OK and no longer matches.
    senders = [rule for rule in earlier_senders if _sends_every_change(rule, words) and rule.act.on != {RESOLVED}]
    if alert.get("maintenance") is None:
        only_on_resolve = (rule for rule in concerned if rule.act.on == {RESOLVED})
        senders += [rule for rule in only_on_resolve if _sends_every_change(rule, words) and rule.is_active(now)]
    return senders


def _sends_every_change(rule: ActiveRule, words: Sequence[str]) -> bool:
    return rule.act.mode is Mode.EVERY_CHANGE and not rule.act.on.isdisjoint(words)
