"""Asking a login server over HTTP: encrypted and checked, no redirects, all within one time."""

from __future__ import annotations

import http.client
from collections.abc import Mapping
from contextlib import closing
from dataclasses import dataclass
from urllib.parse import urlsplit

import msgspec

from canopsis import __version__
from canopsis.api.login_settings import ServerSettings
from canopsis.core.addresses import keeps_secrets
from canopsis.errors import DeliveryError, LoginServerError
from canopsis.notifiers.deadline import ended_after
from canopsis.notifiers.notifier import tls_context

LONGEST = 1 << 20
"""Bytes of an answer."""


@dataclass(frozen=True, slots=True)
class Fetched:
    """An answer."""

    url: str
    status: int
    data: bytes

    def json(self) -> dict[str, object]:
        """Return the object that was answered. Raises LoginServerError."""
        try:
            return msgspec.json.decode(self.data, type=dict[str, object])
        except msgspec.MsgspecError as error:
            raise LoginServerError(f"{host_of(self.url)} answers {self.status}, and no JSON object") from error

    def demanded(self) -> Fetched:
        """Return the answer when it is a good one. Raises LoginServerError."""
        if self.status != http.client.OK:
            raise LoginServerError(f"{host_of(self.url)} answers {self.status}")
        return self


def fetch(
    url: str, settings: ServerSettings, body: bytes | None = None, headers: Mapping[str, str] | None = None
) -> Fetched:
    """Return what ``url`` answers to GET, or to POST of a ``body``. Raises LoginServerError."""
    if not keeps_secrets(url):
        raise LoginServerError(f"{host_of(url)} would be asked without encryption")
    parts = urlsplit(url)
    target = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
    sent = {"User-Agent": f"canopsis/{__version__}", "Accept": "*/*", **(headers or {})}
    try:
        with closing(_connection(url, settings)) as connection:
            connection.connect()
            sock = connection.sock
            with ended_after(settings.timeout, lambda: sock):
                connection.request("GET" if body is None else "POST", target, body, sent)
                answer = connection.getresponse()
                return Fetched(url, answer.status, answer.read(LONGEST))
    except TimeoutError:
        raise LoginServerError(f"{host_of(url)} gave no answer in {settings.timeout:g} s") from None
    except (OSError, http.client.HTTPException, DeliveryError) as error:
        raise LoginServerError(f"{host_of(url)}: {error or type(error).__name__}") from None


def host_of(url: str) -> str:
    """Return host and port of a URL."""
    return urlsplit(url).netloc


def _connection(url: str, settings: ServerSettings) -> http.client.HTTPConnection:
    parts = urlsplit(url)
    host = parts.hostname or ""
    if parts.scheme == "http":
        return http.client.HTTPConnection(host, parts.port, timeout=settings.timeout)
    context = tls_context(settings.ca_file, verify=True)
    return http.client.HTTPSConnection(host, parts.port, timeout=settings.timeout, context=context)
