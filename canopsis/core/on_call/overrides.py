"""Adds and removes overrides, which put a substitute on call for a period.

An override that a user added names that user in ``by``. The others are part of the definition of the rota.
"""

from collections.abc import Sequence
from datetime import UTC, datetime

from msgspec import structs

from canopsis.base.hashing import blake2b
from canopsis.core.on_call.rota import MAX_OVERRIDES, Override
from canopsis.errors import InputError

RETENTION = 30 * 86_400
"""How long an ended override is kept as a record of who was on call, in seconds."""

IMPORTED = "imported"
"""A special override id that selects all imported overrides."""


def id_of(override: Override) -> str:
    """Return an override's id. It is a hash of the content, so configuration files need not specify one."""
    content = f"{override.contact} {override.start.timestamp():.0f} {override.stop.timestamp():.0f} {override.place}"
    return blake2b(content.encode(), digest_size=4).hexdigest()


def not_ended(overrides: Sequence[Override], now: float) -> list[Override]:
    return [override for override in overrides if override.stop.timestamp() > now]


def append_override(overrides: Sequence[Override], new: Override) -> list[Override]:
    """Append an override, which gives it the highest precedence. An identical one that a user added is replaced."""
    return [*(override for override in overrides if not override.by or id_of(override) != id_of(new)), new]


def find_overrides(overrides: Sequence[Override], name: str, now: float) -> list[Override]:
    """Return the current and future overrides with this id, or all imported ones for the id ``IMPORTED``."""
    return [
        override
        for override in not_ended(overrides, now)
        if (override.imported if name == IMPORTED else id_of(override) == name)
    ]


def remove_overrides(overrides: Sequence[Override], to_remove: Sequence[Override], now: float) -> list[Override]:
    """Remove some overrides. One that a user added and that has already begun is ended now, to keep the history."""
    current_time, removing = datetime.fromtimestamp(int(now), UTC), set(to_remove)
    return [
        structs.replace(override, stop=current_time) if override in removing else override
        for override in overrides
        if override not in removing or (override.by and override.start < current_time)
    ]


def import_place(override: Override) -> int:
    """Return the place for which the calendar of an override was imported."""
    return override.imported_for or override.place


def replace_imported(overrides: Sequence[Override], new: Sequence[Override], now: float) -> list[Override]:
    """Replace the overrides from an earlier calendar import with ``new``. Manual overrides keep precedence.

    Only the on-call positions (primary, secondary) that occur in ``new`` are affected.
    """
    places, new_ids = set(map(import_place, new)), set(map(id_of, new))
    others = [override for override in overrides if not override.imported or id_of(override) not in new_ids]
    kept = remove_overrides(
        others,
        [override for override in find_overrides(others, IMPORTED, now) if import_place(override) in places],
        now,
    )
    return sorted([*kept, *new], key=lambda override: (bool(override.by), not override.imported))


def prune_overrides(overrides: Sequence[Override], now: float) -> list[Override]:
    """Drop the overrides that users added and that expired long ago, or all expired ones if the rota has too many.

    Raises InputError if it still has too many.
    """
    for since in (now - RETENTION, now):
        kept = [override for override in overrides if not override.by or override.stop.timestamp() > since]
        if len(kept) <= MAX_OVERRIDES:
            return kept
    allowed = f"at most {MAX_OVERRIDES} in a rota: remove some, or import fewer days"
    raise InputError.over_limit("overrides", len(kept), allowed)
