"""Shows what a maintenance window would cover, and when, before it is saved."""

from __future__ import annotations

from heapq import nsmallest
from itertools import islice
from typing import Annotated, cast

import msgspec
from flask import Response

from canopsis.api.auth import Identity
from canopsis.api.handlers.maintenance.windows import WINDOWS, find
from canopsis.api.http.body import object_in
from canopsis.api.http.call import Call
from canopsis.api.http.responses import one
from canopsis.core.alarms.status import STATES
from canopsis.core.entities.entity import id_of
from canopsis.core.maintenance.periods import Span, schedule_of, span_of
from canopsis.core.rules.rule import document_of
from canopsis.core.rules.timing.maintenance_window import MaintenanceWindow
from canopsis.store.maintenance import coverage
from canopsis.store.maintenance.coverage import MOST_SHOWN

MOST_PERIODS = 10
SECONDS = 4.0
"""How long a preview searches."""


class Names(msgspec.Struct):
    """How many there are, and the first 100 names."""

    total: int
    names: list[str]


class CoveredAlarm(msgspec.Struct, kw_only=True):
    """An open alarm that the window would cover."""

    id: str = msgspec.field(name="_id")
    component: str
    resource: str | None = None
    state: int
    output: str = ""


class CoveredAlarms(msgspec.Struct):
    """How many open alarms the window would cover, and the 100 worst."""

    total: int
    critical: int
    items: list[CoveredAlarm]


class Preview(msgspec.Struct):
    """What a window would cover if it ran now, and its next ten periods."""

    periods: list[Span]
    hosts: Names
    entities: int
    alarms: CoveredAlarms
    unknown: Annotated[Names, msgspec.Meta(description="The listed hosts and entities that do not exist.")]
    exact: Annotated[bool, msgspec.Meta(description="False if the search ran out of time: there may be more.")]


def preview(call: Call) -> Response:
    """Return what the window in the body would do. Raises InputError, RequestError (403), StoreError."""
    sent = object_in(call.content)
    window = WINDOWS.read(call, sent, find(call, str(sent.get("id") or "")))
    WINDOWS.allow(call, window, None)
    # The right to read windows must not show alarms that the list of alarms hides.
    visible = call.site.roles.reach(cast(Identity, call.identity), "alarms:read")
    found = call.ask(coverage.covered, window.selector(), SECONDS, visible)
    hosts, worst = found.hosts(), msgspec.convert(found.worst, list[CoveredAlarm])
    periods = islice(schedule_of(document_of(window)).periods(call.now), MOST_PERIODS)
    return one(
        Preview(
            [span_of(each) for each in periods],
            Names(len(hosts), nsmallest(MOST_SHOWN, hosts)),
            len(found.entities),
            CoveredAlarms(found.states.total(), found.states[STATES.index("critical")], worst),
            _unknown(call, window),
            found.exact,
        )
    )


def _unknown(call: Call, window: MaintenanceWindow) -> Names:
    listed = {id_of(each): each for each in window.hosts} | {each: each for each in window.entities}
    missing = call.ask(coverage.missing, list(listed))
    return Names(len(missing), [listed[each] for each in missing[:MOST_SHOWN]])
