"""A site with TLS runs for years without a deployment. libfaketime moves the clocks of its programs and its senders."""

import json
import os
import ssl
import sys
import tempfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509

from canopsis.ops.config_files import files
from canopsis.ops.prefix import Prefix
from tests.site.building import CHECKOUT, Builder
from tests.site.fake_clock import FakeClock, install_libraries
from tests.site.local_site import HOST, LocalSite, eventually, free_ports, run

pytestmark = [pytest.mark.long, pytest.mark.timeout(1500)]

YEAR = 365
PORT_OFFSETS = {"API": 0, "RabbitMQ": 1, "MongoDB": 5, "stream": 7}

AMQP_SENDER = """
import sys, amqp
from pathlib import Path
from canopsis.ops.config_files import settings
from canopsis.ops.prefix import Prefix
prefix = Prefix(Path(sys.argv[1]))
broker = settings.amqp(prefix, "engines")
host, port = broker.hosts[0]
tls = {"ca_certs": str(prefix.etc("ssl/ca.pem")), "cert_reqs": 2, "server_hostname": host}
with amqp.Connection(f"{host}:{port}", broker.user, broker.password, virtual_host=broker.vhost, ssl=tls,
                     confirm_publish=True) as connection:
    message = amqp.Message(sys.argv[2], content_type="application/json")
    connection.channel().basic_publish(message, "canopsis.events", "test")
"""


@pytest.fixture(scope="module")
def clock(scratch):
    return FakeClock(install_libraries(scratch / "libfaketime"), scratch / "clock")


@pytest.fixture(scope="module")
def mongod(scratch):
    """MongoDB 7.0, because 8.0 hangs under libfaketime: its allocator and that library initialize each other."""
    installed = Builder(CHECKOUT, scratch / "mongodb").run("install", "mongodb-7")
    assert installed.code == 0, installed.output
    return scratch / "mongodb/opt/mongodb/current/bin/mongod"


@pytest.fixture(scope="module")
def tls_site(clock, mongod):
    """A site of its own, because its data ends up in the future."""
    with tempfile.TemporaryDirectory(prefix="canopsis-site-") as folder:
        site = LocalSite(Prefix(Path(folder)), free_ports())
        try:
            site.build("--", "--extra-vars", f"canopsis_tls=true tls_folder={folder}/etc/tls mongodb_binary={mongod}")
            site.good("hypcontrol", "stop")
            use_clock(site, clock)
            site.good("hypcontrol", "start")
            yield site
        finally:
            try:
                site.keep_logs()
            finally:
                site.remove()


def use_clock(site: LocalSite, clock: FakeClock):
    """Make the site's Python restart itself with the clock, because services do not inherit our environment."""
    (packages,) = site.prefix.path.glob("opt/canopsis/current/lib/python*/site-packages")
    restart = f"os.execve(sys.executable, sys.orig_argv, os.environ | {clock.environment()!r})"
    (packages / "fake_clock.pth").write_text(f"import os, sys; 'LD_PRELOAD' in os.environ or {restart}\n")


def served_certificates(site: LocalSite) -> dict[str, x509.Certificate]:
    texts = {name: ssl.get_server_certificate((HOST, site.port + n), timeout=20) for name, n in PORT_OFFSETS.items()}
    return {name: x509.load_pem_x509_certificate(text.encode()) for name, text in texts.items()}


def assert_senders_get_through(site: LocalSite, clock: FakeClock):
    """Send an alert with curl and one over AMQP, which trust the CA of the first day, and wait for both alarms."""
    now = datetime.fromtimestamp(clock.now(), UTC)

    def all_are_valid() -> bool:
        return all(served.not_valid_after_utc > now + timedelta(29) for served in served_certificates(site).values())

    eventually(all_are_valid, 90, f"every server has a certificate for day {clock.days}")
    for served in served_certificates(site).values():
        assert served.not_valid_after_utc - served.not_valid_before_utc < timedelta(397)

    environment, host = os.environ | clock.environment(), f"day-{clock.days}"
    event = {"connector": "test", "connector_name": "test", "event_type": "check", "component": host, "state": 2}
    curl = ["curl", "--silent", "--show-error", "--fail", "--cacert", str(site.prefix.etc("ssl/ca.pem"))]
    curl += ["--header", f"Authorization: Bearer {files.client(site.prefix).authkey}"]
    api = f"https://{HOST}:{site.port}/api/v1"
    post = [*curl, "--json", json.dumps(event | {"resource": "https"}), f"{api}/events"]
    eventually(lambda: run(post, environment, 60).code == 0, 120, f"curl posts on day {clock.days}")
    publish = [sys.executable, "-c", AMQP_SENDER, str(site.prefix.path), json.dumps(event | {"resource": "amqp"})]
    published = run(publish, environment, 60)
    assert published.code == 0, published.text

    def count_alarms() -> int:
        return json.loads(run([*curl, f"{api}/alarms?search={host}"], environment, 60).out or "{}").get("total", 0)

    eventually(lambda: count_alarms() == 2, 180, f"both alerts of day {clock.days} become alarms")
    # The tool joins the broker as another broker would, and each verifies the other.
    joined = run([str(site.prefix.path / "bin/rabbitmqctl"), "eval", "node()."], environment, 120)
    assert joined.code == 0, joined.text


def test_senders_connect_for_three_years_and_no_server_restarts(tls_site, clock):
    servers, authority = ("mongodb", "rabbitmq-server", "webserver"), tls_site.prefix.etc("ssl/ca.pem").read_text()
    pids = [tls_site.pid(name) for name in servers]
    # The first step is a renewal on time. In the later ones, the clock passes the expiry at once.
    for days in (368, 2 * YEAR + 30, 3 * YEAR + 30):
        clock.move_to(days)
        assert_senders_get_through(tls_site, clock)
    assert [tls_site.pid(name) for name in servers] == pids
    assert tls_site.prefix.etc("ssl/ca.pem").read_text() == authority
    assert "certificate etc/ssl/host.pem: no end in sight" in tls_site.command("canopsis", "forecast").out


def test_a_site_that_was_stopped_until_its_certificate_expired_starts_again(tls_site, clock):
    tls_site.good("hypcontrol", "stop")
    clock.move_to(clock.days + 2 * YEAR)
    tls_site.good("hypcontrol", "start")
    assert_senders_get_through(tls_site, clock)
