"""Grouping of failures that reach Canopsis well after their own time."""

import pytest

from canopsis.core.grouping.causes import CauseGraph
from canopsis.core.grouping.node import node_of
from canopsis.core.rules.rule_set import RuleSet

NOW = 100_000.0


def is_grouped(*, host_arrived_late_at, disk_arrived_late_at):
    host = {"_id": "host", "updated": NOW - 120, "arrived_late_at": host_arrived_late_at}
    disk = {"_id": "disk", "resource": "disk", "updated": NOW - 3600, "arrived_late_at": disk_arrived_late_at}
    graph = CauseGraph(RuleSet())
    for alarm in (host, disk):
        graph.put(node_of(alarm | {"component": "db", "state": 2}, RuleSet()))
    graph.settle(NOW)
    return "disk" in graph.standing


@pytest.mark.parametrize(("host_arrived_late_at", "expected"), [(0.0, True), (NOW, False)])
def test_an_old_failure_follows_its_host_unless_both_come_from_a_backlog(host_arrived_late_at, expected):
    assert is_grouped(host_arrived_late_at=host_arrived_late_at, disk_arrived_late_at=NOW) is expected


def test_a_null_arrival_time_does_not_stop_grouping():
    assert not is_grouped(host_arrived_late_at=0.0, disk_arrived_late_at=None)
