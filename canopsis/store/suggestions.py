"""Reads the alarm history from which configuration changes are suggested, and stores rejected suggestions."""

from collections.abc import Collection
from typing import NamedTuple

import msgspec
from pymongo import DESCENDING

from canopsis.core.entities.entity import id_of
from canopsis.core.grouping.node import BASE_FIELDS
from canopsis.core.subject import names_in
from canopsis.core.suggestions.history import PastAlarm, past_alarm
from canopsis.core.suggestions.suggestion import SuggestionRejection
from canopsis.store import alarms, entities
from canopsis.store.mongo.client import Store, store_errors

REJECTIONS = "rejected_suggestions"

MAX_ALARMS = 50_000

_FIELDS = BASE_FIELDS | {"entity_id", "created", "resolved", "muted", "cause", "initial_output", "steps"}
_BATCH_SIZE = 2000


class AlarmPast(NamedTuple):
    """The alarms that opened from ``since`` on. ``since`` is later than requested if there were too many alarms."""

    alarms: list[PastAlarm]
    since: float


def read_past_alarms(db: Store, since: float, now: float, fields: Collection[str] = ()) -> AlarmPast:
    """Return the newest alarms that opened since a Unix time.

    ``fields`` names additional alarm fields to load. Raises StoreError.
    """
    wanted = {"open": {"$in": [True, False]}, "created": {"$gte": since}}
    shown = sorted(_FIELDS.union(field for field in fields if field.isidentifier()))
    with store_errors("reading alarms"):
        cursor = db[alarms.COLLECTION].find(wanted, shown, batch_size=_BATCH_SIZE)
        newest = cursor.sort("created", DESCENDING).limit(MAX_ALARMS)
        past_alarms = [past_alarm(document, now) for document in newest]
    return AlarmPast(past_alarms, past_alarms[-1].opened if len(past_alarms) == MAX_ALARMS else since)


def parents_of(db: Store, hosts: Collection[str]) -> dict[str, list[str]]:
    """Map each host name to the names of its parent hosts. Unknown hosts are left out. Raises StoreError."""
    by_id = entities.by_ids(db, [id_of(host) for host in hosts])
    return {
        names_in(entity_id)[1]: [names_in(parent)[1] for parent in entity.get("parents", ())]
        for entity_id, entity in by_id.items()
        if not entity.get("deleted")
    }


def rejections(db: Store) -> dict[str, SuggestionRejection]:
    with store_errors("reading suggestions"):
        return {document["_id"]: msgspec.convert(document, SuggestionRejection) for document in db[REJECTIONS].find()}


def reject(db: Store, suggestion_id: str, rejection: SuggestionRejection) -> None:
    with store_errors("rejecting a suggestion"):
        db[REJECTIONS].replace_one({"_id": suggestion_id}, msgspec.to_builtins(rejection), upsert=True)


def restore(db: Store, suggestion_id: str) -> bool:
    """Undo the rejection of a suggestion. Return False if it was not rejected. Raises StoreError."""
    with store_errors("restoring a suggestion"):
        return bool(db[REJECTIONS].delete_one({"_id": suggestion_id}).deleted_count)
