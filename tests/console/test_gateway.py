"""From a device to an alarm, through a real gateway and a real site."""

import signal
import smtplib
import threading
import time
from collections import Counter
from contextlib import suppress
from email.utils import formatdate
from random import Random

import pytest
from playwright.sync_api import expect

from canopsis.store.history import event_log, segments
from tests.console.browser import visiting
from tests.console.console_site import running
from tests.support.gateway import ADDRESS, LINK_DOWN, LINK_UP, V2C, Gateway, interface
from tests.support.servers import HOST, eventually, free_port
from tests.support.web import key_of
from tests.unit.formats.test_snmp import ACME, MIB, SMI

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    with running(tmp_path_factory.mktemp("gateway"), server_pool) as site:
        yield site


def url_of(site):
    return f"http://{HOST}:{site.web.port}"


@pytest.fixture(scope="module")
def gateway(site, tmp_path_factory):
    with Gateway(tmp_path_factory.mktemp("prefix"), url_of(site), key_of("operator")) as gateway:
        yield gateway


def states(site, connector):
    """Return the states of a connector's alarms, without those of the test that kills its own gateway."""
    alarms = site.db.alarms.find({"connector": connector, "connector_name": {"$not": {"$regex": "^killed"}}})
    return {alarm["resource"]: alarm["state"] for alarm in alarms}


def test_link_up_clears_the_alarm_of_its_own_interface(site, gateway):
    gateway.snmp("snmptrap", ("-v", "1", "-c", "public"), "1.3.6.1.4.1.9", HOST, "2", "0", "", *interface(7))
    gateway.snmp("snmpinform", V2C, "", LINK_DOWN, *interface(7))
    gateway.snmp("snmptrap", V2C, "", LINK_DOWN, *interface(8))
    eventually(lambda: states(site, "snmp") == {"interface 7": 2, "interface 8": 2})
    gateway.snmp("snmptrap", V2C, "", LINK_UP, *interface(7))
    eventually(lambda: states(site, "snmp") == {"interface 7": 0, "interface 8": 2})


def test_one_click_turns_an_unmatched_line_into_a_mapper(browser, site, gateway, canopsis):
    for disk in ("sda1", "sdb2"):
        gateway.logger("--udp", "-t", "smartd", f"Device {disk} has <b>failed</b>")
    eventually(lambda: [x["count"] for x in site.web.get("/api/v1/unmatched-messages", "operator").json["data"]] == [2])
    [pattern_id, *row] = canopsis("gateway", "unmatched")[1].splitlines()[1].split()
    assert row[-5:] == ["smartd:", "Device", "*", "has", "<b>failed</b>"]
    assert "id: syslog-smartd" in canopsis("gateway", "draft", pattern_id)[1]

    with visiting(browser, site) as visitor:
        page = visitor.page
        visitor.log_in()
        visitor.open("screen=unmatched-messages")
        page.get_by_text("smartd: Device * has <b>failed</b>").click()
        expect(page.locator(".drawer pre")).to_contain_text("Device sdb2 has")
        assert visitor.accessibility_violations() == []
        visitor.take_picture("unmatched")
        page.get_by_role("button", name="Start a mapper from this").click()
        expect(page.get_by_role("dialog")).to_be_visible()
        visitor.take_picture("unmatched-mapper")
        page.get_by_role("dialog").get_by_role("button", name="Save").click()
        expect(visitor.status_message("Saved.")).to_be_visible()

    def opens_an_alarm():
        gateway.logger("--udp", "-t", "smartd", "Device sdc3 has <b>failed</b>")
        return states(site, "syslog") == {"smartd": 1}

    eventually(opens_an_alarm)


