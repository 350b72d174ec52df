"""Periodic task of the alarm engine: keeps the alerts of a silent source from ending."""

from collections.abc import Iterator, Sequence

import msgspec

from canopsis.core.alarms.silent_sources import REMEMBERED_FOR, SilentSource, has_only_expired
from canopsis.core.event_types.alerts import SILENT_SOURCES, TAKEN_BACK, AlertsEnd
from canopsis.core.events.event import Event
from canopsis.core.lifecycle.timers import internal_event
from canopsis.core.subject import names_of
from canopsis.runtime.contract import Context
from canopsis.store import alarms
from canopsis.store.entities import timers as entity_timers

INTERVAL = 10.0
"""Seconds between two searches. An alarm that is OK is resolved after a minute, and must be found before that."""


class SilentSourceSweep:
    def __init__(self) -> None:
        self._searched_at = 0.0
        self._taken_back: set[tuple[str, str, float | None]] = set()
        """Each recovery is undone only once, so that a person can resolve its alarm."""

    def complete(self, timed: Sequence[Event], now: float, ctx: Context) -> list[Event]:
        """Tell the expiries among some events which sources are silent. Return the events that undo recoveries.

        Raises StoreError.
        """
        expiries = [event for event in timed if type(event) is AlertsEnd]
        is_search_due = not self._searched_at <= now < self._searched_at + INTERVAL
        sources = ctx.ask(entity_timers.list_silent_sources, now) if expiries or is_search_due else []
        for event in expiries if sources else ():
            event.extra = {SILENT_SOURCES: msgspec.to_builtins(sources)}
        if not is_search_due:
            return []
        events = list(
            self._undo_recoveries([source for source in sources if now < source.since + REMEMBERED_FOR], now, ctx)
        )
        self._searched_at = now
        return events

    def _undo_recoveries(self, sources: Sequence[SilentSource], now: float, ctx: Context) -> Iterator[Event]:
        if not sources:
            self._taken_back.clear()
            return
        for alarm in ctx.ask(alarms.with_recovered_alerts, min(source.since for source in sources)):
            for alert in alarm.recovered_alerts or ():
                key = alarm.id, alert.id, alert.ends
                if key not in self._taken_back and has_only_expired(alert, sources):
                    self._taken_back.add(key)
                    event = internal_event(AlertsEnd, names_of(alarm), now)
                    event.extra = {TAKEN_BACK: msgspec.json.decode(msgspec.json.encode(alert))}
                    yield event
