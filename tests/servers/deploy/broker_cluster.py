"""Three real brokers, and the tests of the RabbitMQ modules that hold for every version of RabbitMQ."""

import errno
import json
import os
import shutil
import socket
import threading
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from canopsis.errors import TransportError
from canopsis.transport.connection import connect, connect_with_retry
from canopsis.transport.consumer import Consumer
from canopsis.transport.publisher import ConfirmingPublisher
from canopsis.transport.settings import AmqpSettings
from canopsis.transport.topology import DEAD, declare, depth, queue_name, site_topology
from tests.support.plugin_loader import load
from tests.support.servers import HOST, RabbitMQ, eventually, free_port, locate

MODULE, USERS = load("modules", "canopsis_rabbitmq_cluster"), load("modules", "canopsis_rabbitmq")


PASSWORD = "by-the-role"
MESSAGES, BATCH = 10_000, 200
KEPT = 500
SUPERVISED_STARTS = 5
_CONF = """
listeners.tcp.default = 127.0.0.1:{port}
default_vhost = canopsis
default_user = admin
default_pass = {password}
cluster_name = canopsis
cluster_partition_handling = pause_minority
log.file.level = warning
vm_memory_high_watermark.absolute = 2GB
disk_free_limit.absolute = 100MB
management.tcp.ip = 127.0.0.1
management.tcp.port = {management}
"""


def tools() -> str:
    """Return the folder of rabbitmqctl."""
    return str(locate("rabbitmq-server", "server/sbin/rabbitmqctl").parent)


def uses_khepri() -> bool:
    plugin = locate("rabbitmq-server", "server/plugins/rabbit-[0-9]*")
    return tuple(map(int, plugin.name.removeprefix("rabbit-").split(".")[:2])) >= (4, 2)


@dataclass
class Broker(RabbitMQ):
    """One RabbitMQ node. All nodes share an Erlang cookie and an epmd.

    The management API is enabled if the node has a port for it.
    """

    management: int = 0
    host: str = "localhost"

    @property
    def node(self) -> str:
        """The name of the node."""
        return f"{self.folder.name}@{self.host}"

    def environment(self) -> dict[str, str]:
        made = super().environment()
        values = {"port": self.port, "password": PASSWORD, "management": self.management or free_port()}
        (self.folder / "rabbitmq.conf").write_text(_CONF.format(**values))
        if self.management:
            (self.folder / "enabled_plugins").write_text("[rabbitmq_management].\n")
        long = {"RABBITMQ_USE_LONGNAME": "true"} if "." in self.host else {}
        return made | {"HOME": str(self.folder.parent), "RABBITMQ_NODENAME": self.node} | long

    def settings(self) -> AmqpSettings:
        return replace(super().settings(), user="admin", password=PASSWORD, write_timeout=30.0)

    def wipe(self):
        """Delete the node's data."""
        shutil.rmtree(self.folder / "data")


