"""Plans membership changes of a RabbitMQ cluster, or explains why a change is unsafe. No I/O.

The order of hosts in the inventory does not matter: an existing cluster is detected on any of them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

REPLICAS = 3
"""Number of replicas of each quorum queue. This is RabbitMQ's default."""

_FIRST_WITH_FORCED_SHRINK = (3, 12)

Queue = tuple[str, str]
"""A RabbitMQ queue, as (virtual host, name)."""


@dataclass(frozen=True)
class Node:
    """The observed state of one RabbitMQ node. Only the name is known while it is not running."""

    name: str
    running: bool = True
    members: tuple[str, ...] = ()  # All nodes of its cluster, including itself.
    up: tuple[str, ...] = ()  # The members that are running.
    cluster_name: str = ""
    queues: int = 0  # For a standalone node, the number of queues that it would lose by joining.
    version: str = ""
    users: tuple[str, ...] = ()  # For a standalone node, the users that the Ansible role did not create.

    @property
    def is_standalone(self) -> bool:
        """Whether the node is standalone rather than clustered."""
        return len(self.members) < 2

    @property
    def data_at_risk(self) -> str:
        """A description of the queues and users that the node would lose by joining a cluster; empty if none."""
        parts = [f"{self.queues} queues"] if self.queues else []
        parts += [f"users {', '.join(self.users)}"] if self.users else []
        return " and ".join(parts)


@dataclass(frozen=True)
class KhepriReplica:
    """One node's copy of Khepri, the metadata store of RabbitMQ 4.2. It responds even if the node cannot boot."""

    members: tuple[str, ...]
    last_index: int  # The length of its Raft log.


@dataclass(frozen=True)
class QueueReplicas:
    """The RabbitMQ nodes that hold a replica of each queue."""

    quorum: Mapping[Queue, tuple[str, ...]] = field(default_factory=dict)
    classic: Mapping[Queue, tuple[str, ...]] = field(default_factory=dict)  # Counts only synchronized copies.
    silent: Mapping[Queue, tuple[str, ...]] = field(default_factory=dict)  # Running nodes whose replica is stopped.


@dataclass(frozen=True)
class Step:
    """One operation on a RabbitMQ cluster, run through the member ``through``.

    Actions:
        revive: Restart the node's replicas of ``queues``.
        forget, join, expel: Forget a wiped node, add a node, or remove one.
        grow, shrink: Add replicas of ``queues`` to the node, or remove all its replicas.
        salvage: Make the node's replicas of ``queues`` their only ones, because they lost their majority.
        promote, readmit: Make the node the only member of Khepri, or add another surviving member again.
        drop: Delete ``queues`` because their replicas were lost.
    """

    action: str
    node: str
    through: str
    queues: tuple[Queue, ...] = ()

    def text(self) -> str:
        if self.action == "drop":
            return f"drop {', '.join(name for _, name in self.queues)}, whose copies are lost (through {self.through})"
        where = {"revive": "on", "salvage": "on"}.get(self.action, "to")
        what = f"{self.action} {len(self.queues)} quorum queues {where}" if self.queues else self.action
        return f"{what} {self.node} (through {self.through})"


@dataclass(frozen=True)
class Plan:
    """The ordered steps of a RabbitMQ cluster change, or the reason why the change is unsafe."""

    steps: tuple[Step, ...] = ()
    refusal: str = ""
    notes: tuple[str, ...] = field(default=())  # Problems that the plan leaves alone.


def plan(
    cluster_name: str, observed: Sequence[Node], reset: Collection[str] = (), queues: QueueReplicas | None = None
) -> Plan:
    """Return the plan that joins all nodes into one RabbitMQ cluster and replicates the queues across it.

    Joining erases a node, so a node with its own queues or users joins only if it is listed in ``reset``.
    """
    seed = choose_seed(observed, reset)
    if seed is None:
        return Plan(refusal="no broker runs: see var/log/rabbitmq/ of each, and playbooks/recover.yml")
    running = sorted((node for node in observed if node.running), key=lambda node: node.name)
    refusal = _check_clusters(cluster_name, running, reset) or _check_nodes(observed, running, seed, reset)
    if refusal:
        return Plan(refusal=refusal)
    outside = _outside(running, seed)
    steps = _revive_steps(queues or QueueReplicas(), seed)
    steps += [step for node in outside for step in _join_steps(node, seed)]
    joined = [node.name for node in outside]
    steps += _grow_steps(queues or QueueReplicas(), [*(set(seed.up) - set(joined)), *joined], seed.name, joined)
    return Plan(tuple(steps), notes=_notes(observed, seed))


