"""supervisord found, and what is refused before it is started."""

from __future__ import annotations

import fcntl
import io
import os
import pwd
import subprocess
import sys

import pytest

from canopsis.errors import SiteError
from canopsis.ops.host import daemon, orphans, processes
from canopsis.ops.host.processes import Process
from canopsis.ops.prefix import Prefix
from tests.support.ops_scratch import write


def process(pid: int, *command: str) -> Process:
    return Process(pid, 1, pid, pid, command)


@pytest.fixture
def conf(prefix):
    prefix.supervisord_conf.write_text("[supervisord]\n")
    return prefix.supervisord_conf


class TestServes:
    @pytest.mark.parametrize(
        "command",
        [
            ("/opt/python", "/opt/canopsis/bin/supervisord", "-c", "{conf}"),
            ("/opt/python", "-m", "supervisor.supervisord", "-c", "{conf}"),
            ("/opt/python", "-m", "supervisor.supervisord", "-n", "--configuration", "{conf}"),
            ("supervisord", "-c", "{conf}"),
        ],
    )
    def test_ours(self, prefix, conf, command):
        own = process(os.getpid(), *(part.format(conf=conf) for part in command))
        assert daemon._is_supervisord_of(own, prefix)

    def test_ours_by_a_relative_path(self, prefix, conf, monkeypatch):
        monkeypatch.chdir(prefix.path)
        assert daemon._is_supervisord_of(process(os.getpid(), "supervisord", "-c", conf.name), prefix)

    @pytest.mark.parametrize(
        "command",
        [
            (),
            ("supervisord",),
            ("supervisord", "-c"),
            ("supervisord", "-c", "/etc/supervisord.conf"),
            ("supervisord", "-c", "/nowhere"),
            ("vi", "{conf}"),
            ("python", "-c", "{conf}"),
            ("grep", "-c", "{conf}", "x", "supervisord"),
            ("tail", "-f", "supervisord.log", "-c", "{conf}"),
        ],
    )
    def test_others(self, prefix, conf, command):
        other = process(os.getpid(), *(part.format(conf=conf) for part in command))
        assert not daemon._is_supervisord_of(other, prefix)

    def test_the_running_one(self, prefix, conf, monkeypatch):
        ours = process(os.getpid(), "supervisord", "-c", str(conf))
        monkeypatch.setattr(processes, "all_processes", lambda: iter([process(1, "init"), ours]))
        assert daemon.running(prefix) == ours
        monkeypatch.setattr(processes, "all_processes", lambda: iter([process(1, "init")]))
        assert daemon.running(prefix) is None

    def test_a_child_that_is_about_to_become_a_program(self, prefix, conf, monkeypatch):
        # Process ids that began anew: the child's is the lower one. /proc/PID is looked at, so both are real.
        command = ("supervisord", "-c", str(conf))
        with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE) as other:
            parent, child = Process(other.pid, 1, 0, 0, command), Process(os.getpid(), other.pid, 0, 0, command)
            monkeypatch.setattr(processes, "all_processes", lambda: iter([child, parent]))
            assert daemon.all_running(prefix) == [parent]
            other.communicate(b"\n")

    def test_a_child_that_its_parent_left(self, prefix, conf, monkeypatch):
        """It is no supervisord that hangs: it becomes a program in a moment, and is ended as one."""
        child = process(os.getpid(), "supervisord", "-c", str(conf))
        looks = iter([[child], [child]])
        monkeypatch.setattr(processes, "all_processes", lambda: iter(next(looks, [])))
        said: list[str] = []
        daemon.settle(prefix, said.append)
        assert said == [f"waiting for supervisord (pid {os.getpid()}), which is starting or stopping"]


class TestRefused:
    def test_no_configuration(self, prefix):
        with pytest.raises(SiteError, match=r"supervisord\.conf is missing: site\.yml writes it"):
            daemon.ensure(prefix, print, everything=True)

    def test_a_prefix_that_is_too_deep(self, tmp_path):
        deep = Prefix(tmp_path / ("x" * 100))
        deep.path.mkdir()
        deep.supervisord_conf.write_text("[supervisord]\n")
        with pytest.raises(SiteError, match=r"is longer than a unix socket may be \(107 bytes\): move the prefix"):
            daemon.ensure(deep, print, everything=True)

    def test_a_python_that_cannot_be_run(self, prefix, conf, monkeypatch):
        assert conf.is_file()
        monkeypatch.setattr(daemon.sys, "executable", "/nowhere/python")
        with pytest.raises(SiteError, match=r"cannot run /nowhere/python in .*: No such file or directory"):
            daemon.ensure(prefix, print, everything=True)

    def test_what_it_said_is_told_without_its_advice(self, prefix):
        output = io.StringIO("Error: bad value\nFor help, use supervisord -h\n")
        text = daemon._describe_start_failure(prefix, output)
        assert text.splitlines() == [
            "supervisord failed to start: Error: bad value",
            f"  configuration: {prefix.supervisord_conf}",
            f"  log: {prefix.log / 'supervisord.log'}",
        ]
        assert daemon._describe_start_failure(prefix, io.StringIO("")).startswith(
            "supervisord failed to start: it said nothing"
        )


