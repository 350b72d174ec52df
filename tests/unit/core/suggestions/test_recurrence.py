"""Checks that fail at the same time every week."""

from zoneinfo import ZoneInfo

import pytest

from canopsis.core.suggestions.recurrence import find_recurrence
from tests.unit.core.suggestions.past import HOUR, alarm, at


@pytest.mark.parametrize(("weeks", "hours", "recurs"), [(4, 1, True), (3, 1, False), (4, 5, False)])
def test_a_failure_counts_as_weekly_after_four_weeks_if_it_clears_within_four_hours(weeks, hours, recurs):
    alarms = [alarm("db", at(7 * week, 4), hours * HOUR) for week in range(weeks)]
    assert (find_recurrence(alarms, ZoneInfo("Europe/Paris"), at(7 * weeks)) is not None) is recurs
