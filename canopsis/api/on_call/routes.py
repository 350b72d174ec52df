"""Routes for day-to-day use of on-call rotas: who is on call, shifts, overrides and calendar files."""

from dataclasses import replace
from datetime import UTC, datetime
from typing import Annotated, Any

import msgspec
from flask import Response
from msgspec import Meta

from canopsis.api.http.body import body_of
from canopsis.api.http.call import Call
from canopsis.api.http.crud import DeletedItem
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.paging import After, take_page
from canopsis.api.http.responses import CALENDAR, many, one, page_of
from canopsis.api.on_call import absences, calendars, holidays, layers, shift_list
from canopsis.api.on_call.rotas import (
    ROTAS,
    change_overrides,
    demand_contact,
    list_people,
    names_of,
    own_contact_id,
    rota_with_absences,
)
from canopsis.api.on_call.team_scope import demand_own_rota, find_own_rota_ids, find_team_rota_ids
from canopsis.api.rules.crud import MAX_RULE_BYTES
from canopsis.core.notifications import readiness
from canopsis.core.on_call import overrides, shifts
from canopsis.core.on_call.calendar_import import EventImportResult
from canopsis.core.on_call.covers import AbsenceCover
from canopsis.core.on_call.duty import LOOKAHEAD, Duty, Person
from canopsis.core.on_call.inactive import InactiveContact
from canopsis.core.on_call.rota import OnCallPosition, Override, Rota
from canopsis.core.parameters import integer, moment, text
from canopsis.core.references.fields import TEAM, ContactId, refers_to
from canopsis.core.rules.rule import Time
from canopsis.errors import InputError, RequestError
from canopsis.formats.holidays import ImportedHoliday
from canopsis.store import inactive_contacts, on_call_readiness, team_rotas
from canopsis.store.mongo.query import Page
from canopsis.store.rules import RuleQuery

resource = Resource("on_call", service="on_call")

_PATH = f"{ROTAS.path}/<{ROTAS.thing.segment}>"
_NOT_FOUND = {404: ROTAS.thing.none}
_CONFLICT = {409: "Other requests changed the rota at the same time: retry."}
_OF_ROTA: dict[str, Any] = {"segments": ROTAS.thing.segments, "answers": _NOT_FOUND, "bounded": True}


class DutyQuery(RuleQuery, frozen=True):
    """Selects the rotas and the time for which to show who is on call."""

    at: Annotated[float | None, moment("Who is on call at this time; default: now.")] = None
    team: Annotated[str | None, text("Only the rotas of this team.", 255), refers_to(TEAM)] = None


class PeopleQuery(msgspec.Struct, frozen=True):
    """Limits the list of people."""

    limit: Annotated[int, integer("Maximum number of people.", 1, 10_000)] = 1000
    after: After = 0


class NewOverride(msgspec.Struct, kw_only=True, forbid_unknown_fields=True):
    """An override to add: a contact who takes over on-call duty for a period."""

    contact: Annotated[
        ContactId, Meta(description="The contact who stands in; empty: the one with your user name.", max_length=64)
    ] = ""
    start: Annotated[Time | None, Meta(description="The override begins at this time; empty: now.")] = None
    stop: Annotated[Time, Meta(description="The override ends at this time.")]
    place: OnCallPosition = 1


class ShownOverride(Override, kw_only=True, frozen=True):
    """An on-call override, with the id that is needed to remove it."""

    id: str
    absence: Annotated[str, Meta(description="The id of the absence that gave this shift away, if any.")] = ""
    warnings: Annotated[
        tuple[str, ...], Meta(description="Set if a new one's contact is away or on call already.")
    ] = ()
    unavailable: absences.Unavailable = ""


@resource.get("/on-call", "Show who is on call in every rota.", query=DutyQuery, answer=Duty, bounded=True)
def list_on_call(call: Call) -> Response:
    at = shift_list.time_or_now(call, call.query.at, "at")
    only = find_team_rota_ids(call, call.query.team) if call.query.team else None
    page = call.ask(team_rotas.listing, call.query, only)
    duties = shift_list.list_duties(call, [item["id"] for item in page.data], at)
    is_filtered = call.query.search or call.query.type or call.query.enabled is not None
    if at < call.now and page.next is None and not is_filtered:
        deleted = shift_list.list_duties(call, shift_list.find_deleted_rota_ids(call, at, call.query.team), at)
        return page_of(replace(page, total=page.total + len(deleted)), [*duties, *deleted])
    return page_of(page, duties)


