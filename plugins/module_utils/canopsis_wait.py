"""A polling helper for Ansible modules that must run without the ``canopsis`` package."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable


def await_true(probe: Callable[[], bool], timeout: float, pause: float = 0.05) -> bool:
    """Call ``probe`` every ``pause`` seconds until it returns true. Return False after ``timeout`` seconds."""
    never, deadline = threading.Event(), time.monotonic() + timeout
    while not probe():
        if time.monotonic() >= deadline:
            return False
        never.wait(pause)
    return True
