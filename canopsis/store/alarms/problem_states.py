"""Finds alarms by paging status (waiting, paged, muted or not notified), which is computed and not stored."""

from __future__ import annotations

from collections import defaultdict

import msgspec

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.notifications.paging.notice import Notice
from canopsis.core.notifications.why.problem_state import ALARM_FIELDS, derive_problem_state
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.pages import Condition
from canopsis.store.notifications import notices
from canopsis.store.notifications.rule_targets import read_rule_targets

_BATCH_SIZE = 2000

_FIELDS = [*(field.encode_name for field in msgspec.structs.fields(Alarm) if field.required), *ALARM_FIELDS]


def find_ids_by_state(db: Store, collection: str, wanted: Condition) -> dict[str, list[str]]:
    """Map each paging status, such as "paged", to the ids of the matching non-OK alarms. Raises StoreError."""
    ids_by_state: dict[str, list[str]] = defaultdict(list)
    targets = read_rule_targets(db)
    failing = {"$and": [{"open": True, "state": {"$gt": 0}}, wanted]}
    with store_errors("reading alarms"), db[collection].find(failing, _FIELDS, batch_size=_BATCH_SIZE) as cursor:
        while batch := msgspec.convert(cursor.to_list(_BATCH_SIZE), list[Alarm]):
            cause_ids = {alarm.cause.alarm_id for alarm in batch if alarm.cause is not None}
            documents = list(db[collection].find({"_id": {"$in": sorted(cause_ids)}}, _FIELDS))
            causes = {cause.id: cause for cause in msgspec.convert(documents, list[Alarm])}
            notices_of: dict[str, list[Notice]] = defaultdict(list)
            for notice in notices.of_alarms(db, {*cause_ids, *(alarm.id for alarm in batch)}):
                notices_of[notice.alarm_id].append(notice)

            for alarm in batch:
                cause_id = "" if alarm.cause is None else alarm.cause.alarm_id
                derived = derive_problem_state(
                    alarm, causes.get(cause_id), notices_of[alarm.id] + notices_of[cause_id], targets=targets
                )
                if derived is not None:
                    ids_by_state[derived.state].append(alarm.id)
    return ids_by_state
