"""LDAP login on three web hosts, and local login while LDAP is unavailable."""

from __future__ import annotations

import json
import shlex
from pathlib import Path
from typing import Any

import pytest
import site_hosts as site

WEB = ("site1", "site2", "site3")
AUTHORITY = "/etc/ssl/directory.pem"
LOGIN = f"""
import json, ssl, sys, urllib.error, urllib.request
host, name, password = sys.argv[1:]
tls = ssl.create_default_context(cafile='{site.AUTHORITIES}')
body = json.dumps({{'username': name, 'password': password}}).encode()
request = urllib.request.Request(f'https://{{host}}:8082/api/v1/login', body, {{'Content-Type': 'application/json'}})
try:
    print(urllib.request.urlopen(request, timeout=60, context=tls).read().decode())
except urllib.error.HTTPError as error:
    print(json.dumps({{'status': error.code}}))
"""


@pytest.fixture
def password(secrets: dict[str, Any]) -> str:
    """Return the password of the administrator, and of everybody in the directory."""
    return str(secrets["webserver_admin_login_password"])


def login(host: Any, name: str, person: str, password: str) -> dict[str, Any]:
    """Log in to the web host ``name`` from ``host``, and return the response."""
    done = host.run(f"python3 - {name} {person} {shlex.quote(password)} <<'END'\n{LOGIN}END\n")
    assert done.rc == 0, done.stderr
    response: dict[str, Any] = json.loads(done.stdout)
    return response


def test_local_users_can_log_in_while_ldap_is_unavailable(hosts: dict[str, Any], password: str) -> None:
    for name in WEB:
        assert login(hosts["site1"], name, "ann", password) == {"status": 503}
        assert login(hosts["site1"], name, "admin", password)["data"][0]["roles"] == ["admin"]
    site.eventually(lambda: site.status(hosts["site1"])[1].get("login by ldap"), "degraded")


def test_an_ldap_user_can_log_in_on_every_web_host(hosts: dict[str, Any], password: str) -> None:
    script = Path(__file__).with_name("directory.sh").read_text()
    done = hosts["directory"].run(f"sh -s {shlex.quote(password)} <<'END-OF-SCRIPT'\n{script}\nEND-OF-SCRIPT\n")
    assert done.rc == 0, done.stdout + done.stderr
    authority = hosts["directory"].check_output("cat /srv/directory/ca.pem")
    for name in WEB:
        assert hosts[name].run(f"cat > {AUTHORITY} <<'END'\n{authority}\nEND\n").rc == 0
        site.eventually(lambda name=name: login(hosts["site1"], name, "ann", password).get("success"), True)
        assert login(hosts["site1"], name, "ann", password)["data"][0]["roles"] == ["operator"]
        assert login(hosts["site1"], name, "ann", "wrong") == {"status": 401}
    site.eventually(lambda: site.status(hosts["site1"])[1].get("login by ldap"), None)
