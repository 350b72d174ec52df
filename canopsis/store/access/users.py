"""Stores users with their password hashes, API keys and roles.

Besides the fields of ``User``, a document has ``rev`` (incremented on each change), ``last_login``, ``key_uses``
(the time of each key's last use, by its SHA-256) and ``key_sources`` (the ids of the sources that sent with each key).
"""

import hashlib
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Literal

import msgspec
from pymongo import ASCENDING, IndexModel, ReturnDocument
from pymongo.client_session import ClientSession
from pymongo.errors import DuplicateKeyError

from canopsis.base.ids import new_id
from canopsis.core.parameters import INVISIBLE_CHARACTERS
from canopsis.core.people.links import Login
from canopsis.core.people.profile import Profile
from canopsis.core.references.fields import RoleId
from canopsis.core.role import BuiltInRole
from canopsis.core.structs import prepare
from canopsis.errors import InputError
from canopsis.store import collection_names, push, shift_record, user_contacts, views
from canopsis.store.access import revoked_keys, sessions, source_owners
from canopsis.store.access.revoked_keys import RevokedKey
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.slack import accounts as slack_accounts

COLLECTION = collection_names.USERS

INDEXES = (
    IndexModel(
        [("authkeys.sha256", ASCENDING)],
        name="one_user_a_key",
        unique=True,
        partialFilterExpression={"authkeys.sha256": {"$exists": True}},
    ),
    IndexModel(
        [("source", ASCENDING), ("subject", ASCENDING)],
        name="one_user_a_subject",
        unique=True,
        partialFilterExpression={"subject": {"$gt": ""}},
    ),
)


ADMINISTRATOR: BuiltInRole = "admin"

TOOL = collection_names.TOOL
"""The ``source`` of a tool account."""

DEFAULT_KEY_NAME = "main"

MAX_ROLES = 50

CONFIRMATION_DAYS = 30
"""How long the keys of an external user work after the provider has last confirmed that user."""

MAX_FULL_NAME_LENGTH = 200

MAX_USER_NAME_LENGTH = 64
NAME = rf"^[^ {INVISIBLE_CHARACTERS}]([^{INVISIBLE_CHARACTERS}]*[^ {INVISIBLE_CHARACTERS}])?$(?!\n)"
"""The regular expression for a valid user name."""

NAMES = f"1 to {MAX_USER_NAME_LENGTH} visible characters, with no space at either end"


class AuthKey(msgspec.Struct, frozen=True):
    """A user's API key: its name and the hex SHA-256 of the secret.

    Attributes:
        role: If set, limits the key to this role's permissions.
        until: The Unix time when it expires, or None for never.
        state_scale: The default meaning of the state numbers 0 to 3 in events sent with this key.
    """

    id: str
    sha256: str
    role: RoleId | None = None
    until: float | None = None
    created: float | None = None
    state_scale: str | None = None


class User(msgspec.Struct, kw_only=True, frozen=True):
    """A user account.

    Attributes:
        password: An argon2 hash, or empty if the user cannot log in with a password.
        source: The login provider that authenticates the user.
        subject: The user's stable id at that provider, where a name can be reassigned.
        moved_from: For a tool account that a migration made from a person's key, that person.
        sends_only: For a tool account, whether its roles give it only the rights to send. A further role ends this.
        lost_access: Why a person is no longer paged, although their login is enabled: their directory has removed
            them, or their last role was taken away. Somebody who never had a role is paged.
        keys_until: For a user of an external provider, the Unix time when their keys stop working, unless the provider
            confirms the user again.
        provided_name, provided_mail: What the provider sent last. A value that is set here lasts until that changes.
        unverified_mail: The provider's address, if the user may have chosen it freely.
        distinct_from: The similar contacts that an administrator has declared to be somebody else.
    """

    name: str = msgspec.field(name="_id")
    roles: list[RoleId] = msgspec.field(default_factory=list)
    password: str = ""
    authkeys: list[AuthKey] = msgspec.field(default_factory=list)
    enabled: bool = True
    source: str = "local"
    subject: str = ""
    full_name: str = ""
    mail: str = ""
    moved_from: str = ""
    sends_only: bool = False
    lost_access: Literal["", "removed", "no-role"] = ""
    keys_until: float | None = None
    provided_name: str = ""
    provided_mail: str = ""
    unverified_mail: str = ""
    distinct_from: list[str] = msgspec.field(default_factory=list)

    @property
    def profile(self) -> Profile:
        return Profile(self.full_name, self.mail)

    def as_login(self) -> Login:
        return Login(
            id=self.name,
            name=self.full_name,
            mail=self.mail,
            enabled=self.enabled,
            is_mail_verified=self.mail != self.unverified_mail,
            acts_everywhere=not {"operator", ADMINISTRATOR}.isdisjoint(self.roles),
            distinct_from=self.distinct_from,
        )

    @property
    def is_tool(self) -> bool:
        return self.source == TOOL

    @property
    def sends_as(self) -> str:
        """The name of its source in the formats that have none. A moved key keeps it, or its alerts would not end."""
        return self.moved_from or self.name

    @property
    def administers(self) -> bool:
        """Whether the user is an enabled person with the admin role."""
        return self.enabled and ADMINISTRATOR in self.roles and not self.is_tool

    @property
    def binding(self) -> str:
        """A hash of the user's credentials. Sessions store it, so that they end when the password changes."""
        external_id = f"\0{self.source}\0{self.subject}" if self.subject else ""
        return hashlib.sha256(f"{self.name}\0{self.password}{external_id}".encode()).hexdigest()

    def with_key(self, key: AuthKey) -> User:
        """Return a copy of this user with an API key added, replacing any key of the same name."""
        return msgspec.structs.replace(self, authkeys=[*self.without_key(key.id).authkeys, key])

    def without_key(self, key_id: str) -> User:
        return msgspec.structs.replace(self, authkeys=[authkey for authkey in self.authkeys if authkey.id != key_id])


