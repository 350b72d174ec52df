"""Finds hosts that would be behind themselves."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise

Link = tuple[str, str]
"""A child and its parent."""


def closing(parents: Mapping[str, Collection[str]], new: Collection[Link]) -> Link | None:
    """Return one of the ``new`` links that closes a cycle in ``parents``; None if none does.

    A cycle of old links is no reason to refuse a change: events may have made it.
    """
    graph = {child: set(above) for child, above in parents.items()}
    while links := _cycle(graph):
        for link in links:
            if link in new:
                return link
        child, parent = links[0]
        graph[child].remove(parent)
    return None


def _cycle(graph: Mapping[str, set[str]]) -> list[Link]:
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        return [(child, parent) for parent, child in pairwise(error.args[1])]
    return []
