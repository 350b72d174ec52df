"""Upgrades a first-release site on Debian 12 to the current servers on Debian 13, with injected failures."""

from __future__ import annotations

import json
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote

import mishaps
import plays
import pytest
import releases
import site_hosts as site
from posting import Posting

ALL = ("site1", "site2", "site3")
UPGRADE, SYSTEM = "playbooks/upgrade.yml", "playbooks/upgrade-system.yml"
CONFIRMED = ("-e", f"canopsis_confirm_upgrade={site.PREFIX}")
PLAN = "Show the plan"
SECONDS_BETWEEN_BATCHES = 1.0
"""50 events a second. At a higher rate, three hosts on two cores leave little time for Ansible."""
LONGEST_REFUSAL = 10
COMPATIBILITY = "client.admin.command('getParameter', 1, featureCompatibilityVersion=1)['featureCompatibilityVersion']"
SUBSCRIBER = f"""{site.PYTHON} - <<'END'
import amqp, json
with amqp.Connection("site1", "pager", "pager-password", virtual_host="theirs") as link:
    channel = link.channel()
    %s
END
"""
WAITING = 500


@dataclass(frozen=True)
class Story:
    """The scenario's hosts, with the credentials that the tests need."""

    hosts: dict[str, Any]
    key: str
    password: str
    options: tuple[str, ...]

    def under_load(self, run: str, work: Callable[[], object]) -> set[str]:
        """Do the work under a steady posting: every event arrives, and no post waits long. Return how posts failed."""
        posting = Posting(self.hosts["sender"], f"{run}-{int(time.time())}", self.key, ALL, SECONDS_BETWEEN_BATCHES)
        said = posting.during(work)
        sys.stdout.write(f"{run}: {said}\n")
        posting.becomes_visible(self.hosts["site1"], said["sent"])
        assert said["slowest"] <= LONGEST_REFUSAL, said
        return set(said["failures"])

    def killed(self, playbook: str, bundle: tuple[str, ...], tasks: range, after: str = PLAN) -> None:
        """Kill a run at a random one of the ``tasks`` that follow the task ``after``."""
        task = mishaps.seeded_random(playbook + after).choice(tasks)
        self.under_load("killed", lambda: self.killed_in(playbook, bundle, task, after))

    def killed_in(self, playbook: str, bundle: tuple[str, ...], task: int | str, after: str = PLAN) -> None:
        """Kill a run in a task that follows the task ``after``."""
        run = mishaps.watch(self._command(playbook, bundle), task, mishaps.kill, after)
        assert run.struck, run.output
        sys.stdout.write(f"killed in {run.struck}\n")

    def loses(self, playbook: str, bundle: tuple[str, ...], name: str, task: str, after: str) -> None:
        """Cut a host's power in a task. The run stops, and the host comes back."""
        run = mishaps.watch(self._command(playbook, bundle), task, lambda _: mishaps.switch_off(name), after)
        assert run.struck, run.output
        mishaps.switch_on(name, self.hosts[name])
        assert run.code != 0, run.output

    def finishes(self, playbook: str, bundle: tuple[str, ...], *more: str) -> str:
        """Return the output of a run to the end."""
        return plays.succeed(playbook, *bundle, *self.options, *more)

    def refuses_mongod(self, bundle: tuple[str, ...], version: str) -> str:
        """Return the error for a self-managed mongod. The plan reads only its version."""
        mongod = "/usr/local/bin/their-mongod"
        for name in ALL:
            self.hosts[name].check_output(f"echo '#!/bin/echo db version v{version}' >{mongod} && chmod 755 {mongod}")
        return plays.refuse(UPGRADE, *bundle, *CONFIRMED, "-e", f"mongodb_source=system mongodb_binary={mongod}")

    def _command(self, playbook: str, bundle: tuple[str, ...]) -> list[str]:
        return plays.command(playbook, *bundle, *self.options)

    def servers(self) -> dict[str, dict[str, str]]:
        """Return the processes of MongoDB and RabbitMQ on each host."""
        return {name: site.pids(self.hosts[name], "mongod", "beam.smp") for name in ALL}

    def in_use(self, package: str) -> set[str]:
        """Return the releases of a package that the hosts use."""
        return {self.hosts[name].check_output(f"readlink {site.PREFIX}/opt/{package}/current") for name in ALL}


