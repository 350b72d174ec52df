"""Computes the shifts of a rota from its layers, overrides and absences.

Handovers keep their local time. If daylight saving repeats or skips that time, the earliest moment applies.
"""

from collections.abc import Collection, Iterator, Sequence
from datetime import timedelta
from itertools import chain, groupby
from math import inf
from typing import Annotated, Literal

import msgspec
from msgspec import Meta, structs

from canopsis.core.budget import spend
from canopsis.core.on_call.absences import RotaWithAbsences
from canopsis.core.on_call.layer import RotaLayer
from canopsis.core.on_call.rota import Override, Rota
from canopsis.core.on_call.turns import rotate, turn_at
from canopsis.core.schedules.holidays import list_covered_periods
from canopsis.core.schedules.schedule import Period
from canopsis.core.schedules.zones import local, zone_of

Reason = Literal["turn", "override", "off-hours", "gap"]

_STEPS_PER_PIECE = 10
_STEPS_PER_TURN = 10
_REASON_DESCRIPTION = "Nobody is on call in a `gap`, and in `off-hours`, which lie outside the hours of the rota."


class Shift(msgspec.Struct, frozen=True):
    """A period in which the same contacts are on call. Times are seconds since the epoch."""

    start: float
    stop: float
    contacts: Annotated[list[str], Meta(description="The first on call, the second, and so on.")]
    reason: Annotated[Reason, Meta(description=_REASON_DESCRIPTION)]
    shadows: Annotated[
        tuple[str, ...], Meta(description="Who is paged together with the first on call, but does not count.")
    ] = ()


def on_call(rota: Rota, now: float) -> list[str]:
    """Return the ids of the contacts on call at ``now``, in escalation order. The list is empty if nobody is."""
    return next(_pieces(rota, now, now + 1)).contacts


def between(rota: Rota, since: float, until: float) -> Iterator[Shift]:
    """Yield the shifts and gaps of a rota in a time range, in order. The first and last are clipped to the range."""
    return _merge(_pieces(rota, since, until))


def list_turns(layer: RotaLayer, holidays: Sequence[str], since: float, until: float) -> Iterator[Shift]:
    """Yield the turns of one layer as they are planned: without other layers, overrides and absences."""

    def pieces() -> Iterator[Shift]:
        now = since
        while now < until:
            turn = _turn_of(layer, holidays, now)
            yield Shift(now, min(turn.stop, until), turn.contacts[:1], turn.reason)
            now = turn.stop

    return _merge(pieces())


def _merge(pieces: Iterator[Shift]) -> Iterator[Shift]:
    for _, group in groupby(pieces, lambda piece: (piece.contacts, piece.reason, piece.shadows)):
        equal_pieces = list(group)
        yield structs.replace(equal_pieces[0], stop=equal_pieces[-1].stop)


def _pieces(rota: Rota, now: float, until: float) -> Iterator[Shift]:
    """Yield a rota's shifts, split at every point where the contacts on call could change."""
    layers = rota.list_layers()[::-1]
    running = [Shift(now, now, [], "gap")] * len(layers)
    for stop, overrides in _override_intervals(rota.overrides, now, until):
        while now < stop:
            spend(_STEPS_PER_PIECE + len(layers) + len(overrides))
            turns: list[Shift] = []
            shadow_turns: list[Shift] = []
            for index, layer in enumerate(layers):
                if running[index].stop <= now:
                    running[index] = _turn_of(layer, rota.holidays, now)
                (shadow_turns if layer.shadow else turns).append(running[index])
            piece_stop = min(stop, *(turn.stop for turn in running))

            turn = structs.replace(_choose_turn(rota, turns, now), start=now, stop=piece_stop)
            if isinstance(rota, RotaWithAbsences):
                piece = _apply_absences(rota, turn, overrides)
            else:
                piece = _override_shift(turn, overrides)
            yield _add_shadows(rota, piece, shadow_turns) if shadow_turns else piece
            now = piece.stop


def _choose_turn(rota: Rota, turns: Sequence[Shift], now: float) -> Shift:
    """Return the turn of the highest layer that has somebody. ``turns`` begins with the highest layer."""
    staffed = [turn for turn in turns if turn.contacts]
    if not staffed:
        is_off_hours = bool(turns) and all(turn.reason == "off-hours" for turn in turns)
        return Shift(now, inf, [], "off-hours" if is_off_hours else "gap")
    if len(staffed) == 1 or not isinstance(rota, RotaWithAbsences):
        return staffed[0]

    # Prefer somebody who is present, even in a lower layer, to somebody who is paged despite their absence.
    present = (turn for turn in staffed if rota.list_present(turn.contacts, now))
    with_last_resort = (turn for turn in staffed if rota.without_absent(turn.contacts, now))
    return next(chain(present, with_last_resort), staffed[0])