@dataclass
class Brokers:
    """Three nodes and the module that makes them one cluster."""

    folder: Path
    all: list[Broker] = field(default_factory=list)
    host: str = "localhost"

    def __post_init__(self):
        cookie = self.folder / ".erlang.cookie"
        cookie.write_text("ABCDEFGHIJKLMNOPQRSTUVWXYZ")
        cookie.chmod(0o400)
        mapper = free_port()
        self.all = [
            Broker(
                self.folder / f"rabbit{number}",
                epmd_port=mapper,
                management=free_port() if number == 1 else 0,
                host=self.host,
            )
            for number in (1, 2, 3)
        ]

    @property
    def nodes(self) -> list[str]:
        """The names of the nodes."""
        return [broker.node for broker in self.all]

    def settings(self, *without: Broker, queue_type: str = "quorum") -> AmqpSettings:
        """Return connection settings for all brokers except the given ones."""
        hosts = tuple((HOST, broker.port) for broker in self.all if broker not in without)
        return replace(self.all[0].settings(), hosts=hosts, queue_type=queue_type)

    def have(self, local: Broker, *, check: bool = False, **parameters: object) -> dict[str, Any]:
        """Run the module on the host of ``local``. Raises RefusedError."""
        values = {name: option.get("default") for name, option in MODULE.ARGUMENTS.items()}
        values |= {"name": "canopsis", "nodes": self.nodes, "local": local.node, "users": ["admin", "guest"]}
        values |= {"tools": tools(), "awaited": self.nodes}
        result: dict[str, Any] = MODULE.run(SimpleNamespace(params=values | parameters, check_mode=check))
        return result

    def manage(self, **parameters: object) -> list[str]:
        """Run the module for users and policies; return what it did."""
        values = {name: option.get("default") for name, option in USERS.ARGUMENTS.items()}
        values |= {"url": f"http://{HOST}:{self.all[0].management}", "vhost": "canopsis", "nodes": len(self.all)}
        values |= {"admin_password": PASSWORD, "seed_password": PASSWORD, "control": f"{tools()}/rabbitmqctl"}
        steps: list[str] = USERS.run(SimpleNamespace(params=values | parameters, check_mode=False))["steps"]
        return steps

    def members(self, queue: str) -> set[str]:
        """Return the nodes that hold a quorum queue."""
        cluster = MODULE.Cluster({"tools": tools()})
        return set(cluster.queues(self.running().node).quorum["canopsis", queue])

    def running(self) -> Broker:
        """Return a broker that was started."""
        return next(broker for broker in self.all if broker.process is not None)

    def leader(self, queue: str) -> Broker:
        """Return the broker that leads a queue."""
        rows = self.running().ctl("-q", "list_queues", "-p", "canopsis", "--no-table-headers", "name", "pid")
        pid = next(row.split("\t")[1] for row in rows.splitlines() if row.startswith(queue))
        return next(broker for broker in self.all if f"<{broker.node}." in pid)


@contextmanager
def running(made: Brokers) -> Iterator[Brokers]:
    """Run the brokers, with the environment that their CLI tools need."""
    before = dict(os.environ)
    try:
        start_together(made.all)
        os.environ |= {
            name: made.all[0].environment()[name] for name in ("PATH", "HOME", "ERL_EPMD_PORT", "ERL_EPMD_ADDRESS")
        }
        yield made
    finally:
        os.environ.clear()
        os.environ.update(before)
        for broker in made.all:
            broker.kill()


def start_together(brokers: list[Broker]):
    """Start brokers that may wait for each other."""
    with ThreadPoolExecutor(len(brokers)) as together:
        list(together.map(start_as_supervised, brokers))


def start_as_supervised(broker: Broker):
    """Start a broker, and restart it if it exits. RabbitMQ 3.10 can exit when another node boots at the same time."""
    for _ in range(SUPERVISED_STARTS - 1):
        try:
            return broker.start()
        except AssertionError:
            if broker.pids():
                raise
    return broker.start()


def fill(brokers: Brokers, queue: str):
    """Leave confirmed messages in ``queue``."""
    connection = connect(brokers.settings())
    publisher = ConfirmingPublisher(connection)
    for number in range(KEPT):
        publisher.send("", queue, b"%d" % number)
    publisher.flush()
    connection.close()


def waiting(brokers: Brokers, queue: str) -> int:
    """Return the number of messages in ``queue``, or -1 while it is unavailable."""
    stopped = [broker for broker in brokers.all if broker.process is None]
    try:
        connection = connect(brokers.settings(*stopped))
    except TransportError:
        return -1
    try:
        return depth(connection, queue) or 0
    except TransportError:
        return -1
    finally:
        connection.close()


KEEP = queue_name("kept", 0)


def give_up(broker: Broker, queue: str, seconds: int):
    """Keep stopping a queue's replica on one broker during the block, to simulate a crash loop."""
    stop = f"[begin catch ra:stop_server(quorum_queues, {{'canopsis_{queue}', node()}}), timer:sleep(5) end"
    broker.ctl("eval", f"spawn(fun() -> {stop} || _ <- lists:seq(1, {seconds * 200})] end).")


def receive(settings: AmqpSettings, queue: str, count: int) -> set[int]:
    """Take everything from ``queue``, at least ``count`` different messages."""
    connection = connect(settings)
    consumer, got = Consumer(connection), set[int]()
    consumer.add(queue)

    def enough() -> bool:
        batch = consumer.gather(BATCH, 0.2)
        got.update(int(delivery.body) for delivery in batch)
        consumer.ack(batch)
        return not batch and len(got) >= count

    eventually(enough, 180)
    connection.close()
    return got


