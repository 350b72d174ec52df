"""Prints, as JSON, whether the site accepts each secret in FILE. Run on HOST: `python - FILE HOST < accepted.py`."""

from __future__ import annotations

import json
import os
import ssl
import subprocess
import sys
import urllib.error
import urllib.request
from pathlib import Path

import amqp
import pymongo

PREFIX = "/opt/canopsis"
AUTHORITIES = f"{PREFIX}/etc/ssl/ca.pem"
HOST = sys.argv[2]


def database(user: str, password: str, source: str = "admin") -> bool:
    """Return whether MongoDB accepts the login."""
    login = {"username": user, "password": password, "authSource": source}
    try:
        with pymongo.MongoClient(HOST, directConnection=True, tls=True, tlsCAFile=AUTHORITIES, **login) as client:
            client.admin.command("ping")
    except pymongo.errors.OperationFailure:
        return False
    return True


def broker(user: str, password: str) -> bool:
    """Return whether RabbitMQ accepts the login. The administrator can log in only over loopback."""
    tls = {"ca_certs": AUTHORITIES, "server_hostname": "localhost"}
    try:
        with amqp.Connection("127.0.0.1:5672", user, password, virtual_host="canopsis", ssl=tls):
            return True
    except amqp.AccessRefused:
        return False


def node(cookie: str) -> bool:
    """Return whether the broker node accepts the Erlang cookie."""
    command = [f"{PREFIX}/bin/rabbitmqctl", "eval", "node()."]
    environment = os.environ | {"RABBITMQ_ERLANG_COOKIE": cookie}
    return subprocess.run(command, env=environment, capture_output=True, check=False).returncode == 0


def api(path: str, headers: dict[str, str], body: object = None) -> bool:
    """Return whether the API accepts the request."""
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"https://{HOST}:8082/api/v1/{path}", data, headers)
    try:
        urllib.request.urlopen(request, timeout=30, context=ssl.create_default_context(cafile=AUTHORITIES)).close()  # noqa: S310
    except urllib.error.HTTPError as error:
        if error.code != 401:
            raise
        return False
    return True


def takes(name: str, value: str) -> bool:
    """Return whether the secret ``name`` works with ``value``."""
    server, user = name.split("_")[:2]
    special = {
        # Replica set members authenticate to each other this way.
        "mongodb_keyfile": lambda: database("__system", value, "local"),
        "rabbitmq_erlang_cookie": lambda: node(value),
        "webserver_admin_authkey": lambda: api("alarms?limit=0", {"X-Canopsis-Authkey": value}),
        "webserver_admin_login_password": lambda: api(
            "login", {"Content-Type": "application/json"}, {"username": "admin", "password": value}
        ),
        "webserver_session_secret": lambda: f"secret={value}\n" in Path(PREFIX, "etc/webserver.conf").read_text(),
    }
    return special[name]() if name in special else {"mongodb": database, "rabbitmq": broker}[server](user, value)


given = json.loads(Path(sys.argv[1]).read_text())
sys.stdout.write(json.dumps({name: takes(name, value) for name, value in given.items()}))