prepare(User)


@dataclass(frozen=True, slots=True)
class UserUpdate:
    """A user before and after a change. None means that the user does not exist."""

    before: User | None
    after: User | None


def get(db: Store, name: str) -> User | None:
    return _one(db, {"_id": name})


def by_key(db: Store, sha256: str) -> User | None:
    """Return the user who owns the API key with this hash. Raises StoreError."""
    return _one(db, {"authkeys.sha256": sha256})


def all_by_key(db: Store) -> dict[str, User]:
    """Return the owner of each API key, by the key's hash. Raises StoreError."""
    with store_errors("reading users"):
        owners = [read(document) for document in db[COLLECTION].find({"authkeys.sha256": {"$exists": True}})]
    return {key.sha256: user for user in owners for key in user.authkeys}


def listing(db: Store) -> list[User]:
    with store_errors("reading users"):
        return [read(document) for document in db[COLLECTION].find().sort("_id", ASCENDING)]


def list_people(db: Store) -> list[User]:
    return [user for user in listing(db) if not user.is_tool]


def list_logins(db: Store) -> list[Login]:
    return [user.as_login() for user in list_people(db)]


def change(
    db: Store, name: str, wanted: Callable[[User | None], User | None], rev: int | None = None
) -> UserUpdate | None:
    """Create, update or delete a user in a transaction. Return None if ``rev`` is given and is not current.

    ``wanted`` maps the old user to the new one, with None (revision 0) for no user. It may be called several times, and
    may raise. Sessions from an earlier password end, and all sessions end if the user is disabled or deleted.

    Raises InputError if another user has one of the keys, or if no enabled administrator would remain; StoreError.
    """

    def write(session: ClientSession) -> UserUpdate | None:
        document = db[COLLECTION].find_one({"_id": name}, session=session)
        if rev is not None and rev != revision(document):
            return None
        old = read(document) if document else None
        new = wanted(old)
        if old is not None and new is not None:
            new = follow_roles(old, new)
        loses_admin = old is not None and old.administers and not (new and new.administers)
        if loses_admin:
            _require_other_admin(db, name, session)
        if new is None:
            db[COLLECTION].delete_one({"_id": name}, session=session)
            source_owners.assign(db, name, (), session)
        else:
            _replace(db, document, new, session)
        _record_revocations(db, document, new, session)
        if old is not None and new is None and not old.is_tool:
            user_contacts.mark_user_deleted(db, name, session)
            db[slack_accounts.COLLECTION].delete_one({"user": name}, session=session)
            db[push.COLLECTION].delete_one({"_id": name}, session=session)
        if old is None or new is None or _paging_facts(old) != _paging_facts(new):
            user_contacts.invalidate_caches(db, session)
        return UserUpdate(old, new)

    with store_errors("writing users"), db.client.start_session() as session:
        try:
            done = session.with_transaction(write)
        except DuplicateKeyError as error:
            problem = "a key of {value} is already in use"
            raise InputError("authkeys", name, "keys that no other user has", problem=problem) from error
    if done is not None:
        sessions.end(db, name, bound_to=done.after.binding if done.after and done.after.enabled else None)
    if done is not None and done.after is None:
        views.delete_of(db, name)
    if done is not None and done.after is not None:
        _update_contacts(db, done.before, done.after)
    return done


