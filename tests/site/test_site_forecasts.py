"""A disk-full forecast appears in the status, a metric and an alarm, and clears afterwards."""

import shutil
import time

import pytest

from canopsis.ops.forecasts import gauges, history
from tests.site.local_site import eventually

pytestmark = pytest.mark.long


def alarms(site):
    return [alarm for alarm in site.listed("alarms", search="forecast disk") if alarm["state"]]


def test_a_filling_disk_opens_a_forecast_alarm_that_later_clears(site):
    disk = gauges.read(site.prefix, None)[0]
    past = [disk.room * (1 + hour / 24 / 9) for hour in range(6 * 24)]
    history.save(site.prefix, history.History(time.time(), [history.Series("disk", disk.name, past)]))
    shutil.chown(history.path_of(site.prefix), site.prefix.owner)
    try:
        site.good("canopsis", "forecast", "--record")
        (alarm,) = eventually(lambda: alarms(site), 60, "an alarm opens")
        assert alarm["output"].startswith(f"the disk of {disk.name} is full in")
        assert site.one("status")["forecasts"][0]["state"] == "warning"
        assert b'canopsis_forecast_seconds{host="' in site.api.call("GET", "/metrics").content
        assert "limits ahead:" in site.command("canopsis", "status").out
    finally:
        raised = history.load(site.prefix).raised
        history.save(site.prefix, history.History(raised=raised))
        shutil.chown(history.path_of(site.prefix), site.prefix.owner)
        site.good("canopsis", "forecast", "--record")
    eventually(lambda: not alarms(site), 60, "the alarm ends")
    assert {forecast["state"] for forecast in site.one("status")["forecasts"]} == {"ok"}
