"""Absences: periods in which no rota puts a contact on call."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from math import inf

from msgspec import structs

from canopsis.core.on_call.rota import Rota
from canopsis.core.rules.rule import ConfigKind, ConfigObject, Time


class Absence(ConfigObject, kw_only=True):
    """A period in which a contact is away.

    Attributes:
        replacement: The contact who stands in. If it is empty, the others in each rota move up.
        rotas: The rotas that it applies to, or None for all. A user with a scope cannot change other teams' rotas.
        by: The user who added it.
        added: When it was added. Where two absences of a contact name a replacement, the newer one decides.
    """

    contact: str
    start: Time
    stop: Time
    replacement: str = ""
    rotas: list[str] | None = None
    by: str = ""
    added: float = 0.0

    def applies_to(self, rota_id: str) -> bool:
        return self.rotas is None or rota_id in self.rotas

    def includes(self, moment: float) -> bool:
        return self.start.timestamp() <= moment < self.stop.timestamp()


KIND: ConfigKind[Absence] = ConfigKind("absence", Absence)
"""Stored like configuration, so that every process follows a change. Files and exports do not have this kind."""


class RotaWithAbsences(Rota, kw_only=True):
    """A rota with the absences of its people, the oldest first. It is never stored."""

    absences: Sequence[Absence]
    active_contacts: Collection[str]

    def contacts(self, since: float = -inf) -> dict[str, str]:
        stand_ins = (absence.replacement for absence in self.absences if absence.stop.timestamp() > since)
        return dict.fromkeys(filter(None, stand_ins), "replacement") | super().contacts(since)

    def without_absent(self, order: Sequence[str], now: float) -> list[str]:
        """Return an on-call order in which each absent contact is replaced by their stand-in, or else left out."""
        stand_ins: dict[str, str] = {}
        for absence in self.absences:
            if absence.includes(now):
                stand_ins[absence.contact] = absence.replacement or stand_ins.get(absence.contact, "")

        present: list[str] = []
        for place, scheduled in enumerate(order):
            contact, tried = scheduled, set()
            # A stand-in can be away too, and have a stand-in of their own.
            while contact in stand_ins and contact not in tried:
                tried.add(contact)
                contact = stand_ins[contact]
            keeps_own_place = contact == scheduled and place == len(present)
            is_eligible = keeps_own_place or contact in self.active_contacts
            if is_eligible and contact not in stand_ins and contact not in present:
                present.append(contact)
        return present


@dataclass(frozen=True)
class Attendance:
    """The absences of a site, and the ids of the contacts that can stand in because they are notified."""

    absences: Sequence[Absence] = ()
    active_contacts: Collection[str] = ()

    @classmethod
    def of(cls, absences: Iterable[Absence], active_contacts: Collection[str]) -> Attendance:
        return cls(sorted(absences, key=lambda absence: (absence.added, absence.id)), active_contacts)

    def apply(self, rota: Rota) -> Rota:
        """Return the rota from which to compute the shifts of a stored rota."""
        applicable = [absence for absence in self.absences if absence.applies_to(rota.id)]
        if not applicable:
            return rota
        people = set(rota.contacts())
        while stand_ins := {absence.replacement for absence in applicable if absence.contact in people} - people:
            people |= stand_ins
        own = [absence for absence in applicable if absence.contact in people]
        return RotaWithAbsences(**structs.asdict(rota), absences=own, active_contacts=self.active_contacts)
