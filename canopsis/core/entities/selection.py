"""Selects entities by their attributes, as in ``team:network infos.site:paris``."""

from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import NamedTuple

from canopsis.core.facts import INFOS, is_info_name
from canopsis.core.matching import search, wildcards
from canopsis.core.parameters import ANY_KEY, text
from canopsis.errors import InputError

FIELDS = {"team": "team", "owner": "owner", "parent": "parents", "tag": "tags"}
"""Maps the names in a search to entity attributes. Custom attributes (infos) are handled separately."""

MAX_TEXT = 1024

_NAMES = dict.fromkeys((*FIELDS, INFOS + ANY_KEY), text(""))
_ALLOWED = (
    f"terms such as team:network infos.site:paris, of {', '.join(_NAMES)}; no exclusions or other words; "
    f"at most {MAX_TEXT} characters"
)


class Term(NamedTuple):
    """One condition of a selection: an entity attribute must match one of the values. ``*`` is a wildcard."""

    field: str
    values: frozenset[str]


@dataclass(frozen=True, slots=True)
class Members:
    """The entities that a search such as ``team:network`` currently matches.

    A service that is not in the database yet matches if its host does.

    Attributes:
        hosts: The hosts that match with all their services, by name as encoded in entity ids.
        but: The ids of entities on those hosts that are excluded.
        also: The ids of other entities that are included.
    """

    hosts: frozenset[str] = frozenset()
    but: frozenset[str] = frozenset()
    also: frozenset[str] = frozenset()

    def holds(self, entity_id: str) -> bool:
        kind, _, names = entity_id.partition(":")
        is_of_host = kind != "connector" and names.partition("/")[0] in self.hosts
        return entity_id not in self.but if is_of_host else entity_id in self.also

    @property
    def expressions(self) -> tuple[str, ...]:
        """Regular expressions that together match the ids of the member hosts and of their services."""
        return _expressions(self.hosts)


@lru_cache(100)
def _expressions(hosts: frozenset[str]) -> tuple[str, ...]:
    return tuple(f"^(?:component|resource):{expression}(?:/|$)" for expression in wildcards.one_of(hosts))


@dataclass(frozen=True, slots=True)
class Selection:
    """A search for entities, such as ``team:network``. ``members`` holds the results once they are looked up."""

    terms: frozenset[Term]
    members: Members = Members()
    text: str = ""

    def follows_from(self, facts: Collection[str]) -> bool:
        """Return whether every entity with these facts, written as ``team:dba``, is selected."""
        return all(any(f"{term.field}:{value}" in facts for value in term.values) for term in self.terms)

    def covers(self, other: Selection) -> bool:
        """Return whether this selection always includes the other one, whatever attributes the entities have."""
        return all(
            any(term.field == own.field and term.values <= own.values for term in other.terms) for own in self.terms
        )


def selection_of(terms: Iterable[tuple[str, str]]) -> Selection:
    """Build a selection from (name, value) query parameters. Raises InputError.

    An entity must have all the tags, and one of the values given for each other attribute.
    """
    values: dict[tuple[str, str], set[str]] = {}
    for name, value in terms:
        search.like(**{name: value})
        values.setdefault((FIELDS.get(name, name), value if name == "tag" else ""), set()).add(value)
    return Selection(frozenset(Term(field, frozenset(accepted)) for (field, _), accepted in values.items()))


def read(entry: str, field: str) -> Selection:
    """Parse a search such as ``team:network`` into a selection. Raise InputError for ``field`` if it is invalid."""
    terms = list(search.read(entry, _NAMES)) if len(entry) <= MAX_TEXT and entry.isprintable() else []
    if not terms or not all(value and _is_fact(name) for name, value in terms):
        raise InputError(field, entry, _ALLOWED)
    try:
        return replace(selection_of(terms), text=entry)
    except InputError as error:
        raise InputError(field, entry, error.allowed) from error


def _is_fact(name: str) -> bool:
    return name in FIELDS or is_info_name(name.partition(".")[2])
