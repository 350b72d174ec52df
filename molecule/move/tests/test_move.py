"""A 1.1.0 site of three hosts moves from Debian's servers to conda-forge's under load."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

import plays
import releases
import site_hosts as site
from posting import Posting

ALL = ("site1", "site2", "site3")
RELEASE_1_1_0 = "4f1d65b1"
MOVE = ("-e", "canopsis_servers=conda-forge", "-e", f"canopsis_confirm_upgrade={site.PREFIX}")
SECONDS_BETWEEN_BATCHES = 1.0


def broker_series(hosts: dict[str, Any]) -> set[str]:
    link = f"{site.PREFIX}/opt/rabbitmq-server/current"
    return {".".join(host.check_output(f"readlink {link}").split(".")[:2]) for host in hosts.values()}


def test_the_old_site_runs_debians_broker_and_has_alarms(hosts: dict[str, Any]) -> None:
    releases.deploy(RELEASE_1_1_0)
    assert broker_series(hosts) == {"3.10"}
    site.send(hosts["site1"], 200, "before")
    site.eventually(lambda: site.alarms(hosts["site2"], "before"), 200)


def test_the_move_loses_no_event(hosts: dict[str, Any], secrets: dict[str, Any], tmp_path: Path) -> None:
    host = hosts["site1"]
    posting = Posting(host, "move", secrets["webserver_admin_authkey"], ALL, SECONDS_BETWEEN_BATCHES)
    report = posting.during(lambda: plays.succeed("playbooks/upgrade.yml", *MOVE, "-e", f"backup_folder={tmp_path}"))
    sys.stdout.write(f"{report}\n")
    posting.becomes_visible(host, report["sent"])
    assert broker_series(hosts) == {"4.2"}
    assert set(map(frozenset, site.queues(host).values())) == {frozenset(ALL)}
    assert site.alarms(host, "before") == 200


def test_a_later_deployment_without_the_variable_changes_nothing() -> None:
    assert set(plays.changes(plays.succeed("site.yml")).values()) == {0}