def choose_seed(observed: Sequence[Node], reset: Collection[str] = ()) -> Node | None:
    """Return the node that the others join. Prefer a clustered node, then a node with data."""
    running = [node for node in observed if node.running]
    key = lambda node: (node.name in reset, node.is_standalone, not node.data_at_risk, node.name)  # noqa: E731
    return min(running, key=key, default=None)


def _outside(running: Sequence[Node], seed: Node) -> list[Node]:
    return [node for node in running if node is not seed and seed.name not in node.members]


def _check_clusters(cluster_name: str, running: Sequence[Node], reset: Collection[str]) -> str:
    foreign = next((node for node in running if node.cluster_name != cluster_name), None)
    if foreign:
        return (
            f"{foreign.name} is in the cluster {foreign.cluster_name}, not {cluster_name}: "
            "take it out of that cluster or change rabbitmq_cluster_name"
        )
    clusters = {frozenset(node.members) for node in running if not node.is_standalone and node.name not in reset}
    disjoint = [a for a in clusters if any(not a & b for b in clusters)]
    if disjoint:
        named = "; ".join(", ".join(sorted(members)) for members in sorted(disjoint, key=sorted))
        return (
            f"two clusters called {cluster_name}: {named}. Name all nodes of the one to give up in "
            "rabbitmq_reset_hosts (its messages are lost), or see playbooks/recover.yml"
        )
    return ""


def _check_nodes(observed: Sequence[Node], running: Sequence[Node], seed: Node, reset: Collection[str]) -> str:
    unreachable = [node.name for node in observed if not node.running and node.name not in seed.members]
    if unreachable:
        return f"{', '.join(unreachable)} cannot be reached: see var/log/rabbitmq/ there, and that its name resolves"
    outside = _outside(running, seed)
    with_data = [node for node in outside if node.data_at_risk and node.name not in reset]
    if with_data:
        counts = ", ".join(f"{node.name} ({node.data_at_risk})" for node in with_data)
        return f"{counts} would lose their data by joining {seed.name}: name them in rabbitmq_reset_hosts to confirm"
    other = next((node for node in outside if _series(node) != _series(seed)), None)
    if other:
        return (
            f"{other.name} runs RabbitMQ {other.version} and {seed.name} {seed.version}: "
            "all nodes of a cluster need the same series"
        )
    return ""


def _series(node: Node) -> str:
    return node.version.split(".", 1)[0]


def _join_steps(node: Node, seed: Node) -> list[Step]:
    join = Step("join", node.name, seed.name)
    return [Step("forget", node.name, seed.name), join] if node.name in seed.members else [join]


def _notes(observed: Sequence[Node], seed: Node) -> tuple[str, ...]:
    wanted = {node.name for node in observed}
    stray = [
        f"{name} is still a member but in no inventory group; it stays until it is removed"
        for name in sorted(set(seed.members) - wanted)
    ]
    down = [f"{node.name} is a member but is not running" for node in observed if not node.running]
    return (*stray, *down)


def find_stopped_replicas(queues: QueueReplicas, running: Collection[str]) -> dict[str, tuple[Queue, ...]]:
    """Return, by running node, the quorum queues whose replica there has stopped and must be restarted.

    Such a queue has fewer replicas than it appears to have, and may lose its majority when a node is removed.
    """
    by_node: dict[str, list[Queue]] = {}
    for queue, nodes in sorted(queues.silent.items()):
        for node in set(nodes) & set(running):
            by_node.setdefault(node, []).append(queue)
    return {node: tuple(by_node[node]) for node in sorted(by_node)}


def _revive_steps(queues: QueueReplicas, seed: Node) -> list[Step]:
    return [Step("revive", node, seed.name, dead) for node, dead in find_stopped_replicas(queues, seed.up).items()]


