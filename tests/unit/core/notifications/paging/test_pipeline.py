"""The state machine and its rounds, in memory: who is notified of an alarm, when, and what the notice records."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import msgspec
import pytest
from msgspec import structs

from canopsis.core.alarms.alarm import (
    SYSTEM,
    Alarm,
    Assignee,
    Cause,
    Followers,
    Maintenance,
    Mark,
    SnoozeMark,
    Step,
    UnstableMark,
)
from canopsis.core.alarms.change import WITH_CAUSE
from canopsis.core.decoding.normalise import normalise
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.notifications.messages.context import FROM_MESSAGE, MessageContext, PageRequest
from canopsis.core.notifications.messages.message import DigestItem, Message
from canopsis.core.notifications.notification_settings import NotificationSettings
from canopsis.core.notifications.paging.changes import AlarmChange
from canopsis.core.notifications.paging.covered_followers import CoverageCheck
from canopsis.core.notifications.paging.holds import explain_silence
from canopsis.core.notifications.paging.notice import (
    MAX_LOG_ENTRIES,
    DeliveryResult,
    Notice,
    Phase,
    index_followers,
    new_notice,
)
from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.core.notifications.paging.rounds import run_round
from canopsis.core.notifications.paging.routing import is_relevant, route_change
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.recipients.receiver import Receiver, mailbox
from canopsis.core.notifications.rule import BY_HAND, DEFAULT_RULE, KIND, NotificationRule
from canopsis.core.notifications.verdicts import Verdict
from canopsis.core.on_call.addresses import Address, address_of
from canopsis.core.on_call.channels import Channel
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.rota import Rota
from canopsis.core.rules.rule import parse
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.core.status import FLAPPING
from canopsis.errors import InputError, InvalidRule
from canopsis.store.old_shapes.notices import convert_notice

MONDAY = datetime(2030, 1, 7, 9, tzinfo=UTC).timestamp()
"""The rota begins, with Ann. Bob takes over a week later."""
MINUTE, HOUR, WEEK = 60, 3600, 604_800

DIRECTORY = Directory(
    receivers={"room", "pager", "boss"},
    contacts={
        "ann": Contact(id="ann", name="Ann", to=["ann@example.org"]),
        "bob": Contact(id="bob", to=["bob@example.org"]),
        "dba": Contact(id="dba", to=["rota:ops", "contact:dba", "room"]),
        "web": Contact(id="web", to=["web@example.org"]),
    },
    rotas={"ops": parse(Rota, {"id": "ops", "members": ["ann", "bob"], "start": "2030-01-07T09:00:00Z"})},
)
ESCALATING = {"to": ["rota:ops", "room"], "escalate": [{"after": "15m", "to": ["rota:ops/2", "room"]}]}
TO_BOSS = {"escalate": [{"after": "15m", "to": ["boss"]}]}
ANN = Mark("ann", "", 0.0)
SOURCE = {"connector": "c", "connector_name": "n", "component": "a"}


def rule(name: str = "r", **fields: Any) -> dict[str, Any]:
    """Return a rule. It sends no reminders unless ``fields`` asks for them."""
    no_reminders = {} if "notifier" in fields else {"repeat": "never"}
    return {"id": name, "pattern": {"state": {"$gte": 2}}, "to": ["pager"]} | no_reminders | fields


class MemoryRecords:
    """Stores notices in their encoded form. A message is delivered unless ``results`` says otherwise."""

    def __init__(self):
        self.alarm_by_id: dict[str, Alarm] = {}
        self.encoded: dict[str, bytes] = {}
        self.destination_of: dict[str, str] = {}
        self.results: dict[str, DeliveryResult] = {}

    def all_notices(self) -> list[Notice]:
        return [msgspec.json.decode(encoded_notice, type=Notice) for encoded_notice in self.encoded.values()]

    def alarms(self, alarm_ids):
        return [alarm for alarm in self.alarm_by_id.values() if alarm.id in alarm_ids]

    def notices(self, alarm_ids):
        return [notice for notice in self.all_notices() if notice.alarm_id in alarm_ids]

    def followers(self, notice_ids):
        return index_followers(
            (notice.group.under, notice.group.problem)
            for notice in self.all_notices()
            if notice.group.under in notice_ids
        )

    def recently_resolved(self, entity_ids, since):
        notices = self.all_notices()
        return {
            notice.alarm_id
            for notice in notices
            if notice.entity_id in entity_ids and (notice.clock.break_at or 0) >= since
        }

    def open_alarm_ids(self, entity_ids):
        return [alarm.id for alarm in self.alarm_by_id.values() if alarm.open and alarm.entity_id in entity_ids]

    def delivery_results(self, notification_ids):
        destinations = {name: self.destination_of.get(name, "") for name in notification_ids}
        return {name: self.results.get(to, DeliveryResult.DELIVERED) for name, to in destinations.items()}


class Desk:
    """Runs rounds over alarms in memory. Each call returns the messages as ``ALARM WORDS > DESTINATIONS``."""

    def __init__(self, *rules: dict[str, Any], now: float = MONDAY, **directory: Any):
        self.use(*rules)
        self.now, self.events = now, 0
        self.directory = replace(DIRECTORY, **directory)
        self.records = MemoryRecords()
        self.alarms = self.records.alarm_by_id
        self.grouped_until: float | None = None
        self.round_options: dict[str, Any] = {}
        self.messages: list[OutgoingMessage] = []
        self._marks = {}

    @property
    def notices(self) -> dict[str, Notice]:
        return {notice.id: notice for notice in self.records.all_notices()}

    @property
    def marks(self) -> dict[str, str]:
        """The reason of each "nobody notified" mark, by alarm."""
        return {name: mark.reason for marks in self._marks.values() for name, mark in marks.items()}

    def use(self, *rules: dict[str, Any]):
        self.rules = build_rule_set(KIND, rules, {})
        assert self.rules.refused == ()

    def open(self, name: str = "a", **fields: Any) -> list[str]:
        names = {"entity_id": name, "source_type": "component", "connector": "c", "connector_name": "n"}
        times = {"created": self.now, "updated": self.now, "last_event": self.now}
        self.alarms[name] = Alarm(id=name, component=name, state=2, status=1, **names, **times)
        return self.happen("opened stateinc", name, **fields)

    def happen(self, words: str, name: str = "a", to=(), alone=False, from_message="", **fields: Any) -> list[str]:
        if "state" in fields:
            fields["updated"] = self.now
        alarm = self.alarms[name] = structs.replace(self.alarms[name], **fields)
        self.events += 1
        event_id = f"e{self.events}"
        steps = [{"type": word, "t": self.now} for word in words.split()]
        alert = snapshot_alert(alarm) | {"event_id": event_id, "steps": steps}
        event = normalise(SOURCE | {"event_id": event_id, "state": alarm.state}, self.now)
        change = route_change(event, alert, self.rules, notified_by=(), now=self.now).change
        opened_on = alarm.entity_id if "opened" in words.split() else ""
        self.change = structs.replace(change, opened_on=opened_on, to=to, alone=alone, from_message=from_message)
        return self.round(self.change)

    def ack(self, name: str = "a", **fields: Any) -> list[str]:
        return self.happen("ack", name, ack=Mark("ann", "", self.now), **fields)

    def end(self, name: str = "a") -> list[str]:
        return self.happen("statedec", name, state=0) + self.happen("resolve", name, open=False)

    def wait(self, seconds: float) -> list[str]:
        self.now += seconds
        return self.round()

    def fail(self, *destinations: str, result=DeliveryResult.FAILED):
        self.records.results = dict.fromkeys(destinations, result)

    def round(self, *changes: AlarmChange, woken=()) -> list[str]:
        """Run a round, and one more for the result of each page."""
        due = [
            notice.alarm_id
            for notice in self.notices.values()
            if notice.wake_at is not None and notice.wake_at <= self.now
        ]
        result = run_round(
            self.records,
            rules={compiled_rule.rule.id: compiled_rule for compiled_rule in self.rules.rules},
            directory=self.directory,
            changes=changes,
            woken=[*due, *woken],
            now=self.now,
            grouped_until=self.grouped_until,
            **self.round_options,
        )
        covered = [record.build_notice(follower) for record in result.covered for follower in record.followers]
        assert not any(notice.id in result.notices for notice in covered), "a follower would be stored twice"
        result.notices |= {notice.id: notice for notice in covered}
        self.records.encoded |= {name: msgspec.json.encode(notice) for name, notice in result.notices.items()}
        self.records.destination_of |= {message.id: message.destination for message in result.messages}
        self._marks |= result.marks
        self.messages += result.messages

        lines: dict[tuple[str, str, str], list[str]] = {}
        for message in result.messages:
            alarm_id = result.notices[message.notice_id].alarm_id
            lines.setdefault((message.notice_id, alarm_id, " ".join(message.happened)), []).append(message.destination)
        paged = {result.notices[message.notice_id].alarm_id for message in result.messages if message.is_page}
        sent = [f"{alarm_id} {words} > {' '.join(to)}" for (_, alarm_id, words), to in lines.items()]
        return sent + (self.round(woken=paged) if paged else [])

    def why(self, name: str = "a/r") -> list[str]:
        return [entry.verdict.reason for entry in self.notices[name].log]


def following(name: str = "sw", since: float = 0.0) -> dict[str, Any]:
    return {"cause": Cause(name, name, "parent", name, name, since)}


def test_escalation_pages_the_second_on_call_and_resolution_notifies_everyone():
    desk = Desk(rule(**ESCALATING))
    assert desk.open() == desk.wait(4) == []
    assert desk.wait(1) == ["a opened > room ann@example.org"]
    assert desk.messages[0].people == ("Ann",)
    assert desk.wait(15 * MINUTE - 1) == []
    assert desk.wait(1) == ["a escalation > room bob@example.org"]
    assert desk.notices["a/r"].wake_at == MONDAY + WEEK
    assert desk.end() == ["a resolve > room ann@example.org bob@example.org"]
    assert desk.round(desk.change) == []
    assert desk.why() == ["young", "told", "told", "ok", "told"]


def test_reminders_go_on_until_somebody_acknowledges_and_again_once_that_is_removed():
    desk = Desk(rule(after=0, repeat="10m"))
    assert desk.open() == ["a opened > pager"]
    assert desk.wait(10 * MINUTE) == desk.wait(10 * MINUTE) == ["a reminder > pager"]
    assert desk.happen("ack", ack=ANN) == desk.wait(HOUR) == []
    assert desk.why()[-1] == "acknowledged"
    assert desk.happen("ackremove", ack=None) == ["a reminder > pager"]


def test_comments_and_state_changes_do_not_delay_reminders_or_escalation():
    desk = Desk(rule(after=0, on=["opened", "stateinc", "comment"], repeat="10m", **ESCALATING))
    desk.open()
    desk.wait(9 * MINUTE)
    assert len(desk.happen("comment") + desk.happen("stateinc", state=3)) == 2
    assert [message.split()[1] for message in desk.wait(MINUTE) + desk.wait(5 * MINUTE)] == ["reminder", "escalation"]


def test_after_a_handover_the_next_on_call_gets_the_first_message_and_not_a_reminder_too():
    desk = Desk(rule(after=0, repeat="1h", to=["rota:ops", "room"]), now=MONDAY + WEEK - MINUTE)
    desk.open()
    assert desk.wait(HOUR) == ["a opened > bob@example.org", "a reminder > room"]


@pytest.mark.parametrize(
    ("field", "mark", "reason"),
    [
        ("maintenance", Maintenance("w", "maintenance", "", "ann", None), "maintenance"),
        ("ack", ANN, "acknowledged"),
        ("cancel", ANN, "cancelled"),
        ("snooze", SnoozeMark("ann", "", 0.0, 1.0), "snoozed"),
        ("pending_until", MONDAY + HOUR, "pending"),
    ],
)
def test_muted_alarm_is_paged_when_the_mute_ends(field, mark, reason):
    desk = Desk(rule())
    assert desk.open(**{field: mark}) == desk.wait(MINUTE) == []
    assert desk.why() == [reason]
    assert desk.happen("", **{field: None}) == ["a opened > pager"]


def test_an_alarm_resolved_before_notification_processing_sends_nothing():
    desk = Desk(rule())
    desk.open()
    desk.records.encoded.clear()
    desk.alarms["a"] = structs.replace(desk.alarms["a"], state=0, open=False)
    assert desk.round(desk.change) == []
    assert desk.why() == ["ok"]


def test_off_hours_alarm_is_paged_when_the_rules_hours_begin():
    hours = {"start": "2030-01-07T11:00", "stop": "2030-01-07T18:00", "rrule": "FREQ=DAILY", "timezone": "Europe/Paris"}
    desk = Desk(rule(**hours))
    assert desk.open() + desk.wait(5) + desk.wait(HOUR - 6) == []
    assert desk.wait(1) == ["a opened > pager"]
    assert desk.why() == ["young", "off_hours", "told"]


def test_a_gap_in_the_rota_escalates_at_once():
    desk = Desk(rule(after=0, to=["rota:ops"], escalate=[{"after": "15m", "to": ["pager"]}]), now=MONDAY - HOUR)
    assert desk.open() == ["a escalation > pager"]
    assert desk.notices["a/r"].log[0].verdict.text == "nobody is on call for rota:ops"


def test_a_rule_can_notify_the_team_and_the_assignee_of_an_alarm():
    desk = Desk(rule(after=0, to=["alarm:team", "alarm:assignee"]))
    assert desk.open(team="dba", owner="bob") == ["a opened > room ann@example.org"]
    assert desk.happen("assign", assignee=Assignee("ann", "", 0.0, "bob")) == ["a opened > bob@example.org"]


def test_updates_go_once_and_only_to_notified_recipients():
    desk = Desk(rule(on=["opened", "stateinc", "comment", "snooze"]))
    assert desk.open() + desk.happen("comment") + desk.wait(5) == ["a opened > pager"]
    assert desk.happen("comment") == ["a comment > pager"]
    assert desk.round(desk.change) == []
    assert desk.happen("snooze", snooze=SnoozeMark("ann", "", 0.0, 1.0)) == ["a snooze > pager"]
    assert desk.happen("stateinc", state=3) + desk.end() == []


def test_a_rule_triggered_by_acks_notifies_immediately_and_once_per_group():
    desk = Desk(rule(on=["ack"]), rule("later", on=["ack"], start="2031-01-01T00:00:00Z"))
    assert desk.open("sw") + desk.open(**following()) == []
    assert desk.happen("ack", "sw", ack=ANN) + desk.happen("ack", ack=ANN) == ["sw ack > pager"]
    assert (desk.why(), desk.why("sw/later")) == (["folded"], ["off_hours"])
    assert desk.happen("ack", "sw", state=1) == []


def test_individually_assigned_grouped_alarm_notifies_its_assignee():
    desk = Desk(rule(on=["assign"], to=["alarm:assignee"]))
    assert desk.open("sw") + desk.open(**following()) == []
    assert desk.happen("assign", alone=True, assignee=Assignee("ann", "", 0.0, "bob")) == ["a assign > bob@example.org"]


def test_a_change_stored_by_an_earlier_release_is_not_read_as_an_individual_action():
    assert not msgspec.json.decode(b'["a", "e1", ["ack"], ["r"], [], 2, 5.0]', type=AlarmChange).alone


def test_resolve_only_rule_sends_one_message():
    desk = Desk(rule(on=["resolve"], pattern={"connector": "c"}))
    assert desk.open() + desk.end() == ["a resolve > pager"]


def test_two_rules_with_the_same_receiver_send_one_message():
    desk = Desk(rule(), rule("slow", after="30s", to=["pager", "room"]), rule("late", after="1h"))
    assert desk.open() + desk.wait(5) == ["a opened > pager"]
    assert desk.wait(25) == ["a opened > room"]
    assert desk.why("a/slow") == ["young", "twice", "told"]
    assert desk.wait(HOUR) == ["a opened > pager"]
    assert desk.end() == ["a resolve > pager", "a resolve > room"]


def test_recipients_of_a_deleted_rule_still_get_the_resolution():
    desk = Desk(rule(after=0, **ESCALATING))
    desk.open()
    desk.use()
    assert desk.wait(HOUR) == []
    assert desk.why()[-1] == "no_rule"
    assert desk.end() == ["a resolve > room ann@example.org"]


def test_reminders_about_a_root_cause_continue_until_its_grouped_alarms_are_acknowledged():
    desk = Desk(rule(pattern={"component": "a"}, after=0, repeat="10m"))
    assert desk.open("sw") == []
    assert desk.open(**following()) == ["sw opened > pager"]
    assert desk.wait(10 * MINUTE) == ["sw reminder > pager"]
    assert desk.happen("ack", ack=ANN) + desk.wait(HOUR) == []
    assert desk.end() + desk.end("sw") == ["sw resolve > pager"]


def test_alarm_grouped_after_paging_stops_reminders_but_sends_its_resolution():
    desk = Desk(rule(after=0, repeat="10m"))
    assert desk.open() + desk.open("sw") + desk.happen("join", **following()) == [
        "a opened > pager",
        "sw opened > pager",
    ]
    assert desk.wait(10 * MINUTE) == ["sw reminder > pager"]
    assert desk.end() == ["a resolve > pager"]


def test_alarms_under_a_recovered_root_cause_are_paged_once_they_leave_its_group():
    desk = Desk(rule())
    assert desk.open("sw") + desk.open(**following()) + desk.happen("statedec", "sw", state=0) + desk.wait(59) == []
    assert desk.happen("leave", cause=None) == ["a opened > pager"]


def test_first_message_waits_a_bounded_time_for_grouping():
    desk = Desk(rule())
    desk.grouped_until = desk.now
    assert desk.open() + desk.wait(5) + desk.wait(29) == []
    assert desk.wait(1) == ["a opened > pager"]
    assert desk.why() == ["young", "told"]


def test_first_message_waits_two_minutes_for_a_known_cause_to_be_stored():
    desk = Desk(rule(after=0))
    desk.grouped_until, desk.round_options = desk.now, {"joining": ["a"]}
    assert desk.open() + desk.wait(2 * MINUTE - 1) == []
    assert desk.wait(1) == ["a opened > pager"]


def test_an_operator_sends_an_alarm_once_to_each_receiver():
    desk = Desk()
    desk.open(ack=ANN)
    assert desk.happen("", to=("pager",)) + desk.happen("", to=("pager",)) == ["a opened > pager"]
    assert desk.end() == ["a statedec > pager", "a resolve > pager"]
    assert list(desk.notices) == [f"a/{BY_HAND}"]


def test_an_alarm_can_be_sent_to_the_receiver_that_was_notified_of_its_assignment():
    desk = Desk(contacts={"bob": Contact(id="bob", to=["room"])})
    desk.open()
    request = PageRequest(kind="assign", to=("bob",), author="ann", note="", at=desk.now)
    assert desk.round(AlarmChange("a", "assigned", request=request, at=desk.now)) == ["a assign > room"]
    assert desk.happen("", to=("room",)) + desk.happen("", to=("room",)) == ["a opened > room"]


def test_deleting_an_alarm_cancels_its_pending_page():
    desk = Desk(rule())
    desk.open()
    desk.alarms.clear()
    assert desk.wait(5) == []
    assert desk.notices["a/r"].phase is Phase.CLOSED


def test_a_long_log_keeps_its_beginning_and_its_end():
    notice = new_notice("r", "a")
    for number in range(100):
        notice.record(number, Verdict("told"), happened=("reminder",))
    assert [entry.t for entry in notice.log] == [*range(10), *range(110 - MAX_LOG_ENTRIES, 100)]


def test_a_rule_with_its_own_notifier_ignores_acks_and_the_paging_delay():
    desk = Desk(rule(to=[], notifier="webhook"))
    desk.rules, (direct,) = build_rule_set(KIND, [], {}), desk.rules.rules
    desk.open(ack=ANN)
    assert explain_silence(direct, snapshot_alert(desk.alarms["a"]), desk.now) is None


def test_digest_lists_its_messages_and_is_not_a_resolution_or_a_test():
    lines = (DigestItem("n1", "a", "a is down", ("opened",)), DigestItem("n2", "b", "b is over", ("resolve",)))
    digest = Message("d", "", ("resolve", "test"), "2 messages", None, {}, folded=lines)
    assert (digest.details, digest.is_end, digest.is_test) == (["- a is down", "- b is over"], False, False)
    assert Message("n", "", ("test",), "a test", None, {}).is_test


def test_mail_address_becomes_a_mail_receiver():
    receiver = mailbox("ann@example.org")
    assert (receiver.notifier, receiver.settings) == ("mail", {"to": ["ann@example.org"]})


def test_a_contact_with_a_bad_address_is_refused():
    with pytest.raises(InputError, match=r"to\[1\]"):
        Contact(id="ann", to=["room", "the room"]).check()


def test_a_rule_does_not_trigger_if_only_part_of_its_pattern_matches():
    desk = Desk(rule(after=0, pattern={"component": "a", "state": {"$gte": 3}}))
    assert desk.open() == []
    assert desk.change.triggered == ()


def test_recipient_addresses_are_parsed_by_kind():
    assert address_of("rota:ops/2") == Address("rota", "ops", 2)
    assert [address_of(address).kind for address in ("room", "a@b.org", "contact:a", "alarm:owner")] == [
        *("receiver", "mail", "contact", "alarm")
    ]


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"to": []}, "to"),
        ({"to": ["pager", "rota:ops/0"]}, "to[1]"),
        ({"to": ["alarm:site"]}, "to[0]"),
        ({"notifier": "mail"}, "notifier"),
        ({"to": [], "notifier": "mail", "repeat": "5m"}, "repeat"),
        ({"repeat": 5}, "repeat"),
        ({"after": "a while"}, "after"),
        ({"escalate": [{"after": 0, "to": ["room"]}]}, "escalate[0].after"),
        ({"escalate": [{"after": 60, "to": ["the room"]}]}, "escalate[0].to[0]"),
    ],
)
def test_invalid_notification_rule_is_rejected(fields, field):
    with pytest.raises(InvalidRule) as refused:
        KIND.demand_good(parse(NotificationRule, rule(**fields)))
    assert refused.value.field == field


def test_short_recovery_pauses_the_notification_delay():
    desk = Desk(rule(after="2m", on=["opened", "resolve"]))
    desk.open()
    assert desk.wait(100) + desk.happen("statedec", state=0) + desk.wait(50) + desk.happen("stateinc", state=2) == []
    assert desk.wait(19) == []
    assert desk.wait(1) == ["a opened > pager"]


def test_long_recovery_restarts_the_notification_delay():
    desk = Desk(rule(after="2m"))
    desk.open()
    assert desk.wait(100) + desk.happen("statedec", state=1) + desk.wait(HOUR) + desk.happen("stateinc", state=2) == []
    assert desk.wait(119) + desk.end() == []
    assert desk.why() == ["young", "unmatched", "young", "ok"]


def test_a_problem_that_returns_after_a_long_break_is_paged_again_from_the_first_step():
    desk = Desk(rule(after=0, on=["opened"], **TO_BOSS))
    assert desk.open() + desk.wait(15 * MINUTE) == ["a opened > pager", "a escalation > boss"]
    assert desk.happen("statedec", state=1) + desk.wait(HOUR) == []
    assert desk.happen("stateinc", state=2) == ["a opened > pager"]
    assert desk.messages[-1].context.occasion == "resumed"


def test_the_end_of_a_snooze_pages_the_first_step_and_restarts_the_clock():
    desk = Desk(rule(after=0, **TO_BOSS))
    desk.open()
    assert desk.happen("snooze", snooze=SnoozeMark("ann", "", desk.now, desk.now + HOUR)) + desk.wait(HOUR) == []
    assert desk.happen("unsnooze", snooze=None) == ["a reminder > pager"]
    assert (desk.wait(15 * MINUTE - 1), desk.wait(1)) == ([], ["a escalation > boss"])


def test_a_rule_for_new_alarms_pages_a_warning_that_later_turns_critical():
    desk = Desk(rule(after=0, on=["opened"]))
    assert desk.open(state=1) + desk.happen("stateinc", state=2) == ["a opened > pager"]


def test_an_alarm_that_gets_a_team_is_paged_without_a_change_of_state():
    desk = Desk(rule(after=0, pattern={"team": "web"}))
    assert desk.open() + desk.happen("", team="web") == ["a opened > pager"]


def test_worse_state_notifies_every_escalation_step_reached_so_far():
    desk = Desk(rule(after=0, pattern={"state": {"$gt": 0}}, **TO_BOSS))
    desk.open(state=3)
    desk.wait(15 * MINUTE)
    assert desk.happen("statedec", state=2) == ["a statedec > pager boss"]
    assert (desk.messages[-1].context.occasion, desk.messages[-1].context.previous_state) == ("worse", 3)


def test_an_assignment_does_not_put_off_the_escalation():
    desk = Desk(rule(after=0, to=["pager", "alarm:assignee"], **TO_BOSS))
    desk.open()
    desk.wait(10 * MINUTE)
    assert desk.happen("assign", assignee=Assignee("ann", "", 0.0, "bob")) == ["a opened > bob@example.org"]
    assert desk.wait(5 * MINUTE) == ["a escalation > boss"]


def test_alarm_without_recipients_is_marked_unnotified_until_a_shift_begins():
    desk = Desk(rule(after=0, to=["rota:ops", "gone", "contact:gone", "rota:gone", "alarm:team"]), now=MONDAY - 90)
    assert desk.open() == desk.wait(89) == []
    assert (desk.why(), desk.marks) == (["gap", *["unknown"] * 4], {"a": "gap"})
    assert (desk.wait(1), desk.marks) == (["a opened > ann@example.org"], {})


def test_a_page_says_who_did_not_respond_and_who_is_next():
    steps = [{"after": "15m", "to": ["rota:ops/2"]}, {"after": "30m", "to": ["boss"]}]
    desk = Desk(rule(after=0, to=["rota:ops", "room"], escalate=steps))
    desk.fail("room")
    desk.open()
    desk.wait(15 * MINUTE)
    assert desk.messages[-1].context == MessageContext(
        occasion="escalation",
        contact="bob",
        previous_state=2,
        unanswered=("Ann",),
        unreachable=("room",),
        next_at=MONDAY + 45 * MINUTE,
        next_to=("boss",),
    )


def test_consecutive_slow_deliveries_do_not_postpone_the_unnotified_mark():
    desk = Desk(rule(after=0, **TO_BOSS))
    desk.fail("pager", "boss", result=DeliveryResult.PENDING)
    assert (desk.open() + desk.wait(179), desk.marks) == (["a opened > pager"], {})
    assert (desk.wait(1), desk.marks) == (["a escalation > boss"], {"a": "delayed"})
    desk.fail()
    assert (desk.round(woken=["a"]), desk.marks) == ([], {})


def test_a_failed_destination_is_tried_again_while_nobody_is_reached():
    desk = Desk(rule(after=0), rotas={})
    desk.fail("pager")
    assert (desk.open() + desk.wait(15 * MINUTE - 1), desk.marks) == (["a opened > pager"], {"a": "failed"})
    desk.now += 1
    assert (desk.round(), desk.marks) == (["a opened > pager"], {"a": "failed"})


def test_a_rule_that_reaches_nobody_needs_no_fallback_while_another_reaches_somebody():
    desk = Desk(rule(after=0, to=["alarm:team"]), rule("all", after=0), pagers={"pager"}, fallback=["boss"])
    assert (desk.open(), desk.marks) == (["a opened > pager"], {})


@pytest.mark.parametrize("team", ["", "undeclared"])
def test_a_chat_room_does_not_stand_in_for_a_team_that_does_not_exist(team):
    desk = Desk(rule(after=0, to=["alarm:team", "pager"]), pagers={"boss"}, fallback=["boss"])
    assert desk.open(team=team) == ["a opened > pager boss"]


def test_webhook_feed_does_not_count_as_notifying_a_person():
    desk = Desk(rule(after=0, to=["alarm:team"]), rule("feed", to=[], notifier="webhook"), rotas={})
    assert (desk.open(), desk.marks) == ([], {"a": "unknown"})


def test_the_fallback_is_paged_once_and_then_reminded():
    rules = rule(after=0, to=["alarm:team"], repeat="1h"), rule("too", after=0, to=["gone"])
    desk = Desk(*rules, pagers={"boss"}, fallback=["boss"])
    assert (desk.open(), desk.marks) == (["a opened > boss"], {})
    assert (desk.messages[0].context.occasion, desk.messages[0].context.unreachable) == ("fallback", ("alarm:team",))
    assert desk.wait(HOUR) + desk.end() == ["a reminder > boss", "a resolve > boss"]


@pytest.mark.parametrize(("team", "wakes_in"), [("web", 60), ("bob", 4)])
def test_an_old_follower_polls_the_backlog_only_if_its_team_has_not_been_paged(team, wakes_in):
    desk = Desk(rule(after=0, to=["alarm:team"]))
    desk.round_options["has_backlog"] = lambda: True
    assert desk.open("sw", team="web") == ["sw opened > web@example.org"]

    desk.alarms["a"] = structs.replace(desk.alarms["sw"], id="a", entity_id="a", team=team, **following())
    opening = structs.replace(desk.change, alarm_id="a", opened_on="a", checked_at=desk.now - 2 * MINUTE)
    assert desk.round(opening) == []
    assert (desk.why(), desk.notices["a/r"].wake_at) == (["young"], desk.now + wakes_in)


def test_each_team_with_alarms_under_one_root_cause_escalates_independently():
    pattern = {"team": {"$in": ["web", "bob"]}, "state": 2}
    desk = Desk(rule(after=0, pattern=pattern, to=["alarm:team"], **TO_BOSS), rotas={})
    desk.fail("bob@example.org", "boss")
    desk.open("sw")
    assert desk.open("a", team="web", **following()) == ["sw opened > web@example.org"]
    assert desk.open("b", team="bob", **following()) == ["sw opened > bob@example.org", "sw escalation > boss"]
    assert desk.marks == {"b": "failed"}


def test_people_who_were_not_notified_get_one_message_about_an_acknowledged_cause():
    desk = Desk(rule(pattern={"component": "a"}, after="1m", **TO_BOSS))
    assert desk.open("sw") + desk.open(**following()) + desk.wait(30) + desk.ack("sw") == []
    assert desk.ack(with_cause=["ack"]) + desk.wait(30) == ["sw opened > pager"]
    assert desk.wait(HOUR) == []


def test_ack_before_the_first_page_suppresses_the_page_for_the_cause():
    desk = Desk(rule(after="1m"))
    assert desk.open("sw") + desk.open(**following()) + desk.wait(30) + desk.ack("sw") + desk.wait(HOUR) == []


def test_a_cause_that_stays_open_while_ok_hides_its_grouped_alarms_for_five_minutes_at_most():
    desk = Desk(rule())
    assert desk.open("sw") + desk.open(**following()) + desk.happen("statedec", "sw", state=0) + desk.wait(304) == []
    assert desk.wait(1) == ["sw opened > pager"]


def test_a_flapping_root_cause_is_paged_again_when_its_group_doubles():
    def group(size: int) -> Followers:
        return Followers(size, size, size, 2, "parent", "sw")

    desk = Desk(rule(after=0))
    assert desk.open(unstable=UnstableMark(FLAPPING, "f", MONDAY + HOUR), followers=group(5)) == [
        "a opened flapping > pager"
    ]
    assert desk.wait(MINUTE) + desk.happen("", followers=group(9)) == []
    assert desk.happen("", followers=group(10)) == ["a reminder > pager"]
    assert desk.messages[-1].context.occasion == "group_grew"


def test_ack_from_a_message_link_notifies_the_other_recipients():
    desk = Desk(rule(after=0, **ESCALATING))
    desk.open()
    desk.wait(15 * MINUTE)
    assert desk.ack(alone=True, from_message="ann@example.org") == ["a ack > room bob@example.org"]


def test_a_receiver_that_repeats_pages_is_sent_the_ack_and_the_resolution():
    desk = Desk(rule(after=0, on=["opened"], to=["pager", "room"]), repeating={"pager"})
    desk.open()
    assert desk.ack() + desk.end() == ["a ack > pager", "a resolve > pager"]


def test_pager_of_someone_now_off_call_still_gets_the_resolution():
    contacts = DIRECTORY.contacts | {"ann": Contact(id="ann", to=["ann@example.org", "pager"])}
    desk = Desk(rule(after=0, to=["rota:ops"]), now=MONDAY + WEEK - MINUTE, contacts=contacts, tracking={"pager"})
    assert desk.open() + desk.ack() + desk.wait(HOUR) == ["a opened > ann@example.org pager", "a ack > bob@example.org"]
    assert desk.end() == ["a resolve > pager bob@example.org"]


def test_routing_records_individual_actions_and_their_originating_message():
    desk = Desk()
    desk.open()
    ack = SOURCE | {"event_id": "e", "event_type": "ack"}
    others = [{"author": "ann", FROM_MESSAGE: "room"}, {WITH_CAUSE: True}, {"event_type": "check", "state": 0}]
    events = [normalise(ack | other, MONDAY) for other in others]
    events.append(structs.replace(events[0], author=SYSTEM, extra={}))
    alert = snapshot_alert(desk.alarms["a"])
    changes = [route_change(event, alert, desk.rules, notified_by=(), now=MONDAY).change for event in events]
    assert [(change.alone, change.from_message) for change in changes] == [(True, "room"), *[(False, "")] * 3]


@pytest.mark.parametrize(("pattern", "relevant"), [({"state": 2}, False), ({"output": "full"}, True)])
def test_an_output_change_is_processed_only_if_a_rule_matches_on_output(pattern, relevant):
    desk = Desk(rule(pattern=pattern))
    desk.open()
    check = normalise(SOURCE | {"state": 2}, MONDAY)
    assert is_relevant(check, snapshot_alert(desk.alarms["a"]), desk.rules) is relevant


def test_a_message_includes_the_alarm_history_entry_that_triggered_it():
    desk = Desk()
    desk.open()
    alarm = structs.replace(desk.alarms["a"], steps=[Step("comment", 1.0, "ann", "looking", 2, "e7")])
    outgoing = OutgoingMessage(id="n", notice_id="a/r", destination="room", happened=("comment",), event_id="e7")
    assert outgoing.alert(alarm, desk.now)["steps"][0]["message"] == "looking"
    assert DEFAULT_RULE.message("n", replace(outgoing, happened=("resolve",)).alert(alarm, desk.now)).is_end


def test_the_fallback_does_not_depend_on_the_templates_of_the_rule():
    desk = Desk(rule(after=0, body="{{ nothing }}"), fallback=["boss"])
    desk.fail("pager")
    desk.open()
    message = desk.rules.rules[0].act.message("n", desk.messages[-1].alert(desk.alarms["a"], desk.now))
    assert (message.context.occasion, message.body) == ("fallback", None)


def test_worse_state_during_a_pending_delivery_does_not_delay_escalation():
    desk = Desk(rule(after=0, **TO_BOSS))
    desk.fail("pager", result=DeliveryResult.PENDING)
    assert desk.open(state=3) + desk.wait(170) + desk.happen("", state=2) == ["a opened > pager", "a stateinc > pager"]
    assert desk.wait(10) == ["a escalation > boss"]


def with_late_follower() -> Desk:
    """Return a desk with an acknowledged switch, and a follower that has joined and been paged since."""
    desk = Desk(rule(after=0, **TO_BOSS))
    desk.open("sw")
    desk.open("early", **following())
    desk.ack("sw")
    desk.wait(MINUTE)
    assert desk.open(**following(since=desk.now)) == ["sw reminder > pager"]
    assert (desk.messages[-1].context.occasion, desk.messages[-1].context.new_followers) == ("new_followers", 1)
    return desk


def test_a_brief_recovery_of_an_alarm_that_joined_its_group_late_does_not_restart_escalation():
    desk = with_late_follower()
    assert desk.wait(13 * MINUTE) + desk.happen("statedec", state=0) + desk.wait(MINUTE) == []
    assert desk.happen("stateinc", state=2) == []
    assert desk.wait(MINUTE) == ["sw escalation > boss"]


def test_an_alarm_that_joined_its_group_late_is_paged_again_when_its_ack_is_removed():
    desk = with_late_follower()
    assert desk.ack() + desk.happen("ackremove", ack=None) == ["sw reminder > pager"]


def test_removing_a_root_cause_ack_pages_even_right_after_a_new_alarm_joined_the_group():
    assert with_late_follower().happen("ackremove", "sw", ack=None) == ["sw reminder > pager"]


def test_an_alarm_joining_an_acknowledged_group_shares_the_pending_page_and_then_escalates():
    desk = Desk(rule(after="1m", pattern={"component": {"$ne": "sw"}}, **TO_BOSS))
    desk.fail("pager", result=DeliveryResult.PENDING)
    assert desk.open("sw") + desk.open("early", **following()) + desk.ack("sw") + desk.wait(30) == []
    assert desk.open(**following(since=desk.now)) + desk.wait(30) == ["sw opened > pager"]
    assert desk.wait(30) == [], "the waiting page already counts this follower"
    desk.fail()
    assert desk.wait(15 * MINUTE) == ["sw escalation > boss"]


def test_the_next_person_of_a_fallback_rota_is_paged_at_the_handover():
    desk = Desk(rule(after=0, to=["gone"]), now=MONDAY + WEEK - HOUR, fallback=["rota:ops"])
    assert desk.open() + desk.wait(HOUR) == ["a opened > ann@example.org", "a opened > bob@example.org"]


def test_a_destination_of_two_steps_that_come_due_together_gets_one_page():
    steps = [{"after": "15m", "to": ["contact:bob", "rota:ops"]}]
    desk = Desk(rule(after=0, to=["rota:ops"], escalate=steps), now=MONDAY + WEEK - 15 * MINUTE)
    desk.open()
    assert desk.wait(15 * MINUTE) == ["a opened > bob@example.org"]


def test_a_rota_gap_that_affects_two_escalation_steps_is_logged_once():
    desk = Desk(rule(after=0, to=["rota:ops/3"], escalate=[{"after": "1m", "to": ["rota:ops/3"]}]))
    assert (desk.open(), desk.why()) == (["a opened > ann@example.org"], ["gap", "told"])


def test_somebody_on_call_at_two_steps_gets_no_updates_after_the_shift():
    steps = [{"after": "1m", "to": ["rota:ops"]}]
    desk = Desk(rule(after=0, to=["rota:ops"], escalate=steps), now=MONDAY + WEEK - HOUR)
    assert desk.open() + desk.wait(MINUTE) == ["a opened > ann@example.org", "a escalation > ann@example.org"]
    assert desk.ack() + desk.wait(HOUR) + desk.end() == ["a ack > bob@example.org", "a resolve > bob@example.org"]


def test_a_flapping_alarm_that_stays_down_is_paged_once_more():
    desk = Desk(rule(after=0))
    desk.open(unstable=UnstableMark(FLAPPING, "f", MONDAY + HOUR), followers=Followers(1, 1, 1, 2, "parent", "a"))
    assert desk.happen("", followers=Followers(9, 9, 9, 2, "parent", "a")) + desk.wait(MINUTE) == ["a reminder > pager"]
    assert (desk.wait(4 * MINUTE), desk.wait(30 * MINUTE)) == (["a reminder > pager"], [])
    assert [message.context.occasion for message in desk.messages] == ["problem", "group_grew", "stayed_down"]


def test_alarm_stays_marked_unnotified_if_the_fallback_also_fails():
    desk = Desk(rule(after=0), fallback=["boss"])
    desk.fail("pager", "boss")
    assert (desk.open(), desk.marks) == (["a opened > pager", "a opened > boss"], {"a": "failed"})


def test_a_rule_triggered_only_by_state_changes_does_not_page_when_the_alarm_opens():
    desk = Desk(rule(after=0, on=["statedec"]))
    assert desk.open(state=3) + desk.happen("statedec", state=2) == ["a opened > pager"]


def test_edited_rule_applies_to_open_alarms_with_a_fresh_delay():
    desk = Desk()
    desk.open()
    desk.use(rule(after="1m"))
    desk.wait(HOUR)
    assert desk.round(AlarmChange("a", "", at=desk.now, matching=("r",))) + desk.wait(59) == []
    assert desk.wait(1) == ["a opened > pager"]


def test_redelivered_change_does_not_reset_the_delay():
    desk = Desk(rule(after="1m"))
    desk.open()
    opening = desk.change
    desk.wait(10)
    desk.happen("statedec", state=0)
    desk.wait(50)
    assert desk.round(opening) + desk.happen("stateinc", state=2) + desk.wait(49) == []
    assert desk.wait(1) == ["a opened > pager"]


def test_undelivered_webhook_message_marks_the_alarm_as_delayed():
    desk = Desk(rule("feed", to=[], notifier="webhook"), rotas={})
    desk.fail("", result=DeliveryResult.PENDING)
    assert (desk.open() + desk.round(desk.change), desk.marks) == ([], {})
    assert (desk.wait(180), desk.marks) == ([], {"a": "delayed"})


@pytest.mark.parametrize(("pagers", "marks"), [({"boss"}, {}), (set(), {"a": "failed"})], ids=["pager", "chat room"])
def test_only_a_person_or_pager_in_the_fallback_replaces_a_rules_own_mail(pagers, marks):
    desk = Desk(rule("mail", to=[], notifier="mail"), fallback=["boss"], pagers=pagers)
    desk.fail("")
    assert (desk.open(), desk.marks) == (["a opened > boss"], marks)


def test_a_failed_webhook_for_a_grouped_alarm_needs_no_fallback_if_its_cause_was_paged():
    desk = Desk(rule("feed", to=[], notifier="webhook"), rule(after=0), fallback=["boss"])
    desk.fail("")
    assert (desk.open("sw") + desk.open(**following()), desk.marks) == (["sw opened > pager"], {})


def test_a_root_cause_that_matches_after_its_grouped_alarms_waits_for_its_own_delay():
    desk = Desk(rule(after="1m", to=["alarm:team"]))
    desk.open("sw", state=1, team="bob")
    assert desk.open(team="web", **following()) + desk.wait(MINUTE) == ["sw opened > web@example.org"]
    assert desk.happen("stateinc", "sw", state=2) == ["sw stateinc > web@example.org"]
    assert desk.wait(MINUTE) == ["sw opened > bob@example.org"]


def test_a_team_does_not_inherit_another_teams_escalation_in_the_same_group():
    desk = Desk(rule(after=0, pattern={"team": {"$in": ["web", "bob"]}, "state": 2}, to=["alarm:team"], **TO_BOSS))
    desk.open("sw")
    desk.open("a", team="web", **following())
    desk.wait(14 * MINUTE)
    desk.alarms["a"] = structs.replace(desk.alarms["a"], state=0)
    desk.alarms["b"] = structs.replace(desk.alarms["a"], id="b", component="b", state=2, team="bob")
    assert desk.round(AlarmChange("b", "", matching=("r",)), woken=["a"]) == ["sw opened > bob@example.org"]
    assert desk.wait(14 * MINUTE) == []


def test_acknowledged_grouped_alarms_do_not_wait_for_grouping():
    desk = Desk(rule(pattern={"component": "a"}))
    desk.open("sw")
    desk.open(**following())
    desk.ack("sw")
    desk.grouped_until = desk.now
    assert desk.wait(5) == ["sw opened > pager"]


def test_temporary_cause_cycle_does_not_block_notification():
    desk = Desk(rule())
    assert desk.open("a") + desk.open("b", **following("a")) + desk.happen("join", **following("b")) == []
    assert desk.wait(5) == []
    assert desk.happen("leave", "b", cause=None) == ["b opened > pager"]


def test_two_rules_report_an_action_once_to_a_receiver():
    desk = Desk(rule(on=["comment"]), rule("too", on=["comment"]))
    assert desk.open() + desk.happen("comment") == ["a comment > pager"]


def test_a_resolve_only_webhook_rule_sends_nothing_during_maintenance():
    desk = Desk(rule(to=[], notifier="webhook", on=["resolve"], pattern={"component": "a"}))
    desk.open(maintenance=Maintenance("w", "maintenance", "", "ann", None))
    alert = snapshot_alert(desk.alarms["a"]) | {"open": False, "steps": [{"type": "resolve"}]}
    event = normalise(SOURCE | {"state": 0}, MONDAY)
    senders = [
        route_change(event, alert | window, desk.rules, notified_by=(), now=MONDAY).send_now
        for window in ({}, {"maintenance": None})
    ]
    assert [len(sender) for sender in senders] == [0, 1]


def test_the_recipient_directory_lists_fallback_alert_tracking_and_repeating_receivers():
    receivers = {name: Receiver(id=name, notifier=name) for name in ("pagerduty", "pushover", "slack")}
    settings = {"default": NotificationSettings(id="default", fallback=["slack"])}
    stored = {"receiver": receivers, "contact": {}, "rota": {}, "notification-settings": settings}
    directory = Directory.of(stored, tracking_notifiers={"pagerduty"}, repeating_notifiers={"pushover"})
    assert (directory.fallback, directory.tracking, directory.repeating) == (["slack"], {"pagerduty"}, {"pushover"})


LEGACY = {"_id": "a/r", "rule": "r", "alarm_id": "a", "armed": True, "since": MONDAY - HOUR, "state": 2, "count": 2}


def test_step_without_recipients_does_not_delay_the_reminder():
    desk = Desk(rule(after=0, repeat="30m", escalate=[{"after": "10m", "to": ["rota:ops/3"]}]), pagers={"pager"})
    assert desk.open() + desk.wait(10 * MINUTE) == ["a opened > pager"]
    assert desk.wait(20 * MINUTE) == ["a reminder > pager"]


def test_person_on_call_gets_the_resolution_after_the_rule_switches_to_a_rota():
    desk = Desk(rule(after=0, to=["contact:ann"]))
    desk.open()
    desk.use(rule(after=0, to=["rota:ops"]))
    assert desk.round(woken=["a"]) + desk.end() == ["a resolve > ann@example.org"]


def test_acknowledging_a_root_cause_does_not_mark_an_already_paged_alarm_as_unnotified():
    desk = Desk(rule(after=0), rule("teams", after=0, to=["alarm:team"]), pagers={"pager"}, fallback=["boss"])
    desk.open("sw", team="web")
    assert desk.open(**following()) + desk.ack("sw") == []
    assert desk.marks == {}


def test_an_alarm_paged_before_it_was_grouped_is_not_marked_unnotified_by_another_rule():
    desk = Desk(
        rule(after=0),
        rule("slow", after="5m", to=["gone"], pattern={"component": "a"}),
        pagers={"pager"},
        fallback=["boss"],
    )
    assert desk.open() + desk.wait(2 * MINUTE) == ["a opened > pager"]
    assert desk.open("sw", state=1) + desk.happen("join", **following(since=desk.now)) == []
    assert desk.wait(3 * MINUTE) + desk.wait(5 * MINUTE) == []
    assert desk.marks == {}


def test_a_failed_page_about_a_more_severe_grouped_alarm_marks_only_it_as_unnotified():
    desk = Desk(rule(after=0), rotas={})
    desk.open("sw", state=3)
    desk.fail("pager")
    assert desk.open(**following()) == ["sw stateinc > pager"]
    assert desk.marks == {"a": "failed"}


def test_a_brief_recovery_of_a_newly_grouped_alarm_does_not_repeat_an_undelivered_page():
    desk = Desk(rule(after=0, pattern={"component": {"$ne": "sw"}, "state": 2}))
    desk.fail("pager", result=DeliveryResult.PENDING)
    assert desk.open("sw") + desk.ack("sw") + desk.open("early", **following()) == ["sw opened > pager"]
    desk.wait(MINUTE)
    assert desk.open(**following(since=desk.now)) == ["sw reminder > pager"]
    assert desk.happen("statedec", state=0) + desk.wait(MINUTE) + desk.happen("stateinc", state=2) == []


def test_acknowledging_a_newly_grouped_alarm_ends_escalation_even_before_delivery():
    desk = Desk(rule(after=0, pattern={"component": {"$ne": "sw"}, "state": 2}))
    desk.fail("pager", result=DeliveryResult.PENDING)
    assert desk.open("sw") + desk.ack("sw") + desk.open("early", **following()) == ["sw opened > pager"]
    desk.wait(MINUTE)
    assert desk.open(**following(since=desk.now)) == ["sw reminder > pager"]
    assert desk.ack() == []
    assert [run.escalates for run in desk.notices["sw/r"].runs] == [False]


def test_an_address_that_a_contact_gains_after_the_page_gets_no_resolution():
    desk = Desk(rule(after=0, to=["contact:web", "rota:ops"]))
    desk.open()
    desk.ack()
    desk.directory = replace(DIRECTORY, contacts=DIRECTORY.contacts | {"web": Contact(id="web", to=["room"])})
    assert desk.end() == ["a resolve > web@example.org ann@example.org"]


def test_a_flapping_cause_is_paged_on_group_growth_without_waiting_for_the_rule_delay():
    desk = Desk(rule(after="10m"))
    desk.open("sw", unstable=UnstableMark(FLAPPING, "f", MONDAY + HOUR))
    assert desk.wait(5) + desk.wait(2 * MINUTE) == ["sw opened flapping > pager"]
    desk.alarms["sw"] = structs.replace(desk.alarms["sw"], followers=Followers(9, 9, 9, 2, "parent", "sw"))
    assert desk.open(**following()) == ["sw reminder > pager"]


def test_only_an_alarm_whose_cause_was_deleted_pages_for_itself():
    desk = Desk(rule(after=0))
    desk.round_options = {"ungroups_orphans": True}
    assert desk.open("sw") + desk.open("a", **following("sw")) == ["sw opened > pager"]
    assert desk.open("b", **following("deleted")) == ["b opened > pager"]


def test_a_new_alert_on_a_follower_is_paged_although_its_cause_is_acknowledged():
    desk = Desk(rule(after=0))
    assert desk.open("sw") + desk.open(**following()) + desk.ack("sw") + desk.wait(HOUR) == ["sw opened > pager"]
    assert desk.happen("newalert") == ["sw reminder > pager"]


def test_the_page_of_a_cause_does_not_cover_a_short_failure_of_a_check_that_was_ok_since():
    desk = Desk(rule(after=0))
    desk.open("sw")
    desk.wait(2 * MINUTE)
    desk.grouped_until = desk.now
    assert desk.open(last_ok=MONDAY + MINUTE) + desk.wait(20) == []
    sent = desk.happen("statedec resolve", state=0, open=False, **following(since=desk.now))
    assert sent == ["a opened resolve > pager"]


def test_replaying_the_return_of_a_problem_after_a_crash_does_not_delay_its_escalation():
    desk = Desk(rule(after=0, escalate=[{"after": "3m", "to": ["boss"]}, {"after": "2m", "to": ["room"]}]))
    for name in ("first", "second"):
        desk.open(name, entity_id="db")
        desk.end(name)
        desk.wait(90)
    before_crash = desk.records.encoded["second/r"]
    desk.open("third", entity_id="db")
    assert desk.messages[-1].destination == "boss"
    # The sender stores the notice of the new alarm first.
    desk.records.encoded["second/r"] = before_crash
    desk.now += MINUTE
    assert desk.round(desk.change) == []
    assert desk.wait(MINUTE) == ["third escalation > room"]


def test_a_chat_room_in_both_the_rule_and_the_fallback_gets_one_message_that_nobody_was_reached():
    desk = Desk(rule(after=0, to=["rota:ops/3", "pager", "room"]), fallback=["room"])
    assert desk.open() == ["a opened > pager room"]
    assert [message.context.occasion for message in desk.messages] == ["problem", "fallback"]


def test_a_rule_that_names_nobody_does_not_remind_a_fallback_that_was_never_paged():
    desk = Desk(
        rule(after=0), rule("owner", after=0, to=["alarm:owner"], repeat="5m"), pagers={"pager"}, fallback=["boss"]
    )
    assert desk.open() + desk.wait(5 * MINUTE) == ["a opened > pager"]


def test_the_fallback_is_paged_again_when_a_flapping_alarm_stays_down():
    desk = Desk(rule(after=0, to=["rota:ops/3"]), fallback=["boss"])
    desk.open(unstable=UnstableMark(FLAPPING, "f", MONDAY + HOUR))
    assert desk.wait(5 * MINUTE - 1) == []
    assert desk.wait(1) == ["a reminder > boss"]


def test_the_next_step_follows_at_once_if_no_channel_of_a_person_can_be_used():
    without_phone = Contact(id="ann", to=["sms"], channels=[Channel(to="sms")])
    desk = Desk(rule(after=0, to=["contact:ann"], **TO_BOSS), contacts={"ann": without_phone}, phone_receivers={"sms"})
    assert desk.open() + desk.wait(1) == ["a escalation > boss"]


def test_a_first_channel_is_no_handover_to_somebody_who_is_already_on_call():
    desk = Desk(rule(after=0, to=["rota:ops"]))
    desk.open()
    ann = Contact(id="ann", to=["ann@example.org"], channels=[Channel(to="pager")])
    desk.directory = replace(DIRECTORY, contacts={**DIRECTORY.contacts, "ann": ann})
    desk.now += MINUTE
    assert desk.round(woken=["a"]) == ["a opened > pager"]
    assert desk.messages[-1].context.occasion == "problem"


def open_in_storm(desk: Desk, name: str, *, entity_id: str) -> AlarmChange:
    """Open an alarm under the cause ``sw``, as a worker does in a storm. Return its change without running a round."""
    times = dict.fromkeys(("created", "updated", "last_event"), desk.now)
    desk.alarms[name] = structs.replace(
        desk.alarms["sw"], id=name, entity_id=entity_id, component=entity_id, **times, **following(since=desk.now)
    )
    steps = [{"type": word, "t": desk.now} for word in ("stateinc", "join")]
    alert = snapshot_alert(desk.alarms[name]) | {"kind": "opened", "event_id": name, "steps": steps}
    event = normalise(SOURCE | {"event_id": name, "state": 2}, desk.now)
    change = route_change(event, alert, desk.rules, notified_by=(), now=desk.now).change
    assert change.follower is not None
    return change


@pytest.mark.parametrize(
    ("pattern", "sent"), [({"state": {"$gte": 2}}, ["sw escalation > boss"]), ({"component": "sw"}, [])]
)
def test_a_new_follower_escalates_only_if_it_still_matches_a_rule_that_was_just_saved(pattern, sent):
    desk = Desk(rule(after=0, **TO_BOSS))
    desk.open("sw")
    opening = open_in_storm(desk, "a", entity_id="a")
    desk.use(rule(after=0, pattern=pattern, **TO_BOSS))
    desk.round(woken=["sw"])
    desk.now += 1
    assert desk.round(opening) == []
    desk.happen("statedec", "sw", state=0)
    assert desk.wait(15 * MINUTE) == sent


def test_a_problem_that_returns_as_a_follower_in_a_storm_escalates_on_time():
    desk = Desk(rule(after=0, **TO_BOSS))
    desk.open("first", entity_id="db")
    desk.wait(10 * MINUTE)
    desk.end("first")
    desk.open("sw")
    desk.wait(MINUTE)
    opening = open_in_storm(desk, "second", entity_id="db")
    desk.now += 1
    assert desk.round(opening) + desk.wait(4 * MINUTE - 2) == []
    assert desk.wait(1) == ["sw escalation > boss"]


def test_an_alarm_that_opens_without_a_cause_is_not_covered_by_the_page_about_another():
    desk = Desk(rule(after=0))
    desk.open("sw")
    desk.open()
    rules = {active.id: active for active in desk.rules.rules}
    coverage = CoverageCheck([desk.notices["sw/r"]], rules=rules, directory=desk.directory, now=desk.now + 1)
    assert not coverage.is_covered(desk.change)


@pytest.mark.parametrize(("steps", "fallback"), [(TO_BOSS, []), ({}, ["boss"])], ids=["next step", "fallback"])
def test_an_undelivered_page_escalates_under_a_cause_that_begins_after_the_hours(steps, fallback):
    desk = Desk(rule(after=0, stop="2030-01-07T09:00:20Z", **steps), fallback=fallback)
    desk.fail("pager", result=DeliveryResult.PENDING)
    assert desk.open() == ["a opened > pager"]
    desk.wait(30)
    desk.open("sw")
    assert desk.happen("join", **following(since=desk.now)) == ["sw opened > pager"]
    desk.wait(3 * MINUTE)
    assert [message.destination for message in desk.messages] == ["pager", "pager", "boss"]


def upgraded(*rules: dict[str, Any], last_messages=None, **stored: Any) -> Desk:
    """Return a desk whose one alarm has a notice in the format of release 5e6e166."""
    desk = Desk()
    desk.open()
    desk.use(*rules)
    desk.records.encoded["a/r"] = msgspec.json.encode(convert_notice(LEGACY | stored, last_messages or {}))
    return desk


def test_escalation_stored_by_an_earlier_release_resumes_at_its_step():
    steps = [{"after": "15m", "to": ["room"]}, {"after": "15m", "to": ["boss"]}]
    stored = {"told": ["pager", "room"], "told_at": MONDAY - 600, "level": 1, "level_at": MONDAY - 600}
    desk = upgraded(rule(escalate=steps), last_messages={"room": "n2"}, **stored)
    assert desk.round(woken=["a"]) + desk.wait(299) == []
    assert desk.wait(1) + desk.end() == ["a escalation > boss", "a resolve > pager room boss"]


def test_an_alarm_acknowledged_before_an_upgrade_does_not_escalate():
    log = [{"t": MONDAY, "verdict": {"reason": "acknowledged", "detail": "ann"}}]
    assert upgraded(rule(), told=["pager"], log=log).notices["a/r"].runs == []


def test_an_alarm_grouped_before_an_upgrade_keeps_its_root_cause_and_its_team():
    notice = upgraded(rule(), under="sw/r", names=["team:dba"]).notices["a/r"]
    assert (notice.group.under, notice.group.problem.owners) == ("sw/r", ("team:dba",))
