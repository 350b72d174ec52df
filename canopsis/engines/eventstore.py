"""The eventstore engine: writes each event to the event log once."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from canopsis.core.event_types import LOGGED_EVENTS
from canopsis.core.events.duplicates import UsedIds
from canopsis.core.events.event import Event
from canopsis.core.events.slow_clocks import source_time
from canopsis.engines import event_log_upkeep
from canopsis.runtime.contract import Batch, Context, Effects, Engine
from canopsis.runtime.manifest import ChainPosition, Manifest
from canopsis.store.coordination import leases
from canopsis.store.history import event_log


class EventStore(Engine):
    """Appends events to the event log, skipping duplicates. The database expires old events by itself."""

    partitioned = True

    def process(self, batch: Batch, ctx: Context) -> Effects:
        """Write the events to the event log, each with a record of what the engines did with it. Raises StoreError.

        Some event types are not logged. All events are passed on to the next engine.
        """
        effects = Effects(forward=list(batch.events))
        kept = [event for event in batch.events if type(event) in LOGGED_EVENTS]
        inserts = event_log.inserts(_new_events(kept, batch.envelope.logged_events, ctx), batch.envelope.trail, ctx.now)
        if inserts:
            effects.write[event_log.COLLECTION] = [*inserts]
        return effects

    def beat(self, now: float, ctx: Context) -> Effects:
        """Do one step of event log upkeep: import legacy events, or merge small documents. Raises StoreError."""
        moving = event_log_upkeep.move(ctx)
        effects = moving if moving.more else event_log_upkeep.merge(now, ctx, self.failed_items)
        # New events need the same database, and this can wait for the next beat.
        effects.more = effects.more and not ctx.ask(leases.is_behind)
        return effects


def _new_events(events: list[Event], logged: Mapping[str, Sequence[Event]], ctx: Context) -> list[Event]:
    """Return the events that are not in the log yet. ``logged`` has the ids that were looked up for this batch."""
    if refs := [(event.event_id, source_time(event)) for event in events if event.event_id not in logged]:
        logged = {**logged, **ctx.ask(event_log.events_with_ids, refs)}
    all_ids_are_new = not any(logged.values()) and len({event.event_id for event in events}) == len(events)
    if all_ids_are_new:
        return events
    return [event for event, is_duplicate in map(UsedIds(logged).identify, events) if not is_duplicate]


MANIFEST = Manifest(
    "eventstore",
    lambda _options, _partitions: EventStore(),
    place=ChainPosition(after=("context", "alarm", "perfdata")),
    beats=True,
)
