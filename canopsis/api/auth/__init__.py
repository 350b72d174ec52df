"""Authentication: the interfaces that all login providers share.

``settings.PROVIDERS`` names the modules. One that knows by the request itself who asks has a function ``provider``. One
that somebody logs in by has a function ``login``: it makes a ``PasswordChecker`` or a ``RedirectLogin``, and sessions,
waits after wrong passwords and roles are common. Both are made out of ``Parts``.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, Literal, Protocol

from werkzeug.wrappers import Request

from canopsis.api.backend.interfaces import Database
from canopsis.api.settings import WebSettings
from canopsis.core.health import Server
from canopsis.errors import RequestError
from canopsis.store.access.users import User

BEARER = 'Bearer realm="canopsis"'

Schemes = Mapping[str, Mapping[str, Any]]

Via = Literal["authkey", "session", "basic", "header"]


@dataclass(frozen=True, slots=True)
class Identity:
    """Who asks, in which roles, and how they said who they are.

    ``limit`` is the role that a key gives at most, ``session`` the id of a session, ``state_scale`` that of
    events which name none, where a key says so.
    """

    name: str
    roles: tuple[str, ...]
    via: Via
    limit: str | None = None
    session: str = ""
    state_scale: str | None = None


@dataclass(frozen=True, slots=True)
class Parts:
    """The dependencies of a login method. ``now`` is in seconds since the epoch."""

    settings: WebSettings
    database: Database
    now: Callable[[], float]


class Provider(Protocol):
    """One way to say who one is.

    ``challenge`` is what ``WWW-Authenticate`` says of it, empty for nothing; ``says`` what somebody who is not known is
    to do; ``schemes`` are its security schemes in OpenAPI, by name.
    """

    challenge: ClassVar[str]
    says: ClassVar[str]
    schemes: ClassVar[Schemes]

    def identify(self, request: Request) -> Identity | None:
        """Return who asks; None when the request says nothing to this provider.

        Raises RequestError (401) for credentials that are wrong, StoreError.
        """
        ...


class Login(ABC):
    """What somebody logs in by. ``source`` is its name, and the ``source`` of the users that it vouches for."""

    source: ClassVar[str]

    def server(self) -> Server | None:
        """Return what the server behind it says, asking it now; None where there is none. Never raises."""
        return None


class PasswordChecker(Login):
    """Knows people by a name and a password."""

    @abstractmethod
    def check(self, name: str, password: str, known: User | None) -> User | None:
        """Return whose name and password these are, None when they are wrong; ``known`` has that name here.

        Raises RequestError: 403 for who has no place here, 503 when nobody can tell now. Raises StoreError.
        """


class RedirectLogin(Login):
    """Sends a browser to a server that knows people, and believes what that server says of who comes back."""

    @abstractmethod
    def leave(self, callback: str, state: str) -> tuple[str, Mapping[str, str]]:
        """Return where the browser goes, and what ``arrive`` needs to know then.

        It comes back to ``callback`` with the parameter ``state``. Raises RequestError (503).
        """

    @abstractmethod
    def arrive(self, callback: str, given: Mapping[str, str], kept: Mapping[str, str]) -> User:
        """Return who comes back with the parameters ``given``; ``kept`` is what ``leave`` returned.

        Raises RequestError: 401 for a proof that is wrong, 403 for who has no place here, 503. Raises StoreError.
        """

    def login_of(self, given: Mapping[str, str]) -> str:  # noqa: ARG002 - most have none
        """Return what the server calls the login that ``given`` proves; empty where it never ends one."""
        return ""

    def ended(self, told: str) -> str:  # noqa: ARG002 - most have none
        """Return which login ended, as the server told it; empty for none."""
        return ""


def identify(providers: Sequence[Provider], request: Request) -> Identity:
    """Return who asks. Raises RequestError (401), StoreError."""
    for provider in providers:
        found = provider.identify(request)
        if found is not None:
            return found
    challenges = ", ".join(each.challenge for each in providers if each.challenge)
    raise unauthorized(f"authentication is required: {', or '.join(each.says for each in providers)}", challenges)


def of_user(user: User, via: Via, session: str = "") -> Identity | None:
    """Return the identity of ``user``, None when the account is disabled."""
    return Identity(user.name, tuple(user.roles), via, session=session) if user.enabled else None


def unauthorized(detail: str, challenge: str = "") -> RequestError:
    """Return the error of somebody who is not known; ``challenge`` is how they may prove themselves."""
    return RequestError(401, detail, headers={"WWW-Authenticate": challenge or BEARER})
