"""Processes can be signalled and awaited on a Python without the pidfd functions, such as conda-forge's."""

import os
import signal
import subprocess

from canopsis.ops.host import processes


def test_a_process_is_ended_without_the_pidfd_functions_of_python(monkeypatch):
    monkeypatch.delattr(os, "pidfd_open", raising=False)
    monkeypatch.delattr(signal, "pidfd_send_signal", raising=False)
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as child:
        assert not processes.await_end(child.pid, 0)
        assert processes.end([child.pid], signal.SIGTERM, 20) == []
    assert child.returncode == -signal.SIGTERM
    assert processes.await_end(child.pid, 0)
