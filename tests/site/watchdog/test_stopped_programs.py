"""The watchdog reports a program that was stopped, but not a deliberate stop of the site."""

import time

import pytest

from tests.site.local_site import eventually
from tests.site.watchdog.outages import DEADLINE, ENGINES, SERVERS, reported_outage

pytestmark = pytest.mark.long


@pytest.mark.parametrize("program", [*SERVERS, *ENGINES])
def test_a_stopped_program_is_reported(site, outside, record_property, program):
    with reported_outage(site, outside, record_property) as await_mail:
        site.good("service", program, "stop")
        try:
            assert program.removeprefix("engine-") in await_mail()
            assert site.programs()[program].state == "STOPPED"
        finally:
            site.good("service", program, "start")


def test_a_deliberate_stop_and_a_deployment_send_nothing(site, outside):
    mails, heartbeats = outside
    mails.clear()
    site.good("hypcontrol", "stop")
    time.sleep(DEADLINE)  # noqa: TID251 - long enough for a report of an outage
    site.good("hypcontrol", "start")
    site.build()
    calls = len(heartbeats)
    eventually(lambda: len(heartbeats) > calls, 120, "the heartbeat URL is called again")
    assert mails == []