def publish_while_killed(brokers: Brokers, settings: AmqpSettings, queue: str) -> tuple[set[int], int]:
    """Publish until ``MESSAGES`` are confirmed; kill the queue's leader half-way. Return the confirmed and errors."""
    leader, stop = brokers.leader(queue), threading.Event()
    settings = replace(settings, hosts=brokers.settings(leader).hosts)
    confirmed: set[int] = set()
    failures = 0
    killer = threading.Thread(target=leader.kill)
    while len(confirmed) < MESSAGES:
        connection = connect_with_retry(settings, stop)
        assert connection
        try:
            publisher = ConfirmingPublisher(connection)
            while len(confirmed) < MESSAGES:
                batch = range(len(confirmed), len(confirmed) + BATCH)
                for number in batch:
                    publisher.send("", queue, b"%d" % number)
                if len(confirmed) >= MESSAGES // 2 and not killer.ident:
                    killer.start()
                publisher.flush(20.0)
                confirmed.update(batch)
        except TransportError:
            failures += 1
        finally:
            connection.close()
    killer.join()
    leader.start()
    return confirmed, failures


def but_revived(steps: Sequence[str]) -> list[str]:
    """Return the steps except those that restart replicas, because these depend on timing."""
    return [step for step in steps if not step.startswith("revive ")]