def _add_shadows(rota: Rota, shift: Shift, shadow_turns: Sequence[Shift]) -> Shift:
    if not shift.contacts:
        return shift
    shadows: set[str] = set()
    for turn in shadow_turns:
        members = turn.contacts
        if isinstance(rota, RotaWithAbsences):
            members = [member for member in members if rota.is_available(member, shift.start)]
        shadows.update(members[:1])
    return structs.replace(shift, shadows=tuple(sorted(shadows - {shift.contacts[0]})))


def _override_shift(shift: Shift, overrides: Sequence[Override], skipped: Collection[str] = ()) -> Shift:
    contacts = _apply_overrides(shift.contacts, overrides, skipped)
    return shift if contacts == shift.contacts else Shift(shift.start, shift.stop, contacts, "override")


def _apply_absences(rota: RotaWithAbsences, turn: Shift, overrides: Sequence[Override]) -> Shift:
    """Return a turn with its overrides and without those who are away or disabled, until an absence begins or ends."""
    spend(2 * len(rota.absences))
    edges = (moment.timestamp() for absence in rota.absences for moment in (absence.start, absence.stop))
    stop = min((edge for edge in edges if turn.start < edge < turn.stop), default=turn.stop)
    newest = {override.place: override for override in overrides}.values()
    overruling = [override for override in newest if rota.overrules_absence(override, turn.start)]
    later = [override for override in newest if override not in overruling and rota.absences_before(override)]
    # Somebody who is both away and disabled keeps their place, because a stand-in may take it.
    skipped = rota.inactive - {absence.contact for absence in rota.absences if absence.includes(turn.start)}
    shift = _override_shift(turn, [override for override in newest if override not in (*overruling, *later)], skipped)
    without_later = shift.contacts
    for override in sorted(later, key=lambda override: override.place):
        # Its place refers to the order that its author saw, in which the others had already moved up.
        as_seen = structs.replace(rota, absences=rota.absences_before(override))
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


def _turn_of(layer: RotaLayer, holidays: Sequence[str], now: float) -> Shift:
    """Return whom a layer puts on call from ``now`` until its next possible change."""
    spend(_STEPS_PER_TURN + 2 * len(layer.hours))
    periods = _next_covered_periods(layer, holidays, now)
    stop = max((period.stop for period in periods if period.start <= now), default=inf)
    if layer.hours and stop == inf:
        return Shift(now, min((period.start for period in periods), default=now + 86_400), [], "off-hours")
    start = layer.start.timestamp() if layer.start and layer.members else inf
    if now < start:
        return Shift(now, min(start, stop), [], "gap")
    end = layer.stop.timestamp() if layer.stop else inf
    if now >= end:
        return Shift(now, stop, [], "gap")
    turn = turn_at(layer, start, now)
    members = dict.fromkeys(rotate(layer.members, turn.number + layer.offset))
    return Shift(now, min(turn.stop, stop, end), list(members), "turn")


def _next_covered_periods(layer: RotaLayer, holidays: Sequence[str], now: float) -> list[Period]:
    """Return the running or next periods of a layer's hours. If there is none, none begins within a day."""
    if not layer.hours or not holidays:
        return [period for schedule in layer.schedules() if (period := schedule.next(now))]
    # The periods are computed and cached a month at a time.
    first = local(now, zone_of(layer.timezone)).date().replace(day=1)
    last = first + timedelta(days=33)
    periods = list_covered_periods(tuple(layer.hours), tuple(holidays), layer.timezone, first, last, as_sundays=True)
    spend(len(holidays) // 10 + len(periods))
    return [period for period in periods if period.stop > now][:1]


def _apply_overrides(order: list[str], overrides: Sequence[Override], skipped: Collection[str] = ()) -> list[str]:
    """Apply overrides to the on-call order. A replaced contact moves to the end, and can still be escalated to.

    The later places do not count the ``skipped`` contacts, because the author of an override does not see them.
    """
    for place, contact in sorted({override.place: override.contact for override in overrides}.items()):
        if place > 1:
            order = [member for member in order if member not in skipped]
        if contact not in order[:place]:
            later = [member for member in order[place:] if member != contact]
            order = [*order[: place - 1], contact, *later, *order[place - 1 : place]]
    return order
