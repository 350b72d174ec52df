"""The notification engine: matches alarm changes against rules.

A rule with a notifier gets its message into the outbox at once. For rules with ``to``, the changes become news for the
dispatcher (``notification_sender/dispatcher.py``), which takes them through the stages.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from math import inf
from typing import Any

from canopsis.core.alarms.alarm import TEST
from canopsis.core.alarms.muting import OPENED
from canopsis.core.events.envelope import Decision
from canopsis.core.events.event import Event
from canopsis.core.notifying import stages
from canopsis.core.notifying.notice import Heard, is_alone
from canopsis.core.notifying.stages import Trial, Verdict
from canopsis.core.rules.notification import KIND, RESOLVED, NotificationRule, Telling, happened
from canopsis.core.rules.notifying import receiver
from canopsis.core.rules.rule_set import Ready, RuleSet
from canopsis.runtime.contract import Batch, Context, Effects, Engine
from canopsis.runtime.manifest import Manifest, Place
from canopsis.store import news, notifications
from canopsis.store.live_rules import LiveDeclared, LiveRules
from canopsis.store.rules import RuleCount

Alert = dict[str, Any]
Rules = RuleSet[NotificationRule, Telling]
Matched = Ready[NotificationRule, Telling]


class NotificationEngine(Engine):
    """Stands behind the alarm engine, and reads what that told of the events. Sending is another engine's."""

    def __init__(self) -> None:
        self._rules, self._receivers = LiveRules(KIND), LiveDeclared([receiver.KIND])
        self._direct: tuple[Rules, dict[str, Matched]] = RuleSet(), {}

    def process(self, batch: Batch, ctx: Context) -> Effects:
        """Forward every event; write what is to be told. Raises StoreError."""
        effects = Effects(forward=list(batch.events))
        alerts = batch.envelope.alerts
        if not alerts:
            return effects
        rules = self._rules.current(ctx)
        if rules is not self._direct[0]:
            self._direct = rules, {each.rule.id: each for each in rules.rules if not each.rule.to}
        direct = self._direct[1]
        # Operators can send an alarm to a receiver without any rule.
        is_staged = len(direct) < len(rules.rules) or bool(self._receivers.current(ctx)[receiver.KIND.name])
        if not direct and not is_staged:
            return effects
        changed = [(event, alerts[event.event_id]) for event in batch.events if event.event_id in alerts]
        changed = [(event, alert) for event, alert in changed if TEST not in alert["tags"] and alert["steps"]]
        outbox = _Outbox(rules, direct, _told(direct, [alert for _, alert in changed], ctx), effects, ctx.now)
        heard = [outbox.add(event, alert) for event, alert in changed]
        if heard and is_staged:
            effects.write[news.COLLECTION] = [news.posted(news.NOTICES, heard, ctx.new_id(), ctx.now)]
        return effects


def _told(direct: dict[str, Matched], alerts: Sequence[Alert], ctx: Context) -> dict[str, set[str]]:
    """Return for each alarm that ends now the rules that have told of it."""
    ended = {alert["alarm_id"] for alert in alerts if not alert["open"] and RESOLVED in happened(alert)}
    words = {word for alert in alerts if alert["alarm_id"] in ended for word in happened(alert)}
    found: dict[str, set[str]] = {}
    if ended and any(words & each.act.on for each in direct.values()):
        for alarm_id, rule in ctx.ask(notifications.told, ended):
            found.setdefault(alarm_id, set()).add(rule)
    return found


class _Outbox:
    """What the notifications of one batch are made of. ``told`` has the rules that told of each alarm."""

    def __init__(
        self, rules: Rules, direct: dict[str, Matched], told: dict[str, set[str]], effects: Effects, now: float
    ) -> None:
        self._rules, self._direct, self._told = rules, direct, told
        self._effects = effects
        self._now = now
        self._count = 0

    def add(self, event: Event, alert: Alert) -> Heard:
        """Write the notifications of one alert; return what the dispatcher is to hear of it."""
        words = happened(alert)
        muted = {step["type"] for step in alert["steps"] if step.get("muted")}
        wanted = {*words, *muted, *([OPENED] if alert["kind"] == OPENED else [])}
        met = [each for each in self._rules.matching_ever(alert) if not each.act.on.isdisjoint(wanted)]
        staged = [each for each in met if each.rule.to and not each.act.on.isdisjoint(words)]
        telling = {each.rule.id: each for each in self._telling(alert, set(words), met)}
        for each in telling.values():
            self._write(each, event, alert)
        for each in staged:
            self._matched(each, event, Decision("notification", "met", each.rule.id, ", ".join(each.act.tells(alert))))
        names = tuple(each.rule.id for each in staged)
        for each in met:
            if each.rule.id not in telling and each.rule.id not in names and RESOLVED not in words:
                verdict = stages.held(Trial(each, alert, -inf, self._now)) or Verdict("unstable")
                why = verdict.text, verdict.reason, verdict.detail
                self._effects.envelope.note(event, Decision("notification", "held", each.rule.id, *why))
        return Heard(alert["alarm_id"], event.event_id, words, names, (), alert["state"], self._now, is_alone(event))

    def _write(self, ready: Matched, event: Event, alert: Alert) -> None:
        rule, words = ready.rule.id, ready.act.tells(alert)
        write = notifications.waiting(rule, alert, words, self._now + self._count * notifications.APART)
        self._count += 1
        self._effects.write.setdefault(notifications.COLLECTION, []).append(write)
        self._told.setdefault(alert["alarm_id"], set()).add(rule)
        self._matched(ready, event, Decision("notification", "told", rule, ", ".join(words)))

    def _matched(self, ready: Matched, event: Event, decision: Decision) -> None:
        self._effects.envelope.note(event, decision)
        self._effects.rules.setdefault((KIND.name, ready.rule.id), RuleCount()).add(RuleCount(matched=1, at=self._now))

    def _telling(self, alert: Alert, words: set[str], met: Sequence[Matched]) -> Iterator[Matched]:
        """Yield the rules with a notifier that tell of ``alert``: of a snoozed alarm, only the snooze and its end.

        The end is told by the rules that told of the alarm before, whatever it is like now.
        """
        if RESOLVED in words:
            told = filter(None, map(self._direct.get, self._told.get(alert["alarm_id"], ())))
            ours = (each for each in told if words & each.act.on and each.act.on != {RESOLVED})
            yield from sorted(ours, key=lambda each: each.place)
            if alert.get("maintenance") is not None:
                return
        elif alert["snooze"] is not None and "snooze" not in words:
            return
        for each in met:
            is_for_it = words & each.act.on and (RESOLVED not in words or each.act.on == {RESOLVED})
            if is_for_it and not each.rule.to and each.is_active(self._now):
                yield each


MANIFEST = Manifest(
    "notification",
    lambda _options, _partitions: NotificationEngine(),
    place=Place(after=("alarm",), before=("perfdata", "eventstore")),
)
