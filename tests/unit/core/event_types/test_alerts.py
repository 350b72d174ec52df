"""Several alerts of one entity form one alarm, with the state of the worst firing alert."""

import pytest
from msgspec import structs

from canopsis.core.alarms import alert_overflow
from canopsis.core.alarms.alarm import Alert
from canopsis.core.alarms.alert_overflow import MAX_ALERTS
from canopsis.core.alarms.alerts import firing_alerts
from canopsis.core.alarms.change import WITH_CAUSE
from canopsis.core.event_types.ack import Ack, AckRemove
from canopsis.core.event_types.alerts import OWN_ALERT_ONLY
from canopsis.core.event_types.noevents import NoEvents
from canopsis.core.event_types.resolve import Resolve
from canopsis.core.event_types.snooze import Snooze
from canopsis.core.lifecycle import UNPUBLISHED_FIELDS, can_skip_lifecycle
from canopsis.core.lifecycle.timers import due_events
from tests.support.core_samples import LATER, NOW, RULES, act, alarm_after, apply, check, steps_of


def alert(fingerprint, state, at, event_id, output="", **facts):
    return check(state, at, event_id, output or fingerprint, alert_fingerprint=fingerprint, **facts)


BOTH = alarm_after(alert("a", 2, 0, "e1"), alert("b", 1, 5, "e2"))


def test_resolving_one_alert_leaves_the_other_active():
    assert (BOTH.state, BOTH.output) == (2, "a")
    assert [(firing.fingerprint, firing.state, firing.started) for firing in BOTH.alerts] == [
        ("a", 2, NOW),
        ("b", 1, NOW + 5),
    ]
    less = alarm_after(alert("a", 0, 10, "e3", "a is over"), alarm=BOTH)
    assert (less.state, less.status, less.output, steps_of(less)[-1]) == (1, 1, "b", ("statedec", 1))
    over = alarm_after(alert("b", 0, 20, "e4", "b is over"), alarm=less)
    assert (over.state, over.status, over.output, over.alerts) == (0, 0, "b is over", [])


def test_an_unknown_state_is_worse_than_a_warning():
    alarm = alarm_after(alert("a", 1, 0, "e1"), alert("b", 3, 5, "e2"), alert("c", 1, 6, "e3"))
    assert (alarm.state, alarm.output) == (3, "b")


def test_a_milder_alert_that_joins_is_recorded_and_published():
    change = apply(alert("c", 1, 10, "e3"), BOTH, RULES)
    assert [(step.type, step.message) for step in change.steps] == [("newalert", "c")]
    assert [changed.fingerprint for changed in change.alerts] == ["c"]


def test_an_unchanged_repeat_of_an_alert_only_records_its_time():
    change = apply(alert("b", 1, 10, "e3"), BOTH, RULES)
    assert (change.steps, change.alerts, change.alarm.alerts[1].last_seen) == ((), None, NOW + 10)
    assert change.fields <= UNPUBLISHED_FIELDS


def test_an_ok_without_a_key_ends_only_the_alerts_of_its_own_source():
    assert alarm_after(check(0, 10, "e3"), alarm=BOTH).alerts == []
    assert can_skip_lifecycle(check(0, 10, "e3", connector="ping"), BOTH, RULES, LATER)
    assert alarm_after(check(0, 10, "e3", connector_name="other"), alarm=BOTH).alerts == BOTH.alerts


def test_checks_without_a_key_are_one_more_alert():
    assert alarm_after(check(1, 10, "e3"), alarm=BOTH).state == 2
    mixed = alarm_after(check(2, 0, "e1", "no ping"), alert("a", 2, 5, "e2"), alert("a", 0, 6, "e3"))
    assert (mixed.state, mixed.output) == (2, "no ping")
    assert alarm_after(check(2, 0, "e1"), alert("never fired", 0, 5, "e2")).state == 2


def test_another_tool_with_the_same_key_does_not_end_an_alert():
    assert alarm_after(alert("a", 0, 10, "e3", connector="other"), alarm=BOTH).state == 2


def test_an_alarm_has_the_tags_of_the_alerts_that_fire_now():
    both = alarm_after(alert("a", 1, 0, "e1", tags=["mild"]), alert("b", 2, 5, "e2", tags=["bad"]))
    assert both.tags == ["mild", "bad"]
    assert alarm_after(alert("a", 0, 6, "e3"), alarm=both).tags == ["bad"]


