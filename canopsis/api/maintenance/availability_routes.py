"""Reports an entity's availability over a time range, excluding maintenance."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice
from typing import Annotated

import msgspec
from flask import Response

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import one
from canopsis.core.facts import subject_of
from canopsis.core.maintenance import periods
from canopsis.core.maintenance.availability import measure
from canopsis.core.matching import pattern
from canopsis.core.parameters import moment, several, text
from canopsis.core.schedules.schedule import Period
from canopsis.core.status import STATES
from canopsis.errors import InputError, RequestError
from canopsis.store import entities
from canopsis.store.maintenance import histories, windows
from canopsis.store.mongo.operations import Document

resource = Resource("availability", service="availability")

TIME_LIMIT = 4.0
"""Time limit for reading an entity's alarm history, in seconds."""

MAX_PERIODS = 50_000

_MONTH = 30 * 86_400
_IDS = "an entity id, such as component:web1 or resource:web1/disk"


class AvailabilityQuery(msgspec.Struct, frozen=True):
    """Selects the entity and the time range of an availability report."""

    entity_id: Annotated[str, text(f"Required: {_IDS}.")] = ""
    since: Annotated[float | None, moment("The start; default: 30 days before the end.")] = msgspec.field(
        name="from", default=None
    )
    until: Annotated[float | None, moment("The end; default and latest: now.")] = msgspec.field(name="to", default=None)
    down: Annotated[
        Sequence[int] | None, several("The states that count as down; default: all but OK.", (1, 2, 3), STATES[1:])
    ] = None


class Availability(msgspec.Struct, kw_only=True):
    """An availability report. ``from`` can be later than requested if the entity is newer or ``exact`` is false."""

    entity_id: str
    since: float = msgspec.field(name="from")
    until: float = msgspec.field(name="to")
    seconds: Annotated[dict[str, float], msgspec.Meta(description="The time in each state, and in maintenance.")]
    shares: Annotated[dict[str, float], msgspec.Meta(description="Each state's share of non-maintenance time, 0 to 1.")]
    availability: Annotated[
        float | None, msgspec.Meta(description="The share of time not down; null if none was measured.")
    ]
    exact: Annotated[bool, msgspec.Meta(description="False if there was too much history: the range is shorter.")]


@resource.get(
    "/availability",
    "Show how long an entity was in each state, without its maintenance.",
    subject="alarms",
    bounded=True,
    query=AvailabilityQuery,
    answer=Availability,
    answers={404: "There is no such entity."},
)
def availability(call: Call) -> Response:
    query: AvailabilityQuery = call.query
    entity, requested = _entity(call, query.entity_id), _requested_range(query, call.now)
    alarms, complete = call.ask(histories.of_entity, entity["_id"], *requested, TIME_LIMIT)
    known = min([entity.get("created", requested.start), *(each.created for each in alarms)])
    span = Period(min(max(complete, known), requested.stop), requested.stop)
    maintenance_periods = _maintenance_periods(call, entity, span)
    if len(maintenance_periods) > MAX_PERIODS:
        span = Period(span.start, max(span.start, maintenance_periods[-1].start))
    times = measure(span, alarms, maintenance_periods)
    return one(
        Availability(
            entity_id=entity["_id"],
            since=span.start,
            until=span.stop,
            seconds=dict(zip(STATES, times.states, strict=True)) | {"maintenance": times.maintenance},
            shares=dict(zip(STATES, times.shares(), strict=True)),
            availability=times.availability(query.down or (1, 2, 3)),
            exact=(complete, span.stop) == requested,
        )
    )


def _entity(call: Call, entity_id: str) -> Document:
    if not entity_id:
        raise InputError("entity_id", None, _IDS)
    found = call.ask(entities.known, [entity_id]).get(entity_id) if call.reaches(entity_id) else None
    if found is None or found.get("deleted"):
        members = {"field": "entity_id", "value": entity_id, "allowed": _IDS}
        raise RequestError(404, f"there is no entity {entity_id}", members)
    return found


def _requested_range(query: AvailabilityQuery, now: float) -> Period:
    until = now if query.until is None else min(query.until, now)
    since = max(0.0, until - _MONTH) if query.since is None else query.since
    if since > until:
        raise InputError("from", since, "a time in the past, before to")
    return Period(since, until)


def _maintenance_periods(call: Call, entity: Document, span: Period) -> list[Period]:
    """Return the maintenance periods that cover an entity, matched against the entity's current attributes."""
    facts = entities.facts_of(entity["_id"], call.ask(entities.with_hosts, [entity]))
    subject = subject_of(entity["_id"], facts, entity.get("connectors", ()))
    found = call.ask(windows.perhaps_covering, entity["_id"], *span)
    covering = [
        each for each in found if "listed" in each or (each["pattern"] and pattern.compile(each["pattern"])(subject))
    ]
    return [period for period, _ in islice(periods.between(covering, *span), MAX_PERIODS + 1)]
