"""Identifies the caller of a request, and defines the interfaces of login providers."""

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

THIRD_PARTY_KEY = "canopsis.third_party_key"
"""The WSGI environ key of an API key that was found where the clients of another product send it."""

Schemes = Mapping[str, Mapping[str, Any]]

Via = Literal["authkey", "session", "basic", "header"]


@dataclass(frozen=True, slots=True)
class Identity:
    """The authenticated caller of a request.

    Attributes:
        via: The authentication method.
        limit: The role that the caller's API key is restricted to, if any.
        session: The session id, if the caller has logged in.
        state_scale: The API key's default for what the states 0 to 3 mean, used for events that do not specify it.
        sends_as: The name of the caller's source in the formats that have none, if it is not ``name``.
        sends_only: Whether the caller is a narrowed tool, whose roles give it only the rights to send.
    """

    name: str
    roles: tuple[str, ...]
    via: Via
    limit: str | None = None
    session: str = ""
    state_scale: str | None = None
    sends_as: str = ""
    is_tool: bool = False
    sends_only: bool = False


@dataclass(frozen=True, slots=True)
class LoginContext:
    """The dependencies of a login method. ``now`` is in seconds since the epoch."""

    settings: WebSettings
    database: Database
    now: Callable[[], float]


class Provider(Protocol):
    """An authentication method that identifies the caller from the credentials in a request.

    Attributes:
        challenge: Its entry in the ``WWW-Authenticate`` header; empty if it has none.
        login_hint: Instructions on how to authenticate, shown in a 401 response.
        schemes: Its OpenAPI security schemes, by name.
    """

    challenge: ClassVar[str]
    login_hint: ClassVar[str]
    schemes: ClassVar[Schemes]

    def identify(self, request: Request) -> Identity | None:
        """Return the caller's identity, or None if the request has no credentials for this provider.

        Raises RequestError (401) for invalid credentials, and StoreError.
        """
        ...


class Login(ABC):
    """Base class of login methods. ``source`` is the method's name, which is also stored on its users."""

    source: ClassVar[str]

    def server(self) -> Server | None:
        """Check the external login server now and return its status, or None if there is no server. Never raises."""
        return None

    def review_users(self) -> None:
        """Suspend the users whom the login server no longer admits, if it can be asked without them.

        Raises LoginServerError, StoreError.
        """
        return


class PasswordChecker(Login):
    """A login method that verifies a user name and password."""

    @abstractmethod
    def check(self, name: str, password: str, known: User | None) -> User | None:
        """Return the user if the password is correct, else None. ``known`` is the stored user with that name, if any.

        Raises RequestError (403 if access is denied, 503 if the password cannot be checked now) and StoreError.
        """


class RedirectLogin(Login):
    """A login method that redirects the browser to an identity provider, as CAS and OpenID Connect do."""

    @abstractmethod
    def leave(self, callback: str, state: str) -> tuple[str, Mapping[str, str]]:
        """Return the URL of the identity provider's login page, and the values to keep for ``arrive``.

        The browser will return to ``callback`` with the parameter ``state``. Raises RequestError (503).
        """

    @abstractmethod
    def arrive(self, callback: str, given: Mapping[str, str], kept: Mapping[str, str]) -> User:
        """Validate the callback's query parameters and return the user. ``kept`` holds the values from ``leave``.

        Raises RequestError (401 for an invalid ticket or token, 403 if access is denied, 503) and StoreError.
        """

    def login_of(self, given: Mapping[str, str]) -> str:  # noqa: ARG002 - for subclasses
        """Return the identity provider's id for this login; empty if the provider has no single logout."""
        return ""

    def ended(self, logout_message: str) -> str:  # noqa: ARG002 - for subclasses
        """Return the login id in a single-logout message from the identity provider; empty if there is none."""
        return ""


def identify(providers: Sequence[Provider], request: Request) -> Identity:
    """Return the caller's identity from the first provider that finds one. Raises RequestError (401), StoreError."""
    for provider in providers:
        identity = provider.identify(request)
        if identity is not None:
            return identity
    challenges = ", ".join(provider.challenge for provider in providers if provider.challenge)
    raise unauthorized(
        f"authentication is required: {', or '.join(provider.login_hint for provider in providers)}", challenges
    )


def identity_of_user(user: User, via: Via, session: str = "") -> Identity | None:
    """Return the identity of ``user``, None when the account is disabled."""
    return Identity(user.name, tuple(user.roles), via, session=session) if user.enabled else None


def unauthorized(detail: str, challenge: str = "") -> RequestError:
    """Return a 401 error; ``challenge`` is the value of its ``WWW-Authenticate`` header."""
    return RequestError(401, detail, headers={"WWW-Authenticate": challenge or BEARER})