def test_mibs_are_imported_after_their_problems_and_plan_were_shown(browser, site):
    def choose(**texts):
        files = [
            {"name": name, "mimeType": "text/plain", "buffer": text.encode("utf-16")} for name, text in texts.items()
        ]
        dialog.get_by_label("Files").set_input_files(files)

    with visiting(browser, site) as visitor:
        visitor.log_in()
        visitor.open("screen=unmatched-messages")
        visitor.page.get_by_role("button", name="Import MIBs").click()
        dialog = visitor.page.get_by_role("dialog")
        choose(acme=MIB)
        expect(dialog).to_contain_text("add the file of ACME-SMI")
        expect(dialog.get_by_role("button", name="Import", exact=True)).to_be_disabled()
        choose(acme=MIB, smi=SMI, readme="<b>Read me</b>")
        expect(dialog).to_contain_text("Create table snmp-names")
        assert visitor.accessibility_violations() == []
        visitor.take_picture("import-mibs")
        dialog.get_by_role("button", name="Import", exact=True).click()
        expect(visitor.status_message("Saved.")).to_be_visible()
    assert site.web.get("/api/v1/tables/snmp-names").json["data"][0]["rows"][f"{ACME}.0.1"] == {"name": "fanFailed"}


ANY_MAIL = {
    "id": "ups",
    "pattern": {"kind": "mail"},
    "fields": {"component": "ups", "resource": "$.subject", "state": 2},
    "tests": [{"payload": {"kind": "mail", "subject": "a"}, "events": [{"resource": "a"}]}],
}


def test_killing_the_gateway_loses_and_duplicates_no_confirmed_message(site, tmp_path):
    """The gateway is killed while mails and informs arrive: first without a site, then while it forwards."""
    site.web.post("/api/v1/mappers", ANY_MAIL, "admin")
    kills, outage = 20, 300
    name, began = f"killed{kills}", time.monotonic()
    gateway = Gateway(tmp_path, f"http://{HOST}:{free_port()}", gateway={"name": name})
    confirmed, is_done, random = [], threading.Event(), Random(51)

    def send_mail(number):
        headers = f"Subject: {name} {number}\r\nMessage-ID: <{number}@{name}>\r\nDate: {formatdate(1_790_000_000)}\r\n"
        while True:
            with suppress(OSError), smtplib.SMTP(HOST, gateway.smtp_port, timeout=10) as server:
                server.sendmail("ups@example.org", ADDRESS, f"{headers}\r\n")
                return f"{name} {number}"
            time.sleep(0.05)  # noqa: TID251 - the mail client's retry delay

    def send_inform(number):
        index = kills * 100_000 + number
        assert gateway.snmp("snmpinform", (*V2C, "-t", "0.2", "-r", "300"), "", LINK_DOWN, *interface(index)) == 0
        return f"interface {index}"

    def keep_sending(send):
        for number in range(100_000):
            confirmed.append(send(number))
            if is_done.is_set():
                return

    senders = [threading.Thread(target=keep_sending, args=(send,), daemon=True) for send in (send_mail, send_inform)]
    gateway.start()
    for sender in senders:
        sender.start()
    for kill in range(kills):
        if kill == kills // 2:
            time.sleep(max(0, began + outage - time.monotonic()))  # noqa: TID251 - the outage
            gateway.point_to(url_of(site), key_of("operator"))
        enough = len(confirmed) + random.randint(10, 40)
        eventually(lambda: len(confirmed) >= enough)  # noqa: B023 - it is called in this round
        gateway.stop(signal.SIGKILL)
        gateway.start()
    is_done.set()
    for sender in senders:
        sender.join()
    eventually(lambda: not list((gateway.folder / "spool").glob("*.json")))
    gateway.stop()

    def stored():
        groups = (group for segment in site.db[event_log.COLLECTION].find() for group in segments.groups(segment))
        own = (event for group in groups for event in group.events if event.connector_name == name)
        return Counter(event.resource for event in own if event.connector != "gateway")

    eventually(lambda: stored().keys() >= set(confirmed), 300)
    assert stored() == Counter(confirmed)