def plan_replica_growth(
    queues: QueueReplicas, running: Collection[str], fresh: Collection[str] = ()
) -> dict[str, tuple[Queue, ...]]:
    """Return, by running node, the quorum queues that need a new replica there.

    Nodes with the fewest replicas are filled first. ``fresh`` nodes have just joined, and count as empty.
    """
    held = {queue: {node for node in nodes if node not in fresh} for queue, nodes in queues.quorum.items()}
    load = Counter(dict.fromkeys(running, 0))
    load.update(node for nodes in held.values() for node in nodes if node in load)
    taken: dict[str, list[Queue]] = {}
    for queue in sorted(held):
        candidates = sorted((node for node in running if node not in held[queue]), key=lambda node: (load[node], node))
        missing_replicas = max(0, min(REPLICAS, len(running)) - len(held[queue]))
        for node in candidates[:missing_replicas]:
            load[node] += 1
            taken.setdefault(node, []).append(queue)
    return {node: tuple(taken[node]) for node in sorted(taken)}


def _grow_steps(
    queues: QueueReplicas, running: Collection[str], through: str, fresh: Collection[str] = ()
) -> list[Step]:
    return [Step("grow", node, through, taken) for node, taken in plan_replica_growth(queues, running, fresh).items()]


def plan_removal(seed: Node, targets: Iterable[str], queues: QueueReplicas | None = None) -> Plan:
    """Return the plan that removes the nodes ``targets`` from the cluster of ``seed``, one at a time.

    The plan is rejected if it would remove the last member or ``seed``, leave no running majority, or remove a running
    node that holds the only copy of a queue.
    """
    combined = Plan(tuple(_revive_steps(queues or QueueReplicas(), seed)))
    for target in targets:
        one = _remove(seed, target, queues or QueueReplicas())
        if one.refusal:
            return one
        combined = Plan((*combined.steps, *one.steps), notes=(*combined.notes, *one.notes))
        seed = replace(seed, members=_without(seed.members, target), up=_without(seed.up, target))
        queues = _queues_after_removal(queues or QueueReplicas(), target, seed.up)
    return combined


def _without(names: Iterable[str], target: str) -> tuple[str, ...]:
    return tuple(name for name in names if name != target)


def _remove(seed: Node, target: str, queues: QueueReplicas) -> Plan:
    if target not in seed.members:
        return Plan(notes=(f"{target} is no member",))
    refusal = _check_removal(seed, target, queues)
    if refusal:
        return Plan(refusal=refusal)
    left = QueueReplicas({queue: _without(nodes, target) for queue, nodes in queues.quorum.items()})
    # Grow before shrinking, so that no queue drops below its final number of replicas.
    grow = _grow_steps(left, _without(seed.up, target), seed.name)
    shrink = [Step("shrink", target, seed.name)] if any(target in nodes for nodes in queues.quorum.values()) else []
    return Plan((*grow, *shrink, Step("expel", target, seed.name)))


def _check_removal(seed: Node, target: str, queues: QueueReplicas) -> str:
    staying = _without(seed.members, target)
    if not staying:
        return f"{target} is the last broker: the site needs one for events. playbooks/uninstall.yml removes a site"
    if target == seed.name:
        return f"{target} cannot expel itself: run this on a host that stays"
    down = sorted(set(staying) - set(seed.up))
    majority_is_running = (len(staying) - len(down)) * 2 > len(staying)
    if not majority_is_running:
        return f"without {target} too few brokers run, {', '.join(down)} being down: bring them back first"
    sole = sorted(name for (_, name), nodes in queues.classic.items() if set(nodes) == {target})
    if sole and target in seed.up:
        return f"{', '.join(sole)} would be lost with {target}, which has the only copy: empty and delete them first"
    return ""


def _queues_after_removal(queues: QueueReplicas, target: str, up: Collection[str]) -> QueueReplicas:
    """Return where the queue replicas will be after ``target`` is removed and its replicas are replaced."""
    left = QueueReplicas({queue: _without(nodes, target) for queue, nodes in queues.quorum.items()}, queues.classic)
    held = {queue: list(nodes) for queue, nodes in left.quorum.items()}
    for node, taken in plan_replica_growth(left, up).items():
        for queue in taken:
            held[queue].append(node)
    return QueueReplicas({queue: tuple(nodes) for queue, nodes in held.items()}, left.classic)


def plan_blank_start(node: str, peer: Node) -> Plan:
    """Return the plan that makes the cluster of ``peer`` forget ``node``, which has no data and is about to start.

    Khepri would otherwise take the new node for its old member, and mix the two histories.
    """
    if node not in peer.members:
        return Plan()
    down = sorted(set(peer.members) - set(peer.up))
    if _has_lost_majority(peer.members, down):
        return Plan(
            refusal=f"{node} has no data, and the cluster has no majority without {', '.join(down)}. Start the brokers "
            "that have data. If too few are left, run playbooks/recover.yml on their hosts, with rabbitmq_lost"
        )
    return Plan((Step("forget", node, peer.name),))


