"""Fixtures: hosts in scratch prefixes."""

import shutil
import tempfile
from pathlib import Path

import pytest

from canopsis.ops.host import daemon, orphans
from canopsis.ops.prefix import Prefix
from tests.servers.ops.scratch_host import HYPCONTROL, LISTEN, SUPERVISORD, Host
from tests.support.servers import free_port


@pytest.fixture
def host():
    """A prefix with a supervisord.conf and no programs. Its processes are stopped after the test."""
    folder = Path(tempfile.mkdtemp(prefix="host-"))
    host = Host(Prefix(folder))
    host.write("supervisord.conf", SUPERVISORD)
    host.write("etc/hypcontrol.conf", HYPCONTROL)
    host.prefix.log.mkdir(parents=True)
    host.prefix.run.mkdir(parents=True)
    try:
        yield host
    finally:
        daemon.shutdown(host.prefix, host.say)
        assert orphans.find(host.prefix) == {}
        shutil.rmtree(folder)


@pytest.fixture
def site(host):
    """A host with a program for each usual service; the database listens on a port."""
    port = free_port()
    host.program("mongodb", LISTEN.format(port=port))
    host.write("etc/mongodb.conf", f"net:\n  port: {port}\n  bindIp: 127.0.0.1\n")
    for name in ("rabbitmq-server", "webserver", "engine-cleaner", "engine-worker"):
        host.program(name)
    return host
