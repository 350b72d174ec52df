"""Delay large posts while the engines are behind, so that a bulk load does not hold up other senders.

Nothing may overtake in the broker's queues, for the events of an entity keep their order. So the queues stay short.
"""

from __future__ import annotations

import threading
import time

from canopsis.api.auth.cache import Lookups
from canopsis.api.backend.interfaces import Database
from canopsis.api.http.body import SMALL_POST
from canopsis.errors import StoreError
from canopsis.store.coordination import leases

BYTES_A_SECOND = 64 << 10
"""What a connection may send while the engines are behind."""

LONGEST = 6.0
"""Seconds that a post waits at most: with its work it stays within the usual time-out of a client."""

_MOST_WAITING = 16
_LOOK_SECONDS = 0.2
_SPARED_SECONDS = 60.0
"""A database that did not answer is not asked again for so long: each question would cost a post its time-out."""


class Backpressure:
    """Slows large posts down, and refuses none. Engines or a database that are away slow nobody."""

    def __init__(self, database: Database) -> None:
        self._database = database
        self._behind = Lookups(lambda _key: self._ask())
        self._spared_until = 0.0
        self._places = threading.BoundedSemaphore(_MOST_WAITING)

    def wait(self, size: int) -> None:
        """Return when a body of ``size`` bytes may be read."""
        if size <= SMALL_POST or not self._places.acquire(blocking=False):
            return
        try:
            until = time.monotonic() + min(LONGEST, size / BYTES_A_SECOND)
            while time.monotonic() < until and self._behind.get("", _LOOK_SECONDS):
                threading.Event().wait(_LOOK_SECONDS)
        finally:
            self._places.release()

    def _ask(self) -> bool:
        if time.monotonic() < self._spared_until:
            return False
        try:
            return self._database.ask(leases.is_behind)
        except StoreError:
            self._spared_until = time.monotonic() + _SPARED_SECONDS
            return False
