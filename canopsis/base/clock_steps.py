"""Keeps timeouts from getting longer when the system clock is set back.

conda-forge's Python is built without ``sem_clockwait``, so it gives the kernel the deadline of ``Event.wait`` and of
every other lock as a wall-clock time. If the clock is set back by an hour, each wait in progress lasts an hour longer.
A signal interrupts such a wait, and Python then computes the rest of it from the monotonic clock.
"""

import signal
import threading
from time import monotonic, sleep, time  # noqa: TID251 - unlike a wait for an event, sleep uses the monotonic clock

_CHECK_INTERVAL = 1.0
_MIN_STEP = 0.5


def watch_clock_steps() -> None:
    """Start a thread that wakes all threads after the clock has been set back. Call this from the main thread."""
    # Nothing else uses SIGURG. It needs a handler, because an ignored signal interrupts nothing.
    signal.signal(signal.SIGURG, lambda _number, _frame: None)
    threading.Thread(target=_watch, args=(time() - monotonic(),), name="clock steps", daemon=True).start()


def _watch(offset: float) -> None:
    while True:
        sleep(_CHECK_INTERVAL)
        previous, offset = offset, time() - monotonic()
        if previous - offset >= _MIN_STEP:
            for thread in threading.enumerate():
                if thread.ident is not None and thread.is_alive():
                    signal.pthread_kill(thread.ident, signal.SIGURG)
