"""A schedule that is limited to weekly hours."""

from datetime import UTC, datetime

from canopsis.core.schedules.limited_schedule import LimitedSchedule
from canopsis.core.schedules.schedule import Period


def monday(hour):
    return datetime(2030, 1, 7, hour, tzinfo=UTC)


def test_a_schedule_that_ends_within_its_hours_has_no_later_period():
    schedule = LimitedSchedule(
        monday(0), monday(12), rrule="", timezone="UTC", exceptions=(), hours=["Mon-Fri 09:00-17:00"], holidays=()
    )
    assert list(schedule.periods(monday(0).timestamp())) == [Period(monday(9).timestamp(), monday(12).timestamp())]
    assert schedule.next(monday(12).timestamp()) is None