@resource.get(
    "/inactive-contacts",
    "List the contacts whose user is disabled or deleted, and that rotas, teams or rules still name.",
    answer=InactiveContact,
    paged=True,
)
def list_inactive_contacts(call: Call) -> Response:
    return many(call.ask(inactive_contacts.find_in_use, call.now))


@resource.get(
    "/on-call-people", "List the contacts that you may put on call.", query=PeopleQuery, answer=Person, bounded=True
)
def list_on_call_people(call: Call) -> Response:
    inactive = call.ask(inactive_contacts.find_ids)
    people = [Person(person.id, person.name or person.id, person.id in inactive) for person in list_people(call)]
    people.sort(key=lambda person: (person.name, person.id))
    page, listed = take_page(people, after=call.query.after, limit=call.query.limit)
    return page_of(Page(len(people), [], next=page.next), listed)


@resource.get(
    "/on-call-readiness",
    f"List the gaps of the next {readiness.DAYS} days, and the people on call who have no working channel.",
    answer=readiness.ReadinessFinding,
    paged=True,
    bounded=True,
)
def check_readiness(call: Call) -> Response:
    return many(call.ask(on_call_readiness.check_rotas, call.now, find_own_rota_ids(call)))


resource.post(
    "/absences",
    "Store that somebody is away, so that rotas skip them.",
    role="operator",
    bounded=True,
    affects_paging=True,
    body=body_of(absences.NewAbsence),
    answer=AbsenceCover,
    answers={200: "The shifts, and who takes each."},
)(absences.add_absence)

resource.get(
    "/absences", "List the absences that have not ended.", answer=absences.ShownAbsence, paged=True, bounded=True
)(absences.list_absences)

resource.delete(
    "/absences/<absence_id>",
    "Remove an absence; one that is running ends now.",
    role="operator",
    segments={"absence_id": "Id of the absence."},
    bounded=True,
    answer=DeletedItem,
    answers={404: "There is no such absence, or it has ended."},
)(absences.remove_absence)


resource.get(
    f"{_PATH}/shifts",
    "List the shifts and gaps of a rota.",
    query=shift_list.ShiftQuery,
    answer=shift_list.NamedShift,
    **_OF_ROTA,
)(shift_list.list_shifts)


resource.get(
    f"{_PATH}/layers",
    "List the layers of a rota with their turns, the lowest first.",
    query=layers.LayerQuery,
    answer=layers.ShownLayer,
    paged=True,
    **_OF_ROTA,
)(layers.list_layers)


@resource.get(
    f"{_PATH}/overrides",
    "List the overrides of a rota that have not ended.",
    answer=ShownOverride,
    paged=True,
    **_OF_ROTA,
)
def list_overrides(call: Call) -> Response:
    rota = rota_with_absences(call, ROTAS.thing.find(call))
    of_rota = [("", override) for override in overrides.not_ended(rota.overrides, call.now)]
    shown = []
    for absence, override in (*of_rota, *absences.list_overrides(call, rota.id)):
        unavailable = absences.check_holder(rota, override, call.now)
        shown.append(msgspec.structs.replace(_show_override(override, absence=absence), unavailable=unavailable))
    return many(sorted(shown, key=lambda override: override.start))


