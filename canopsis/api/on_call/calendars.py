"""Exports and imports on-call shifts as iCalendar files."""

from typing import Annotated

import msgspec
from flask import Response
from msgspec import Meta

from canopsis.api.http.call import Call
from canopsis.api.http.responses import calendar, many, partial_success
from canopsis.api.on_call.rotas import (
    change_overrides,
    demand_contact,
    find,
    list_people,
    rota_of,
)
from canopsis.api.on_call.shift_record import read_record, read_records
from canopsis.api.on_call.team_scope import demand_own_person
from canopsis.api.rules.crud import stored_rule
from canopsis.core.on_call import calendar_export, calendar_import, contact, overrides
from canopsis.core.on_call.names import ContactMatcher
from canopsis.core.on_call.rota import OnCallPosition
from canopsis.core.parameters import text
from canopsis.core.references.fields import CONTACT, ROTA, ContactId, refers_to
from canopsis.core.schedules.schedule import Period
from canopsis.core.schedules.zones import zone_of
from canopsis.errors import InputError, RequestError


class ShiftExportQuery(msgspec.Struct, frozen=True):
    """Selects the shifts to export. Give either ``rota`` or ``contact``."""

    rota: Annotated[str | None, text("The primary on-call shifts and gaps of this rota.", 64), refers_to(ROTA)] = None
    contact: Annotated[
        str | None, text("The times in which this contact is first or second on call.", 64), refers_to(CONTACT)
    ] = None


class ShiftImport(msgspec.Struct, forbid_unknown_fields=True):
    """An iCalendar file whose events are imported as overrides of an on-call rota."""

    rota: Annotated[str, Meta(description="The id of the rota.", max_length=64), refers_to(ROTA)]
    content: Annotated[str, Meta(description="The text of the iCalendar file.")]
    place: OnCallPosition = 1
    names: Annotated[
        dict[str, ContactId], Meta(description="Maps calendar names to contacts, as in Al: alice.", max_length=1000)
    ] = {}
    days: Annotated[int, Meta(description="How many days of shifts to import, from now.", ge=1, le=731)] = 366
    timezone: Annotated[str, Meta(description="For times in the file that name no zone; empty: the rota's.")] = ""
    dry_run: Annotated[bool, Meta(description="Only show what would happen.")] = False


def export(call: Call) -> Response:
    """Return the shifts of a rota or a contact as iCalendar. Raises InputError, RequestError (404), StoreError."""
    query: ShiftExportQuery = call.query
    span = calendar_export.span_at(call.now)
    if query.rota and not query.contact:
        rota_id = rota_of(find(call, query.rota)).id
        return calendar(calendar_export.of_rota(read_record(call, span, rota_id), call.now), rota_id)
    if query.rota or not query.contact:
        problem = "exactly one calendar must be chosen"
        raise InputError("rota", query.rota, "either rota=ID or contact=ID", problem=problem)
    demand_own_person(call, query.contact, "contact")
    if stored_rule(call, contact.KIND.name, query.contact) is None:
        detail = f"there is no contact {query.contact}; check the id"
        raise RequestError(404, detail, {"field": "contact", "value": query.contact})
    own = [record for record in read_records(call, span).values() if record.includes(query.contact)]
    return calendar(calendar_export.of_contact(query.contact, own, call.now), query.contact)


def import_shifts(call: Call) -> Response:
    """Import calendar events as rota overrides, skipping invalid events. Raises InputError, RequestError."""
    sent: ShiftImport = call.body
    rota, now = rota_of(find(call, sent.rota)), call.now
    period, zone = Period(now, now + sent.days * 86_400), zone_of(sent.timezone or rota.timezone)
    taken_places = {overrides.import_place(override) for override in rota.overrides if override.imported}
    wanted = calendar_import.ImportOptions(period, zone.key, _names(call, sent), sent.place, call.user, taken_places)
    new, results = calendar_import.read(sent.content, wanted)
    for name in {override.contact for override in new}:
        demand_contact(call, rota.id, name, "content")
    if sent.dry_run:
        overrides.prune_overrides(overrides.replace_imported(rota.overrides, new, now), now)
    else:
        change_overrides(call, rota.id, lambda before: overrides.replace_imported(before, new, now))
    refused = sum(result.outcome == "refused" for result in results)
    return partial_success(results, refused) if refused else many(results)


def _names(call: Call, sent: ShiftImport) -> ContactMatcher:
    for name, contact_id in sent.names.items():
        demand_own_person(call, contact_id, f"names.{name}")
    return ContactMatcher(list_people(call), sent.names)
