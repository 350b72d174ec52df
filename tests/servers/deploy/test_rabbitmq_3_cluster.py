"""The RabbitMQ modules on a cluster of Debian 12's RabbitMQ 3, which has mirrored queues and Mnesia."""

import json
from typing import Any

import pytest

from canopsis.transport.connection import connect
from canopsis.transport.topology import DEAD, declare, queue_name, site_topology
from tests.servers.deploy.broker_cluster import (
    KEEP,
    KEPT,
    MESSAGES,
    MODULE,
    USERS,
    Broker,
    Brokers,
    ClusterTests,
    fill,
    publish_while_killed,
    receive,
    running,
    waiting,
)
from tests.support.checkout import CACHE, run
from tests.support.plugin_loader import load
from tests.support.servers import VARIABLE, eventually

pytestmark = pytest.mark.long

choose_force_boot_node = load("module_utils", "canopsis_rabbitmq_cluster").choose_force_boot_node


@pytest.fixture(scope="module")
def brokers(tmp_path_factory):
    """Three running, unclustered brokers that the module can reach from this process."""
    prefix = str(CACHE / "debian-servers")
    run("./build-install.sh", "install", "--prefix", prefix, "--servers", "debian", "erlang", "rabbitmq-server")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(VARIABLE, prefix)
        with running(Brokers(tmp_path_factory.mktemp("cluster"))) as made:
            version = made.all[0].ctl("version")
            assert version.startswith("3."), f"this system has RabbitMQ {version}. Run these tests on Debian 12."
            yield made


def policies(brokers: Brokers) -> list[tuple[str, str, dict[str, Any]]]:
    """Return name, pattern and definition of each policy, as the broker has them."""
    rows = json.loads(brokers.all[0].ctl("-q", "list_policies", "-p", "canopsis", "--formatter", "json"))
    return [(row["name"], row["pattern"], json.loads(row["definition"])) for row in rows]


def seen(brokers: Brokers, broker: Broker) -> dict[str, Any]:
    """Return the report that the role gathers from a broker that may be unable to boot."""
    data = str(broker.folder / "data")
    report: dict[str, Any] = brokers.have(broker, state="seen", data=data, timeout=0)["seen"]
    return report


class TestMnesiaCluster(ClusterTests):
    def test_a_manually_edited_mirroring_policy_is_restored(self, brokers):
        assert policies(brokers) == [("deliveries", "^Engine_", {"delivery-limit": 1_000_000})]
        assert brokers.manage(ha_mode="classic") == ["set policy ha", "delete policy deliveries"]
        wanted = {"ha-mode": "exactly", "ha-params": 2, "ha-sync-mode": "automatic"}
        wanted |= {"ha-promote-on-shutdown": "when-synced", "ha-promote-on-failure": "when-synced"}
        assert policies(brokers) == [("ha", "^Engine_", wanted)]
        before = [broker.ctl("-q", "eval", "os:getpid().") for broker in brokers.all]
        brokers.all[1].ctl("set_policy", "-p", "canopsis", "ha", "^Engine_", '{"ha-mode":"all"}')
        brokers.all[1].ctl("set_policy", "-p", "canopsis", "mine", "^amq", '{"max-length":1}')
        assert brokers.manage(ha_mode="classic") == ["set policy ha", "delete policy mine"]
        assert policies(brokers) == [("ha", "^Engine_", wanted)]
        assert brokers.manage(ha_mode="classic") == []
        assert [broker.ctl("-q", "eval", "os:getpid().") for broker in brokers.all] == before

    def test_no_confirmed_message_is_lost_when_a_mirrored_queue_leader_dies(self, brokers):
        settings, queue = brokers.settings(queue_type="classic"), queue_name("mirrored", 0)
        connection = connect(settings)
        declare(connection, site_topology({}, ["mirrored"], 1))
        connection.close()
        with pytest.raises(USERS.RefusedError, match=r"Engine_mirrored\.00 would have one copy"):
            brokers.manage(ha_mode="quorum")
        confirmed, _ = publish_while_killed(brokers, settings, queue)
        assert len(confirmed) == MESSAGES
        assert confirmed - receive(settings, queue, MESSAGES) == set()

    def test_the_last_broker_to_stop_can_be_forced_to_boot_alone(self, brokers):
        first, second, third = brokers.all
        for broker in (first, second):
            broker.ctl("stop_app")
            broker.kill()
        third.kill()
        reports = {broker.node: seen(brokers, broker) for broker in brokers.all}
        assert [report["running"] for report in reports.values()] == [False] * 3
        # The host of the last broker to stop is lost permanently.
        chosen = choose_force_boot_node({node: report for node, report in reports.items() if node != third.node})
        assert chosen == second.node
        second.ctl("force_boot")
        # Start them sequentially. force_boot applies only to the next start, which must not fail as concurrent
        # starts can on 3.10.
        for broker in (second, first):
            broker.start()
        with pytest.raises(
            MODULE.RefusedError, match=r"rabbit3@localhost did not come up.*playbooks/recover\.yml.*: Error"
        ):
            brokers.have(first, timeout=1)
        assert brokers.have(first, awaited=[])["notes"] == [f"{third.node} is a member but is not running"]
        eventually(lambda: waiting(brokers, KEEP) == KEPT)
        with pytest.raises(MODULE.RefusedError, match="too few brokers run, rabbit3@localhost being down"):
            brokers.have(first, expelled=[second.node])
        assert brokers.have(first, expelled=[third.node])["changed"]
        assert brokers.have(first, nodes=brokers.nodes[:2], awaited=[])["notes"] == []
        eventually(lambda: waiting(brokers, KEEP) == KEPT)

    def test_queues_whose_replicas_were_lost_with_other_brokers_are_recreated(self, brokers):
        first, second, _ = brokers.all
        for broker in (first, second):
            broker.kill()
        second.ctl("force_boot")
        second.start()
        done = brokers.have(second, lost=[first.node], nodes=brokers.nodes[:2], awaited=[])
        dropped, forgotten = done["steps"]
        assert dropped.startswith("drop Engine_dead_letters, Engine_kept.00, Engine_quorum.00, whose copies are lost")
        assert forgotten == f"forget {first.node} (through {second.node})"
        connection = connect(brokers.settings(first))
        declare(connection, site_topology({"dead_letters": (DEAD, "#")}, ["kept"], 1))
        connection.close()
        fill(brokers, KEEP)
        assert brokers.members(KEEP) == {second.node}
        eventually(lambda: waiting(brokers, KEEP) == KEPT)
