"""Runs the commands of docs/production.md that test a page, with a local mail server."""

import re

import pytest
from aiosmtpd.controller import Controller

from tests.site.local_site import COMMAND_SECONDS, HOST, eventually, run
from tests.support.checkout import ROOT
from tests.support.inbox import Inbox
from tests.support.servers import free_port

PAGE = (ROOT / "docs" / "production.md").read_text()
CREATED_ITEMS = (
    "notification-settings/default",
    "notification-rules/critical",
    "rotas/ops",
    "contacts/alice",
    "contacts/bob",
    "mail-servers/default",
)


def find_block(text):
    """Return the page's only code block that contains ``text``."""
    (block,) = [block for block in re.findall(r"```\w+\n(.*?)```", PAGE, re.DOTALL) if text in block]
    return block


@pytest.fixture
def mails(tmp_path):
    """Writes the page's paging.yml with a local mail server, and yields the mails that it receives."""
    smtp = Controller(Inbox(), hostname=HOST, port=free_port())
    smtp.start()
    local_server = f"host: {HOST}\nport: {smtp.port}\nsecurity: none\n"
    items, count = re.subn(r"host: .*\nport: .*\nuser: .*\npassword: .*\n", local_server, find_block("mail-server"))
    assert count == 1
    # The site is shared, so the rule must not page for the alarms of other tests.
    (tmp_path / "paging.yml").write_text(items.replace("{state: 2}", "{state: 2, component: drill}"))
    yield smtp.handler.mails
    smtp.stop()


@pytest.fixture
def shell(steady, tmp_path):
    """Runs the block that contains a text, and returns its output. Removes the page's items afterwards."""
    environment = {"PATH": f"{steady.prefix.path}/bin:/usr/bin:/bin", "HOME": str(tmp_path), "LANG": "C.UTF-8"}

    def run_block(text, typed=None):
        result = run(["bash", "-ec", f"cd ~\n{find_block(text)}"], environment, COMMAND_SECONDS, typed)
        assert result.code == 0, result.text
        return result.out

    yield run_block
    for path in CREATED_ITEMS:
        steady.ask("DELETE", path)


def test_the_production_guide_leads_to_a_page_and_a_watchdog_mail(steady, mails, shell):
    def recipients_of(subject):
        return {mail["To"] for mail in mails if mail["Subject"] == subject}

    shell("canopsis config apply", typed="password\n")

    shell('echo "This is a test"')
    (subject,) = re.findall(r"the subject `(.*?)`", PAGE)
    recipients = eventually(lambda: recipients_of(subject), 60, "the page arrives")
    assert recipients in ({"alice@example.org"}, {"bob@example.org"})
    (promised,) = re.findall(r"`(PAGED: .*?)`", PAGE)
    eventually(lambda: promised in shell("canopsis why"), 30, "the delivery is recorded")

    shell('echo "The test is over"')
    eventually(lambda: not steady.listed("alarms", component="drill"), 90, "the alarm is resolved")
    eventually(lambda: recipients_of("Resolved: drill page"), 30, "the resolution arrives")

    def watchdog_status():
        return steady.command("canopsis", "watchdog", "status").out

    eventually(lambda: "ops@example.org" in watchdog_status(), 30, "the watchdog knows the fallback")
    shell("canopsis watchdog test")
    assert recipients_of("Test of the Canopsis watchdog") == {"ops@example.org"}