@pytest.fixture
def story(hosts: dict[str, Any], secrets: dict[str, Any], tmp_path: Path) -> Story:
    """Return the scenario's hosts and credentials."""
    options = (*CONFIRMED, "-e", f"backup_folder={tmp_path}/backups")
    return Story(hosts, secrets["webserver_admin_authkey"], secrets["mongodb_admin_password"], options)


@pytest.fixture(scope="module")
def bookworm() -> tuple[str, ...]:
    """Return the options for today's packages on Debian 12."""
    return releases.bundle("bookworm", packages=releases.WITH_THE_STEP)


@pytest.fixture(scope="module")
def trixie() -> tuple[str, ...]:
    """Return the options for today's packages on Debian 13."""
    return releases.bundle("trixie")


def test_the_first_release_deploys_with_mongodb_6(story: Story) -> None:
    releases.deploy(releases.FIRST)
    assert {release[:4] for release in story.in_use("mongodb")} == {"6.0."}


def test_the_old_site_has_alarms_and_a_subscriber_backlog_before_the_upgrade(story: Story) -> None:
    host = story.hosts["site1"]
    site.send(host, 20, "before")
    site.eventually(lambda: site.alarms(host, "before"), 20)
    for words in (
        "add_vhost theirs",
        "add_user pager pager-password",
        "set_permissions -p theirs pager '.*' '.*' '.*'",
    ):
        site.as_user(host, f"{site.PREFIX}/bin/rabbitmqctl {words}")
    fill = (
        "channel.queue_declare('pages', durable=True, auto_delete=False, arguments={'x-queue-type': 'quorum'});"
        " channel.queue_bind('pages', 'amq.topic', '#'); channel.confirm_select();"
        " [channel.basic_publish_confirm("
        "amqp.Message(str(n), delivery_mode=2, user_id='pager'), 'amq.topic', f'page.{n}')"
        f" for n in range({WAITING})]"
    )
    host.check_output(SUBSCRIBER % fill)


def test_the_plan_comes_first_and_nothing_stops_without_consent(story: Story, bookworm: tuple[str, ...]) -> None:
    before = story.servers(), story.in_use("canopsis")
    output = plays.refuse(UPGRADE, *bookworm)
    for words in ("MongoDB 6.0 to 7.0", "MongoDB 7.0 to 8.0", "from version 1 to", "CANNOT BE UNDONE", CONFIRMED[1]):
        assert words in output
    assert (story.servers(), story.in_use("canopsis")) == before


def test_a_mongodb_upgrade_cannot_skip_a_major_version(story: Story, bookworm: tuple[str, ...]) -> None:
    before = story.servers()
    assert "6.0 or 7.0 on all" in story.refuses_mongod(bookworm, "8.0.1")
    assert story.servers() == before


def test_the_upgrade_is_refused_while_a_member_is_down_or_has_a_resource_alarm(
    story: Story, bookworm: tuple[str, ...]
) -> None:
    watermark = f"{site.PREFIX}/bin/rabbitmqctl set_vm_memory_high_watermark"
    site.service(story.hosts["site3"], "mongodb", "stop")
    site.as_user(story.hosts["site2"], f"{watermark} 0")
    before = story.servers()
    output = plays.refuse(UPGRADE, *bookworm, *CONFIRMED, "-e", "upgrade_wait_seconds=1")
    assert "site3:27017 is (not reachable/healthy)" in output
    assert "a memory alarm on rabbit@site2" in output
    assert story.servers() == before
    site.as_user(story.hosts["site2"], f"{watermark} 0.3")
    site.service(story.hosts["site3"], "mongodb", "start")


