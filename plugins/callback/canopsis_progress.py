"""An Ansible callback that prints, during a long task, its elapsed time and the hosts it still runs on."""

from __future__ import annotations

import sys
import threading
import time
from collections.abc import Callable
from typing import ClassVar, Protocol

from ansible.plugins.callback import CallbackBase

DOCUMENTATION = """
name: canopsis_progress
type: aggregate
short_description: reports the progress of long tasks
description:
  - Ansible prints nothing until a task finishes on a host, and installing the packages takes minutes.
requirements:
  - callbacks_enabled in ansible.cfg names it
"""

EVERY = 15.0
"""Seconds between two progress lines."""
_MAX_LISTED_HOSTS = 5


class Named(Protocol):
    """An Ansible host or task."""

    def get_name(self) -> str:
        """Return the name of the host or task."""


class Result(Protocol):
    """Ansible's result of one task on one host."""

    _host: Named


class CallbackModule(CallbackBase):  # type: ignore[misc]  # Ansible has no type hints
    """Prints a progress line every 15 seconds while an Ansible task is running."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "canopsis_progress"
    CALLBACK_NEEDS_ENABLED = True

    _watcher: ClassVar[threading.Thread | None] = None

    def __init__(self) -> None:
        super().__init__()
        self._lock = threading.Lock()
        self._over = threading.Event()
        self._task, self._since = "", 0.0
        self._running: set[str] = set()
        self._clock: Callable[[], float] = time.monotonic

    def v2_playbook_on_start(self, playbook: object) -> None:  # noqa: ARG002  Ansible's own signature, here and below
        # Ansible creates this plugin twice if callback_plugins names the collection's own folder.
        if CallbackModule._watcher is None or not CallbackModule._watcher.is_alive():
            CallbackModule._watcher = threading.Thread(target=self._watch, daemon=True)
            CallbackModule._watcher.start()

    def v2_playbook_on_stats(self, stats: object) -> None:  # noqa: ARG002
        self._over.set()

    def v2_playbook_on_task_start(self, task: Named, is_conditional: bool) -> None:  # noqa: ARG002
        with self._lock:
            self._task, self._since, self._running = task.get_name(), self._clock(), set()

    def v2_runner_on_start(self, host: Named, task: Named) -> None:  # noqa: ARG002
        with self._lock:
            self._running.add(host.get_name())

    def v2_runner_on_ok(self, result: Result) -> None:
        with self._lock:
            self._running.discard(result._host.get_name())

    v2_runner_on_skipped = v2_runner_on_unreachable = v2_runner_on_ok

    def v2_runner_on_failed(self, result: Result, ignore_errors: bool = False) -> None:  # noqa: ARG002
        self.v2_runner_on_ok(result)

    def _watch(self) -> None:
        while not self._over.wait(EVERY):
            line = self.line()
            if line:
                self._display.display(line)
                sys.stdout.flush()

    def line(self) -> str:
        """Return the progress line for the current task, or '' if it is finished or has only just started."""
        with self._lock:
            seconds, running = self._clock() - self._since, sorted(self._running)
        if not running or seconds < EVERY / 2:
            return ""
        more = f" and {len(running) - _MAX_LISTED_HOSTS} more" if len(running) > _MAX_LISTED_HOSTS else ""
        return f"  {self._task}: {seconds:.0f} s, still running on {', '.join(running[:_MAX_LISTED_HOSTS])}{more}"
