"""The notification engine: matches alarm changes against notification rules (``core/notifications/paging/routing.py``).

It queues each relevant change for ``notification_sender/dispatcher.py``, in the same transaction as the alarm.
Its periodic task is the safety check, so that every chain that notifies has one, outside the sender's process.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import inf

from canopsis.core.decoding.envelope import Decision
from canopsis.core.event_types.regroup import JOIN
from canopsis.core.events.event import Event
from canopsis.core.maintenance import maintenance_window
from canopsis.core.notifications.happenings import RESOLVED, happened
from canopsis.core.notifications.paging.changes import AlarmChange
from canopsis.core.notifications.paging.holds import Alert
from canopsis.core.notifications.paging.routing import Routing, find_request, is_long_delayed, is_relevant, route_change
from canopsis.core.notifications.recipients import receiver
from canopsis.core.notifications.rule import KIND, Mode, Rules
from canopsis.engines.safety_check import SafetyCheck
from canopsis.runtime.contract import Batch, Context, Effects, Engine
from canopsis.runtime.manifest import ChainPosition, Manifest
from canopsis.store import change_feed, notifications
from canopsis.store.live_rules import POLL_SECONDS, LiveDeclared, LiveRules
from canopsis.store.mongo.operations import Operation
from canopsis.store.notifications import alarm_changes, notices
from canopsis.store.rules import RuleCount

_ENGINE = "notification"


class NotificationEngine(Engine):
    """Runs after the alarm engine, and matches the alarm changes that it reported against the notification rules."""

    partitioned = True

    def __init__(self) -> None:
        self._rules = LiveRules(KIND)
        self._windows = LiveRules(maintenance_window.KIND)
        self._receivers = LiveDeclared([receiver.KIND])
        self._has_open_notices = False
        self._notices_checked_at = -inf
        self._safety_check = SafetyCheck(self.failed_items)

    def beat(self, now: float, ctx: Context) -> Effects:
        """Look for critical alarms that nobody was notified of, if that check is due. Raises StoreError."""
        return self._safety_check.run(now, ctx)

    def process(self, batch: Batch, ctx: Context) -> Effects:
        """Forward every event, and queue relevant alarm changes for the notification sender. Raises StoreError."""
        effects = Effects(forward=list(batch.events))
        if not batch.envelope.alerts:
            return effects
        rules = self._rules.current(ctx)
        # A batch can contain the same event twice. ``pop`` makes sure that only its first copy notifies.
        alerts = dict(batch.envelope.alerts)
        changed = [(event, alerts.pop(event.event_id)) for event in batch.events if event.event_id in alerts]
        if not rules.rules and not self._has_recipients_without_rules(ctx):
            if not any(find_request(event, alert) for event, alert in changed):
                return effects
            self._has_open_notices, self._notices_checked_at = True, ctx.now

        changed = [(event, alert) for event, alert in changed if is_relevant(event, alert, rules)]
        notified_by = _earlier_senders(rules, [alert for _, alert in changed], ctx)
        has_delayed_checks = any(is_long_delayed(event, ctx.now) for event, _ in changed)
        windows = self._windows.current(ctx) if has_delayed_checks else None

        changes = []
        for event, alert in changed:
            senders = notified_by.setdefault(alert["alarm_id"], set())
            routing = route_change(event, alert, rules, notified_by=senders, now=ctx.now, windows=windows)
            senders.update(rule.id for rule in routing.send_now)
            _queue_messages(routing, alert, effects, ctx.now)
            _record_decisions(routing, event, alert, effects, ctx.now)
            changes.append(routing.change)

        if changes:
            effects.write[change_feed.COLLECTION] = _feed_entries(changes, [alert for _, alert in changed], rules, ctx)
        return effects

    def _has_recipients_without_rules(self, ctx: Context) -> bool:
        # An operator can send an alarm to a receiver without any rule, and its updates must follow.
        if self._receivers.current(ctx)[receiver.KIND.name]:
            return True
        # If the last rule was deleted, the people it has notified must still get the resolution.
        if not 0 <= ctx.now - self._notices_checked_at < POLL_SECONDS:
            self._has_open_notices, self._notices_checked_at = ctx.ask(notices.any_open), ctx.now
        return self._has_open_notices


def _feed_entries(changes: list[AlarmChange], alerts: Sequence[Alert], rules: Rules, ctx: Context) -> list[Operation]:
    """Return the inserts that queue the changes. Alarms that opened as followers go into an entry that may wait."""
    followers, others, group_alarm_ids = [], [], set()
    for change, alert in zip(changes, alerts, strict=True):
        if change.opened_on and JOIN in change.words and alert["cause"] and change.request is None:
            followers.append(change)
            group_alarm_ids |= {change.alarm_id, alert["cause"]["alarm_id"]}
        else:
            others.append(change)
    if not followers or any(other.alarm_id in group_alarm_ids and not other.opened_on for other in others):
        return [change_feed.insert_entry(change_feed.NOTICES, changes, ctx.new_id(), ctx.now)]

    rule_ids = {rule_id for follower in followers for rule_id in follower.matching or ()}
    due_in = min((rule.act.after for rule in rules.rules if rule.id in rule_ids), default=0.0)
    last = alarm_changes.insert_followers(
        followers, group_alarm_ids=group_alarm_ids, due_in=due_in, new_id=ctx.new_id(), now=ctx.now
    )
    return [change_feed.insert_entry(change_feed.NOTICES, others, ctx.new_id(), ctx.now), last] if others else [last]


def _earlier_senders(rules: Rules, alerts: Sequence[Alert], ctx: Context) -> dict[str, set[str]]:
    """Map each alarm resolved in this batch to the notification rules that sent a message about it earlier."""
    resolved = {alert["alarm_id"] for alert in alerts if not alert["open"] and RESOLVED in happened(alert)}
    senders: dict[str, set[str]] = {}
    if resolved and any(rule.act.mode is Mode.EVERY_CHANGE for rule in rules.rules):
        for alarm_id, rule_id in ctx.ask(notifications.notified_pairs, resolved):
            senders.setdefault(alarm_id, set()).add(rule_id)
    return senders


def _queue_messages(routing: Routing, alert: Alert, effects: Effects, now: float) -> None:
    for rule in routing.send_now:
        outbox = effects.write.setdefault(notifications.COLLECTION, [])
        queued_at = now + len(outbox) * notifications.ORDER_STEP
        snapshot = routing.snapshots.get(rule.id, alert)
        is_watched = rule.id in routing.change.queued
        outbox.append(
            notifications.build_insert(rule.id, snapshot, rule.act.tells(snapshot), queued_at, watched=is_watched)
        )


def _record_decisions(routing: Routing, event: Event, alert: Alert, effects: Effects, now: float) -> None:
    """Record each notification rule's decision in the event's history, and count the rule matches."""
    for outcome, rules in (("told", routing.send_now), ("met", routing.triggered)):
        for rule in rules:
            effects.envelope.note(event, Decision(_ENGINE, outcome, rule.id, ", ".join(rule.act.tells(alert))))
            effects.rules.setdefault((KIND.name, rule.id), RuleCount()).add(RuleCount(matched=1, at=now))
    for rule, verdict in routing.held:
        decision = Decision(_ENGINE, "held", rule.id, verdict.text, verdict.reason, verdict.detail)
        effects.envelope.note(event, decision)


MANIFEST = Manifest(
    _ENGINE,
    lambda _options, _partitions: NotificationEngine(),
    place=ChainPosition(after=("alarm",), before=("perfdata", "eventstore")),
    beats=True,
)
