"""Caches lookups for a few seconds, so that most requests skip the database."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from typing import Generic, TypeVar

from canopsis.api.backend.errand import Errand
from canopsis.errors import StoreError

FRESH, REUSED = 2.5, 0.5
"""Seconds during which an answer is not asked again, and those for which the fast path relies on a request that it
let in: a disabled key works for both together at most."""

STALE = 300.0
"""Seconds during which an answer may still be used while the database is away or slow."""

_MOST = 10_000

T = TypeVar("T")


class Lookups(Generic[T]):
    """Remembers the answers of ``lookup``, also that there is none."""

    def __init__(self, lookup: Callable[[str], T | None], clock: Callable[[], float] = time.monotonic) -> None:
        self._lookup = lookup
        self._clock = clock
        self._lock = threading.Lock()
        self._known: dict[str, tuple[float, T | None]] = {}
        self._renewals: dict[str, tuple[float, Errand[T | None]]] = {}

    def get(self, key: str, fresh: float = FRESH) -> T | None:
        """Return the answer to ``key``, as it was at most ``fresh`` seconds ago.

        An older one serves while the database is away, or is slow and ``fresh`` is not 0.
        Raises StoreError when the database is away and nothing is remembered.
        """
        now = self._clock()
        asked, known = self._known.get(key, (float("-inf"), None))
        if now - asked < fresh:
            return known
        if known is None or now - asked >= STALE or not fresh:
            return self._ask(key, now, known if now - asked < STALE else None)
        try:
            return self._renewal(key, now, fresh, known).result()
        except TimeoutError:
            return known

    def _renewal(self, key: str, now: float, fresh: float, known: T) -> Errand[T | None]:
        """Return the question about ``key`` that is under way and young enough, or a new one."""
        with self._lock:
            begun, errand = self._renewals.get(key, (now, None))
            if errand is None or now - begun >= fresh:
                errand = Errand(lambda: self._ask(key, now, known))
                self._renewals[key] = now, errand
            return errand

    def _ask(self, key: str, now: float, otherwise: T | None) -> T | None:
        try:
            found = self._lookup(key)
        except StoreError:
            if otherwise is None:
                raise
            return otherwise
        with self._lock:
            if len(self._known) >= _MOST:
                self._known.clear()
                self._renewals.clear()
            # An answer that took long may come after a younger one.
            if now >= self._known.get(key, (now,))[0]:
                self._known[key] = (now, found)
        return found
