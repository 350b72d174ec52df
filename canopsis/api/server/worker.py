"""A threaded gunicorn worker that slow clients cannot block.

A thread is given to a connection when its first bytes are there, and waits for the rest of a request no
longer than a deadline. There are many more threads than slots of work (``limits``), so that those who wait
for a client hold nobody up; when all are taken all the same, the one that has waited longest for the address
with the most of them gives way.
"""

from __future__ import annotations

import errno
import select
import socket
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent import futures
from contextlib import closing
from functools import partial
from selectors import EVENT_READ
from typing import Any

from gunicorn.workers.gthread import ThreadWorker

from canopsis.api.http.call import EXTENSION, Site
from canopsis.api.http.responses import ENDLESS
from canopsis.api.server import protocol_errors
from canopsis.api.server.connection import CLOSING, NEVER, Connection, Input, greediest
from canopsis.api.server.traffic import SHARED

READERS = 56
"""Threads beside those that work: they wait for clients."""

HEAD = 10.0
"""Seconds for a connection's first byte, and again for the head of a request (and the TLS handshake)."""

ANSWER = 60.0
"""Seconds for a client to take its answer."""

PIECE = 15.0
"""Seconds for a client to take a piece of an answer that has no end."""

FOLLOWING = 0.002
"""Seconds that a thread waits for the next request of its client, unless half of the threads are taken."""

PATIENCE = 1.0
"""Seconds that a client is waited for in any case, also when others need the thread."""

AFTER_YOU = 0.001
"""Seconds that a process leaves a new connection to those that have fewer: it woke them too."""

_SWEEP = 0.25

Start = Callable[..., Any]
Application = Callable[[dict[str, Any], Start], Iterable[bytes]]