class ClusterTests:
    """Clustering, rejoining and removal without message loss. The tests build on each other."""

    def test_three_blank_brokers_become_one_cluster(self, brokers):
        first, second, third = brokers.all
        two = {"nodes": brokers.nodes[:2], "awaited": []}
        planned = brokers.have(first, check=True, **two)
        assert planned["steps"] == [f"join {second.node} (through {first.node})"]
        assert planned["diff"]["after"].splitlines() == planned["steps"]
        assert brokers.have(first, **two)["steps"] == planned["steps"], "check mode did nothing"
        third.ctl("add_user", "jane", "secret")
        with pytest.raises(MODULE.RefusedError, match=r"rabbit3@localhost \(users jane\).*rabbitmq_reset_hosts"):
            brokers.have(second)
        third.ctl("delete_user", "jane")
        assert brokers.have(third)["steps"] == [f"join {third.node} (through {first.node})"]
        again = brokers.have(third)
        assert (again["changed"], again["notes"]) == (False, [])

    def test_the_guest_user_is_removed_and_the_configured_ports_are_used(self, brokers):
        first = brokers.all[0]
        guest = replace(first.settings(), user="guest", password="guest")
        first.ctl("add_user", "guest", "guest")
        first.ctl("set_permissions", "-p", "canopsis", "guest", ".*", ".*", ".*")
        connect(guest).close()
        assert brokers.manage() == ["delete user guest", "set policy deliveries"]
        assert brokers.manage() == []
        with pytest.raises(TransportError):
            connect(guest)
        listeners = json.loads(first.ctl("-q", "status", "--formatter", "json"))["listeners"]
        assert {listener["port"] for listener in listeners} == {first.port, first.dist_port, first.management}
        with socket.socket() as elsewhere:
            assert elsewhere.connect_ex(("127.0.0.2", first.management)) == errno.ECONNREFUSED

    def test_engine_queues_are_replicated_on_every_broker(self, brokers):
        connection = connect(brokers.settings())
        declare(connection, site_topology({"dead_letters": (DEAD, "#")}, ["kept", "quorum"], 1))
        connection.close()
        assert brokers.members(KEEP) == brokers.members(queue_name("quorum", 0)) == set(brokers.nodes)
        fill(brokers, KEEP)

    def test_a_crashed_quorum_queue_replica_is_restarted(self, brokers):
        first, _, third = brokers.all
        third.ctl("eval", "ra:stop_server(quorum_queues, {'canopsis_%s', node()})." % KEEP)  # noqa: UP031 - braces
        steps = [f"revive 1 quorum queues on {third.node} (through {first.node})"]
        assert brokers.have(first, check=True)["steps"] == steps
        assert brokers.have(first)["steps"] == steps
        assert brokers.have(first)["changed"] is False
        eventually(lambda: waiting(brokers, KEEP) == KEPT)

    def test_a_broker_can_be_expelled_while_replicas_on_other_nodes_are_down(self, brokers):
        first, second, third = brokers.all
        third.kill()
        give_up(second, KEEP, 6)
        assert brokers.have(first, expelled=[third.node])["steps"] == [
            f"revive 1 quorum queues on {second.node} (through {first.node})",
            f"shrink {third.node} (through {first.node})",
            f"expel {third.node} (through {first.node})",
        ]
        third.wipe()
        third.start()
        assert brokers.have(first)["changed"]
        assert brokers.members(KEEP) == set(brokers.nodes)
        eventually(lambda: waiting(brokers, KEEP) == KEPT)

    def test_a_broker_can_be_expelled_when_its_queue_membership_is_stale(self, brokers):
        first, _, third = brokers.all
        name = f"canopsis_{KEEP}"
        first.ctl("eval", f"{{ok, _, _}} = ra:remove_member({{'{name}', node()}}, {{'{name}', '{third.node}'}}).")
        # RabbitMQ 4 corrects the list of members every five seconds, so there it may be correct already.
        if not uses_khepri():
            assert third.node in brokers.members(KEEP)
        assert brokers.have(first, expelled=[third.node])["changed"]
        third.ctl("start_app")
        assert brokers.have(first)["changed"]
        assert brokers.members(KEEP) == set(brokers.nodes)
        eventually(lambda: waiting(brokers, KEEP) == KEPT)

    def test_no_confirmed_message_is_lost_when_a_quorum_queue_leader_dies(self, brokers):
        queue = queue_name("quorum", 0)
        confirmed, _ = publish_while_killed(brokers, brokers.settings(), queue)
        assert len(confirmed) == MESSAGES
        assert confirmed - receive(brokers.settings(), queue, MESSAGES) == set()

    def test_the_first_broker_is_wiped_and_joins_again(self, brokers):
        first, second, _ = brokers.all
        first.kill()
        first.wipe()
        steps = brokers.have(first, state="blank", awaited=brokers.nodes[1:])["steps"] if uses_khepri() else []
        first.start()
        steps += brokers.have(first)["steps"]
        assert steps[:2] == [f"{verb} {first.node} (through {second.node})" for verb in ("forget", "join")]
        assert steps[2].startswith("grow 3 quorum queues to")
        assert brokers.members(KEEP) == set(brokers.nodes)
        eventually(lambda: waiting(brokers, KEEP) == KEPT)
        again = brokers.have(second)
        assert (again["changed"], again["notes"]) == (False, []), "three run and no ghost is left"
        status = MODULE.Cluster({"tools": tools()}).status(first.node)
        assert sorted(status["disk_nodes"]) == sorted(status["running_nodes"]) == brokers.nodes

    def test_an_expelled_broker_can_rejoin_the_cluster(self, brokers):
        first, _, third = brokers.all
        with pytest.raises(MODULE.RefusedError, match="cannot expel itself"):
            brokers.have(third, expelled=[third.node])
        done = brokers.have(first, expelled=[third.node])
        assert but_revived(done["steps"]) == [
            f"{verb} {third.node} (through {first.node})" for verb in ("shrink", "expel")
        ]
        assert brokers.have(first, expelled=[third.node])["notes"] == [f"{third.node} is no member"]
        assert brokers.members(KEEP) == set(brokers.nodes[:2])
        third.ctl("start_app")
        assert but_revived(brokers.have(first)["steps"]) == [
            f"join {third.node} (through {first.node})",
            f"grow 3 quorum queues to {third.node} (through {first.node})",
        ]
        eventually(lambda: waiting(brokers, KEEP) == KEPT)

    def test_the_cluster_recovers_its_messages_after_all_brokers_are_killed(self, brokers):
        for broker in brokers.all:
            broker.kill()
        start_together(brokers.all)
        assert brokers.have(brokers.all[2])["changed"] is False
        eventually(lambda: waiting(brokers, KEEP) == KEPT)
