"""Creates and updates the accounts of users whom an external server or proxy authenticates."""

import logging
import re
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace

from canopsis.api.backend.interfaces import Database
from canopsis.api.log_throttle import LogThrottle
from canopsis.api.login_settings import LoginSettings
from canopsis.errors import LoginServerError, RequestError, shorten
from canopsis.store.access import users
from canopsis.store.access.users import User

MAX_CONCURRENT_CALLS = 6
"""Maximum number of threads in a process that may wait for the same login server."""

_LOG = logging.getLogger(__name__)
_LOG_THROTTLE = LogThrottle()


@dataclass(frozen=True, slots=True)
class Person:
    """A user as described by an external login provider.

    Attributes:
        subject: The provider's permanent unique id for them.
        is_mail_verified: Whether the provider vouches for the address. A company's directory does.
    """

    source: str
    subject: str
    name: str
    groups: frozenset[str] = frozenset()
    full_name: str = ""
    mail: str = ""
    is_mail_verified: bool = True


class Accounts:
    """Creates and updates the local accounts of the users of one external login provider."""

    def __init__(self, database: Database, settings: LoginSettings) -> None:
        self._ask = database.ask
        self._settings = settings

    def of(self, person: Person) -> User:
        """Create or update the account of an external user, with the roles that their groups currently map to.

        Raises RequestError (403) if access is denied, and StoreError.
        """
        if not person.subject:
            detail = "the provider sent no stable id for it; ask an administrator to check the provider's settings"
            raise access_denied(person, detail)
        if len(person.name) > users.MAX_USER_NAME_LENGTH or not re.match(users.NAME, person.name):
            raise access_denied(person, f"its name {shorten(person.name)} is not a valid user name; use {users.NAMES}")
        roles = self._settings.roles_of(person.groups)
        if not roles:
            problem = "none of its groups gives a role here" if person.groups else "it has no groups"
            raise access_denied(
                person, f"{problem}, see roles and default_role in [auth:{person.source}] of webserver.conf"
            )
        wanted = User(
            name=person.name,
            roles=roles,
            source=person.source,
            subject=person.subject,
            full_name=person.full_name,
            mail=person.mail,
            unverified_mail="" if person.is_mail_verified else person.mail,
            keys_until=users.key_deadline(time.time()),
        )
        user = self._ask(users.admit, wanted)
        if user is None:
            detail = "its name belongs to another account here; ask an administrator to resolve the conflict"
            raise access_denied(person, detail)
        return user

    def review(self, source: str, look_up: Callable[[User], Person | None]) -> None:
        """Confirm or suspend each user who has access or is paged. Raises StoreError, and what ``look_up`` raises."""
        reviewed, missing = self._ask(users.find_with_access, source), []
        for user in reviewed:
            person = look_up(user)
            if person is not None and self._settings.roles_of(person.groups):
                # The account keeps its name, whatever the person is called by now.
                self.of(replace(person, name=user.name))
            else:
                missing.append(user)
        # If most people vanish at once, a filter or a group is wrong, and they must still be paged.
        leaving = [user for user in missing if not user.lost_access]
        stops_pages = len(leaving) <= max(1, len(reviewed) - len(missing))
        for user in missing:
            if user.keys_until != 0 or (stops_pages and not user.lost_access):
                _LOG.warning("%s no longer admits %s, whose keys and sessions end", source, user.name)
                self._ask(users.suspend, user.name, stops_pages=stops_pages)


class LoginServerLimiter:
    """Limits concurrent calls to a login server, so that an unresponsive server cannot occupy every thread."""

    def __init__(self, source: str) -> None:
        self._source = source
        self._slots = threading.BoundedSemaphore(MAX_CONCURRENT_CALLS)

    @contextmanager
    def slot(self) -> Iterator[None]:
        """Hold a slot during a call. Raises RequestError (503) if none is free or the block raises LoginServerError."""
        if not self._slots.acquire(blocking=False):
            detail = f"too many logins by {self._source} at once; try again shortly"
            raise RequestError(503, detail, headers={"Retry-After": "2"})
        try:
            yield
        except LoginServerError as error:
            raise _unavailable(self._source, error) from error
        finally:
            self._slots.release()


def string_values(value: object) -> list[str]:
    """Return the non-empty strings of an attribute that is either a single value or a list."""
    values: Iterable[object] = value if isinstance(value, list | tuple) else [value]
    return [text for text in values if isinstance(text, str) and text]


def access_denied(person: Person, why: str) -> RequestError:
    """Log and return the 403 error for a user who was authenticated externally but is denied access to Canopsis."""
    _LOG.warning("%s, authenticated by %s, is denied access: %s", shorten(person.name), person.source, why)
    return RequestError(403, f"{person.source} authenticated you, but this account is denied access: {why}")


def _unavailable(source: str, error: LoginServerError) -> RequestError:
    if _LOG_THROTTLE.allows(source):
        _LOG.warning("nobody can log in by %s now: %s", source, error)
    why = f"is misconfigured: {error.cure}" if error.cure else "does not answer now: try again"
    return RequestError(503, f"the login server of {source} {why}", headers={"Retry-After": "5"})
