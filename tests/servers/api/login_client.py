"""A browser as far as logins need one: it keeps cookies, and goes where it is led."""

from __future__ import annotations

import http.client
from dataclasses import dataclass, field
from http.cookies import SimpleCookie
from typing import Any
from urllib.parse import urlsplit

from tests.support.servers import HOST
from tests.support.web import Web

ME = "/api/v1/me"


@dataclass
class Browser:
    """Its cookies are of the site, whichever of its hosts a balancer chooses."""

    cookies: dict[str, str] = field(default_factory=dict)

    def get(self, web: Web, path: str) -> tuple[int, str]:
        """Return status and target of what a host of the site answers; keep its cookies."""
        headers = {"Cookie": "; ".join(f"{name}={value}" for name, value in self.cookies.items())}
        status, found = _ask(web.port, path, headers)
        for given in found.get_all("Set-Cookie") or ():
            for name, morsel in SimpleCookie(given).items():
                self.cookies[name] = morsel.value
        return status, found.get("Location", "")

    def leave(self, web: Web, provider: str, place: str = "/") -> str:
        """Go to a login server by way of the site, log in there, and return the address that it leads back to."""
        status, there = self.get(web, f"/api/v1/login/{provider}?next={place}")
        assert status == 303, there
        status, headers = _ask(urlsplit(there).port, _path_of(there), {})
        assert status == 302
        return _path_of(headers["Location"])

    def login(self, web: Web, provider: str) -> int:
        """Log in by a login server; return the status with which the site takes the browser back."""
        return self.get(web, self.leave(web, provider))[0]

    def me(self, web: Web) -> dict[str, Any] | None:
        """Return who a host takes the browser for."""
        answer = web.call("GET", ME, None, headers={"Cookie": f"canopsis_session={self.cookies['canopsis_session']}"})
        return dict(answer.json["data"][0]) if answer.status == 200 else None


def _ask(port: int | None, path: str, headers: dict[str, str]) -> tuple[int, http.client.HTTPMessage]:
    connection = http.client.HTTPConnection(HOST, port, timeout=60)
    try:
        connection.request("GET", path, headers=headers)
        answer = connection.getresponse()
        answer.read()
        return answer.status, answer.headers
    finally:
        connection.close()


def _path_of(url: str) -> str:
    parts = urlsplit(url)
    return f"{parts.path}?{parts.query}"
