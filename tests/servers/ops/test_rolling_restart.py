"""A rolling restart goes on to the next host only if that cannot stop the site's last working engines."""

import pytest

from canopsis.ops.upgrade.rolling_restart import find_obstacle
from canopsis.store.coordination import leases

DENIED = "waiting for the broker: ACCESS_REFUSED"


@pytest.mark.parametrize(
    ("own", "other_state", "obstacle"),
    [
        pytest.param({"pid": 7, "state": "running"}, "running", "", id="both hosts work"),
        pytest.param({"pid": 7, "state": DENIED}, "running", f"it is {DENIED}", id="only the other host works"),
        pytest.param({"pid": 6, "state": "running"}, "running", "it is starting", id="only the old process reported"),
        pytest.param({"pid": 7, "state": DENIED}, DENIED, "", id="no host works"),
    ],
)
def test_a_restarted_engine_must_work_if_another_host_does(db, own, other_state, obstacle):
    leases.announce(db, "worker", "a", 1, own)
    leases.announce(db, "worker", "b", 1, {"pid": 7, "state": other_state})
    assert find_obstacle(db, host="a", pid=7) == obstacle
