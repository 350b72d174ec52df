"""Scopes, which limit a role to certain entities.

A pattern is ``COMPONENT`` or ``COMPONENT/RESOURCE``, and ``*`` matches any text within a name. ``web*`` matches every
component whose name starts with web, with all its resources. ``db1/backup*`` matches some resources of one component. A
``/`` inside a name is written ``%2F``, as in entity ids. A scope can also select entities by their attributes (see
``selection.py``).
"""

import re
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache

from canopsis.core.entities.selection import Members, Selection
from canopsis.core.matching import regex, wildcards
from canopsis.errors import InputError

MAX_PATTERNS = 100

MAX_PATTERN = 256

_PATTERN = re.compile(r"[^/\x00-\x1f]+(/[^/\x00-\x1f]+)?")
_ALLOWED = f"COMPONENT or COMPONENT/RESOURCE, at most {MAX_PATTERN} characters; * is any text in a name, / is %2F"
_ANY = "[^/]*"
_CACHE_SIZE = 1000

MatcherSet = frozenset[str | Selection]


@dataclass(frozen=True, slots=True)
class Scope:
    """The entities that a role may access.

    ``sides`` holds sets of name patterns (``web*``) and attribute searches (``team:network``). An entity must match at
    least one item of every set.
    """

    sides: tuple[MatcherSet, ...]
    patterns: tuple[frozenset[str], ...] = field(init=False, compare=False, repr=False)
    members: tuple[tuple[Members, ...], ...] = field(init=False, compare=False, repr=False)
    """Precomputed for each set, because ``holds`` is called for every event."""

    def __post_init__(self) -> None:
        members = (tuple(selection.members for selection in _selections(side)) for side in self.sides)
        object.__setattr__(self, "patterns", tuple(map(_patterns, self.sides)))
        object.__setattr__(self, "members", tuple(members))

    @property
    def expressions(self) -> tuple[str, ...]:
        """The scope's name patterns, such as ``web*``, as regular expressions over entity ids for MongoDB or Python."""
        return tuple(map(_expression, self.patterns))

    def holds(self, entity_id: str) -> bool:
        return all(
            _compile_patterns(patterns).found_in(entity_id) or any(member.holds(entity_id) for member in members)
            for patterns, members in zip(self.patterns, self.members, strict=True)
        )

    def holds_alarm(self, entity_id: str, owners: Collection[str]) -> bool:
        """Return whether an alarm is surely in the scope, if only its ``owners``, such as ``team:dba``, are known."""
        return all(
            _compile_patterns(_patterns(side)).found_in(entity_id)
            or any(selection.follows_from(owners) for selection in _selections(side))
            for side in self.sides
        )

    def resolved(self, find: Callable[[Selection], Members]) -> Scope:
        """Return a copy of the scope in which each search, such as ``team:network``, has its results from ``find``."""
        resolved_sides = (
            {replace(selection, members=find(selection)) for selection in _selections(side)} for side in self.sides
        )
        return Scope(tuple(_patterns(side) | own for side, own in zip(self.sides, resolved_sides, strict=True)))


def _patterns(side: MatcherSet) -> frozenset[str]:
    return frozenset(entry for entry in side if isinstance(entry, str))


def _selections(side: MatcherSet) -> list[Selection]:
    return [entry for entry in side if isinstance(entry, Selection)]


def check(patterns: Sequence[str], field: str) -> None:
    if len(patterns) > MAX_PATTERNS:
        raise InputError.over_limit(field, f"{len(patterns)} patterns", f"at most {MAX_PATTERNS}")
    for place, pattern in enumerate(patterns):
        if len(pattern) > MAX_PATTERN or not _PATTERN.fullmatch(pattern):
            raise InputError(f"{field}[{place}]", pattern, _ALLOWED)


def intersect_scopes(one: Scope | None, other: Scope | None) -> Scope | None:
    """Return the intersection of two scopes. None means unrestricted."""
    if one is None or other is None:
        return one or other
    return Scope(tuple(dict.fromkeys((*one.sides, *other.sides))))


def covers(one: Scope | None, other: Scope | None) -> bool:
    """Return whether scope ``one`` allows every entity that ``other`` allows. None means unrestricted.

    The test is conservative: each pattern in ``other`` must be covered by a single pattern in ``one``.
    """
    if one is None or other is None:
        return one is None
    return all(any(_set_covers(side, other_side) for other_side in other.sides) for side in one.sides)


def _set_covers(side: MatcherSet, other: MatcherSet) -> bool:
    """Return whether ``side`` grants access to every entity that ``other`` does.

    A wildcard in ``other`` needs a wildcard in ``side``. An attribute search such as ``team:network`` needs another
    such search, because its results change with the attributes of entities.
    """
    names, selections = Scope((_patterns(side),)), _selections(side)
    ids = (f"resource:{pattern}" if "/" in pattern else f"component:{pattern}" for pattern in _patterns(other))
    covered = (any(own.covers(selection) for own in selections) for selection in _selections(other))
    return all(names.holds(entity_id) for entity_id in ids) and all(covered)


@lru_cache(_CACHE_SIZE)
def _expression(patterns: frozenset[str]) -> str:
    return f"^(?:{'|'.join(_of_pattern(pattern) for pattern in sorted(patterns))})$"


def _of_pattern(pattern: str) -> str:
    text = wildcards.expression(pattern, _ANY)
    return f"resource:{text}" if "/" in pattern else f"(?:component:{text}|resource:{text}/.*)"


@lru_cache(_CACHE_SIZE)
def _compile_patterns(patterns: frozenset[str]) -> regex.Regex:
    return regex.compile_generated(_expression(patterns))
