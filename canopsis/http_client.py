"""The HTTP client of webhooks, logins, commands and probes.

It opens one connection per request, verifies certificates, follows no redirect and ignores proxy variables.
"""

from __future__ import annotations

import http.client
import ssl
import time
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager, nullcontext
from dataclasses import dataclass
from urllib.parse import urlsplit

from canopsis import __version__
from canopsis.core.retry_after import seconds_to_wait
from canopsis.deadline import ended_after
from canopsis.errors import HttpError


@dataclass(frozen=True, slots=True)
class Response:
    """A response of any status. ``retry_after`` is in seconds, None if the server gives none."""

    status: int
    reason: str
    content: bytes
    content_type: str
    retry_after: float | None


@dataclass(frozen=True, slots=True)
class Client:
    """How to send requests. Times are in seconds.

    ``timeout`` limits connecting (unless ``connect_timeout`` does), and then the whole exchange. With ``streaming``
    it limits each read instead, so a long download can finish. A body is cut after ``max_bytes``.
    With ``pinned``, ``ca_file`` is the server's own certificate, trusted under any host name.
    """

    timeout: float
    ca_file: str = ""
    verify: bool = True
    pinned: bool = False
    max_bytes: int | None = None
    connect_timeout: float | None = None
    streaming: bool = False

    def request(
        self, method: str, url: str, body: bytes | None = None, headers: Mapping[str, str] | None = None
    ) -> Response:
        """Return the response. Of headers that differ only in case, the last is sent. Raises HttpError."""
        parts = urlsplit(url)
        target = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
        given = [("User-Agent", f"canopsis/{__version__}"), *(headers or {}).items()]
        unique = {name.lower(): (name, value) for name, value in given}
        with closing(self.connect(url)) as connection, _failures(self.timeout, sent=True):
            sock = connection.sock
            sock.settimeout(self.timeout)
            with nullcontext() if self.streaming else ended_after(self.timeout, lambda: sock):
                connection.request(method, target, body, dict(unique.values()))
                with connection.getresponse() as response:
                    content = response.read(self.max_bytes)
        wait = seconds_to_wait(response.headers.get("Retry-After", ""), time.time())
        return Response(response.status, response.reason, content, response.headers.get_content_type(), wait)

    def connect(self, url: str) -> http.client.HTTPConnection:
        """Return an open connection, with the TLS handshake done. Raises HttpError."""
        parts, timeout = urlsplit(url), self.connect_timeout or self.timeout
        with _failures(timeout, sent=False):
            # With its brackets: otherwise the end of an IPv6 address is taken for a port.
            if parts.scheme == "http":
                connection = http.client.HTTPConnection(host_of(url), timeout=timeout)
            else:
                context = tls_context(self.ca_file, self.verify, self.pinned)
                connection = http.client.HTTPSConnection(host_of(url), timeout=timeout, context=context)
            connection.connect()
        return connection


def host_of(url: str) -> str:
    """Return the host and port of a URL, without credentials."""
    return urlsplit(url).netloc.rpartition("@")[2]


def tls_context(ca_file: str, verify: bool, pinned: bool = False) -> ssl.SSLContext:
    """Return a context that trusts the certificates in ``ca_file``, or the system's. Raises ssl.SSLError."""
    try:
        context = ssl.create_default_context(cafile=ca_file or None)
    except OSError as error:
        raise ssl.SSLError(error.errno, f"ca_file {ca_file} cannot be read: {error.strerror or error}") from None
    context.check_hostname = verify and not pinned
    if pinned:
        context.verify_flags |= ssl.VerifyFlags.VERIFY_X509_PARTIAL_CHAIN
    if not verify:
        context.verify_mode = ssl.CERT_NONE
    return context


@contextmanager
def _failures(timeout: float, *, sent: bool) -> Iterator[None]:
    try:
        yield
    except TimeoutError:
        raise HttpError(f"no answer in {timeout:g} s", sent=sent) from None
    except OSError as error:
        reason = error.strerror or str(error) or type(error).__name__
        raise HttpError(reason, sent=sent, tls=isinstance(error, ssl.SSLError)) from None
    except http.client.HTTPException as error:
        # Its text may quote the URL, which may hold a token.
        raise HttpError(f"HTTP protocol error: {type(error).__name__}", sent=sent) from None
