"""Runs the shell blocks of each page of the manual as printed, against an installed site."""

import os
import ssl
import tempfile
from contextlib import ExitStack
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

from tests.site.conftest import provide_site
from tests.site.local_site import HOST, PORTS
from tests.site.recipes.clearing import clear_site, export_configuration
from tests.site.recipes.exemptions import EXEMPTIONS, assign_exemptions
from tests.site.recipes.reader import Reader, open_shell
from tests.site.recipes.set_ups import SET_UPS
from tests.site.recipes.steps import PAGES, Command, read_steps
from tests.support.certificates import make_certificates
from tests.support.checkout import ROOT
from tests.support.inbox import Inbox
from tests.support.servers import free_port

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]

PROXY_PORT_OFFSET = PORTS - 1


def select_steps(page):
    steps = assign_exemptions(read_steps((ROOT / page).read_text()), EXEMPTIONS.get(page, ()))
    return [step for step, reason in steps if reason is None]


def list_commands(page):
    return [step.text for step in select_steps(page) if isinstance(step, Command)]


def deploys_again(page):
    return any(command.startswith("./build-install.sh") for command in list_commands(page))


def list_cases():
    """Return each page with the name of its site. A page that deploys again gets its own, and the others share one."""
    pages = sorted(filter(list_commands, PAGES), key=deploys_again)
    return [pytest.param(page if deploys_again(page) else "shared", page, id=page) for page in pages]


class AcceptingHandler(BaseHTTPRequestHandler):
    """Plays any webhook, and a proxy that forwards nothing."""

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.paths.append(self.path)
        self.send_response(self.server.statuses.pop() if self.server.statuses else 200)
        self.end_headers()
        self.wfile.write(b"ok")

    def do_GET(self):
        self.do_POST()

    def log_message(self, *_arguments):
        return


@dataclass
class Mocks:
    web: ThreadingHTTPServer
    smtp_port: int
    ca_file: Path
    mails: list


@pytest.fixture(scope="module")
def site(request):
    """A site whose proxy is a mock, so that no request leaves this machine. Each new parameter builds another."""
    yield from provide_site(
        request, lambda port: {"environment_proxy_url": f"http://{HOST}:{port + PROXY_PORT_OFFSET}"}
    )


@pytest.fixture(scope="module")
def mocks(site, scratch):
    make_certificates(scratch)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(scratch / "server.pem", scratch / "server.key")
    with ExitStack() as stack:
        web = stack.enter_context(ThreadingHTTPServer((HOST, site.port + PROXY_PORT_OFFSET), AcceptingHandler))
        web.url, web.paths, web.statuses = f"http://{HOST}:{web.server_port}", [], []
        Thread(target=web.serve_forever, daemon=True).start()
        stack.callback(web.shutdown)
        login = {"authenticator": lambda *_: AuthResult(success=True), "tls_context": tls}
        smtp = Controller(Inbox(), hostname=HOST, port=free_port(), ready_timeout=60, **login)
        smtp.start()
        stack.callback(smtp.stop)
        yield Mocks(web, smtp.port, scratch / "ca.pem", smtp.handler.mails)


@pytest.fixture(scope="module")
def blank_configuration(site):
    return export_configuration(site)


@pytest.fixture
def reader(site, mocks, blank_configuration, scratch, page):
    mocks.mails.clear()
    mocks.web.paths.clear()
    home = Path(tempfile.mkdtemp(dir=scratch))
    # The site's user reads certificates here, and writes backups.
    home.chmod(0o755)
    environment = site.environment() | {
        "HOME": str(home),
        "PATH": f"{site.prefix.path}/bin:{os.environ['PATH']}",
        "LANG": "C.UTF-8",
        "TZ": "UTC",
        "EDITOR": "test -s",
    }
    with open_shell(home, Path(tempfile.mkdtemp(dir=scratch)), environment) as shell:
        reader = Reader(site=site, mocks=mocks, shell=shell, home=home, page=(ROOT / page).read_text())
        with reader.cleanup:
            yield reader
    if not deploys_again(page):
        site.ready()
        clear_site(site, blank_configuration)


@pytest.mark.parametrize(("site", "page"), list_cases(), indirect=["site"], scope="module")
def test_the_commands_of_a_page_run_as_printed(reader, page):
    if set_up := SET_UPS.get(page):
        set_up(reader)
    reader.follow(select_steps(page))
