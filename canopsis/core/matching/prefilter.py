"""Splits patterns by what they ask of an entity, so that most are ruled out once for an entity, not for each event."""

from __future__ import annotations

from collections.abc import Sequence, Set

from canopsis.core.matching import pattern as patterns
from canopsis.core.matching.index import Index
from canopsis.core.matching.preconditions import Pattern


class Prefilter:
    """``lasting`` are the fields that all events of an entity have in common.

    An event matches no pattern if neither ``concerns_entity`` nor ``concerns_event`` is true of it. ``other_fields``
    are those that the second one looks at.
    """

    def __init__(self, given: Sequence[Pattern], lasting: Set[str]) -> None:
        parts = [
            {name: each[name] for name in each if patterns.fields_in({name: each[name]}) <= lasting} for each in given
        ]
        bound = [each for each in parts if each]
        free = [each for each, part in zip(given, parts, strict=True) if not part]
        self._matchers = [patterns.compile(each) for each in bound]
        self._bound, self._free = Index(bound), Index(free)
        self.other_fields: frozenset[str] = frozenset().union(*map(patterns.fields_in, free))

    def concerns_entity(self, subject: object) -> bool:
        """Tell whether a pattern that asks for lasting fields may match an event of this entity."""
        return any(self._matchers[place](subject) for place in self._bound.places(subject))

    def concerns_event(self, event: object) -> bool:
        """Tell whether one of the other patterns may match."""
        return bool(self._free.places(event))
