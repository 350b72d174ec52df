"""Whether an alert that Prometheus posts directly still fires, although its end time has passed."""

from datetime import UTC, datetime

import pytest

from canopsis.sources import slow_clock

START = 1_700_000_000


def direct_alert(starts, ends, name="Down"):
    starts_at, ends_at = (datetime.fromtimestamp(moment, UTC).isoformat() for moment in (starts, ends))
    return {"labels": {"alertname": name, "instance": "db1"}, "startsAt": starts_at, "endsAt": ends_at}


def seconds_left(reports, *, at, ends, name="Down", starts=-90_000):
    """Post an alert, and return for how long it fires. Times are seconds after ``START``."""
    alert, now = direct_alert(START + starts, START + ends, name), START + at
    reports |= slow_clock.correct_end_times(slow_clock.find_doubtful_alerts([alert], now), reports, now)
    return max(0, datetime.fromisoformat(alert["endsAt"]).timestamp() - now)


@pytest.mark.parametrize("behind", [200, 240, 300, 3600])
def test_a_slow_alert_fires_without_gaps_from_two_minutes_on_until_its_recovery(behind):
    reports = {}
    firing = [seconds_left(reports, at=at, ends=at - behind + 240) for at in (0, 60, 120, 120, 180)]
    resolved = [seconds_left(reports, at=at, ends=240 - behind) for at in (240, 300, 360)]
    assert (firing[2:], resolved) == ([240] * 3, [0] * 3)


def test_the_first_alert_of_a_slow_source_fires_at_once():
    reports = {}
    assert [seconds_left(reports, at=at, starts=-300, ends=at - 60) for at in (0, 60)] == [240, 240]


def test_a_late_recovery_that_looks_like_a_new_alert_ends_with_its_repeat():
    reports = {}
    assert [seconds_left(reports, at=at, starts=-300, ends=-60) for at in (0, 60, 120)] == [240, 0, 0]


def test_a_punctual_recovery_after_exactly_four_minutes_is_one():
    assert seconds_left({}, at=1, starts=-240, ends=0) == 0


def test_later_alerts_of_a_slow_source_fire_at_once():
    reports = {}
    for at in (0, 60):
        seconds_left(reports, at=at, ends=at - 60)
    assert seconds_left(reports, at=900, ends=840, name="Firing") == 240
    assert seconds_left(reports, at=900, ends=600, name="Resolved") == 0


@pytest.mark.parametrize(
    "posts",
    [
        pytest.param([(0, 0), (60, 0), (120, 0)], id="a repeated recovery"),
        pytest.param([(0, 0), (30, 30), (60, 0), (90, 30), (120, 0), (150, 30)], id="the recoveries of two replicas"),
        pytest.param([(0, -900), (1, -840), (2, -780)], id="a replayed backlog"),
    ],
)
def test_an_ended_alert_of_a_correct_clock_stays_resolved(posts):
    reports = {}
    assert not any(seconds_left(reports, at=at, ends=ends) for at, ends in posts)


def test_a_short_lifetime_that_outlasts_the_repeats_is_kept():
    reports = {}
    assert [seconds_left(reports, at=at, ends=at + 40) for at in (0, 10, 20)] == [40] * 3
