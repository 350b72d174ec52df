"""Replaces the database with a backup.

During a restore, the ``meta`` collection names the backup and has no schema version, so engines wait and migrations do
not run. At the end, one rename puts the backup's ``meta`` in place.
"""

import time
from collections.abc import Iterable
from dataclasses import dataclass, replace

import msgspec
from bson import decode
from pymongo import timeout
from pymongo.errors import BulkWriteError, OperationFailure

from canopsis.errors import SiteError, StoreError
from canopsis.store import expiry
from canopsis.store.backup import access, oplog
from canopsis.store.backup.access import AccessReport, KeptAccess
from canopsis.store.backup.parts import Part
from canopsis.store.coordination import leases
from canopsis.store.mongo import fences, indexes
from canopsis.store.mongo.client import Store, has_only_duplicates, rejection_reason, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.settings import Retention
from canopsis.store.runbooks.restore import abandon_runs
from canopsis.store.schema import META, RESTORE

_NEXT_META = "meta_restored"
_REHEARSAL = "restore_rehearsal"
_REHEARSAL_SECONDS = 30.0


@dataclass(frozen=True, slots=True)
class RestoreTarget:
    """The database that a restore would overwrite.

    Attributes:
        site: The installation's id, or empty if it was never backed up.
        restoring: The id of the backup whose restore has not finished, if any.
    """

    site: str
    has_data: bool
    restoring: str


def inspect_target(db: Store) -> RestoreTarget:
    """Inspect the database that a restore would overwrite. Raises StoreError."""
    with store_errors("looking at the database"):
        meta = {document["_id"]: document for document in db[META].find()}
        names = set(_names(db)) - {META, leases.COLLECTION, fences.COLLECTION}
        has_data = any(db[name].find_one({}, {"_id": 1}) for name in names)
    return RestoreTarget(meta.get("site", {}).get("id", ""), has_data, meta.get(RESTORE, {}).get("backup", ""))


def available_bytes(db: Store) -> int | None:
    """Return the disk space available for a restore on the primary: free space, plus the data that it replaces.

    Returns None if MongoDB does not report it, as for a database that does not exist. Raises StoreError.
    """
    with store_errors("measuring the database"):
        stats = db.command("dbStats")
    if stats.get("fsTotalSize", 0) <= 0:
        return None
    return int(stats["fsTotalSize"] - stats["fsUsedSize"] + stats["totalSize"])


def rehearse(db: Store) -> None:
    """Raise SiteError unless the replica set can commit a write and an index build, which a restore needs.

    The test uses the leases collection, which backups and point-in-time restores ignore.
    """
    collection = db[leases.COLLECTION]
    try:
        with store_errors("test write"), timeout(_REHEARSAL_SECONDS):
            # An index on an empty collection is built without the other members.
            collection.replace_one({"_id": _REHEARSAL}, {}, upsert=True)
            indexes.build(db, collection.name, [{"name": _REHEARSAL, "key": {_REHEARSAL: 1}}])
            indexes.drop(db, collection.name, [_REHEARSAL])
            collection.delete_one({"_id": _REHEARSAL})
    except (StoreError, OperationFailure) as error:
        raise SiteError(
            "the restore could not finish, so nothing was deleted. Check that a majority of the MongoDB members "
            f"run, replicate and have free disk space, then run it again. Cause: {error}"
        ) from error


def load(
    db: Store, backup: str, parts: Iterable[Part], retention: Retention | None = None, *, kept: KeptAccess | None = None
) -> AccessReport:
    """Replace the database with a backup. It is safe to interrupt and run again. Raises StoreError and SiteError.

    Each collection gets the longer of its retention in the backup and ``retention``. ``kept`` names the collections
    that stay as they are.
    """
    kept = kept or KeptAccess()
    min_ttl_seconds = expiry.configured_seconds(retention) if retention else {}
    try:
        with store_errors("restoring the database"):
            _empty(db, backup, kept)
            archived_indexes: dict[str, list[Document]] = {}
            for part in parts:
                _apply(db, replace(part, collection=kept.load_target(part.collection)), archived_indexes)
            # Indexes come last, because only the complete copy is sure to satisfy a unique index.
            for name, wanted in archived_indexes.items():
                if name in min_ttl_seconds:
                    _extend_ttl(wanted, min_ttl_seconds[name])
                if wanted:
                    indexes.build(db, name, wanted)
            abandon_runs(db, time.time())
            report = access.merge(db, kept)
            db[_NEXT_META].rename(META, dropTarget=True)
    except OperationFailure as error:
        raise SiteError(f"the database rejected the restore: {rejection_reason(error)}; see MongoDB's log") from error
    return report


def _extend_ttl(archived_indexes: list[Document], min_seconds: int) -> None:
    # The migration would extend it too, but MongoDB can delete documents as soon as the index exists.
    for index in archived_indexes:
        if index["name"] == expiry.INDEX:
            index["expireAfterSeconds"] = max(index["expireAfterSeconds"], min_seconds)


def _names(db: Store) -> list[str]:
    return [name for name in db.list_collection_names() if not name.startswith("system.")]


def _empty(db: Store, backup: str, kept: KeptAccess) -> None:
    marker = {"backup": backup, "kept": msgspec.to_builtins(kept), "roles": access.find_roles(db, kept)}
    db[META].replace_one({"_id": RESTORE}, marker, upsert=True)
    db[META].delete_one({"_id": "schema"})
    for name in _names(db):
        if name != META and name not in kept.collections:
            db.drop_collection(name)


def _apply(db: Store, part: Part, archived_indexes: dict[str, list[Document]]) -> None:
    name = _NEXT_META if part.collection == META else part.collection
    if part.kind == "shape":
        shape: Document = decode(part.data)
        if not db.list_collection_names(filter={"name": name}):
            db.command("create", name, **shape["options"])
        archived_indexes[name] = shape["indexes"]
    elif part.kind == "delete":
        db[name].delete_many({"_id": {"$in": [key["_id"] for key in part.documents()]}})
    elif part.kind == "change":
        writes = [oplog.write_of(change) for change in part.documents()]
        db[name].bulk_write(writes, bypass_document_validation=True)
    else:
        _insert(db, name, part)


def _insert(db: Store, name: str, part: Part) -> None:
    try:
        db[name].insert_many(part.documents(), ordered=False, bypass_document_validation=True)
    except BulkWriteError as error:
        # A document that changed before its page was read is in the backup twice.
        if not has_only_duplicates(error):
            raise
