"""A site works on a system other than Debian: the stand-in for RHEL 9, or the image in CANOPSIS_TEST_IMAGE."""

from __future__ import annotations

import json
import os
import shlex
import subprocess
from pathlib import Path
from typing import Any

import site_hosts as site
from mishaps import making

from tests.support.checkout import copy_product

PAGER = """
from http.server import BaseHTTPRequestHandler, HTTPServer

class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        with open('/root/page.json', 'wb') as file:
            file.write(self.rfile.read(int(self.headers['Content-Length'])))
        self.send_response(200)
        self.end_headers()

HTTPServer(('127.0.0.1', 9099), Handler).serve_forever()
"""


def put(host: Any, path: str, **item: Any) -> None:
    site.as_user(host, f"{site.PREFIX}/bin/canopsis api PUT /api/v1/{path} --data {shlex.quote(json.dumps(item))}")


if "CANOPSIS_TEST_IMAGE" not in os.environ:

    def test_the_stand_in_has_the_limits_of_rhel_9(host: Any) -> None:
        assert host.check_output("getconf GNU_LIBC_VERSION") == "glibc 2.34"
        assert host.check_output("python3 --version").startswith("Python 3.9.")
        assert [name for name in ("apt-get", "apt-cache", "dpkg", "dpkg-deb") if host.exists(name)] == []
        assert not host.file("/etc/ssl/certs/ca-certificates.crt").exists


def test_canopsis_trusts_the_certificate_authorities_of_the_host(host: Any) -> None:
    count = "import ssl; print(len(ssl.create_default_context().get_ca_certs()))"
    assert int(host.check_output(f"{site.PYTHON} -c %s", count)) > 50


def test_an_event_pages(host: Any) -> None:
    host.check_output("systemd-run --unit pager python3 -c %s", PAGER)
    put(host, "receivers/pager", notifier="webhook", settings={"url": "http://127.0.0.1:9099/"})
    put(host, "notification-rules/page", pattern={"resource": "shop-0"}, to=["pager"], after="0s")
    site.send(host, 1, "shop")
    site.eventually(lambda: "shop-0" in host.check_output("cat /root/page.json"), True, 120)


def test_the_values_of_collectd_arrive(host: Any, place: site.Place) -> None:
    site.eventually(lambda: site.newest_load(host, place.name) > 0, True, 120)


def test_an_ordinary_user_builds_a_local_site(host: Any, place: site.Place, tmp_path: Path) -> None:
    copy_product(tmp_path / "checkout")
    container = making.container_of("portable", place.name)
    making.use_own_settings()
    subprocess.run([making.find_engine(), "cp", tmp_path / "checkout", f"{container}:/srv/"], check=True)
    host.check_output(f"{site.PREFIX}/bin/hypcontrol stop && useradd --create-home builder")

    build = f"/srv/checkout/build-install.sh --from {site.PREFIX}/var/cache/bundle.tar"
    assert "Canopsis runs: http://127.0.0.1:8082" in host.check_output("runuser --login builder -c %s", build)
    host.check_output("runuser --login builder -c 'canopsis/bin/canopsis status'")
