"""Each program imports only the large modules that it needs. They decide its memory and its start-up time."""

import subprocess
import sys

import pytest

from tests.support.checkout import ROOT

pytestmark = pytest.mark.long

DRIVERS = {"pymongo", "kombu"}
MIGRATIONS = "canopsis.store.migrations"
RULES = {"re2", "minijinja"}
DELIVERY = "canopsis.engines.notification_sender.delivery"
WHOLE_API = {"canopsis.api.app", "canopsis.executors"}
OPTIONAL = {"apprise", "cryptography", "fpdf", "icalendar", "joserfc", "ldap3", "markdown_it", "pysnmp", "slack_sdk"}
LARGE = {"flask", "supervisor", MIGRATIONS, DELIVERY, *DRIVERS, *RULES, *WHOLE_API, *OPTIONAL}

ENGINES = """
from canopsis.cli.engine import registry
from canopsis.engines.chain import default_chain
for each in default_chain().of_process({!r}):
    registry.registry()[each.name].engine(each.options, 1)
"""
WEB = "from canopsis.cli.webserver import preload; preload({!r})"

PROGRAMS = {
    "everyday commands": ("from canopsis.cli import act, alarms, hosts, overview, send_event", {"re2"}),
    "status": ("import canopsis.cli.status", {"re2"}),
    "keeper": ("import canopsis.cli.keeper", set()),
    "watchdog": ("import canopsis.cli.watchdog", {"pymongo", *RULES}),
    "gateway": ("import canopsis.cli.gateway, canopsis.gateway.program", RULES),
    "cleaner": (ENGINES.format("cleaner"), DRIVERS | RULES),
    "worker": (ENGINES.format("worker"), DRIVERS | RULES),
    "sender": (ENGINES.format("sender"), {DELIVERY, *DRIVERS, *RULES}),
    "webstream": (WEB.format("stream()"), {"flask", *DRIVERS, *RULES}),
    "webserver": (WEB.format("application()"), {"flask", *DRIVERS, *RULES, *WHOLE_API}),
}


@pytest.mark.parametrize("program", PROGRAMS)
def test_a_program_starts_without_the_large_modules_that_it_does_not_need(program):
    code, needed = PROGRAMS[program]
    command = [sys.executable, "-c", f"{code}\nimport sys; print(*sys.modules)"]
    imported = subprocess.check_output(command, cwd=ROOT, text=True).split()
    assert LARGE.intersection(imported) - needed == set()
