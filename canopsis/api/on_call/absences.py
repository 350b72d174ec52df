"""Adds, lists and removes absences."""

from collections.abc import Callable
from datetime import UTC, datetime
from functools import partial
from typing import Annotated, Literal

import msgspec
from flask import Response
from msgspec import Meta, structs

from canopsis.api.http.call import Call
from canopsis.api.http.crud import DeletedItem
from canopsis.api.http.responses import many, one
from canopsis.api.on_call.rotas import (
    demand_contact,
    list_own_rotas,
    names_of,
    own_contact_id,
)
from canopsis.api.on_call.team_scope import (
    demand_own_person,
    find_own_people,
    find_own_rota_ids,
    is_own_rota,
    read_attendance,
)
from canopsis.base.hashing import blake2b
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.notifications.messages.wording import format_time
from canopsis.core.on_call import contact
from canopsis.core.on_call.absences import Absence, CoveredShift, RotaWithAbsences, override_key
from canopsis.core.on_call.covers import AbsenceCover, list_covers
from canopsis.core.on_call.overrides import RETENTION, id_of
from canopsis.core.on_call.rota import Override, Rota
from canopsis.core.references.fields import ContactId
from canopsis.core.rules.rule import Time, document_of, parse
from canopsis.core.schedules.schedule import Period
from canopsis.core.schedules.zones import zone_of
from canopsis.errors import InputError, RequestError
from canopsis.store.absences import ABSENCES
from canopsis.store.rules import without_metadata

_MAX_ATTEMPTS = 5
_MAX_DAYS = 731
_MAX_PER_CONTACT = 200

Unavailable = Annotated[
    Literal["", "away", "inactive"],
    Meta(description="Set if the stand-in is away for some of the time, or their user is disabled or deleted."),
]


class NewAbsence(msgspec.Struct, kw_only=True, forbid_unknown_fields=True):
    """A period in which a contact cannot be on call."""

    contact: Annotated[ContactId, Meta(description="The contact who is away; empty: yours.", max_length=64)] = ""
    start: Annotated[Time | None, Meta(description="The absence begins at this time; empty: now.")] = None
    stop: Annotated[Time, Meta(description="The absence ends at this time.")]
    replacement: Annotated[
        ContactId, Meta(description="Who stands in; empty: the next in each rota.", max_length=64)
    ] = ""
    dry_run: Annotated[bool, Meta(description="Only show what would happen.")] = False


class ShownAbsence(msgspec.Struct, kw_only=True):
    """A stored absence. Times are seconds since the epoch."""

    id: str
    contact: str
    name: str
    start: float
    stop: float
    replacement: Annotated[str, Meta(description="Who stands in; empty: the next in each rota.")]
    replacement_name: str
    unavailable: Unavailable
    rotas: Annotated[list[str] | None, Meta(description="The rotas that it applies to; null: all.")]
    by: str


def add_absence(call: Call) -> Response:
    new, attendance = _build_absence(call, call.body), read_attendance(call)
    demand_own_person(call, new.contact, "contact")
    call.references.resolve_id(contact.KIND.name, new.contact, "contact")
    if new.replacement:
        _check_replacement(call, new)
    count = sum(absence.contact == new.contact for absence in _find_visible(call))
    if count >= _MAX_PER_CONTACT:
        raise InputError.over_limit("absences", count + 1, f"at most {_MAX_PER_CONTACT} for a contact: remove some")

    covers: list[AbsenceCover] = []
    for rota in list_own_rotas(call):
        if new.contact not in attendance.apply(rota).contacts():
            continue
        if new.replacement:
            demand_contact(call, rota.id, new.replacement, "replacement")
        of_rota = list_covers(rota, new, attendance)
        gap = next((cover for cover in of_rota if cover.place == 1 and not cover.contact), None)
        if gap and not new.replacement:
            problem = (
                f"the rota {rota.name or rota.id} has nobody else from {format_time(gap.start, zone_of(rota.timezone))}"
            )
            raise InputError("replacement", "", "a contact", problem=problem, advice="Choose who stands in")
        if gap:
            new = structs.replace(new, is_replacement_last_resort=True)
            of_rota = list_covers(rota, new, attendance)
        period = Period(new.start.timestamp(), new.stop.timestamp())
        warnings = tuple(
            f"{_describe(call, absence)} too, and then stands in only if nobody else is left."
            for absence in _find_overlapping(call, new.replacement, rota.id, period)
        )
        covers += [structs.replace(cover, warnings=warnings) for cover in of_rota]

    names = names_of(call, (cover.contact for cover in covers))
    for cover in covers:
        cover.name = names.get(cover.contact, cover.contact)
    if not call.body.dry_run:
        shifts = tuple(cover.as_shift(call.user) for cover in covers if cover.contact)
        absence = structs.replace(new, shifts=shifts)
        call.stop_if_preview(partial(ConfigDraft.of_item, ABSENCES.kind, absence.id, absence))
        if expired := [old.id for old in attendance.absences if old.stop.timestamp() < call.now - RETENTION]:
            call.ask(ABSENCES.delete_all, expired)
        call.ask(ABSENCES.put, absence, call.user, None)
        call.changes.update(before=None, after=document_of(new) | {"covers": msgspec.to_builtins(covers)})
    return many(covers)


