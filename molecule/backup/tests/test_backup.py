"""Three hosts are backed up, and restored on themselves, on blank ones and on one. The tests build on each other."""

from __future__ import annotations

import json
import os
import stat
import sys
import time
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import mishaps
import plays
import site_hosts as site
from backups import Shelf, digests, held
from posting import Posting

ALL = ["site1", "site2", "site3"]
CONSENT = "restore_other_site=true"
CONTROL = f"{site.PREFIX}/bin/rabbitmqctl --silent"


def shelf(name: str) -> Shelf:
    folder = Path(os.environ["MOLECULE_EPHEMERAL_DIRECTORY"]) / "backups"
    folder.mkdir(exist_ok=True)
    (folder / "passphrase").write_text("a passphrase of the test\n")
    return Shelf(folder / name, folder / "passphrase")


FLOW, QUIET, NEWER = shelf("flow"), shelf("quiet"), shelf("newer")
CONFIRMED = FLOW.folder.with_name("confirmed.json")


def open_alarms(host: Any, count: int, name: str) -> None:
    site.send(host, count, name)
    site.eventually(lambda: site.alarms(host, name), count, 180)


def left(hosts: dict[str, Any]) -> list[str]:
    """Return the working copies that are still on hosts."""
    find = f"find {site.PREFIX}/var/backups -mindepth 1 -maxdepth 1 -name '*-the-controller'"
    return [line for host in hosts.values() for line in host.check_output(find).splitlines()]


def primary(hosts: dict[str, Any], secret: str) -> Any:
    return next(hosts[name] for name in ALL if site.members(hosts[name], secret)[f"{name}:27017"] == "PRIMARY")


def missing(host: Any) -> set[str]:
    return set(json.loads(CONFIRMED.read_text())) - set(held(host)["events"])


def test_another_host_can_back_up_after_the_backup_host_is_lost_under_load(
    hosts: dict[str, Any], secrets: dict[str, Any]
) -> None:
    posting = Posting(hosts["site3"], f"flow-{int(time.time())}", secrets["webserver_admin_authkey"], ALL, 0.1)

    def back_up() -> None:
        # A heading appears when its task has ended, so this one means that the backup is starting.
        run = mishaps.lose_during(*FLOW.backing_up(), task="Create a private folder", name="site1")
        assert run.code != 0 and "site1 stopped answering" in run.output, run.output
        plays.succeed(*FLOW.backing_up())

    try:
        posted = posting.during(back_up)
    finally:
        mishaps.switch_on("site1", hosts["site1"])
    facts = FLOW.ask("verify")
    confirmed = posting.confirmed_before(datetime.fromisoformat(facts["began"]).timestamp())
    sys.stdout.write(f"{posted}; {len(confirmed)} were confirmed before the backup; load {os.getloadavg()}\n")
    CONFIRMED.write_text(json.dumps(sorted(confirmed)))
    posting.becomes_visible(hosts["site1"], posted["sent"])
    assert confirmed and facts["doubt"] == ""
    assert stat.S_IMODE(FLOW.archives()[-1].stat().st_mode) == 0o600
    assert posted["slowest"] <= 10


def test_an_interrupted_backup_is_run_again_and_leaves_nothing_behind(hosts: dict[str, Any]) -> None:
    open_alarms(hosts["site2"], 100, "before")
    site.as_user(hosts["site1"], f"{CONTROL} add_user nagios a-password-of-the-test")
    tasks = plays.succeed(*QUIET.backing_up()).count("TASK [")
    for task in mishaps.seeded_random("backup").sample(range(1, tasks + 1), 2):
        sys.stdout.write(f"killed in {mishaps.interrupt(*QUIET.backing_up(), task=task).struck}\n")
        plays.succeed(*QUIET.backing_up(), "-e", "backup_keep=1")
        assert len(QUIET.archives()) == 1 and QUIET.ask("verify")["doubt"] == ""
        assert left(hosts) == []


def test_a_rejected_restore_stops_no_service(hosts: dict[str, Any], secret: str) -> None:
    def add_to_version(step: int) -> None:
        change = f"update_one({{'_id': 'schema'}}, {{'$inc': {{'version': {step}}}}})"
        assert site.database(primary(hosts, secret), secret, f"client.canopsis.meta.{change}.modified_count")

    add_to_version(1)
    plays.succeed(*NEWER.backing_up())
    add_to_version(-1)
    # A point-in-time restore cannot cross a change of the schema version.
    plays.succeed(*QUIET.backing_up())
    before = [site.pids(host, "engine run") for host in hosts.values()]
    assert "install that release or a newer one" in plays.refuse(*NEWER.restoring())
    assert "canopsis_confirm_restore" in plays.refuse(*QUIET.restoring("canopsis_confirm_restore=yes"))
    assert "left out" in plays.refuse(*QUIET.restoring(), "--limit", "site1")
    assert "has not come" in plays.refuse(*QUIET.restoring("restore_until=2100-01-01T00:00:00Z"))
    assert all(before) and [site.pids(host, "engine run") for host in hosts.values()] == before
    assert left(hosts) == []


