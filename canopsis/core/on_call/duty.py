"""The current status of a rota: who is on call and until when, who is next, and the next gap in coverage."""

from typing import Annotated

import msgspec
from msgspec import Meta

from canopsis.core import budget
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.shift_record import RotaRecord
from canopsis.core.on_call.shifts import Shift, between
from canopsis.errors import InputError

LOOKAHEAD = 90 * 86_400
"""How far ahead to search for the next handover or gap in coverage, in seconds."""

_MAX_STEPS_OF_ROTA = budget.MAX_STEPS // 10
"""Lists and periodic tasks compute many rotas at once, so one rota gets only a part of the work limit."""


class Person(msgspec.Struct):
    """A contact's id and display name. The name defaults to the id."""

    id: str
    name: str
    inactive: Annotated[bool, Meta(description="Not notified, because the user is disabled or deleted.")] = False


class Duty(msgspec.Struct):
    """Who is on call in a rota, and who is next. Times are seconds since the epoch, or null if over 90 days away."""

    rota: str
    description: str
    first: Person | None
    second: Person | None
    until: Annotated[float | None, Meta(description="When `first` changes.")]
    next: Annotated[Person | None, Meta(description="The first on call from `until` on.")]
    gap: Annotated[Shift | None, Meta(description="The running or the next time in which nobody is on call.")]
    name: Annotated[str, Meta(description="The name of the rota; empty if it has none.")] = ""
    shadows: Annotated[list[Person], Meta(description="Who is paged together with `first`, but does not count.")] = []


def duty_of(record: RotaRecord, now: float) -> Duty | None:
    """Return the on-call status of a rota at ``now``, or None if it did not exist then."""
    version = record.version_at(now)
    if version is None:
        return None
    rota, shifts = version.rota, record.between(now, now + LOOKAHEAD)
    current = next(shifts)
    following = None
    gap = None if current.contacts else current
    for shift in shifts:
        following = following or (shift if shift.contacts[:1] != current.contacts[:1] else None)
        gap = gap or (None if shift.contacts else shift)
        if following and gap:
            break

    def person_at(shift: Shift, index: int) -> Person | None:
        names = version.names if shift is current else record.names_in(shift)
        return next((Person(contact, names[contact]) for contact in shift.contacts[index:]), None)

    first, second = person_at(current, 0), person_at(current, 1)
    until, next_person = (following.start, person_at(following, 0)) if following else (None, None)
    shadows = [Person(contact, version.names[contact]) for contact in current.shadows]
    return Duty(rota.id, rota.description, first, second, until, next_person, gap, name=rota.name, shadows=shadows)


def check_cost(rota: Rota, now: float) -> None:
    """Raise InputError if the coming shifts of a rota take too much work to compute."""
    try:
        with budget.limited(_MAX_STEPS_OF_ROTA):
            for _shift in between(rota, now, now + LOOKAHEAD):
                pass
    except InputError:
        problem = "who is on call can change too often"
        advice = "Use fewer layers, fewer periods in their hours, or longer turns"
        raise InputError("layers", len(rota.layers), "a simpler rota", problem=problem, advice=advice) from None
