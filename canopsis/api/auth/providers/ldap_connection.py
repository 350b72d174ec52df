"""Connections to LDAP servers, with TLS, failover and timeouts."""

from __future__ import annotations

import math
import ssl
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from urllib.parse import urlsplit

import ldap3
from ldap3.core.exceptions import LDAPExceptionError
from ldap3.core.tls import Tls

from canopsis.api.login_settings import LdapSettings
from canopsis.core.addresses import keeps_secrets
from canopsis.errors import LoginServerError, bounded

_REFUSED = frozenset({19, 32, 34, 48, 49, 50, 53})
"""Results of a bind that are about who wants to log in: the password is wrong, the account locked or not there."""

_ANSWERED = frozenset({0, 4, 32})
"""Results of a search that are an answer: all entries, the first of many, no such DN."""

MOST = 1000
"""Entries that one search returns at most."""


class _CheckedTls(Tls):  # type: ignore[misc] # ldap3 has no types
    """TLS as Python's own library checks it: the chain, the time, and the name of the host."""

    def __init__(self, ca_file: str) -> None:
        super().__init__(validate=ssl.CERT_REQUIRED)
        self._context = ssl.create_default_context(cafile=ca_file or None)

    def wrap_socket(self, connection: ldap3.Connection, do_handshake: bool = False) -> None:  # noqa: ARG002
        """Encrypt the socket of ``connection``."""
        connection.socket = self._context.wrap_socket(connection.socket, server_hostname=connection.server.host)


@dataclass(frozen=True, slots=True)
class Entry:
    """An entry: its DN, and its attributes by name in small letters."""

    dn: str
    attributes: Mapping[str, Sequence[bytes]]

    def texts(self, name: str) -> list[str]:
        """Return the values of an attribute that are texts."""
        return [value.decode("utf-8", "replace") for value in self.attributes.get(name.lower(), ())]

    def text(self, name: str) -> str:
        """Return the first value of an attribute, empty for none."""
        return next(iter(self.texts(name)), "")


class Reader:
    """A connection that the directory has let in."""

    def __init__(self, connection: ldap3.Connection, timeout: int) -> None:
        self._connection = connection
        self._timeout = timeout

    def find(self, base: str, condition: str, attributes: Sequence[str], *, below: bool = True) -> list[Entry]:
        """Return what fulfils a filter: entries ``below`` a DN, or the one that has it; none where there is no such DN.

        Raises LoginServerError.
        """
        scope = ldap3.SUBTREE if below else ldap3.BASE
        with _failures(self._connection.server.host):
            self._connection.search(
                base, condition, scope, attributes=list(attributes), size_limit=MOST, time_limit=self._timeout
            )
        result = self._connection.result
        if result["result"] not in _ANSWERED:
            raise LoginServerError(f"{self._connection.server.host}: {result['description']} below {base}")
        found = [each for each in self._connection.response or () if each["type"] == "searchResEntry"]
        return [
            Entry(each["dn"], {name.lower(): values for name, values in each["raw_attributes"].items()})
            for each in found
        ]


class Directory:
    """The servers of a directory. One that does not answer is asked last from then on."""

    def __init__(self, settings: LdapSettings) -> None:
        self._ca_file = settings.ca_file
        self._timeout = math.ceil(settings.timeout)
        self._urls = settings.servers

    @contextmanager
    def bound(self, dn: str, password: str) -> Iterator[Reader | None]:
        """Give a connection as ``dn``, as nobody without one; None when the directory does not let them in.

        Raises LoginServerError.
        """
        connection = self._opened(dn, password)
        try:
            with _failures(connection.server.host):
                let_in = connection.bind()
            if not let_in and connection.result["result"] not in _REFUSED:
                raise LoginServerError(f"{connection.server.host}: {connection.result['description']}")
            yield Reader(connection, self._timeout) if let_in else None
        finally:
            with suppress(LDAPExceptionError):
                connection.unbind()

    def away(self) -> dict[str, str]:
        """Return which servers cannot be reached now, each with its reason."""
        found = {}
        for url in self._urls:
            try:
                self._open(url, "", "").unbind()
            except LoginServerError as error:
                found[url] = str(error)
        return found

    def _opened(self, dn: str, password: str) -> ldap3.Connection:
        """Return a connection to the first server that answers."""
        failures = []
        for url in self._urls:
            try:
                connection = self._open(url, dn, password)
            except LoginServerError as error:
                failures.append(str(error))
                self._urls = (*(each for each in self._urls if each != url), url)
            else:
                return connection
        raise LoginServerError("; ".join(failures))

    def _open(self, url: str, dn: str, password: str) -> ldap3.Connection:
        """Return a connection to one server, encrypted unless it is this host. Raises LoginServerError."""
        parts = urlsplit(url)
        with _failures(url):
            server = ldap3.Server(
                parts.hostname,
                parts.port or _PORTS[parts.scheme],
                use_ssl=parts.scheme == "ldaps",
                tls=_CheckedTls(self._ca_file),
                connect_timeout=self._timeout,
                get_info=ldap3.NONE,
            )
            connection = ldap3.Connection(
                server, dn or None, password or None, auto_referrals=False, receive_timeout=self._timeout
            )
            connection.open()
            if not keeps_secrets(url):
                connection.start_tls()
        return connection


_PORTS = {"ldap": 389, "ldaps": 636}


@contextmanager
def _failures(where: str) -> Iterator[None]:
    try:
        yield
    except (LDAPExceptionError, OSError) as error:
        raise LoginServerError(f"{where}: {bounded(str(error) or type(error).__name__, 200)}") from error
