"""Lists the shifts of a rota."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Annotated

import msgspec
from flask import Response
from msgspec import Meta

from canopsis.api.http.call import Call
from canopsis.api.http.paging import After, take_page
from canopsis.api.http.responses import page_of
from canopsis.api.on_call.rotas import ROTAS, names_of, rota_with_absences
from canopsis.core.on_call import shifts
from canopsis.core.parameters import integer, moment
from canopsis.core.schedules.schedule import YEARS
from canopsis.errors import InputError

_DAY = 86_400
_MAX_TIMESTAMP = datetime(YEARS[-1], 1, 1, tzinfo=UTC).timestamp()


class ShiftQuery(msgspec.Struct, frozen=True):
    """Selects the time range and the maximum number of shifts to list."""

    since: Annotated[float | None, moment("From this time; default: now.")] = msgspec.field(name="from", default=None)
    until: Annotated[float | None, moment("To this time, at most 366 days later; default: 28 days later.")] = (
        msgspec.field(name="to", default=None)
    )
    limit: Annotated[int, integer("Maximum number of shifts; `exact` is false if there are more.", 1, 10_000)] = 1000
    after: After = 0


class NamedShift(shifts.Shift, frozen=True, kw_only=True):
    """An on-call shift, or a gap in which nobody is on call. Times are seconds since the epoch."""

    names: Annotated[list[str], Meta(description="The names of `contacts`.")]
    shadow_names: Annotated[list[str], Meta(description="The names of `shadows`.")]


def list_shifts(call: Call) -> Response:
    query: ShiftQuery = call.query
    since = time_or_now(call, query.since, "from")
    until = since + 28 * _DAY if query.until is None else query.until
    if not since <= until <= since + 366 * _DAY:
        allowed = "a time after from, at most 366 days later"
        advice = "Choose a time within 366 days after 'from'"
        raise InputError("to", until, allowed, problem="{value} is out of range", advice=advice)
    rota = rota_with_absences(call, ROTAS.thing.find(call))
    page, listed = take_page(shifts.between(rota, since, until), after=query.after, limit=query.limit)
    names = names_of(call, rota.contacts())
    return page_of(page, [name_shift(shift, names) for shift in listed])


def name_shift(shift: shifts.Shift, names: Mapping[str, str]) -> NamedShift:
    return NamedShift(
        **msgspec.structs.asdict(shift),
        names=[names.get(contact, contact) for contact in shift.contacts],
        shadow_names=[names.get(contact, contact) for contact in shift.shadows],
    )


def time_or_now(call: Call, given: float | None, field: str) -> float:
    if given is not None and given >= _MAX_TIMESTAMP:
        raise InputError(field, given, f"a time before {YEARS[-1]}")
    return call.now if given is None else given
