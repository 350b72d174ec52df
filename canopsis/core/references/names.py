"""Finds an item by its id or by the name that screens show, in any letter case."""

import unicodedata
from collections.abc import Callable, Iterable, Mapping, Sequence
from difflib import get_close_matches
from functools import cached_property, lru_cache
from typing import Any

from canopsis.core.references.fields import CONTACT, PERSON, TEAM

FORMER_NAMES = "former_names"
"""The names that an item had before. Labels of incoming alerts still use them after a renaming."""

TEAMS_OF_HOSTS, TEAMS_OF_ALERTS, INACTIVE_CONTACTS = "teams-of-hosts", "teams-of-alerts", "inactive-contacts"
"""Lists of names that ``Names`` loads like those of a kind."""

LOGINS = "logins"
"""The list of users, whose names are their full names."""

MAX_SUGGESTIONS = 3

_MAX_WORDS_IN_NAME = 8

Items = Mapping[str, Mapping[str, Any]]
"""The documents of one kind, by id. Only their names are read."""

_KINDS_OF = {TEAM: (TEAM, CONTACT), PERSON: (CONTACT, TEAM)}
"""The kinds to search, in order. A ``team`` field may name a contact, and an ``owner`` field may name a team."""


@lru_cache(maxsize=16_384)
def fold(name: str) -> str:
    """Return a name without what people do not see as a difference: letter case, spacing and Unicode forms."""
    return " ".join(unicodedata.normalize("NFKC", name).casefold().split())


def index_rights(rights: Iterable[str]) -> Items:
    """Return the rights that a role can list: those of the API, and the wildcards that match one of them."""
    pairs = [right.split(":") for right in rights]
    return {f"{resource}:{verb}": {} for pair in pairs for resource in (pair[0], "*") for verb in (pair[1], "*")}


class NameIndex:
    """The ids and names of the items of one kind."""

    def __init__(self, items: Items) -> None:
        self.items = items

    def label(self, item_id: str) -> str:
        """Return the name that screens show for an id."""
        return str(self.items.get(item_id, {}).get("name") or item_id)

    def find(self, text: str) -> list[str]:
        """Return the ids of the items that a text can mean. An exact id wins, and a former name comes last."""
        if text in self.items:
            return [text]
        return self.find_current(text) or self._by_other_name.get(fold(text), [])

    def find_current(self, text: str) -> list[str]:
        """Return the ids of all items that have this id or name now, in any letter case."""
        return self._by_name.get(fold(text), [])

    def suggest(self, text: str) -> list[str]:
        """Return the names that are nearest to a text which names nothing."""
        nearest = get_close_matches(fold(text), self._by_name, n=MAX_SUGGESTIONS)
        labels = dict.fromkeys(self.label(item_id) for name in nearest for item_id in self._by_name[name])
        return list(labels)[:MAX_SUGGESTIONS]

    @cached_property
    def _by_name(self) -> dict[str, list[str]]:
        return self._build_index(lambda item_id, item: (item_id, item.get("name", "")))

    @cached_property
    def _by_other_name(self) -> dict[str, list[str]]:
        return self._build_index(lambda _id, item: (item.get("user", ""), *item.get(FORMER_NAMES, ())))

    def _build_index(self, names_of: Callable[[str, Mapping[str, Any]], Iterable[str]]) -> dict[str, list[str]]:
        index: dict[str, list[str]] = {}
        for item_id, item in sorted(self.items.items()):
            for name in set(map(fold, names_of(item_id, item))) - {""}:
                index.setdefault(name, []).append(item_id)
        return index


class Names:
    """The names of a site. ``load`` returns the items of a kind, and is called when that kind is first needed."""

    def __init__(self, load: Callable[[str], Items]) -> None:
        self._load = load
        self._indexes: dict[str, NameIndex] = {}

    def of(self, kind: str) -> NameIndex:
        if kind not in self._indexes:
            self._indexes[kind] = NameIndex(self._load(kind))
        return self._indexes[kind]

    def find(self, target: str, text: str) -> list[tuple[str, str]]:
        """Return the kind and the id of each item that a text can mean in a field that refers to ``target``."""
        kinds = _KINDS_OF.get(target, (target,))
        for kind in kinds:
            if text in self.of(kind).items:
                return [(kind, text)]
        for kind in kinds:
            if ids := self.of(kind).find(text):
                return [(kind, item_id) for item_id in ids]
        return []

    def resolve(self, target: str, text: str) -> str:
        """Return the id that a text means, or the text itself if it means nothing or several things."""
        matches = self.find(target, text) if text else []
        return matches[0][1] if len(matches) == 1 else text

    def find_logins(self, text: str) -> list[str]:
        """Return the logins of the people with this id or name. Alarms record who acted on them by login."""
        contacts = self.of(CONTACT)
        of_contacts = (contacts.items[contact_id].get("user") for contact_id in contacts.find_current(text))
        return [*filter(None, of_contacts), *self.of(LOGINS).find_current(text)]

    def find_in_words(self, words: Sequence[str]) -> dict[str, list[str]]:
        """Find the complete names of teams and people among words. Return their ids and logins for each such word."""
        ids_by_word: dict[str, list[str]] = {}
        for start in range(len(words)):
            for stop in range(start + 1, min(start + _MAX_WORDS_IN_NAME, len(words)) + 1):
                name = " ".join(words[start:stop])
                people = [*self.of(CONTACT).find_current(name), *self.find_logins(name)]
                if ids := [*self.of(TEAM).find_current(name), *people]:
                    for word in words[start:stop]:
                        ids_by_word.setdefault(word, []).extend(ids)
        return ids_by_word

    def resolve_team(self, text: str) -> str:
        return self.resolve(TEAM, text)
