"""Detects check results that arrive out of order.

A check that is older than the newest one of its entity is logged with ``late`` set, but does not change the alarm.
"""

from __future__ import annotations

from canopsis.core.alarms.alarm import Alarm


def is_late(timestamp: float, newest: float | None, now: float, alarm: Alarm | None = None) -> bool:
    """Return whether a check is older than the newest check of its entity, or than the alarm's last check.

    A stored time in the future is ignored. Otherwise one sender with a fast clock would make all new checks late.
    """
    if alarm is not None and timestamp < alarm.last_event <= now:
        return True
    return newest is not None and timestamp < newest <= now
