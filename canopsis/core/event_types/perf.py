"""Perf: metrics without a state."""

from __future__ import annotations

from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.event import Event


class Perf(Event, tag="perf"):
    """Metrics without a state."""


DECLARED = (EventType(Perf, "Measured values alone."),)