@resource.post(
    f"{_PATH}/overrides",
    "Let a contact stand in for a time.",
    role="operator",
    segments=ROTAS.thing.segments,
    bounded=True,
    body=body_of(NewOverride),
    answer=ShownOverride,
    answers={201: "Added."} | _NOT_FOUND | _CONFLICT,
)
def add_override(call: Call) -> Response:
    """Add an on-call override. Where overrides overlap, the newest takes precedence."""
    demand_own_rota(call, call.path[ROTAS.thing.segment])
    sent: NewOverride = call.body
    stored = ROTAS.thing.find(call)
    rota_id = stored["id"]
    start, stop = (
        moment.replace(microsecond=0) for moment in (sent.start or datetime.fromtimestamp(call.now, UTC), sent.stop)
    )
    contact = sent.contact or own_contact_id(call)
    new = Override(contact=contact, start=start, stop=stop, place=sent.place, by=call.user)
    demand_contact(call, rota_id, new.contact, "contact")
    new.check()
    if stop.timestamp() <= call.now:
        raise InputError("stop", stop.isoformat(), "a time in the future", problem="{value} is in the past")
    rota = rota_with_absences(call, stored)
    warnings = absences.overrule(call, rota_id, new) + _check_earlier_place(call, rota, new)
    absences.record_later_override(call, rota, new)
    change_overrides(call, rota_id, lambda before: overrides.append_override(before, new))
    return one(_show_override(new, warnings=warnings), status=201)


def _check_earlier_place(call: Call, rota: Rota, new: Override) -> tuple[str, ...]:
    """Return a warning if an override does nothing for a time, because it never moves its contact to a later place."""
    since = max(new.start.timestamp(), call.now)
    coming = shifts.between(rota, since, min(new.stop.timestamp(), since + LOOKAHEAD)) if new.place > 1 else ()
    if not any(new.contact in shift.contacts[: new.place - 1] for shift in coming):
        return ()
    name = names_of(call, [new.contact]).get(new.contact, new.contact)
    return (f"{name} is already on call in an earlier place for some of this time. The override changes nothing then.",)


@resource.delete(
    f"{_PATH}/overrides/<override_id>",
    "Remove an override; one that is running ends now.",
    role="operator",
    segments={**ROTAS.thing.segments, "override_id": f"Id of the override; `{overrides.IMPORTED}` for all imported."},
    bounded=True,
    affects_paging=True,
    answer=DeletedItem,
    answers={404: "There is no such rota or override."} | _CONFLICT,
)
def remove_override(call: Call) -> Response:
    rota_id, name = call.path[ROTAS.thing.segment], call.path["override_id"]
    is_of_absence = absences.remove_override(call, ROTAS.thing.find(call)["id"], name)

    def without(before: list[Override]) -> list[Override]:
        if to_remove := overrides.find_overrides(before, name, call.now):
            return overrides.remove_overrides(before, to_remove, call.now)
        if is_of_absence:
            return before
        detail = f"the rota {rota_id} has no override {name}, or it has ended; list its overrides again"
        raise RequestError(404, detail, {"field": "override_id", "value": name})

    change_overrides(call, rota_id, without)
    return one(DeletedItem(name))


resource.get(
    "/on-call-calendar",
    "Export the shifts of a rota or of a contact as an iCalendar file.",
    query=calendars.ShiftExportQuery,
    answer=str,
    bounded=True,
    media=CALENDAR,
    answers={404: "There is no such rota or contact."},
)(calendars.export)

resource.post(
    "/on-call-calendar",
    "Replace the imported overrides of a rota with the shifts of an iCalendar file.",
    role="operator",
    verb="update",
    bounded=True,
    affects_paging=True,
    body=body_of(calendars.ShiftImport, limit=MAX_RULE_BYTES),
    answer=EventImportResult,
    answers={200: "No event is refused.", 207: "Some events are refused, as `data` says; the others are stored."}
    | _NOT_FOUND
    | _CONFLICT,
)(calendars.import_shifts)

resource.post(
    "/holiday-imports",
    "Convert a file to entries for the `holidays` of a rota or an SLA. Nothing is saved.",
    own=True,
    verb="read",
    bounded=True,
    audited=False,
    body=body_of(holidays.HolidayFile, limit=MAX_RULE_BYTES),
    answer=ImportedHoliday,
    answers={200: "The holidays of this year and later."},
)(holidays.convert_holidays)


def _show_override(override: Override, *, absence: str = "", warnings: tuple[str, ...] = ()) -> ShownOverride:
    return ShownOverride(
        id=overrides.id_of(override), absence=absence, warnings=warnings, **msgspec.structs.asdict(override)
    )
