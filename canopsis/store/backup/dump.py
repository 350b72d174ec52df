"""Copies the database as it is at one moment, while others write to it.

No snapshot lasts as long as a large copy does. So the copy goes page by page, and a change stream tells which documents
changed meanwhile. Those are copied again, the last few from one short snapshot, whose time is that of the whole copy.
Neither memory nor the oplog must hold more than the changes during one page.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from functools import partial
from typing import Any, TypeVar

from bson import Timestamp, encode
from bson.raw_bson import RawBSONDocument
from pymongo import ReturnDocument
from pymongo.client_session import ClientSession
from pymongo.errors import OperationFailure
from pymongo.read_concern import ReadConcern

from canopsis.errors import SiteError, StoreError
from canopsis.store.backup.oplog import WRITES, Position, write_mark
from canopsis.store.backup.parts import RAW, Part, packed
from canopsis.store.coordination import leases
from canopsis.store.mongo.client import Store, refusal_of, store_errors
from canopsis.store.mongo.migrations import META

T = TypeVar("T")

PAGE = 2000
MOST_CHANGED = 50_000
"""Ids that are remembered before their documents are copied again."""

_FEW = 5000
"""So many documents a snapshot reads long before MongoDB ends it, which is after a minute."""

_ROUNDS = 8
_ATTEMPTS = 5
_BY_ID = [("_id", 1)]
_CHANGES = [{"$project": {"operationType": 1, "ns": 1, "documentKey": 1, "clusterTime": 1}}]


def site_id(db: Store) -> str:
    """Return what tells this site from others; its first backup makes it. Raises StoreError."""
    with store_errors("naming the site"):
        first = {"$setOnInsert": {"id": uuid.uuid4().hex}}
        found = db[META].find_one_and_update({"_id": "site"}, first, upsert=True, return_document=ReturnDocument.AFTER)
    return str(found["id"]) if found else ""


def dump(db: Store, put: Callable[[Part], None]) -> tuple[datetime, Position]:
    """Hand the database to ``put`` in parts; return the moment that they show, and where that is in the oplog.

    Leases are left out: they name processes that will not run when the copy is restored. Raises StoreError, SiteError.
    """
    try:
        with db.client.start_session(causal_consistency=True) as session:
            return _Copy(db, session, put).run()
    except OperationFailure as error:
        raise SiteError(f"the database refuses the backup: {refusal_of(error)}") from error


def _patiently(step: Callable[[], T]) -> T:
    """Do a step that may be repeated, also across an election."""
    attempt = store_errors("copying the database")(step)
    for _ in range(_ATTEMPTS - 1):
        try:
            return attempt()
        except StoreError:
            continue
    return attempt()


class _Copy:
    """Every read is in ``session``, so it sees all changes up to ``since``; ``changed`` has those not copied yet."""

    def __init__(self, db: Store, session: ClientSession, put: Callable[[Part], None]) -> None:
        self._db = db
        self._raw = db.with_options(codec_options=RAW)
        self._session = session
        self._put = put
        self._changed: set[tuple[str, bytes]] = set()
        self._since = _patiently(self._mark)

    def run(self) -> tuple[datetime, Position]:
        for name in _patiently(self._shapes):
            self._collection(name)
        for _ in range(_ROUNDS):
            _patiently(self._catch_up)
            if len(self._changed) <= _FEW:
                break
            self._flush()
        moment = _patiently(self._finish)
        _patiently(self._shapes)
        return moment

    def _shapes(self) -> list[str]:
        """Copy options and indexes; return the collections that hold documents."""
        names = []
        for found in sorted(self._db.list_collections(), key=lambda each: str(each["name"])):
            name, kind = found["name"], found["type"]
            if name == leases.COLLECTION or name.startswith("system."):
                continue
            if kind != "collection" or found["options"].get("capped"):
                what = "capped collection" if kind == "collection" else kind
                raise SiteError(f"{name} is a {what}, which a backup cannot hold: move it to another database")
            indexes = [index for index in self._db[name].list_indexes() if index["name"] != "_id_"]
            self._put(Part(name, "shape", 1, encode({"options": found["options"], "indexes": indexes})))
            names.append(name)
        return names

    def _collection(self, name: str) -> None:
        last = None
        while True:
            last = _patiently(partial(self._page, name, last))
            if last is None:
                return
            _patiently(self._catch_up)
            if len(self._changed) > MOST_CHANGED:
                self._flush()

    def _page(self, name: str, after: RawBSONDocument | None) -> RawBSONDocument | None:
        """Copy the documents that follow ``after``; return the last one, None at the collection's end."""
        cursor = self._raw[name].find(hint=_BY_ID, limit=PAGE, session=self._session)
        if after is not None:
            cursor.min([("_id", after["_id"])])  # $gt would see ids of one type only
        last, count = None, 0

        def documents() -> Iterator[bytes]:
            nonlocal last, count
            for count, last in enumerate(cursor, 1):
                if count > 1 or after is None or last["_id"] != after["_id"]:
                    yield bytes(last.raw)

        with cursor:
            for part in packed(name, "insert", documents()):
                self._put(part)
        return last if count == PAGE else None

    def _mark(self, session: ClientSession | None = None) -> Timestamp:
        """Write something that the change stream shows; return its time."""
        session = session or self._session
        write_mark(self._db, session)
        return session.operation_time or Timestamp(0, 0)

    def _catch_up(self, session: ClientSession | None = None) -> None:
        """Note which documents have changed until now."""
        now = self._mark(session)
        with self._raw.watch(_CHANGES, start_at_operation_time=self._since) as changes:
            for change in changes:
                self._note(change)
                if change["clusterTime"] >= now:
                    break
        self._since = now

    def _note(self, change: RawBSONDocument) -> None:
        if change["operationType"] not in WRITES:
            raise SiteError("a collection was dropped or renamed during the backup: run the backup again")
        if (name := change["ns"]["coll"]) != leases.COLLECTION:
            self._changed.add((name, bytes(change["documentKey"].raw)))

    def _flush(self) -> None:
        for name, keys in self._batches():
            _patiently(partial(self._again, name, keys))
        self._changed.clear()

    def _batches(self) -> Iterator[tuple[str, list[bytes]]]:
        for name in sorted({name for name, _ in self._changed}):
            keys = [key for collection, key in self._changed if collection == name]
            yield from ((name, keys[start : start + PAGE]) for start in range(0, len(keys), PAGE))

    def _again(self, name: str, keys: list[bytes]) -> None:
        """Replace the earlier copies of documents with what is there now, which may be nothing."""
        self._put(Part(name, "delete", len(keys), b"".join(keys)))
        ids: list[Any] = [RawBSONDocument(key, RAW)["_id"] for key in keys]
        with self._raw[name].find({"_id": {"$in": ids}}, session=self._session) as cursor:
            for part in packed(name, "insert", (bytes(document.raw) for document in cursor)):
                self._put(part)

    def _finish(self) -> tuple[datetime, Position]:
        """Copy from one snapshot all that may have changed before it."""
        self._catch_up()
        before = self._since
        with self._session.start_transaction(ReadConcern("snapshot")), self._db.client.start_session() as outside:
            self._db[META].find_one({}, session=self._session)  # the first read fixes the snapshot
            after, moment = write_mark(self._db, outside), datetime.now(UTC)
            self._catch_up(outside)
            for name, keys in self._batches():
                self._again(name, keys)
        return moment, Position((before.time, before.inc), after)
