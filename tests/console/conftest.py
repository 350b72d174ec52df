"""One browser for each process, and one site for all files that do not start their own."""

import shutil
import signal

import pytest
from aiosmtpd.controller import Controller
from playwright.sync_api import sync_playwright

from canopsis.cli.main import main
from tests.console.browser import PLAIN, Visitor, visiting
from tests.console.console_site import SAMPLE_CHECKS, check, ordinary_day, running
from tests.support.inbox import Inbox
from tests.support.servers import HOST, eventually, free_port
from tests.support.web import key_of

# A shell makes background jobs ignore SIGINT, and the commands under test would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)

CHROMIUM = "chromium-headless-shell"
"""The full browser draws its own toolbar for each new context, which takes longer than most tests."""

OPTIONS = ["--no-sandbox", "--disable-dev-shm-usage", "--no-proxy-server", f"--host-resolver-rules=MAP {PLAIN} {HOST}"]
HOSTS = 12


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    """Leave open details before the test's fixtures, or the next test's, delete their item."""
    result = yield
    for fixture in item.funcargs.values():
        if isinstance(fixture, Visitor):
            fixture.leave_details()
    return result


@pytest.fixture(scope="package")
def site(tmp_path_factory, server_pool):
    """A site with some alarms."""
    with running(tmp_path_factory.mktemp("console"), server_pool) as site:
        site.send(*(check(f"host{number:02}", 1 + number % 3, perf_data="/=95%;80;90") for number in range(HOSTS)))
        site.send(*ordinary_day())
        eventually(lambda: site.alarms() == HOSTS + len(SAMPLE_CHECKS))
        yield site


@pytest.fixture(scope="package")
def browser():
    """Debian's Chromium."""
    program = shutil.which(CHROMIUM)
    assert program, f"there is no {CHROMIUM}: apt-get install {CHROMIUM}"
    with sync_playwright() as playwright:
        chromium = playwright.chromium.launch(executable_path=program, args=OPTIONS)
        yield chromium
        chromium.close()


@pytest.fixture(scope="package")
def session(browser, site):
    """The cookies of a logged-in administrator."""
    with visiting(browser, site) as visitor:
        visitor.log_in()
        return visitor.page.context.storage_state()


@pytest.fixture
def admin(browser, site, session):
    """An administrator's browser, with no page open yet."""
    with visiting(browser, site, storage_state=session) as visitor:
        yield visitor


@pytest.fixture
def canopsis(site, monkeypatch, capsys):
    """Run a command of the site. Return its exit code and what it printed."""
    client_conf = f"[api]\nurl=http://{HOST}:{site.web.port}\nauthkey={key_of('admin')}\n"
    (site.web.prefix / "etc/client.conf").write_text(client_conf)
    monkeypatch.setenv("CANOPSIS_PREFIX", str(site.web.prefix))
    return lambda *words: (main(words), "".join(capsys.readouterr()))


@pytest.fixture(scope="module")
def mail_server():
    """The settings of a mail server that accepts everything."""
    smtp = Controller(Inbox(), hostname=HOST, port=free_port())
    smtp.start()
    yield {"host": HOST, "port": smtp.port, "security": "none", "sender": "canopsis@example.org"}
    smtp.stop()
