"""Lists users and their API keys, without the hashes of passwords and keys."""

import re
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from typing import Annotated

from canopsis.core.matching import pattern
from canopsis.core.matching.search import all_words
from canopsis.core.parameters import flag, text, words
from canopsis.core.references.fields import ROLE, refers_to
from canopsis.core.subject import entity_label
from canopsis.store.access import users
from canopsis.store.access.users import AuthKey, User, revision
from canopsis.store.mongo.client import Store, store_errors
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Listing, Page, Query, build_filter, check_paging, date_of, fetch, search

_LIST = Listing(users.COLLECTION, {"id": "_id"}, "id", ("id",))
_SEARCHED = ("_id", "full_name", "mail")

_OWN_SOURCE = re.compile(r"connector:(canopsis[^/]*|Engine|console)/")
"""Matches the sources of Canopsis's own commands, engines and console, which need no account of their own."""


class UserQuery(Query, frozen=True):
    """Filters for the list of users."""

    LIST = _LIST

    role: Annotated[str | None, text("Only users with this role.", 64), refers_to(ROLE)] = None
    source: Annotated[str | None, text("Only users of this login provider, such as `local`.", 64)] = None
    enabled: Annotated[bool | None, flag("Only users who are, or are not, enabled.")] = None
    search: Annotated[str, words("Words to find in the name, the full name or the mail address.")] = ""


class OwnKeyQuery(Query, frozen=True):
    """A query for the current user's own API keys."""

    LIST = _LIST

    search: Annotated[str, words("Words to find in the name, the user or the role.")] = ""


class KeyQuery(OwnKeyQuery, frozen=True):
    """A query for the API keys of all users, or of one user."""

    user: Annotated[str | None, text("Only keys of this user.", users.MAX_USER_NAME_LENGTH)] = None


def listing(db: Store, query: UserQuery) -> Page:
    """Return a page of users by name. Raises InputError, StoreError."""
    condition = build_filter(roles=query.role, source=query.source, enabled=query.enabled) | search(
        query.search, _SEARCHED
    )
    page = fetch(db, _LIST, condition, query.paging)
    return replace(page, data=list(map(_to_api, page.data)))


def get(db: Store, name: str) -> Document | None:
    with store_errors("reading users"):
        document = db[users.COLLECTION].find_one({"_id": name})
    return _to_api(document) if document else None


def read_all(db: Store) -> dict[str, Document]:
    """Return all users by name. Raises StoreError."""
    with store_errors("reading users"):
        return {document["_id"]: _to_api(document) for document in db[users.COLLECTION].find()}


def facts_of(user: User) -> Document:
    """Return a user's fields for the API, without secrets: only whether a password is set, and the key names."""
    return {
        "id": user.name,
        "roles": user.roles,
        "enabled": user.enabled,
        "full_name": user.full_name,
        "mail": user.mail,
        "source": user.source,
        "has_password": bool(user.password),
        "keys": [key.id for key in user.authkeys],
    }


def keys(db: Store, query: KeyQuery) -> Page:
    """Return a page of API keys, sorted by user and key name. Raises InputError, StoreError."""
    check_paging(query.paging)
    having: Document = {"authkeys.0": {"$exists": True}} | build_filter(_id=query.user)
    with store_errors("reading users"):
        all_keys = [key for document in db[users.COLLECTION].find(having).sort("_id") for key in _keys_of(document)]
    all_keys = list(filter(pattern.compile(all_words(query.search, ("id", "user", "role"))), all_keys))
    end = query.paging.skip + query.paging.limit
    more = query.paging.limit > 0 and end < len(all_keys)
    return Page(len(all_keys), all_keys[query.paging.skip : end], next=end if more else None)


def key_facts(user: str, key: AuthKey, used: datetime | None = None) -> Document:
    """Return the fields of an API key that are safe to show, which excludes its hash."""
    return {
        "id": key.id,
        "user": user,
        "role": key.role,
        "until": date_of(key.until),
        "created": date_of(key.created),
        "last_used": used,
        "state_scale": key.state_scale,
    }


def _keys_of(stored: Document) -> Iterator[Document]:
    used = stored.get("key_uses", {})
    user = users.read(stored)
    for key in sorted(user.authkeys, key=lambda key: key.id):
        yield key_facts(user.name, key, used.get(key.sha256))


def describe_cut_off(shown: Document) -> list[str]:
    """Return a warning that names what stops working without a person's login, if anything does."""
    if not shown["connected_tools"] or shown["source"] == users.TOOL:
        return []
    return [
        f"Without the login {shown['id']}, these tools are cut off: {', '.join(shown['connected_tools'])}. "
        "Give each its own account: canopsis tool add NAME"
    ]


def _find_connected_tools(stored: Document, user: User) -> list[str]:
    """Return the sources that send with a user's keys. A key that is used for something else stands for its program."""
    names: set[str] = set()
    for key in user.authkeys:
        if source_ids := users.sources_of_key(stored, key):
            names.update(entity_label(source_id) for source_id in source_ids if not _OWN_SOURCE.match(source_id))
        elif key.sha256 in stored.get("key_uses", {}):
            names.add(f"{user.name}/{key.id}")
    return sorted(names)


def _to_api(stored: Document) -> Document:
    user = users.read(stored)
    return facts_of(user) | {
        "connected_tools": _find_connected_tools(stored, user),
        "last_login": stored.get("last_login"),
        "rev": revision(stored),
    }
