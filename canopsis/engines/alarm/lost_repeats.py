"""Reads from the event log the repeats that a worker had only counted when it stopped or cleared its cache."""

from collections.abc import Mapping, Sequence
from typing import Protocol

from canopsis.core.alarms.alarm import Alarm, AlertReporter
from canopsis.core.events.event import Event
from canopsis.core.lifecycle.repeats import (
    MAX_UNWRITTEN,
    depends_on_repeats,
    find_logged_repeats,
    list_expiring_reporters,
)
from canopsis.runtime.contract import Context
from canopsis.runtime.failed_items import FailedItems
from canopsis.store.history import event_log


class RestoredEntity(Protocol):
    alarm: Alarm | None
    since: float
    may_lack_repeats: bool


def read_lost_repeats(
    events: Sequence[Event], entities: Mapping[str, RestoredEntity], ctx: Context
) -> dict[str, list[tuple[str, AlertReporter]]]:
    """Return the lost repeats that these events depend on, by entity id. Raises StoreError.

    Most are never read, because the next repeat supersedes them.
    """
    seen_at: dict[str, list[float]] = {}
    alarms: dict[str, Alarm] = {}
    for event in events:
        known = entities[event.entity_id]
        if not known.may_lack_repeats or known.alarm is None:
            continue
        reporters = list_expiring_reporters(known.alarm)
        times = [reporter.last_seen for reporter in reporters if reporter.last_seen < known.since]
        if not times:
            known.may_lack_repeats = False
        elif depends_on_repeats(event, known.alarm, ctx.now):
            seen_at[event.entity_id], alarms[event.entity_id] = times, known.alarm
    if not seen_at:
        return {}
    # A damaged part of the log must not keep an alarm from changing.
    logged = FailedItems().attempt("the search for repeats", ctx.ask, event_log.expiring_checks, seen_at, MAX_UNWRITTEN)
    checks = logged or {}
    return {entity: find_logged_repeats(checks.get(entity, ()), alarm, ctx.now) for entity, alarm in alarms.items()}
