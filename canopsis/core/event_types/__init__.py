"""Event types: one module per family, one ``EventType`` per type. List a new module here."""

from __future__ import annotations

from functools import reduce
from operator import or_
from typing import TYPE_CHECKING

from canopsis.core.event_types import (
    ack,
    alerts,
    cancel,
    changestate,
    check,
    comment,
    log,
    perf,
    resolve,
    snooze,
    ticket,
    trap,
    user,
    wake,
)
from canopsis.core.event_types.causes import group, regroup
from canopsis.core.event_types.declaration import EventType, Field, fields_of
from canopsis.core.event_types.entities import changes, downtime, noevents
from canopsis.core.event_types.people import assign
from canopsis.core.events.event import Event

_MODULES = (
    *(check, log, perf, trap, user, downtime),
    *(ack, cancel, changestate, comment, snooze, ticket, assign, group),
    *(resolve, alerts, wake, changes, noevents, regroup),
)

EVENT_TYPES: dict[str, EventType] = {each.name: each for module in _MODULES for each in module.DECLARED}
"""All of them, by ``event_type``."""

FIELDS: dict[str, Field] = fields_of(EVENT_TYPES.values())
"""What types have of their own, by name."""

SENT_BY_SOURCES = tuple(name for name, each in EVENT_TYPES.items() if each.from_sources)
"""Those that may come from outside."""

KEPT = frozenset(each.struct for each in EVENT_TYPES.values() if each.kept)
"""The structs of those that the event log has."""

ACTIONS = {name: each for name, each in EVENT_TYPES.items() if each.objection is not None}
"""What operators may do to an alarm."""

if TYPE_CHECKING:
    AnyEvent = Event
else:
    AnyEvent = reduce(or_, (each.struct for each in EVENT_TYPES.values()))
"""What an event is when it is decoded: one of all types."""
