"""Matches a change of an alarm against the notification rules.

If a rule sends directly, such as to a webhook, its message is queued in the transaction that saves the alarm. If a
rule lists recipients, ``state_machine.py`` later decides whom to page. That module tracks deliveries of both kinds.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field

from msgspec import structs

from canopsis.core.alarms.alarm import OPERATOR_MARKS, SYSTEM, TEST_TAG
from canopsis.core.alarms.alert_updates import NEW_ALERT
from canopsis.core.alarms.alerts import Subject, read_alerts, subjects_of
from canopsis.core.alarms.change import WITH_CAUSE, speaker
from canopsis.core.alarms.muting import OPENED
from canopsis.core.event_types.assign import Assign
from canopsis.core.event_types.check import Check
from canopsis.core.event_types.page import CHANGE_SCOPE, Escalate, PageSomebody
from canopsis.core.event_types.regroup import JOIN
from canopsis.core.event_types.resolve import Resolve
from canopsis.core.events.event import Action, Event, event_type
from canopsis.core.events.slow_clocks import source_time
from canopsis.core.maintenance.maintenance_window import Windows
from canopsis.core.notifications.happenings import PROBLEM_WORDS, RESOLVED, happened
from canopsis.core.notifications.messages.context import FROM_MESSAGE, PageRequest
from canopsis.core.notifications.messages.wording import title_of
from canopsis.core.notifications.paging.alert_matching import match_alert
from canopsis.core.notifications.paging.changes import AlarmChange, AlertMatch, NewFollower
from canopsis.core.notifications.paging.holds import Alert, check_handled, explain_silence, is_muted
from canopsis.core.notifications.paging.notice import RECOVERY_TIME
from canopsis.core.notifications.paging.outgoing import change_id, notification_id
from canopsis.core.notifications.recipients.directory import owners_of
from canopsis.core.notifications.rule import ActiveRule, Mode, Rules
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.notifications.write_back import needs_write_back

_REQUESTING_EVENTS = (PageSomebody, Escalate, Assign)

_SET_BY_CHECKS = frozenset({"output", "long_output", "alerts"})
"""The alarm fields that a check result can change without adding a step to the alarm's history."""


@dataclass(slots=True)
class Routing:
    """The result of matching one change of an alarm against the notification rules.

    Attributes:
        change: A record of the change, from which a later stage decides whom to page.
        send_now: The rules that send directly, such as to a webhook. Their messages are queued immediately.
        triggered: The rules with recipients (``to``) that subscribe to this change.
        held: The rules that match, but send nothing, each with the reason.
        snapshots: What a rule of ``send_now`` sends instead of the alarm's change, by rule id.
    """

    change: AlarmChange
    send_now: list[ActiveRule] = field(default_factory=list)
    triggered: list[ActiveRule] = field(default_factory=list)
    held: list[tuple[ActiveRule, Verdict]] = field(default_factory=list)
    snapshots: dict[str, Alert] = field(default_factory=dict)


def is_relevant(event: Event, alert: Alert, rules: Rules) -> bool:
    """Whether a change of an alarm can affect any notification."""
    if TEST_TAG in alert["tags"]:
        return False
    # Many checks change their output every time. That matters only if a pattern reads it.
    changes_only_output = type(event) is Check and not alert["steps"] and "changed_alerts" not in alert
    return not changes_only_output or not _SET_BY_CHECKS.isdisjoint(rules.fields)


def is_long_delayed(event: Event, now: float) -> bool:
    """Whether an event is a check so old that its problem may have ended before a present window began."""
    return type(event) is Check and event.timestamp + RECOVERY_TIME < now


def route_change(
    event: Event,
    alert: Alert,
    rules: Rules,
    *,
    notified_by: Collection[str],
    now: float,
    windows: Windows | None = None,
) -> Routing:
    """Match a change of an alarm against the notification rules.

    ``notified_by`` holds the ids of the rules that sent a message about the alarm earlier, to report its resolution.
    ``windows`` are the maintenance windows. They are needed only if the event ``is_long_delayed``.
    """
    words = happened(alert)
    words_and_muted = {*words, *(step["type"] for step in alert["steps"] if step.get("muted"))}
    if alert["kind"] == OPENED:
        words_and_muted.add(OPENED)

    matching = _match_any_alert(alert, rules) if alert.get("alerts") else list(rules.matching_ever(alert))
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
    matches = _match_changed_alerts(event, alert, rules) if "changed_alerts" in alert else ()
    snapshots: dict[str, Alert] = {}
    for rule in _find_newly_matching(alert, matches, rules) if NEW_ALERT in words else ():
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
    change = AlarmChange(
        alarm_id=alert["alarm_id"],
        event_id=event.event_id,
        words=words,
        triggered=tuple(rule.id for rule in triggered),
        state=alert["state"] if alert["open"] else 0,  # A cancelled alarm closes in a failing state.
        at=now,
        alone=_is_action_on_one_alarm(event),
        matching=tuple(rule.id for rule in matching if rule.act.mode is Mode.PAGING),
        queued={rule.id: notification_id(rule.id, alert["alarm_id"], change_id(alert)) for rule in reporting_problem},
        from_message=str(event.extra.get(FROM_MESSAGE, "")),
        is_muted=is_muted(alert),
        opened_on=alert["entity_id"] if alert["kind"] == OPENED else "",
        request=find_request(event, alert),
        alerts=matches,
        checked_at=source_time(event) if type(event) is Check else 0.0,
        pending_until=_end_of_delay(alert),
        # If the alerts that remain after a Resolve are all muted, the alarm becomes muted. Omit the author, so that
        # this does not count as their response to a page by hand.
        author=speaker(event) if isinstance(event, Action) and not isinstance(event, Resolve) else "",
        marks=tuple(OPERATOR_MARKS.keys() & words_and_muted),
    )
    if change.opened_on and JOIN in words:
        change = structs.replace(change, follower=_describe_new_follower(change, alert, matching))
    if windows is not None and windows.rules and is_long_delayed(event, now):
        change = _note_later_window(change, alert, windows, checked_at=event.timestamp)
    return Routing(change, send_now, triggered, held, snapshots)


