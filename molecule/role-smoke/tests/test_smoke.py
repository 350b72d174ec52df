"""The smoke role passes on a working site, and explains where to look on a broken one."""

from __future__ import annotations

import json
from typing import Any

import plays
import site_hosts as site

SMOKE = "molecule/role-smoke/smoke.yml"
ALARMS = f"{site.AS_USER} {site.PREFIX}/bin/canopsis alarms --show all --component canopsis-smoke --json"
SERVICE = f"{site.AS_USER} {site.PREFIX}/bin/service amqp2engines"


def alarms(host: Any) -> list[dict[str, Any]]:
    """Return the alarms that the smoke test created."""
    documents: list[dict[str, Any]] = json.loads(host.check_output(ALARMS))
    return documents


def test_the_smoke_test_opens_and_closes_an_alarm(host: Any) -> None:
    smoke_alarms = alarms(host)
    assert smoke_alarms and {alarm["state"] for alarm in smoke_alarms} == {0}


def test_the_smoke_test_fails_with_a_hint_when_engines_are_stopped(host: Any) -> None:
    assert host.run(f"{SERVICE} stop").rc == 0
    output = plays.refuse(SMOKE, "-e", "smoke_timeout=3")
    assert host.run(f"{SERVICE} start").rc == 0
    assert "sent through http://site1:8082 is not seen" in output and "bin/canopsis status" in output, output


def test_the_smoke_test_passes_without_changes_once_engines_run(host: Any) -> None:
    assert plays.changes(plays.succeed(SMOKE)) == {"site1": 0}
    assert {alarm["state"] for alarm in alarms(host)} == {0}
