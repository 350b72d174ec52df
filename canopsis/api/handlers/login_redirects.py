"""Single sign-on: redirect the browser to a login server and verify the reply.

Each departure has a state that is good once, for ten minutes, on all web hosts, in the browser that left.
"""

from __future__ import annotations

import hmac
import re
import secrets
from typing import Annotated, Literal

import msgspec
from flask import Response, request

from canopsis.api.auth import PasswordChecker, RedirectLogin, unauthorized
from canopsis.api.auth.proxies import scheme_of
from canopsis.api.auth.sessions import digest
from canopsis.api.handlers.login_logout import Done, begun, with_session
from canopsis.api.http import audit
from canopsis.api.http.arguments import Foreign
from canopsis.api.http.body import FORM, body_of
from canopsis.api.http.body import text as field_text
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import PREFIX, Resource
from canopsis.api.http.responses import many, one
from canopsis.core.parameters import Parameter, text
from canopsis.errors import RequestError
from canopsis.store.access import login_states

resource = Resource("redirects")

_PATH = re.compile(r"/(?![/\\])[!-\[\]-~]{0,1000}")
"""A path of this site: browsers read two slashes, and a backslash, as the beginning of another host."""


class Way(msgspec.Struct):
    """A login method: at ``url`` with GET by a browser, or with POST of name and password."""

    name: str
    kind: Literal["password", "redirect"]
    url: str


@resource.get("/login", "List the login methods.", role=None, answer=Way)
def ways(call: Call) -> Response:
    """Return what a page to log in has to offer."""
    found = []
    for each in call.site.login_methods.logins:
        if isinstance(each, PasswordChecker):
            found.append(Way(each.source, "password", f"{PREFIX}/login"))
        else:
            found.append(Way(each.source, "redirect", f"{PREFIX}/login/{each.source}"))
    return many(found)


def _read_path(value: str, _now: float) -> str:
    if not _PATH.fullmatch(value):
        raise ValueError(value)
    return value


_NEXT = Parameter(
    "The page to open after login.",
    "a path of this site, beginning with one /",
    _read_path,
    {"type": "string", "pattern": rf"^{_PATH.pattern}$"},
)


class LoginTarget(msgspec.Struct, frozen=True):
    """Where somebody wants to go."""

    next: Annotated[str, _NEXT] = "/"


_SEGMENTS = {"provider": "Name of a login method whose kind is `redirect`."}
_NONE = "There is no such login method."


@resource.get(
    "/login/<provider>",
    "Redirect the browser to a login server, and to `next` after login.",
    role=None,
    query=LoginTarget,
    segments=_SEGMENTS,
    answers={303: "Redirect to the login page.", 404: _NONE, 503: "The login server does not answer."},
)
def leave(call: Call) -> Response:
    """Send a browser away, and remember it."""
    provider = _provider(call)
    state = secrets.token_urlsafe(32)
    url, kept = provider.leave(_callback(call, provider), state)
    call.ask(login_states.add, digest(state), provider.source, {"next": call.query.next, "kept": dict(kept)})
    response = Response(status=303, headers={"Location": url})
    secure = scheme_of(request, call.site.settings.trusted_proxies) == "https"
    response.set_cookie(
        _cookie(state),
        state,
        int(login_states.LASTS),
        path=_path(provider),
        httponly=True,
        samesite="Lax",
        secure=secure,
    )
    return response


class Arrival(Foreign, frozen=True):
    """What a login server sends back; each sends more."""

    state: Annotated[str, text("The state value issued when the login began.", limit=100)] = ""


@resource.get(
    "/login/<provider>/callback",
    "Complete a login at a login server; the response sets the session cookie.",
    role=None,
    query=Arrival,
    segments=_SEGMENTS,
    answers={
        303: "Logged in.",
        401: "The login server's reply is invalid or was already used.",
        403: "The login server knows the user, who is disabled here or has no role.",
        404: _NONE,
        503: "The login server does not answer.",
    },
)
def arrive(call: Call) -> Response:
    """Begin a session for who comes back."""
    provider = _provider(call)
    state = call.query.state
    # Somebody could lead a browser here with a proof of their own, and it would be logged in as them.
    is_same = hmac.compare_digest(request.cookies.get(_cookie(state), "").encode(), state.encode())
    facts = call.ask(login_states.take, digest(state), provider.source) if state and is_same else None
    if facts is None:
        again = f"{call.site.settings.url}{_path(provider)}"
        raise unauthorized(
            f"this login has expired, was already used or began in another browser: start again at {again}"
        )
    with audit.login(call, ""):
        user = provider.arrive(_callback(call, provider), request.args.to_dict(), facts["kept"])
    _, cookie = begun(call, user, _login(provider, provider.login_of(request.args)))
    response = with_session(call, Response(status=303, headers={"Location": facts["next"]}), cookie)
    response.delete_cookie(_cookie(state), path=_path(provider))
    return response


class Ended(msgspec.Struct):
    """The request that a CAS server sends when a user logs out there."""

    message: Annotated[str, field_text("A `samlp:LogoutRequest`; its `SessionIndex` is the ticket.")] = msgspec.field(
        name="logoutRequest"
    )


@resource.post(
    "/login/<provider>/callback",
    "End the session of a user who logged out at the login server.",
    role=None,
    query=Arrival,
    segments=_SEGMENTS,
    body=body_of(Ended, types=(FORM,)),
    answer=Done,
    answers={404: _NONE},
)
def end(call: Call) -> Response:
    """End a session; without one there is nothing to do."""
    provider = _provider(call)
    login = _login(provider, provider.ended(call.body.message))
    user = call.site.login_methods.session().end_login(login) if login else None
    if user is None:
        return one(Done("no session of this login is open"))
    audit.note(call, user, audit.LOGOUT)
    return one(Done("logged out"))


def _login(provider: RedirectLogin, name: str) -> str:
    """Return what a session keeps of the ``name`` that a login server has for a login; empty for none."""
    return f"{provider.source} {name}" if name else ""


def _provider(call: Call) -> RedirectLogin:
    name, known = call.path["provider"], call.site.login_methods.redirects
    if name not in known:
        members = {"field": "provider", "value": name, "allowed": ", ".join(known) or "none is enabled"}
        raise RequestError(404, f"there is no login method {name}", members)
    return known[name]


def _path(provider: RedirectLogin) -> str:
    return f"{PREFIX}/login/{provider.source}"


def _callback(call: Call, provider: RedirectLogin) -> str:
    return f"{call.site.settings.url}{_path(provider)}/callback"


def _cookie(state: str) -> str:
    """Return the name of the cookie of one departure: a browser may have left in several windows."""
    return f"canopsis_login_{digest(state)[:12]}"