def test_alert_expires_unless_it_is_resent():
    firing = alarm_after(alert("a", 2, 0, "e1", alert_ends=NOW + 60), alert("b", 1, 5, "e2"))
    assert firing.wake_at == NOW + 60
    assert [*due_events(firing, RULES, NOW + 59)] == []
    longer = alarm_after(alert("a", 2, 30, "e3", alert_ends=NOW + 90), alarm=firing)
    assert [*due_events(longer, RULES, NOW + 60)] == []
    [end] = due_events(longer, RULES, NOW + 90)
    less = apply(end, longer, RULES, NOW + 90).alarm
    assert (less.state, less.output, less.wake_at) == (1, "b", None)
    assert apply(end, less, RULES, NOW + 90) is None
    alone = alarm_after(alert("a", 2, 0, "e1", alert_ends=NOW + 60))
    [end] = due_events(alone, RULES, NOW + 60)
    over = apply(end, alone, RULES, NOW + 60).alarm
    assert (over.state, over.output) == (0, "the alert expired: its source did not send it again")


def test_alarm_stored_without_fingerprints_recovers_when_its_alert_resolves():
    old = alarm_after(check(2, 0, "e1"))
    old.alerts = [Alert("", 2, "", NOW + 86_400)]
    assert alarm_after(alert("a", 0, 5, "e2"), alarm=old).state == 0


def test_alerts_beyond_the_limit_are_counted_and_fire_until_their_own_recovery():
    keys = [f"a{number}" for number in range(MAX_ALERTS + 5)]
    full = alarm_after(*(alert(key, 1, 0, f"fire-{key}") for key in keys), alert(keys[-1], 1, 1, "repeat"))
    assert (len(full.alerts), sum(firing.count for firing in full.alerts)) == (MAX_ALERTS + 1, len(keys))
    last = keys.pop(-2)
    one_left = alarm_after(*(alert(key, 0, 2, f"end-{key}") for key in keys), alarm=full)
    assert one_left.state == 1
    assert alarm_after(alert(last, 0, 3, "last"), alarm=one_left).state == 0


def test_merged_alerts_of_forty_teams_keep_their_teams_and_priorities(monkeypatch):
    monkeypatch.setattr(alert_overflow, "MAX_ALERTS", 1)
    routes = [(f"team{number}", priority) for number in range(40) for priority in ("P3", "P1")]
    alarm = alarm_after(
        *(
            alert(team + urgency, 2, 0, team + urgency, alert_team=team, alert_priority=urgency)
            for team, urgency in routes
        )
    )
    assert [(firing.team, firing.priority) for firing in alarm.alerts] == routes


@pytest.mark.parametrize("limit", ["MAX_ENTRIES", "MAX_MERGED_BYTES"])
def test_an_alarm_with_too_many_merged_alerts_stops_growing_but_counts_them(monkeypatch, limit):
    monkeypatch.setattr(alert_overflow, "MAX_ALERTS", 1)
    monkeypatch.setattr(alert_overflow, limit, 1)
    alarm = alarm_after(*(alert(team, 2, 0, team, alert_team=team) for team in "abcdef"))
    assert [(firing.team, firing.count) for firing in alarm.alerts] == [("a", 1), ("b", 1), ("", 4)]


def test_merged_alerts_lose_no_tag_however_many_values_it_has(monkeypatch):
    monkeypatch.setattr(alert_overflow, "MAX_ALERTS", 1)
    pods = [f"pod:{number:0100}" for number in range(400)]
    alarm = alarm_after(alert("listed", 2, 0, "e1"), *(alert(pod, 2, 2, pod, tags=[pod]) for pod in pods))
    assert {tag for entry in alarm.alerts for tag in entry.tags} == set(pods)
    assert len(alarm.alerts) < 6


def test_a_merged_alert_that_gains_a_tag_is_matched_against_the_rules_again(monkeypatch):
    monkeypatch.setattr(alert_overflow, "MAX_ALERTS", 1)
    alarm = alarm_after(alert("listed", 2, 0, "e1"), alert("merged", 2, 1, "e2"))
    change = apply(alert("merged", 2, 2, "e3", tags=["customer:gold"]), alarm)
    assert [changed.tags for changed in change.alerts or ()] == [("customer:gold",)]


