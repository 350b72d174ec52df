"""Waits for supervisord to exit, and restarts it if it was killed."""

from __future__ import annotations

import time
from contextlib import suppress
from xmlrpc.client import Fault

from canopsis.errors import SiteError
from canopsis.ops.host import daemon, processes
from canopsis.ops.host.daemon import Say
from canopsis.ops.host.supervisor import Supervisor
from canopsis.ops.prefix import Prefix
from canopsis.ops.wait import until

PAUSE = 10.0
"""Seconds before the next try after one that failed, or after a supervisord that did not live as long."""

_LOOK = 20.0
_WAITED = 50.0
"""supervisord waits one second longer after each failed start, without limit. The keeper starts what has waited so
long: a program that cannot start is tried once a minute, and is back within one when its cause is gone."""


def keep(prefix: Prefix, say: Say, pause: float = PAUSE) -> None:
    """Start supervisord again whenever it was killed; return once it ended in order.

    One that ends in order takes its pid file along; a killed one cannot.
    """
    while prefix.pid_file.exists():
        lived = _await_end(prefix)
        if not prefix.pid_file.exists():
            return
        say("supervisord was killed: restarting it and its programs")
        if lived < pause:
            until(lambda: daemon.answers(prefix), pause)
        while not _revive(prefix, say):
            until(lambda: daemon.answers(prefix), pause)


def _await_end(prefix: Prefix) -> float:
    """Wait for the end of supervisord; return for how many seconds."""
    begin, running = time.monotonic(), daemon.running(prefix)
    while running is not None and not processes.await_end(running.pid, _LOOK):
        with suppress(SiteError, Fault):
            Supervisor(prefix.socket).hurry(_WAITED)
    return time.monotonic() - begin


def _revive(prefix: Prefix, say: Say) -> bool:
    try:
        daemon.ensure(prefix, say, everything=True)
    except SiteError as error:
        say(str(error))
        return False
    return True
