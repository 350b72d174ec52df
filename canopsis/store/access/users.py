"""Users with their passwords, keys and roles.

A document also has ``rev``, raised with each change, and what is noted of the use of an account: ``last_login``, and in
``key_uses`` by the SHA-256 of a key when it was used last.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime

import msgspec
from pymongo import ASCENDING, IndexModel, ReturnDocument
from pymongo.client_session import ClientSession
from pymongo.errors import DuplicateKeyError

from canopsis.core.parameters import UNSEEN
from canopsis.core.rules.role import Shipped
from canopsis.core.structs import prepare
from canopsis.errors import InputError
from canopsis.store import views
from canopsis.store.access import sessions
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document

COLLECTION = "users"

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


ADMINISTRATOR: Shipped = "admin"

MOST_NAME = 64
NAME = rf"^[^ {UNSEEN}]([^{UNSEEN}]*[^ {UNSEEN}])?$(?!\n)"
"""What the name of a user is."""

NAMES = f"1 to {MOST_NAME} visible characters, with no space at either end"


class AuthKey(msgspec.Struct, frozen=True):
    """A key of a user: its name and the hex SHA-256 of the secret.

    ``role`` is the most that it gives, where that is less than its user may; ``until`` is when it ends, in seconds
    since the epoch, None for never, and ``created`` when it was made, where that is known.
    ``state_scale`` is that of events sent with it which name none.
    """

    id: str
    sha256: str
    role: str | None = None
    until: float | None = None
    created: float | None = None
    state_scale: str | None = None


class User(msgspec.Struct, kw_only=True, frozen=True):
    """A user. ``roles`` are names of roles; ``password`` is an argon2 hash, empty for no login by password.

    ``source`` is the provider that vouches for who this is, ``subject`` the id there: a name may change hands.
    """

    name: str = msgspec.field(name="_id")
    roles: list[str] = msgspec.field(default_factory=lambda: ["reader"])
    password: str = ""
    authkeys: list[AuthKey] = msgspec.field(default_factory=list)
    enabled: bool = True
    source: str = "local"
    subject: str = ""
    full_name: str = ""
    mail: str = ""

    @property
    def administers(self) -> bool:
        """Whether they may do everything now."""
        return self.enabled and ADMINISTRATOR in self.roles

    @property
    def binding(self) -> str:
        """What a session is bound to: another password, also of a new user of the same name, has another one."""
        whose = f"\0{self.source}\0{self.subject}" if self.subject else ""
        return hashlib.sha256(f"{self.name}\0{self.password}{whose}".encode()).hexdigest()

    def with_key(self, key: AuthKey) -> User:
        """Return this user with a key, in place of the one of its name."""
        return msgspec.structs.replace(self, authkeys=[*self.without_key(key.id).authkeys, key])

    def without_key(self, key_id: str) -> User:
        """Return this user without the key of that name."""
        return msgspec.structs.replace(self, authkeys=[each for each in self.authkeys if each.id != key_id])


prepare(User)


@dataclass(frozen=True, slots=True)
class UserUpdate:
    """What a user was, and is now; None where there is none."""

    before: User | None
    after: User | None


def get(db: Store, name: str) -> User | None:
    """Return a user by name. Raises StoreError."""
    return _one(db, {"_id": name})


def by_key(db: Store, sha256: str) -> User | None:
    """Return the user who has the key with this hash. Raises StoreError."""
    return _one(db, {"authkeys.sha256": sha256})


def listing(db: Store) -> list[User]:
    """Return all users by name. Raises StoreError."""
    with store_errors("reading users"):
        return [read(found) for found in db[COLLECTION].find().sort("_id", ASCENDING)]


def change(
    db: Store, name: str, wanted: Callable[[User | None], User | None], rev: int | None = None
) -> UserUpdate | None:
    """Make of a user what ``wanted`` returns of them, None for nobody; ``rev`` is the revision that is changed.

    Returns None when they have another revision; 0 is that of nobody. Sessions that began with another password end;
    all do when the user is disabled or gone. ``wanted`` may be asked several times, and raise.

    Raises InputError when another user has one of the keys, and for the last enabled administrator; StoreError.
    """

    def write(session: ClientSession) -> UserUpdate | None:
        found = db[COLLECTION].find_one({"_id": name}, session=session)
        if rev is not None and rev != revision(found):
            return None
        old = read(found) if found else None
        new = wanted(old)
        if old is not None and old.administers and not (new and new.administers):
            _demand_another(db, name, session)
        if new is None:
            db[COLLECTION].delete_one({"_id": name}, session=session)
        else:
            _replace(db, found, new, session)
        return UserUpdate(old, new)

    with store_errors("writing users"), db.client.start_session() as session:
        try:
            done = session.with_transaction(write)
        except DuplicateKeyError as error:
            raise InputError("authkeys", name, "keys that no other user has") from error
    if done is not None:
        sessions.end(db, name, bound_to=done.after.binding if done.after and done.after.enabled else None)
    if done is not None and done.after is None:
        views.delete_of(db, name)
    return done


def read(document: Document) -> User:
    """Return the user that is stored so, also before ``adopt_roles`` has run."""
    if "role" in document:
        document = {"roles": [document["role"]]} | document
    return msgspec.convert(document, User)


def revision(document: Document | None) -> int:
    """Return the revision of a user as stored; those of earlier releases have none."""
    return int(document.get("rev", 1)) if document else 0


def _demand_another(db: Store, name: str, session: ClientSession) -> None:
    """Raise InputError unless another enabled user may do everything."""
    others: Document = {"_id": {"$ne": name}, "enabled": True, "roles": ADMINISTRATOR}
    # It is written to: of two who take each other away at once, one is refused.
    if db[COLLECTION].find_one_and_update(others, {"$inc": {"rev": 1}}, session=session) is None:
        detail = f"{name} is the last enabled user with the role {ADMINISTRATOR}: give it to another one first"
        raise InputError("roles", name, f"another enabled user with the role {ADMINISTRATOR}", detail)


def _replace(db: Store, found: Document | None, new: User, session: ClientSession) -> None:
    """Store a user in place of the document ``found``; what is noted of the account and of its keys stays."""
    old = found or {}
    keys = {key.sha256 for key in new.authkeys}
    noted = {"key_uses": {key: at for key, at in old.get("key_uses", {}).items() if key in keys}}
    noted |= {"last_login": old["last_login"]} if "last_login" in old else {}
    document = msgspec.to_builtins(new) | noted | {"rev": revision(found) + 1}
    db[COLLECTION].replace_one({"_id": new.name}, document, upsert=True, session=session)


def save(db: Store, user: User) -> bool:
    """Make or replace a user; False when it was the same already. Raises what ``change`` raises."""
    done = change(db, user.name, lambda _old: user)
    return done is not None and done.before != done.after


def note_login(db: Store, name: str) -> None:
    """Keep when a user logged in last: now. Raises StoreError."""
    with store_errors("writing users"):
        db[COLLECTION].update_one({"_id": name}, {"$currentDate": {"last_login": True}})


def note_key(db: Store, sha256: str, at: float) -> None:
    """Keep when a key was used last, in seconds since the epoch. Raises StoreError."""
    with store_errors("writing users"):
        used = {f"key_uses.{sha256}": datetime.fromtimestamp(at, UTC)}
        db[COLLECTION].update_one({"authkeys.sha256": sha256}, {"$max": used})


def admit(db: Store, user: User) -> User | None:
    """Make a user from outside, or bring the one of the same subject up to date; None when the name is another's.

    The name, the keys and whether they are enabled stay as they are. Raises StoreError.
    """
    facts = {"roles": user.roles, "full_name": user.full_name, "mail": user.mail}
    kept = {name: value for name, value in msgspec.to_builtins(user).items() if name not in facts}
    theirs = {"source": kept.pop("source"), "subject": kept.pop("subject")}
    with store_errors("writing users"):
        found = db[COLLECTION].find_one(theirs | facts)
        # Of two first logins at once one finds the name taken, by itself: it looks once more.
        for _ in range(0 if found else 2):
            with suppress(DuplicateKeyError):
                change = {"$set": facts, "$inc": {"rev": 1}, "$setOnInsert": kept}
                found = db[COLLECTION].find_one_and_update(
                    theirs, change, upsert=True, return_document=ReturnDocument.AFTER
                )
                break
    return read(found) if found else None


def adopt_roles(db: Store) -> None:
    """Give each user of an earlier release, who had one role, a list of it. Raises StoreError.

    The role stays until the user is changed: web servers of that release go by it while a site is updated.
    """
    with store_errors("writing users"):
        had: Document = {"role": {"$exists": True}, "roles": {"$exists": False}}
        db[COLLECTION].update_many(had, [{"$set": {"roles": ["$role"]}}])


def _one(db: Store, condition: Document) -> User | None:
    with store_errors("reading users"):
        found = db[COLLECTION].find_one(condition)
    return read(found) if found else None