class Worker(ThreadWorker):  # type: ignore[misc]
    """gunicorn's ``gthread``, with deadlines for clients."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:  # noqa: ANN401 - gunicorn's
        super().__init__(*args, **kwargs)
        self._threads = self.cfg.threads + READERS
        self._busy: set[Connection] = set()
        self._started: dict[int, Connection] = {}
        self._swept = 0.0
        self._lacks_files = False

    def get_thread_pool(self) -> futures.ThreadPoolExecutor:
        """Return the threads."""
        return futures.ThreadPoolExecutor(max_workers=self._threads)

    def load_wsgi(self) -> None:
        """Load the application, and watch its bodies and answers."""
        super().load_wsgi()
        # gunicorn looks for the value of a setting two dozen times a request, each time by several calls.
        self.cfg.__dict__.update({name: each.get() for name, each in self.cfg.settings.items()})
        application: Application = self.wsgi  # type: ignore[has-type]
        if found := getattr(application, "extensions", {}).get(EXTENSION):
            self._attach(found)
        self.wsgi = partial(self._serve, application)

    def _attach(self, site: Site) -> None:
        site.work_with(self.cfg.threads)

    def _has_time(self) -> bool:
        """Tell whether the loop may pause."""
        return True

    def accept(self, listener: socket.socket) -> None:
        """Accept a connection; a thread gets it when its first bytes are there."""
        if self.nr_conns > SHARED.fewest() and self._has_time():
            threading.Event().wait(AFTER_YOU)
        try:
            sock, client = listener.accept()
        except OSError as error:
            # The peer went, or another process was first; or no file is free, then one of us goes.
            self._lacks_files = error.errno in (errno.EMFILE, errno.ENFILE)
            return
        conn = Connection(self.cfg, sock, client, listener.getsockname())
        self.nr_conns += 1
        SHARED.hold(self.nr_conns)
        conn.timeout = time.monotonic() + HEAD
        self.pending_conns.append(conn)
        self.poller.register(sock, EVENT_READ, partial(self.on_pending_socket_readable, conn))

    def set_accept_enabled(self, enabled: bool) -> None:
        """Take new connections, or none. A process that ends lets go of the port at once.

        Else the kernel goes on taking connections until the last answer is sent, and then cuts them.
        """
        super().set_accept_enabled(enabled)
        if enabled or self.alive:
            return
        while self.sockets:
            listener = self.sockets.pop()
            for _ in range(self.worker_connections - self.nr_conns):
                if not select.select([listener], [], [], 0)[0]:
                    break
                self.accept(listener)
            listener.close()

    def enqueue_req(self, conn: Connection) -> None:
        """Give a connection to a thread."""
        self._busy.add(conn)
        super().enqueue_req(conn)

    def finish_request(self, conn: Connection, fs: futures.Future[Any]) -> None:
        """Take a connection back from its thread."""
        self._busy.discard(conn)
        super().finish_request(conn, fs)

    def handle(self, conn: Connection) -> Any:  # noqa: ANN401 - gunicorn's
        """Serve a request, and those that follow at once. Runs in a thread."""
        return self._watched(conn, partial(self._answer_all, conn))

    def _answer_all(self, conn: Connection) -> bool:
        kept = self._answer(conn)
        while kept and self._follows(conn):
            kept = self._answer(conn)
        return kept

    def _watched(self, conn: Connection, work: Callable[[], bool]) -> bool:
        """Do ``work`` under the deadlines of a connection; it tells whether that stays."""
        self._started[id(conn)] = conn
        try:
            kept = work()
            if not kept:
                conn.answering = True
                conn.waits(CLOSING)
                conn.close(graceful=True)
            return kept
        finally:
            conn.works()
            self._started.pop(id(conn), None)

    def _answer(self, conn: Connection) -> bool:
        """Serve one request; tell whether the connection stays."""
        conn.answering = False
        conn.waits(HEAD)
        return bool(super().handle(conn)) and not conn.late

    def _follows(self, conn: Connection) -> bool:
        """Tell whether the next request comes at once: then it need not go through the loop and to another thread."""
        conn.works()
        if not self.alive or len(self._busy) * 2 > self._threads:
            return False
        waiting = select.poll()
        waiting.register(conn.sock, select.POLLIN)
        return bool(waiting.poll(FOLLOWING * 1000))

    def handle_request(self, req: Any, conn: Connection) -> Any:  # noqa: ANN401 - gunicorn's
        """Serve a request whose head is there. Runs in a thread."""
        conn.works()
        req.body = Input(req.body, conn)
        return self._respond(req, conn)

    def _respond(self, req: Any, conn: Connection) -> bool:  # noqa: ANN401 - gunicorn's
        if self.nr_conns >= self.max_keepalived:
            req.force_close()  # connections that are never idle would keep all others out
        return bool(super().handle_request(req, conn))

    def handle_error(self, req: Any, client: Any, addr: Any, exc: BaseException) -> None:  # noqa: ANN401 - gunicorn's
        """Answer a request that is no HTTP, or that broke us."""
        protocol_errors.refuse(self, req, client, addr, exc)

    def wait_for_and_dispatch_events(self, timeout: float) -> None:
        """Wait for what comes, and for deadlines."""
        crowded = len(self._busy) >= self._threads or self.nr_conns >= self.worker_connections
        super().wait_for_and_dispatch_events(min(timeout, _SWEEP) if crowded else timeout)
        # Not while events are dispatched: one of them may be of the connection that goes.
        if self._lacks_files or self.nr_conns >= self.worker_connections:
            self._make_room()
        if self.alive:
            SHARED.hold(self.nr_conns)
        else:
            SHARED.leave(self.age)
        now = time.monotonic()
        if now - self._swept >= _SWEEP:
            self._swept = now
            self._sweep(now)

    def _serve(self, application: Application, environ: dict[str, Any], start: Start) -> Iterable[bytes]:
        connection: Connection = environ["wsgi.input"].connection
        answer = application(environ, start)
        connection.answering = True
        connection.waits(ANSWER)
        return self._pieces(connection, answer) if ENDLESS in environ else answer

    def _pieces(self, connection: Connection, answer: Any) -> Iterator[bytes]:  # noqa: ANN401 - werkzeug's
        """Yield an answer that ends with this process or its client. Who waits for its next piece waits for nobody."""
        with closing(answer):
            connection.works()
            for piece in answer:
                # Looking for the client lets other threads go first: not while there is something to send.
                if not self.alive or (not piece and connection.is_alone()):
                    return
                connection.waits(PIECE)
                yield piece
                connection.works()

    def _sweep(self, now: float) -> None:
        waiting = [conn for conn in self._started.copy().values() if conn.since != NEVER]
        for conn in waiting:
            if now > conn.until:
                conn.cut()
        short = len(self._busy) - self._threads
        patient = [conn for conn in waiting if now - conn.since > PATIENCE and not conn.late]
        for conn in greediest(patient, short + 1 if short >= 0 else 0):
            conn.cut()

    def _make_room(self) -> None:
        """Close an idle connection. The senders of a burst are not idle yet: the kernel holds those that follow."""
        self._lacks_files, before = False, time.monotonic() - PATIENCE
        idle = [conn for conn in self.pending_conns if conn.timeout - HEAD < before]
        idle += [conn for conn in self.keepalived_conns if conn.timeout - self.cfg.keepalive < before]
        for conn in greediest(idle, 1):
            (self.pending_conns if conn in self.pending_conns else self.keepalived_conns).remove(conn)
            self.poller.unregister(conn.sock)
            self.nr_conns -= 1
            conn.close()
