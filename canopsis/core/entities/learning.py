"""The facts that an event says of its entity, from its source or from an enrichment rule."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from msgspec import structs

from canopsis.core.entities import facts
from canopsis.core.entities.facts import INFOS, KnownEntity
from canopsis.core.text import NAMES, name_of
from canopsis.errors import InputError

KEYS = frozenset({INFOS, "team", "owner", "parents"})
"""The extra fields of an event that are facts."""


@dataclass(slots=True)
class News:
    """The ``infos`` and other ``fields`` that are new, and why others are ``refused``."""

    infos: dict[str, Any] = field(default_factory=dict)
    fields: dict[str, Any] = field(default_factory=dict)
    refused: list[str] = field(default_factory=list)

    def added_to(self, own: KnownEntity) -> KnownEntity:
        """Return ``own`` with the news."""
        return structs.replace(own, infos=own.infos | self.infos, **self.fields)


def news_of(said: Mapping[str, Any], own: KnownEntity, pinned: Collection[str]) -> News:
    """Return what the extra fields ``said`` add to an entity's ``own`` facts. ``pinned`` ones stay as they are."""
    news = News()
    for name in ("team", "owner", "parents"):
        value = said.get(name)
        if value is None or value == getattr(own, name) or name in pinned:
            continue
        found = _hosts(value) if name == "parents" else name_of(value) if isinstance(value, str) else None
        if found is None or (name != "parents" and value and not found):
            allowed = f"at most {facts.MOST_PARENTS} host names" if name == "parents" else NAMES
            news.refused.append(str(InputError(name, value, allowed)))
        elif found != getattr(own, name):
            news.fields[name] = found
    news.refused += map(str, _take_infos(said.get(INFOS), own, pinned, news.infos))
    return news


def _hosts(value: object) -> tuple[str, ...] | None:
    given = value.split(",") if isinstance(value, str) else value
    if not isinstance(given, list) or len(given) > facts.MOST_PARENTS or not all(type(each) is str for each in given):
        return None
    return tuple(dict.fromkeys(filter(None, map(name_of, given))))


def _take_infos(said: object, own: KnownEntity, pinned: Collection[str], new: dict[str, Any]) -> Iterator[InputError]:
    if not isinstance(said, dict):
        yield from () if said is None else [InputError(INFOS, said, "an object of names and values")]
        return
    room = facts.MOST_INFOS - len(own.infos)
    for name, value in said.items():
        path = f"{INFOS}.{name}"
        if value is None or own.infos.get(name) == value or path in pinned:
            continue
        info = facts.info_of(value)
        if not facts.is_info_name(name):
            yield InputError(INFOS, name, facts.INFO_NAMES)
        elif info is None:
            yield InputError(path, value, facts.INFO_VALUES)
        elif name not in own.infos and room <= 0:
            yield InputError(path, value, f"at most {facts.MOST_INFOS} infos for an entity")
        elif own.infos.get(name) != info:
            new[name] = info
            room -= name not in own.infos
