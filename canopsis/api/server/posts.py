"""Reads small POST requests of events completely, so that they can be queued without occupying a thread."""

from __future__ import annotations

import io
import re
import socket
import time
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

from gunicorn.http.body import Body
from gunicorn.http.errors import ParseException
from gunicorn.http.message import Request
from gunicorn.http.unreader import IterUnreader

from canopsis.api.http.body import SMALL_POST
from canopsis.api.http.call import Endpoint
from canopsis.api.server.connection import Connection, RequestBody


@dataclass(slots=True, eq=False)
class Post:
    """A small, fully read POST of events. ``failed_fast`` is set if the fast path passed it back to Flask."""

    connection: Connection
    request: Any
    body: bytes
    arrived: float = field(default_factory=time.monotonic)
    failed_fast: bool = False

    def unread(self) -> RequestBody:
        """Return the body as a new ``wsgi.input`` stream."""
        return RequestBody(Body(io.BytesIO(self.body)), self.connection)


class PostReader:
    """Recognises and reads small POST requests to the endpoints that receive events."""

    def __init__(self, endpoints: Iterable[Endpoint]) -> None:
        paths = [re.sub("<[^>]+>", "[^/? ]+", re.escape(each.path)) for each in endpoints if each.takes_events]
        self._line = re.compile(f"POST (?:{'|'.join(paths) or '(?!)'})/?[? ]".encode())

    def read_if_buffered(self, connection: Connection) -> Post | None:
        """Read a small POST if all of it is already in the socket buffer. Otherwise consume nothing and return None."""
        if not connection.is_plain():
            return None
        try:
            data = connection.sock.recv(SMALL_POST, socket.MSG_PEEK | socket.MSG_DONTWAIT)
            if not self._line.match(data):
                return None
            unread = IterUnreader((data,))
            request = Request(connection.cfg, unread, connection.client)
            body = unread.take_buffered()
            if len(body) != _length(request):
                return None
            connection.sock.recv(len(data))
        except (ParseException, OSError, ValueError):
            return None
        connection.init()
        return Post(connection, request, body)

    def read_after_headers(self, connection: Connection, request: Any) -> Post | None:  # noqa: ANN401 - gunicorn's
        """Read the body of a small POST after a thread has parsed its headers. Return None for any other request."""
        line = f"{request.method} {request.uri} ".encode(errors="replace")
        if not self._line.match(line) or (_length(request) or 0) > SMALL_POST:
            return None
        if request._expected_100_continue:
            request._expected_100_continue = False
            connection.sock.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
        body = request.body.read_if_small(SMALL_POST, _length(request))
        return None if body is None else Post(connection, request, body)


def _length(request: Any) -> int | None:  # noqa: ANN401 - gunicorn's
    """Return the request's Content-Length, which gunicorn has already validated, or None."""
    return next((int(value) for name, value in request.headers if name == "CONTENT-LENGTH"), None)
