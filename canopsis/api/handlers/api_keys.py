"""API keys: the caller's under ``/me``, and all keys for callers who may manage users."""

from __future__ import annotations

from datetime import UTC, datetime
from functools import partial
from typing import Annotated, Any

import msgspec
from flask import Response, request

from canopsis.api.auth import Identity
from canopsis.api.auth.providers.authkey import LONGEST, digest, given_key, new_key
from canopsis.api.http.body import body_of, text, word
from canopsis.api.http.call import Call
from canopsis.api.http.crud import Deleted
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import one, page_of
from canopsis.core.events.fields import SCALES
from canopsis.core.rules.rule import Time
from canopsis.errors import InputError, RequestError
from canopsis.store.access import accounts, users
from canopsis.store.access.accounts import KeyQuery, OwnKeyQuery
from canopsis.store.access.users import MOST_NAME, AuthKey, User

MOST_KEYS = 100
"""Of one user."""

_ADDRESS = {"key_id": "Name of the key."}
_NONE = {404: "There is no such key."}
_MADE = {
    201: "The key is created. Its secret is shown only in this response.",
    409: "A key with this name already exists.",
}


class OwnKey(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """A new key. ``role`` limits its rights and ``until`` is its expiry; both are optional."""

    id: Annotated[str, word("Name of the key, such as the tool that uses it.")]
    role: Annotated[str, text("A role that limits the key to fewer rights than its user has.", 64)] = ""
    until: Time | None = None
    state_scale: Annotated[
        str, text("Default meaning of states 0 to 3 in events sent with this key.", 64, allowed=SCALES)
    ] = ""


class NewKey(OwnKey, kw_only=True):
    """A new key for a user."""

    user: Annotated[str, text("The owner of the key.", MOST_NAME)]


class Key(msgspec.Struct, kw_only=True):
    """An API key. ``last_used`` may be a minute behind."""

    id: str
    user: str
    role: str | None
    until: datetime | None
    created: datetime | None
    last_used: datetime | None
    state_scale: str | None


class MadeKey(Key, kw_only=True):
    """A new key, with its secret."""

    authkey: str


def declare(resource: Resource) -> None:
    """Add the calls for keys to ``resource``: whoever may change a user may change their keys."""
    write: dict[str, Any] = {"verb": "update", "role": "admin"}
    made: dict[str, Any] = {"answer": MadeKey, "answers": _MADE, "shown_once": True}
    gone: dict[str, Any] = {"answer": Deleted, "answers": _NONE}
    whose = {"user_id": "The owner of the key."} | _ADDRESS
    resource.get("/keys", "List the keys of all users.", role="admin", query=KeyQuery, answer=Key)(keys)
    resource.post("/keys", "Create a key for a user.", body=body_of(NewKey), **write | made)(make_key)
    resource.delete("/keys/<user_id>/<key_id>", "Revoke a key.", segments=whose, **write | gone)(revoke_key)
    own: dict[str, Any] = {"own": True, "verb": "update"}
    resource.get("/me/keys", "List your own keys.", own=True, query=OwnKeyQuery, answer=Key)(own_keys)
    resource.post("/me/keys", "Create a key for yourself.", body=body_of(OwnKey), **own | made)(make_own_key)
    resource.delete("/me/keys/<key_id>", "Revoke one of your keys.", segments=_ADDRESS, **own | gone)(revoke_own_key)


def keys(call: Call) -> Response:
    """Return keys of all users."""
    return page_of(call.ask(accounts.keys, call.query))


def own_keys(call: Call) -> Response:
    """Return the keys of who asks."""
    return page_of(call.ask(accounts.keys, KeyQuery(user=call.user, paging=call.query.paging)))


def make_key(call: Call) -> Response:
    """Make a key for a user."""
    wish: NewKey = call.body
    return _made(call, wish.user, wish)


def make_own_key(call: Call) -> Response:
    """Make a key for who asks."""
    return _made(call, call.user, call.body)


def revoke_key(call: Call) -> Response:
    """Take a key of a user away."""
    return _revoked(call, call.path["user_id"])


def revoke_own_key(call: Call) -> Response:
    """Take a key of who asks away."""
    return _revoked(call, call.user)


def _made(call: Call, name: str, wish: OwnKey) -> Response:
    """Make a key that gives no more than who asks has."""
    user = call.ask(users.get, name)
    if user is None:
        raise InputError("user", name, "an existing user")
    _demand(call, user, wish)
    until = wish.until.timestamp() if wish.until else None
    key, secret = new_key(wish.id, wish.role or None, until, call.now, wish.state_scale or None)
    call.ask(users.change, name, partial(_with, key))
    facts = accounts.key_facts(name, key)
    call.changes["after"] = facts
    return one(facts | {"authkey": secret}, 201)


def _revoked(call: Call, name: str) -> Response:
    key_id = call.path["key_id"]
    user = call.ask(users.get, name)
    found = next((key for key in user.authkeys if key.id == key_id), None) if user else None
    if found is None:
        raise RequestError(404, f"{name} has no key {key_id}", {"field": "key_id", "value": key_id})
    call.ask(users.change, name, lambda old: old and old.without_key(key_id))
    call.changes["before"] = accounts.key_facts(name, found)
    return one(Deleted(key_id))


def _with(key: AuthKey, user: User | None) -> User | None:
    """Return ``user`` with another key. Raises RequestError (409) for one that has its name already."""
    if user is None:
        return None
    if any(each.id == key.id for each in user.authkeys):
        members = {"field": "id", "value": key.id, "allowed": "a name that no key of this user has"}
        raise RequestError(409, f"{user.name} already has a key {key.id}: revoke it first", members)
    if len(user.authkeys) >= MOST_KEYS:
        raise InputError("id", key.id, f"at most {MOST_KEYS} keys per user: revoke one first")
    return user.with_key(key)


def _demand(call: Call, user: User, wish: OwnKey) -> None:
    """Raise InputError or RequestError (403) for a key that gives more, or lasts longer, than what it is asked with."""
    if wish.role:
        call.site.roles.demand_known({"role": wish.role})
    if wish.until is not None and not 0 < wish.until.timestamp() - call.now <= LONGEST:
        raise InputError("until", wish.until.isoformat(), f"a future time, at most {LONGEST // 86400} days from now")
    roles = tuple(user.roles)
    call.site.roles.demand_as_much(call.identity, Identity(user.name, roles, "authkey", wish.role or None))
    end = _end(call)
    if end is not None and (wish.until is None or wish.until.timestamp() > end):
        allowed = (
            f"{datetime.fromtimestamp(end, UTC).isoformat()} at the latest, when the key used for this request expires"
        )
        raise RequestError(403, f"until: {allowed}", {"field": "until", "allowed": allowed})


def _end(call: Call) -> float | None:
    """Return when the key ends that the request comes with, None for never."""
    if call.identity is None or call.identity.via != "authkey":
        return None
    asker = call.ask(users.get, call.user)
    used = digest(given_key(request) or "")
    return next((key.until for key in asker.authkeys if key.sha256 == used), None) if asker else None
