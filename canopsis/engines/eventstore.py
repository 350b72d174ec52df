"""The eventstore engine: writes each event to the event log once."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from msgspec import structs

from canopsis.core.event_types import LOGGED_EVENTS
from canopsis.core.events.duplicates import REUSED, Content, content_of, derived_id
from canopsis.core.events.event import Event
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
        inserts = event_log.inserts(_new_events(kept, batch.envelope.logged, ctx), batch.envelope.trail, ctx.now)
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


def _new_events(events: Sequence[Event], logged: Mapping[str, Content | None], ctx: Context) -> list[Event]:
    """Return the events that are not in the log yet. An event that reuses a different event's id gets a new id.

    ``logged`` maps the ids that were already looked up for this batch to their logged content, or to None.
    """
    stored = _stored(events, logged, ctx)
    new: dict[str, Event] = {}
    repeated: list[Event] = []
    for event in events:
        if event.event_id in stored or event.event_id in new:
            repeated.append(event)
        else:
            new[event.event_id] = event
    if repeated:
        others = [_with_derived_id(event) for event in repeated if content_of(event) != _content(event, stored, new)]
        known = _stored(others, logged, ctx)
        for event in others:
            if event.event_id not in known:
                new.setdefault(event.event_id, event)
    return [*new.values()]


def _stored(events: Sequence[Event], logged: Mapping[str, Content | None], ctx: Context) -> dict[str, Content]:
    named = [(event.event_id, event.timestamp) for event in events if event.event_id not in logged]
    stored = ctx.ask(event_log.contents, named) if named else {}
    if len(named) < len(events):
        known = {event.event_id: logged.get(event.event_id) for event in events}
        stored |= {one: content for one, content in known.items() if content is not None}
    return stored


def _content(event: Event, stored: dict[str, Content], new: dict[str, Event]) -> Content:
    return stored[event.event_id] if event.event_id in stored else content_of(new[event.event_id])


def _with_derived_id(event: Event) -> Event:
    own = derived_id(event.event_id, content_of(event))
    return structs.replace(event, event_id=own, warnings=[*event.warnings, REUSED])


MANIFEST = Manifest(
    "eventstore",
    lambda _options, _partitions: EventStore(),
    place=ChainPosition(after=("context", "alarm", "perfdata")),
    beats=True,
)
