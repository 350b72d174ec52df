"""Builds the enabled login methods from the settings."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from importlib import import_module
from types import ModuleType

from canopsis.api.auth import Login, Parts, PasswordChecker, Provider, RedirectLogin
from canopsis.api.auth.logins import Logins
from canopsis.api.auth.providers import local
from canopsis.api.auth.sessions import Sessions
from canopsis.errors import RequestError


@dataclass(frozen=True, slots=True)
class LoginMethods:
    """All login methods, in the order of the settings. ``providers`` know by a request itself who asks.

    ``sessions`` are of those who logged in, None where nobody can.
    """

    providers: tuple[Provider, ...]
    logins: tuple[Login, ...]
    passwords: Logins
    sessions: Sessions | None

    @property
    def redirects(self) -> dict[str, RedirectLogin]:
        """The logins by another server's page, by name."""
        return {each.source: each for each in self.logins if isinstance(each, RedirectLogin)}

    @property
    def take_passwords(self) -> bool:
        """Whether somebody can log in with a name and a password."""
        return any(isinstance(each, PasswordChecker) for each in self.logins)

    def session(self) -> Sessions:
        """Return the sessions. Raises RequestError (404) where nobody can log in."""
        if self.sessions is None:
            raise RequestError(
                404, "logging in is turned off: etc/webserver.conf, section [auth], enables no login method"
            )
        return self.sessions


def made(parts: Parts) -> LoginMethods:
    """Return the login methods that the settings name."""
    modules = [import_module(f"canopsis.api.auth.providers.{name}") for name in parts.settings.providers]
    logins = tuple(module.login(parts) for module in modules if hasattr(module, "login"))
    passwords = Logins(parts.database, _checkers(logins))
    sessions = Sessions(parts.database, parts.settings.secret, parts.settings.lifetime) if logins else None
    providers = tuple(_providers(parts, modules, passwords, sessions))
    return LoginMethods(providers, logins, passwords, sessions)


def _checkers(logins: Sequence[Login]) -> Sequence[PasswordChecker]:
    """Return who knows passwords; HTTP Basic without any of them means the users of this site."""
    found = [each for each in logins if isinstance(each, PasswordChecker)]
    return found or [local.LocalUsers()]


def _providers(
    parts: Parts, modules: Sequence[ModuleType], passwords: Logins, sessions: Sessions | None
) -> Iterator[Provider]:
    """Yield the providers in their order; that of sessions stands where the first way to log in does."""
    for module in modules:
        if hasattr(module, "provider"):
            yield module.provider(parts, passwords)
        elif sessions is not None:
            yield sessions
            sessions = None
