"""Selections: entities named by their facts, as in ``team:network infos.site:paris``, and who they are at present."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import NamedTuple

from canopsis.core.entities.facts import INFOS, is_info_name
from canopsis.core.matching import search, wildcards
from canopsis.core.parameters import ANY_KEY, text
from canopsis.errors import InputError

FIELDS = {"team": "team", "owner": "owner", "parent": "parents", "tag": "tags"}
"""The facts beside infos, by their names in a search."""

MAX_TEXT = 1024

_NAMES = dict.fromkeys((*FIELDS, INFOS + ANY_KEY), text(""))
_ALLOWED = (
    f"terms such as team:network infos.site:paris, of {', '.join(_NAMES)}; no exclusions or other words; "
    f"at most {MAX_TEXT} characters"
)


class Term(NamedTuple):
    """A fact, by its field in an alarm, has one of ``values``; ``*`` in them is any text."""

    field: str
    values: frozenset[str]


@dataclass(frozen=True, slots=True)
class Members:
    """Some entities: ``hosts`` with all their services, ``but`` for some of those, and ``also`` some others.

    ``hosts`` are names as they stand in ids, the others are ids. A service that is not stored yet goes with its host.
    """

    hosts: frozenset[str] = frozenset()
    but: frozenset[str] = frozenset()
    also: frozenset[str] = frozenset()

    def holds(self, entity_id: str) -> bool:
        """Tell whether an entity is one of these."""
        kind, _, names = entity_id.partition(":")
        is_of_host = kind != "connector" and names.partition("/")[0] in self.hosts
        return entity_id not in self.but if is_of_host else entity_id in self.also

    @property
    def expressions(self) -> tuple[str, ...]:
        """Regular expressions, one of which the id of each of ``hosts`` and of their services matches."""
        return _expressions(self.hosts)


@lru_cache(100)
def _expressions(hosts: frozenset[str]) -> tuple[str, ...]:
    return tuple(f"^(?:component|resource):{each}(?:/|$)" for each in wildcards.one_of(hosts))


@dataclass(frozen=True, slots=True)
class Selection:
    """The entities that meet all ``terms``. Until somebody has looked up its ``members``, it has none.

    ``text`` is the search that it was read from, if there was one.
    """

    terms: frozenset[Term]
    members: Members = Members()
    text: str = ""

    def covers(self, other: Selection) -> bool:
        """Tell whether this has all that ``other`` has, whatever the facts of entities become."""
        return all(
            any(each.field == own.field and each.values <= own.values for each in other.terms) for own in self.terms
        )


def selection_of(asked: Iterable[tuple[str, str]]) -> Selection:
    """Return what parameters ask for: all of the tags, and of each other fact one of the values. Raises InputError."""
    values: dict[tuple[str, str], set[str]] = {}
    for name, value in asked:
        search.like(**{name: value})
        values.setdefault((FIELDS.get(name, name), value if name == "tag" else ""), set()).add(value)
    return Selection(frozenset(Term(field, frozenset(each)) for (field, _), each in values.items()))


def read(entry: str, field: str) -> Selection:
    """Return the selection that a search stands for. Raises InputError naming ``field``."""
    asked = list(search.read(entry, _NAMES)) if len(entry) <= MAX_TEXT and entry.isprintable() else []
    if not asked or not all(value and _is_fact(name) for name, value in asked):
        raise InputError(field, entry, _ALLOWED)
    try:
        return replace(selection_of(asked), text=entry)
    except InputError as error:
        raise InputError(field, entry, error.allowed) from error


def _is_fact(name: str) -> bool:
    return name in FIELDS or is_info_name(name.partition(".")[2])
