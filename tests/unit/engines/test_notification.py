"""The notification engine matches alarm changes against notification rules."""

from functools import partial
from typing import Any

import msgspec
import pytest

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.decoding.envelope import Envelope
from canopsis.core.facts import KnownEntity
from canopsis.core.notifications.paging import routing
from canopsis.core.notifications.rule_matching import match_alert
from canopsis.engines.alarm.engine import AlarmEngine, AlarmOptions
from canopsis.engines.notification import NotificationEngine
from canopsis.runtime.contract import Batch
from canopsis.store import alarms, notifications
from canopsis.store.alarms import steps as alarm_steps
from canopsis.store.mongo.operations import Document, Insert
from tests.support.memory_store import MemoryStore
from tests.unit.engines.engines_fakes import NOW, FakeContext, event

SETTINGS = {"url": "http://127.0.0.1/"}


def rule(name: str = "r", *on: str, **fields: Any) -> Document:
    document = {"id": name, "pattern": {"component": "web"}, "on": list(on) or ["opened", "resolve"]}
    return document | {"notifier": "webhook", "settings": SETTINGS} | fields


class Chain:
    """The alarm engine followed by the notification engine."""

    def __init__(self, *telling: Document, **facts: Any):
        self.ctx = FakeContext(rules_of={"notification-rule": list(telling)}, **facts)
        self.alarm = AlarmEngine(AlarmOptions(resolve_delay=0.0), 4)
        self.ours = NotificationEngine()
        self.rules: dict[str, int] = {}

    def told(self, *events: Any, **known: KnownEntity) -> list[tuple[str, list[str]]]:
        """Return the rule and triggers of each notification of a batch."""
        batch = Batch(list(events), envelope=Envelope(known))
        effects = self.alarm.process(batch, self.ctx)
        batch.envelope.add(effects.envelope)
        after = self.ours.process(Batch(effects.forward, envelope=batch.envelope), self.ctx)
        assert after.forward == effects.forward
        self.rules = {name: count.matched for (_, name), count in after.rules.items()}
        self.written = [
            operation.document
            for operation in after.write.get(notifications.COLLECTION, [])
            if isinstance(operation, Insert)
        ]
        return [(notification["rule"], notification["happened"]) for notification in self.written]


def check(state: int, name: str, **fields: Any) -> Any:
    return event(state=state, event_id=name, **fields)


def act(kind: str, name: str, **fields: Any) -> Any:
    return event(event_type=kind, event_id=name, author="ann", **fields)


def resolve(name: str = "end") -> Any:
    return act("resolve", name, timestamp=NOW)


def test_rules_are_not_read_for_a_batch_without_alerts():
    chain = Chain(rule())
    assert chain.told(check(0, "quiet")) == []
    assert ("rules", "notification-rule", "table") not in chain.ctx.reads


def test_alarm_with_the_test_tag_sends_no_notification():
    assert Chain(rule()).told(check(2, "e1", tags=["canopsis:test"])) == []
    assert Chain(rule()).told(check(2, "e1", tags=["other"])) != []


def test_each_rule_notifies_only_for_its_triggers_and_pattern():
    chain = Chain(rule("both", "opened", "stateinc"), rule("ack", "ack"), rule("other", pattern={"component": "db"}))
    assert chain.told(check(2, "e1")) == [("both", ["opened", "stateinc"])]
    assert chain.told(act("ack", "e2"), check(1, "e3"), check(2, "e4", output="x")) == [
        ("ack", ["ack"]),
        ("both", ["stateinc"]),
    ]
    assert chain.rules == {"ack": 1, "both": 1}
    first, second = chain.written
    assert first["order"] < second["order"]


def test_same_event_produces_the_same_notification_id():
    first, second = Chain(rule()), Chain(rule())
    first.told(check(2, "e1"))
    second.told(check(2, "e1"))
    assert [notification["_id"] for notification in first.written] == [
        notification["_id"] for notification in second.written
    ]
    first.told(check(2, "e1"))
    assert [notification["_id"] for notification in first.written] == [
        notification["_id"] for notification in second.written
    ]


def test_an_event_id_that_is_used_again_hours_later_produces_another_notification_id():
    chain, ids = Chain(rule("r", "stateinc")), set()
    for at in (NOW - 7200, NOW):
        chain.told(check(1, "warning", timestamp=at))
        chain.told(check(2, "critical", timestamp=at))
        ids.add(chain.written[0]["_id"])
    assert len(ids) == 2


