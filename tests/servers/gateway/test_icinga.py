"""A real gateway reads a real Icinga 2."""

import re
import time
from pathlib import Path

import pytest

from tests.support.gateway import Gateway
from tests.support.icinga import NODE, real_icinga
from tests.support.servers import HOST, eventually

pytestmark = pytest.mark.long

DISK = ("db1", "Disk usage")
OWN = "Seen [Canopsis K7QX-27AB]"


@pytest.fixture
def icinga(tmp_path):
    with real_icinga(tmp_path / "icinga") as icinga:
        yield icinga


def gateway_of(icinga, folder, sections=None, **keys):
    defaults = {"url": icinga.url, "user": "reader", "password": icinga.password, "ca_file": icinga.ca_file}
    return Gateway(folder, **{"icinga:paris": defaults | keys}, **sections or {})


def wait_until_connected(gateway, times=1):
    eventually(lambda: [event["state"] for event in gateway.events("gateway")].count(0) >= times, 30)


def matching(gateway, **wanted):
    return [event for event in gateway.events("icinga") if wanted.items() <= event.items()]


def arrival(gateway, **wanted):
    eventually(lambda: matching(gateway, **wanted), 30)
    return matching(gateway, **wanted)[-1]


def schedule(icinga, comment, host="db1", service="", **fields):
    times = {"start_time": time.time() - 1, "end_time": time.time() + 3600}
    return icinga.act("schedule-downtime", host, service, author="ann", comment=comment, **times, **fields)["name"]


def test_icinga_changes_arrive_once_and_changes_made_by_canopsis_are_not_echoed(icinga, tmp_path):
    icinga.result("db1", "", 2)
    with gateway_of(icinga, tmp_path) as gateway:
        assert arrival(gateway, component="db1", state=2, state_type=1)["parents"] == ["sw1"]

        icinga.result(*DISK, 2, attempts=1)
        icinga.act("acknowledge-problem", *DISK, author="ann", comment="soft", sticky=True)
        schedule(icinga, OWN)
        icinga.act("acknowledge-problem", "db1", "", author="bob", comment=OWN)
        schedule(icinga, "new disk")
        downtime = arrival(gateway, event_type="downtime", author="ann", output="new disk")
        assert not matching(gateway, event_type="ack")

        icinga.result(*DISK, 2)
        arrival(gateway, event_type="ack", resource="Disk usage", author="ann", until_ok=True, from_source=True)
        check = arrival(gateway, resource="Disk usage", state=2, state_type=1)
        assert (check["output"], check["long_output"], check["perf_data"]) == ("State 2", "Details", "a=1")

        icinga.result(*DISK, 0)
        icinga.act("remove-acknowledgement", "db1", "")
        icinga.call("POST", "/v1/actions/remove-downtime", {"type": "Host", "host": "db1"})
        arrival(gateway, downtime_id=downtime["downtime_id"], end=0)
        assert arrival(gateway, event_type="ackremove")["from_source"] is True
    actions = [(x["event_type"], x.get("resource")) for x in gateway.events("icinga") if x["event_type"] != "check"]
    assert actions == [("downtime", None), ("ack", "Disk usage"), ("ackremove", None), ("downtime", None)]


def test_changes_while_the_gateway_was_stopped_are_caught_up(icinga, tmp_path):
    icinga.call("PUT", "/v1/objects/hosts/old1", {"attrs": {"check_command": "passive"}})
    for checkable in (DISK, ("sw1", ""), ("old1", "")):
        icinga.result(*checkable, 2)
        icinga.act("acknowledge-problem", *checkable, author="ann", comment="seen")
    removed = schedule(icinga, "removed")
    schedule(icinga, "kept", "sw1")
    with gateway_of(icinga, tmp_path) as gateway:
        wait_until_connected(gateway)
    assert len(matching(gateway, event_type="ack", author="ann", output="seen")) == 3
    before = len(gateway.events("icinga"))

    icinga.act("remove-acknowledgement", *DISK)
    icinga.call("POST", "/v1/actions/remove-downtime", {"type": "Downtime", "downtime": removed})
    icinga.call("DELETE", "/v1/objects/hosts/old1?cascade=1")
    with gateway:
        wait_until_connected(gateway, 2)
    changes = [(x["event_type"], x["component"], x.get("state", x.get("end"))) for x in gateway.events("icinga")]
    assert sorted(changes[before:]) == [
        *(("ackremove", "db1", None), ("check", "db1", 2), ("check", "old1", 0)),
        *(("check", "sw1", 2), ("downtime", "db1", 0)),
    ]


def test_a_flexible_downtime_starts_with_the_problem_and_deleting_a_host_clears_its_alarm(icinga, tmp_path):
    icinga.call("PUT", "/v1/objects/hosts/old1", {"attrs": {"check_command": "passive"}})
    icinga.result("old1", "", 0)
    schedule(icinga, "flexible", "old1", fixed=False, duration=600)
    with gateway_of(icinga, tmp_path) as gateway:
        wait_until_connected(gateway)
        assert not matching(gateway, event_type="downtime")
        icinga.result("old1", "", 2)
        downtime = arrival(gateway, event_type="downtime")
        assert downtime["end"] - downtime["start"] == pytest.approx(600)
        icinga.call("DELETE", "/v1/objects/hosts/old1?cascade=1")
        arrival(gateway, component="old1", state=0, output="It no longer exists in Icinga.")


def test_outage_of_a_minute_opens_an_alarm_until_icinga_returns(icinga, tmp_path):
    with gateway_of(icinga, tmp_path) as gateway:
        wait_until_connected(gateway)
        icinga.stop()
        stopped = time.monotonic()
        eventually(lambda: gateway.events("gateway")[-1]["state"] == 2, 100)
        assert time.monotonic() - stopped > 59
        assert gateway.events("gateway")[-1]["resource"] == "icinga:paris"
        icinga.start()
        icinga.result("sw1", "", 2)
        arrival(gateway, component="sw1", state=2)
        eventually(lambda: gateway.events("gateway")[-1]["state"] == 0)


def test_the_gateway_disconnects_from_icinga_when_its_disk_spool_is_full(icinga, tmp_path):
    with gateway_of(icinga, tmp_path, {"gateway": {"spool_mb": 1}}) as gateway:
        wait_until_connected(gateway)

        def is_full():
            icinga.act("process-check-result", *DISK, exit_status=2, plugin_output="x" * 200_000)
            return "the spool is full" in gateway.log()

        eventually(is_full)
        port = f":{int(icinga.url.rpartition(':')[2]):04X}"
        sockets = Path("/proc/net/tcp")
        established = "01"
        eventually(lambda: not re.search(f"{port} {established} ", sockets.read_text()))


def test_errors_of_certificate_and_password_name_the_remedy(icinga, tmp_path):
    url = icinga.url.replace(HOST, "localhost")
    for keys, remedy in (({"url": url}, "server_name to its NodeName"), ({"password": "x"}, "check user and password")):
        with gateway_of(icinga, tmp_path, **keys) as gateway:
            eventually(lambda: remedy in gateway.log())  # noqa: B023 - it is called in this round
    with gateway_of(icinga, tmp_path, url=url, server_name=NODE) as gateway:
        wait_until_connected(gateway)


def test_the_gateway_trusts_the_ca_that_icinga_creates(icinga, tmp_path):
    """Its certificates have no key identifiers, which Python demands by default from 3.13 on."""
    icinga.use_own_ca()
    icinga.result("db1", "", 2)
    with gateway_of(icinga, tmp_path, server_name=NODE) as gateway:
        arrival(gateway, component="db1", state=2)
