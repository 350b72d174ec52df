"""Loads the alarms and maintenance periods of an entity, for its availability and its timeline."""

from __future__ import annotations

from itertools import islice
from typing import NamedTuple

from canopsis.api.http.call import Call
from canopsis.core.facts import subject_of
from canopsis.core.maintenance import periods
from canopsis.core.maintenance.availability import AlarmHistory
from canopsis.core.matching import pattern
from canopsis.core.schedules.schedule import Period
from canopsis.errors import InputError
from canopsis.store import entities
from canopsis.store.maintenance import histories, windows
from canopsis.store.mongo.operations import Document

MAX_PERIODS = 50_000

_MONTH = 30 * 86_400


class EntityHistory(NamedTuple):
    """The alarms and maintenance periods of an entity within ``span``, the range for which both are known."""

    span: Period
    alarms: list[AlarmHistory]
    maintenance: list[Period]


def requested_range(since: float | None, until: float | None, now: float) -> Period:
    """Return the range of a query, by default the last 30 days. Raises InputError."""
    until = now if until is None else min(until, now)
    since = max(0.0, until - _MONTH) if since is None else since
    if since > until:
        raise InputError("from", since, "a time in the past, before to")
    return Period(since, until)


def history_of(call: Call, entity: Document, requested: Period, seconds: float) -> EntityHistory:
    """Return as much of an entity's history as can be read in ``seconds``. Raises StoreError."""
    alarms, complete = call.ask(histories.of_entity, entity["_id"], *requested, seconds)
    span = Period(min(max(complete, known_since(entity, alarms, requested)), requested.stop), requested.stop)
    maintenance = _maintenance_periods(call, entity, span)
    if len(maintenance) > MAX_PERIODS:
        span = Period(span.start, max(span.start, maintenance[-1].start))
    return EntityHistory(span, alarms, maintenance)


def known_since(entity: Document, alarms: list[AlarmHistory], requested: Period) -> float:
    """Return when the entity first existed, limited to the requested range."""
    first: float = min([entity.get("created", requested.start), *(each.created for each in alarms)])
    return min(max(first, requested.start), requested.stop)


def _maintenance_periods(call: Call, entity: Document, span: Period) -> list[Period]:
    """Return the maintenance periods that cover an entity, matched against the entity's current attributes."""
    found = call.ask(windows.perhaps_covering, entity["_id"], *span)
    facts = entities.facts_of(entity["_id"], call.ask(entities.with_hosts, [entity]))
    subject = subject_of(entity["_id"], facts, entity.get("connectors", ()))
    covering = [
        each for each in found if "listed" in each or (each["pattern"] and pattern.compile(each["pattern"])(subject))
    ]
    return [period for period, _ in islice(periods.between(covering, *span), MAX_PERIODS + 1)]