def follow_roles(old: User, new: User) -> User:
    """Update the fields that depend on how a user's roles have changed."""
    if not set(new.roles) <= set(old.roles):
        lost_access = "" if new.lost_access == "no-role" else new.lost_access
        return msgspec.structs.replace(new, sends_only=False, lost_access=lost_access)
    if old.roles and not new.roles and not new.lost_access:
        return msgspec.structs.replace(new, lost_access="no-role")
    return new


def _paging_facts(user: User) -> tuple[object, ...]:
    """Return what paging depends on. The roles decide who is in the default fallback, and for which alarms."""
    return user.enabled, user.lost_access, user.roles, user.mail if user.administers else None


def _record_revocations(db: Store, stored: Document | None, new: User | None, session: ClientSession) -> None:
    """Remember each key that a change takes away from a user."""
    old = read(stored) if stored else None
    before, after = ({key.sha256 for key in user.authkeys} if user else set() for user in (old, new))
    now = time.time()
    revoked = []
    if stored and old:
        revoked = [
            RevokedKey(
                sha256=key.sha256,
                id=new_id(now),
                user=old.name,
                name=key.id,
                revoked=now,
                roles=old.roles,
                limit=key.role,
                sends_as=old.sends_as,
                sources=sources_of_key(stored, key),
            )
            for key in old.authkeys
            if key.sha256 not in after
        ]
    revoked_keys.update(db, session, revoked=revoked, added=after - before)


def sources_of_key(stored: Document, key: AuthKey) -> list[str]:
    """Return the ids of the sources that have sent with a key, given the document of its user."""
    return list(stored.get("key_sources", {}).get(key.sha256, ()))


def _update_contacts(db: Store, before: User | None, after: User) -> None:
    """Pass a change on to the user's contacts. Link a new user to the contact that is certainly the same person."""
    if after.is_tool:
        return
    if before is not None:
        user_contacts.follow(db, after.name, before.profile, after.profile)
    elif after.mail:
        for pair in user_contacts.find_pairs(db, list_logins(db)):
            if pair.login == after.name and pair.doubt is None:
                user_contacts.link(db, pair.contact, after.name, author=after.name)


def read(document: Document) -> User:
    return msgspec.convert(document, User)


def revision(document: Document | None) -> int:
    """Return a user document's revision: 0 if there is no document, and 1 if it predates the ``rev`` field."""
    return int(document.get("rev", 1)) if document else 0


def _require_other_admin(db: Store, name: str, session: ClientSession) -> None:
    """Raise InputError unless another enabled administrator exists."""
    others: Document = {"_id": {"$ne": name}, "enabled": True, "roles": ADMINISTRATOR, "source": {"$ne": TOOL}}
    # Write instead of read, so that two administrators who remove each other concurrently conflict.
    if db[COLLECTION].find_one_and_update(others, {"$inc": {"rev": 1}}, session=session) is None:
        detail = f"{name} is the last enabled user with the role {ADMINISTRATOR}: give it to another one first"
        raise InputError("roles", name, f"another enabled user with the role {ADMINISTRATOR}", detail)


def _replace(db: Store, stored: Document | None, new: User, session: ClientSession) -> None:
    """Replace a user's document, and keep what was recorded about the last login and the use of each key."""
    old = stored or {}
    keys = {key.sha256 for key in new.authkeys}
    noted = {
        field: {key: value for key, value in old.get(field, {}).items() if key in keys}
        for field in ("key_uses", "key_sources")
    }
    noted |= {"last_login": old["last_login"]} if "last_login" in old else {}
    document = msgspec.to_builtins(new) | noted | {"rev": revision(stored) + 1}
    db[COLLECTION].replace_one({"_id": new.name}, document, upsert=True, session=session)


def save(db: Store, user: User) -> bool:
    """Create or replace a user. Return False if nothing changed. Raises InputError, StoreError."""
    done = change(db, user.name, lambda _old: user)
    return done is not None and done.before != done.after


def note_login(db: Store, name: str) -> None:
    with store_errors("writing users"):
        db[COLLECTION].update_one({"_id": name}, {"$currentDate": {"last_login": True}})


