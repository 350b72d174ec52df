"""Routes for the health of hosts: the list, and the timeline of one host and its services."""

from time import monotonic
from typing import Annotated, cast

import msgspec
from flask import Response

from canopsis.api.auth import Identity
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.paging import After
from canopsis.api.http.responses import page_of
from canopsis.api.maintenance.history import history_of, is_exact, requested_range
from canopsis.core.entities.scope import Scope, intersect_scopes
from canopsis.core.maintenance.availability import intervals, mark_gaps
from canopsis.core.parameters import integer, moment, text
from canopsis.core.schedules.schedule import Period
from canopsis.errors import InputError, RequestError
from canopsis.store import hosts, monitoring_gaps
from canopsis.store.hosts import Host, HostQuery
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Page

resource = Resource("hosts", service="hosts")

MAX_INTERVALS = 500

TIME_LIMIT = 4.0
"""The time limit for reading the histories of one page, in seconds."""

_MIN_SECONDS_PER_ROW = 0.1


class TimelineQuery(msgspec.Struct, frozen=True):
    """Selects a host, a time range and a page of its services."""

    host: Annotated[str, text("Required: the name of the host.")] = ""
    since: Annotated[float | None, moment("The start; default: 30 days before the end.")] = msgspec.field(
        name="from", default=None
    )
    until: Annotated[float | None, moment("The end; default and latest: now.")] = msgspec.field(name="to", default=None)
    start: Annotated[int, integer("The number of rows to skip.", 0, 100_000)] = 0
    limit: Annotated[int, integer("The maximum number of rows.", 1, 50)] = 20
    after: After = 0


class StateInterval(msgspec.Struct):
    """A period during which a host or service stayed in one state. Times are Unix seconds.

    ``no_data`` means that the tools which monitor it had stopped sending events.
    """

    start: float
    stop: float
    state: int
    maintenance: bool
    excused: bool
    no_data: bool


class TimelineRow(msgspec.Struct, kw_only=True):
    """The state history of a host (``service`` is null) or of one of its services.

    - ``state``: the current state; null if no tool has reported on it.
    - ``intervals``: the last 500 periods of constant state, oldest first. They begin later than requested if there
      is no earlier history.
    - ``exact``: false if ``intervals`` lacks a part of the history, which has expired or is too long.
    """

    entity_id: str
    service: str | None
    state: int | None
    output: str
    alarm_id: str | None
    intervals: list[StateInterval]
    exact: bool


@resource.get(
    "/hosts",
    "List hosts with their state and the states of their services, the worst first.",
    subject="entities",
    bounded=True,
    query=HostQuery,
    answer=Host,
)
def list_hosts(call: Call) -> Response:
    return page_of(call.ask(hosts.listing, call.query, _scope(call)))


@resource.get(
    "/host-timeline",
    "Show the states and the maintenance of a host and its services over time.",
    subject="entities",
    bounded=True,
    query=TimelineQuery,
    answer=TimelineRow,
    answers={404: "There is no such host."},
)
def host_timeline(call: Call) -> Response:
    query: TimelineQuery = call.query
    if not query.host:
        raise InputError("host", None, "the name of a host, such as web1")
    requested = requested_range(query.since, query.until, call.now)
    checks = call.ask(hosts.checks_of, query.host, _scope(call))
    if not checks:
        detail = f"there is no host {query.host}; check the name"
        raise RequestError(404, detail, {"field": "host", "value": query.host})
    start = query.after or query.start
    end = start + query.limit
    deadline = monotonic() + TIME_LIMIT
    rows = []
    for entity, alarm in checks[start:end]:
        # One long history must leave time for the others.
        seconds = max((deadline - monotonic()) / 2, _MIN_SECONDS_PER_ROW)
        rows.append(_row(call, entity, alarm, requested=requested, seconds=seconds))
    return page_of(Page(len(checks), [], next=end if end < len(checks) else None), rows)


def _scope(call: Call) -> Scope | None:
    """Return the entities for which the caller may use this route and also read alarms; None for all.

    Raises RequestError (403) if the caller may not read alarms at all.
    """
    return intersect_scopes(call.scope, call.site.roles.scope(cast(Identity, call.identity), "alarms:read"))


def _row(call: Call, entity: Document, alarm: Document, *, requested: Period, seconds: float) -> TimelineRow:
    state = alarm.get("state", 0 if entity.get("connectors") else None)
    history = None if state is None else history_of(call, entity, requested, seconds)
    pieces = intervals(*history) if history else []
    pieces = mark_gaps(pieces, call.ask(monitoring_gaps.find, requested, call.now))
    return TimelineRow(
        entity_id=entity["_id"],
        service=entity["name"] if entity["type"] == "resource" else None,
        state=state,
        output=alarm.get("output", ""),
        alarm_id=alarm.get("_id"),
        intervals=[StateInterval(*interval) for interval in pieces[-MAX_INTERVALS:]],
        exact=history is None or (is_exact(history, entity, requested) and len(pieces) <= MAX_INTERVALS),
    )
