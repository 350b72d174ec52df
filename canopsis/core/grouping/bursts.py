"""Groups bursts: alarms that have the same value in a field and start within a short time of each other."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from canopsis.core.grouping.node import AlarmNode
from canopsis.core.status import WEIGHTS


class Burst(NamedTuple):
    """A group of similar alarms that began together: its head alarm, active members and number of inactive members."""

    leader: AlarmNode
    members: list[AlarmNode]
    inactive: int


def assign_leaders(
    nodes: Sequence[AlarmNode], existing: Sequence[Burst], within: float, at_least: int
) -> dict[str, str]:
    """Group similar alarms into bursts, and map each member's id to the id of the alarm that heads its burst.

    A burst is ``at_least`` or more alarms that begin in a span of ``within`` seconds. Existing bursts keep their head
    alarm, so that rows do not jump around in the console.
    """
    grouped_ids = {node.id for burst in existing for node in (burst.leader, *burst.members)}
    oldest_first = sorted(nodes, key=lambda node: (node.began, node.id))
    ungrouped = {node.id: node for node in oldest_first if node.id not in grouped_ids}
    leader_ids: dict[str, str] = {}
    for burst in sorted(existing, key=lambda burst: burst.leader.id):
        members = [*burst.members, *_new_members(burst, ungrouped, within)]
        if 1 + len(members) + burst.inactive >= at_least:
            leader_ids |= dict.fromkeys((member.id for member in members), burst.leader.id)
            ungrouped = {name: node for name, node in ungrouped.items() if name not in leader_ids}
    for group in _new_bursts(list(ungrouped.values()), within, at_least):
        leader = max(group, key=lambda node: WEIGHTS[node.state])
        leader_ids |= {node.id: leader.id for node in group if node is not leader}
    return leader_ids


def _new_members(burst: Burst, ungrouped: Mapping[str, AlarmNode], within: float) -> list[AlarmNode]:
    began = min(node.began for node in (burst.leader, *burst.members))
    if not burst.leader.active:
        return []
    return [node for node in ungrouped.values() if abs(node.began - began) <= within]


def _new_bursts(nodes: Sequence[AlarmNode], within: float, at_least: int) -> Iterator[Sequence[AlarmNode]]:
    times, first = [node.began for node in nodes], 0
    while first < len(nodes):
        end = bisect_right(times, times[first] + within)
        if end - first >= at_least:
            yield nodes[first:end]
            first = end
        else:
            first += 1
