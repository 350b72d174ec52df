"""The progress callback reports long-running Ansible tasks."""

import threading
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from canopsis.deploy.folder import configuration
from canopsis.ops.wait import until
from tests.support.checkout import ROOT
from tests.support.plugin_loader import load

progress = load("callback", "canopsis_progress")


@dataclass(frozen=True)
class NamedObject:
    """A stand-in for an Ansible host or task."""

    name: str

    def get_name(self) -> str:
        return self.name


@dataclass(frozen=True)
class Result:
    """The result of a task on a host."""

    _host: NamedObject


class Run:
    """A fake playbook run with its own clock."""

    def __init__(self):
        self.said: list[str] = []
        self.now = 1000.0
        self.plugin: Any = progress.CallbackModule()
        self.plugin._clock = lambda: self.now
        self.plugin._display = self

    def display(self, line: str):
        self.said.append(line)

    def begin(self, *hosts: str):
        self.plugin.v2_playbook_on_task_start(NamedObject("environment : Install the packages"), False)
        for host in hosts:
            self.plugin.v2_runner_on_start(NamedObject(host), NamedObject("same"))


@pytest.fixture
def run():
    return Run()


def test_a_long_task_shows_its_elapsed_time_and_pending_hosts(run):
    run.begin("n2", "n1")
    run.now += 30
    assert run.plugin.line() == "  environment : Install the packages: 30 s, still running on n1, n2"


def test_the_progress_line_omits_hosts_that_have_finished(run):
    run.begin("n1", "n2", "n3", "n4", "n5")
    run.now += 60
    run.plugin.v2_runner_on_ok(Result(NamedObject("n1")))
    run.plugin.v2_runner_on_failed(Result(NamedObject("n2")))
    run.plugin.v2_runner_on_unreachable(Result(NamedObject("n3")))
    run.plugin.v2_runner_on_skipped(Result(NamedObject("n4")))
    assert run.plugin.line().endswith("60 s, still running on n5")
    run.plugin.v2_runner_on_ok(Result(NamedObject("n5")))
    assert run.plugin.line() == ""


def test_a_long_host_list_is_shortened_with_a_count(run):
    run.begin(*(f"n{number}" for number in range(1, 10)))
    run.now += 60
    assert run.plugin.line().endswith("on n1, n2, n3, n4, n5 and 4 more")


def test_a_task_that_just_started_prints_no_progress(run):
    run.begin("n1")
    run.now += 2
    assert run.plugin.line() == ""


def test_progress_is_printed_while_a_task_runs(run, monkeypatch):
    monkeypatch.setattr(progress, "EVERY", 0.01)
    before = set(threading.enumerate())
    run.plugin.v2_playbook_on_start(None)
    Run().plugin.v2_playbook_on_start(None)  # Ansible can create the plugin twice.
    (thread,) = set(threading.enumerate()) - before
    run.begin("n1")
    run.now += 75
    assert until(lambda: run.said, 20)
    assert run.said[0].endswith("75 s, still running on n1")
    run.plugin.v2_playbook_on_stats(None)
    thread.join(20)
    assert not thread.is_alive()


def test_ansible_cfg_enables_the_progress_callback():
    text = (ROOT / "ansible.cfg").read_text()
    assert "\ncallbacks_enabled = canopsis.canopsis.canopsis_preload, canopsis.canopsis.canopsis_progress\n" in text
    assert "\ncallback_plugins = /srv/home/plugins/callback\n" in configuration(text, Path("/srv/home"))
