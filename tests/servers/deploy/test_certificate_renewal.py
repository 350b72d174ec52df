"""MongoDB and HAProxy, with the configuration that the roles write, load a renewed certificate while they run."""

import getpass
import json
import socket
import ssl
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pymongo
import pytest
from cryptography import x509

from canopsis.core.forecasts.forecast import build_forecast
from canopsis.errors import SiteError
from canopsis.ops.certificates.renewal import RETRY_INTERVAL, CertificateRenewer
from canopsis.ops.forecasts import certificates
from canopsis.ops.prefix import Prefix
from tests.support.host_certificates import install_certificate
from tests.support.servers import HOST, Server, eventually, listening, locate
from tests.unit.roles import tables
from tests.unit.roles.test_clusters_of_others import OWN, written

pytestmark = pytest.mark.full

DAY = 86_400
MEMBER_KEY = "a2V5IG9mIHRoZSBtZW1iZXJz"


def served(server: Server) -> str:
    return ssl.get_server_certificate((HOST, server.port), timeout=10)


def installed(server: Server) -> str:
    return (server.folder / "etc/ssl/host.pem").read_text()


def forecast_state(server: Server, now: float) -> str:
    return build_forecast("n1", next(certificates.limits(Prefix(server.folder), now))).state


@dataclass
class HAProxy(Server):
    """HAProxy with the role's configuration. Its paths are moved into ``folder``, and it has no backends."""

    def deploy(self):
        ca_file = install_certificate(self.folder, ["n1", HOST])
        (self.folder / "etc/client.conf").write_text(f"[api]\nca_file={ca_file}\n")
        (self.folder / "canopsis.pem").write_text((self.folder / "etc/ssl/host-and-key.pem").read_text())
        variables = OWN | tables.load("loadbalancer", "vars/main.yml")
        variables |= {"groups": {"webserver": []}, "canopsis_user": getpass.getuser()}
        config = written("loadbalancer", "haproxy.cfg.j2", variables).replace("bind :443", f"bind {HOST}:{self.port}")
        renewal = {"certificate": "/etc/haproxy/canopsis.pem", "socket": variables["loadbalancer_renewal_socket"]}
        files = {"haproxy.cfg": config, "etc/ssl/loadbalancer.json": json.dumps(renewal | {"port": self.port})}
        for name, text in files.items():
            moved = text.replace("/etc/haproxy", str(self.folder)).replace("/var/lib/haproxy", str(self.folder))
            system_only = ("user haproxy", "group haproxy", "log /dev/log", "bind :")
            lines = [line for line in moved.splitlines() if not line.strip().startswith(system_only)]
            (self.folder / name).write_text("\n".join([*lines, ""]))

    def command(self) -> list[str]:
        return [str(locate("haproxy", "sbin/haproxy")), "-db", "-f", str(self.folder / "haproxy.cfg")]

    def is_responding(self) -> bool:
        return listening(self.port) and (self.folder / "canopsis-renewal.sock").exists()


@pytest.fixture
def haproxy(tmp_path_factory):
    server = HAProxy(tmp_path_factory.mktemp("lb"))
    server.deploy()
    with server.running():
        yield server


def test_haproxy_serves_the_renewal_and_keeps_its_connections(haproxy):
    deployed = served(haproxy)
    context = ssl.create_default_context(cafile=haproxy.folder / "etc/ssl/ca.pem")
    with context.wrap_socket(socket.create_connection((HOST, haproxy.port), 10), server_hostname=HOST) as connection:
        CertificateRenewer(Prefix(haproxy.folder)).renew(time.time() + 400 * DAY)
        connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
        assert connection.recv(5) == b"HTTP/"
    assert served(haproxy) == installed(haproxy) != deployed


def test_haproxy_starts_with_the_renewal_that_it_missed(haproxy):
    deployed = served(haproxy)
    haproxy.stop()
    CertificateRenewer(Prefix(haproxy.folder)).renew(time.time() + 400 * DAY)
    haproxy.start()
    assert served(haproxy) == installed(haproxy) != deployed


