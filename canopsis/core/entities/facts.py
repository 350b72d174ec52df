"""Facts: what people, imports, events and rules know of an entity. A service inherits those of its host."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

import msgspec

from canopsis.core.entities.entity import names_in
from canopsis.core.text import MAX_NAME, is_name

INFOS = "infos"

FACTS = (INFOS, "tags", "team", "owner", "parents")
"""The fields that alarms have of their entity; patterns and searches name them alike."""

MOST_INFOS = 200
MOST_PARENTS = 100
MAX_INFO = 4096
"""Characters of an info; the texts of a list count together."""

INFO_NAMES = f"a name of 1 to {MAX_NAME} visible characters that does not begin with $"
INFO_VALUES = f"a text of at most {MAX_INFO} characters, a whole number, true, false or a list of texts"

Info = str | int | bool | list[str]


class KnownEntity(msgspec.Struct, frozen=True, omit_defaults=True):
    """An entity as it is known now. ``parents`` are the names of the hosts that it is behind; ``impact`` is 1 to 10.

    ``needs`` are the parents of a service itself: it needs each, whereas a host needs only one of its parents.
    """

    infos: dict[str, Any] = msgspec.field(default_factory=dict)
    enabled: bool = True
    category: str = ""
    impact: int = 1
    tags: tuple[str, ...] = ()
    team: str = ""
    owner: str = ""
    parents: tuple[str, ...] = ()
    needs: tuple[str, ...] = ()


UNKNOWN = KnownEntity()
"""An entity of which only the name is known."""


def inherited(own: KnownEntity, host: KnownEntity) -> KnownEntity:
    """Return what is known of a service with what is known of its host: its own values win, lists add up."""
    if UNKNOWN in (host, own):
        return host if own == UNKNOWN else own
    return KnownEntity(
        host.infos | own.infos,
        own.enabled and host.enabled,
        own.category or host.category,
        max(own.impact, host.impact),
        tuple(dict.fromkeys((*own.tags, *host.tags))),
        own.team or host.team,
        own.owner or host.owner,
        tuple(dict.fromkeys((*own.parents, *host.parents))),
        own.needs,
    )


def hosts_above(entity_id: str, parents: Iterable[str]) -> tuple[str, ...]:
    """Return the names of the stored ``parents`` of an entity, but for the host that a service belongs to."""
    host = host_of(entity_id)
    return tuple(names_in(each)[1] for each in parents if each != host)


def host_of(entity_id: str) -> str | None:
    """Return the id of the host of a service; None for other entities."""
    kind, _, names = entity_id.partition(":")
    return f"component:{names.partition('/')[0]}" if kind == "resource" else None


def is_info_name(name: object) -> bool:
    """Tell whether an info may be called so."""
    return is_name(name) and name[0] != "$"


def info_of(value: object) -> Info | None:
    """Return ``value`` as an info is kept, a list in order; None if it can be none."""
    if isinstance(value, list):
        return sorted(value) if all(type(each) is str for each in value) and sum(map(len, value)) <= MAX_INFO else None
    if isinstance(value, str):
        return value if len(value) <= MAX_INFO else None
    return value if isinstance(value, int) and abs(value) < 1 << 63 else None


def subject_of(entity_id: str, known: KnownEntity, connectors: Iterable[str] = ()) -> dict[str, Any]:
    """Return an entity as patterns see it: with the fields that its alarm would have. ``connectors`` are ids."""
    kind, first, second = names_in(entity_id)
    sources = [(first, second)] if kind == "connector" else [names_in(each)[1:] for each in connectors]
    found: dict[str, Any] = {"entity_id": entity_id, "source_type": kind}
    found |= {"connector": [each[0] for each in sources], "connector_name": [each[1] for each in sources]}
    names: Mapping[str, object] = {} if kind == "connector" else {"component": first, "resource": second}
    return found | dict(names) | fields_of(known)


def fields_of(known: KnownEntity) -> dict[str, Any]:
    """Return the ``FACTS`` of an entity as alarms have them."""
    return {
        INFOS: known.infos,
        "tags": [*known.tags],
        "team": known.team or None,
        "owner": known.owner or None,
        "parents": [*known.parents],
    }
