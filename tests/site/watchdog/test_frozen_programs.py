"""The watchdog reports a frozen program, and restarts it unless it is a server."""

import signal

import pytest

from tests.site.local_site import descendants, eventually, send_signal, status_of
from tests.site.watchdog.outages import ENGINES, SERVERS, reported_outage

pytestmark = pytest.mark.long


@pytest.mark.parametrize("program", SERVERS)
def test_a_frozen_server_is_reported(site, outside, record_property, program):
    pids = [site.pid(program), *descendants(site.pid(program))]
    with reported_outage(site, outside, record_property) as await_mail:
        send_signal(pids, signal.SIGSTOP)
        try:
            assert program in await_mail()
        finally:
            send_signal(pids, signal.SIGCONT)


@pytest.mark.parametrize("program", ENGINES)
def test_a_frozen_engine_is_reported_and_restarted(site, outside, record_property, program):
    with reported_outage(site, outside, record_property) as await_mail:
        send_signal([site.pid(program)], signal.SIGSTOP)
        if program != "engine-sender":
            eventually(lambda: status_of(site.port, "/api/v1/readyz") == 503, 60, "/readyz answers 503")
        assert f"has restarted {program}" in await_mail()


def test_a_frozen_web_server_is_reported_and_restarted(site, outside, record_property):
    with reported_outage(site, outside, record_property) as await_mail:
        send_signal([site.pid("webserver"), *descendants(site.pid("webserver"))], signal.SIGSTOP)
        assert "has restarted webserver" in await_mail()
