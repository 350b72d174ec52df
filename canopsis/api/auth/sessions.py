"""Sessions: a signed cookie identifies a logged-in user."""

from __future__ import annotations

import hashlib
import secrets
from typing import ClassVar

from itsdangerous import BadSignature, Signer
from werkzeug.wrappers import Request, Response

from canopsis.api.auth import Identity, Schemes, of_user, unauthorized
from canopsis.api.auth.cache import FRESH, Lookups
from canopsis.api.backend.interfaces import Database
from canopsis.store.access import sessions, users
from canopsis.store.access.users import User
from canopsis.store.mongo.operations import Document

COOKIE = "canopsis_session"

MOST_BROWSER = 300
"""Characters that are kept of what a browser says of itself."""


class Sessions:
    """The provider of those who logged in. ``lifetime`` is how long a session lasts, in seconds."""

    challenge: ClassVar[str] = ""
    says: ClassVar[str] = "log in with POST /api/v1/login"
    schemes: ClassVar[Schemes] = {"session": {"type": "apiKey", "in": "cookie", "name": COOKIE}}

    def __init__(self, database: Database, secret: str, lifetime: float) -> None:
        self._ask = database.ask
        self._users = Lookups(lambda name: database.ask(users.get, name))
        self._signer = Signer(secret, salt="canopsis.session", digest_method=hashlib.sha256)
        self._lifetime = lifetime

    def identify(self, request: Request) -> Identity | None:
        """Return whose session the cookie names; None without a cookie, or with one that is over."""
        token = self._token(request)
        if token is None:
            return None
        session = self._ask(sessions.find, digest(token))
        return self._owner(session, digest(token)) if session else None

    def begin(self, user: User, request: Request, address: str, login: str = "") -> tuple[Identity, str]:
        """Begin a session for who just proved to be ``user``, coming from ``address``; end the one of the request.

        ``login`` is what a login server calls it, which may end it later; empty for none. Return who it is of, and its
        cookie. Raises RequestError (401) when the user was changed meanwhile.
        """
        token = secrets.token_urlsafe(32)
        facts = {"binding": user.binding, "address": address, "browser": request.user_agent.string[:MOST_BROWSER]}
        facts |= {"login": digest(login)} if login else {}
        self._ask(sessions.create, digest(token), user.name, self._lifetime, **facts)
        if self._ask(users.get, user.name) != user:
            # Whoever changed the user a moment ago ended the sessions that they saw, and not this one.
            self._ask(sessions.delete, digest(token))
            raise unauthorized("the user was changed just now: log in again")
        self.end(request)
        return Identity(user.name, tuple(user.roles), "session"), self._signer.sign(token).decode()

    def end_login(self, login: str) -> str | None:
        """End the session that a login server calls ``login``; return whose it was, None when there is none."""
        return self._ask(sessions.end_login, digest(login))

    def end(self, request: Request, *, everywhere: bool = False) -> None:
        """End the session that the cookie names, if it names one; ``everywhere``: all of its user."""
        token = self._token(request)
        if token is None:
            return
        owner = self.identify(request) if everywhere else None
        self._ask(sessions.delete, digest(token))
        if owner is not None:
            self._ask(sessions.end, owner.name)

    def _owner(self, session: Document, token_sha256: str) -> Identity | None:
        """Return whose ``session`` is; a session that outlived its password or its user ends here."""
        for fresh in (FRESH, 0.0):
            user = self._users.get(str(session["user"]), fresh)
            if user is not None and user.enabled and user.binding == session.get("binding"):
                return of_user(user, "session", token_sha256)
        self._ask(sessions.delete, token_sha256)
        return None

    def _token(self, request: Request) -> str | None:
        # Programs send none: to look among them costs as much as to look up a key.
        signed = request.cookies.get(COOKIE) if "HTTP_COOKIE" in request.environ else None
        if not signed:
            return None
        try:
            return self._signer.unsign(signed).decode()
        except (BadSignature, UnicodeError):
            return None


def set_cookie(response: Response, value: str, *, secure: bool) -> None:
    """Give the browser the cookie of a session; an empty ``value`` takes it away."""
    if value:
        response.set_cookie(COOKIE, value, httponly=True, samesite="Lax", secure=secure)
    else:
        response.delete_cookie(COOKIE, httponly=True, samesite="Lax", secure=secure)


def digest(token: str) -> str:
    """Return what is stored of a token."""
    return hashlib.sha256(token.encode()).hexdigest()