class TestEnsure:
    @pytest.fixture
    def launched(self, conf, monkeypatch):
        """Nothing runs and nothing is left behind; launches are noted, and answer from then on, each with a keeper."""
        assert conf.is_file()
        found: list[bool] = []
        keepers: list[Process] = []
        monkeypatch.setattr(processes, "all_processes", lambda: iter(keepers))
        monkeypatch.setattr(processes, "end", lambda _pids, _signal, _timeout: [])
        command = ("python", "-m", "canopsis.cli.keeper", str(conf.parent))
        keeper = Process(2, 1, 2, 2, command, {daemon._RUNS_WATCHDOG: "1"})
        monkeypatch.setattr(daemon, "_spawn_keeper", lambda _prefix: keepers.append(keeper))
        monkeypatch.setattr(daemon, "answers", lambda _prefix: bool(found))
        monkeypatch.setattr(daemon, "_launch", lambda _prefix, everything: found.append(everything))
        return found

    def test_once(self, prefix, launched):
        said: list[str] = []
        assert daemon.ensure(prefix, said.append, everything=True)
        assert not daemon.ensure(prefix, said.append, everything=False)
        assert launched == [True]
        assert said == ["starting supervisord"]
        assert len(daemon.keepers(prefix)) == 1

    def test_a_keeper_that_went_is_there_again(self, prefix, launched):
        launched.append(True)
        assert daemon.keepers(prefix) == []
        assert not daemon.ensure(prefix, print, everything=True)
        assert len(daemon.keepers(prefix)) == 1

    def test_the_keeper_of_a_release_without_a_watchdog_is_replaced(self, prefix, launched, monkeypatch):
        launched.append(True)
        old = process(7, "python", "-m", "canopsis.cli.keeper", str(prefix.path))
        steps = []
        monkeypatch.setattr(processes, "all_processes", lambda: iter([old]))
        monkeypatch.setattr(processes, "end", lambda pids, _signal, _timeout: steps.append(f"end {pids}"))
        monkeypatch.setattr(daemon, "_spawn_keeper", lambda _prefix: steps.append("spawn"))
        daemon.ensure(prefix, print, everything=True)
        assert steps == ["end [7]", "spawn"]

    def test_the_keeper_of_another_site_is_not_ours(self, prefix, tmp_path, monkeypatch):
        other = process(2, "python", "-m", "canopsis.cli.keeper", str(tmp_path))
        monkeypatch.setattr(processes, "all_processes", lambda: iter([other]))
        assert daemon.keepers(prefix) == []

    def test_stale_files_go(self, prefix, launched):
        prefix.run.mkdir(parents=True)
        prefix.pid_file.write_text("1\n")
        prefix.socket.touch()
        daemon.ensure(prefix, print, everything=False)
        assert launched == [False]
        assert not prefix.pid_file.exists()
        assert not prefix.socket.exists()

    def test_orphans_go_first(self, prefix, launched, monkeypatch):
        order: list[str] = []
        write(prefix, "supervisord.d/mongodb.conf", "[program:mongodb]\ncommand=x\n")
        monkeypatch.setattr(orphans, "end", lambda _prefix, files, _say: order.extend(files))
        monkeypatch.setattr(daemon, "_launch", lambda _prefix, everything: order.append(f"launch {everything}"))
        daemon.ensure(prefix, print, everything=True)
        assert order == ["mongodb", "launch True"]
        assert launched == []

    def test_a_lock_that_is_held_is_waited_for(self, prefix, launched):
        prefix.run.mkdir(parents=True)
        holder = (prefix.run / "service.lock").open("a")
        fcntl.flock(holder, fcntl.LOCK_EX)
        said: list[str] = []

        def say(line: str):
            said.append(line)
            holder.close()

        daemon.ensure(prefix, say, everything=True)
        assert said[0] == "waiting for another command that starts or stops supervisord"
        assert launched == [True]

    def test_a_lock_that_is_held_for_ever(self, prefix, launched, monkeypatch):
        monkeypatch.setattr(daemon, "_MAX_STOP_SECONDS", 0.1)
        prefix.run.mkdir(parents=True)
        with (prefix.run / "service.lock").open("a") as holder:
            fcntl.flock(holder, fcntl.LOCK_EX)
            with pytest.raises(
                SiteError, match=r"another command has held .*service\.lock for 0\.1 s; find it with: fuser"
            ):
                daemon.ensure(prefix, print, everything=True)
        assert launched == []


def test_the_environment_of_supervisord(prefix, monkeypatch):
    monkeypatch.setenv("SUPERVISOR_PROCESS_NAME", "engine-worker")
    monkeypatch.setenv("COLOUR", "blue")
    monkeypatch.setenv("HOME", "/of/another")
    environment = daemon._environment(prefix, everything=False)
    assert environment["CANOPSIS_PREFIX"] == str(prefix.path)
    assert environment["CANOPSIS_AUTOSTART"] == "false"
    assert environment["HOME"] == pwd.getpwuid(os.geteuid()).pw_dir
    assert not [name for name in environment if name == "COLOUR" or name.startswith("SUPERVISOR_")]
    assert daemon._environment(prefix, everything=True)["CANOPSIS_AUTOSTART"] == "true"


def test_shutdown_of_what_does_not_run(prefix, monkeypatch):
    monkeypatch.setattr(processes, "all_processes", lambda: iter(()))
    said: list[str] = []
    assert not daemon.shutdown(prefix, said.append)
    assert said == []


def test_shutdown_of_one_that_does_not_end(prefix, conf, monkeypatch):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as stuck:
        ours = Process(stuck.pid, 1, stuck.pid, stuck.pid, ("supervisord", "-c", str(conf)))
        monkeypatch.setattr(processes, "all_processes", lambda: iter([ours]))
        monkeypatch.setattr(daemon, "_MAX_STOP_SECONDS", 0.05)
        monkeypatch.setattr(daemon, "answers", lambda _prefix: True)
        monkeypatch.setattr(daemon.Supervisor, "shutdown", lambda _self: None)
        with pytest.raises(SiteError, match=rf"supervisord \(pid {stuck.pid}\) does not exit; see .*supervisord\.log"):
            daemon.shutdown(prefix, print)
        stuck.communicate()