def list_absences(call: Call) -> Response:
    visible = sorted(_find_visible(call), key=lambda absence: (absence.start, absence.contact))
    names = names_of(call, (person for absence in visible for person in (absence.contact, absence.replacement)))
    own_people, shown = find_own_people(call), []
    for absence in visible:
        replacement = absence.replacement if own_people is None or absence.replacement in own_people else ""
        shown.append(
            ShownAbsence(
                id=absence.id,
                contact=absence.contact,
                name=names.get(absence.contact, absence.contact),
                start=absence.start.timestamp(),
                stop=absence.stop.timestamp(),
                replacement=replacement,
                replacement_name=names.get(replacement, replacement),
                unavailable=_check_stand_in(call, absence) if replacement else "",
                rotas=absence.rotas and [rota_id for rota_id in absence.rotas if is_own_rota(call, rota_id)],
                by=absence.by,
            )
        )
    return many(shown)


def _check_stand_in(call: Call, absence: Absence) -> Unavailable:
    if absence.replacement not in read_attendance(call).active_contacts:
        return "inactive"
    for other in _find_visible(call):
        overlaps = other.start < absence.stop and absence.start < other.stop
        shares_rota = absence.rotas is None or any(map(other.applies_to, absence.rotas))
        if other.contact == absence.replacement and overlaps and shares_rota:
            return "away"
    return ""


def check_holder(rota: Rota, override: Override, now: float) -> Unavailable:
    """Return why the contact of an override is not on call for all the rest of it, or an empty string."""
    if not isinstance(rota, RotaWithAbsences):
        return ""
    if override.contact in rota.inactive:
        return "inactive"
    for absence in rota.absences:
        overlaps = absence.start < override.stop and max(override.start.timestamp(), now) < absence.stop.timestamp()
        is_overruled = override_key(rota.id, override) in absence.overruled_by
        if absence.contact == override.contact and overlaps and not is_overruled:
            return "away"
    return ""


def remove_absence(call: Call) -> Response:
    absence_id = call.path["absence_id"]
    absence = next((absence for absence in _find_visible(call) if absence.id == absence_id), None)
    if absence is None:
        detail = f"There is no absence {absence_id}, or it has ended. List the absences again."
        raise RequestError(404, detail, {"field": "absence_id", "value": absence_id})
    if not _may_remove(call, absence):
        raise RequestError(403, "This absence also applies to the rotas of other teams. Ask an admin to remove it.")

    now, ended = datetime.fromtimestamp(int(call.now), UTC), None
    if absence.start < now:
        # The part that has passed stays, as a record of who was on call.
        ended = call.ask(ABSENCES.put, structs.replace(absence, stop=now), call.user, None)
    else:
        call.ask(ABSENCES.delete, absence.id, None)
    call.changes.update(before=document_of(absence), after=ended)
    return one(DeletedItem(absence.id))


def overrule(call: Call, rota_id: str, override: Override) -> tuple[str, ...]:
    """Let a new override apply although its contact is away, and return a warning for each such absence."""
    key = override_key(rota_id, override)
    overlapping = _find_overlapping(
        call, override.contact, rota_id, Period(override.start.timestamp(), override.stop.timestamp())
    )
    for absence in overlapping:
        _update(call, absence.id, lambda old: structs.replace(old, overruled_by=tuple({*old.overruled_by, key})))
    return tuple(f"{_describe(call, absence)}, but is on call during this override." for absence in overlapping)


def record_later_override(call: Call, rota: Rota, override: Override) -> None:
    """Record that a new override's place does not count those who are known to be away."""
    if override.place == 1 or not isinstance(rota, RotaWithAbsences):
        return
    key = override_key(rota.id, override)
    for absence in rota.absences:
        if absence.contact != override.contact and absence.start < override.stop and override.start < absence.stop:
            _update(
                call, absence.id, lambda old: structs.replace(old, later_overrides=tuple({*old.later_overrides, key}))
            )


