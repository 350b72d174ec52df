"""Routes for API keys. Users manage their own under ``/me``, and user administrators manage all keys."""

from datetime import UTC, datetime
from functools import partial
from typing import Annotated, Any

import msgspec
from flask import Response, request

from canopsis.api.auth import Identity
from canopsis.api.auth.providers.authkey import MAX_KEY_LIFETIME, digest, given_key, new_key
from canopsis.api.http.body import body_of, text, word
from canopsis.api.http.call import Call
from canopsis.api.http.crud import DeletedItem
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import one, page_of
from canopsis.core.events.fields import SCALES
from canopsis.core.references.fields import Login, RoleId
from canopsis.core.rules.rule import Time
from canopsis.errors import InputError, RequestError
from canopsis.store.access import accounts, revoked_keys, users
from canopsis.store.access.accounts import KeyQuery, OwnKeyQuery
from canopsis.store.access.revoked_keys import RevokedKeyQuery
from canopsis.store.access.users import MAX_USER_NAME_LENGTH, AuthKey, User

MAX_KEYS_PER_USER = 100

_KEY_SEGMENT = {"key_id": "Name of the key."}
_NOT_FOUND = {404: "There is no such key."}
_CREATE_RESPONSES = {
    201: "The key is created. Its secret is shown only in this response.",
    409: "A key with this name already exists.",
}


