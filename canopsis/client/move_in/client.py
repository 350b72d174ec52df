"""A client for the REST API of an on-call service."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from http import HTTPStatus
from urllib.parse import urlencode

from canopsis.errors import HttpError, SiteError
from canopsis.formats.move_in.account import Document
from canopsis.outbound.http_client import Client, Response
from canopsis.outbound.proxy import site_proxy

MAX_ATTEMPTS = 7
_MAX_DELAY = 120
_TIMEOUT = 60


class AccessDeniedError(SiteError):
    """The token, or the account's plan, does not allow a request."""


@dataclass(frozen=True)
class ServiceClient:
    """Sends GET requests to an on-call service's API at the base ``url``. ``report`` receives progress messages."""

    url: str
    headers: Mapping[str, str] = field(repr=False)
    report: Callable[[str], None]

    def get(self, path: str, query: Mapping[str, object] | None = None) -> Document:
        """Return the JSON object at a path. Raises SiteError."""
        url = self.url + path
        response = self._request(f"{url}?{urlencode(query, doseq=True)}" if query else url)
        if response.status in (HTTPStatus.UNAUTHORIZED, HTTPStatus.PAYMENT_REQUIRED, HTTPStatus.FORBIDDEN):
            advice = "Check that the token may read the configuration, and that --url is your account's region."
            raise AccessDeniedError(f"{url} denied access (HTTP {response.status}). {advice}")
        if response.status != HTTPStatus.OK:
            raise SiteError(f"{url} responded with HTTP {response.status}. Check --url, or try again later.")
        try:
            document = json.loads(response.content)
        except ValueError:
            document = None
        if not isinstance(document, dict):
            raise SiteError(f"{url} did not return a JSON object. Set --url to the address of the API.")
        return document

    def _request(self, url: str) -> Response:
        """Send a request, and repeat it while the service is rate-limiting or failing."""
        attempt = 1
        while True:
            try:
                response = Client(_TIMEOUT, proxy=site_proxy()).request("GET", url, headers=self.headers)
            except HttpError as error:
                raise SiteError(f"{self.url} is unreachable: {error}. Check --url and the network.") from None
            is_rate_limited = response.status == HTTPStatus.TOO_MANY_REQUESTS
            is_temporary = is_rate_limited or response.status >= HTTPStatus.INTERNAL_SERVER_ERROR
            if not is_temporary or attempt == MAX_ATTEMPTS:
                return response
            delay = min(2**attempt if response.retry_after is None else response.retry_after, _MAX_DELAY)
            self.report(f"HTTP {response.status}: trying again in {delay:.0f} s")
            time.sleep(delay)  # noqa: TID251 - a rate limit has no condition to poll
            attempt += 1
