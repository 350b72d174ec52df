"""Runs a monitoring plugin with a timeout and a limit on its output.

What it leaves behind (a connection that is shared, a server that it started) goes on: the plugin has ended.
"""

from __future__ import annotations

import os
import selectors
import signal
import subprocess
import time
from collections.abc import Sequence
from dataclasses import dataclass

UNKNOWN = 3
MAX_OUTPUT = 1 << 20

_CHUNK = 65536
_GRACE = 0.5


@dataclass(frozen=True, slots=True)
class Ran:
    """What a plugin did. ``state`` is 0..3; ``note`` says why it is 3 when the plugin did not say so itself."""

    state: int
    output: str
    note: str = ""


def run(command: Sequence[str], timeout: float, broken: int = UNKNOWN) -> Ran:
    """Run ``command`` for at most ``timeout`` seconds and return what it did; never raises for what it does.

    ``broken`` is the state of one that a signal ended, or that ends with another exit code than a plugin's.
    """
    try:
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True
        )
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) else str(error)
        return Ran(UNKNOWN, "", f"cannot run {command[0]}: {reason}")
    deadline = time.monotonic() + timeout
    with process:
        output, errors, note = _read(process, deadline, timeout)
        note = note or _await(process, deadline, timeout)
        if note:
            _kill(process)
    spoken = output.decode(errors="replace").strip() or errors.decode(errors="replace").strip()
    return Ran(UNKNOWN, spoken, note) if note else _by_exit_code(process.returncode, spoken, broken)


def _read(process: subprocess.Popen[bytes], deadline: float, timeout: float) -> tuple[bytes, bytes, str]:
    """Read both streams until the plugin ends, or both do; the note tells why that was given up."""
    with selectors.DefaultSelector() as selector, os.fdopen(os.pidfd_open(process.pid), "rb", 0) as end:
        selector.register(end, selectors.EVENT_READ)
        heard: dict[object, bytearray] = {}
        for stream in (process.stdout, process.stderr):
            heard[stream] = bytearray()
            selector.register(stream, selectors.EVENT_READ)  # type: ignore[arg-type] # both are pipes
        note = ""
        while len(selector.get_map()) > 1 and not note:
            ready = [key for key, _ in selector.select(max(0.0, deadline - time.monotonic()))]
            if [key.fileobj for key in ready] == [end]:
                break
            note = "" if ready else f"it did not exit within {timeout:g} s"
            for key in ready:
                if key.fileobj is end:
                    continue
                part = os.read(key.fd, _CHUNK)
                heard[key.fileobj] += part
                if not part:
                    selector.unregister(key.fileobj)
                elif len(heard[key.fileobj]) > MAX_OUTPUT:
                    note = f"it printed more than {MAX_OUTPUT} bytes"
    return bytes(heard[process.stdout][:MAX_OUTPUT]), bytes(heard[process.stderr][:MAX_OUTPUT]), note


def _await(process: subprocess.Popen[bytes], deadline: float, timeout: float) -> str:
    try:
        process.wait(max(_GRACE, deadline - time.monotonic()))
    except subprocess.TimeoutExpired:
        return f"it closed its output but did not exit within {timeout:g} s"
    return ""


def _kill(process: subprocess.Popen[bytes]) -> None:
    """Kill the plugin and whatever it started: all of it is one process group."""
    try:
        os.killpg(process.pid, signal.SIGKILL)
    except (ProcessLookupError, PermissionError):
        return


def _by_exit_code(code: int, output: str, broken: int) -> Ran:
    if code < 0:
        return Ran(broken, output, f"it was killed by signal {_signal(-code)}")
    if code > UNKNOWN:
        return Ran(broken, output, f"it exited with code {code}; a plugin must exit with 0 to 3")
    return Ran(code, output, "" if output else "it printed nothing")


def _signal(number: int) -> str:
    return signal.Signals(number).name if number in set(signal.Signals) else str(number)
