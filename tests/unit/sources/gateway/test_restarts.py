"""Which traps show that their device has restarted."""

import pytest

from canopsis.sources.gateway.restarts import Uptime, has_restarted, is_failure

DAY = 86_400


@pytest.mark.parametrize(
    ("name", "before", "after", "elapsed", "expected"),
    [
        pytest.param("linkDown", 9000, 60, 600, True, id="lower uptime"),
        pytest.param("linkDown", 60, 90, 600, True, id="higher uptime, but started since"),
        pytest.param("coldStart", 0, 0, 600, True, id="start trap"),
        pytest.param("linkDown", 60, 660, 600, False, id="repeat"),
        pytest.param("linkDown", 1, 30 * DAY - 300, 30 * DAY, False, id="slow clock"),
        pytest.param("linkDown", 0, 0, 600, False, id="constant uptime"),
        pytest.param("linkDown", 61, 60, 1, False, id="reordered"),
    ],
)
def test_a_restart_is_recognised_from_two_uptimes(name, before, after, elapsed, expected):
    assert has_restarted({"name": name}, Uptime(before, 0), Uptime(after, elapsed)) is expected


@pytest.mark.parametrize(
    ("event", "expected"),
    [
        ({"state": "2"}, True),
        ({"state": 1, "alert_fingerprint": "message", "alert_ends": 900}, True),
        ({"state": "0"}, False),
        ({"state": "broken"}, False),
        ({"state": 2, "alert_fingerprint": "fan 1"}, True),
        ({"state": 2, "event_type": "log"}, False),
    ],
)
def test_a_device_restart_renews_only_a_failure(event, expected):
    assert is_failure(event) is expected
