"""Who is on call at a time, and from when to when.

A handover keeps its local time. It happens when clocks first show that time, or jump over it.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import inf

from canopsis.core.rules.notifying.rota import Override, Rota
from canopsis.core.schedules.zones import earliest, local, zone_of


def on_call(rota: Rota, now: float) -> list[str]:
    """Return the ids of the contacts on call: the first, the second and so on; none in a gap."""
    current = [each for each in rota.overrides if each.start.timestamp() <= now < each.stop.timestamp()]
    return _overridden(_in_turn(rota, now)[0], current)


def _in_turn(rota: Rota, now: float) -> tuple[list[str], float]:
    """Return who is on call but for overrides, and when that may change."""
    if rota.start is None or not rota.members:
        return [], inf
    if now < rota.start.timestamp():
        return [], rota.start.timestamp()
    periods = [period for each in rota.schedules() if (period := each.next(now))]
    covered = [period.stop for period in periods if period.start <= now]
    if periods and not covered:
        return [], min(period.start for period in periods)
    number, handover = _turn(rota, rota.start.timestamp(), now)
    first = number % len(rota.members)
    members = dict.fromkeys(rota.members[first:] + rota.members[:first])
    return list(members), min(handover, max(covered, default=inf))


def _turn(rota: Rota, start: float, now: float) -> tuple[int, float]:
    """Return the number of the turn, from 0, and its end."""
    zone, length = zone_of(rota.timezone), rota.turn()
    first = local(start, zone)
    number = max(0, (local(now, zone) - first) // length)
    # When clocks go back, they show a time before a handover that has happened.
    while (handover := earliest(first + (number + 1) * length, zone)) <= now:
        number += 1
    return number, handover


def _overridden(line: list[str], overrides: Sequence[Override]) -> list[str]:
    """Return ``line`` with those who stand in. Whoever is replaced goes last, so that an escalation finds somebody."""
    for place, contact in sorted({each.place: each.contact for each in overrides}.items()):
        if contact not in line[:place]:
            behind = [each for each in line[place:] if each != contact]
            line = [*line[: place - 1], contact, *behind, *line[place - 1 : place]]
    return line
