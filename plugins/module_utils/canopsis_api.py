"""Calls the REST API for the modules that users put into their own playbooks.

Those run on hosts without Canopsis, so this file and they use only ansible-core 2.14 and Python 3.8.
"""

from __future__ import annotations

import json
import time
from email.utils import parsedate_to_datetime
from http.client import HTTPException
from typing import Any
from urllib.error import HTTPError
from urllib.parse import urlencode

from ansible.module_utils.basic import env_fallback
from ansible.module_utils.urls import open_url

CONNECTION_ARGUMENTS: dict[str, Any] = {
    "url": {"type": "list", "elements": "str", "required": True, "fallback": (env_fallback, ["CANOPSIS_URL"])},
    "authkey": {"type": "str", "required": True, "no_log": True, "fallback": (env_fallback, ["CANOPSIS_AUTHKEY"])},
    "ca_path": {"type": "path"},
}

RETRY_SECONDS = 30
RETRY_PAUSE = 2

_RETRY_STATUSES = (408, 429, 502, 503, 504)


class ApiCallError(Exception):
    """A request failed. ``status`` is 0 if no server was available."""

    def __init__(self, message: str, status: int = 0) -> None:
        super().__init__(message)
        self.status = status


class SiteApi:
    """The web servers of one site. ``server_time`` is the site's clock at its last response."""

    def __init__(self, params: dict[str, Any]) -> None:
        self._urls = [url.strip().rstrip("/") for url in params["url"]]
        if not self._urls or not all(url.startswith(("http://", "https://")) for url in self._urls):
            raise ApiCallError(f"url: {params['url']} is not valid. Use an address such as https://canopsis:8082.")
        self._headers = {"X-Canopsis-Authkey": params["authkey"].strip(), "Content-Type": "application/json"}
        self._ca_path = params["ca_path"]
        self.server_time = time.time()

    def call(self, method: str, path: str, body: object = None, **query: object) -> list[dict[str, Any]]:
        """Send a request that is safe to repeat, and return the ``data`` of the response. Raises ApiCallError."""
        target = f"/api/v1{path}" + (f"?{urlencode(query)}" if query else "")
        deadline = time.monotonic() + RETRY_SECONDS
        while True:
            failures = []
            for url in tuple(self._urls):
                try:
                    return self._send(method, url + target, body)
                except HTTPError as error:
                    if error.code not in _RETRY_STATUSES:
                        raise ApiCallError(_explain(error), error.code) from None
                    failures.append(f"{url}: {_explain(error)}")
                except (OSError, HTTPException) as error:
                    failures.append(f"{url}: {error}")
                self._urls.append(self._urls.pop(0))
            if time.monotonic() >= deadline:
                raise ApiCallError(f"Canopsis is unavailable. Check url and ca_path. {'; '.join(failures)}")
            time.sleep(RETRY_PAUSE)  # noqa: TID251 - a pause between retries

    def _send(self, method: str, url: str, body: object) -> list[dict[str, Any]]:
        with open_url(
            url,
            method=method,
            data=None if body is None else json.dumps(body),
            headers=self._headers,
            ca_path=self._ca_path,
            follow_redirects="none",
            use_netrc=False,
        ) as response:
            content, date = response.read(), response.headers.get("Date")
        self.server_time = parsedate_to_datetime(date).timestamp() if date else time.time()
        try:
            return list(json.loads(content)["data"])
        except (ValueError, KeyError, TypeError):
            raise ApiCallError(f"The response of {url} is not from Canopsis. Check url.") from None


def _explain(error: HTTPError) -> str:
    try:
        return f"{error.code} {error.reason}: {json.load(error)['detail']}"
    except (ValueError, KeyError, TypeError, OSError, HTTPException):
        return f"{error.code} {error.reason}"
