"""What people ask of a rota: who is on call, until when, who follows, and when nobody is."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated

import msgspec
from msgspec import Meta

from canopsis.core.on_call.shifts import Shift, between
from canopsis.core.rules.notifying.rota import Rota

AHEAD = 90 * 86_400
"""Seconds in which a handover or a gap is looked for."""


class Person(msgspec.Struct):
    """A contact; ``name`` is its id if it has none."""

    id: str
    name: str


class Duty(msgspec.Struct):
    """Who is on call in a rota. Times are seconds since the epoch; null: not within 90 days."""

    rota: str
    description: str
    first: Person | None
    second: Person | None
    until: Annotated[float | None, Meta(description="When `first` changes.")]
    next: Annotated[Person | None, Meta(description="The first on call from `until` on.")]
    gap: Annotated[Shift | None, Meta(description="The running or the next time in which nobody is on call.")]


def duty_of(rota: Rota, now: float, names: Mapping[str, str]) -> Duty:
    """Return who is on call at ``now``; ``names`` are those of contacts, by id."""
    shifts = between(rota, now, now + AHEAD)
    present = next(shifts)
    following, gap = None, None if present.contacts else present
    for shift in shifts:
        following = following or (shift if shift.contacts[:1] != present.contacts[:1] else None)
        gap = gap or (None if shift.contacts else shift)
        if following and gap:
            break
    first, second = (_person(present, place, names) for place in (0, 1))
    until, then = (following.start, _person(following, 0, names)) if following else (None, None)
    return Duty(rota.id, rota.description, first, second, until, then, gap)


def _person(shift: Shift, place: int, names: Mapping[str, str]) -> Person | None:
    return next((Person(each, names.get(each, each)) for each in shift.contacts[place:]), None)