def plan_khepri_recovery(replicas: Mapping[str, KhepriReplica], lost: Collection[str]) -> Plan:
    """Return the plan that gives Khepri a majority again if it has none without the ``lost`` nodes.

    ``replicas`` holds the clustered nodes that respond. The survivor with the longest log becomes the leader.
    """
    survivors = sorted(set(replicas) - set(lost))
    if not survivors:
        return Plan()
    leader = max(survivors, key=lambda node: replicas[node].last_index)
    members = replicas[leader].members
    if not _has_lost_majority(members, lost):
        return Plan()
    alive = sorted(set(lost) & set(replicas))
    if alive:
        return Plan(refusal=f"{', '.join(alive)} runs in the cluster of {leader}: remove it from rabbitmq_lost")
    missing = sorted(set(members) - set(lost) - set(survivors))
    if missing:
        return Plan(refusal=f"{', '.join(missing)} does not respond: start it, or add it to rabbitmq_lost")
    readmissions = [Step("readmit", node, leader) for node in survivors if node != leader]
    return Plan((Step("promote", leader, leader), *readmissions))


def plan_loss(observed: Sequence[Node], lost: Collection[str], queues: QueueReplicas | None = None) -> Plan:
    """Return the plan that lets a RabbitMQ cluster continue without nodes that are permanently lost.

    A quorum queue that lost its majority continues on a surviving replica. Without one, or before RabbitMQ 3.12, it is
    deleted with its messages, and Canopsis declares it again. The plan is rejected if a lost node is still running.
    """
    seed = choose_seed(observed)
    if seed is None:
        return Plan(refusal="no broker runs: one that is not lost has to boot first")
    alive = sorted(set(lost) & set(seed.up))
    if alive:
        return Plan(refusal=f"{', '.join(alive)} runs in the cluster of {seed.name}: take it out with expel")
    dropped: list[Queue] = []
    salvaged: dict[str, list[Queue]] = {}
    stale: set[str] = set()
    for queue, nodes in sorted((queues or QueueReplicas()).quorum.items()):
        survivors = sorted(set(nodes) - set(lost))
        if not _has_lost_majority(nodes, lost):
            # After Khepri's recovery, the lost nodes are no longer members, but queues still list them.
            stale.update(set(nodes) & (set(lost) - set(seed.members)))
        elif survivors and _release(seed) >= _FIRST_WITH_FORCED_SHRINK:
            salvaged.setdefault(survivors[0], []).append(queue)
        else:
            dropped.append(queue)
    steps = [Step("drop", seed.name, seed.name, tuple(dropped))] if dropped else []
    steps += [Step("salvage", node, seed.name, tuple(kept)) for node, kept in salvaged.items()]
    steps += [Step("shrink", node, seed.name) for node in sorted(stale)]
    steps += [Step("forget", node, seed.name) for node in sorted(set(lost) & set(seed.members))]
    return Plan(tuple(steps))


def _has_lost_majority(nodes: Sequence[str], gone: Collection[str]) -> bool:
    return (len(nodes) - sum(node in gone for node in nodes)) * 2 <= len(nodes)


def _release(node: Node) -> tuple[int, ...]:
    return tuple(int(part) for part in node.version.split(".")[:2] if part.isdigit())


def choose_force_boot_node(seen: Mapping[str, Mapping[str, object]]) -> str:
    """Return the node to force-boot when all brokers are down; '' if one is running or none has data.

    The node that stopped last has the newest data. ``seen`` holds these keys for each node:
        running: Whether it is running.
        peers: The nodes that were running when it stopped, or None if it has no data or uses Khepri.
        written: Unix time of its last write.
    """
    if any(facts["running"] for facts in seen.values()):
        return ""
    candidates = {node: facts for node, facts in seen.items() if isinstance(facts["peers"], Sequence)}
    return min(candidates, key=lambda node: _boot_order(node, candidates[node]), default="")


def _boot_order(node: str, facts: Mapping[str, object]) -> tuple[int, float, str]:
    peers, written = facts["peers"], facts["written"]
    count = len(peers) if isinstance(peers, Sequence) else 0
    return count, -(written if isinstance(written, float) else 0.0), node
