"""Timers that share one thread.

Most timers guard a request and are cancelled within milliseconds. Starting a thread for each, as ``threading.Timer``
does, costs a busy process more than the request itself.
"""

from __future__ import annotations

import logging
import os
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from math import inf

_LOG = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, eq=False)
class Timer:
    """A callback, and the monotonic time at which it is due."""

    due: float
    callback: Callable[[], object]

    def cancel(self) -> None:
        """Drop the callback, unless it is already due."""
        _scheduler.remove(self)


def call_later(seconds: float, callback: Callable[[], object]) -> Timer:
    """Call ``callback`` after ``seconds`` in the shared thread. It must not block, or it delays all other timers."""
    timer = Timer(time.monotonic() + seconds, callback)
    _scheduler.add(timer)
    return timer


class _Scheduler:
    """The pending timers of this process, and the thread that runs them. The first timer starts the thread."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self._changed = threading.Condition()
        self._pending: set[Timer] = set()
        self._wakes_at = inf
        self._is_started = False

    def add(self, timer: Timer) -> None:
        with self._changed:
            if not self._is_started:
                threading.Thread(target=self._run, name="timers", daemon=True).start()
                self._is_started = True
            self._pending.add(timer)
            if timer.due < self._wakes_at:
                self._wakes_at = timer.due
                self._changed.notify()

    def remove(self, timer: Timer) -> None:
        with self._changed:
            self._pending.discard(timer)

    def _run(self) -> None:
        while True:
            for timer in self._wait_for_due():
                try:
                    timer.callback()
                except Exception:  # noqa: BLE001 - the other timers must still run
                    _LOG.exception("a timer's callback failed")

    def _wait_for_due(self) -> list[Timer]:
        with self._changed:
            while True:
                now = time.monotonic()
                if due := [timer for timer in self._pending if timer.due <= now]:
                    self._pending.difference_update(due)
                    return sorted(due, key=lambda timer: timer.due)
                self._wakes_at = min((timer.due for timer in self._pending), default=inf)
                self._changed.wait(self._wakes_at - now if self._pending else None)


_scheduler = _Scheduler()
# A child process, such as a gunicorn worker, does not inherit the thread.
os.register_at_fork(after_in_child=_scheduler.reset)