class OwnKeyRequest(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """An API key to create. The optional ``role`` limits its permissions, and the optional ``until`` is its expiry."""

    id: Annotated[str, word("Name of the key, such as the tool that uses it.")]
    role: Annotated[RoleId, text("A role that limits the key to fewer rights than its user has.", 64)] = ""
    until: Time | None = None
    state_scale: Annotated[
        str, text("Default meaning of states 0 to 3 in events sent with this key.", 64, allowed=SCALES)
    ] = ""


class UserKeyRequest(OwnKeyRequest, kw_only=True):
    """An API key to create for a given user."""

    user: Annotated[Login, text("The owner of the key.", MAX_USER_NAME_LENGTH)]


class ApiKey(msgspec.Struct, kw_only=True):
    """An API key. ``last_used`` may lag by up to a minute."""

    id: str
    user: Login
    role: str | None
    until: datetime | None
    created: datetime | None
    last_used: datetime | None
    state_scale: str | None


class CreatedApiKey(ApiKey, kw_only=True):
    """A newly created API key, including its secret."""

    authkey: str


class RevokedApiKey(msgspec.Struct, kw_only=True):
    """A key that was revoked or replaced, or whose user was deleted. A post with it raises its source's alarm."""

    id: str
    user: Login
    name: str
    revoked: datetime
    sources: list[str]


def declare(resource: Resource) -> None:
    """Add the API key routes to the users resource. Permission to update a user also covers that user's keys."""
    write: dict[str, Any] = {"verb": "update", "role": "admin"}
    creates: dict[str, Any] = {"answer": CreatedApiKey, "answers": _CREATE_RESPONSES, "shown_once": True}
    revokes: dict[str, Any] = {"answer": DeletedItem, "answers": _NOT_FOUND}
    segments = {"user_id": "The owner of the key."} | _KEY_SEGMENT
    resource.get("/keys", "List the keys of all users.", role="admin", query=KeyQuery, answer=ApiKey)(list_keys)
    resource.post("/keys", "Create a key for a user.", body=body_of(UserKeyRequest), **write | creates)(create_key)
    resource.delete("/keys/<user_id>/<key_id>", "Revoke a key.", segments=segments, **write | revokes)(revoke_key)
    resource.listing(
        "/revoked-keys",
        "List the revoked keys whose posts raise an alarm.",
        revoked_keys.listing,
        RevokedKeyQuery,
        role="admin",
        answer=RevokedApiKey,
    )
    resource.delete(
        "/revoked-keys/<revocation_id>",
        "Ignore the posts with a revoked key. It stays revoked.",
        segments={"revocation_id": "Its id in the list of revoked keys."},
        **write | revokes,
    )(ignore_revoked_key)
    own: dict[str, Any] = {"own": True, "verb": "update"}
    resource.get("/me/keys", "List your own keys.", own=True, query=OwnKeyQuery, answer=ApiKey)(list_own_keys)
    resource.post("/me/keys", "Create a key for yourself.", body=body_of(OwnKeyRequest), **own | creates)(
        create_own_key
    )
    resource.delete("/me/keys/<key_id>", "Revoke one of your keys.", segments=_KEY_SEGMENT, **own | revokes)(
        revoke_own_key
    )


def list_keys(call: Call) -> Response:
    return page_of(call.ask(accounts.keys, call.query))


def list_own_keys(call: Call) -> Response:
    return page_of(
        call.ask(accounts.keys, KeyQuery(user=call.user, search=call.query.search, paging=call.query.paging))
    )


def create_key(call: Call) -> Response:
    requested: UserKeyRequest = call.body
    return _create(call, requested.user, requested)


def create_own_key(call: Call) -> Response:
    return _create(call, call.user, call.body)


def revoke_key(call: Call) -> Response:
    return _revoke(call, call.path["user_id"])


def revoke_own_key(call: Call) -> Response:
    return _revoke(call, call.user)


def ignore_revoked_key(call: Call) -> Response:
    revocation_id = call.path["revocation_id"]
    ignored = call.ask(revoked_keys.ignore, revocation_id)
    if ignored is None:
        detail = f"there is no revoked key {revocation_id}; check the id in the list of revoked keys"
        raise RequestError(404, detail, {"field": "revocation_id", "value": revocation_id})
    call.changes["before"] = ignored
    return one(DeletedItem(revocation_id))


def _create(call: Call, name: str, requested: OwnKeyRequest) -> Response:
    """Create an API key for a user. The key cannot have more permissions than the caller."""
    user = call.ask(users.get, name)
    if user is None:
        raise InputError.not_found("user", name, "an existing user")
    if user.is_tool and name == call.user:
        # Whoever had stolen its key could otherwise make one that outlasts the revocation.
        raise RequestError(403, f"the tool {name} cannot create keys; ask an administrator")
    _check_key_limits(call, user, requested)
    until = requested.until.timestamp() if requested.until else None
    key, secret = new_key(requested.id, requested.role or None, until, call.now, requested.state_scale or None)
    call.ask(users.change, name, partial(_add_key, key))
    facts = accounts.key_facts(name, key)
    call.changes["after"] = facts
    return one(facts | {"authkey": secret}, 201)


def _revoke(call: Call, name: str) -> Response:
    key_id = call.path["key_id"]
    user = call.ask(users.get, name)
    api_key = next((key for key in user.authkeys if key.id == key_id), None) if user else None
    if api_key is None:
        detail = f"{name} has no key {key_id}; check the id in the user's list of keys"
        raise RequestError(404, detail, {"field": "key_id", "value": key_id})
    call.ask(users.change, name, lambda old: old and old.without_key(key_id))
    call.changes["before"] = accounts.key_facts(name, api_key)
    return one(DeletedItem(key_id))


def _add_key(key: AuthKey, user: User | None) -> User | None:
    """Return the user with the key added. Raises RequestError (409) if the user has a key of that name."""
    if user is None:
        return None
    if any(authkey.id == key.id for authkey in user.authkeys):
        members = {"field": "id", "value": key.id, "allowed": "a name that no key of this user has"}
        raise RequestError(409, f"{user.name} already has a key {key.id}: revoke it first", members)
    if len(user.authkeys) >= MAX_KEYS_PER_USER:
        allowed = f"at most {MAX_KEYS_PER_USER} keys per user: revoke one first"
        problem = f"the user has reached the limit of {MAX_KEYS_PER_USER} keys"
        raise InputError("id", key.id, allowed, problem=problem, advice="Revoke one first")
    return user.with_key(key)


def _check_key_limits(call: Call, user: User, requested: OwnKeyRequest) -> None:
    """Reject a new key that would exceed the caller's permissions or outlive the caller's own key.

    Raises InputError, RequestError (403).
    """
    roles = tuple(user.roles)
    call.site.roles.require_rights_of_user(call.identity, Identity(user.name, roles, "authkey", requested.role or None))
    check_expiry(call, requested.until)


def check_expiry(call: Call, until: datetime | None) -> None:
    """Validate the expiry of a new key, which must not outlive the caller's. Raises InputError, RequestError (403)."""
    if until is not None and not 0 < until.timestamp() - call.now <= MAX_KEY_LIFETIME:
        allowed = f"a future time, at most {MAX_KEY_LIFETIME // 86400} days from now"
        raise InputError("until", until.isoformat(), allowed)
    caller_expiry = _caller_key_expiry(call)
    if caller_expiry is not None and (until is None or until.timestamp() > caller_expiry):
        latest = datetime.fromtimestamp(caller_expiry, UTC).isoformat()
        allowed = f"{latest} at the latest, when the key used for this request expires"
        detail = f"until: the new key would outlive the one that creates it. Use {allowed}."
        raise RequestError(403, detail, {"field": "until", "allowed": allowed})


def _caller_key_expiry(call: Call) -> float | None:
    """Return the expiry time of the API key that authenticated this request, or None if there is none."""
    if call.identity is None or call.identity.via != "authkey":
        return None
    caller = call.ask(users.get, call.user)
    used = digest(given_key(request) or "")
    return next((key.until for key in caller.authkeys if key.sha256 == used), None) if caller else None
