"""The availability of an entity over a time range, without its maintenance."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice
from typing import Annotated

import msgspec
from flask import Response

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import one
from canopsis.core.alarms.status import STATES
from canopsis.core.entities.facts import subject_of
from canopsis.core.maintenance import periods
from canopsis.core.maintenance.availability import measure
from canopsis.core.matching import pattern
from canopsis.core.parameters import moment, several, text
from canopsis.core.schedules.schedule import Period
from canopsis.errors import InputError, RequestError
from canopsis.store import entities
from canopsis.store.maintenance import histories, windows
from canopsis.store.mongo.operations import Document

resource = Resource("availability", service="availability")

SECONDS = 4.0
"""How long the history of an entity is read."""

MOST_PERIODS = 50_000

_MONTH = 30 * 86_400
_IDS = "an entity id, such as component:web1 or resource:web1/disk"


class AvailabilityQuery(msgspec.Struct, frozen=True):
    """Which entity, and when."""

    entity_id: Annotated[str, text(f"Required: {_IDS}.")] = ""
    since: Annotated[float | None, moment("The start; default: 30 days before the end.")] = msgspec.field(
        name="from", default=None
    )
    until: Annotated[float | None, moment("The end; default and latest: now.")] = msgspec.field(name="to", default=None)
    down: Annotated[
        Sequence[int] | None, several("The states that count as down; default: all but OK.", (1, 2, 3), STATES[1:])
    ] = None


class Availability(msgspec.Struct, kw_only=True):
    """What was measured. ``from`` is later than asked if the entity is younger, or if the answer is not ``exact``."""

    entity_id: str
    since: float = msgspec.field(name="from")
    until: float = msgspec.field(name="to")
    seconds: Annotated[dict[str, float], msgspec.Meta(description="The time in each state, and in maintenance.")]
    shares: Annotated[dict[str, float], msgspec.Meta(description="Of the time outside maintenance, from 0 to 1.")]
    availability: Annotated[float | None, msgspec.Meta(description="The share not down; null without any time.")]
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
    """Measure one entity."""
    query: AvailabilityQuery = call.query
    entity, asked = _entity(call, query.entity_id), _asked(query, call.now)
    alarms, complete = call.ask(histories.of_entity, entity["_id"], *asked, SECONDS)
    known = min([entity.get("created", asked.start), *(each.created for each in alarms)])
    span = Period(min(max(complete, known), asked.stop), asked.stop)
    planned = _planned(call, entity, span)
    if len(planned) > MOST_PERIODS:
        span = Period(span.start, max(span.start, planned[-1].start))
    times = measure(span, alarms, planned)
    return one(
        Availability(
            entity_id=entity["_id"],
            since=span.start,
            until=span.stop,
            seconds=dict(zip(STATES, times.states, strict=True)) | {"maintenance": times.maintenance},
            shares=dict(zip(STATES, times.shares(), strict=True)),
            availability=times.availability(query.down or (1, 2, 3)),
            exact=(complete, span.stop) == asked,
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


def _asked(query: AvailabilityQuery, now: float) -> Period:
    until = now if query.until is None else min(query.until, now)
    since = max(0.0, until - _MONTH) if query.since is None else query.since
    if since > until:
        raise InputError("from", since, "a time in the past, before to")
    return Period(since, until)


def _planned(call: Call, entity: Document, span: Period) -> list[Period]:
    """Return the periods of the windows that cover an entity, with the facts that it has today."""
    facts = entities.facts_of(entity["_id"], call.ask(entities.with_hosts, [entity]))
    subject = subject_of(entity["_id"], facts, entity.get("connectors", ()))
    found = call.ask(windows.perhaps_covering, entity["_id"], *span)
    covering = [
        each for each in found if "listed" in each or (each["pattern"] and pattern.compile(each["pattern"])(subject))
    ]
    return [period for period, _ in islice(periods.between(covering, *span), MOST_PERIODS + 1)]