def list_overrides(call: Call, rota_id: str) -> list[tuple[str, Override]]:
    """Return the running and coming shifts that absences gave away in a rota, each with the id of its absence."""
    return [
        (absence.id, shift.override)
        for absence in _find_visible(call)
        for shift in absence.shifts
        if shift.rota == rota_id and _is_pending(shift, call.now)
    ]


def remove_override(call: Call, rota_id: str, override_id: str) -> bool:
    """Give a shift back to the absent contact, and end the absence with its last one. Return whether there was one."""
    now = datetime.fromtimestamp(int(call.now), UTC)

    def give_back(absence: Absence) -> Absence:
        shifts = tuple(
            structs.replace(shift, removed_at=now)
            if (shift.rota, id_of(shift.override)) == (rota_id, override_id)
            else shift
            for shift in absence.shifts
        )
        has_ended = _may_remove(call, absence) and not any(_is_pending(shift, call.now) for shift in shifts)
        return structs.replace(absence, shifts=shifts, stop=now if has_ended else absence.stop)

    absence_ids = [
        absence_id for absence_id, override in list_overrides(call, rota_id) if id_of(override) == override_id
    ]
    for absence_id in absence_ids:
        _update(call, absence_id, give_back)
    return bool(absence_ids)


def _is_pending(shift: CoveredShift, now: float) -> bool:
    return shift.removed_at is None and shift.override.stop.timestamp() > now


def _may_remove(call: Call, absence: Absence) -> bool:
    own_rotas = find_own_rota_ids(call)
    return own_rotas is None or (absence.rotas is not None and own_rotas.issuperset(absence.rotas))


def _update(call: Call, absence_id: str, change: Callable[[Absence], Absence]) -> None:
    for _ in range(_MAX_ATTEMPTS):
        before = call.ask(ABSENCES.get, absence_id)
        if before is None:
            return
        changed = change(parse(Absence, without_metadata(before)))
        call.stop_if_preview(partial(ConfigDraft.of_item, ABSENCES.kind, absence_id, changed))
        if after := call.ask(ABSENCES.put, changed, call.user, before["rev"]):
            call.changes.update(before=before, after=after)
            return
    raise RequestError(409, "Other requests changed the absence at the same time. Try again.")


def _check_replacement(call: Call, new: Absence) -> None:
    demand_own_person(call, new.replacement, "replacement")
    if new.replacement == new.contact:
        raise InputError("replacement", new.replacement, "somebody other than the person who is away")


def _find_overlapping(call: Call, contact_id: str, rota_id: str, period: Period) -> list[Absence]:
    own = (absence for absence in _find_visible(call) if absence.contact == contact_id and absence.applies_to(rota_id))
    return [
        absence
        for absence in own
        if absence.start.timestamp() < period.stop and period.start < absence.stop.timestamp()
    ]


def _describe(call: Call, absence: Absence) -> str:
    start, stop = (format_time(moment.timestamp(), None) for moment in (absence.start, absence.stop))
    return f"{names_of(call, [absence.contact]).get(absence.contact, absence.contact)} is away from {start} to {stop}"


def _find_visible(call: Call) -> list[Absence]:
    """Return the running and coming absences in the caller's scope."""
    coming = [absence for absence in read_attendance(call).absences if absence.stop.timestamp() > call.now]
    rota_ids, people = find_own_rota_ids(call), find_own_people(call)
    if rota_ids is None or people is None:
        return coming
    return [absence for absence in coming if absence.contact in people and any(map(absence.applies_to, rota_ids))]


def _build_absence(call: Call, sent: NewAbsence) -> Absence:
    start = int(max(sent.start.timestamp(), call.now) if sent.start else call.now)
    stop = int(sent.stop.timestamp())
    if not start < stop <= call.now + _MAX_DAYS * 86_400:
        raise InputError("stop", sent.stop.isoformat(), f"a time after start, within the next {_MAX_DAYS} days")
    absent, own_rotas = sent.contact or own_contact_id(call), find_own_rota_ids(call)
    rotas = None if own_rotas is None else sorted(own_rotas)
    return Absence(
        # Sending the same period again replaces the absence.
        id=blake2b(msgspec.json.encode([absent, start, stop, rotas]), digest_size=6).hexdigest(),
        contact=absent,
        start=datetime.fromtimestamp(start, UTC),
        stop=datetime.fromtimestamp(stop, UTC),
        replacement=sent.replacement,
        rotas=rotas,
        by=call.user,
        added=call.now,
    )
