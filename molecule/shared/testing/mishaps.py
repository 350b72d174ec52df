"""Injects failures into a playbook run: a host loses power, or the run is killed."""

from __future__ import annotations

import json
import os
import random
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import outside
import plays
from site_hosts import ROOT, eventually

sys.path.insert(0, str(ROOT / "molecule/shared"))
import hosts as making

SEED = int(os.environ.get("CANOPSIS_TEST_SEED", "1"))
"""Chooses the points at which a drill strikes. The release run takes it from the commit."""

INTO_THE_TASK = 0.7
"""Seconds between a task heading and the failure.

Ansible prints a heading with the task's first result, so the next task is running by then.
"""


@dataclass(frozen=True)
class Run:
    """The result of a run. ``struck`` is the heading of the interrupted task, or empty if the run finished first."""

    code: int
    output: str
    struck: str


def seeded_random(purpose: str) -> random.Random:
    """Return a generator that depends only on the seed and on ``purpose``."""
    return random.Random(f"{SEED} {purpose}")  # noqa: S311 - no secret


def switch_off(name: str) -> None:
    """Cut the power of the host ``name``."""
    _engine("kill", name)


def switch_on(name: str, host: Any) -> None:
    """Boot the host ``name``, and return when its site has started or given up."""
    _engine("start", name)
    eventually(lambda: is_up(host), True, 600)


def _engine(verb: str, name: str) -> None:
    making.use_own_settings()
    making.run([making.find_engine(), verb, making.container_of(plays.inventory().parent.name, name)])


def is_up(host: Any) -> bool:
    # testinfra raises RuntimeError when SSH cannot connect.
    with suppress(RuntimeError):
        # With --wait, this could block beyond the caller's time limit.
        return host.run("systemctl is-system-running").stdout.strip() in ("running", "degraded")
    return False


@contextmanager
def lost(name: str, host: Any) -> Iterator[None]:
    """Keep the host ``name`` powered off for the duration of the block."""
    switch_off(name)
    try:
        yield
    finally:
        switch_on(name, host)


@contextmanager
def paused(name: str) -> Iterator[None]:
    """Suspend every process of the host ``name`` for the duration of the block."""
    _engine("pause", name)
    try:
        yield
    finally:
        _engine("unpause", name)


@contextmanager
def unplugged(name: str, *, reconnect: bool = True) -> Iterator[None]:
    """Take the host ``name`` off its network's bridge, without letting it notice. Needs root."""
    making.use_own_settings()
    init = making.first_process(making.find_engine(), plays.inventory().parent.name, name)
    [inner] = json.loads(outside.enter(init, "net", "ip", "-json", "link", "show", "eth0"))
    [outer] = [
        link for link in json.loads(outside.run("ip", "-json", "link")) if link["ifindex"] == inner["link_index"]
    ]
    outside.run("ip", "link", "set", outer["ifname"], "nomaster")
    try:
        yield
    finally:
        if reconnect:
            outside.run("ip", "link", "set", outer["ifname"], "master", outer["master"])


def watch(command: list[str], task: int | str, strike: Callable[[int], None], after: str = "") -> Run:
    """Run a command that prints Ansible's tasks, and call ``strike`` with its process id in one of them.

    ``task`` is its number, from 1, or a part of its heading or of the line that says that it is still running.
    Tasks up to the heading with ``after`` do not count.
    """
    lines, count, struck = [], 0, ""
    how: dict[str, Any] = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "stdin": subprocess.DEVNULL}
    environment = plays.environment() | {"PYTHONUNBUFFERED": "1"}
    with subprocess.Popen(command, cwd=ROOT, env=environment, text=True, start_new_session=True, **how) as run:
        for line in run.stdout or ():
            lines.append(line)
            slow = isinstance(task, str) and "still running" in line
            if not (line.startswith("TASK [") or slow) or struck:
                continue
            if after:
                after = "" if after in line else after
                continue
            count += 1
            if count == task or (isinstance(task, str) and task in line):
                struck = line.rstrip(" *\n")
                time.sleep(INTO_THE_TASK)  # noqa: TID251 - the failure comes in the middle of a task
                strike(run.pid)
    return Run(run.returncode, "".join(lines), struck)


def kill(pid: int) -> None:
    """Kill a run with all its workers, which have sessions of their own, and their connections."""
    with suppress(ProcessLookupError):
        os.kill(pid, signal.SIGSTOP)
    children = subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, text=True, check=False).stdout
    for child in children.split():
        kill(int(child))
    with suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)


def interrupt(playbook: str, *options: str, task: int | str, of: Path | None = None) -> Run:
    """Run a playbook, and kill it in ``task``, as `watch` names it."""
    return watch(plays.command(playbook, *options, of=of), task, kill)


def lose_during(playbook: str, *options: str, task: int | str, name: str, of: Path | None = None) -> Run:
    """Run a playbook, and cut the power of the host ``name`` in ``task``. It stays off until `switch_on`."""
    return watch(plays.command(playbook, *options, of=of), task, lambda _: switch_off(name))
