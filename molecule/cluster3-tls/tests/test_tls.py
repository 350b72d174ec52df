"""TLS on three hosts: no plaintext access, CA rotation, and switching TLS off and on."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable
from functools import partial
from typing import Any

import plays
import pytest
import site_hosts as site
from posting import Posting

ALL = ("site1", "site2", "site3")
PORTS = {"API": 8082, "broker": 5672, "database": 27017}
RAW = "import socket; s = socket.create_connection(('site2', {port}), 10); s.sendall(b'{words}'); print(s.recv(5))"
CLEAR = {
    "API": RAW.format(port=8082, words="GET /api/v1/healthz HTTP/1.0\\r\\n\\r\\n"),
    "broker": RAW.format(port=5672, words="AMQP\\0\\0\\t\\1"),
    "database": "import pymongo; print(pymongo.MongoClient('site2', directConnection=True, "
    "serverSelectionTimeoutMS=3000).admin.command('hello'))",
}
"""A plaintext client script for each server."""
OLD = "/tmp/authority-before.pem"  # noqa: S108  on a test host


def handshake(host: Any, name: str, port: int, authorities: str = site.AUTHORITIES) -> str:
    """Return OpenSSL's verification result for the certificate on ``port`` of the host ``name``."""
    command = f"openssl s_client -connect {name}:{port} -verify_hostname {name} -CAfile {authorities} </dev/null"
    lines = str(host.run(command).stdout).splitlines()
    return next((line.partition(": ")[2] for line in lines if line.startswith("Verify return code")), "no handshake")


def certificates(hosts: dict[str, Any], name: str) -> dict[str, str]:
    """Return the digest of a file of certificates on each host."""
    return {host: hosts[host].file(f"{site.PREFIX}/etc/ssl/{name}").sha256sum for host in ALL}


@pytest.mark.parametrize("port", PORTS.values(), ids=PORTS)
def test_every_server_certificate_verifies_against_the_site_ca(hosts: dict[str, Any], port: int) -> None:
    assert [handshake(hosts["site1"], name, port) for name in ALL] == ["0 (ok)"] * 3
    assert handshake(hosts["site1"], "site2", port, "/etc/ssl/certs/ca-certificates.crt") != "0 (ok)"


@pytest.mark.parametrize("server", CLEAR)
def test_no_server_accepts_plaintext_connections(hosts: dict[str, Any], server: str) -> None:
    done = hosts["site1"].run(f"timeout 20 {site.PYTHON} - <<'END'\n{CLEAR[server]}\nEND\n")
    # A TLS alert (record type 21), a closed connection or an error all mean that the request was not served.
    assert done.rc != 0 or done.stdout.startswith(("b''", "b'\\x15")), done.stdout


def test_rabbitmqctl_waits_for_a_busy_broker(hosts: dict[str, Any]) -> None:
    host = hosts["site2"]
    broker = host.check_output("pgrep --oldest beam.smp")
    host.check_output(f"kill -STOP {broker}; (sleep 20; kill -CONT {broker}) >/dev/null 2>&1 &")
    assert site.as_user(host, f"{site.PREFIX}/bin/rabbitmqctl eval 'node().'").strip() == "rabbit@site2"


def test_an_event_goes_through_and_reaches_every_host(hosts: dict[str, Any]) -> None:
    site.send(hosts["site1"], 50, "encrypted")
    for name in ALL:
        site.eventually(lambda name=name: site.alarms(hosts[name], "encrypted"), 50)


def test_a_rebuilt_host_gets_a_certificate_without_changing_other_hosts(hosts: dict[str, Any]) -> None:
    before = {name: site.fingerprint(hosts[name]) for name in ALL[1:]}
    authorities = certificates(hosts, "ca.pem")
    site.wipe(hosts["site1"], f"{site.PREFIX}/*")
    plays.succeed("site.yml")
    assert [site.difference(before[name], site.fingerprint(hosts[name])) for name in ALL[1:]] == [[], []]
    assert certificates(hosts, "ca.pem") == authorities
    assert handshake(hosts["site2"], "site1", PORTS["API"]) == "0 (ok)"


