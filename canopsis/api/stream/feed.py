"""The thread that reads alarm changes for all streams of a process."""

from __future__ import annotations

import logging
import threading
import time

from canopsis.api.backend.interfaces import Database
from canopsis.api.stream.history import History
from canopsis.errors import StoreError
from canopsis.store import alarm_changes
from canopsis.store.alarm_changes import News

BACK = 180.0
"""Seconds before its start that a process makes known again: clients of the one before it go on with that."""

PATIENCE = 10.0
"""Seconds for which a new stream waits until everything is known."""

PAUSE = 0.5
"""Seconds until a database that was away is asked again."""

SILENCE = 2.0
"""Seconds without an answer after which the database counts as away."""

_LOG = logging.getLogger(__name__)


class Feed:
    """Keeps the history of changes. Its thread begins with the first who joins."""

    def __init__(self, database: Database) -> None:
        self._database = database
        self._lock = threading.Lock()
        self._thread: threading.Thread | None = None
        self._complete = threading.Event()
        self._paused = threading.Event()
        self._history = History("")
        self._awaited = ""
        self._heard = time.monotonic()

    def join(self) -> History:
        """Return the history, which goes up to now. Raises StoreError when the database does not tell in time."""
        with self._lock:
            if self._thread is None or not self._thread.is_alive():
                self._thread = threading.Thread(target=self._run, name="feed", daemon=True)
                self._thread.start()
        if not self._complete.wait(PATIENCE):
            raise StoreError("following alarms: the database does not report changes")
        return self._history

    def behind(self) -> float:
        """Return for how many seconds nothing was heard of the database; 0.0 while it answers."""
        silent = time.monotonic() - self._heard
        return round(silent, 1) if silent > SILENCE else 0.0

    def _run(self) -> None:
        back = BACK
        try:
            while True:
                self._begin(back)
                self._follow()
                _LOG.warning("the database cannot resume the change stream: all streams restart")
                self._end()
                back = 0.0
        finally:
            self._end()

    def _begin(self, back: float) -> None:
        while True:
            try:
                self._awaited = self._database.ask(alarm_changes.before, 0.0)
                self._history = History(self._database.ask(alarm_changes.before, back))
            except StoreError:
                self._paused.wait(PAUSE)
            else:
                return

    def _follow(self) -> None:
        """Read on until nobody knows what comes next."""
        while True:
            try:
                self._database.ask(alarm_changes.follow, self._history.position, self._see)
            except StoreError as error:
                _LOG.info("the change stream will resume shortly: %s", error)
                self._paused.wait(PAUSE)
            else:
                return

    def _end(self) -> None:
        self._complete.clear()
        self._history.end()

    def _see(self, news: News) -> None:
        self._heard = time.monotonic()
        self._history.add(news)
        if news.position >= self._awaited:
            self._complete.set()
