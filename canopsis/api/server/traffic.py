"""Response and connection counters, in memory shared by the processes of a web server."""

from __future__ import annotations

import mmap
import threading

SLOTS = 64
"""Processes that count side by side. One that begins goes on where a former one of its slot ended."""

_WIDTH = 600
"""Cells of a slot: a count for each status, in cell 0 the seconds that all answers took, in cell 1 connections."""

_CONNECTIONS = 1
"""Open ones and one more: 0 is a slot whose process takes none."""

_CELL = 8


class Traffic:
    """Counts of requests. It is made before the processes are, and each ``takes`` a slot."""

    def __init__(self) -> None:
        self._cells = memoryview(mmap.mmap(-1, SLOTS * _WIDTH * _CELL)).cast("d")
        self._lock = threading.Lock()
        self._begin = 0

    def take(self, number: int) -> None:
        """Have this process count by itself; ``number`` differs from those of the processes beside it."""
        self._begin = number % SLOTS * _WIDTH

    def leave(self, number: int) -> None:
        """Forget the connections of a process that takes no more, or has ended."""
        self._cells[number % SLOTS * _WIDTH + _CONNECTIONS] = 0

    def hold(self, connections: int) -> None:
        """Tell the others how many connections this process has."""
        self._cells[self._begin + _CONNECTIONS] = connections + 1

    def fewest(self) -> int:
        """Return how many connections the process with the fewest has."""
        return int(min(filter(None, self._cells[_CONNECTIONS::_WIDTH]), default=1)) - 1

    def count(self, status: int, seconds: float) -> None:
        """Count an answer. Any thread may."""
        with self._lock:
            self._cells[self._begin + status] += 1
            self._cells[self._begin] += seconds

    def answers(self) -> dict[int, int]:
        """Return how many answers had each status."""
        sums = {status: int(self._sum(status)) for status in range(100, _WIDTH)}
        return {status: count for status, count in sums.items() if count}

    def seconds(self) -> float:
        """Return how long all answers took together."""
        return self._sum(0)

    def _sum(self, cell: int) -> float:
        return sum(self._cells[cell::_WIDTH])


SHARED = Traffic()
"""That of this web server: gunicorn imports it before it forks."""
