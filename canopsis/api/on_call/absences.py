"""Adds the overrides for somebody who is away, in all the rotas that the caller may change."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Annotated

import msgspec
from flask import Response
from msgspec import Meta

from canopsis.api.http.call import Call
from canopsis.api.http.responses import many
from canopsis.api.notifications.references import demand_stored
from canopsis.api.on_call.rotas import change_overrides, demand_contact, list_rotas, names_of, own_contact_id
from canopsis.api.on_call.team_scope import demand_own_person
from canopsis.core.on_call import contact
from canopsis.core.on_call.absences import Cover, plan_covers
from canopsis.core.on_call.overrides import prune_overrides
from canopsis.core.on_call.rota import Override
from canopsis.core.rules.rule import Time
from canopsis.core.schedules.schedule import Period
from canopsis.errors import InputError
from canopsis.store import inactive_contacts

_MAX_DAYS = 731


class Absence(msgspec.Struct, kw_only=True, forbid_unknown_fields=True):
    """A period in which a contact cannot be on call."""

    contact: Annotated[str, Meta(description="The contact who is away; empty: yours.", max_length=64)] = ""
    start: Annotated[Time | None, Meta(description="The absence begins at this time; empty: now.")] = None
    stop: Annotated[Time, Meta(description="The absence ends at this time.")]
    replacement: Annotated[str, Meta(description="Who stands in; empty: the next in each rota.", max_length=64)] = ""
    dry_run: Annotated[bool, Meta(description="Only show what would happen.")] = False


def add_absence(call: Call) -> Response:
    sent: Absence = call.body
    absent = sent.contact or own_contact_id(call)
    period = _period_of(sent, call.now)
    demand_own_person(call, absent, "contact")
    demand_stored(call, (contact.KIND.name, absent), "contact", absent)
    inactive = call.ask(inactive_contacts.find_ids)

    covers: list[Cover] = []
    planned: dict[str, list[Override]] = {}
    for rota in list_rotas(call, absent):
        if sent.replacement:
            demand_contact(call, rota.id, sent.replacement, "replacement")
            if sent.replacement in (absent, *inactive):
                raise InputError("replacement", sent.replacement, "another contact, whose user is enabled")
        of_rota = plan_covers(rota, absent, period, stand_in=sent.replacement, inactive=inactive)
        if any(each.place == 1 and not each.contact for each in of_rota):
            problem = f"the rota {rota.id} has nobody else"
            raise InputError("replacement", "", "a contact", problem=problem, advice="Choose who stands in")
        covers += of_rota
        if overrides := [each.as_override(call.user) for each in of_rota if each.contact]:
            # This rejects too many overrides before any rota is changed.
            prune_overrides(_append(overrides, rota.overrides), call.now)
            planned[rota.id] = overrides

    names = names_of(call, (each.contact for each in covers))
    for cover in covers:
        cover.name = names.get(cover.contact, cover.contact)
    if not sent.dry_run:
        for rota_id, overrides in planned.items():
            change_overrides(call, rota_id, partial(_append, overrides))
        call.changes.update(before=None, after={"contact": absent, "covers": msgspec.to_builtins(covers)})
    return many(covers)


def _append(new: Sequence[Override], stored: list[Override]) -> list[Override]:
    return [*stored, *new]


def _period_of(sent: Absence, now: float) -> Period:
    start = int(max(sent.start.timestamp(), now) if sent.start else now)
    stop = int(sent.stop.timestamp())
    if not start < stop <= now + _MAX_DAYS * 86_400:
        raise InputError("stop", sent.stop.isoformat(), f"a time after start, within the next {_MAX_DAYS} days")
    return Period(start, stop)
