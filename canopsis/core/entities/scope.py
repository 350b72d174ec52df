"""Scopes: the patterns that limit a role to some entities.

A pattern is ``COMPONENT`` or ``COMPONENT/RESOURCE``; ``*`` in it is any text within a name. ``web*`` is every component
whose name begins with web, with all of its resources; ``db1/backup*`` some resources of one component. A ``/`` that is
part of a name is written ``%2F``, as in the id of the entity. Beside patterns, a scope may have selections: entities
named by their facts (``selection.py``).
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache

from canopsis.core.entities.selection import Members, Selection
from canopsis.core.matching import regex, wildcards
from canopsis.errors import InputError

MOST = 100
"""Patterns of one scope."""

MAX_PATTERN = 256

_PATTERN = re.compile(r"[^/\x00-\x1f]+(/[^/\x00-\x1f]+)?")
_ALLOWED = f"COMPONENT or COMPONENT/RESOURCE, at most {MAX_PATTERN} characters; * is any text in a name, / is %2F"
_ANY = "[^/]*"
_REMEMBERED = 1000

Side = frozenset[str | Selection]


@dataclass(frozen=True, slots=True)
class Scope:
    """The entities that ``sides`` have in common: each holds what one of its patterns or selections names."""

    sides: tuple[Side, ...]
    patterns: tuple[frozenset[str], ...] = field(init=False, compare=False, repr=False)
    members: tuple[tuple[Members, ...], ...] = field(init=False, compare=False, repr=False)
    """Of each side, taken apart once: ``holds`` is asked for each event."""

    def __post_init__(self) -> None:
        members = (tuple(each.members for each in _selections(side)) for side in self.sides)
        object.__setattr__(self, "patterns", tuple(map(_patterns, self.sides)))
        object.__setattr__(self, "members", tuple(members))

    @property
    def expressions(self) -> tuple[str, ...]:
        """For each side, the regular expression of the ids that its patterns name; the same to MongoDB and to us."""
        return tuple(map(_expression, self.patterns))

    def holds(self, entity_id: str) -> bool:
        """Tell whether an entity is one of these."""
        return all(
            _compiled(patterns).found_in(entity_id) or any(each.holds(entity_id) for each in members)
            for patterns, members in zip(self.patterns, self.members, strict=True)
        )

    def resolved(self, find: Callable[[Selection], Members]) -> Scope:
        """Return this scope with the members that ``find`` gives for its selections. Raises what that raises."""
        found = ({replace(each, members=find(each)) for each in _selections(side)} for side in self.sides)
        return Scope(tuple(_patterns(side) | own for side, own in zip(self.sides, found, strict=True)))


def _patterns(side: Side) -> frozenset[str]:
    return frozenset(each for each in side if isinstance(each, str))


def _selections(side: Side) -> list[Selection]:
    return [each for each in side if isinstance(each, Selection)]


def check(patterns: Sequence[str], field: str) -> None:
    """Raise InputError naming ``field`` for what is no scope."""
    if len(patterns) > MOST:
        raise InputError(field, f"{len(patterns)} patterns", f"at most {MOST}")
    for place, pattern in enumerate(patterns):
        if len(pattern) > MAX_PATTERN or not _PATTERN.fullmatch(pattern):
            raise InputError(f"{field}[{place}]", pattern, _ALLOWED)


def within(one: Scope | None, other: Scope | None) -> Scope | None:
    """Return what two scopes have in common; None is everything."""
    if one is None or other is None:
        return one or other
    return Scope(tuple(dict.fromkeys((*one.sides, *other.sides))))


def covers(one: Scope | None, other: Scope | None) -> bool:
    """Tell whether ``one`` has all that ``other`` has; None is everything. Several patterns for one: no."""
    if one is None or other is None:
        return one is None
    return all(any(_in_side(side, each) for each in other.sides) for side in one.sides)


def _in_side(side: Side, other: Side) -> bool:
    """Tell whether ``side`` names all that ``other`` does: a ``*`` is taken as a letter that only a ``*`` matches.

    Facts change, so who is in a selection now proves nothing: only a selection covers a selection.
    """
    names, selections = Scope((_patterns(side),)), _selections(side)
    ids = (f"resource:{each}" if "/" in each else f"component:{each}" for each in _patterns(other))
    covered = (any(own.covers(each) for own in selections) for each in _selections(other))
    return all(names.holds(each) for each in ids) and all(covered)


@lru_cache(_REMEMBERED)
def _expression(patterns: frozenset[str]) -> str:
    return f"^(?:{'|'.join(_of_pattern(each) for each in sorted(patterns))})$"


def _of_pattern(pattern: str) -> str:
    text = wildcards.expression(pattern, _ANY)
    return f"resource:{text}" if "/" in pattern else f"(?:component:{text}|resource:{text}/.*)"


@lru_cache(_REMEMBERED)
def _compiled(patterns: frozenset[str]) -> regex.Regex:
    return regex.compile_own(_expression(patterns))
