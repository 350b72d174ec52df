"""Makes a source watched when it sends a Watchdog alert."""

from collections.abc import Iterator, Mapping, Sequence

from canopsis.core.alarms.labels import labels_by_name, sent_labels
from canopsis.core.entities import watchdog_alert
from canopsis.core.entities.entity import connector_id
from canopsis.core.entities.watchdog_alert import WatchdogRepeats
from canopsis.core.event_types.check import Check
from canopsis.core.events.event import Event
from canopsis.engines.context.last_seen import Source
from canopsis.store.entities import timers as entity_timers
from canopsis.store.mongo.operations import Operation

MAX_WATCHDOGS = 10_000
"""The measurements start again when this many Watchdogs are tracked."""


class WatchdogAlerts:
    """Measures each Watchdog in memory. After a restart, the stored timeout applies until it is measured again."""

    def __init__(self) -> None:
        self._repeats: dict[tuple[str, str], WatchdogRepeats] = {}

    def build_writes(self, by_source: Mapping[Source, Sequence[Event]], now: float) -> Iterator[Operation]:
        for (connector, connector_name), events in by_source.items():
            if connector not in watchdog_alert.CONNECTORS:
                continue
            for event in events:
                if watchdog_alert.REPORT in event.extra and isinstance(event, Check):
                    yield self._record(connector_id(connector, connector_name), event, now)

    def _record(self, source_id: str, event: Check, now: float) -> Operation:
        key, report = (source_id, event.alert_fingerprint), event.extra[watchdog_alert.REPORT]
        ends_at = event.extra.get("ends_at")
        ends_at = ends_at if isinstance(ends_at, int | float) and ends_at > 0 else None
        if report == watchdog_alert.RESOLVED:
            # This event opens an alarm itself. The silence that follows it must not page a second time.
            self._repeats.pop(key, None)
            labels, since = labels_by_name(sent_labels(event.extra)), ends_at or event.timestamp
            return entity_timers.stop_expecting_watchdog(source_id, key[1], labels, since=since, now=now)

        if len(self._repeats) >= MAX_WATCHDOGS:
            self._repeats.clear()
        previous = self._repeats.get(key, WatchdogRepeats(event.timestamp))
        repeats = self._repeats[key] = previous.record(event.timestamp, is_repeat=report == watchdog_alert.REPEATED)
        timeout = repeats.compute_timeout(ends_at, event.timestamp)
        return entity_timers.expect_watchdog(source_id, key[1], timeout, now)
