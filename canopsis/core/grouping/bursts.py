"""Groups alarms that share a field and begin within a time of each other."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from canopsis.core.alarms.status import WEIGHTS
from canopsis.core.grouping.node import Node


class Burst(NamedTuple):
    """A group so far: its ``leader``, the ``members`` that burn, and how many others are ``calm`` again."""

    leader: Node
    members: list[Node]
    calm: int


def leaders(nodes: Sequence[Node], before: Sequence[Burst], within: float, at_least: int) -> dict[str, str]:
    """Return the leader of each of ``nodes`` that gets one, by id. Groups keep their leaders, so lines stay put."""
    taken = {each.id for burst in before for each in (burst.leader, *burst.members)}
    free = {each.id: each for each in sorted(nodes, key=lambda each: (each.began, each.id)) if each.id not in taken}
    found: dict[str, str] = {}
    for burst in sorted(before, key=lambda each: each.leader.id):
        members = [*burst.members, *_joining(burst, free, within)]
        if 1 + len(members) + burst.calm >= at_least:
            found |= dict.fromkeys((each.id for each in members), burst.leader.id)
            free = {name: each for name, each in free.items() if name not in found}
    for group in _new(list(free.values()), within, at_least):
        leader = max(group, key=lambda each: WEIGHTS[each.state])
        found |= {each.id: leader.id for each in group if each is not leader}
    return found


def _joining(burst: Burst, free: Mapping[str, Node], within: float) -> list[Node]:
    began = min(each.began for each in (burst.leader, *burst.members))
    return [each for each in free.values() if abs(each.began - began) <= within] if burst.leader.burning else []


def _new(nodes: Sequence[Node], within: float, at_least: int) -> Iterator[Sequence[Node]]:
    times, first = [each.began for each in nodes], 0
    while first < len(nodes):
        end = bisect_right(times, times[first] + within)
        if end - first >= at_least:
            yield nodes[first:end]
        first = end if end - first >= at_least else first + 1
