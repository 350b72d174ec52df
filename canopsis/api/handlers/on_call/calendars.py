"""Exports and imports shifts as iCalendar files."""

from __future__ import annotations

from typing import Annotated

import msgspec
from flask import Response
from msgspec import Meta

from canopsis.api.handlers.notifying.references import demand_stored
from canopsis.api.handlers.on_call.rotas import change_overrides, demand_contact, find, names_of, rota_of
from canopsis.api.handlers.rules import stored_rule, stored_rules
from canopsis.api.http.call import Call
from canopsis.api.http.responses import calendar, many, partly
from canopsis.core.on_call import calendar_export, calendar_import, overrides
from canopsis.core.on_call.names import Names
from canopsis.core.parameters import text
from canopsis.core.rules.notifying import contact, rota
from canopsis.core.rules.notifying.rota import Place
from canopsis.core.rules.rule import parse
from canopsis.core.schedules.schedule import Period
from canopsis.core.schedules.zones import zone_of
from canopsis.errors import InputError, RequestError


class Whose(msgspec.Struct, frozen=True):
    """Whose shifts to export; give one of the two."""

    rota: Annotated[str | None, text("The first on call in this rota, and its gaps.", 64)] = None
    contact: Annotated[str | None, text("The times in which this contact is first or second on call.", 64)] = None


class ShiftImport(msgspec.Struct, forbid_unknown_fields=True):
    """A calendar whose events become overrides."""

    rota: Annotated[str, Meta(description="The id of the rota.", max_length=64)]
    content: Annotated[str, Meta(description="The text of the iCalendar file.")]
    place: Place = 1
    names: Annotated[
        dict[str, str], Meta(description="Says which contact a name means, as in Al: alice.", max_length=1000)
    ] = {}
    days: Annotated[int, Meta(description="Takes the shifts of this many days from now.", ge=1, le=731)] = 366
    timezone: Annotated[str, Meta(description="For times in the file that name no zone; empty: the rota's.")] = ""
    dry_run: Annotated[bool, Meta(description="Only show what would happen.")] = False


def export(call: Call) -> Response:
    """Return the calendar of a rota or of a contact. Raises InputError, RequestError (404), StoreError."""
    whose: Whose = call.query
    if whose.rota and not whose.contact:
        found = rota_of(find(call, whose.rota))
        return calendar(calendar_export.of_rota(found, names_of(call, found.contacts()), call.now), whose.rota)
    if whose.rota or not whose.contact:
        raise InputError("rota", whose.rota, "either rota=ID or contact=ID")
    if stored_rule(call, contact.KIND.name, whose.contact) is None:
        raise RequestError(404, f"there is no contact {whose.contact}", {"field": "contact", "value": whose.contact})
    rotas = map(rota_of, stored_rules(call, rota.KIND.name)[rota.KIND.name])
    own = [each for each in rotas if whose.contact in each.contacts()]
    return calendar(calendar_export.of_contact(whose.contact, own, call.now), whose.contact)


def take(call: Call) -> Response:
    """Store the shifts of a calendar; a refused event keeps out no other. Raises InputError, RequestError."""
    sent: ShiftImport = call.body
    found, now = rota_of(find(call, sent.rota)), call.now
    period, zone = Period(now, now + sent.days * 86_400), zone_of(sent.timezone or found.timezone)
    wanted = calendar_import.Wanted(period, zone.key, _names(call, sent), sent.place, call.user)
    new, told = calendar_import.read(sent.content, wanted)
    for name in {each.contact for each in new}:
        demand_contact(call, found.id, name, "content")
    if sent.dry_run:
        overrides.tidied(overrides.imported(found.overrides, new, now), now)
    else:
        change_overrides(call, found.id, lambda before: overrides.imported(before, new, now))
    refused = sum(each.outcome == "refused" for each in told)
    return partly(told, refused) if refused else many(told)


def _names(call: Call, sent: ShiftImport) -> Names:
    for name, meant in sent.names.items():
        demand_stored(call, (contact.KIND.name, meant), f"names.{name}", meant)
    stored = stored_rules(call, contact.KIND.name)[contact.KIND.name]
    return Names((parse(contact.Contact, each) for each in stored), sent.names)
