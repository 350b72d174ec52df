"""The status of an alarm, derived from its state and from operator actions."""

from __future__ import annotations

from canopsis.core.alarms.alarm import Unstable

STATES = ("ok", "warning", "critical", "unknown")
"""What the states 0 to 3 are called."""

WEIGHTS = (0, 1, 3, 2)
"""How bad each state is: an unknown one is worse than a warning."""

OFF = 0
ONGOING = 1
STEALTHY = 2
"""A problem was over at once."""
FLAPPING = 3
"""The problem comes and goes."""
CANCELLED = 4
NO_EVENTS = 5
"""Nothing was heard of the entity for too long."""

NAMES = {OFF: "off", ONGOING: "ongoing", STEALTHY: "stealthy", FLAPPING: "flapping", CANCELLED: "cancelled"} | {
    NO_EVENTS: "no events"
}
"""What each status is called."""


def status_of(state: int, cancelled: bool, silent: bool = False, unstable: Unstable | None = None) -> int:
    """Return the status of an alarm in ``state`` (0..3)."""
    if cancelled:
        return CANCELLED
    if silent:
        return NO_EVENTS
    if unstable is not None:
        return unstable.status
    return ONGOING if state else OFF
