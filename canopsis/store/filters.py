"""Query filters that several API lists share, and their translation into match patterns."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Annotated

import msgspec

from canopsis.core.entities.selection import Selection, selection_of
from canopsis.core.facts import INFOS
from canopsis.core.matching.search import all_words, any_of, name_pattern, of_infos
from canopsis.core.parameters import ANY_KEY, flag, repeated, several, text, texts
from canopsis.core.references.fields import PERSON, TEAM, refers_to
from canopsis.core.status import STATES
from canopsis.core.subject import names_of
from canopsis.store.mongo.pages import Condition
from canopsis.store.mongo.query import Query, build_filter

Tags = Annotated[Sequence[str] | None, repeated("Only this tag; repeat it to require several.", "a tag")]
Teams = Annotated[Sequence[str], texts("Only this team; repeat it for any of several."), refers_to(TEAM)]
Owners = Annotated[Sequence[str], texts("Only this owner; repeat it for any of several."), refers_to(PERSON)]
Parents = Annotated[Sequence[str], texts("Only what is behind this parent host; repeat it for any of several.")]
Literally = Annotated[bool, flag("Take `*` in names, tags and words as an ordinary character.")]
Infos = Annotated[
    Sequence[tuple[str, str]], texts("Only this value of an info, as in `infos.site`; repeat it for any of several.")
]
"""Pairs of info name and value. Declare the field as ``infos: Infos = msgspec.field(name=ANY_INFO, default=())``."""

ANY_INFO = INFOS + ANY_KEY


def of_facts(team: Teams, owner: Owners, parent: Parents, infos: Infos) -> list[Condition]:
    """Return the patterns that filter alarms by team, owner, parent and custom attributes. Raises InputError."""
    by_field = {"team": team, "owner": owner, "parents": parent}
    return [any_of(field, names) for field, names in by_field.items() if names] + of_infos(infos)


class FactQuery(Query, frozen=True):
    """Filters on an entity's team, owner, parent and custom attributes (infos).

    For a collection that does not store these fields, ``entities/members.py`` resolves the filters to entities.
    ``ids_by_word`` is not a parameter. It has the teams and people whose names are among the words of a search.
    """

    team: Teams = ()
    owner: Owners = ()
    parent: Parents = ()
    infos: Infos = msgspec.field(name=ANY_INFO, default=())
    ids_by_word: Mapping[str, Sequence[str]] = msgspec.field(default_factory=dict)

    def match_name(self, word: str, fields: Sequence[str]) -> list[Condition]:
        """Return a pattern for each field, which matches the team or the person that a searched word names."""
        return [{field: {"$in": sorted({word, *self.ids_by_word.get(word, ())})}} for field in fields]

    def selection(self) -> Selection:
        """Return these filters as a list of conditions on entities. If empty, it matches all. Raises InputError."""
        return selection_of(self._facts())

    def _facts(self) -> list[tuple[str, str]]:
        facts = [(name, value) for name in ("team", "owner", "parent") for value in getattr(self, name)]
        return facts + [(f"{INFOS}.{name}", value) for name, value in self.infos]


class TaggedQuery(FactQuery, frozen=True):
    """Adds a filter on the entity's tags, for lists whose documents have no tags of their own."""

    tag: Tags = None

    def _facts(self) -> list[tuple[str, str]]:
        return super()._facts() + [("tag", tag) for tag in self.tag or ()]


class SubjectQuery(FactQuery, frozen=True):
    """Filters on state, entity names and tags, shared by alarms and events. ``*`` is a wildcard in names and tags."""

    state: Annotated[Sequence[int] | None, several("Only these states.", (0, 1, 2, 3), STATES)] = None
    connector: Annotated[str | None, text("Only this connector.")] = None
    connector_name: Annotated[str | None, text("Only this instance of a connector.")] = None
    component: Annotated[str | None, text("Only this host.")] = None
    resource: Annotated[str | None, text("Only this service.")] = None
    entity_id: Annotated[str | None, text("Only the host or service with this id.")] = None
    tag: Tags = None
    literal: Literally = False

    def pattern(
        self, words: str, searched: Sequence[str], alternatives: Callable[[str], Iterable[Condition]] = lambda _word: ()
    ) -> Condition:
        """Return a pattern for these filters, plus a search for ``words`` in the fields ``searched``.

        ``alternatives`` returns other patterns that also count as finding a word.
        Raises InputError.
        """
        every = [name_pattern({"tags": tag}, literal=self.literal) for tag in self.tag or ()]
        text_pattern = all_words(words, searched, literal=self.literal, id_field="entity_id", alternatives=alternatives)
        every += text_pattern.get("$and", [])
        pattern = name_pattern(names_of(self), literal=self.literal) | build_filter(
            state=self.state, entity_id=self.entity_id
        )
        return pattern | ({"$and": every} if every else {})
