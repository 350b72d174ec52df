"""Detects a split RabbitMQ cluster (a network partition), and queue replicas that lag behind.

A broker that was suspended can stay apart from its cluster despite ``pause_minority``. It still accepts logins, so no
check over AMQP notices, and it may be the only broker that reports the partition.
"""

from collections.abc import Sequence

from canopsis.core.health import Problem
from canopsis.errors import ConfigError, SiteError
from canopsis.ops import rabbitmqctl
from canopsis.ops.config_files import files
from canopsis.ops.host.services import ProgramState
from canopsis.ops.prefix import Prefix

_SERVICE = "rabbitmq-server"


def problems(prefix: Prefix, programs: Sequence[ProgramState]) -> list[Problem]:
    """Return a problem if this host's broker reports a split cluster, or a warning if it cannot be asked."""
    if not runs_cluster_member(prefix, programs):
        return []
    try:
        cluster = rabbitmqctl.cluster_status(prefix, long_timeout=False)
    except SiteError as error:
        return [Problem("warning", _SERVICE, f"was not checked for a split cluster: {error}")]
    if not cluster["partitions"]:
        return []

    unreachable = sorted({node for nodes in cluster["partitions"].values() for node in nodes})
    what = f"the cluster is split: {', '.join(sorted(cluster['partitions']))} lost {', '.join(unreachable)}"
    # A restarted broker takes the state of the other side, so only the smaller side is told to restart.
    is_in_minority = 2 * len(cluster["running_nodes"]) < len(cluster["disk_nodes"])
    if is_in_minority:
        remedy = f"this broker is on the smaller side; do: service {_SERVICE} restart"
    else:
        remedy = f"restart {_SERVICE} on the smaller side or, if the sides are equal, on the side that was away"
    return [Problem("degraded", _SERVICE, what, remedy)]


def check_replicas(prefix: Prefix, programs: Sequence[ProgramState]) -> list[Problem]:
    """Return a warning if this host's broker is behind the others, so that the loss of another would stall a queue."""
    if not runs_cluster_member(prefix, programs):
        return []
    try:
        count = rabbitmqctl.count_lagging_replicas(prefix)
    except SiteError as error:
        return [Problem("warning", _SERVICE, f"was not checked for lagging replicas: {error}")]
    if not count:
        return []
    what = f"is behind the other brokers in {count} of its queues"
    remedy = "stop no other broker until it has caught up, which can take three minutes"
    return [Problem("warning", _SERVICE, what, remedy)]


def runs_cluster_member(prefix: Prefix, programs: Sequence[ProgramState]) -> bool:
    broker_runs_here = any(state.program == _SERVICE and state.ok for state in programs)
    try:
        return broker_runs_here and len(files.amqp_hosts(prefix)) > 1
    except ConfigError:
        # The check of the configuration files reports it.
        return False
