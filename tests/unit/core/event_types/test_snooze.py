"""Snoozing an alarm, and the end of a snooze."""

import pytest
from msgspec.structs import replace

from canopsis.core.alarms.alarm import SYSTEM, SnoozeMark
from canopsis.core.alarms.change import WITH_CAUSE
from canopsis.core.event_types import EVENT_TYPES
from canopsis.core.event_types.comment import Comment
from canopsis.core.event_types.snooze import Snooze, Unsnooze
from canopsis.core.events.event import Event
from canopsis.core.lifecycle import outcome_of
from canopsis.core.lifecycle.timers import due_events
from canopsis.errors import InvalidEvent
from tests.support.core_samples import NOW, RULES, act, alarm_after, apply, check, good, steps_of

ALARM = alarm_after(check(2, 0, "e1"))


def test_snooze_records_its_end_without_changing_state_or_status():
    alarm = alarm_after(act(Snooze, 5, "s1", output="lunch", duration=3600.0), alarm=ALARM)
    assert alarm.snooze == SnoozeMark("ann", "lunch", NOW + 5, NOW + 3605)
    assert steps_of(alarm)[-1] == ("snooze", NOW + 3605)
    assert (alarm.updated, alarm.state, alarm.status) == (ALARM.updated, ALARM.state, ALARM.status)


def test_snooze_defaults_to_five_minutes():
    alarm = alarm_after(act(Snooze, 0, "s1"), alarm=ALARM)
    assert alarm.snooze is not None
    assert alarm.snooze.until == NOW + 300


@pytest.mark.parametrize("duration", [60.0, 3600.0])
def test_a_second_snooze_replaces_the_first(duration):
    alarm = alarm_after(act(Snooze, 0, "s1"), act(Snooze, 10, "s2", "bob", duration=duration), alarm=ALARM)
    assert (alarm.snooze.author, alarm.snooze.until) == ("bob", NOW + 10 + duration)


def test_a_shortened_snooze_ends_for_every_alert():
    first, second = (check(2, at, f"e{at}", alert_fingerprint=f"alert{at}") for at in (0, 1))
    long_snooze = act(Snooze, 2, "s1", duration=3600.0, keep_if_worse=True)
    alarm = alarm_after(
        first, second, long_snooze, act(Snooze, 10, "s2", duration=60.0), act(Unsnooze, 70, "t", SYSTEM)
    )
    assert not alarm.has_mark("snooze")


@pytest.mark.parametrize("again", [act(Snooze, 5, "s2", "bob"), act(Snooze, 20, "s2", "bob", extra={WITH_CAUSE: True})])
def test_a_snooze_is_not_replaced_by_an_older_one_or_by_that_of_its_group(again):
    alarm = alarm_after(act(Snooze, 10, "s1"), alarm=ALARM)
    assert apply(again, alarm) is None
    assert outcome_of(again, alarm, None) == "ann snoozed it already"


@pytest.mark.parametrize(("given", "kept"), [(60, 60.0), (0.5, 0.5), ("90", 90.0), (None, 300.0)])
def test_a_snooze_duration_is_read_as_seconds_from_a_number_or_a_string(given, kept):
    event: Event = good(event_type="snooze", state=None, duration=given)
    assert isinstance(event, Snooze)
    assert event.duration == kept


@pytest.mark.parametrize("given", [0, -1, "soon", True, 366 * 86_400 + 1, float("nan"), [5]])
def test_invalid_duration_is_rejected(given):
    with pytest.raises(InvalidEvent, match=r"duration.*seconds, more than 0"):
        good(event_type="snooze", state=None, duration=given)


def test_snooze_keeps_its_duration_when_a_future_timestamp_is_corrected():
    ahead = act(Snooze, 7200, "s1", duration=600.0)
    change = apply(ahead, ALARM, now=NOW + 7200)
    assert change is not None
    right = apply(check(3, 60, "e2"), change.alarm, now=NOW + 60)
    assert right is not None
    assert right.alarm.snooze == SnoozeMark("ann", "", NOW + 60, NOW + 660)


def test_later_comment_does_not_change_the_snooze_time():
    alarm = alarm_after(act(Snooze, 5, "s1"), act(Comment, 6, "c1", output="x"), alarm=ALARM)
    assert alarm.snooze is not None
    assert alarm.snooze.t == NOW + 5


def test_expired_snooze_is_removed_automatically():
    alarm = alarm_after(act(Snooze, 0, "s1", duration=3.0), alarm=ALARM)
    assert alarm.wake_at == NOW + 3
    assert list(due_events(alarm, RULES, NOW + 2.9)) == []
    (event,) = due_events(alarm, RULES, NOW + 3)
    back = alarm_after(replace(event, event_id="u1"), alarm=alarm)
    assert (back.snooze, back.wake_at) == (None, None)
    assert steps_of(back)[-1] == ("unsnooze", 2)
    assert back.steps[-1].author == "canopsis"


def test_operator_can_unsnooze_early():
    alarm = alarm_after(act(Snooze, 0, "s1"), act(Unsnooze, 10, "u1"), alarm=ALARM)
    assert alarm.snooze is None
    assert apply(act(Unsnooze, 11, "u2"), alarm) is None
    assert outcome_of(act(Unsnooze, 11, "u2"), alarm, None) == "it is not snoozed"


def test_the_end_of_one_snooze_does_not_end_the_next():
    alarm = alarm_after(act(Snooze, 0, "s1", duration=3.0), alarm=ALARM)
    (over,) = due_events(alarm, RULES, NOW + 3)
    again = alarm_after(act(Unsnooze, 4, "u1"), act(Snooze, 5, "s2"), alarm=alarm)
    change = apply(replace(over, event_id="u2"), again)
    assert change is not None
    assert (change.steps, change.fields, change.alarm.snooze) == ((), {"wake_at"}, again.snooze)


@pytest.mark.parametrize(("fields", "replaces"), [({}, True), ({"alert_fingerprint": "disk"}, False)])
def test_a_request_to_snooze_one_alert_does_not_replace_the_snooze_of_the_alarm(fields, replaces):
    alerts = (check(2, 0, key, alert_fingerprint=key) for key in ("disk", "load"))
    alarm = alarm_after(*alerts, act(Snooze, 5, "s1"))
    assert EVENT_TYPES["snooze"].overrides(alarm, fields) is replaces


def test_an_expired_snooze_whose_timer_is_late_does_not_mute_a_plain_check():
    snoozed = alarm_after(check(2, 0, "e1", alert_fingerprint="disk"), act(Snooze, 5, "s1", duration=60.0))
    recovered = alarm_after(check(0, 70, "e2", alert_fingerprint="disk"), alarm=snoozed)
    assert recovered.snooze is not None
    alarm = alarm_after(check(2, 80, "e3", "no ping"), alarm=recovered)
    assert (alarm.state, alarm.snooze, alarm.steps[-1].message) == (2, None, "A new alert fired: no ping")
