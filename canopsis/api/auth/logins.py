"""Checks user names and passwords, with a limit on failed attempts."""

from __future__ import annotations

from collections.abc import Sequence
from http import HTTPStatus

from canopsis.api.auth import PasswordChecker, unauthorized
from canopsis.api.auth.throttle import Throttle
from canopsis.api.backend.interfaces import Database
from canopsis.errors import RequestError
from canopsis.store.access import users
from canopsis.store.access.users import User


class Logins:
    """Asks all who know passwords, in order. What was wrong counts for all of them together."""

    def __init__(self, database: Database, checkers: Sequence[PasswordChecker]) -> None:
        self._ask = database.ask
        self._throttle = Throttle(database)
        self._checkers = tuple(checkers)

    def check(self, name: str, password: str, address: str, challenge: str = "") -> User:
        """Return the user of a name and a password that come from ``address``.

        Raises RequestError: 401, with ``challenge``, for a wrong name or password or a disabled user, 403 for who is
        known elsewhere and has no place here, 429 after too many wrong ones, 503 when nobody can tell now. Raises
        StoreError.
        """
        name = self._without_domain(name)
        self._throttle.check(name, address)
        user = self._owner(name, password)
        # Once more: of many that came at once, those after the first wrong ones learn nothing.
        self._throttle.check(name, address)
        if user is None or not user.enabled:
            self._throttle.failed(name, address)
            raise unauthorized("the name or the password is wrong, or the account is disabled", challenge)
        self._throttle.succeeded(name, address)
        return user

    def _without_domain(self, name: str) -> str:
        """Return a name as everybody here has it: people of Active Directory also type DOMAIN\\name."""
        return name if "\\" not in name or self._ask(users.get, name) else name.rpartition("\\")[2]

    def _owner(self, name: str, password: str) -> User | None:
        """Return whose name and password these are. Raises RequestError (503) when one who may know does not answer."""
        known = self._ask(users.get, name)
        away: RequestError | None = None
        for checker in self._checkers:
            # A password of this site goes to no other server, and its name belongs to nobody there.
            if known is not None and checker.source not in ("local", known.source):
                continue
            try:
                found = checker.check(name, password, known)
            except RequestError as error:
                if error.status != HTTPStatus.SERVICE_UNAVAILABLE:
                    raise
                away = error
                continue
            if found is not None:
                return found
        if away is not None:
            raise away
        return None