def test_resolution_is_sent_by_the_rules_that_announced_the_alarm():
    critical = rule("critical", pattern={"state": 2})
    chain = Chain(critical, rule("minor", pattern={"state": 1}), rule("ends", "resolve"), rule("opens", "opened"))
    assert chain.told(check(2, "e1"), check(0, "e2"), resolve()) == [
        ("critical", ["opened"]),
        ("opens", ["opened"]),
        ("critical", ["resolve"]),
        ("ends", ["resolve"]),
    ]
    later = Chain(critical, told={(chain.written[0]["alarm_id"], "critical")})
    later.told(check(1, "e1"))
    assert later.told(check(0, "e2"), resolve()) == [("critical", ["resolve"])]


def test_snoozed_alarm_suppresses_notifications_but_not_its_resolution():
    chain = Chain(rule("r", "opened", "ack", "snooze", "unsnooze", "resolve"))
    chain.told(check(2, "e1"))
    assert chain.told(act("snooze", "e2", duration=60), act("ack", "e3")) == [("r", ["snooze"])]
    assert chain.told(act("unsnooze", "e4"), act("ack", "e5", output="again")) == [("r", ["unsnooze"]), ("r", ["ack"])]
    quiet = Chain(rule())
    quiet.told(check(2, "e1"), act("snooze", "e2", duration=60))
    quiet.ctx.told = {(quiet.written[0]["alarm_id"], "r")}
    assert quiet.told(check(0, "e3"), resolve()) == [("r", ["resolve"])]


def test_rule_patterns_can_match_entity_facts():
    chain = Chain(rule(pattern={"infos.owner": "dba"}))
    assert chain.told(check(2, "e1"), **{"component:web": KnownEntity({"owner": "dba"})}) == [("r", ["opened"])]
    assert msgspec.json.decode(chain.written[0]["alert"])["infos"] == {"owner": "dba"}


@pytest.mark.parametrize(
    "events",
    [
        pytest.param([check(2, "e1"), check(0, "e2")], id="it has recovered since"),
        pytest.param([check(2, "e1", alert_fingerprint="disk"), check(0, "e2")], id="its alert has ended since"),
        pytest.param([check(2, "e1"), act("snooze", "e2", duration=60)], id="it was snoozed since"),
    ],
)
def test_a_duplicate_in_the_batch_of_its_original_changes_no_notification(events):
    rules = rule(), {"id": "page", "pattern": {"state": 2}, "to": ["pager"]}
    once, twice = Chain(*rules), Chain(*rules)
    once.told(*events)
    twice.told(*events, events[0])
    assert once.written
    assert (twice.written, twice.rules) == (once.written, once.rules)


def restart_after_storing_alarm(events: list[Any], *rules: Document) -> Chain:
    """Return the chain after the alarm engine has stored an alarm, and died before it passed on the events.

    This can happen only if the notification engine has a process of its own. Otherwise both share a transaction.
    """
    store = MemoryStore(NOW)
    store.apply(AlarmEngine(AlarmOptions(), 4).process(Batch(events), store).write)
    chain = Chain(*rules, alarms=store.ask(alarms.open_alarms, [events[0].entity_id]))
    chain.ctx.older_steps = partial(alarm_steps.steps_of_events, store)
    return chain


def test_a_rule_for_an_alert_that_joined_still_notifies_after_a_crash():
    events = [check(2, "e1", alert_fingerprint="disk"), check(2, "e2", alert_fingerprint="lag", tags=["dba"])]
    chain = restart_after_storing_alarm(events, rule("dba", pattern={"tags": "dba"}))
    assert [rule_id for rule_id, _ in chain.told(events[-1])] == ["dba"]


@pytest.mark.parametrize(("days", "expected"), [(29, []), (31, [("critical", ["resolve"])])])
def test_an_alarm_that_outlives_its_messages_is_resolved_by_the_rules_that_it_matched(days, expected):
    chain = Chain(rule("critical", pattern={"state": 2}), rule("other", pattern={"component": "db"}))
    opened = chain.alarm.process(Batch([check(2, "e1", timestamp=NOW - days * 86_400)]), chain.ctx)
    [stored] = opened.write[alarms.COLLECTION]
    alarm = msgspec.convert(stored.document, Alarm)
    chain.ctx.alarms[alarm.entity_id] = alarm
    assert chain.told(check(0, "e2"), resolve()) == expected


def test_a_new_alert_is_matched_without_the_other_alerts_of_its_alarm(monkeypatch):
    chain = Chain({"id": "page", "pattern": {"component": "web"}, "to": ["ann@example.org"]})
    matched = []
    monkeypatch.setattr(routing, "match_alert", lambda *given: matched.append(given) or match_alert(*given))

    chain.told(*(event(state=2, alert_fingerprint=f"pod{number}") for number in range(50)))

    assert len(matched) == 50
    assert chain.rules["page"] >= 1
