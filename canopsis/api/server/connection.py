"""A client's connection and the body of its request, with deadlines."""

from __future__ import annotations

import io
import select
import socket
import time
from collections import Counter
from collections.abc import Callable, Iterable
from typing import Any

from gunicorn import util
from gunicorn.http.errors import ParseException
from gunicorn.workers.gthread import TConn

BODY, BYTES_A_SECOND, LONGEST = 10.0, 16 << 10, 120.0
"""Seconds for a body, and those that what has come takes at so many bytes a second; ``LONGEST`` in all."""

CLOSING = 1.0
"""Seconds for a client to see its answer before the connection goes."""

NEVER = float("inf")


class Connection(TConn):  # type: ignore[misc]
    """A connection. While a thread waits for its peer, ``since`` and ``until`` say from when to when."""

    def __init__(self, cfg: Any, sock: socket.socket, client: Any, server: Any) -> None:  # noqa: ANN401 - gunicorn's
        super().__init__(cfg, sock, client, server)
        self.data_ready = True  # it comes to a thread only with its first bytes
        self.address: str = client[0] if isinstance(client, tuple) else ""
        self.since = self.until = NEVER
        self.late = False
        self.answering = False
        self.closed = False

    def waits(self, seconds: float) -> None:
        """Say that a thread waits for the peer, ``seconds`` at most."""
        self.since = time.monotonic()
        self.until = self.since + seconds

    def works(self) -> None:
        """Say that nobody waits for the peer."""
        self.since = self.until = NEVER

    def is_alone(self) -> bool:
        """Tell whether the peer has gone."""
        waiting = select.poll()
        waiting.register(self.sock, select.POLLRDHUP)
        return bool(waiting.poll(0))

    def is_plain(self) -> bool:
        """Tell whether the next request begins in the socket, and can be read there as it is."""
        is_framed = self.cfg.is_ssl or self.cfg.proxy_protocol != "off"
        return not is_framed and not (self.parser and self.parser.unreader.buf.getvalue())

    def send_now(self, data: bytes) -> bytes:
        """Send what the peer takes without waiting; return the rest."""
        try:
            if self.sock.getblocking():
                self.sock.setblocking(False)
            return data[self.sock.send(data) :]
        except OSError:
            return data  # the thread that tries again learns why

    def cut(self) -> None:
        """End the waiting: who reads finds the end, who writes finds nobody."""
        self.late = True
        self.works()
        try:
            # Not the method of a TLS socket: that would take the encryption away from under its thread.
            socket.socket.shutdown(self.sock, socket.SHUT_RDWR if self.answering else socket.SHUT_RD)
        except OSError:
            return  # it went by itself

    def close(self, graceful: bool = False) -> None:
        """Close, once. The graceful way waits for the peer: never from the loop, which all connections share."""
        if not self.closed:
            self.closed = True
            if graceful:
                self.sock.setblocking(True)
                util.close_graceful(self.sock, timeout=CLOSING)
            else:
                util.close(self.sock)


class Input:
    """The body of a request. ``late`` says that it did not come in time."""

    def __init__(self, body: Any, connection: Connection) -> None:  # noqa: ANN401 - gunicorn's
        self.connection = connection
        self._body = body
        self._ended = False
        self._begun: float | None = None
        self._size = 0
        self._error: Exception | None = None

    @property
    def late(self) -> bool:
        """Whether the body was cut off because it was late."""
        return self.connection.late

    @property
    def failed(self) -> bool:
        """Whether what came is no body: nobody knows then where the next request begins."""
        return self.late or bool(self._body.failed)

    def read(self, size: int | None = None) -> bytes:
        """Return up to ``size`` bytes; nothing at the end, or when it is late."""
        data = self._waited(lambda: self._body.read(size))
        self._ended = not data and size != 0
        return data

    def whole(self, most: int, length: int | None) -> bytes | None:
        """Return a body of ``most`` bytes or fewer. Of any other, ``read`` gives all: its bytes, or its error."""
        try:
            data = self._waited(lambda: self._body.read(most + 1))
        except (OSError, ParseException) as error:
            self._error = error
            return None
        if len(data) <= most and length in (None, len(data)) and not self.late:
            self._ended = True
            return data
        self._size = 0
        self._body.buf = io.BytesIO(data + self._body.buf.getvalue())
        self._body.buf.seek(0, io.SEEK_END)
        return None

    def readline(self, size: int | None = None) -> bytes:
        """Return a line."""
        return self._waited(lambda: self._body.readline(size))

    def __iter__(self) -> Input:
        return self

    def __next__(self) -> bytes:
        line = self.readline()
        if not line:
            raise StopIteration
        return line

    def _waited(self, read: Callable[[], bytes]) -> bytes:
        if self._error:
            raise self._error
        if self.late or self._ended:
            return b""
        now = time.monotonic()
        self._begun = self._begun or now
        seconds = min(BODY + self._size / BYTES_A_SECOND, LONGEST)
        self.connection.waits(self._begun + seconds - now)
        try:
            data = read()
        finally:
            self.connection.works()
        self._size += len(data)
        return data


def greediest(connections: Iterable[Connection], count: int) -> list[Connection]:
    """Return ``count`` connections to give up: the oldest ones, each of the address that has the most then."""
    left = sorted(connections, key=lambda conn: conn.timeout or 0.0 if conn.since == NEVER else conn.since)
    chosen: list[Connection] = []
    while left and len(chosen) < count:
        [(address, _)] = Counter(conn.address for conn in left).most_common(1)
        found = next(conn for conn in left if conn.address == address)
        left.remove(found)
        chosen.append(found)
    return chosen
