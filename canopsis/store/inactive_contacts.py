"""Finds the contacts whose user is disabled or deleted.

A missing user counts as deleted only if ``user_contacts.mark_user_deleted`` saw it go, because it may be one that has
not logged in yet.
The result changes only with the version of the contacts, so callers can cache it for as long as they cache those.
"""

from __future__ import annotations

from msgspec import structs

from canopsis.core.notifications import notification_settings
from canopsis.core.on_call import contact, rota, team
from canopsis.core.on_call.inactive import InactiveContact, find_dependents
from canopsis.core.rules import notification
from canopsis.store import rules, user_contacts
from canopsis.store.access import users
from canopsis.store.live_rules import parse_usable
from canopsis.store.mongo.client import Store, store_errors

_REFERRING_KINDS = (contact.KIND, rota.KIND, team.KIND, notification.KIND, notification_settings.KIND)


def find_ids(db: Store) -> tuple[str, ...]:
    """Return the sorted ids of the contacts whose user is disabled or deleted. Raises StoreError."""
    return tuple(document.id for document in _find(db))


def find_in_use(db: Store, now: float) -> list[InactiveContact]:
    """Return the contacts of disabled or deleted users that rotas, teams or rules still use. Raises StoreError."""
    inactive = _find(db)
    stored = rules.read_if_changed(db, [kind.name for kind in _REFERRING_KINDS], {}) if inactive else None
    if stored is None:
        return []
    by_kind = {kind.name: dict(parse_usable(kind, stored.of_kind[kind.name])) for kind in _REFERRING_KINDS}
    completed = (structs.replace(contact, used_by=find_dependents(contact.id, by_kind, now)) for contact in inactive)
    return [contact for contact in completed if contact.used_by]


def _find(db: Store) -> list[InactiveContact]:
    with store_errors("reading contacts"):
        disabled = db[users.COLLECTION].distinct("_id", {"enabled": False, "source": {"$ne": users.TOOL}})
        marked = {"kind": contact.KIND.name, rules.DELETED_USER: {"$gt": ""}}
        deleted_user_of = {stored["id"]: stored[rules.DELETED_USER] for stored in db[rules.COLLECTION].find(marked)}
        if not disabled and not deleted_user_of:
            return []
        recreated = db[users.COLLECTION].distinct("_id", {"_id": {"$in": list(deleted_user_of.values())}})

    inactive = []
    candidates = {"$or": [{"rule.user": {"$in": disabled}}, {"id": {"$in": [*disabled, *deleted_user_of]}}]}
    for person in user_contacts.read_contacts(db, candidates):
        user, name = person.user_name, person.name or person.id
        if user in disabled:
            inactive.append(InactiveContact(person.id, name, user, "disabled"))
        elif user not in recreated and deleted_user_of.get(person.id) == user:
            inactive.append(InactiveContact(person.id, name, user, "deleted"))
    return inactive
