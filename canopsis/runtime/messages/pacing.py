"""Computes the pause between batches; larger batches cost less per event."""

from __future__ import annotations

from pathlib import Path

SHORTEST = 0.004
"""Seconds from the beginning of a batch to that of the next one, while the host has CPU time left."""

LONGEST = 0.025
"""The same on a host that has none left."""

_USUAL_WAIT = 0.002
"""Seconds that a batch waits for a CPU on a host that others use as well."""

_STRETCH = 5.0
"""Seconds of rest for each second that a batch waited longer. Measured: a fifth more posts at 16 connections, and
alarms of a steady 1,500 events a second are seen as soon as without it."""

_SCHEDULER = Path("/proc/thread-self/schedstat")


class Pacing:
    """The pauses of the thread that creates it."""

    def __init__(self) -> None:
        self._waited = waited_for_cpu()

    def seconds(self) -> float:
        """Return how long after the beginning of the batch that has just ended the next one may begin."""
        before, self._waited = self._waited, waited_for_cpu()
        return between(self._waited - before)


def between(waited: float) -> float:
    """Return the seconds from the beginning of a batch to that of the next; ``waited`` are those without a CPU."""
    return min(LONGEST, SHORTEST + _STRETCH * max(0.0, waited - _USUAL_WAIT))


def waited_for_cpu() -> float:
    """Return for how many seconds in all this thread was ready and had no CPU; 0 where the kernel does not tell."""
    try:
        return int(_SCHEDULER.read_bytes().split()[1]) / 1e9
    except OSError:
        return 0.0
