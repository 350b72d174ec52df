"""Creates and updates the accounts of users whom an external server or proxy authenticates."""

from __future__ import annotations

import logging
import re
import threading
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from canopsis.api.backend.interfaces import Database
from canopsis.api.http.error_responses import Seldom
from canopsis.api.login_settings import LoginSettings
from canopsis.errors import LoginServerError, RequestError, shorten
from canopsis.store.access import users
from canopsis.store.access.users import User

PLACES = 6
"""Threads of a process that may wait for one login server."""

_LOG = logging.getLogger(__name__)
_SELDOM = Seldom()


@dataclass(frozen=True, slots=True)
class Person:
    """Somebody as the provider ``source`` knows them. ``subject`` is their id there, which no one else ever gets."""

    source: str
    subject: str
    name: str
    groups: frozenset[str] = frozenset()
    full_name: str = ""
    mail: str = ""


class Accounts:
    """The accounts of those who come by one provider."""

    def __init__(self, database: Database, settings: LoginSettings) -> None:
        self._ask = database.ask
        self._settings = settings

    def of(self, person: Person) -> User:
        """Return the account of ``person`` with the roles that their groups give now; it is made when there is none.

        Raises RequestError (403) when they have no place here, StoreError.
        """
        if not person.subject:
            raise refused(person, "it has no stable id")
        if len(person.name) > users.MOST_NAME or not re.match(users.NAME, person.name):
            raise refused(person, f"its name {shorten(person.name)} is not a valid user name; allowed: {users.NAMES}")
        roles = self._settings.roles_of(person.groups)
        if not roles:
            none = "none of its groups gives a role here" if person.groups else "it has no groups"
            raise refused(person, f"{none}, see roles and default_role in [auth:{person.source}] of webserver.conf")
        wanted = User(
            name=person.name,
            roles=roles,
            source=person.source,
            subject=person.subject,
            full_name=person.full_name,
            mail=person.mail,
        )
        user = self._ask(users.admit, wanted)
        if user is None:
            raise refused(person, "its name belongs to another account here")
        return user


class Asking:
    """Asks one login server for a few people at once: while it is silent, everybody else is served."""

    def __init__(self, source: str) -> None:
        self._source = source
        self._places = threading.BoundedSemaphore(PLACES)

    @contextmanager
    def place(self) -> Iterator[None]:
        """Give a place to ask. Raises RequestError (503) when there is none, and for a LoginServerError within."""
        if not self._places.acquire(blocking=False):
            raise RequestError(503, f"too many logins by {self._source} at once", headers={"Retry-After": "2"})
        try:
            yield
        except LoginServerError as error:
            raise _away(self._source, error) from error
        finally:
            self._places.release()


def texts(value: object) -> list[str]:
    """Return the texts that an attribute has: one, several or none."""
    found: Iterable[object] = value if isinstance(value, list | tuple) else [value]
    return [each for each in found if isinstance(each, str) and each]


def refused(person: Person, why: str) -> RequestError:
    """Return the error of somebody who is known there and has no place here."""
    _LOG.warning("%s, authenticated by %s, is denied access: %s", shorten(person.name), person.source, why)
    return RequestError(403, f"{person.source} authenticated you, but this account is denied access: {why}")


def _away(source: str, error: LoginServerError) -> RequestError:
    if _SELDOM.allows(source):
        _LOG.warning("nobody can log in by %s now: %s", source, error)
    why = f"is misconfigured: {error.cure}" if error.cure else "does not answer now: try again"
    return RequestError(503, f"the login server of {source} {why}", headers={"Retry-After": "5"})
