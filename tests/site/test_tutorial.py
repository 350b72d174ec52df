"""Runs the commands of docs/tutorial.md, as they stand on the page."""

import re

import pytest

from tests.site.local_site import COMMAND_SECONDS, eventually, run
from tests.support.checkout import ROOT

PAGE = (ROOT / "docs" / "tutorial.md").read_text()


@pytest.fixture
def shell(steady, tmp_path):
    """Runs a block of commands and returns its output. Removes what a failed tutorial leaves behind."""
    environment = {"PATH": f"{steady.prefix.path}/bin:/usr/bin:/bin", "HOME": str(tmp_path), "LANG": "C.UTF-8"}

    def run_block(block):
        done = run(["bash", "-ec", block], environment, COMMAND_SECONDS)
        assert done.code == 0, f"{block}\n{done.text}"
        return done.out

    yield run_block
    steady.ask("DELETE", "notification-rules/tutorial")
    steady.ask("DELETE", "receivers/tutorial-pager")


def test_the_tutorial_leads_to_an_acknowledged_page(steady, shell):
    install, add_rule, fail, list_open, why, acknowledge, recover, history, clean_up = re.findall(
        r"```sh\n(.*?)```", PAGE, re.DOTALL
    )
    # The site fixture has run this command, with its own folder and ports.
    assert install.startswith("./build-install.sh\n")
    rules, receivers = steady.listed("notification-rules"), steady.listed("receivers")

    shell(add_rule)
    shell(fail)
    eventually(lambda: "97% full" in shell(list_open), 30, "the alarm is listed")
    (promised,) = re.findall(r"`(Delivered to.*?)`", PAGE)
    eventually(lambda: promised in shell(why), 60, "the page is delivered")
    assert "reminder to tutorial-pager" in shell(why)

    shell(acknowledge)
    eventually(lambda: "reminder to tutorial-pager" not in shell(why), 30, "the reminders have stopped")

    shell(recover)
    eventually(lambda: "deleting old logs" in shell(history), 90, "the resolved alarm shows the acknowledgement")

    def sent_subjects():
        return [
            notification["subject"]
            for notification in steady.listed("notifications", receiver="tutorial-pager", state="sent")
        ]

    eventually(lambda: "Resolved: shop1 disk" in sent_subjects(), 60, "the resolution is delivered")

    shell(clean_up)
    assert steady.listed("alarms", component="shop1") == []
    assert (steady.listed("notification-rules"), steady.listed("receivers")) == (rules, receivers)
