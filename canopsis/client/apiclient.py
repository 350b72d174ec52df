"""Calls the API with the key in ``etc/client.conf``, with failover between web servers."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

from canopsis.client.settings import ClientSettings
from canopsis.errors import HttpError, KeyRejectedError, SiteAwayError, SiteError
from canopsis.outbound.http_client import Client
from canopsis.outbound.proxy import NO_PROXY, ProxySettings

PREFIX = "/api/v1"

_SAFE = "%/?&=:,;+@!$'()*~[]"
_HEADER = "X-Canopsis-Authkey"
_JSON = "application/json"
_CONNECT_TIMEOUT = 5.0
"""Connection timeout in seconds when there is another web server to fail over to."""


@dataclass(frozen=True, slots=True)
class ApiResponse:
    """An HTTP response from the API. ``retry_after`` is in seconds, or 0 without a Retry-After header."""

    status: int
    reason: str
    content: bytes
    content_type: str = _JSON
    retry_after: float = 0.0

    @property
    def good(self) -> bool:
        return self.status < HTTPStatus.BAD_REQUEST

    def require_success(self, context: str = "") -> ApiResponse:
        """Return this response, or raise SiteError for an error status. ``context`` begins the message."""
        if not self.good:
            raise SiteError(f"{context}: {self.problem()}" if context else self.problem())
        return self

    def json(self) -> Any:  # noqa: ANN401 - JSON is anything
        """Parse the response body. Raises SiteError if it is not JSON."""
        try:
            return json.loads(self.content)
        except ValueError:
            raise SiteError(
                f"the answer ({self.status} {self.reason}) is not JSON: is another program at this URL?"
            ) from None

    def problem(self) -> str:
        """Return an error message with the HTTP status and the API's ``detail`` text."""
        try:
            found = json.loads(self.content)
        except ValueError:
            found = None
        detail = found.get("detail") if isinstance(found, dict) else None
        return f"{self.status} {self.reason}: {detail}" if detail else f"{self.status} {self.reason}"


class Api:
    """An API client that tries the most recently working web server first. Not thread-safe."""

    def __init__(self, settings: ClientSettings, proxy: ProxySettings = NO_PROXY) -> None:
        self._settings = settings
        self._urls = list(settings.urls)
        connect_timeout = min(settings.timeout, _CONNECT_TIMEOUT) if len(self._urls) > 1 else None
        self._client = Client(
            settings.timeout, settings.ca_file, connect_timeout=connect_timeout, streaming=True, proxy=proxy
        )

    def call(
        self,
        method: str,
        path: str,
        body: bytes | None = None,
        *,
        query: Mapping[str, object] | None = None,
        content_type: str = _JSON,
    ) -> ApiResponse:
        """Send a request and return the response, even for an error status. None values in ``query`` are omitted.

        Raises SiteAwayError if no server responds in time, and SiteError if the key or a certificate is rejected.
        """
        given = {name: value for name, value in (query or {}).items() if value is not None}
        target = quote(path, safe=_SAFE) + (f"?{urlencode(given, doseq=True)}" if given else "")
        headers = {_HEADER: self._settings.authkey, "Accept": _JSON}
        if body is not None:
            headers["Content-Type"] = content_type
        response = self._ask(method, target, body, headers)
        if response.status == HTTPStatus.UNAUTHORIZED:
            text = f"{self._urls[0]} refuses the authkey in {self._settings.source}: {response.problem()}"
            raise KeyRejectedError(text)
        return response

    def data(
        self, method: str, path: str, body: bytes | None = None, *, query: Mapping[str, object] | None = None
    ) -> Any:  # noqa: ANN401
        """Send a request and return the ``data`` field of the JSON response. Raises SiteError for an error status."""
        response = self.call(method, path, body, query=query)
        response.require_success(f"{method} {path}")
        found = response.json()
        return found["data"] if isinstance(found, dict) and "data" in found else found

    def silent(self) -> dict[str, str]:
        """Map each unreachable web server's URL to its error. The server that responded last is not checked."""
        found = {}
        for url in self._urls[1:]:
            try:
                self._client.connect(url).close()
            except HttpError as error:
                found[url] = self._reason(url, error)
        return found

    def _ask(self, method: str, target: str, body: bytes | None, headers: Mapping[str, str]) -> ApiResponse:
        """Send a request to the first web server that can be reached.

        A request that fails after it was sent is not tried on another server, because it may have been executed.
        """
        failures = {}
        for url in tuple(self._urls):
            parts = urlsplit(url)
            base = parts._replace(path=quote(parts.path, safe=_SAFE)).geturl()
            try:
                # The slash keeps a path from becoming part of the host name.
                got = self._client.request(method, f"{base}/{target.removeprefix('/')}", body, headers)
            except HttpError as error:
                if error.sent:
                    raise self._failure({url: error}) from None
                failures[url] = error
            else:
                self._urls.sort(key=lambda each: each != url)
                wait = 0.0 if got.retry_after is None else max(got.retry_after, 1.0)
                return ApiResponse(got.status, got.reason, got.content, got.content_type, wait)
        raise self._failure(failures)

    def _failure(self, failures: Mapping[str, HttpError]) -> SiteError:
        reasons = "; ".join(self._reason(url, error) for url, error in failures.items())
        if all(error.tls for error in failures.values()):
            return SiteError(reasons)
        return SiteAwayError(f"{reasons}; see: service webserver status")

    def _reason(self, url: str, error: HttpError) -> str:
        return f"{url}: {error}; see ca_file in {self._settings.source}" if error.tls else f"no API at {url} ({error})"
