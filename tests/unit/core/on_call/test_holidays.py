"""A holiday has the hours of a Sunday."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.shifts import between
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError

PARIS = ZoneInfo("Europe/Paris")
NIGHTS = ["Mon-Fri 18:00-09:00", "Sat,Sun", "Mon 00:00-09:00"]
OFFICE = ["Mon-Fri 09:00-18:00"]


def covered(hours, holidays, *days):
    fields = {"id": "ops", "members": ["ann", "bob"], "start": "2026-01-05T09:00", "timezone": PARIS.key}
    rota = parse(Rota, fields | {"hours": hours, "holidays": holidays})
    shifts = between(rota, *(datetime.fromisoformat(day).replace(tzinfo=PARIS).timestamp() for day in days))
    return [
        " to ".join(f"{datetime.fromtimestamp(edge, PARIS):%d %b %H}" for edge in (shift.start, shift.stop))
        for shift in shifts
        if shift.contacts
    ]


def test_the_night_rota_takes_a_holiday_from_the_office_rota_without_a_gap():
    week = ["07-14"], "2026-07-13T09:00", "2026-07-15T18:00"
    assert covered(OFFICE, *week) == ["13 Jul 09 to 13 Jul 18", "15 Jul 09 to 15 Jul 18"]
    assert covered(NIGHTS, *week) == ["13 Jul 18 to 15 Jul 09"]


def test_holidays_may_last_for_months():
    assert covered(OFFICE, ["2026-06-01/2026-09-09"], "2026-06-01", "2026-09-11") == ["10 Sep 09 to 10 Sep 18"]


@pytest.mark.parametrize("hours", [NIGHTS, OFFICE, []])
def test_other_days_and_clock_changes_are_not_affected(hours):
    year = "2026-01-01", "2026-12-24"
    assert covered(hours, ["12-25"], *year) == covered(hours, [], *year)


def test_an_invalid_holiday_is_rejected():
    with pytest.raises(InputError, match=r"holidays\[0\]: '25-12'"):
        parse(Rota, {"id": "ops", "holidays": ["25-12"]})
