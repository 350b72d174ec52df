"""Waits for supervisord to exit, and restarts it if it was killed. Meanwhile it has the host measured."""

from __future__ import annotations

import subprocess
import threading
import time
from contextlib import suppress
from xmlrpc.client import Fault

from canopsis.core.limits.forecast import EVERY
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


def measure(prefix: Prefix, say: Say, stop: threading.Event, every: float = EVERY) -> None:
    """Run ``canopsis forecast --record`` until ``stop`` is set; say why it fails, once for each new reason.

    The keeper does it because every host has one. It starts a process because it outlives upgrades, and must not die.
    """
    said = ""
    while not stop.wait(every):
        why = _record(prefix)
        if why and why != said:
            say(f"canopsis forecast --record failed: {why}")
        said = why


def _record(prefix: Prefix) -> str:
    # It ends with the keeper: nothing may write to a site that is stopped or removed.
    command = ["setpriv", "--pdeathsig", "TERM", str(prefix.path / "bin" / "canopsis"), "forecast", "--record"]
    try:
        done = subprocess.run(command, capture_output=True, text=True, errors="replace", timeout=EVERY / 2, check=False)
    except (OSError, subprocess.TimeoutExpired) as error:
        return str(error)
    return (done.stderr.strip() or f"exit code {done.returncode}") if done.returncode else ""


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
