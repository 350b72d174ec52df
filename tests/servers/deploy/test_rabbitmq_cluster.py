"""The RabbitMQ modules on a cluster of RabbitMQ 4.2, which keeps its metadata in Khepri."""

import pytest

from canopsis.transport.connection import connect
from canopsis.transport.topology import DEAD, declare, site_topology
from tests.servers.deploy.broker_cluster import (
    KEEP,
    KEPT,
    Brokers,
    ClusterTests,
    receive,
    running,
    start_together,
    uses_khepri,
    waiting,
)
from tests.support.plugin_loader import load
from tests.support.servers import HOST, eventually

pytestmark = pytest.mark.long

choose_force_boot_node = load("module_utils", "canopsis_rabbitmq_cluster").choose_force_boot_node


@pytest.fixture(scope="class")
def brokers(tmp_path_factory):
    """Three running, unclustered brokers that the module can reach from this process."""
    assert uses_khepri(), "these tests need RabbitMQ 4.2: unset CANOPSIS_TEST_SERVERS"
    with running(Brokers(tmp_path_factory.mktemp("cluster"))) as made:
        yield made


class TestKhepriCluster(ClusterTests):
    def test_the_only_survivor_of_a_khepri_cluster_boots_and_keeps_its_messages(self, brokers):
        first, second, third = brokers.all
        for broker in brokers.all:
            broker.kill()
        second.launch()
        report = brokers.have(second, state="seen", data=str(second.folder / "data"))["seen"]
        assert (report["running"], choose_force_boot_node({second.node: report})) == (False, "")
        loss = {"lost": [first.node, third.node], "awaited": []}
        assert brokers.have(second, **loss)["steps"] == [
            f"promote {second.node} (through {second.node})",
            f"salvage 3 quorum queues on {second.node} (through {second.node})",
        ]
        assert brokers.have(second, **loss)["steps"] == []
        eventually(lambda: waiting(brokers, KEEP) == KEPT)
        for broker in (first, third):
            broker.wipe()
        start_together([first, third])
        brokers.have(first)
        assert brokers.members(KEEP) == set(brokers.nodes)
        assert receive(brokers.settings(), KEEP, KEPT) == set(range(KEPT))


def test_brokers_named_by_addresses_form_a_cluster(tmp_path):
    made = Brokers(tmp_path, host=HOST)
    made.all.pop()
    with running(made) as brokers:
        first, second = brokers.all
        assert brokers.nodes == [f"rabbit1@{HOST}", f"rabbit2@{HOST}"]
        assert brokers.have(first)["steps"] == [f"join {second.node} (through {first.node})"]
        assert (brokers.have(second)["steps"], brokers.have(first)["notes"]) == ([], [])
        connection = connect(brokers.settings())
        declare(connection, site_topology({"dead_letters": (DEAD, "#")}, ["kept"], 1))
        connection.close()
        assert brokers.members(KEEP) == set(brokers.nodes)
