"""Password login, logout, and the current user."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated

import msgspec
from flask import Response, request

from canopsis.api.auth import Identity, Via
from canopsis.api.auth.proxies import client_address, scheme_of
from canopsis.api.auth.sessions import set_cookie
from canopsis.api.http import audit
from canopsis.api.http.body import body_of, text
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import one
from canopsis.core.parameters import flag
from canopsis.errors import RequestError
from canopsis.store.access.users import User

resource = Resource("account")


class Login(msgspec.Struct, forbid_unknown_fields=True):
    """Login credentials."""

    username: Annotated[str, text("Name of the user.", limit=128)]
    password: Annotated[str, text("The password.", limit=1024, secret=True)]


class Me(msgspec.Struct):
    """The current user, their rights and their login method.

    ``bounded`` are the rights that a scope limits: they open only the calls that are about entities one by one,
    ``x-bounded`` in the description of the API.
    """

    name: str
    roles: Sequence[str]
    rights: Sequence[str]
    bounded: Sequence[str]
    via: Via
    role: str = ""
    """The first of the roles, for programs that know of one."""


class Done(msgspec.Struct):
    """The result of a request."""

    status: str


OFF = {404: "Sessions are turned off: each request must carry credentials."}
ANSWERS = {
    401: "The name or the password is wrong.",
    403: "The password is correct, but none of the account's groups maps to a role.",
    404: "No password provider is enabled.",
    429: "Too many wrong passwords.",
    503: "Too many logins at once, or the database or the directory does not answer.",
}


@resource.post(
    "/login",
    "Log in with name and password; the response sets the session cookie.",
    role=None,
    body=body_of(Login),
    answer=Me,
    answers=ANSWERS,
)
def login(call: Call) -> Response:
    """Begin a session."""
    if not call.site.login_methods.take_passwords:
        raise RequestError(404, "logging in with a password is turned off in etc/webserver.conf, section [auth]")
    given: Login = call.body
    address = client_address(request, call.site.settings.trusted_proxies)
    with audit.login(call, given.username):
        user = call.site.login_methods.passwords.check(given.username, given.password, address)
    return welcome(call, user)


def welcome(call: Call, user: User) -> Response:
    """Begin a session for who just proved to be ``user``, and say who they are.

    Raises RequestError: 401 when they were changed meanwhile, 403 when they are disabled. Raises StoreError.
    """
    identity, cookie = begun(call, user)
    return with_session(call, one(shown(call, identity)), cookie)


def begun(call: Call, user: User, login: str = "") -> tuple[Identity, str]:
    """Begin a session as ``welcome`` does; return who it is of, and its cookie.

    ``login`` is what a login server calls it, which may end it later.
    """
    with audit.login(call, user.name):
        if not user.enabled:
            raise RequestError(403, f"the account {user.name} is disabled")
        address = client_address(request, call.site.settings.trusted_proxies)
        found = call.site.login_methods.session().begin(user, request, address, login)
    audit.logged_in(call, user.name)
    return found


def with_session(call: Call, response: Response, cookie: str) -> Response:
    """Return ``response`` with the cookie of a session; an empty one takes it away."""
    set_cookie(response, cookie, secure=scheme_of(request, call.site.settings.trusted_proxies) == "https")
    return response


class Logout(msgspec.Struct, frozen=True):
    """What is to end."""

    everywhere: Annotated[bool, flag("End all sessions of this user, in every browser.")] = False


@resource.post("/logout", "End the current session.", role=None, query=Logout, answer=Done, answers=OFF)
def logout(call: Call) -> Response:
    """End a session; without one there is nothing to do."""
    wish: Logout = call.query
    sessions = call.site.login_methods.session()
    owner = sessions.identify(request)
    sessions.end(request, everywhere=wish.everywhere)
    if owner is not None:
        audit.note(call, owner.name, audit.LOGOUT)
    return with_session(call, one(Done("logged out")), "")


@resource.get("/me", "Show the current user.", answer=Me)
def me(call: Call) -> Response:
    """Return name, roles, rights and provider of who asks."""
    return one(shown(call, call.identity) if call.identity else {})


def shown(call: Call, identity: Identity) -> Me:
    """Return what somebody is told of themselves."""
    rights = call.site.roles.rights(identity)
    bounded = [right for right, scope in rights.items() if scope is not None]
    first = next(iter(identity.roles), "")
    return Me(identity.name, identity.roles, list(rights), bounded, identity.via, first)