def test_a_full_alarm_keeps_the_newest_pod_names_and_a_rare_severity(monkeypatch):
    monkeypatch.setattr(alert_overflow, "MAX_ALERTS", 1)
    monkeypatch.setattr(alert_overflow, "MAX_ENTRIES", 0)
    pods = [f"pod:{number:0100}" for number in range(400)]
    alarm = alarm_after(
        alert("listed", 2, 0, "e1"),
        alert("rare", 2, 1, "e2", tags=["severity:page"]),
        *(alert(pod, 2, 2, pod, tags=[pod]) for pod in pods),
    )
    assert {"severity:page", *pods[-50:]} <= set(alarm.alerts[1].tags)
    assert sum(map(len, alarm.alerts[1].tags)) <= alert_overflow.MAX_CHARACTERS


def test_missing_events_do_not_remain_as_an_alert_when_the_source_sends_again():
    silent = alarm_after(act(NoEvents, 0, "silent", state=2))
    resumed = alarm_after(alert("a", 1, 10, "e1"), alarm=silent)
    assert (resumed.state, [firing.fingerprint for firing in resumed.alerts]) == (1, ["a"])
    assert alarm_after(alert("a", 0, 20, "e2"), alarm=resumed).state == 0


def test_a_plain_check_does_not_inherit_the_labels_by_which_a_recovered_alert_was_silenced():
    labels = {"alert_labels": {"alertname": "Slow"}}
    recovered = alarm_after(alert("a", 2, 0, "e1", extra=labels), alert("a", 0, 5, "e2", extra=labels))
    assert recovered.alert_labels == ["alertname=Slow"]
    assert alarm_after(check(2, 10, "e3", "no ping"), alarm=recovered).alert_labels is None


def keys_with_mark(alarm, kind):
    return [firing.fingerprint for firing in firing_alerts(alarm) if firing.find_mark(kind)]


@pytest.mark.parametrize(("action", "kind"), [(Ack, "ack"), (Snooze, "snooze")])
def test_an_action_on_one_alert_covers_the_alarm_only_once_all_alerts_have_it(action, kind):
    one = alarm_after(act(action, 10, "m1", alert_fingerprint="a"), alarm=BOTH)
    assert (keys_with_mark(one, kind), getattr(one, kind)) == (["a"], None)
    both = alarm_after(act(action, 20, "m2", alert_fingerprint="b"), alarm=one)
    assert getattr(both, kind).author == "ann"


@pytest.mark.parametrize("action", [Ack, AckRemove, Snooze, Resolve])
def test_an_action_that_names_an_unknown_alert_changes_nothing(action):
    alarm = alarm_after(act(Ack, 10, "ack", alert_fingerprint="a"), alarm=BOTH)
    assert apply(act(action, 20, "m1", alert_fingerprint="typo", alarm_id=alarm.id), alarm) is None


@pytest.mark.parametrize(("action", "key"), [(Ack, "a"), (AckRemove, "b")])
def test_an_alert_is_not_acknowledged_or_unacknowledged_twice(action, key):
    alarm = alarm_after(act(Ack, 10, "ack", alert_fingerprint="a"), alarm=BOTH)
    assert apply(act(action, 20, "again", alert_fingerprint=key), alarm) is None


def test_removing_the_ack_of_one_alert_makes_the_alarm_unhandled_and_keeps_the_other_acknowledged():
    alarm = alarm_after(act(Ack, 10, "ack"), act(AckRemove, 20, "remove", "bob", alert_fingerprint="b"), alarm=BOTH)
    assert (alarm.ack, keys_with_mark(alarm, "ack")) == (None, ["a"])
    assert (alarm.steps[-1].type, alarm.steps[-1].author) == ("ackremove", "bob")


def test_removing_the_ack_of_one_alert_does_not_turn_a_group_ack_into_one_that_outlasts_the_group():
    inherited = alarm_after(act(Ack, 10, "ack", extra={WITH_CAUSE: True}), alarm=BOTH)
    alarm = alarm_after(act(AckRemove, 20, "remove", alert_fingerprint="b"), alarm=inherited)
    assert (alarm.ack, keys_with_mark(alarm, "ack")) == (None, [])


@pytest.mark.parametrize(("keep_if_worse", "snoozed"), [(True, ["a", "b"]), (False, ["a"])])
def test_the_snooze_of_an_alert_outlasts_a_worse_state_only_on_request(keep_if_worse, snoozed):
    alarm = alarm_after(act(Snooze, 10, "s1", keep_if_worse=keep_if_worse), alert("b", 2, 20, "e3"), alarm=BOTH)
    assert (keys_with_mark(alarm, "snooze"), alarm.snooze is not None) == (snoozed, keep_if_worse)


