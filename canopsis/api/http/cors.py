"""CORS: pages from the configured origins may call the API with a key.

No answer allows credentials, so this opens no session, but for live streams to pages of the same host: those come from
the web server's own port. Not Flask-Cors: it tells methods that are configured, this tells those that an address has.
"""

from __future__ import annotations

from collections.abc import Collection

from flask import Flask, Response, request
from werkzeug.exceptions import MethodNotAllowed

from canopsis.api.auth.providers import authkey
from canopsis.api.auth.proxies import host_of
from canopsis.api.http import idempotency

SENT = (
    "Authorization",
    "Content-Type",
    "If-Match",
    "If-None-Match",
    "Last-Event-ID",
    idempotency.HEADER,
    authkey.HEADER,
)
"""Headers that a page may send."""

SHOWN = ("ETag", "Location", "Retry-After", idempotency.REPLAYED)
"""Headers of an answer that a page may read, beside those that every page may."""

MAX_AGE = 600
"""Seconds for which a browser remembers what it was allowed."""


def allow(app: Flask, origins: Collection[str], *, neighbours: bool = False) -> None:
    """Have ``app`` tell browsers that pages of ``origins`` (``https://host``) may call it; for none it says nothing.

    ``neighbours``: so may pages of the same host on another port, and these with its cookies.
    """
    if not origins and not neighbours:
        return

    def origin_allowed() -> str | None:
        given = request.headers.get("Origin")
        return given if given in origins or (neighbours and _is_neighbour(given)) else None

    def before() -> Response | None:
        refusal = request.routing_exception
        if request.method != "OPTIONS" or origin_allowed() is None or not isinstance(refusal, MethodNotAllowed):
            return None
        methods = ", ".join(sorted(refusal.valid_methods or ()))
        told = {"Access-Control-Allow-Methods": methods, "Access-Control-Allow-Headers": ", ".join(SENT)}
        return Response(status=204, headers=told | {"Access-Control-Max-Age": str(MAX_AGE)})

    def after(response: Response) -> Response:
        response.vary.add("Origin")
        if (origin := origin_allowed()) is not None:
            response.headers["Access-Control-Allow-Origin"] = origin
            response.headers["Access-Control-Expose-Headers"] = ", ".join(SHOWN)
            if neighbours and _is_neighbour(origin):
                response.headers["Access-Control-Allow-Credentials"] = "true"
        return response

    app.before_request(before)
    app.after_request(after)


def _is_neighbour(origin: str | None) -> bool:
    """Tell whether a page comes from the host that is asked, whatever the ports."""
    return origin is not None and host_of(origin.partition("://")[2]) == host_of(request.host)
