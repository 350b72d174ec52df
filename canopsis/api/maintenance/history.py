"""Loads an entity's alarms, maintenance periods and gaps in monitoring, for its availability and its timeline."""

from typing import NamedTuple

from canopsis.api.http.call import Call
from canopsis.core.entities.silence import alarm_entity_of_source
from canopsis.core.maintenance.availability import AlarmHistory, MaintenancePeriod, intervals
from canopsis.core.schedules.schedule import Period
from canopsis.errors import InputError
from canopsis.store.maintenance import histories
from canopsis.store.mongo.operations import Document

MAX_PERIODS = 50_000

_MONTH = 30 * 86_400


class EntityHistory(NamedTuple):
    """The alarms, maintenance periods and monitoring gaps of a host or service in the time range ``span``.

    Attributes:
        silences: For each tool that monitors the entity, the periods in which that tool sent no events.
    """

    span: Period
    alarms: list[AlarmHistory]
    maintenance: list[MaintenancePeriod]
    silences: list[list[Period]]


def requested_range(since: float | None, until: float | None, now: float) -> Period:
    """Return the range of a query, by default the last 30 days. Raises InputError."""
    until = now if until is None else min(until, now)
    since = max(0.0, until - _MONTH) if since is None else since
    if since > until:
        advice = "Choose a past time that is earlier than 'to'"
        raise InputError("from", since, "a time in the past, before to", problem="{value} is too late", advice=advice)
    return Period(since, until)


def history_of(call: Call, entity: Document, requested: Period, seconds: float) -> EntityHistory:
    """Return as much of an entity's history as can be read in ``seconds``. Raises StoreError."""
    alarms, complete = call.ask(histories.of_entity, entity["_id"], *requested, seconds)
    silences = []
    for source_id in entity.get("connectors", ()):
        silent, complete_for_source = _silent_periods(call, source_id, requested, seconds)
        silences.append(silent)
        complete = max(complete, complete_for_source)
    span = Period(min(max(complete, _known_since(entity, alarms, requested)), requested.stop), requested.stop)
    if not silences and not alarms:
        # No tool has ever reported on the entity, so the lack of an alarm does not mean that it was OK.
        silences = [[span]]
    maintenance = call.ask(histories.maintenance_periods, entity, span, limit=MAX_PERIODS + 1)
    if len(maintenance) > MAX_PERIODS:
        span = Period(span.start, max(span.start, maintenance[-1].start))
    return EntityHistory(span, alarms, maintenance, silences)


def is_exact(history: EntityHistory, entity: Document, requested: Period) -> bool:
    """Return whether a history covers all of the requested range since the entity's first event."""
    return history.span == (_known_since(entity, history.alarms, requested), requested.stop)


def _known_since(entity: Document, alarms: list[AlarmHistory], requested: Period) -> float:
    """Return when the entity's history begins, limited to the requested range.

    Only an entity that existed before its first event has ``first_event``.
    """
    began: float = entity.get("first_event") or entity.get("created", requested.start)
    first: float = min([began, *(alarm.created for alarm in alarms)])
    return min(max(first, requested.start), requested.stop)


def _silent_periods(call: Call, source_id: str, span: Period, seconds: float) -> tuple[list[Period], float]:
    """Return the periods in which a monitoring tool sent no events, and the time from which that list is complete.

    That time is later than the start of ``span`` if reading takes more than ``seconds``.
    """
    alarms, complete = call.ask(histories.of_entity, alarm_entity_of_source(source_id), *span, seconds)
    return [
        Period(interval.start, interval.stop) for interval in intervals(span, alarms, ()) if interval.state
    ], complete