def test_the_upgrade_playbook_can_be_killed_and_rerun(story: Story, bookworm: tuple[str, ...]) -> None:
    story.killed(UPGRADE, bookworm, range(1, 70))


def test_canopsis_is_upgraded_before_mongodb(story: Story, bookworm: tuple[str, ...]) -> None:
    story.under_load("canopsis", lambda: story.killed_in(UPGRADE, bookworm, "smoke :"))
    assert {release[:4] for release in story.in_use("mongodb")} == {"6.0."}
    assert site.ask(story.hosts["site1"], "dead-letters?limit=0")["total"] == 0


def test_mongodb_is_upgraded_under_load_despite_losing_a_host(story: Story, bookworm: tuple[str, ...]) -> None:
    def work() -> None:
        story.loses(UPGRADE, bookworm, "site2", "Activate the packages", after="Set up the administrator of the API")
        assert site.database(story.hosts["site1"], story.password, COMPATIBILITY) == {"version": "6.0"}
        story.finishes(UPGRADE, bookworm)

    story.under_load("database", work)
    for name in ALL:
        assert site.database(story.hosts[name], story.password, "client.server_info()['version']").startswith("8.0.")
        assert site.database(story.hosts[name], story.password, COMPATIBILITY) == {"version": "8.0"}


def test_the_system_upgrade_can_be_killed_and_rerun(
    story: Story, bookworm: tuple[str, ...], trixie: tuple[str, ...]
) -> None:
    assert "a bundle for debian 12" in plays.refuse(SYSTEM, *bookworm, *CONFIRMED)
    story.killed(SYSTEM, trixie, range(1, 16))


def test_debian_is_upgraded_under_load_despite_losing_a_host(story: Story, trixie: tuple[str, ...]) -> None:
    def work() -> None:
        story.loses(SYSTEM, trixie, "site1", "Install Debian 13:", after=PLAN)
        story.finishes(SYSTEM, trixie)

    story.under_load("debian", work)
    assert {story.hosts[name].system_info.codename for name in ALL} == {"trixie"}
    assert {release[:5] for release in story.in_use("rabbitmq-server")} == {"3.10."}


def test_losing_a_host_during_the_broker_migration_blocks_ordinary_deployments(
    story: Story, trixie: tuple[str, ...]
) -> None:
    last = "Note that the old cluster is empty"
    story.under_load("move", lambda: story.loses(UPGRADE, trixie, "site3", last, after=PLAN))
    # Its broker cannot come up before the others.
    assert story.hosts["site3"].run("pgrep -x mongod").rc == 0
    assert "an unfinished move" in plays.refuse("site.yml", *trixie)


def test_the_broker_migration_can_be_killed_and_rerun(story: Story, trixie: tuple[str, ...]) -> None:
    # Completed tasks are skipped, so a later run has fewer tasks.
    story.killed(UPGRADE, trixie, range(1, 13), after="Stop if a host has dropped out of the run")


def test_rabbitmq_is_upgraded_to_4_under_load_and_keeps_queued_messages(story: Story, trixie: tuple[str, ...]) -> None:
    story.under_load("broker", lambda: story.finishes(UPGRADE, trixie))
    host = story.hosts["site1"]
    assert {release[:2] for release in story.in_use("rabbitmq-server")} == {"4."}
    assert set(map(frozenset, site.queues(host).values())) == {frozenset(ALL)}
    waiting = "iter(lambda: channel.basic_get('pages', True), None)"
    read = f"print(json.dumps([[m.body, m.delivery_info['routing_key']] for m in {waiting}]))"
    pages = json.loads(host.check_output(SUBSCRIBER % read))
    assert list(dict.fromkeys(map(tuple, pages))) == [(str(n), f"page.{n}") for n in range(WAITING)]
    assert site.alarms(host, "before") == 20


