"""Skipping one period of a repeating window, or that period and all later ones."""

from datetime import datetime
from itertools import islice
from zoneinfo import ZoneInfo

import pytest

from canopsis.core.maintenance.periods import schedule_of
from canopsis.core.maintenance.series import Split, split_series
from canopsis.errors import InputError
from tests.unit.core.maintenance.test_window_periods import window

PARIS = ZoneInfo("Europe/Paris")
TWICE_A_DAY = "FREQ=DAILY;BYHOUR=10,22"


def series(rrule, **fields):
    return window("patching", "2030-05-01T10:00", "2030-05-01T11:00", rrule=rrule, **fields)


def in_may(text):
    return datetime.fromisoformat(f"2030-05-{text}").replace(tzinfo=PARIS)


def first_starts(document):
    periods = islice(schedule_of(document).periods(0), 4)
    return [f"{datetime.fromtimestamp(period.start, PARIS):%d %H}" for period in periods]


@pytest.mark.parametrize(
    ("rrule", "exception", "starts"),
    [
        ("FREQ=DAILY", "2030-05-02", ["01 10", "04 10", "05 10", "06 10"]),
        (TWICE_A_DAY, "2030-05-02T10:00:00", ["01 10", "01 22", "02 22", "04 10"]),
    ],
)
def test_one_period_is_skipped_by_its_date_unless_that_day_has_another(rrule, exception, starts):
    split = split_series(series(rrule, exceptions=["2030-05-03"]), in_may("02 10:00"), with_later=False)
    assert split.remainder["exceptions"] == ["2030-05-03", exception]
    assert first_starts(split.remainder) == starts


@pytest.mark.parametrize(
    ("rrule", "start", "starts", "later_rrule"),
    [
        ("FREQ=DAILY", "03 10:00", ["01 10", "02 10"], "FREQ=DAILY"),
        ("FREQ=DAILY;COUNT=5", "03 10:00", ["01 10", "02 10"], "FREQ=DAILY;COUNT=3"),
        ("FREQ=DAILY;UNTIL=20300531", "02 10:00", ["01 10"], "FREQ=DAILY;UNTIL=20300531"),
        (TWICE_A_DAY, "02 22:00", ["01 10", "01 22", "02 10"], TWICE_A_DAY),
    ],
)
def test_a_series_ends_before_a_period_and_the_later_ones_keep_its_end(rrule, start, starts, later_rrule):
    split = split_series(series(rrule), in_may(start), with_later=True)
    assert (first_starts(split.remainder), split.later_rrule) == (starts, later_rrule)


def test_nothing_remains_of_a_series_without_its_first_and_all_later_periods():
    assert split_series(series("FREQ=DAILY"), in_may("01 10:00"), with_later=True) == Split(None, "FREQ=DAILY")


def test_a_period_of_a_disabled_series_can_be_skipped():
    remainder = split_series(series("FREQ=DAILY", enabled=False), in_may("02 10:00"), with_later=False).remainder
    assert (remainder["exceptions"], remainder["enabled"]) == (["2030-05-02"], False)


@pytest.mark.parametrize(
    ("rrule", "start", "problem"),
    [
        ("", "01 10:00", "does not repeat"),
        ("FREQ=DAILY", "02 10:30", "no period of the window begins at"),
        ("FREQ=DAILY", "02 12:00", "no period of the window begins at"),
    ],
)
def test_only_the_start_of_a_period_in_a_series_is_accepted(rrule, start, problem):
    with pytest.raises(InputError, match=problem):
        split_series(series(rrule), in_may(start), with_later=False)
