"""Reads from the oplog what happened to the database after a copy, and does that again.

A change stream reads it: that needs no further right, and gives the writes of a transaction once it is committed.
Updates come as the oplog has them, and the server applies them as a secondary does, so documents end byte for byte.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import UTC, datetime

from bson import Timestamp
from bson.raw_bson import RawBSONDocument
from pymongo import DeleteOne, ReplaceOne, UpdateOne
from pymongo.client_session import ClientSession
from pymongo.errors import OperationFailure

from canopsis.errors import SiteError
from canopsis.store.backup.parts import PART_BYTES, RAW, Part, packed
from canopsis.store.coordination import leases
from canopsis.store.mongo.client import Store, refusal_of, store_errors
from canopsis.store.mongo.migrations import META, RESTORE
from canopsis.store.mongo.operations import Document

WRITES = ("insert", "update", "replace", "delete")

_MARK = "backup"
_HISTORY_LOST = (280, 286)
_FIELDS = ("operationType", "ns", "wallTime", "documentKey", "fullDocument", "rawUpdateDescription")
_WANTED: list[Document] = [
    {"$match": {"$or": [{"ns.coll": {"$ne": leases.COLLECTION}}, {"documentKey._id": _MARK}]}},
    {"$project": dict.fromkeys(_FIELDS, 1)},
]
_NOT_HERE = (
    "the oplog does not reach back to this backup: it was overwritten since, or these are other database servers. "
    "Use a later backup, or restore without a time"
)


@dataclass(frozen=True, slots=True)
class Position:
    """Where a copy stands in the oplog: after the timestamp ``since``, and before the write of ``mark``.

    The copy may have some of the changes between the two. They are made so that doing them again does no harm.
    """

    since: tuple[int, int]
    mark: str


def write_mark(db: Store, session: ClientSession | None = None) -> str:
    """Write something that a change stream shows, and that no other oplog has; return it."""
    mark = uuid.uuid4().hex
    db[leases.COLLECTION].replace_one({"_id": _MARK}, {"mark": mark}, upsert=True, session=session)
    return mark


def read(db: Store, position: Position, until: datetime, put: Callable[[Part], None]) -> None:
    """Hand ``put`` the changes after the copy at ``position``, up to ``until``. Raises StoreError and SiteError."""
    held: dict[str, list[bytes]] = {}
    size = 0
    try:
        with store_errors("reading the oplog"):
            for change in _changes(db, position, until):
                held.setdefault(change["ns"]["coll"], []).append(bytes(change.raw))
                if (size := size + len(change.raw)) >= PART_BYTES:
                    _hand_over(held, put)
                    size = 0
    except OperationFailure as error:
        why = _NOT_HERE if error.code in _HISTORY_LOST else f"the database refuses its oplog: {refusal_of(error)}"
        raise SiteError(why) from error
    _hand_over(held, put)


def write_of(change: RawBSONDocument) -> DeleteOne | ReplaceOne[Document] | UpdateOne:
    """Return the write that does ``change`` again."""
    key = {"_id": {"$eq": change["documentKey"]["_id"]}}
    if change["operationType"] == "delete":
        return DeleteOne(key)
    if change["operationType"] == "update":
        return UpdateOne(key, [{"$_internalApplyOplogUpdate": {"oplogUpdate": change["rawUpdateDescription"]}}])
    return ReplaceOne(key, change["fullDocument"], upsert=True)


def _hand_over(held: dict[str, list[bytes]], put: Callable[[Part], None]) -> None:
    while held:
        name, changes = held.popitem()
        for part in packed(name, "change", changes):
            put(part)


def _changes(db: Store, position: Position, until: datetime) -> Iterator[RawBSONDocument]:
    """A replica set that is younger than the copy gives its whole oplog without a word: only the mark tells."""
    now, is_ours = write_mark(db), False
    stream = {"startAtOperationTime": Timestamp(*position.since), "showRawUpdateDescription": True}
    with db.with_options(codec_options=RAW).aggregate([{"$changeStream": stream}, *_WANTED]) as changes:
        for change in changes:
            at = change["wallTime"].replace(tzinfo=UTC)
            if is_ours and at > until:
                return
            if what := _break(change):
                why = f"at {at.isoformat(timespec='milliseconds')}, {what}: choose an earlier time, or a later backup"
                raise SiteError(why if is_ours else _NOT_HERE)
            if change["ns"]["coll"] != leases.COLLECTION:
                yield change
            elif (mark := change.get("fullDocument", {}).get("mark")) == now:
                why = f"that time has not come, the database's clock says {at:%FT%TZ}: choose an earlier one"
                raise SiteError(why if is_ours else _NOT_HERE)
            else:
                is_ours = is_ours or mark == position.mark
    raise SiteError(_NOT_HERE)


def _break(change: RawBSONDocument) -> str:
    """Return what happened, when it cannot be done again."""
    name = change.get("ns", {}).get("coll", "the database")
    if change["operationType"] not in WRITES:
        return f"{name} was dropped or renamed"
    if name == META and change["documentKey"]["_id"] in ("schema", RESTORE):
        return "the database was migrated or restored"
    return ""
