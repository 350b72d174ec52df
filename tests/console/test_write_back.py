"""Acknowledgements travel between a real Icinga 2 and a real site, in both directions and without an echo."""

import time

import pytest
from playwright.sync_api import expect

from tests.console.browser import visiting
from tests.console.console_site import ENGINES, running
from tests.support.gateway import Gateway
from tests.support.icinga import real_icinga
from tests.support.servers import HOST, eventually
from tests.support.web import key_of

pytestmark = pytest.mark.long

DISK = ("db1", "Disk usage")


def seconds_until(condition):
    began = time.monotonic()
    eventually(condition)
    return round(time.monotonic() - began, 2)


def test_acknowledgements_sync_between_canopsis_and_icinga_without_duplicates(
    browser, tmp_path, server_pool, record_property
):
    (tmp_path / "site").mkdir()
    with (
        running(tmp_path / "site", server_pool, (*ENGINES, "sender")) as site,
        real_icinga(tmp_path / "icinga") as icinga,
    ):

        def listed(path):
            return site.web.get(f"/api/v1/{path}", "operator").json["data"]

        def is_acknowledged_here():
            return bool(listed("alarms?connector=icinga")[0]["ack"])

        def is_acknowledged_there():
            return bool(icinga.call("GET", "/v1/objects/services")["results"][0]["attrs"]["acknowledgement"])

        def act(action):
            assert site.web.post(f"/api/v1/alarms/{alarm_id}/{action}", {"message": "on it"}).status == 202

        keys = {"url": icinga.url, "user": icinga.user, "password": icinga.password, "ca_file": icinga.ca_file}
        rule = {"id": "back", "pattern": {"connector": "icinga"}, "notifier": "write-back-icinga", "settings": keys}
        assert site.web.post("/api/v1/notification-rules", rule, "admin").status == 201
        assert site.web.post("/api/v1/notification-rules/back/test", {}, "admin").status == 202
        with Gateway(tmp_path, f"http://{HOST}:{site.web.port}", key_of("operator"), **{"icinga:paris": keys}):
            icinga.result(*DISK, 2)
            eventually(lambda: listed("alarms?connector=icinga") and listed("notifications?state=sent"))
            alarm_id = listed("alarms?connector=icinga")[0]["_id"]

            icinga.act("acknowledge-problem", *DISK, author="bob", comment="seen")
            record_property("seconds from Icinga", seconds_until(is_acknowledged_here))
            icinga.act("remove-acknowledgement", *DISK)
            eventually(lambda: not is_acknowledged_here())
            act("ack")
            record_property("seconds to Icinga", seconds_until(is_acknowledged_there))
            act("ackremove")
            eventually(lambda: not is_acknowledged_there())
            # This check follows any echo in the stream.
            icinga.result(*DISK, 1)
            eventually(lambda: listed("alarms?connector=icinga")[0]["state"] == 1)

        steps = [step["type"] for step in listed(f"alarms/{alarm_id}/steps")]
        assert (steps.count("ack"), steps.count("ackremove")) == (2, 2)
        assert sorted(notification["receipt"].split(" for ")[0] for notification in listed("notifications")) == [
            "Icinga accepts the login; nothing was written",
            "Successfully acknowledged problem",
            "Successfully removed acknowledgement",
        ]
        with visiting(browser, site) as visitor:
            visitor.log_in()
            visitor.open(f"screen=alarms&item={alarm_id}")
            expect(visitor.page.get_by_text("Successfully acknowledged problem")).to_be_visible()
            expect(
                visitor.page.get_by_text("No notification rule matches this alarm. Nobody was told.")
            ).to_be_visible()
            visitor.take_picture("write-back")
