"""Stores the older steps (history entries) of each alarm as a linked list of immutable segments.

``{_id, segments: [{alarm_id, older: id of the previous segment or "", steps: oldest first}]}``

All segments of one batch share a document, because the overhead per document outweighs its content. It is written
before the alarms that point to it, in the same transaction. A segment id is the document id plus an index. In documents
of earlier releases, the document itself is the only segment.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

import msgspec

from canopsis.core.alarms.alarm import Step
from canopsis.core.alarms.steps import Segment
from canopsis.core.structs import prepare
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document, Insert

COLLECTION = "alarm_steps"

_SEPARATOR = "."

prepare(Segment)


def segment_id(document: str, place: int) -> str:
    """Return the id of the segment at index ``place`` of a document."""
    return f"{document}{_SEPARATOR}{place}"


def document_of(segment: str) -> str:
    return segment.partition(_SEPARATOR)[0]


def insert(document: str, segments: Sequence[Segment]) -> Insert:
    """Return the insert that stores ``segments`` as one document, in the same transaction as their alarms."""
    found = [msgspec.to_builtins(segment) for segment in segments]
    for each in found:
        del each["_id"]
    return Insert({"_id": document, "segments": found}, guarded=True)


def erase(db: Store, alarm_ids: Sequence[str]) -> None:
    """Delete the older steps of these alarms. It scans the collection. Raises StoreError."""
    own: Document = {"$in": list(alarm_ids)}
    # A segment's id contains its array index. Blank it instead of removing it, so that the others keep their ids.
    empty = {"alarm_id": "", "older": "", "steps": []}
    with store_errors("deleting steps of alarms"):
        db[COLLECTION].delete_many({"segments": {"$exists": True, "$not": {"$elemMatch": {"alarm_id": {"$not": own}}}}})
        db[COLLECTION].update_many(
            {"segments.alarm_id": own}, {"$set": {"segments.$[own]": empty}}, array_filters=[{"own.alarm_id": own}]
        )


def get(db: Store, segment: str) -> Document | None:
    document, _, place = segment.partition(_SEPARATOR)
    if not (place or "0").isdecimal():
        return None
    with store_errors("reading steps of an alarm"):
        found = db[COLLECTION].find_one({"_id": document}, {"segments": {"$slice": [int(place or 0), 1]}})
    own = [] if found is None else found.get("segments", [found])
    return {**own[0], "_id": segment} if own else None


def get_many(db: Store, segment_ids: Collection[str]) -> dict[str, Document]:
    """Return the archived chunks (segments) of alarm history with these ids, by id. Raises StoreError."""
    with store_errors("reading steps of alarms"):
        found = db[COLLECTION].find({"_id": {"$in": sorted(set(map(document_of, segment_ids)))}})
        documents = {each["_id"]: each.get("segments", [each]) for each in found}
    places = ((each, *each.partition(_SEPARATOR)[::2]) for each in segment_ids)
    return {name: documents[document][int(place or 0)] for name, document, place in places if document in documents}


def read_older_steps(db: Store, alarm_id: str, newest: str, most: int) -> tuple[list[Document], str] | None:
    """Return an alarm's older steps in chronological order, and the id of the next older segment ("" if none).

    Reads backwards from the segment ``newest`` until it has at least ``most`` steps. Returns None if the alarm has no
    such segment. Raises StoreError.
    """
    found: list[Document] = []
    following = newest
    while following and len(found) < most:
        segment = get(db, following)
        if segment is None or segment["alarm_id"] != alarm_id:
            return None
        found = segment["steps"] + found
        following = segment["older"]
    return found, following


def steps_of_events(db: Store, newest: str, event_ids: Collection[str]) -> list[Step]:
    """Return the archived history entries of an alarm that the given events created. Raises StoreError.

    The search goes backwards from the archive chunk with the id ``newest``, and stops at the first without a match.
    """
    found: list[Step] = []
    for segment in _chain(db, newest):
        own = [step for step in segment.steps if step.e in event_ids]
        if not own:
            break
        found = own + found
    return found


def _chain(db: Store, newest: str) -> Iterator[Segment]:
    following = newest
    while following:
        document = get(db, following)
        if document is None:
            return
        segment = msgspec.convert(document, Segment)
        following = segment.older
        yield segment