def test_a_major_version_downgrade_is_rejected(story: Story, trixie: tuple[str, ...]) -> None:
    before = story.servers()
    assert "8.0 or 9.0 on all" in story.refuses_mongod(trixie, "7.0.1")
    assert "cannot use what 4." in plays.refuse(UPGRADE, *trixie, "-e", "upgrade_back=rabbitmq-server")
    assert story.servers() == before


def test_a_second_run_changes_nothing(story: Story, trixie: tuple[str, ...]) -> None:
    before = {name: site.fingerprint(story.hosts[name]) for name in ALL}
    for playbook in (UPGRADE, SYSTEM):
        output = story.finishes(playbook, trixie)
        assert "There is nothing to upgrade." in output
        assert set(plays.changes(output).values()) == {0}
    assert [site.difference(before[name], site.fingerprint(story.hosts[name])) for name in ALL] == [[]] * 3


def test_the_site_is_healthy(story: Story) -> None:
    host = story.hosts["site1"]
    # The site correctly reports the sources of earlier tests as silent.
    for source in site.ask(host, "entities?type=connector")["data"]:
        if source["_id"].endswith("/poster"):
            path = f"/api/v1/entities/{quote(source['_id'], safe='')}"
            site.as_user(host, f"{site.PREFIX}/bin/canopsis api DELETE {path}")
    site.eventually(lambda: site.status(host), (0, {}), 180)
    plays.succeed("playbooks/health.yml")


def test_the_upgraded_site_survives_losing_the_host_of_the_primary(story: Story) -> None:
    states = site.members(story.hosts["site1"], story.password)
    name = next(name for name in ALL if states[f"{name}:27017"] == "PRIMARY")

    def work() -> None:
        time.sleep(10)  # noqa: TID251 - the failure comes in the middle of the load
        with mishaps.lost(name, story.hosts[name]):
            time.sleep(25)  # noqa: TID251 - the outage

    story.under_load("primary", work)


def peak_unreachable(story: Story, over: threading.Event, found: dict[str, int]) -> None:
    """Poll until stopped, and return the peak number of unreachable members in each tier."""
    ports = {"mongodb": 27017, "rabbitmq": 5672, "webserver": 8082}
    probe = "for h in {}; do (exec 3<>/dev/tcp/$h/{}) 2>/dev/null || echo $h; done"
    while not over.wait(0.5):
        for tier, port in ports.items():
            away = story.hosts["sender"].check_output("bash -c %s", probe.format(" ".join(ALL), port)).split()
            found[tier] = max(found.get(tier, 0), len(away))


def test_all_packages_can_be_updated_and_rolled_back_under_load(
    story: Story, trixie: tuple[str, ...], tmp_path: Path
) -> None:
    packages = ("mongodb", "erlang", "rabbitmq-server", "collectd", "canopsis")
    source = releases.next_release(tmp_path / "newer", packages)
    over, away = threading.Event(), dict[str, int]()
    before = {package: story.in_use(package) for package in packages}

    def work() -> None:
        threading.Thread(target=peak_unreachable, args=(story, over, away), daemon=True).start()
        try:
            plays.succeed(UPGRADE, *trixie, *source, "-e", "upgrade_backup=false")
        finally:
            over.set()

    # A restarting web server refuses connections, and the sender tries the next one. No other failure is allowed.
    assert story.under_load("update", work) <= {"ConnectionRefusedError"}
    assert away == {"mongodb": 1, "rabbitmq": 1, "webserver": 1}
    assert not [package for package in packages if story.in_use(package) == before[package]]
    running = story.servers()
    story.finishes(UPGRADE, trixie, *source, "-e", "upgrade_back=erlang,rabbitmq-server")
    assert [package for package in packages if story.in_use(package) == before[package]] == [
        "erlang",
        "rabbitmq-server",
    ]
    assert story.servers() != running
