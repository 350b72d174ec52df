"""An acknowledgement ends with its problem, even if the alert only became milder."""

import pytest

from canopsis.core.alarms.alerts import firing_alerts
from tests.unit.core.notifications.paging.site import MINUTE, Site, rule


@pytest.mark.parametrize(
    ("target", "minutes", "acknowledged"),
    [
        pytest.param({"alert_fingerprint": "disk"}, 4, ["disk"], id="the problem goes on"),
        pytest.param({"alert_fingerprint": "disk"}, 6, [], id="ack of the alert"),
        pytest.param({}, 6, ["load"], id="ack of the alarm"),
    ],
)
def test_an_alert_that_is_critical_again_after_five_minutes_of_warning_loses_its_ack(target, minutes, acknowledged):
    site = Site(rule())
    site.fire("disk")
    site.fire("load")
    site.act("ack", **target)
    site.fire("disk", state=1)
    site.wait(minutes * MINUTE)
    site.fire("disk")
    assert [alert.fingerprint for alert in firing_alerts(site.alarm) if alert.find_mark("ack")] == acknowledged
