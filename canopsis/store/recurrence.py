"""Follows a recurring problem from the alarm that a message named to its present alarm."""

from __future__ import annotations

import msgspec

from canopsis.core.alarms.alarm import Alarm
from canopsis.store import alarms
from canopsis.store.mongo.client import Store
from canopsis.store.notifications import notices


def find_current_alarm(db: Store, alarm_id: str) -> Alarm | None:
    """Return an alarm or, if it is resolved and its problem has recurred, the new alarm. Raises StoreError."""
    document = alarms.get(db, alarm_id)
    if document is None:
        return None
    alarm = msgspec.convert(document, Alarm)
    successor = None if alarm.open else alarms.open_alarms(db, [alarm.entity_id]).get(alarm.entity_id)
    if successor is not None:
        for notice in notices.of_alarms(db, [successor.id]):
            if notice.is_recurring and notice.clock.began_at < (alarm.resolved or 0.0):
                return successor
    return alarm
