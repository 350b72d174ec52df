"""How long a source may be silent, given the repeats of its Watchdog alert."""

import pytest

from canopsis.core.entities.watchdog_alert import WatchdogRepeats


def timeout_after(*arrivals):
    """Return the timeout after a first Watchdog at 0 and its repeats at these times."""
    repeats = WatchdogRepeats(0.0)
    for received_at in arrivals:
        repeats = repeats.record(received_at, is_repeat=True)
    return repeats.compute_timeout(None, repeats.last)


@pytest.mark.parametrize(
    ("arrivals", "timeout"),
    [
        pytest.param([], None, id="not measured yet"),
        pytest.param([302], 900, id="one interval"),
        pytest.param([46], 180, id="at least three minutes"),
        pytest.param([5, 300, 305, 600, 605], 900, id="copies from a cluster"),
        pytest.param([300, 600, 7800], 900, id="one outage"),
        pytest.param([3600, 7200, 10_800, 11_100, 11_400], 900, id="a shortened interval"),
    ],
)
def test_a_source_is_silent_after_three_repeat_intervals(arrivals, timeout):
    assert timeout_after(*arrivals) == timeout


def test_a_watchdog_that_was_sent_early_with_its_group_does_not_shorten_the_interval():
    repeats = WatchdogRepeats(0.0).record(60.0, is_repeat=False)
    assert repeats.compute_timeout(None, 60.0) is None
    assert repeats.record(360.0, is_repeat=True).compute_timeout(None, 360.0) == 900


@pytest.mark.parametrize(("ends_at", "timeout"), [(1240.0, 240), (990.0, 900)], ids=["future", "past"])
def test_a_future_end_time_of_the_watchdog_takes_precedence_over_the_measured_interval(ends_at, timeout):
    assert WatchdogRepeats(1000.0, intervals=(300.0,)).compute_timeout(ends_at, 1000.0) == timeout
