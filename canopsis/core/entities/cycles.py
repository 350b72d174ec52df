"""Detects cycles in the parent links between hosts."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise

ParentLink = tuple[str, str]
"""A pair of host names: the child and its parent."""


def find_cycle_link(parents: Mapping[str, Collection[str]], new: Collection[ParentLink]) -> ParentLink | None:
    """Return a (child, parent) link from ``new`` that is part of a cycle in ``parents``, or None.

    Cycles without a new link are ignored: incoming events can create them, and they must not block unrelated edits.
    """
    graph = {child: set(above) for child, above in parents.items()}
    while links := _cycle(graph):
        for link in links:
            if link in new:
                return link
        child, parent = links[0]
        graph[child].remove(parent)
    return None


def _cycle(graph: Mapping[str, set[str]]) -> list[ParentLink]:
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        return [(child, parent) for parent, child in pairwise(error.args[1])]
    return []
