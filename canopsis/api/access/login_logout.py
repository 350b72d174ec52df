"""Routes for password login, logout and showing the current user."""

from collections.abc import Sequence
from contextlib import suppress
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
from canopsis.errors import RequestError, StoreError
from canopsis.store.access.users import User

resource = Resource("account")


class LoginRequest(msgspec.Struct, forbid_unknown_fields=True):
    """Login credentials."""

    username: Annotated[str, text("Name of the user.", limit=128)]
    password: Annotated[str, text("The password.", limit=1024, secret=True)]


class CurrentUser(msgspec.Struct):
    """The current user, their rights and their login method.

    ``bounded`` lists the rights that are limited to a scope of entities. These rights apply only to the operations
    marked ``x-bounded`` in the OpenAPI document.
    """

    name: str
    roles: Sequence[str]
    rights: Sequence[str]
    bounded: Sequence[str]
    via: Via
    role: str = ""
    """The user's first role, for clients that expect a single role."""
    site_timezone: Annotated[str, msgspec.Meta(description="The site's time zone, if it has one.")] = ""


class StatusMessage(msgspec.Struct):
    """Confirms that a request was carried out."""

    status: str


SESSIONS_DISABLED = {404: "Sessions are turned off: each request must carry credentials."}
LOGIN_RESPONSES = {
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
    body=body_of(LoginRequest),
    answer=CurrentUser,
    answers=LOGIN_RESPONSES,
)
def login(call: Call) -> Response:
    if not call.site.login_methods.accept_passwords:
        detail = (
            "logging in with a password is turned off in etc/webserver.conf, section [auth]; use another login method"
        )
        raise RequestError(404, detail)
    given: LoginRequest = call.body
    address = client_address(request, call.site.settings.trusted_proxies)
    with audit.login(call, given.username):
        user = call.site.login_methods.passwords.check(given.username, given.password, address)
    return login_response(call, user)


def login_response(call: Call, user: User) -> Response:
    """Start a session for an authenticated user, and return a response with their profile and the cookie.

    Raises StoreError, and RequestError: 401 if the account changed during the login, 403 if it is disabled.
    """
    identity, cookie = start_session(call, user)
    return with_session(call, one(describe_user(call, identity)), cookie)


def start_session(call: Call, user: User, login: str = "") -> tuple[Identity, str]:
    """Start a session for an authenticated user, and return their identity and the session cookie.

    ``login`` is the single sign-on server's id for this login, with which that server can end the session later.
    """
    with audit.login(call, user.name):
        if not user.enabled:
            raise RequestError(403, f"the account {user.name} is disabled; ask an administrator to enable it")
        address = client_address(request, call.site.settings.trusted_proxies)
        new_session = call.site.login_methods.session().begin(user, request, address, login)
    audit.logged_in(call, user.name)
    return new_session


def with_session(call: Call, response: Response, cookie: str) -> Response:
    """Set the session cookie on a response and return it. An empty value deletes the cookie."""
    set_cookie(response, cookie, secure=scheme_of(request, call.site.settings.trusted_proxies) == "https")
    return response


class LogoutQuery(msgspec.Struct, frozen=True):
    """Query parameters of a logout."""

    everywhere: Annotated[bool, flag("End all sessions of this user, in every browser.")] = False


@resource.post(
    "/logout", "End the current session.", role=None, query=LogoutQuery, answer=StatusMessage, answers=SESSIONS_DISABLED
)
def logout(call: Call) -> Response:
    """End the current session. Succeeds even if there is no session."""
    query: LogoutQuery = call.query
    sessions = call.site.login_methods.session()
    owner = sessions.identify(request)
    sessions.end(request, everywhere=query.everywhere)
    if owner is not None:
        audit.note(call, owner.name, audit.LOGOUT)
    return with_session(call, one(StatusMessage("logged out")), "")


@resource.get("/me", "Show the current user.", answer=CurrentUser)
def me(call: Call) -> Response:
    return one(describe_user(call, call.identity) if call.identity else {})


def describe_user(call: Call, identity: Identity) -> CurrentUser:
    rights = call.site.roles.rights(identity)
    bounded = [right for right, scope in rights.items() if scope is not None]
    first = next(iter(identity.roles), "")
    user = CurrentUser(identity.name, identity.roles, list(rights), bounded, identity.via, first)
    with suppress(StoreError):  # The console must open without the database too, to show its status.
        user.site_timezone = call.site_zone.name
    return user