@pytest.mark.parametrize(("action", "kind"), [(Snooze, "snooze"), (Ack, "ack")])
class TestMarksOfDifferentLengths:
    @pytest.fixture
    def muted(self, action):
        short = act(action, 10, "m1", alert_fingerprint="a", duration=60)
        return alarm_after(short, act(action, 20, "m2", alert_fingerprint="b", duration=600), alarm=BOTH)

    @staticmethod
    def after_timers(alarm, at):
        timers = list(due_events(alarm, RULES, NOW + at))
        # A timer's event can be delivered twice.
        for event in timers * 2:
            change = apply(event, alarm, RULES, now=NOW + at)
            alarm = alarm if change is None else change.alarm
        return alarm

    def test_the_mute_of_each_alert_ends_at_its_own_time(self, muted, kind):
        alarm = self.after_timers(muted, 70)
        assert (getattr(alarm, kind), keys_with_mark(alarm, kind)) == (None, ["b"])
        assert keys_with_mark(self.after_timers(alarm, 620), kind) == []

    def test_a_mute_that_starts_in_the_future_ends_with_the_first(self, muted, kind):
        # The clock was an hour fast when the second alert was muted.
        first, second = muted.alerts
        mark = second.find_mark(kind)
        ahead = second.with_mark(structs.replace(mark, t=mark.t + 3600, until=mark.until + 3600))
        alarm = self.after_timers(structs.replace(muted, alerts=[first, ahead]), 70)
        assert keys_with_mark(alarm, kind) == []

    def test_the_longer_mute_covers_the_alarm_once_the_other_alert_has_ended(self, muted, kind):
        alarm = self.after_timers(alarm_after(alert("a", 0, 30, "e3"), alarm=muted), 70)
        assert getattr(alarm, kind) is not None
        assert getattr(self.after_timers(alarm, 620), kind) is None


@pytest.mark.parametrize("extra", [{}, {WITH_CAUSE: True}], ids=["own snooze", "snooze of its group"])
def test_the_snooze_of_a_recovered_alert_does_not_mute_a_plain_check_that_fails_later(extra):
    recovered = alarm_after(alert("a", 2, 0, "e1"), act(Snooze, 5, "s1", extra=extra), alert("a", 0, 10, "e2"))
    assert recovered.snooze is not None
    alarm = alarm_after(check(2, 20, "e3", "no ping"), alarm=recovered)
    assert (alarm.state, alarm.snooze) == (2, None)
    assert [step.message for step in alarm.steps if step.type == "unsnooze"] == ["A new alert fired: no ping"]


def test_resolving_one_alert_by_hand_keeps_the_alarm_open_and_records_the_reason():
    resolve = act(Resolve, 10, "r1", output="drained the queue", alert_fingerprint="a", alarm_id=BOTH.id)
    alarm = alarm_after(resolve, alarm=BOTH)
    assert (alarm.open, alarm.state, [firing.fingerprint for firing in alarm.alerts]) == (True, 1, ["b"])
    comments = [(step.author, step.message) for step in alarm.steps if step.type == "comment"]
    assert comments == [("ann", "drained the queue")]


@pytest.mark.parametrize(
    ("checks", "acknowledged", "covers_alarm"),
    [
        pytest.param([check(2, 0, "e1")], [""], True, id="its own check"),
        pytest.param([alert("a", 2, 0, "e1"), alert("b", 1, 5, "e2")], ["a", "b"], True, id="its own alerts"),
        pytest.param([check(2, 0, "e1", connector_name="nag2")], [], False, id="another source"),
        pytest.param([check(2, 0, "e1"), alert("a", 2, 5, "e2", connector="zabbix")], [""], False, id="both"),
    ],
)
def test_a_send_only_key_acknowledges_only_the_alerts_of_its_own_source(checks, acknowledged, covers_alarm):
    ack = act(Ack, 10, "ack", extra={OWN_ALERT_ONLY: True})
    alarm = alarm_after(*checks, structs.replace(ack, connector="nagios", connector_name="nag1"))
    assert (keys_with_mark(alarm, "ack"), alarm.ack is not None) == (acknowledged, covers_alarm)
