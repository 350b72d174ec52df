"""Caches the JSON of each open alarm's alerts, because dashboards poll the list of all alerts."""

import threading
from collections.abc import Container, Hashable, Mapping
from typing import NamedTuple

from cachetools import RRCache

MAX_BYTES = 160 << 20
"""Enough for 100,000 alerts. A smaller site uses only what its open alarms need."""

_ENTRY_OVERHEAD = 600
"""The approximate bytes of a cache entry, besides its JSON."""


class RenderedAlert(NamedTuple):
    """An alert in Alertmanager's format. ``head`` is its JSON up to the value of its last field, ``endsAt``."""

    name: str
    is_silenced: bool
    head: bytes


class _Rendering(NamedTuple):
    revision: Hashable
    alerts: list[RenderedAlert]

    def size(self) -> int:
        return _ENTRY_OVERHEAD + sum(len(alert.head) for alert in self.alerts)


class RenderedAlarms:
    """A thread-safe cache. It evicts at random, because a full scan would always miss with oldest-first eviction."""

    def __init__(self) -> None:
        self._renderings: RRCache[str, _Rendering] = RRCache(MAX_BYTES, getsizeof=_Rendering.size)
        self._lock = threading.Lock()

    def get_current(self, revisions: Mapping[str, Hashable]) -> dict[str, list[RenderedAlert]]:
        """Return the alerts of the alarms that are cached in these revisions, by alarm id."""
        current = {}
        with self._lock:
            for alarm_id, revision in revisions.items():
                rendering = self._renderings.get(alarm_id)
                if rendering is not None and rendering.revision == revision:
                    current[alarm_id] = rendering.alerts
        return current

    def put(self, alarm_id: str, revision: Hashable, alerts: list[RenderedAlert]) -> None:
        with self._lock:
            self._renderings[alarm_id] = _Rendering(revision, alerts)

    def keep_only(self, alarm_ids: Container[str]) -> None:
        with self._lock:
            for alarm_id in [alarm_id for alarm_id in self._renderings if alarm_id not in alarm_ids]:
                del self._renderings[alarm_id]