def test_a_ca_rotation_step_out_of_order_is_rejected(hosts: dict[str, Any]) -> None:
    assert "trust" in plays.refuse("site.yml", "-e", "tls_ca_step=sign")
    assert site.health(hosts["site1"], "site1") == "200"


def posted_meanwhile(hosts: dict[str, Any], key: str, run: str, work: Callable[[], object]) -> None:
    """Run the work under event load. Every event must be accepted within a minute, and stored."""
    posting = Posting(hosts["site1"], run, key, ALL, every=0.5)
    said = posting.during(work)
    sys.stdout.write(f"while {run}: {said}\n")
    assert said["sent"] > 0
    posting.becomes_visible(hosts["site2"], said["sent"])


@pytest.mark.parametrize("step", ["trust", "sign", "retire"])
def test_the_ca_is_rotated_in_steps_while_the_site_stays_healthy(
    hosts: dict[str, Any], secrets: dict[str, Any], secret: str, step: str
) -> None:
    key = secrets["webserver_admin_authkey"]
    if step == "trust":
        assert hosts["site1"].run(f"cp {site.AUTHORITIES} {OLD}").rc == 0
    before = certificates(hosts, "host.pem")
    posted_meanwhile(hosts, key, step, lambda: plays.succeed("site.yml", "-e", f"tls_ca_step={step}"))
    changed = {name for name, digest in certificates(hosts, "host.pem").items() if digest != before[name]}
    assert changed == (set(ALL) if step == "sign" else set())
    for name in ALL:
        assert site.health(hosts[name], name) == "200"
        assert site.broker_hosts(hosts[name]) == set(ALL)
        assert sorted(site.members(hosts[name], secret).values()) == ["PRIMARY", "SECONDARY", "SECONDARY"]


@pytest.mark.parametrize("port", PORTS.values(), ids=PORTS)
def test_certificates_no_longer_verify_against_the_old_ca(hosts: dict[str, Any], port: int) -> None:
    assert [handshake(hosts["site1"], name, port) for name in ALL] == ["0 (ok)"] * 3
    assert "0 (ok)" not in [handshake(hosts["site1"], name, port, OLD) for name in ALL]


def by_command(host: Any, path: str) -> int:
    """Return the total of a list through the site's CLI, which works with and without TLS."""
    return int(json.loads(site.as_user(host, f"{site.PREFIX}/bin/canopsis api GET '/api/v1/{path}'"))["total"])


@pytest.mark.parametrize(("wanted", "clear"), [("false", True), ("true", False)], ids=["off", "on again"])
def test_tls_can_be_switched_off_and_on_only_for_the_entire_site(
    hosts: dict[str, Any], wanted: str, clear: bool
) -> None:
    given = ("site.yml", "-e", f"canopsis_tls={wanted}")
    assert "site3 could no longer connect" in plays.refuse(*given, "--limit", "site1,site2")
    plays.succeed(*given)
    answers = [
        hosts["site1"].run(f"{site.PYTHON} - <<'END'\n{CLEAR[name]}\nEND\n").stdout for name in ("API", "broker")
    ]
    assert [answer.startswith(("b'HTTP/'", "b'\\x01")) for answer in answers] == [clear, clear], answers
    site.send(hosts["site1"], 50, f"switched-{wanted}")
    for name in ALL:
        site.as_user(hosts[name], f"{site.PREFIX}/bin/canopsis status")
        total = partial(by_command, hosts[name])
        site.eventually(lambda total=total: total(f"alarms?search=switched-{wanted}&limit=0"), 50)
        assert total("alarms?search=encrypted&limit=0") == 50


def test_a_run_after_the_tls_changes_is_idempotent(hosts: dict[str, Any]) -> None:
    assert set(plays.changes(plays.succeed("site.yml")).values()) == {0}
    assert site.alarms(hosts["site3"], "encrypted") == 50
