"""The database's schema version, and the marker of an unfinished restore.

Every process reads them. They are apart from ``migrations``, which imports the module of every collection.
"""

from canopsis.store.mongo.client import Store, store_errors

VERSION = 12
"""The schema version of this release: at least the number of the last step in ``migrations.STEPS``.

Raise it, even without a step, if a release stores or sends anything that the previous one cannot read, or stops reading
anything that it writes. Only a new version makes the upgrade stop all old engines first.
"""

META = "meta"
RESTORE = "restore"
"""The id of the document in ``meta`` that exists while a restore is unfinished."""


def version(db: Store) -> int:
    """Return the database's schema version, or 0 if it was never initialised. Raises StoreError."""
    with store_errors("reading the version"):
        document = db[META].find_one({"_id": "schema"})
    return int(document["version"]) if document else 0


def has_unfinished_restore(db: Store) -> bool:
    """Return whether a restore is running or was interrupted. Raises StoreError."""
    with store_errors("checking for a restore"):
        return db[META].find_one({"_id": RESTORE}) is not None
