"""Runs a replay in a process of its own with a low priority, so that it delays no request and no page.

The order goes through a pipe, because the draft and the database's settings can hold secrets.
"""

import logging
import os
import subprocess
import sys
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import msgspec

import canopsis
from canopsis.api.backend.interfaces import Database
from canopsis.api.replay.job import ReplayJob, ReplayOrder
from canopsis.base.gc_tuning import tune_garbage_collector
from canopsis.errors import StoreError
from canopsis.store.mongo.client import Store, connect
from canopsis.store.mongo.settings import StoreSettings
from canopsis.store.replay import runs

NICENESS = 10
"""A replay gets a tenth of the CPU time of a busy engine. With the lowest priority, it would hardly move."""

REPORT_INTERVAL = 0.5
SUPERVISION_INTERVAL = 5.0

_QUERY_TIMEOUT = 300.0
"""The time limit includes the waits for a free core, which are long on a busy host."""

_FAILED = "The replay has failed. The log of the web server has the reason."

_LOG = logging.getLogger(__name__)


def launch(database: Database, order: ReplayOrder) -> None:
    threading.Thread(target=_supervise, args=(database, order), name="replay", daemon=True).start()


def _supervise(database: Database, order: ReplayOrder) -> None:
    settings = replace(database.settings, timeout=_QUERY_TIMEOUT)
    command, folder = [sys.executable, "-m", __name__], Path(canopsis.__file__).parent.parent
    try:
        with subprocess.Popen(command, stdin=subprocess.PIPE, cwd=folder) as process:
            os.setpriority(os.PRIO_PROCESS, process.pid, NICENESS)
            _wait(process, msgspec.msgpack.encode((settings, order)), lambda: database.ask(runs.keep_alive, order.id))
        error = _FAILED if process.returncode > 0 else runs.STOPPED
    except OSError:
        _LOG.exception("a replay cannot be started")
        error = _FAILED
    # A finished replay is left as it is. If this write fails, the replay times out instead.
    with suppress(StoreError):
        database.ask(runs.fail, order.id, error)


def _wait(process: subprocess.Popen[bytes], order: bytes | None, keep_alive: Callable[[], bool]) -> None:
    """Report that the replay is alive, because a busy host can keep it from doing so. End it once it is not wanted."""
    while process.returncode is None:
        with suppress(subprocess.TimeoutExpired):
            process.communicate(order, SUPERVISION_INTERVAL)
        order = None
        with suppress(StoreError):
            if not keep_alive():
                process.kill()


def _run(db: Store, order: ReplayOrder) -> None:
    job = ReplayJob(db, order)
    future = ThreadPoolExecutor(1).submit(job.run)
    is_done = False
    while not is_done:
        is_done = bool(wait([future], REPORT_INTERVAL).done)
        with suppress(StoreError):
            if not runs.report_progress(db, order.id, job.progress):
                os._exit(0)  # It was cancelled, and the working thread cannot be interrupted.
    runs.finish(db, order.id, *future.result())


if __name__ == "__main__":
    _settings, _order = msgspec.msgpack.decode(sys.stdin.buffer.read(), type=tuple[StoreSettings, ReplayOrder])
    tune_garbage_collector()
    with connect(_settings) as _client:
        _run(_client[_settings.database], _order)
