"""Runs a program as ``python`` does, but by the clock of the test, and kills it at the point that the test chose.

``story_launcher.py FOLDER LEAD (-m MODULE | FILE) ARGUMENTS``; its clock is ``LEAD`` seconds ahead of the others.
"""

from __future__ import annotations

import mmap
import os
import runpy
import signal
import sys
import threading
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from pymongo import monitoring

from canopsis.transport.consumer import Consumer
from canopsis.transport.publisher import ConfirmingPublisher

PACE = 0.001
"""The clock only creeps between two moves: a busy machine changes nothing, and what comes later is still later."""

_OFFSET, _FATAL = 0, {"batch": 1, "beat": 2, "delivery": 3}
"""The places of the shared numbers."""

_WIDTH = 80
_WRITES = ("insert", "update", "delete", "findAndModify", "commitTransaction")
_IDLE = ("leases", "entity_timers")
"""Collections that are written even when nothing happens."""

_WORK = {"MainThread": "batch", "write": "batch", "beat": "beat", "notify": "delivery"}
"""What a thread does, by its name."""


class Controls:
    """What the test and its programs share in ``folder``: the clock, and the points that the engines have passed.

    A point is the moment before or after a write, a publish or an acknowledge. Each kind of work counts its own.
    """

    def __init__(self, folder: Path):
        self._folder = folder
        with (folder / "controls").open("a+b") as file:
            file.truncate(8 * (1 + len(_FATAL)))
            self._numbers = memoryview(mmap.mmap(file.fileno(), 0)).cast("d")

    def python(self, lead: float = 0.0) -> tuple[str, ...]:
        """Return the command that runs a program under these controls."""
        return sys.executable, __file__, str(self._folder), str(lead)

    def now(self) -> float:
        return self._numbers[_OFFSET] + PACE * time.monotonic()

    def move_to(self, moment: float):
        self._numbers[_OFFSET] = moment - PACE * time.monotonic()

    def kill_at(self, numbers: Mapping[str, float]):
        """Have the process die that passes one of these points, or a later one. Other work's points do not count."""
        for work, place in _FATAL.items():
            self._numbers[place] = numbers.get(work, 0)

    def points(self, work: str) -> list[str]:
        """Return the points that were passed; a fatal one begins with ``!``."""
        log = self._folder / f"{work}.points"
        return [line.strip() for line in log.read_text().splitlines()] if log.exists() else []

    def pass_point(self, what: str):
        work = _WORK.get(threading.current_thread().name.partition("_")[0])
        if work and (fatal := self._numbers[_FATAL[work]]):
            with (self._folder / f"{work}.points").open("ab", buffering=0) as log:
                is_fatal = log.tell() // _WIDTH >= fatal
                log.write(f"{'!' * is_fatal}{what}".ljust(_WIDTH - 1).encode() + b"\n")
            if is_fatal:
                os.kill(os.getpid(), signal.SIGKILL)


class _Writes(monitoring.CommandListener):
    def __init__(self, controls: Controls):
        self._controls = controls
        self._begun: dict[int, str] = {}

    def started(self, event: monitoring.CommandStartedEvent):
        name = event.command_name
        if name in _WRITES and event.command[name] not in _IDLE:
            self._begun[event.request_id] = what = f"{name} {event.command[name]}".removesuffix(" 1")
            self._controls.pass_point(f"before {what}")

    def succeeded(self, event: monitoring.CommandSucceededEvent):
        if what := self._begun.pop(event.request_id, ""):
            self._controls.pass_point(f"after {what}")

    def failed(self, event: monitoring.CommandFailedEvent):
        self._begun.pop(event.request_id, "")


def _between_points(method: Callable[..., None], controls: Controls) -> Callable[..., None]:
    def watched(*arguments: Any):
        controls.pass_point(f"before {method.__name__}")
        method(*arguments)
        controls.pass_point(f"after {method.__name__}")

    return watched


def main(folder: str, lead: str, *command: str):
    controls = Controls(Path(folder))
    time.time = lambda: controls.now() + float(lead)
    if command[0] == "-m":
        sys.argv = list(command[1:])
        runpy.run_module(command[1], run_name="__main__")
        return
    monitoring.register(_Writes(controls))
    ConfirmingPublisher.flush = _between_points(ConfirmingPublisher.flush, controls)
    Consumer.ack = _between_points(Consumer.ack, controls)
    sys.argv = list(command)
    runpy.run_path(command[0], run_name="__main__")


if __name__ == "__main__":
    main(*sys.argv[1:])
