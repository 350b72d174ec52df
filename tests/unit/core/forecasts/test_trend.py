"""Trend forecasts and their resistance to false alarms. Each scenario gives the headroom at each hour."""

import random

import pytest

from canopsis.core.forecasts import trend
from canopsis.core.forecasts.trend import DAY, HOUR


def hourly_forecasts(scenario, hours):
    """Return the forecast of each hour, in days."""
    past, days_left = [], []
    for hour in range(hours):
        past = trend.add_measurement(past, 1, scenario(hour))
        left = trend.seconds_left(past)
        days_left.append(None if left is None else left / DAY)
    assert len(past) <= trend.HISTORY_HOURS
    return days_left


def warning_hours(scenario, days):
    return [hour for hour, left in enumerate(hourly_forecasts(scenario, days * 24)) if left is not None and left <= 14]


@pytest.mark.parametrize("age", [4, 8, 20])
def test_steady_growth_predicts_the_time_left(age):
    assert hourly_forecasts(lambda hour: (age + 9) * 24 - hour - 1, age * 24)[-1] == pytest.approx(9)


def test_forecast_accounts_for_nightly_peaks():
    days_left = hourly_forecasts(lambda hour: 30 * 24 + 200 - hour - (200 if hour % 24 == 3 else 0), 21 * 24)
    assert all(8.5 <= left <= 11 for left in days_left[-24:])


def test_forecast_tolerates_noise():
    noise = random.Random(1)
    assert hourly_forecasts(lambda hour: 29 * 24 - hour + noise.uniform(-3, 3), 20 * 24)[-1] == pytest.approx(
        9, abs=1.5
    )


@pytest.mark.parametrize(
    "scenario",
    [
        pytest.param(lambda _hour: 5, id="little room that stays"),
        pytest.param(lambda hour: 100 + hour, id="more and more room"),
        pytest.param(lambda hour: 250 - 10 * (hour % 24), id="compaction each night"),
        pytest.param(lambda hour: 250 - 10 * ((hour + 13) % 24), id="compaction each noon"),
        pytest.param(lambda hour: 100 - (30 * (hour % 24) if hour % 24 < 4 else 0), id="a nightly job"),
        pytest.param(lambda hour: 100 - 30 * (hour % 3), id="segments that expire"),
        pytest.param(lambda hour: 1000 if hour < 300 else 50, id="one import"),
        pytest.param(lambda hour: max(1000 - 50 * hour, 100), id="a young site fills its caches"),
    ],
)
def test_usage_without_sustained_growth_gives_no_warning(scenario):
    assert warning_hours(scenario, 30) == []


def test_weekly_cycle_gives_no_warning_after_eleven_days_of_history():
    assert [hour for hour in warning_hours(lambda hour: 200 - hour % 168, 40) if hour >= trend.HISTORY_HOURS] == []


def test_growth_from_a_nightly_job_is_averaged_over_the_day():
    days_left = hourly_forecasts(lambda hour: 4000 - 100 * (hour // 24) - 25 * min(hour % 24, 4), 20 * 24)
    assert all(19 <= left <= 22 for left in days_left[-24:])


def test_a_sudden_leak_is_seen_within_hours():
    days_left = hourly_forecasts(lambda hour: 1000 - 50 * max(hour - 400, 0), 404)
    assert days_left[400] is None
    assert days_left[403] * DAY == 17 * HOUR


def test_slow_growth_after_quiet_weeks_is_seen_within_days():
    assert hourly_forecasts(lambda hour: 288 - max(hour - 479, 0), 23 * 24)[-1] == pytest.approx(9)


def test_the_warning_clears_within_two_days_after_usage_stops_growing():
    assert 20 * 24 <= warning_hours(lambda hour: 600 - min(hour, 20 * 24), 30)[-1] <= 22 * 24


def test_warning_ends_when_space_is_freed():
    assert warning_hours(lambda hour: 600 - hour + (1000 if hour >= 480 else 0), 30)[-1] == 479


def test_warning_returns_in_two_days_if_too_little_space_was_freed():
    hours = warning_hours(lambda hour: 600 - hour + (100 if hour >= 480 else 0), 22)
    assert hours[-2:] == [479, 527]


def test_exhausted_resource_is_reported_after_the_first_day():
    assert hourly_forecasts(lambda _hour: -1, 26) == [None] * 24 + [0, 0]


def test_stale_or_empty_history_gives_no_forecast():
    past = [float(216 + hour) for hour in range(trend.HISTORY_HOURS)]
    assert trend.seconds_left(trend.add_measurement(past, 8, 208.0)) / DAY == pytest.approx(9, abs=0.5)
    assert trend.seconds_left(trend.add_measurement(past, 10**9, 1.0)) is None
    assert trend.seconds_left(trend.shift_history(past, 1)) is None
    assert trend.seconds_left([]) is None


def test_each_hour_records_its_lowest_headroom():
    assert trend.add_measurement(trend.add_measurement(trend.add_measurement([], 0, 5), 0, 3), 0, 4) == [3]
