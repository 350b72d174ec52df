"""Named calendar periods."""

import pytest

from canopsis.core.schedules.periods import CalendarPeriod
from canopsis.errors import InputError


@pytest.mark.parametrize(
    ("name", "previous"),
    [
        ("2026", "2025"),
        ("2026-q1", "2025-Q4"),
        ("2026-03", "2026-02"),
        ("2027-W01", "2026-W53"),
        ("2026-03-01", "2026-02-28"),
        ("2026-03-01/2026-03-10", "2026-02-19/2026-02-28"),
    ],
)
def test_the_previous_period_uses_the_same_calendar_unit_or_number_of_days(name, previous):
    assert CalendarPeriod.named(name).previous() == CalendarPeriod.named(previous)


@pytest.mark.parametrize(
    "name",
    [
        "2026-03-10/2026-03-01",
        "2020-01-01/2026-01-01",
        "2026-02-30/2026-03-01",
        "2026-01-01/9999-12-31",
        "9999",
        "June",
    ],
)
def test_an_impossible_or_too_long_period_is_rejected(name):
    with pytest.raises(InputError, match="a first and a last day"):
        CalendarPeriod.named(name)