def test_an_interrupted_point_in_time_restore_gives_the_same_data_when_rerun(hosts: dict[str, Any]) -> None:
    open_alarms(hosts["site2"], 10, "wanted")
    wanted, command = digests(hosts["site2"]), QUIET.restoring(f"restore_until={datetime.now(UTC).isoformat()}")
    open_alarms(hosts["site2"], 10, "mistake")
    tasks = plays.succeed(*command).count("TASK [")
    assert digests(hosts["site2"]) == wanted
    for task in ("Restore the database", mishaps.seeded_random("restore").randint(1, tasks)):
        sys.stdout.write(f"killed in {mishaps.interrupt(*command, task=task).struck}\n")
        plays.succeed(*command)
        assert digests(hosts["site2"]) == wanted
        assert left(hosts) == []


def test_a_restore_finishes_while_one_database_member_is_down(hosts: dict[str, Any], secret: str) -> None:
    plays.succeed(*QUIET.backing_up())
    before = digests(hosts["site2"])
    open_alarms(hosts["site2"], 10, "later")
    current_primary = primary(hosts, secret)
    secondary = next(hosts[name] for name in ALL if hosts[name] is not current_primary)
    site.service(secondary, "mongodb", "stop")
    try:
        plays.succeed(*QUIET.restoring())
        assert digests(current_primary) == before
    finally:
        site.service(secondary, "mongodb", "start")
    site.eventually(
        lambda: sorted(site.members(secondary, secret).values()), ["PRIMARY", "SECONDARY", "SECONDARY"], 180
    )


def test_restore_recovers_a_dropped_database_and_virtual_host(hosts: dict[str, Any], secret: str) -> None:
    site.as_user(hosts["site1"], f"{CONTROL} set_permissions -p canopsis nagios '' canopsis.events ''")
    plays.succeed(*QUIET.backing_up())
    before = digests(hosts["site2"])
    assert all(count for count, _ in before.values())
    site.as_user(hosts["site1"], f"{CONTROL} delete_vhost canopsis")
    site.database(primary(hosts, secret), secret, "client.drop_database('canopsis')")
    plays.succeed(*QUIET.restoring(CONSENT))
    assert digests(hosts["site3"]) == before
    assert "nagios" in site.as_user(hosts["site2"], f"{CONTROL} list_permissions -p canopsis")
    open_alarms(hosts["site3"], 10, "restored")
    assert all(members == set(ALL) for members in site.queues(hosts["site1"]).values())


def test_restoring_to_three_blank_hosts_recovers_every_event_confirmed_before_the_backup(
    hosts: dict[str, Any], tmp_path: Path
) -> None:
    for host in hosts.values():
        site.wipe(host, f"{site.PREFIX}/*", "/etc/systemd/system/canopsis.service")
    FLOW.ask("unpack", "--to", tmp_path)
    plays.succeed("site.yml", of=tmp_path / "controller")
    assert CONSENT in plays.refuse(*FLOW.restoring(), of=tmp_path / "controller")
    until = f"restore_until={datetime.now(UTC).isoformat()}"
    assert "does not reach back" in plays.refuse(*FLOW.restoring(CONSENT, until), of=tmp_path / "controller")
    plays.succeed(*FLOW.restoring(CONSENT), of=tmp_path / "controller")
    assert missing(hosts["site1"]) == set()
    open_alarms(hosts["site3"], 10, "blank")


def test_a_backup_of_three_hosts_restores_onto_a_single_host(hosts: dict[str, Any], tmp_path: Path) -> None:
    for host in hosts.values():
        site.wipe(host, f"{site.PREFIX}/var/lib/mongodb", f"{site.PREFIX}/var/lib/rabbitmq")
    alone = plays.other_inventory(tmp_path, ["site2"])
    plays.succeed("site.yml", of=alone)
    plays.succeed(*FLOW.restoring(CONSENT), of=alone)
    assert missing(hosts["site2"]) == set()
    open_alarms(hosts["site2"], 10, "alone")
