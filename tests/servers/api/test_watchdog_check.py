"""The watchdog's check against a real web server. No engine runs, so the site is down."""

import socket

from canopsis.core.watchdog.findings import API_KEY, SITE
from canopsis.ops.prefix import Prefix
from canopsis.ops.watchdog import site_check
from tests.support.servers import HOST
from tests.support.web import key_of


def check_site(folder, *ports, key):
    path = folder / "etc/client.conf"
    path.parent.mkdir()
    path.write_text(f"[api]\nurl={','.join(f'http://{HOST}:{port}' for port in ports)}\nauthkey={key}\n")
    path.chmod(0o600)
    return site_check.SiteCheck(Prefix(folder), "h1").run(0.0).failures


def test_the_watchdog_reports_a_rejected_api_key(web, tmp_path):
    assert check_site(tmp_path, web.port, key="an-old-key-0123456789")[API_KEY] == [site_check.KEY_IS_REJECTED]


def test_a_second_web_server_is_asked_if_the_first_hangs(web, tmp_path, monkeypatch):
    monkeypatch.setattr(site_check, "TIMEOUT", 3.0)
    with socket.create_server((HOST, 0)) as hanging:
        failures = check_site(tmp_path, hanging.getsockname()[1], web.port, key=key_of("operator"))
    assert "the API fails" not in failures[SITE][0]
    assert "no answer in 3 s" in failures[f"host:{HOST}"][0]
