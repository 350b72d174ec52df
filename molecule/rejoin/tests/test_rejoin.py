"""Running site.yml repairs one damaged host of three without changing the others."""

from __future__ import annotations

from typing import Any

import plays
import pytest
import site_hosts as site

ALL = {"site1", "site2", "site3"}
HEALTHY_STATES = ["PRIMARY", "SECONDARY", "SECONDARY"]
SECRETS = ("etc/mongodb.key", "var/lib/rabbitmq/.erlang.cookie")


@pytest.fixture(autouse=True)
def healthy_site(hosts: dict[str, Any], secret: str) -> None:
    """Check that the site is healthy before and after each test."""
    for host in hosts.values():
        assert site.broker_hosts(host) == ALL
        site.eventually(lambda: sorted(site.members(host, secret).values()), HEALTHY_STATES)  # noqa: B023 - called at once


def others(hosts: dict[str, Any], lost: str) -> dict[str, dict[str, str]]:
    return {name: site.server_pids(host) for name, host in hosts.items() if name != lost}


def shared_secrets(hosts: dict[str, Any]) -> set[str]:
    """Return the digests of the shared secrets. Each has a single digest if all hosts agree."""
    return {host.file(f"{site.PREFIX}/{name}").sha256sum for host in hosts.values() for name in SECRETS}


def replicas(host: Any) -> set[frozenset[str]]:
    return {frozenset(hosts) for hosts in site.queues(host).values()}


def test_a_wiped_first_host_rejoins_the_existing_clusters(hosts: dict[str, Any], secret: str) -> None:
    site.send(hosts["site1"], 200, "kept")
    site.eventually(lambda: site.alarms(hosts["site2"], "kept"), 200)
    shared = shared_secrets(hosts)
    assert len(shared) == len(SECRETS)
    before, files = others(hosts, "site1"), {name: site.fingerprint(hosts[name])["files"] for name in ALL - {"site1"}}
    site.wipe(hosts["site1"], f"{site.PREFIX}/*", "/etc/systemd/system/canopsis.service")
    changed = plays.changes(plays.succeed("site.yml"))
    assert changed["site1"] > 10 and changed["site2"] == changed["site3"] == 0, changed
    assert others(hosts, "site1") == before
    assert {name: site.fingerprint(hosts[name])["files"] for name in files} == files
    assert site.broker_hosts(hosts["site1"]) == ALL
    assert sorted(site.members(hosts["site1"], secret).values()) == HEALTHY_STATES
    assert replicas(hosts["site1"]) == {frozenset(ALL)}
    assert shared_secrets(hosts) == shared
    assert site.alarms(hosts["site1"], "kept") == 200


def test_a_broker_that_lost_its_data_rejoins_without_a_stale_member(hosts: dict[str, Any]) -> None:
    before = others(hosts, "site2")
    site.service(hosts["site2"], "rabbitmq-server", "stop")
    assert hosts["site2"].run(f"rm -rf {site.PREFIX}/var/lib/rabbitmq/mnesia").rc == 0
    changed = plays.changes(plays.succeed("site.yml"))
    assert changed["site3"] == 0, changed
    assert others(hosts, "site2") == before
    assert site.broker_hosts(hosts["site1"]) == ALL
    assert replicas(hosts["site2"]) == {frozenset(ALL)}


def test_a_stopped_database_is_started_without_any_other_change(hosts: dict[str, Any], secret: str) -> None:
    before, version = others(hosts, "site2"), site.set_version(hosts["site1"], secret)
    site.service(hosts["site2"], "mongodb", "stop")
    site.eventually(lambda: "(not reachable/healthy)" in site.members(hosts["site1"], secret).values(), True)
    changed = plays.changes(plays.succeed("site.yml"))
    assert changed == {"localhost": 0, "site1": 0, "site2": 1, "site3": 0}
    site.eventually(lambda: sorted(site.members(hosts["site2"], secret).values()), HEALTHY_STATES)
    assert site.set_version(hosts["site1"], secret) == version
    assert others(hosts, "site2") == before


def test_one_host_alone_is_deployed_with_an_empty_cache_of_facts(hosts: dict[str, Any]) -> None:
    before = {name: site.fingerprint(hosts[name]) for name in ALL}
    output = plays.succeed("site.yml", "--limit", "site3", "--flush-cache")
    assert plays.changes(output) == {"site3": 0}, output
    assert [site.difference(before[name], site.fingerprint(hosts[name])) for name in ALL] == [[], [], []]


def test_brokers_killed_together_restart_with_their_data(hosts: dict[str, Any]) -> None:
    for host in hosts.values():
        site.service(host, "engine-worker", "stop")
    site.send(hosts["site1"], 300, "queued")
    for host in hosts.values():
        assert host.run("pkill -9 -u canopsis beam.smp").rc == 0
    plays.succeed("site.yml")
    site.eventually(lambda: site.alarms(hosts["site2"], "queued"), 300)
    assert replicas(hosts["site1"]) == {frozenset(ALL)}


CONFIRM = ("-e", f"canopsis_confirm_recover={site.PREFIX}")


def test_brokers_boot_without_the_one_that_stopped_last(hosts: dict[str, Any]) -> None:
    first, second, last = (hosts[name] for name in sorted(ALL))
    for host in hosts.values():
        site.service(host, "engine-worker", "stop")
    site.send(first, 300, "stranded")
    for host in (first, second, last):
        site.service(host, "rabbitmq-server", "stop")
    assert "canopsis_confirm_recover" in plays.refuse("playbooks/recover.yml")
    plays.succeed("playbooks/recover.yml", *CONFIRM, "--limit", "!site3")
    assert site.broker_hosts(first) == ALL - {"site3"}
    plays.succeed("site.yml")
    site.eventually(lambda: site.alarms(second, "stranded"), 300)


def test_the_last_broker_keeps_its_messages_after_the_others_lose_their_data(hosts: dict[str, Any]) -> None:
    for host in hosts.values():
        site.service(host, "engine-worker", "stop")
    site.send(hosts["site1"], 300, "salvaged")
    for name in ("site2", "site3"):
        site.service(hosts[name], "rabbitmq-server", "stop")
        assert hosts[name].run(f"rm -rf {site.PREFIX}/var/lib/rabbitmq/mnesia").rc == 0
    assert "rabbitmq_lost" in plays.refuse("playbooks/rabbitmq.yml")
    lost = '{"rabbitmq_lost": ["rabbit@site2", "rabbit@site3"]}'
    plays.succeed("playbooks/recover.yml", *CONFIRM, "--limit", "site1", "-e", lost)
    plays.succeed("site.yml")
    site.eventually(lambda: site.alarms(hosts["site2"], "salvaged"), 300)
    assert replicas(hosts["site1"]) == {frozenset(ALL)}


def test_the_replica_set_is_recovered_after_losing_its_majority(hosts: dict[str, Any], secret: str) -> None:
    site.send(hosts["site1"], 50, "left")
    site.eventually(lambda: site.alarms(hosts["site1"], "left"), 50)
    for name in ("site2", "site3"):
        site.service(hosts[name], "mongodb", "stop")
        assert hosts[name].run(f"rm -rf {site.PREFIX}/var/lib/mongodb").rc == 0
    output = plays.succeed("playbooks/recover.yml", *CONFIRM, "--limit", "site1")
    assert "site2" in output and "site3" in output
    site.eventually(lambda: set(site.members(hosts["site1"], secret).values()), {"PRIMARY"})
    plays.succeed("site.yml")
    assert site.alarms(hosts["site3"], "left") == 50
