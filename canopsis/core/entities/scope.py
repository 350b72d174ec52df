"""Scopes: the patterns that limit a role to some entities.

A pattern is ``COMPONENT`` or ``COMPONENT/RESOURCE``; ``*`` in it is any text within a name. ``web*`` is every component
whose name begins with web, with all of its resources; ``db1/backup*`` some resources of one component. A ``/`` that is
part of a name is written ``%2F``, as in the id of the entity.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache

from canopsis.core.matching import regex, wildcards
from canopsis.errors import InputError

MOST = 100
"""Patterns of one scope."""

MAX_PATTERN = 256

_PATTERN = re.compile(r"[^/\x00-\x1f]+(/[^/\x00-\x1f]+)?")
_ALLOWED = f"COMPONENT or COMPONENT/RESOURCE, at most {MAX_PATTERN} characters; * is any text in a name, / is %2F"
_ANY = "[^/]*"
_REMEMBERED = 1000


@dataclass(frozen=True, slots=True)
class Scope:
    """The entities that ``sides`` have in common: each holds what one of its patterns names."""

    sides: tuple[frozenset[str], ...]

    @property
    def expressions(self) -> tuple[str, ...]:
        """Regular expressions that the id of each of these entities matches, the same to MongoDB and to ``holds``."""
        return tuple(_expression(side) for side in self.sides)

    def holds(self, entity_id: str) -> bool:
        """Tell whether an entity is one of these."""
        return all(_compiled(side).found_in(entity_id) for side in self.sides)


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


def _in_side(side: frozenset[str], patterns: frozenset[str]) -> bool:
    """Tell whether ``side`` names all that ``patterns`` do: a ``*`` is taken as a letter that only a ``*`` matches."""
    names = Scope((side,))
    ids = (f"resource:{each}" if "/" in each else f"component:{each}" for each in patterns)
    return all(names.holds(each) for each in ids)


@lru_cache(_REMEMBERED)
def _expression(patterns: frozenset[str]) -> str:
    return f"^(?:{'|'.join(_of_pattern(each) for each in sorted(patterns))})$"


def _of_pattern(pattern: str) -> str:
    text = wildcards.expression(pattern, _ANY)
    return f"resource:{text}" if "/" in pattern else f"(?:component:{text}|resource:{text}/.*)"


@lru_cache(_REMEMBERED)
def _compiled(patterns: frozenset[str]) -> regex.Regex:
    return regex.compile_own(_expression(patterns))
