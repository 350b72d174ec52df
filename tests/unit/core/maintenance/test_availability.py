"""Availability: the time in each state, without maintenance."""

from math import inf

from canopsis.core.alarms.alarm import Step
from canopsis.core.maintenance.availability import AlarmHistory, StateDurations, measure
from canopsis.core.schedules.schedule import Period

NOW = 1000.0


def alarm(resolved, *steps):
    return AlarmHistory(steps[0][0], resolved, [Step(kind, t, "", "", value, "") for t, kind, value in steps])


def test_without_history_every_share_is_zero():
    times = measure(Period(NOW, NOW), [], [])
    assert (times.shares(), times.availability({1, 2, 3})) == ([0, 0, 0, 0], None)


def test_two_states_share_ten_seconds():
    history = alarm(None, (NOW - 10, "stateinc", 3), (NOW - 5, "statedec", 2), (NOW, "comment", 2))
    assert measure(Period(NOW - 10, NOW), [history], []).shares() == [0, 0, 0.5, 0.5]


def test_the_state_before_the_range_carries_into_it_and_an_entity_without_an_alarm_is_ok():
    first = alarm(130, (50, "stateinc", 2), (110, "changestate", 1), (115, "snooze", 9999), (120, "statedec", 0))
    cancelled = alarm(160, (150, "stateinc", 3))
    last = alarm(None, (160, "stateinc", 1), (170, "statedec", 0), (250, "stateinc", 2))
    times = measure(Period(100, 200), [first, cancelled, last], [])
    assert times == StateDurations((60, 20, 10, 10), 0)
    assert (times.availability({1, 2, 3}), times.availability({2})) == (0.6, 0.9)


def test_steps_decide_during_an_alarm_and_windows_outside_of_one():
    history = alarm(60, (20, "stateinc", 2), (20, "pbhenter", 2), (30, "pbhleave", 2), (50, "pbhenter", 2))
    windows = [Period(10, 40), Period(15, 18), Period(90, inf)]
    assert measure(Period(0, 100), [history], windows) == StateDurations((40, 0, 20, 0), 40)


def test_a_range_that_is_all_maintenance_has_no_availability():
    assert measure(Period(0, 100), [], [Period(-inf, inf)]).availability({2}) is None
