"""Reads who can be on call: the absences, and the contacts whose user is disabled or deleted.

The record of shifts reads this while a rule or a user is saved, so this module does not import theirs.
"""

from collections.abc import Collection
from contextlib import suppress

from canopsis.core.on_call import absences, contact
from canopsis.core.on_call.absences import Attendance
from canopsis.core.on_call.inactive import InactiveContact, UserState
from canopsis.core.rules.rule import ConfigKind, ConfigObject, parse
from canopsis.errors import InvalidRule
from canopsis.store.collection_names import DELETED_USER, RULES, TOOL, USERS
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document


def read_usable[D: ConfigObject](db: Store, kind: ConfigKind[D], ids: Collection[str] | None = None) -> dict[str, D]:
    """Return the items of a kind by id, without those that this release cannot use. Raises StoreError."""
    wanted: Document = {"kind": kind.name} if ids is None else {"kind": kind.name, "id": {"$in": list(ids)}}
    items = {}
    with store_errors("reading rules"):
        for stored in db[RULES].find(wanted, ["id", "rule"]):
            with suppress(InvalidRule):
                items[stored["id"]] = parse(kind.struct, stored["rule"])
    return items


def read_attendance(db: Store) -> Attendance:
    """Return all absences, and who can be on call. Raises StoreError."""
    with store_errors("reading contacts"):
        contact_ids = set(db[RULES].distinct("id", {"kind": contact.KIND.name}))
    inactive_ids = {inactive.id for inactive in find_inactive(db)}
    return Attendance.of(read_usable(db, absences.KIND).values(), contact_ids - inactive_ids)


def find_inactive(db: Store) -> list[InactiveContact]:
    """Return the contacts whose user is deleted or has no access, sorted by id. Raises StoreError."""
    with store_errors("reading contacts"):
        without_access = {"$or": [{"enabled": False}, {"lost_access": {"$gt": ""}}], "source": {"$ne": TOOL}}
        disabled: dict[str, UserState] = {
            user["_id"]: user["lost_access"] if user.get("enabled", True) else "disabled"
            for user in db[USERS].find(without_access, ["enabled", "lost_access"])
        }
        marked = {"kind": contact.KIND.name, DELETED_USER: {"$gt": ""}}
        deleted_user_of = {stored["id"]: stored[DELETED_USER] for stored in db[RULES].find(marked)}
        if not disabled and not deleted_user_of:
            return []
        recreated = db[USERS].distinct("_id", {"_id": {"$in": list(deleted_user_of.values())}})
        linked = db[RULES].distinct("id", {"kind": contact.KIND.name, "rule.user": {"$in": list(disabled)}})

    inactive = []
    for _, person in sorted(read_usable(db, contact.KIND, {*linked, *disabled, *deleted_user_of}).items()):
        user, name = person.user_name, person.name or person.id
        if user in disabled:
            inactive.append(InactiveContact(person.id, name, user, disabled[user]))
        elif user not in recreated and deleted_user_of.get(person.id) == user:
            inactive.append(InactiveContact(person.id, name, user, "deleted"))
    return inactive