def _note_later_window(change: AlarmChange, alert: Alert, windows: Windows, *, checked_at: float) -> AlarmChange:
    """Mark the change of a delayed check if a window covers it now, but nobody had muted it at its own time."""
    firing = [changed for changed in alert.get("changed_alerts", ()) if changed["state"]]
    subjects = subjects_of({**alert, "alerts": firing} if firing else alert)
    # A window that begins before a recovery is final still mutes that problem.
    was_covered = any(windows.matching_any(subjects, at) for at in (checked_at, checked_at + RECOVERY_TIME))
    if was_covered or any(map(check_handled, subjects)) or not windows.matching_any(subjects, change.at):
        return change
    pending_until = max(subject.get("pending_until") or 0.0 for subject in subjects)
    return structs.replace(change, predates_window=True, pending_until=pending_until)


def _describe_new_follower(change: AlarmChange, alert: Alert, matching: Sequence[ActiveRule]) -> NewFollower | None:
    """Return the facts about a new follower, or None if its notices depend on more than these."""
    paging = [rule for rule in matching if rule.act.mode is Mode.PAGING]
    signatures = {rule.id: rule.act.signature for rule in paging}
    has_plain_rules = all(rule.act.pages_any_match and not rule.act.text_fields for rule in paging)
    has_other_rules = change.queued or any(rule_id not in signatures for rule_id in change.triggered)
    is_plain_check = change.checked_at and not (change.is_muted or alert["alerts"] or alert["unstable"])
    if not (paging and has_plain_rules and is_plain_check) or has_other_rules or not alert["cause"]:
        return None
    cause = alert["cause"]
    return NewFollower(
        cause["alarm_id"], cause["name"], title_of(alert), owners_of(alert), alert["updated"], signatures
    )


def _end_of_delay(alert: Alert) -> float:
    until: float = alert.get("pending_until") or 0.0
    return 0.0 if until and is_muted({**alert, "pending_until": None}) else until


def _match_any_alert(alert: Alert, rules: Rules) -> list[ActiveRule]:
    places = set()
    for subject in subjects_of(alert):
        # Rules with a notifier know only the window of the whole alarm.
        is_silenced_alone = subject["maintenance"] is not None and alert["maintenance"] is None
        places |= {rule.place for rule in rules.matching_ever(subject) if rule.rule.to or not is_silenced_alone}
    return [rules.rules[place] for place in sorted(places)]


def _match_changed_alerts(event: Event, alert: Alert, rules: Rules) -> tuple[AlertMatch, ...]:
    def find_rules(subject: Subject) -> list[str]:
        return [rule.id for rule in rules.matching_ever(subject)]

    is_resolved = isinstance(event, Resolve) and event.is_manual
    return tuple(
        match_alert(alert, changed, find_rules) if changed.state else AlertMatch(changed.id, 0, is_resolved=is_resolved)
        for changed in read_alerts({**alert, "alerts": alert["changed_alerts"]})
    )


def _find_newly_matching(alert: Alert, matches: Sequence[AlertMatch], rules: Rules) -> list[ActiveRule]:
    """Return the rules for which the alarm begins with its newest alert, because they match none of the others."""
    newest = max(reversed(matches), key=lambda match: match.since, default=None)
    if newest is None or newest.mute is not None:
        return []
    rule_ids = {*newest.rules, *newest.team_rules}
    candidates = [
        rule
        for rule in rules.rules
        if rule.id in rule_ids and not rule.act.pages_any_match and (OPENED in rule.act.on or rule.act.reports_worse)
    ]
    if not candidates:
        return []
    others = [other for other in read_alerts(alert) if other.id != newest.id and other.maintenance is None]
    subjects = subjects_of({**alert, "alerts": others or alert["alerts"]})
    return [rule for rule in candidates if not any(map(rule.matches, subjects))]


def find_request(event: Event, alert: Alert) -> PageRequest | None:
    """Return whom an operator asks to notify with an event. For an action on a group, only its cause notifies."""
    if not isinstance(event, _REQUESTING_EVENTS) or not alert["steps"] or event.extra.get(WITH_CAUSE):
        return None
    step = alert["steps"][0]
    to = (event.assignee,) if isinstance(event, Assign) else tuple(event.recipients.split())
    scope = event.extra.get(CHANGE_SCOPE)
    return PageRequest(
        kind=event_type(event),
        to=to,
        author=step["author"],
        note=event.output,
        at=step["t"],
        change_scope=tuple(map(str, scope)) if isinstance(scope, list) else None,
    )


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


def _is_action_on_one_alarm(event: Event) -> bool:
    # Automatic actions, such as the end of a snooze, apply to a whole group at once.
    return isinstance(event, Action) and event.author != SYSTEM and not event.extra.get(WITH_CAUSE)
