"""Calculations with lists of periods."""

from canopsis.core.paging_effect.periods import summarize
from canopsis.core.paging_effect.result import UncoveredHours
from canopsis.core.schedules.schedule import Period


def test_periods_that_touch_or_overlap_are_shown_as_one():
    periods = [Period(50, 60), Period(0, 10), Period(10, 30), Period(15, 20)]

    assert summarize(periods) == UncoveredHours(0, 30, later=1)
