"""Debian's Zabbix with its API: the host db1, whose trigger "Disk usage" follows the values that are sent to it."""

import gzip
import json
import socket
import struct
import subprocess
from contextlib import ExitStack, contextmanager, suppress

from canopsis.errors import HttpError
from canopsis.outbound.http_client import Client
from tests.support.debian_tools import installed, running, unpacked
from tests.support.servers import HOST, eventually, free_port

_EXTENSIONS = ("pgsql", "bcmath", "mbstring", "ctype", "gettext", "xml", "dom", "xmlreader", "xmlwriter")
_FRONTEND = """<?php
$DB = ['TYPE' => 'POSTGRESQL', 'SERVER' => '{host}', 'PORT' => '{port}', 'DATABASE' => 'postgres', 'USER' => 'zabbix',
       'PASSWORD' => '', 'SCHEMA' => '', 'ENCRYPTION' => false, 'DOUBLE_IEEE754' => true];
"""
_SERVER = """
DBHost={host}
DBPort={port}
DBName=postgres
DBUser=zabbix
ListenIP={host}
ListenPort={trapper}
LogType=console
PidFile={folder}/zabbix.pid
SocketDir={folder}
StartPollers=0
StartPollersUnreachable=0
"""


class Zabbix:
    def __init__(self):
        self.url, self.token, self.trapper = f"http://{HOST}:{free_port()}", None, free_port()

    def call(self, method, params):
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params, "auth": self.token}).encode()
        response = Client(30).request("POST", f"{self.url}/api_jsonrpc.php", body, {"Content-Type": "application/json"})
        assert b'"result"' in response.content, response.content
        return json.loads(response.content)["result"]

    def problems(self):
        return self.call("problem.get", {"output": "extend", "selectAcknowledges": "extend"})

    def result(self, state):
        """Send a value as zabbix_sender does, and wait until the trigger has followed it."""
        values = [{"host": "db1", "key": "disk", "value": str(state)}]
        request = json.dumps({"request": "sender data", "data": values}).encode()

        def is_accepted():
            with suppress(OSError), socket.create_connection((HOST, self.trapper), 5) as connection:
                connection.sendall(b"ZBXD\1" + struct.pack("<Q", len(request)) + request)
                return b"processed: 1" in connection.makefile("rb").read()

        eventually(is_accepted)
        eventually(lambda: len(self.problems()) == bool(state))

    def log_in(self):
        with suppress(HttpError):
            self.token = self.call("user.login", {"username": "Admin", "password": "zabbix"})
        return self.token

    def add_host(self):
        self.call("host.delete", [host["hostid"] for host in self.call("host.get", {"output": ["hostid"]})])
        [host] = self.call("host.create", {"host": "db1", "groups": [{"groupid": "2"}]})["hostids"]
        self.call("item.create", {"hostid": host, "name": "Disk", "key_": "disk", "type": 2, "value_type": 3})
        self.call("trigger.create", {"description": "Disk usage", "expression": "last(/db1/disk)>0", "priority": 4})


@contextmanager
def real_zabbix(folder, configure=lambda _zabbix: None):
    """``configure`` runs before the server starts, which reads later changes only once a minute."""
    zabbix, port, log = Zabbix(), free_port(), folder / "zabbix.log"
    programs = f"/{next(unpacked().glob('usr/lib/postgresql/*/bin')).relative_to(unpacked())}"
    psql = installed(f"{programs}/psql", "-qh", HOST, "-p", port, "-U", "zabbix", "-1", "postgres")
    initdb = installed(f"{programs}/initdb", "-NU", "zabbix", "-E", "UTF8", "--no-locale", folder / "db")
    subprocess.run(initdb, check=True, capture_output=True)
    with ExitStack() as stack:
        postgres = installed(f"{programs}/postgres", "-FD", folder / "db", "-h", HOST, "-p", port, "-k", "")
        stack.enter_context(running(postgres, log))
        eventually(lambda: not subprocess.run(psql, input=b"", capture_output=True, check=False).returncode)
        for name in ("schema", "images", "data"):
            script = gzip.decompress((unpacked() / f"usr/share/zabbix-server-pgsql/{name}.sql.gz").read_bytes())
            subprocess.run(psql, input=script, check=True, capture_output=True)

        (folder / "etc").mkdir()
        (folder / "etc/zabbix.conf.php").write_text(_FRONTEND.format(host=HOST, port=port))
        php = [f"/usr/bin/{next(unpacked().glob('usr/bin/php[0-9]*')).name}", "-n"]
        php += [f"-dextension={name}" for name in _EXTENSIONS]
        # Debian enables this cache too. Without it, PHP compiles the frontend for each request.
        php += ["-dzend_extension=opcache"]
        php += ["-S", zabbix.url.removeprefix("http://"), "-t", "/usr/share/zabbix"]
        stack.enter_context(running(installed(*php, folders={"/etc/zabbix": folder / "etc"}), log))
        eventually(zabbix.log_in)
        zabbix.add_host()
        configure(zabbix)

        (folder / "server.conf").write_text(_SERVER.format(host=HOST, port=port, trapper=zabbix.trapper, folder=folder))
        stack.enter_context(running(installed("zabbix_server", "-fc", folder / "server.conf"), log))
        yield zabbix
