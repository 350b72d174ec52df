"""Limits processes to a share of one core, without root, by stopping them whenever they have used more."""

from __future__ import annotations

import os
import signal
import threading
import time
from collections.abc import Collection, Iterator
from contextlib import contextmanager

from figures import cpu_seconds

INTERVAL = 0.02
MAX_SAVED_SECONDS = 0.05


@contextmanager
def limited(pids: Collection[int], share: float) -> Iterator[None]:
    done = threading.Event()
    threads = [threading.Thread(target=_limit, args=(pid, share, done)) for pid in pids]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        done.set()
        for thread in threads:
            thread.join()


def _limit(pid: int, share: float, done: threading.Event) -> None:
    allowed, checked_at = cpu_seconds([pid]), time.monotonic()
    while not done.wait(INTERVAL):
        used, now = cpu_seconds([pid]), time.monotonic()
        allowed, checked_at = min(allowed + share * (now - checked_at), used + MAX_SAVED_SECONDS), now
        os.kill(pid, signal.SIGSTOP if used > allowed else signal.SIGCONT)
    os.kill(pid, signal.SIGCONT)
