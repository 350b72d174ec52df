"""Keeps a restore from reviving access that was revoked after the backup.

When a site restores its own backup, the collections that grant access stay as they are. The backup's copies are loaded
beside them, and contribute only what the site has deleted without a decision about access. Roles
share their collection with the rules, so they wait in the marker of the restore.
"""

from collections.abc import Sequence
from contextlib import suppress

import msgspec
from pymongo.errors import DuplicateKeyError

from canopsis.core.role import KIND as ROLE
from canopsis.core.status_pages.status_page import KIND as STATUS_PAGE
from canopsis.store import push, rules
from canopsis.store.access import sessions, source_owners, users
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.notifications import ack_links
from canopsis.store.schema import META, RESTORE
from canopsis.store.slack import accounts as slack_accounts
from canopsis.store.status_pages import LINKS, subscribers

_COLLECTIONS = (
    users.COLLECTION,
    "revoked_keys",
    source_owners.COLLECTION,
    sessions.COLLECTION,
    slack_accounts.COLLECTION,
    push.COLLECTION,
    push.KEYS,
    ack_links.KEYS,
    subscribers.COLLECTION,
    subscribers.OPT_OUTS,
    LINKS,
)
_PAGE_FIELDS = {subscribers.COLLECTION: "page", subscribers.OPT_OUTS: "page", LINKS: "_id"}
"""For each collection that belongs to status pages, the field with the id of the page."""


class KeptAccess(msgspec.Struct, frozen=True):
    """What a restore leaves as it is.

    Attributes:
        collections: The names of the collections that are not replaced.
        pages: The ids of the status pages that the site had before the restore.
    """

    collections: Sequence[str] = ()
    pages: Sequence[str] = ()

    @property
    def has_users(self) -> bool:
        return users.COLLECTION in self.collections

    def load_target(self, collection: str) -> str:
        """Return the collection into which the backup's ``collection`` is loaded."""
        return f"{collection}_restored" if collection in self.collections else collection


class AccessReport(msgspec.Struct, frozen=True):
    """What an operator must check after a restore.

    Attributes:
        disabled_users: Users who were deleted after the backup. They are back, disabled and without keys.
        unchecked_pages: Status pages whose subscribers come from the backup, so some may have unsubscribed since.
    """

    disabled_users: list[str]
    unchecked_pages: list[str]


def find_kept(db: Store, site: str) -> KeptAccess:
    """Return what the database knows better than a backup of the site with the id ``site``. Raises StoreError."""
    with store_errors("looking at the database"):
        if db[META].find_one({"_id": "site", "id": site}) is None:
            return KeptAccess()
        if interrupted := db[META].find_one({"_id": RESTORE}):
            return msgspec.convert(interrupted.get("kept", {}), KeptAccess)
        # A site always has an administrator, so one without users has lost data, and knows nothing for sure.
        if db[users.COLLECTION].find_one() is None:
            return KeptAccess()
        present = db.list_collection_names()
        return KeptAccess([name for name in _COLLECTIONS if name in present], _page_ids(db))


def find_roles(db: Store, kept: KeptAccess) -> list[Document]:
    """Return the roles that must survive the restore."""
    if interrupted := db[META].find_one({"_id": RESTORE}):
        return list(interrupted.get("roles", ()))
    return list(db[rules.COLLECTION].find({"kind": ROLE.name})) if kept.has_users else []


def merge(db: Store, kept: KeptAccess) -> AccessReport:
    """Add what the kept collections need from the backup's copies, and drop the copies. It is safe to repeat."""
    disabled_users = _add_deleted_users(db, kept) if kept.has_users else []
    if kept.has_users:
        db[rules.COLLECTION].delete_many({"kind": ROLE.name})
        if roles := find_roles(db, kept):
            db[rules.COLLECTION].insert_many(roles)
    if sessions.COLLECTION not in kept.collections:
        db[sessions.COLLECTION].delete_many({})

    # Deleting a page deletes its subscribers and its link, so they come back with the page.
    pages = _page_ids(db)
    returning_pages = sorted(set(pages) - set(kept.pages))
    for name, field in _PAGE_FIELDS.items():
        if name in kept.collections:
            db[name].delete_many({field: {"$nin": pages}})
            for document in db[kept.load_target(name)].find({field: {"$in": returning_pages}}):
                db[name].replace_one({"_id": document["_id"]}, document, upsert=True)

    for name in kept.collections:
        db.drop_collection(kept.load_target(name))
    pages_from_backup = returning_pages if subscribers.COLLECTION in kept.collections else pages
    unchecked_pages = db[subscribers.COLLECTION].distinct("page", {"page": {"$in": pages_from_backup}})
    return AccessReport(disabled_users, sorted(unchecked_pages))


def _add_deleted_users(db: Store, kept: KeptAccess) -> list[str]:
    """Bring back the deleted users without access, because the restored rotas and rules may name them."""
    added = []
    for user in db[kept.load_target(users.COLLECTION)].find().sort("_id"):
        # A duplicate is a user who still exists, by name or by identity at a login provider.
        with suppress(DuplicateKeyError):
            db[users.COLLECTION].insert_one(user | {"enabled": False, "authkeys": []})
            added.append(user["_id"])
    return added


def _page_ids(db: Store) -> list[str]:
    return list(db[rules.COLLECTION].distinct("id", {"kind": STATUS_PAGE.name}))
