"""Writes the mark "nobody notified" on alarms.

Other fields of an alarm change only through events. This one is written directly, so that it also appears while the
broker is down. The worker never writes it, and updates only the fields that it has changed.
"""

from __future__ import annotations

from collections.abc import Mapping

import msgspec

from canopsis.core.alarms.alarm import UnnotifiedMark
from canopsis.store.mongo.operations import Operation, Update


def marking(via: str, marks: Mapping[str, UnnotifiedMark]) -> list[Operation]:
    """Return the writes that set "nobody notified" on the alarms in ``marks``, attributed to the alarm ``via``.

    Any other mark attributed to ``via`` is cleared. Writes for different ``via`` alarms may run in any order.
    """
    alarm_ids_by_mark: dict[UnnotifiedMark, list[str]] = {}
    for alarm_id, mark in marks.items():
        alarm_ids_by_mark.setdefault(mark, []).append(alarm_id)

    no_longer_marked = {"unnotified.via": via, "_id": {"$nin": sorted(marks)}}
    writes: list[Operation] = [Update(no_longer_marked, {"$set": {"unnotified": None}, "$inc": {"rev": 1}})]
    for mark, alarm_ids in alarm_ids_by_mark.items():
        document = msgspec.to_builtins(mark)
        not_yet_marked = {"_id": {"$in": sorted(alarm_ids)}, "open": True, "unnotified": {"$ne": document}}
        writes.append(Update(not_yet_marked, {"$set": {"unnotified": document}, "$inc": {"rev": 1}}))
    return writes
