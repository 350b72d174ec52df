"""Breaks parts of a real site. The first command that the doctor suggests must repair it."""

import json
import os
import signal

import pytest

from canopsis.ops.host import daemon
from tests.site.local_site import COMMAND_SECONDS, eventually, run

pytestmark = pytest.mark.long


def findings(site):
    """Return the doctor's findings, except warnings that other tests may have caused."""
    all_findings = json.loads(site.command("canopsis", "doctor", "--json").out)["findings"]
    return [finding for finding in all_findings if finding["severity"] != "warning" or "mode" in finding["what"]]


def follow_advice(site, wanted):
    """Wait until the first finding suggests ``wanted``, run that command, and wait until the site is healthy."""

    def first():
        return next((finding for finding in findings(site)[:1] if finding["command"] == wanted), None)

    try:
        matching_finding = eventually(first, 120, f"the doctor says: {wanted}")
    finally:
        done = run(["sh", "-c", wanted], {"PATH": f"{site.prefix.path}/bin:/usr/bin:/bin"}, COMMAND_SECONDS)
    assert done.code == 0, done.text
    eventually(lambda: not findings(site), 180, "the doctor finds nothing")
    return matching_finding


@pytest.mark.parametrize("service", ["webserver", "amqp2engines", "mongodb", "rabbitmq-server"])
def test_doctor_finds_a_stopped_service_and_its_advice_fixes_it(site, service):
    site.good("service", service, "stop")
    finding = follow_advice(site, f"service {service} start")
    assert (finding["severity"], bool(finding["effects"])) == ("down", True)


def test_doctor_advises_hypcontrol_start_when_everything_is_stopped(site):
    site.good("hypcontrol", "stop")
    assert site.command("canopsis", "doctor").code == 3
    follow_advice(site, "hypcontrol start")


def test_doctor_finds_a_killed_keeper_and_its_advice_fixes_it(site):
    for keeper in daemon.keepers(site.prefix):
        os.kill(keeper.pid, signal.SIGKILL)
    follow_advice(site, "hypcontrol start")


def test_doctor_advises_chmod_for_a_world_readable_secrets_file(site):
    site.prefix.etc("amqp.conf").chmod(0o644)
    follow_advice(site, f"chmod 0640 {site.prefix.etc('amqp.conf')}")