def test_a_server_that_keeps_the_old_certificate_raises_an_alarm_until_a_retry_succeeds(haproxy):
    renewer, now = CertificateRenewer(Prefix(haproxy.folder)), time.time() + 368 * DAY
    moved_socket = (haproxy.folder / "canopsis-renewal.sock").rename(haproxy.folder / "moved.sock")
    with pytest.raises(SiteError, match="HAProxy has not loaded the renewed certificate"):
        renewer.renew(now)
    assert forecast_state(haproxy, now) == "warning"
    moved_socket.rename(haproxy.folder / "canopsis-renewal.sock")
    renewer.renew(now + RETRY_INTERVAL)
    assert forecast_state(haproxy, now + RETRY_INTERVAL) == "ok"


@dataclass
class Member(Server):
    """A member of a replica set with the role's configuration, which requires TLS and a login."""

    def deploy(self, controller: Path, age: timedelta):
        install_certificate(self.folder, [self.folder.name, HOST], controller=controller, age=age)
        (self.folder / "data").mkdir()
        variables = OWN | {"canopsis_tls": True, "mongodb_prefix": str(self.folder), "mongodb_port": self.port}
        variables |= {"mongodb_listen": HOST, "mongodb_data_path": str(self.folder / "data"), "mongodb_cache_gb": 0.25}
        (self.folder / "etc/mongodb.conf").write_text(written("mongodb", "mongodb.conf.j2", variables))
        (self.folder / "etc/mongodb.key").write_text(f"{MEMBER_KEY}\n")
        (self.folder / "etc/mongodb.key").chmod(0o600)

    def command(self) -> list[str]:
        return [str(locate("mongodb", "**/mongod")), "--config", str(self.folder / "etc/mongodb.conf")]

    def is_responding(self) -> bool:
        return listening(self.port)

    def run(self, *command: object) -> dict:
        login = {"username": "__system", "password": MEMBER_KEY, "authSource": "local"}
        tls = {"tls": True, "tlsCAFile": str(self.folder / "etc/ssl/ca.pem")}
        with pymongo.MongoClient(HOST, self.port, directConnection=True, timeoutMS=20_000, **login, **tls) as client:
            return client.admin.command(*command)

    def states(self) -> list[str]:
        return sorted(member["stateStr"] for member in self.run("replSetGetStatus")["members"])


@contextmanager
def replica_set(folder: Path, age: timedelta) -> Iterator[list[Member]]:
    """Run a primary and a secondary that were deployed ``age`` ago."""
    members = [Member(folder / name) for name in ("n1", "n2")]
    with ExitStack() as stack:
        for member in members:
            member.deploy(folder / "controller", age)
            stack.enter_context(member.running())
        listed = [{"_id": n, "host": f"{HOST}:{member.port}", "priority": 1 - n} for n, member in enumerate(members)]
        members[0].run("replSetInitiate", {"_id": "canopsis", "members": listed})
        eventually(lambda: members[0].states() == ["PRIMARY", "SECONDARY"], 90)
        yield members


@pytest.mark.long
def test_mongodb_members_serve_the_renewal_without_an_election(tmp_path):
    with replica_set(tmp_path, age=timedelta(368)) as members:
        primary = members[0]
        term = primary.run("replSetGetStatus")["term"]
        # During a rotation, the file can begin with a key that the running server does not know yet.
        (primary.folder / "etc/mongodb.key").write_text(json.dumps(["bm90IGtub3duIHlldA==", MEMBER_KEY]))
        for member in members:
            deployed = served(member)
            CertificateRenewer(Prefix(member.folder)).renew(time.time())
            assert served(member) == installed(member) != deployed
        assert (primary.states(), primary.run("replSetGetStatus")["term"]) == (["PRIMARY", "SECONDARY"], term)


@pytest.mark.long
def test_mongodb_members_reconnect_to_each_other_after_their_old_certificates_expired(tmp_path):
    # Certificates are backdated by an hour, so these have 90 seconds left.
    with replica_set(tmp_path, age=timedelta(397, hours=-1, seconds=-90)) as (primary, secondary):
        expiry = x509.load_pem_x509_certificate(served(secondary).encode()).not_valid_after_utc
        for member in (primary, secondary):
            CertificateRenewer(Prefix(member.folder)).renew(time.time())
        eventually(lambda: datetime.now(UTC) > expiry + timedelta(seconds=1), 120)
        secondary.kill()
        eventually(lambda: "(not reachable/healthy)" in primary.states(), 90)
        secondary.start()
        eventually(lambda: primary.states() == secondary.states() == ["PRIMARY", "SECONDARY"], 90)
