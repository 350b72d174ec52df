"""From a real Icinga 2 to alarms and maintenance windows, through a real gateway and a real site."""

import time

import pytest

from tests.console.console_site import running
from tests.support.gateway import Gateway
from tests.support.icinga import real_icinga
from tests.support.servers import HOST, eventually
from tests.support.web import key_of

pytestmark = pytest.mark.long

DISK = ("db1", "Disk usage")


def test_icinga_problems_acknowledgements_downtimes_and_parents_reach_canopsis(tmp_path, server_pool):
    (tmp_path / "site").mkdir()
    with running(tmp_path / "site", server_pool) as site, real_icinga(tmp_path / "icinga") as icinga:

        def listed(path):
            return site.web.get(f"/api/v1/{path}", "operator").json["data"]

        def alarm():
            return listed("alarms?connector=icinga")[0]

        keys = {"url": icinga.url, "user": icinga.user, "password": icinga.password, "ca_file": icinga.ca_file}
        with Gateway(tmp_path, f"http://{HOST}:{site.web.port}", key_of("operator"), **{"icinga:paris": keys}):
            icinga.result("db1", "", 0)
            icinga.result(*DISK, 2)
            eventually(lambda: (alarm()["state"], alarm()["connector_name"]) == (2, "paris"))
            eventually(lambda: "sw1" in alarm()["parents"])

            icinga.act("acknowledge-problem", *DISK, author="ann", comment="seen")
            eventually(lambda: alarm()["ack"])
            assert alarm()["ack"]["author"] == "ann"
            icinga.act("remove-acknowledgement", *DISK)
            eventually(lambda: not alarm()["ack"])

            times = {"start_time": time.time(), "end_time": time.time() + 3600}
            icinga.act("schedule-downtime", *DISK, author="ann", comment="new disk", **times)
            eventually(lambda: alarm()["maintenance"])
            icinga.act("remove-downtime", *DISK)
            eventually(lambda: not alarm()["maintenance"])

            icinga.result(*DISK, 0)
            eventually(lambda: alarm()["state"] == 0)
        assert listed("unmatched-messages") == []
