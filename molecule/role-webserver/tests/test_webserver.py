"""The webserver role deploys an API that requires authentication."""

from __future__ import annotations

from typing import Any

import pytest
import site_hosts as site

SCRIPT = """
import json, sys, urllib.error, urllib.request
path, headers, body = sys.argv[1], json.loads(sys.argv[2]), sys.argv[3].encode() or None
request = urllib.request.Request('http://127.0.0.1:8082/api/v1/' + path, data=body, headers=headers)
try:
    print(urllib.request.urlopen(request, timeout=10).status)
except urllib.error.HTTPError as error:
    print(error.code)
"""


def status(host: Any, path: str, key: str = "", body: str = "") -> int:
    """Return the status code of an answer to a request with ``key``; with a body it is a POST."""
    headers = f'{{"X-Canopsis-Authkey": "{key}"}}' if key else '{"Content-Type": "application/json"}'
    done = host.run(f"python3 - %s %s %s <<'END'\n{SCRIPT}END\n", path, headers, body)
    assert done.rc == 0, done.stderr
    return int(done.stdout)


def test_the_web_server_and_its_dependencies_are_running(host: Any) -> None:
    states = site.programs(host)
    assert states == dict.fromkeys(("mongodb", "rabbitmq-server", "webserver", "webstream"), "RUNNING")


def test_the_web_server_is_live_but_not_ready_before_engines_are_deployed(host: Any) -> None:
    assert (status(host, "healthz"), status(host, "readyz")) == (200, 503)


@pytest.mark.parametrize("path", ["alarms", "entities", "status", "me", "dead-letters"])
def test_api_endpoints_require_a_valid_key(host: Any, place: site.Place, path: str) -> None:
    key = place.variables["webserver_admin_authkey"]
    assert [status(host, path), status(host, path, f"{key}x"), status(host, path, key)] == [401, 401, 200]


def test_the_administrator_can_log_in_only_with_the_right_password(host: Any, place: site.Place) -> None:
    secret = place.variables["webserver_admin_login_password"]
    login = '{{"username": "admin", "password": "{}"}}'
    assert status(host, "login", body=login.format(secret)) == 200
    assert status(host, "login", body=login.format(f"{secret}x")) == 401


@pytest.mark.parametrize(("path", "mode"), [("webserver.conf", 0o640), ("client.conf", 0o600)])
def test_configuration_files_with_secrets_are_not_world_readable(host: Any, path: str, mode: int) -> None:
    file = host.file(f"{site.PREFIX}/etc/{path}")
    assert (file.user, file.mode) == ("canopsis", mode)


def test_the_cli_is_configured_to_call_the_api_as_admin(host: Any) -> None:
    done = host.run(f"{site.AS_USER} {site.PREFIX}/bin/canopsis api GET /api/v1/me")
    assert done.rc == 0 and "admin" in done.stdout, done.stdout + done.stderr
