"""Measured values alone."""

from __future__ import annotations

from canopsis.core.event_types.declaration import EventType
from canopsis.core.events.event import Event


class Perf(Event, tag="perf"):
    """Measured values alone."""


DECLARED = (EventType(Perf, "Measured values alone."),)
