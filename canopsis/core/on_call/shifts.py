"""Computes the shifts of a rota from its turns, hours, overrides and absences.

Handovers keep their local time. If daylight saving repeats or skips that time, the earliest moment applies.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import timedelta
from itertools import groupby
from math import inf
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from canopsis.core.budget import spend
from canopsis.core.on_call.absences import RotaWithAbsences
from canopsis.core.on_call.rota import Override, Rota
from canopsis.core.on_call.turns import turn_at
from canopsis.core.schedules.holidays import list_covered_periods
from canopsis.core.schedules.schedule import Period
from canopsis.core.schedules.zones import local, zone_of

Reason = Literal["turn", "override", "off-hours", "gap"]

_STEPS_PER_PIECE = 20
_REASON_DESCRIPTION = "Nobody is on call in a `gap`, and in `off-hours`, which lie outside the hours of the rota."


class Shift(msgspec.Struct, frozen=True):
    """A period in which the same contacts are on call. Times are seconds since the epoch."""

    start: float
    stop: float
    contacts: Annotated[list[str], Meta(description="The first on call, the second, and so on.")]
    reason: Annotated[Reason, Meta(description=_REASON_DESCRIPTION)]


def on_call(rota: Rota, now: float) -> list[str]:
    """Return the ids of the contacts on call at ``now``, in escalation order. The list is empty if nobody is."""
    return next(_pieces(rota, now, now + 1)).contacts


def between(rota: Rota, since: float, until: float) -> Iterator[Shift]:
    """Yield the shifts and gaps of a rota in a time range, in order. The first and last are clipped to the range."""
    for (contacts, reason), group in groupby(_pieces(rota, since, until), lambda piece: (piece.contacts, piece.reason)):
        pieces = list(group)
        yield Shift(pieces[0].start, pieces[-1].stop, contacts, reason)


def _pieces(rota: Rota, now: float, until: float) -> Iterator[Shift]:
    """Yield a rota's shifts, split at every point where the contacts on call could change."""
    for stop, overrides in _override_intervals(rota.overrides, now, until):
        while now < stop:
            spend(_STEPS_PER_PIECE + 2 * len(rota.hours) + len(overrides))
            turn = _regular_shift(rota, now)
            turn = msgspec.structs.replace(turn, stop=min(turn.stop, stop))
            if isinstance(rota, RotaWithAbsences):
                piece = _apply_absences(rota, turn, overrides)
            else:
                piece = _override_shift(turn, overrides)
            yield piece
            now = piece.stop


def _override_shift(shift: Shift, overrides: Sequence[Override]) -> Shift:
    contacts = _apply_overrides(shift.contacts, overrides)
    return shift if contacts == shift.contacts else Shift(shift.start, shift.stop, contacts, "override")


def _apply_absences(rota: RotaWithAbsences, turn: Shift, overrides: Sequence[Override]) -> Shift:
    """Return a turn with its overrides and without those who are away, until the next absence begins or ends."""
    spend(2 * len(rota.absences))
    edges = (moment.timestamp() for absence in rota.absences for moment in (absence.start, absence.stop))
    stop = min((edge for edge in edges if turn.start < edge < turn.stop), default=turn.stop)
    newest = {override.place: override for override in overrides}.values()
    overruling = [override for override in newest if rota.overrules_absence(override, turn.start)]
    later = [override for override in newest if override not in overruling and rota.absences_before(override)]
    shift = _override_shift(turn, [override for override in newest if override not in (*overruling, *later)])
    without_later = shift.contacts
    for override in sorted(later, key=lambda override: override.place):
        # Its place refers to the order that its author saw, in which the others had already moved up.
        as_seen = msgspec.structs.replace(rota, absences=rota.absences_before(override))
        order = _apply_overrides(as_seen.without_absent(shift.contacts, shift.start), [override])
        if order != shift.contacts:
            shift = Shift(shift.start, shift.stop, order, "override")
    # The loop has removed absent contacts from the order, so their last resort must come from the order before it.
    contacts = rota.without_absent(shift.contacts, shift.start) or rota.without_absent(without_later, shift.start)
    reason = shift.reason
    if contacts[:1] != shift.contacts[:1]:
        reason = "override" if contacts else "gap"
    return _override_shift(Shift(shift.start, stop, contacts, reason), overruling)


def _override_intervals(
    overrides: Sequence[Override], since: float, until: float
) -> Iterator[tuple[float, list[Override]]]:
    """Split a time range wherever an override starts or ends. Yield each interval's end and its active overrides."""
    edges = [
        (at.timestamp(), number) for number, override in enumerate(overrides) for at in (override.start, override.stop)
    ]
    spend(len(edges))
    active: set[int] = set()
    for at, number in sorted(edge for edge in edges if edge[0] < until):
        if at > since:
            spend(len(active))
            yield at, [overrides[position] for position in sorted(active)]
        active ^= {number}
    yield until, [overrides[position] for position in sorted(active)]


def _regular_shift(rota: Rota, now: float) -> Shift:
    """Return the regular shift from ``now`` until its next possible change, ignoring overrides."""
    periods = _next_covered_periods(rota, now)
    stop = max((period.stop for period in periods if period.start <= now), default=inf)
    if rota.hours and stop == inf:
        return Shift(now, min((period.start for period in periods), default=now + 86_400), [], "off-hours")
    start = rota.start.timestamp() if rota.start and rota.members else inf
    if now < start:
        return Shift(now, min(start, stop), [], "gap")
    number, handover = turn_at(rota, start, now)
    first = number % len(rota.members)
    members = dict.fromkeys(rota.members[first:] + rota.members[:first])
    return Shift(now, min(handover, stop), list(members), "turn")


def _next_covered_periods(rota: Rota, now: float) -> list[Period]:
    """Return the running or next periods of a rota's hours. If there is none, none begins within a day."""
    if not rota.hours or not rota.holidays:
        return [period for schedule in rota.schedules() if (period := schedule.next(now))]
    # The periods are computed and cached a month at a time.
    first = local(now, zone_of(rota.timezone)).date().replace(day=1)
    last = first + timedelta(days=33)
    periods = list_covered_periods(tuple(rota.hours), tuple(rota.holidays), rota.timezone, first, last, as_sundays=True)
    spend(len(rota.holidays) // 10 + len(periods))
    return [period for period in periods if period.stop > now][:1]


def _apply_overrides(order: list[str], overrides: Sequence[Override]) -> list[str]:
    """Apply overrides to the on-call order. A replaced contact moves to the end, and can still be escalated to."""
    for place, contact in sorted({override.place: override.contact for override in overrides}.items()):
        if contact not in order[:place]:
            later = [member for member in order[place:] if member != contact]
            order = [*order[: place - 1], contact, *later, *order[place - 1 : place]]
    return order
