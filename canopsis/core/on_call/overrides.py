"""Adds and removes overrides. Those with ``by`` are daily work; the others belong to the rota as it was declared."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime
from hashlib import blake2b

from msgspec import structs

from canopsis.core.rules.notifying.rota import MOST_OVERRIDES, Override
from canopsis.errors import InputError

KEPT = 30 * 86_400
"""Seconds for which an override that has ended still tells who was on call."""

IMPORTED = "imported"
"""Names all imported overrides at once."""


def id_of(override: Override) -> str:
    """Return the name of an override. It follows from the content, so that a file needs none."""
    said = f"{override.contact} {override.start.timestamp():.0f} {override.stop.timestamp():.0f} {override.place}"
    return blake2b(said.encode(), digest_size=4).hexdigest()


def coming(overrides: Sequence[Override], now: float) -> list[Override]:
    """Return the overrides that have not ended."""
    return [each for each in overrides if each.stop.timestamp() > now]


def added(overrides: Sequence[Override], new: Override) -> list[Override]:
    """Return ``overrides`` with one more, which wins over the others."""
    return [*(each for each in overrides if not each.by or id_of(each) != id_of(new)), new]


def named(overrides: Sequence[Override], name: str, now: float) -> list[Override]:
    """Return the overrides that an id, or ``IMPORTED``, means; none that has ended."""
    return [each for each in coming(overrides, now) if (each.imported if name == IMPORTED else id_of(each) == name)]


def removed(overrides: Sequence[Override], gone: Sequence[Override], now: float) -> list[Override]:
    """Return ``overrides`` without those that are ``gone``; of one that is running, the past stays."""
    present, doomed = datetime.fromtimestamp(int(now), UTC), set(gone)
    return [
        structs.replace(each, stop=present) if each in doomed else each
        for each in overrides
        if each not in doomed or (each.by and each.start < present)
    ]


def imported(overrides: Sequence[Override], new: Sequence[Override], now: float) -> list[Override]:
    """Return ``overrides`` with ``new`` for what was imported to their place before. Those added by hand still win."""
    places, again = {each.place for each in new}, set(map(id_of, new))
    others = [each for each in overrides if not each.imported or id_of(each) not in again]
    kept = removed(others, [each for each in named(others, IMPORTED, now) if each.place in places], now)
    return sorted([*kept, *new], key=lambda each: (bool(each.by), not each.imported))


def tidied(overrides: Sequence[Override], now: float) -> list[Override]:
    """Return ``overrides`` without the old ones that users added. Raises InputError if there are too many."""
    for since in (now - KEPT, now):
        kept = [each for each in overrides if not each.by or each.stop.timestamp() > since]
        if len(kept) <= MOST_OVERRIDES:
            return kept
    raise InputError("overrides", len(kept), f"at most {MOST_OVERRIDES} in a rota: remove some, or import fewer days")
