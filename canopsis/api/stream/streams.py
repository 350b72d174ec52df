"""The streams of a process: their limit, and the messages sent to each."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator

from canopsis.api.backend.interfaces import Database
from canopsis.api.http.responses import encode
from canopsis.api.server.limits import Pool
from canopsis.api.stream.feed import Feed
from canopsis.api.stream.history import History, View, Views, folding, message
from canopsis.errors import StoreError
from canopsis.store import alarms
from canopsis.store.alarm_changes import is_position

MOST = 20
"""Streams of one user."""

SPARE = 20
"""Threads that no stream takes: they answer who comes in vain, and whether the process is alive."""

PULSE = 5.0
"""Seconds between two signs of life; one more comes when the database goes away, and when it is back."""

CHECK = 10.0
"""Seconds after which it is checked again whether a client may still see what it sees."""

WAKE = 1.0
"""Seconds after which a stream that has nothing to say looks whether it is to end."""

RETRY = 1000
"""Milliseconds after which a browser that was cut off comes again; its own choice is longer."""

PIECE = 64 << 10
"""Bytes of a message that are handed on at once: a client has some seconds for each piece."""


class Places(Pool):
    """Places for streams: nobody waits for one."""

    def __init__(self) -> None:
        super().__init__("streams", MOST, share=1.0, waiting=0, patience=0.0)

    @property
    def most(self) -> int:
        """How many one user may have."""
        return MOST


class Streams:
    """What the process ``webstream`` does."""

    def __init__(self, database: Database) -> None:
        self.places = Places()
        self._database = database
        self._feed = Feed(database)

    def open(self, views: Views, position: str, is_admitted: Callable[[], bool]) -> Iterator[bytes]:
        """Return what a client is sent that knows what was up to ``position``; an empty one begins.

        It ends when ``is_admitted`` says no: who may see something else now begins anew. Nothing (``b""``) comes at
        least every ``WAKE`` seconds.
        Raises StoreError when the database does not tell what changed.
        """
        self._feed.join()
        return self._messages(views, position, is_admitted)

    def _messages(self, views: Views, position: str, is_admitted: Callable[[], bool]) -> Iterator[bytes]:
        now = time.monotonic()
        pulse, check, was_behind = now, now + CHECK, False
        for known, told in self._told(views, position):
            yield from (told[begin : begin + PIECE] for begin in range(0, len(told), PIECE))
            now = time.monotonic()
            if now >= check:
                if not is_admitted():
                    yield reset(known, "access")
                    return
                check = now + CHECK
            behind = self._feed.behind()
            if now >= pulse or was_behind != (behind > 0):
                pulse, was_behind = now + PULSE, behind > 0
                yield message(known, "pulse", encode({"at": time.time(), "behind": behind}))
            elif not told:
                yield b""

    def _told(self, views: Views, position: str) -> Iterator[tuple[str, bytes]]:
        """Yield what there is to tell of alarms, nothing when there is nothing, and the position after it."""
        reason = "too old" if position else "begin"
        if position and folding(views):
            # Nobody knows which causes the client's list had at that position.
            position, reason = "", "causes"
        while (history := self._joined()) is not None:
            if not is_position(position):
                position = history.position
                try:
                    views = self._with_causes(views) if isinstance(views, View) else (*map(self._with_causes, views),)
                except StoreError:
                    return
                yield position, reset(position, reason)
            # Another host may be a little ahead of this one.
            position = min(position, history.position)
            while (batch := history.after(position, WAKE)).whole and not batch.regroups(views):
                position = batch.position
                yield position, batch.message(views)
            position, reason = "", "causes" if batch.whole else "too old"

    def _with_causes(self, view: View) -> View:
        """Return a view that folds behind the causes in its list now. Raises StoreError."""
        if not view.query.fold:
            return view
        return View(view.query, view.scope, self._database.ask(alarms.causes, view.query, view.scope))

    def _joined(self) -> History | None:
        """Return the history; None when there is none now, and the client is to come again."""
        try:
            return self._feed.join()
        except StoreError:
            return None


def reset(position: str, reason: str) -> bytes:
    """Return the message that tells a client to read the list anew."""
    return b"retry: %d\n" % RETRY + message(position, "reset", encode({"reason": reason}))
