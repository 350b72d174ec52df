"""The write-back notifiers against the real Icinga, Nagios, Zabbix and Alertmanager."""

import socket
import time
from contextlib import closing
from dataclasses import replace
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.core.decoding.normalise import decode
from canopsis.errors import DeliveryError
from canopsis.notifiers.write_back import icinga as icinga_notifier
from canopsis.notifiers.write_back.tool import ALREADY_ACKNOWLEDGED, NOTHING_TO_REMOVE, PROBLEM_ENDED
from tests.servers.api.test_alertmanager import Alertmanager
from tests.support.clocked import Clocked
from tests.support.gateway import Gateway
from tests.support.icinga import real_icinga
from tests.support.monitoring_tools import IcingaTool, NagiosTool, ZabbixTool
from tests.support.nagios import real_nagios
from tests.support.servers import HOST, eventually
from tests.support.zabbix import real_zabbix

pytestmark = pytest.mark.long

SERVICE = "db1/Disk usage"


@pytest.fixture(scope="module", params=[IcingaTool, NagiosTool, ZabbixTool], ids=lambda each: each.name)
def server(request, tmp_path_factory):
    with request.param.server(tmp_path_factory.mktemp(request.param.name)) as running:
        yield request.param(running)


@pytest.fixture
def tool(server, site):
    """A tool with a new problem, and its alarm."""
    site.write_back_to(server.name, **server.settings)
    server.result(0)
    server.result(2)
    site.check(2, SERVICE)
    return server


def delivered(site, message=None):
    """Deliver a message, and retry as the sender does. Return the receipt."""
    [message], receipts = [message] if message else site.take(), []

    def attempt():
        try:
            receipts.append(site.deliver(message))
        except DeliveryError as error:
            if not error.again:
                raise
        return receipts

    eventually(attempt)
    return receipts[0]


def test_an_acknowledgement_is_written_once_and_removed_again(site, tool):
    site.act("ack", SERVICE, output="on it;\n[1] SHUTDOWN_PROGRAM é")
    [message] = site.take()
    assert not delivered(site, message).startswith("nothing")
    assert delivered(site, message) == ALREADY_ACKNOWLEDGED
    text = "on it, [1] SHUTDOWN_PROGRAM e" if tool.name == "nagios" else "on it; [1] SHUTDOWN_PROGRAM é"
    assert tool.acknowledgement().startswith(f"ann: {text} [Canopsis ")
    site.act("ackremove", SERVICE)
    delivered(site)
    eventually(lambda: not tool.acknowledgement())


def test_an_acknowledgement_stays_when_the_problem_gets_better(site, tool):
    site.act("ack", SERVICE)
    delivered(site)
    eventually(tool.acknowledgement)
    tool.result(1)
    assert tool.acknowledgement()


def test_an_acknowledgement_is_retried_while_the_tool_is_down(site, tool):
    site.act("ack", SERVICE)
    [message] = site.take()
    with socket.socket() as not_listening:
        not_listening.bind((HOST, 0))
        with pytest.raises(DeliveryError) as caught:
            site.deliver(message, url=f"https://{HOST}:{not_listening.getsockname()[1]}")
    assert caught.value.again
    delivered(site, message)
    eventually(tool.acknowledgement)


def test_a_semicolon_in_a_name_cannot_select_another_service(site, tool):
    site.check(2, "db1;Disk usage")
    site.act("ack", "db1;Disk usage")
    with pytest.raises(DeliveryError) as caught:
        site.deliver()
    assert (caught.value.again, bool(tool.acknowledgement())) == (False, False)


def test_an_acknowledgement_made_by_someone_else_is_not_replaced_or_removed(site, tool):
    tool.acknowledge()
    eventually(tool.acknowledgement)
    site.act("ack", SERVICE)
    assert delivered(site) == ALREADY_ACKNOWLEDGED
    site.act("ackremove", SERVICE)
    assert delivered(site) == NOTHING_TO_REMOVE
    assert tool.acknowledgement() == "mine"


def test_a_delayed_acknowledgement_does_not_land_on_a_later_problem(site, tool):
    site.act("ack", SERVICE)
    # Nagios and Zabbix keep whole seconds.
    eventually(lambda: time.time() > site.now + 1)
    tool.result(0)
    tool.result(2)
    assert delivered(site) == PROBLEM_ENDED
    assert not tool.acknowledgement()


def test_a_window_is_synced_to_a_downtime_without_touching_other_downtimes(site, tool):
    start = int(site.now) // 60 * 60
    foreign_stop = start + 1800
    tool.add_downtime(start, foreign_stop)
    eventually(tool.downtime_ends)
    for stop in (start + 3600, start + 7200):
        times = {name: datetime.fromtimestamp(at, UTC).isoformat() for name, at in (("start", start), ("stop", stop))}
        site.save("maintenance-window", "work", hosts=["db1", "unknown"], **times)
        [message] = site.take()
        delivered(site, message)
        assert delivered(site, message) in ("downtimes: 0 scheduled, 0 removed", "hosts in the maintenance: 1")
        assert tool.downtime_ends() == {stop, foreign_stop}
    site.delete("maintenance-window", "work")
    delivered(site)
    eventually(lambda: tool.downtime_ends() == {foreign_stop})


