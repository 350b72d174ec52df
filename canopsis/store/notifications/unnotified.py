"""Sets and clears an alarm's "nobody notified" flag, which shows that its notifications have reached nobody.

Other fields of an alarm change only through events. The flag is written directly, so that it also appears while the
broker is down. The process that handles events does not overwrite the flag, as it writes only the fields it changed.
"""

from __future__ import annotations

from collections.abc import Mapping

import msgspec

from canopsis.core.alarms.alarm import UnnotifiedMark
from canopsis.store.mongo.operations import Operation, Update


def mark_writes(via: str, marks: Mapping[str, UnnotifiedMark]) -> list[Operation]:
    """Return the writes that flag the alarms in ``marks`` as "nobody notified".

    ``via`` is the id of the alarm whose notifications reached nobody: the flagged alarm itself, or its root cause.
    Other alarms that were flagged for the same ``via`` are cleared. Writes for different ``via`` may run in any order.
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
