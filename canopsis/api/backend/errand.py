"""Work for the database that a request can do without, so that an election of a primary holds up no post."""

from __future__ import annotations

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Generic, TypeVar

PATIENCE = 1.0
"""Seconds from its beginning for which requests wait for an errand."""

T = TypeVar("T")


class Errand(Generic[T]):
    """Does ``work`` in a thread of its own, to its end, whether or not somebody still waits."""

    def __init__(self, work: Callable[[], T]) -> None:
        self._until = time.monotonic() + PATIENCE
        # In a shared pool, errands that hang would keep others from beginning.
        alone = ThreadPoolExecutor(1, "errand")
        self._outcome = alone.submit(work)
        alone.shutdown(wait=False)

    def result(self) -> T:
        """Return what the work returned. Raises what it raised, TimeoutError when PATIENCE is over before."""
        return self._outcome.result(max(0.0, self._until - time.monotonic()))
