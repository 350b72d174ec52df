"""Finds the alerts that an action from a message covers: those whose escalation sent that message."""

from collections.abc import Sequence
from functools import partial

from canopsis.api.http.call import Call
from canopsis.api.notifications.decisions import decide_with_relatives
from canopsis.core.alarms.alarm import Alarm, Alert
from canopsis.core.alarms.alerts import firing_alerts
from canopsis.core.notifications.messages.ack_links import AckLink
from canopsis.core.notifications.paging.action_scope import Target, find_targets
from canopsis.core.notifications.paging.decision import Decision
from canopsis.core.notifications.paging.log import LogEntry
from canopsis.core.notifications.rule import BY_HAND
from canopsis.store import alarms
from canopsis.store.paging import delivery_log, histories


def find_link_targets(call: Call, link: AckLink, about: Sequence[Alarm]) -> dict[str, list[Target]]:
    """Return what a link covers for each alarm that its message is about, by that alarm's id. Raises StoreError."""
    pages = _find_pages(call, link, about)
    named = {entity_id for page in pages.values() for entity_id in page.mentions if entity_id != page.entity_id}
    decisions = decide_with_relatives(call, [*pages, *call.ask(alarms.open_alarm_ids, sorted(named))])
    by_history = {member.history.id: decision for decision in decisions for member in decision.group.members}
    targets: dict[str, list[Target]] = {}
    for alarm_id, page in pages.items():
        decision = by_history.get(page.history)
        covered = [] if decision is None else find_targets(page, decision, partial(_read_alerts, call))
        covers_whole_alarm = any(target.alarm_id == alarm_id and target.alert_ids is None for target in covered)
        if decision is not None and covers_whole_alarm:
            covered += _list_unpaged_followers(alarm_id, decision)
        targets[alarm_id] = covered
    return targets


def _read_alerts(call: Call, alarm_id: str) -> list[Alert]:
    return [alert for alarm in call.ask(alarms.by_ids, [alarm_id]) for alert in firing_alerts(alarm)]


def _find_pages(call: Call, link: AckLink, about: Sequence[Alarm]) -> dict[str, LogEntry]:
    """Return the log entry that the link stands for, by the id of the alarm that it is about."""
    tracked = call.ask(histories.read_tracked, [alarm.id for alarm in about])
    entries = call.ask(delivery_log.read_entries, {alarm.history.id for alarm in tracked})
    received: dict[str, list[LogEntry]] = {}
    for entry in entries:
        if entry.receiver == link.destination:
            received.setdefault(entry.history, []).append(entry)

    def rank(entry: LogEntry) -> tuple[bool, bool, bool, float]:
        # The link of an update or a digest, or of a page that has left the log, stands for the newest page.
        return entry.kind == "page", entry.id == link.message_id, entry.result == "delivered", entry.at

    pages = {}
    for alarm in tracked:
        # A message from outside any escalation, such as that of a rule with a notifier, is about the whole alarm.
        without_escalation = LogEntry(
            at=call.now,
            kind="page",
            rule=BY_HAND,
            history=alarm.history.id,
            alarm_id=alarm.id,
            entity_id=alarm.entity_id,
            destination=link.destination,
        )
        pages[alarm.id] = max(received.get(alarm.history.id, ()), key=rank, default=without_escalation)
    return pages


def _list_unpaged_followers(cause_id: str, decision: Decision) -> list[Target]:
    """Return the followers of a cause that no rule pages for. Covering them ends no escalation."""
    paged = {problem.member for problem in decision.problems if problem.timeline.is_failing and problem.rule.rule.to}
    followers = (member for member in decision.group.members if member.phase.cause == cause_id and member.is_open)
    return [
        Target(alarm.id, None, with_cause=True)
        for member in followers
        if member not in paged
        for alarm in member.alarms
    ]