def test_a_wrong_login_fails_at_once(site, tool):
    site.act("ack", SERVICE)
    with pytest.raises(DeliveryError) as caught:
        site.deliver(**tool.wrong)
    assert not caught.value.again


def test_icinga_downtime_requests_use_no_filter_expression_and_skip_unknown_hosts(site, tmp_path, monkeypatch):
    bodies, send = [], icinga_notifier.request

    def record(settings, method, url, body, *more, **options):
        bodies.append(body)
        return send(settings, method, url, body, *more, **options)

    monkeypatch.setattr(icinga_notifier, "request", record)
    monkeypatch.setattr(icinga_notifier, "_NAMES_PER_REQUEST", 1)
    with real_icinga(tmp_path) as icinga:
        tool = IcingaTool(icinga)
        site.write_back_to("icinga", **tool.settings)
        tool.result(2)
        site.check(2, SERVICE)
        for action in ("ack", "ackremove"):
            site.act(action, SERVICE)
            assert delivered(site).startswith("Successfully")
        pause = {"type": "pause", "start": datetime.now(UTC).isoformat()}
        site.save("maintenance-window", "work", hosts=["absent", "db1", "unknown"], **pause)
        assert delivered(site) == "downtimes: 2 scheduled, 0 removed"
        site.save("maintenance-window", "elsewhere", hosts=["unknown"], **pause)
        assert delivered(site) == "downtimes: 0 scheduled, 0 removed"
    assert [body for body in bodies if "filter" in body] == []


def test_a_wrong_nagios_time_zone_gives_an_error_that_names_the_settings(site, tmp_path):
    with real_nagios(tmp_path) as nagios:
        site.write_back_to("nagios", **NagiosTool(nagios).settings)
        site.save("maintenance-window", "work", hosts=["db1"], type="pause", start=datetime.now(UTC).isoformat())
        with pytest.raises(DeliveryError, match="correct the settings date_format and timezone"):
            site.deliver(timezone="UTC")


def test_the_gateway_reads_zabbix_without_echoing_written_back_actions(site, mongodb, tmp_path):
    def publish(messages):
        for message in messages:
            site.send(*decode(message.body))

    def forward(count):
        """Wait for that many messages in all, and post the new ones. Return the alarm."""
        eventually(lambda: len(spooled()) >= count)
        messages = spooled()
        assert len(messages) == count
        web.now = time.time()
        web.data("POST", "/sources/gateway/gw1", [message for message in messages if message not in forwarded])
        forwarded[:] = messages
        return site.alarm(SERVICE)

    def spooled():
        return [message for message in gateway.spooled() if message["kind"] == "zabbix"]

    database = MongoDatabase(replace(mongodb.settings(), database=site.db.name))
    with closing(database), real_zabbix(tmp_path) as zabbix:
        tool, forwarded = ZabbixTool(zabbix), []
        site.write_back_to("zabbix", connector="zabbix", **tool.settings)
        web = Clocked(database, site.db, site.now, SimpleNamespace(publish=publish))
        zabbix.result(2)
        with Gateway(tmp_path / "gateway", **{"zabbix:z1": tool.settings}) as gateway:
            alarm = forward(1)
            assert (alarm["state"], alarm["connector_name"]) == (2, "z1")
            assert forwarded[0]["event"]["groups"] == ["Linux servers"]

            tool.acknowledge()
            acknowledgement = forward(2)["ack"]
            assert (acknowledgement["author"], acknowledgement["message"], site.take()) == ("Admin", "mine", [])
            zabbix.call("event.acknowledge", {"eventids": zabbix.problems()[0]["eventid"], "action": 16})
            assert (forward(3)["ack"], site.take()) == (None, [])

            state = gateway.folder / "zabbix-z1.json"
            for action in ("ack", "ackremove"):
                before = state.read_text()
                site.act(action, SERVICE)
                assert not delivered(site).startswith("nothing")
                eventually(lambda before=before: state.read_text() != before)
            assert len(spooled()) == 3

        for value in (0, 2, 0):
            zabbix.result(value)
        with gateway:
            assert forward(6)["state"] == 0
        assert [message["event"]["value"] for message in forwarded[3:]] == [0, 1, 0]
        assert 0 < int(forwarded[4]["event"]["clock"]) <= int(forwarded[5]["event"]["clock"])


def test_alertmanager_silences_an_alert_until_it_recovers(site, tmp_path):
    labels = {"alertname": "DiskFull", "instance": "db1:9100"}
    alert = {"alert_fingerprint": "f1", "alert_labels": labels}
    with Alertmanager(tmp_path / "alertmanager", receiver="webhook_configs: []").running() as alertmanager:
        site.write_back_to("alertmanager", url=f"http://{HOST}:{alertmanager.port}")
        assert alertmanager.call("POST", "/api/v2/alerts", [{"labels": labels}]) == 200
        site.check(2, SERVICE, **alert)
        site.act("ack", SERVICE)
        with pytest.raises(DeliveryError, match="would then not report the recovery"):
            site.deliver()

        site.check(2, SERVICE, alert_ends=site.now + 300, **alert)
        site.act("ack", SERVICE, output="on it")
        [message] = site.take()
        silence = site.deliver(message).removeprefix("made the silence ")
        assert site.deliver(message) == ALREADY_ACKNOWLEDGED
        site.check(0, SERVICE, **alert)
        assert site.deliver() == f"ended the silence {silence}"
