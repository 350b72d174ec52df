"""Events posted during the failure of a server or host are each stored exactly once."""

from __future__ import annotations

import json
import sys
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import outside
import pytest
import site_hosts as site
from posting import Posting

ALL = ("site1", "site2", "site3")
BATCHES = 200
EVENTS = 10_000
SECONDS = 15
FROZEN = 40
CUT_OFF = 100
"""Longer than the poster retries, so the other two hosts must accept events while the third is unreachable."""
DOUBLED = """
sum(
    len(steps) - len(set(steps))
    for alarm in client.canopsis.alarms.find({'connector': '%s'})
    for steps in [[(s['e'], s.get('type'), s.get('value')) for s in alarm['steps'] if s.get('e')]]
)
"""


def kill(host: Any, program: str) -> None:
    """Kill a program of the site at once."""
    host.check_output(f"pkill -9 -u canopsis {program}")


def freeze(host: Any) -> None:
    """Suspend all of the site's processes on a host for FROZEN seconds, with their connections open."""
    host.check_output("pkill -STOP -u canopsis")
    time.sleep(FROZEN)  # noqa: TID251 - the outage
    host.check_output("pkill -CONT -u canopsis")


@dataclass(frozen=True)
class Case:
    """The scenario's hosts, with the credentials that the tests need."""

    hosts: dict[str, Any]
    inits: dict[str, int]
    key: str
    password: str

    def leader(self) -> str:
        """Return the host whose broker leads the most queues of engines."""
        command = f"{site.PREFIX}/bin/rabbitmqctl --silent list_queues -p canopsis name leader --formatter json"
        output = site.as_user(self.hosts["site1"], command)
        rows = json.loads(output[output.index("[") :])
        names: list[str] = [row["leader"].partition("@")[2] for row in rows if row["name"].startswith("Engine_")]
        return Counter(names).most_common(1)[0][0]

    def primary(self) -> str:
        """Return the host with MongoDB's primary."""
        states = site.members(self.hosts["site1"], self.password)
        return next(member.partition(":")[0] for member, state in states.items() if state == "PRIMARY")

    def assert_survives(self, run: str, victim: str, strike: Callable[[], None]) -> None:
        """Inject a failure under event load, and check that each event is stored and applied exactly once."""
        through = [name for name in ALL if name != victim]
        seen = self.hosts[through[0]]
        posting = Posting(seen, run, self.key, through, SECONDS / BATCHES, BATCHES)

        def strike_in_the_middle() -> None:
            time.sleep(SECONDS / 5)  # noqa: TID251 - the failure comes in the middle of the load
            strike()

        said = posting.during(strike_in_the_middle)
        sys.stdout.write(f"{run}: {said}\n")
        assert said["sent"] == EVENTS, said
        posting.becomes_visible(seen, EVENTS)
        assert site.ask(seen, f"alarms?connector={run}&show=all&limit=0")["total"] >= 50
        assert site.database(seen, self.password, DOUBLED % run) == 0


@pytest.fixture
def case(hosts: dict[str, Any], inits: dict[str, int], secrets: dict[str, Any]) -> Case:
    """Return the scenario's hosts and credentials."""
    return Case(hosts, inits, secrets["webserver_admin_authkey"], secrets["mongodb_admin_password"])


def test_the_site_survives_killing_the_leading_broker(case: Case) -> None:
    victim = case.leader()
    case.assert_survives("broker", victim, lambda: kill(case.hosts[victim], "beam.smp"))


def test_the_site_survives_killing_the_mongodb_primary(case: Case) -> None:
    victim = case.primary()
    case.assert_survives("database", victim, lambda: kill(case.hosts[victim], "mongod"))


def test_the_site_survives_a_frozen_host(case: Case) -> None:
    victim = case.leader()
    case.assert_survives("frozen", victim, lambda: freeze(case.hosts[victim]))


def test_the_site_survives_a_network_partition_of_one_host(case: Case) -> None:
    victim = case.leader()
    others = [site.address(host) for name, host in case.hosts.items() if name != victim]

    def cut_off() -> None:
        with outside.apart(case.inits[victim], others):
            time.sleep(CUT_OFF)  # noqa: TID251 - the outage

    case.assert_survives("apart", victim, cut_off)


def test_both_clusters_are_complete_again_after_the_failures(hosts: dict[str, Any], secret: str) -> None:
    well = ["PRIMARY", "SECONDARY", "SECONDARY"]
    for host in hosts.values():
        site.eventually(lambda: sorted(site.members(host, secret).values()), well, 120)  # noqa: B023 - called at once
        site.eventually(lambda: len(site.brokers(host)), 3, 120)  # noqa: B023 - called at once
        site.eventually(lambda: set(site.programs(host).values()), {"RUNNING"}, 120)  # noqa: B023 - called at once


def test_collectd_fails_over_to_another_broker(hosts: dict[str, Any]) -> None:
    host, other = hosts["site1"], hosts["site2"]
    site.service(host, "rabbitmq-server", "stop")
    stopped = float(host.check_output("date +%s"))
    site.eventually(lambda: site.newest_load(other, "site1") > stopped, True, 120)
    assert site.programs(host)["rabbitmq-server"] == "STOPPED"
    site.service(host, "rabbitmq-server", "start")
    site.eventually(lambda: len(site.brokers(other)), 3, 120)