def note_key(db: Store, sha256: str, at: float) -> None:
    """Record the Unix time of an API key's last use. Raises StoreError."""
    with store_errors("writing users"):
        used = {f"key_uses.{sha256}": datetime.fromtimestamp(at, UTC)}
        db[COLLECTION].update_one({"authkeys.sha256": sha256}, {"$max": used})


def admit(db: Store, user: User) -> User | None:
    """Create or update a user who logged in through an external provider. Return None if the name is taken.

    An existing user keeps their name, API keys and enabled flag. Raises StoreError.
    """
    theirs = {"source": user.source, "subject": user.subject}
    with store_errors("writing users"):
        before = db[COLLECTION].find_one(theirs)
        facts = _provided_facts(user, read(before) if before else None)
        kept = {name: value for name, value in msgspec.to_builtins(user).items() if name not in facts | theirs}
        stored = before if before and all(before.get(name) == value for name, value in facts.items()) else None
        if before is None or before.get("lost_access"):
            # Their contact may become active again, also that of a deleted login with the same name.
            shift_record.close_now(db)
        # With two concurrent first logins of the same user, one gets a duplicate key error, so try twice.
        for _ in range(0 if stored else 2):
            with suppress(DuplicateKeyError):
                change = {"$set": facts, "$inc": {"rev": 1}, "$setOnInsert": kept}
                stored = db[COLLECTION].find_one_and_update(
                    theirs, change, upsert=True, return_document=ReturnDocument.AFTER
                )
                break
        if stored and (not before or _paging_facts(read(before)) != _paging_facts(read(stored))):
            user_contacts.invalidate_caches(db)
    if stored:
        _update_contacts(db, read(before) if before else None, read(stored))
    return read(stored) if stored else None


def _provided_facts(provided: User, stored: User | None) -> Document:
    """Return the fields that a login through a provider sets."""
    facts: Document = {
        "roles": provided.roles,
        "keys_until": provided.keys_until,
        "lost_access": "",
        "provided_name": provided.full_name,
        "provided_mail": provided.mail,
        "unverified_mail": provided.unverified_mail,
    }
    if stored is None or stored.provided_name != provided.full_name:
        facts["full_name"] = provided.full_name
    if stored is None or stored.provided_mail != provided.mail:
        facts["mail"] = provided.mail
    return facts


def key_deadline(now: float) -> float:
    """Return ``keys_until`` for a user who is confirmed now. It changes once a day, so few logins write it."""
    return (now // 86_400 + CONFIRMATION_DAYS + 1) * 86_400


def find_with_access(db: Store, source: str) -> list[User]:
    """Return the enabled users of a login provider who have a key, a session or a contact. Raises StoreError."""
    with store_errors("reading users"):
        names = [*db[sessions.COLLECTION].distinct("user"), *(one.user_name for one in user_contacts.read_contacts(db))]
        has_access: list[Document] = [{"authkeys.0": {"$exists": True}}, {"_id": {"$in": names}}]
        return list(map(read, db[COLLECTION].find({"source": source, "enabled": True, "$or": has_access})))


def suspend(db: Store, name: str, *, stops_pages: bool) -> None:
    """End the sessions of an external user, and stop their keys until the provider confirms them. Raises StoreError."""
    fields: Document = {"keys_until": 0} | ({"lost_access": "removed"} if stops_pages else {})
    change(db, name, lambda user: user and msgspec.structs.replace(user, **fields))
    sessions.end(db, name)


def start_key_deadlines(db: Store) -> None:
    """Migration: count the external users as confirmed today. Raises StoreError."""
    with store_errors("writing users"):
        external: Document = {"source": {"$nin": [None, "local", TOOL]}, "keys_until": None}
        db[COLLECTION].update_many(external, {"$set": {"keys_until": key_deadline(time.time())}})


def adopt_roles(db: Store) -> None:
    """Migration: give each user with a single ``role`` a ``roles`` list. Raises StoreError.

    ``role`` stays, because the old web servers go on accepting events until the engines run again.
    """
    with store_errors("writing users"):
        had: Document = {"role": {"$exists": True}, "roles": {"$exists": False}}
        db[COLLECTION].update_many(had, [{"$set": {"roles": ["$role"]}}])


def _one(db: Store, condition: Document) -> User | None:
    with store_errors("reading users"):
        document = db[COLLECTION].find_one(condition)
    return read(document) if document else None
