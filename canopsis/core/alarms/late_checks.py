"""Late checks: a check that is older than the newest check of its entity does not change the alarm.

``core/lifecycle`` returns no change for it. The alarm engine forwards it with ``late`` set, for the event log.
"""

from __future__ import annotations

from canopsis.core.alarms.alarm import Alarm


def is_late(timestamp: float, newest: float | None, now: float, alarm: Alarm | None = None) -> bool:
    """Return whether a check is older than the newest check of its entity, or than the alarm's last check.

    Future timestamps come from a clock that ran ahead. They are ignored, or the alarm would be stuck.
    """
    if alarm is not None and timestamp < alarm.last_event <= now:
        return True
    return newest is not None and timestamp < newest <= now
