"""The keeper: a watchdog that restarts a killed supervisord and periodically records the host's resource usage."""

from __future__ import annotations

import subprocess
import threading
import time
from contextlib import suppress
from xmlrpc.client import Fault

from canopsis.core.forecasts.forecast import MEASUREMENT_INTERVAL
from canopsis.errors import SiteError
from canopsis.ops.host import daemon, processes
from canopsis.ops.host.daemon import ProgressCallback
from canopsis.ops.host.supervisor import Supervisor
from canopsis.ops.prefix import Prefix
from canopsis.ops.wait import until

PAUSE = 10.0
"""Seconds to wait before a restart if the last one failed, or if supervisord ran for less than this time."""

_POLL_SECONDS = 20.0
_MAX_BACKOFF_SECONDS = 50.0
"""Seconds after which a program in BACKOFF is retried. supervisord's own delay grows without limit, so this
ensures that a failing program is retried about once a minute.
"""


def supervise(prefix: Prefix, say: ProgressCallback, pause: float = PAUSE) -> None:
    """Restart supervisord whenever it is killed, and return once it shuts down cleanly.

    A clean shutdown is recognized by the removal of the pid file.
    """
    while prefix.pid_file.exists():
        uptime = _await_exit(prefix)
        if not prefix.pid_file.exists():
            return
        say("supervisord was killed: restarting it and its programs")
        if uptime < pause:
            until(lambda: daemon.answers(prefix), pause)
        while not _restart(prefix, say):
            until(lambda: daemon.answers(prefix), pause)


def measure(prefix: Prefix, say: ProgressCallback, stop: threading.Event, every: float = MEASUREMENT_INTERVAL) -> None:
    """Run ``canopsis forecast --record`` periodically until ``stop`` is set. Log a failure when its reason changes.

    This runs in supervisord's watchdog process, which every host has. Measuring is left to a subprocess, because the
    watchdog must not crash, and still runs its old code after an upgrade.
    """
    last_error = ""
    while not stop.wait(every):
        why = _record(prefix)
        if why and why != last_error:
            say(f"canopsis forecast --record failed: {why}")
        last_error = why


def _record(prefix: Prefix) -> str:
    # The child must exit with the keeper, so that nothing writes to a stopped or removed site.
    command = ["setpriv", "--pdeathsig", "TERM", str(prefix.path / "bin" / "canopsis"), "forecast", "--record"]
    try:
        done = subprocess.run(
            command, capture_output=True, text=True, errors="replace", timeout=MEASUREMENT_INTERVAL / 2, check=False
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        return str(error)
    return (done.stderr.strip() or f"exit code {done.returncode}") if done.returncode else ""


def _await_exit(prefix: Prefix) -> float:
    """Wait for supervisord to exit, and return the seconds waited.

    Meanwhile, restart the programs that failed to start (state BACKOFF) if supervisord delays its retry for too long.
    """
    begin, running = time.monotonic(), daemon.running(prefix)
    while running is not None and not processes.await_end(running.pid, _POLL_SECONDS):
        with suppress(SiteError, Fault):
            Supervisor(prefix.socket).hurry(_MAX_BACKOFF_SECONDS)
    return time.monotonic() - begin


def _restart(prefix: Prefix, say: ProgressCallback) -> bool:
    try:
        daemon.ensure(prefix, say, everything=True)
    except SiteError as error:
        say(str(error))
        return False
    return True
