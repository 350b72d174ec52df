"""Login with a password that Canopsis stores."""

from __future__ import annotations

from typing import ClassVar

from canopsis.api.auth import Parts, PasswordChecker
from canopsis.api.auth.passwords import verify
from canopsis.store.access.users import User


class LocalUsers(PasswordChecker):
    """The provider ``local``."""

    source: ClassVar[str] = "local"

    def check(self, name: str, password: str, known: User | None) -> User | None:  # noqa: ARG002 - the name is known
        """Return the user when the password is theirs. Raises RequestError (503) for too many at once."""
        # Verified for each name: the time tells nothing of who has a password here.
        own = known if known is not None and known.source == self.source else None
        return own if verify(own.password if own else "", password) else None


def login(_parts: Parts) -> LocalUsers:
    """Return the way to log in of an application."""
    return LocalUsers()
