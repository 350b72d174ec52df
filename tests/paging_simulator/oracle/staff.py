"""Who is behind an address at which time."""

from collections.abc import Iterable
from functools import lru_cache
from itertools import pairwise

from tests.paging_simulator.oracle.periods import ALWAYS, NEVER, Periods, between, union
from tests.paging_simulator.scenario import DAY, Absence, Day, DisableUser, Override, Rota

Roster = dict[str, Periods]
"""Destinations, each with the periods in which it is meant."""


def merge_rosters(rosters: Iterable[Roster]) -> Roster:
    merged: Roster = {}
    for roster in rosters:
        for destination, periods in roster.items():
            merged[destination] = merged.get(destination, NEVER) | periods
    return merged


def on_call(rota: Rota, overrides: tuple[Override, ...], moment: float) -> list[str]:
    """Return the first on call, the second, and so on."""
    line = []
    if rota.hours is None or rota.hours[0] <= moment < rota.hours[1]:
        turn = int(moment // rota.turn)
        line = [rota.members[(turn + place) % len(rota.members)] for place in range(len(rota.members))]
    stand_ins = [override.contact for override in overrides if override.at <= moment < override.until]
    if not stand_ins:
        return line
    # The person who is replaced goes to the end of the line.
    return list(dict.fromkeys([stand_ins[-1], *line[1:], *line[:1]]))


def without_absent(line: list[str], leaves: tuple[Absence | DisableUser, ...], moment: float) -> list[str]:
    """Put stand-ins in the place of those who are away. A disabled user's turns go to the next member."""
    begun = [leave for leave in leaves if leave.at <= moment]
    away = {leave.contact: leave.replacement for leave in begun if isinstance(leave, Absence) and moment < leave.until}
    disabled = {leave.contact for leave in begun if isinstance(leave, DisableUser)}
    present: list[str] = []
    for scheduled in line:
        person = scheduled
        for _ in away:
            person = away.get(person, person)
        if person and person not in (*away, *disabled, *present):
            present.append(person)
    return present


@lru_cache(maxsize=1000)
def shifts(
    rota: Rota, overrides: tuple[Override, ...], place: int, *, leaves: tuple[Absence | DisableUser, ...]
) -> dict[str, Periods]:
    """Return when each person has a place in the line, counted from 1."""
    edges = {*range(0, DAY + 1, rota.turn), *(rota.hours or ())}
    edges.update(edge for override in overrides for edge in (override.at, override.until))
    edges.update(edge for leave in leaves for edge in (leave.at, min(DAY, getattr(leave, "until", DAY))))
    spans: dict[str, list] = {}
    for start, end in pairwise(sorted(edges)):
        for person in without_absent(on_call(rota, overrides, start), leaves, start)[place - 1 : place]:
            spans.setdefault(person, []).append((start, end))
    return {person: Periods(own) for person, own in spans.items()}


class Staff:
    def __init__(self, day: Day) -> None:
        self._site = day.site
        self._overrides = day.operations_of(Override)
        self._disabled_at = {operation.contact: operation.at for operation in reversed(day.operations_of(DisableUser))}
        self._leaves = (*day.operations_of(Absence), *day.operations_of(DisableUser))
        self._rosters: dict[tuple, Roster] = {}
        # "Unless the site names one, it is one person at a time", rota by rota. A simulated site has no administrators.
        default = [(f"fallback:{rota_id}",) for rota_id in sorted(rota.id for rota in day.site.rotas)]
        self.fallback_tiers = [day.site.fallback, *default]
        self.fallback = tuple(address for tier in self.fallback_tiers for address in tier)

    def people_in(self, addresses: tuple[str, ...]) -> tuple[str, ...]:
        """Return the pagers, contacts, rotas, teams and mail addresses."""
        return tuple(
            address for address in addresses if ":" in address or "@" in address or address in self._site.pagers
        )

    def roster(self, addresses: tuple[str, ...], team: str = "") -> Roster:
        """Resolve addresses, for an alarm that belongs to `team`."""
        key = (addresses, team if "alarm:team" in addresses else "")
        if key not in self._rosters:
            self._rosters[key] = merge_rosters(self._resolve(address, team) for address in addresses)
        return self._rosters[key]

    def _resolve(self, address: str, team: str) -> Roster:
        kind, _, name = address.partition(":")
        if kind == "fallback":
            names_somebody = union(self.roster(self._site.fallback).values())
            on_call_now = self.roster((f"rota:{name}",))
            return {destination: periods - names_somebody for destination, periods in on_call_now.items()}
        if kind == "alarm":
            return self.roster(self._site.contacts.get(team, ()))
        if kind == "contact":
            return self._of_person(name, ALWAYS)
        if kind == "rota":
            rota_id, _, place = name.partition("/")
            rota = next(rota for rota in self._site.rotas if rota.id == rota_id)
            overrides = tuple(override for override in self._overrides if override.rota == rota_id)
            on_call_periods = shifts(rota, overrides, int(place or 1), leaves=self._leaves)
            return merge_rosters(self._of_person(person, periods) for person, periods in on_call_periods.items())
        return {address: ALWAYS}

    def _of_person(self, person: str, periods: Periods) -> Roster:
        destinations = [f"contact:{person}"] if person in self._site.ladders else self._site.contacts[person]
        return dict.fromkeys(destinations, periods & between(0, self._disabled_at.get(person, DAY)))
