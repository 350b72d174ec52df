"""The states, messages and order of forecasts."""

import pytest

from canopsis.core.forecasts import forecast
from canopsis.core.forecasts.forecast import Limit
from canopsis.core.forecasts.trend import DAY


@pytest.mark.parametrize(
    ("limit", "state", "what"),
    [
        (Limit("memory"), "ok", "memory: no end in sight"),
        (Limit("disk", "var/{log}", 14 * DAY + 1), "ok", "the disk of var/{log} is full in 14 days"),
        (Limit("disk", "var/log", 9.5 * DAY), "warning", "the disk of var/log is full in 9 days"),
        (Limit("queue", "", DAY), "critical", "the queues hold 100,000 messages in 24 hours"),
        (Limit("memory", "", 60), "critical", "the memory runs out in less than 2 hours"),
        (Limit("certificate", "a.pem", 0), "critical", "the certificate a.pem has expired"),
    ],
)
def test_time_left_determines_the_state_and_message(limit, state, what):
    built_forecast = forecast.build_forecast("h1", limit)
    assert (built_forecast.state, built_forecast.what) == (state, what)
    assert not built_forecast.problem().is_fault


def test_time_left_decreases_with_the_age_of_the_report():
    assert [forecast.build_forecast("h1", Limit("memory", "", 100), age).left for age in (40, 400)] == [60, 0]


def test_forecasts_are_sorted_by_urgency_with_one_entry_for_the_queues():
    reports = [("h1", Limit("memory")), ("h2", Limit("memory")), ("h1", Limit("queue")), ("h2", Limit("queue", "", 5))]
    forecasts = forecast.soonest_first(forecast.build_forecast(*report) for report in reports)
    assert [(host_forecast.problem().where, host_forecast.left) for host_forecast in forecasts] == [
        ("the broker", 5),
        ("host h1", None),
        ("host h2", None),
    ]
