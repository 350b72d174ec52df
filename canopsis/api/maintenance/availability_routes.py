"""Reports an entity's availability over a time range, excluding maintenance."""

from collections.abc import Sequence
from typing import Annotated

import msgspec
from flask import Response

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import one
from canopsis.api.maintenance.history import history_of, is_exact, requested_range
from canopsis.api.maintenance.host_outages import apply_host_outages
from canopsis.core.maintenance.availability import intervals, mark_gaps, measure, totals
from canopsis.core.parameters import moment, several, text
from canopsis.core.status import STATES
from canopsis.errors import InputError, RequestError
from canopsis.store import entities, monitoring_gaps
from canopsis.store.mongo.operations import Document

resource = Resource("availability", service="availability")

TIME_LIMIT = 4.0
"""Time limit for reading an entity's alarm history, in seconds."""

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


class EntityAvailability(msgspec.Struct, kw_only=True):
    """The time that a host or service spent in each state, and its resulting availability.

    ``from`` can be later than requested, if the entity did not exist yet, had too much history to read, or if
    alarms of that time have expired.
    """

    entity_id: str
    since: float = msgspec.field(name="from")
    until: float = msgspec.field(name="to")
    seconds: Annotated[
        dict[str, float],
        msgspec.Meta(description="The time in each state, in excused `maintenance`, and with `no_data`."),
    ]
    shares: Annotated[
        dict[str, float], msgspec.Meta(description="Each state's share of the time in any state, 0 to 1.")
    ]
    availability: Annotated[
        float | None, msgspec.Meta(description="The share of time not down; null if none was measured.")
    ]
    exact: Annotated[bool, msgspec.Meta(description="False if history was too long or expired: the range is shorter.")]


@resource.get(
    "/availability",
    "Show how long an entity was in each state, without its maintenance.",
    subject="alarms",
    bounded=True,
    query=AvailabilityQuery,
    answer=EntityAvailability,
    answers={404: "There is no such entity."},
)
def availability(call: Call) -> Response:
    query: AvailabilityQuery = call.query
    entity, requested = _entity(call, query.entity_id), requested_range(query.since, query.until, call.now)
    history = history_of(call, entity, requested, TIME_LIMIT)
    span, timeline = history.span, apply_host_outages(call, entity["_id"], intervals(*history), TIME_LIMIT)
    down = query.down or (1, 2, 3)
    timeline = mark_gaps(timeline, call.ask(monitoring_gaps.find, span, call.now), down)
    times, share = measure(timeline), totals(timeline, down).availability
    apart = {"maintenance": times.maintenance, "no_data": times.no_data}
    return one(
        EntityAvailability(
            entity_id=entity["_id"],
            since=span.start,
            until=span.stop,
            seconds=dict(zip(STATES, times.states, strict=True)) | apart,
            shares=dict(zip(STATES, times.shares(), strict=True)),
            availability=None if share is None else float(share),
            exact=is_exact(history, entity, requested),
        )
    )


def _entity(call: Call, entity_id: str) -> Document:
    if not entity_id:
        raise InputError("entity_id", None, _IDS)
    entity = call.ask(entities.by_ids, [entity_id]).get(entity_id) if call.reaches(entity_id) else None
    if entity is None or entity.get("deleted"):
        members = {"field": "entity_id", "value": entity_id, "allowed": _IDS}
        raise RequestError(404, f"there is no entity {entity_id}; check the id", members)
    return entity
