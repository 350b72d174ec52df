"""Manage users: their names, roles and whether they are enabled."""

from collections.abc import Mapping
from datetime import datetime
from functools import partial
from typing import Annotated, Any

import msgspec

from canopsis.api.access import api_keys, password_change, tools
from canopsis.api.access.password_change import new_password
from canopsis.api.auth import Identity
from canopsis.api.auth.passwords import hash_password
from canopsis.api.http import slashes
from canopsis.api.http.body import read_struct, text
from canopsis.api.http.call import Call
from canopsis.api.http.crud import Crud
from canopsis.api.http.endpoints import ItemLookup, Resource
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.on_call.addresses import ADDRESS
from canopsis.core.references.fields import RoleId
from canopsis.core.structs import HIDDEN
from canopsis.errors import InputError
from canopsis.store import people
from canopsis.store.access import accounts, users
from canopsis.store.access.accounts import UserQuery
from canopsis.store.access.users import MAX_FULL_NAME_LENGTH, MAX_ROLES, MAX_USER_NAME_LENGTH, NAME, NAMES, User
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document

resource = Resource("users", service="users")
slashes.allow(resource.blueprint, "/users", "/keys", "/me/keys")

_NAME = msgspec.Meta(
    description="The login name.",
    min_length=1,
    max_length=MAX_USER_NAME_LENGTH,
    pattern=NAME,
    extra={"allowed": NAMES},
)
_ROLES = msgspec.Meta(
    description="A user without roles has no rights.",
    max_length=MAX_ROLES,
)
_PASSWORD = new_password("A new password ends all sessions. Omit it to keep the current one.")


class UserAccount(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """A user account to create or replace."""

    id: Annotated[str, _NAME]
    roles: Annotated[list[RoleId], _ROLES] = msgspec.field(default_factory=list)
    enabled: bool = True
    full_name: Annotated[str, text("The person's name, or the account's purpose.", MAX_FULL_NAME_LENGTH)] = ""
    mail: Annotated[str, text("The mail address.", 254)] = ""
    password: Annotated[str, _PASSWORD] = ""


class ShownUser(msgspec.Struct, kw_only=True):
    """A user account. ``source`` is its login provider, and ``keys`` lists the names of its API keys."""

    id: str
    roles: list[str]
    enabled: bool
    full_name: str
    mail: str
    source: str
    has_password: bool
    keys: list[str]
    connected_tools: Annotated[
        list[str],
        msgspec.Meta(
            description="What stops working without this login: the sources that send with its keys, "
            "and its other used keys as `USER/KEY`."
        ),
    ]
    last_login: datetime | None
    rev: int
    warnings: Annotated[
        list[str], msgspec.Meta(description="The tools and duties that rely on a disabled login, and void scopes.")
    ]


def _parse_user(sent: Mapping[str, Any]) -> UserAccount:
    """Parse a submitted user account and replace its password with a hash. Raises InputError."""
    account = read_struct(sent, UserAccount)
    return msgspec.structs.replace(account, password=hash_password(account.password)) if account.password else account


def _editable_fields(shown: Document) -> Document:
    return {name: shown[name] for name in ("id", "roles", "enabled", "full_name", "mail")}


def _allow(call: Call, sent: UserAccount | None, stored: Document | None) -> None:
    """Raise RequestError (403) if the account has, or would get, permissions that the caller does not have."""
    if sent is not None:
        call.site.roles.require_rights_of_user(call.identity, Identity(sent.id, tuple(sent.roles), "session"))
    if stored is not None:
        call.site.roles.require_rights_of_user(call.identity, Identity(stored["id"], tuple(stored["roles"]), "session"))


def _put(db: Store, sent: UserAccount, _author: str, rev: int | None) -> Document | None:
    done = users.change(db, sent.id, partial(_updated_user, sent), rev)
    return None if done is None else accounts.get(db, sent.id)


def _updated_user(sent: UserAccount, old: User | None) -> User:
    user = old or User(name=sent.id)
    if sent.password and user.source != "local":
        allowed = f"no password: the provider {user.source} manages the password of {user.name}"
        problem = f"the provider {user.source} manages the password of {user.name}"
        raise InputError("password", HIDDEN, allowed, problem=problem, advice="Change it there")
    # An address that a provider or an earlier release has stored must not block other changes.
    if sent.mail not in ("", user.mail) and not ADDRESS.fullmatch(sent.mail):
        raise InputError("mail", sent.mail, "a mail address such as ann@example.org")
    facts = {"roles": sent.roles, "enabled": sent.enabled, "full_name": sent.full_name, "mail": sent.mail}
    return msgspec.structs.replace(user, **facts, password=sent.password or user.password)


def _delete(db: Store, name: str, rev: int | None) -> bool:
    done = users.change(db, name, lambda _old: None, rev)
    return done is not None and done.before is not None


def _describe_loss(call: Call, account: Document) -> list[str]:
    return call.ask(people.describe_loss_of_login, account, call.now)


def _add_warnings(call: Call, account: Document) -> Document:
    if not account["enabled"]:
        return account | {"warnings": _describe_loss(call, account)}
    return account | {"warnings": call.site.roles.describe_void_scopes(account["roles"])}


def _build_draft(call: Call, login: str, account: UserAccount | None) -> ConfigDraft:
    stored = call.ask(users.get, login)
    after = users.follow_roles(stored or User(name=login), _updated_user(account, stored)) if account else None
    was_paged, is_paged = (user is not None and user.enabled and not user.lost_access for user in (stored, after))
    return ConfigDraft(logins={} if was_paged == is_paged else {login: is_paged})


USERS = Crud(
    "/users",
    ItemLookup("user", "user_id", accounts.get),
    UserAccount,
    ShownUser,
    UserQuery,
    accounts.listing,
    _put,
    _delete,
    _editable_fields,
    parse=_parse_user,
    reading="admin",
    allow=_allow,
    shown=_add_warnings,
    removal_warnings=_describe_loss,
    draft=_build_draft,
)
USERS.declare(resource)
api_keys.declare(resource)
tools.declare(resource)
password_change.declare(resource)
