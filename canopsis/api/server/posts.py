"""Small, fully received posts of events. They wait without a thread, so a slow client cannot delay them."""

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
from canopsis.api.server.connection import Connection, Input


@dataclass(slots=True, eq=False)
class Post:
    """A request as gunicorn parsed it, and its body. ``failed_fast`` says that only the application can answer it."""

    connection: Connection
    request: Any
    body: bytes
    arrived: float = field(default_factory=time.monotonic)
    failed_fast: bool = False

    def unread(self) -> Input:
        """Return the body for the application to read."""
        return Input(Body(io.BytesIO(self.body)), self.connection)


class PostReader:
    """Tells the small posts to endpoints that take events from all other requests."""

    def __init__(self, endpoints: Iterable[Endpoint]) -> None:
        paths = [re.sub("<[^>]+>", "[^/? ]+", re.escape(each.path)) for each in endpoints if each.takes_events]
        self._line = re.compile(f"POST (?:{'|'.join(paths) or '(?!)'})/?[? ]".encode())

    def without_waiting(self, connection: Connection) -> Post | None:
        """Take a post that lies whole in the socket; leave anything else there, faults too."""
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

    def after_head(self, connection: Connection, request: Any) -> Post | None:  # noqa: ANN401 - gunicorn's
        """Wait for the body of a post whose head a thread has read; None for any other request."""
        line = f"{request.method} {request.uri} ".encode(errors="replace")
        if not self._line.match(line) or (_length(request) or 0) > SMALL_POST:
            return None
        if request._expected_100_continue:
            request._expected_100_continue = False
            connection.sock.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
        body = request.body.whole(SMALL_POST, _length(request))
        return None if body is None else Post(connection, request, body)


def _length(request: Any) -> int | None:  # noqa: ANN401 - gunicorn's
    """Return the length that a request declares, which gunicorn has checked."""
    return next((int(value) for name, value in request.headers if name == "CONTENT-LENGTH"), None)
