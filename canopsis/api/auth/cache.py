"""Caches lookups for a few seconds, so that most requests skip the database."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from typing import Generic, TypeVar

from canopsis.errors import StoreError

FRESH, REUSED = 2.5, 0.5
"""Seconds during which an answer is not asked again, and those for which the fast path relies on a request that it
let in: a disabled key works for both together at most."""

STALE = 300.0
"""Seconds during which an answer may still be used while the database is away."""

_MOST = 10_000

T = TypeVar("T")


class Lookups(Generic[T]):
    """Remembers the answers of ``lookup``, also that there is none."""

    def __init__(self, lookup: Callable[[str], T | None], clock: Callable[[], float] = time.monotonic) -> None:
        self._lookup = lookup
        self._clock = clock
        self._lock = threading.Lock()
        self._known: dict[str, tuple[float, T | None]] = {}

    def get(self, key: str, fresh: float = FRESH) -> T | None:
        """Return the answer to ``key``, as it was at most ``fresh`` seconds ago.

        Raises StoreError when the database is away and nothing is remembered.
        """
        now = self._clock()
        asked, known = self._known.get(key, (float("-inf"), None))
        if now - asked < fresh:
            return known
        try:
            found = self._lookup(key)
        except StoreError:
            if known is not None and now - asked < STALE:
                return known
            raise
        self._remember(key, now, found)
        return found

    def _remember(self, key: str, now: float, found: T | None) -> None:
        with self._lock:
            if len(self._known) >= _MOST:
                self._known.clear()
            self._known[key] = (now, found)
