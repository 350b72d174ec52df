"""Availability: the time in each state, without maintenance."""

from fractions import Fraction
from math import inf

import pytest

from canopsis.core.alarms.alarm import Step
from canopsis.core.alarms.muting import UNEXCUSED
from canopsis.core.availability import Totals
from canopsis.core.maintenance.availability import (
    AlarmHistory,
    MaintenancePeriod,
    StateDurations,
    intervals,
    mark_gaps,
    measure,
    totals,
)
from canopsis.core.schedules.schedule import Period

NOW = 1000.0


def alarm(resolved, *steps):
    return AlarmHistory(steps[0][0], resolved, [Step(kind, t, "", "", value, "") for t, kind, value in steps])


def test_an_empty_time_range_has_zero_time_in_each_state_and_no_availability():
    timeline = intervals(Period(NOW, NOW), [], [])
    assert (measure(timeline).shares(), totals(timeline, {1, 2, 3}).availability) == ([0, 0, 0, 0], None)


def test_shares_are_proportional_to_time_in_each_state():
    history = alarm(None, (NOW - 10, "stateinc", 3), (NOW - 5, "statedec", 2), (NOW, "comment", 2))
    assert measure(intervals(Period(NOW - 10, NOW), [history], [])).shares() == [0, 0, 0.5, 0.5]


def test_the_state_before_the_range_carries_into_it_and_an_entity_without_an_alarm_is_ok():
    first = alarm(130, (50, "stateinc", 2), (110, "changestate", 1), (115, "snooze", 9999), (120, "statedec", 0))
    cancelled = alarm(160, (150, "stateinc", 3))
    last = alarm(None, (160, "stateinc", 1), (170, "statedec", 0), (250, "stateinc", 2))
    timeline = intervals(Period(100, 200), [first, cancelled, last], [])
    assert measure(timeline) == StateDurations((60, 20, 10, 10), 0)
    assert [totals(timeline, down).availability for down in ({1, 2, 3}, {2})] == [Fraction("0.6"), Fraction("0.9")]


def test_maintenance_time_comes_from_alarm_history_if_any_and_otherwise_from_windows():
    history = alarm(60, (20, "stateinc", 2), (20, "pbhenter", 2), (30, "pbhleave", 2), (50, "pbhenter", 2))
    windows = [MaintenancePeriod(10, 40), MaintenancePeriod(15, 18), MaintenancePeriod(90, inf)]
    assert measure(intervals(Period(0, 100), [history], windows)) == StateDurations((40, 0, 20, 0), 40)


def test_a_range_that_is_all_maintenance_has_no_availability():
    assert totals(intervals(Period(0, 100), [], [MaintenancePeriod(-inf, inf)]), {2}).availability is None


def test_maintenance_that_counts_as_downtime_does_not_change_availability():
    muted = Step("pbhenter", 20, "", "", 2, "", {UNEXCUSED: 1})
    history = AlarmHistory(20, 60, [Step("stateinc", 20, "", "", 2, ""), muted])
    window = MaintenancePeriod(10, 90, excuses_downtime=False)
    assert measure(intervals(Period(0, 100), [history], [window])) == StateDurations((60, 0, 40, 0), 0)


def test_there_is_no_data_while_all_sources_are_silent():
    silences = [[Period(10, 50)], [Period(30, 70)]]
    assert measure(intervals(Period(0, 100), [], [], silences)) == StateDurations((80, 0, 0, 0), 0, 20)


@pytest.mark.parametrize(
    ("gaps", "down", "expected"),
    [
        pytest.param([], {1, 2}, Totals(up=80, down=20), id="no gap"),
        pytest.param([Period(-10, 10), Period(90, 110)], {1, 2}, Totals(up=60, down=20, no_data=20), id="while OK"),
        pytest.param([Period(30, 50)], {1, 2}, Totals(up=70, down=20, no_data=10), id="an outage begins in the gap"),
        pytest.param([Period(30, 50)], {2}, Totals(up=80, no_data=20), id="a warning that counts as up"),
    ],
)
def test_while_canopsis_is_down_there_is_no_uptime_but_a_known_outage_counts(gaps, down, expected):
    timeline = intervals(Period(0, 100), [alarm(60, (40, "stateinc", 1))], [])
    assert totals(mark_gaps(timeline, gaps, down), down) == expected
