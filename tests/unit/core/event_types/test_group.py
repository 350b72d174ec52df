"""An alarm joins and leaves a group, and an operator says where it belongs."""

import msgspec
import pytest

from canopsis.core.alarms.alarm import SYSTEM, Cause, Followers
from canopsis.core.alarms.alert_updates import NEW_ALERT
from canopsis.core.alarms.change import WITH_CAUSE
from canopsis.core.event_types import ACTIONS
from canopsis.core.event_types.ack import Ack
from canopsis.core.event_types.group import Group, Ungroup
from canopsis.core.event_types.regroup import GroupMembership, Regroup, open_as_follower
from canopsis.core.event_types.snooze import Snooze
from tests.support.core_samples import LATER, NOW, act, alarm_after, apply, check

ALARM = alarm_after(check(2, 0, "e1"))
ALONG = {WITH_CAUSE: True}


def regroup(at: float, cause: str = "", via: str = "sw", followers: Followers | None = None) -> Regroup:
    standing = GroupMembership(Cause(cause, cause, "parent", via, via) if cause else None, followers)
    return act(Regroup, at, f"r{at}", SYSTEM, extra=msgspec.to_builtins(standing))


FOLLOWER = alarm_after(regroup(1, "sw"), alarm=ALARM)


def steps(alarm) -> list[str]:
    return [f"{step.type} {step.message}".strip() for step in alarm.steps[2:]]


def test_regroup_adds_a_step_only_when_the_cause_changes():
    alarm = alarm_after(regroup(2, "sw", "web"), regroup(3, "core"), regroup(4, "core"), alarm=FOLLOWER)
    assert steps(alarm) == ["join sw", "join core"]
    assert alarm.cause.since == NOW + 1
    group = Followers(1, 0, 1, 2, "host", "srv1")
    assert apply(regroup(1, followers=group), ALARM).fields == {"followers", "regrouped_at"}


def test_a_redelivered_regroup_does_not_undo_a_newer_one():
    earlier = regroup(1, followers=Followers(1, 0, 1, 2, "host", "srv1"))
    alarm = alarm_after(earlier, regroup(2, "sw"), alarm=ALARM)
    assert apply(earlier, alarm) is None


def test_regrouping_goes_on_after_the_clock_was_set_back():
    alarm = msgspec.structs.replace(FOLLOWER, regrouped_at=LATER + 3600)
    assert alarm_after(regroup(2), alarm=alarm).cause is None


def test_active_alarm_leaving_its_group_loses_inherited_ack_and_snooze():
    marks = act(Ack, 2, "a", extra=ALONG), act(Snooze, 3, "s", extra=ALONG)
    alarm = alarm_after(*marks, regroup(4), alarm=FOLLOWER)
    assert (alarm.cause, alarm.ack, alarm.snooze) == (None, None, None)
    assert steps(alarm)[-3:] == ["leave sw", "ackremove", "unsnooze"]
    assert alarm_after(*marks, check(0, 4, "e2"), regroup(5), alarm=FOLLOWER).ack is not None


def test_explicit_ack_survives_leaving_the_group():
    alarm = alarm_after(act(Ack, 2, "a", extra=ALONG), act(Ack, 3, "b", "bob"), regroup(4), alarm=FOLLOWER)
    assert alarm.ack.author == "bob"


def test_operator_can_group_and_ungroup_an_alarm():
    placed = alarm_after(act(Group, 1, "g", cause="other"), alarm=ALARM)
    assert (placed.placed.cause, placed.placed.author) == ("other", "ann")
    assert [ACTIONS["ungroup"].objection(alarm) for alarm in (ALARM, placed, FOLLOWER)] == [
        *("it follows no other alarm", "", "")
    ]
    assert alarm_after(act(Ungroup, 2, "u"), alarm=placed).placed.cause == ""


@pytest.mark.parametrize("cause", [ALARM.id, "other"])
def test_grouping_under_itself_or_the_same_cause_has_no_effect(cause):
    placed = alarm_after(act(Group, 1, "g", cause="other"), alarm=ALARM)
    assert apply(act(Group, 2, "h", cause=cause), placed) is None


def test_an_alarm_that_opens_as_a_follower_joins_when_its_event_is_processed():
    change = open_as_follower(apply(check(2, 0, "e1"), None), FOLLOWER.cause, NOW + 30)
    assert (change.alarm.cause.alarm_id, change.alarm.cause.since) == ("sw", NOW + 30)
    assert steps(change.alarm) == ["join sw"]
    assert list(change.steps) == change.alarm.steps


def test_a_new_alert_of_a_follower_appears_in_its_history():
    follower = alarm_after(check(2, 0, "e1", alert_fingerprint="a"), regroup(1, "sw"))
    change = apply(check(2, 5, "e2", "Disk full", alert_fingerprint="b"), follower)
    assert [(step.type, step.message) for step in change.steps] == [(NEW_ALERT, "Disk full")]
