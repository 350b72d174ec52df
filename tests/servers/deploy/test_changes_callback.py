"""A real playbook runs with the collection's callback, which reports changed hosts."""

import os
import runpy
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import msgspec
import pytest

from canopsis.api.recent_changes.routes import NewChange
from canopsis.deploy.home import ANSIBLE_WARNINGS
from tests.support.checkout import ROOT
from tests.support.receiver import Receiver

PLAYBOOK = """
- hosts: all
  gather_facts: false
  tasks:
    - ansible.builtin.group_by: {key: everybody}
    - ansible.builtin.debug: {msg: first}
      changed_when: inventory_hostname == 'web1.example.test'
    - ansible.builtin.debug: {msg: second}
      changed_when: inventory_hostname != 'untouched'
      loop: [1, 2]
    - ansible.builtin.debug: {msg: last}
"""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    folder = tmp_path_factory.mktemp("project")
    (folder / "collections").symlink_to(ROOT / "collections")
    (folder / "deploy.yml").write_text(PLAYBOOK)
    (folder / "ansible.cfg").write_text("[defaults]\ncallbacks_enabled = canopsis.canopsis.canopsis_changes\n")
    return folder


@pytest.fixture
def canopsis():
    with closing(Receiver()) as receiver:
        yield receiver


def play(project, canopsis, *options):
    """Run the playbook, which must succeed, and return its warnings."""
    environment = {
        "ANSIBLE_CONFIG": str(project / "ansible.cfg"),
        "CANOPSIS_URL": f"http://127.0.0.1:{canopsis.port}",
        "CANOPSIS_AUTHKEY": "the-key",
        "CANOPSIS_CHANGE_DOMAIN": "example.test",
        "CANOPSIS_CHANGE_AUTHOR": "Ann",
        "no_proxy": "127.0.0.1",
        "PYTHONWARNINGS": ANSIBLE_WARNINGS,
    }
    program = Path(sys.executable).with_name("ansible-playbook")
    result = subprocess.run(
        [program, "-i", "web1.example.test,web2,untouched", "-c", "local", "deploy.yml", *options],
        cwd=project,
        env=os.environ | environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=True,
    )
    return " ".join(result.stderr.split())


def test_each_changed_host_is_reported_once_after_its_first_change(project, canopsis):
    assert play(project, canopsis) == ""
    reports = [msgspec.convert(body, NewChange) for body in canopsis.bodies]
    assert [report.hosts for report in reports] == [["web1"], ["web2"]]
    assert {(report.summary, report.author) for report in reports} == {("Ran the playbook deploy.yml", "Ann")}
    assert canopsis.headers[0]["X-Canopsis-Authkey"] == "the-key"


def test_check_mode_reports_nothing(project, canopsis):
    assert (play(project, canopsis, "--check"), canopsis.bodies) == ("", [])


def test_after_a_failure_the_hosts_are_reported_at_the_end(project, canopsis):
    canopsis.statuses = [503]
    assert play(project, canopsis) == ""
    assert [body["hosts"] for body in canopsis.bodies] == [["web1", "web2"]]


@pytest.mark.long
def test_a_server_that_never_responds_costs_two_attempts_and_a_warning(project, canopsis):
    canopsis.statuses = [0, 0, 0]
    assert "not reported to Canopsis: no response within 3 seconds" in play(project, canopsis)
    assert canopsis.statuses == [0]


def test_a_result_in_the_form_of_ansible_before_2_19_is_reported(canopsis):
    callback = runpy.run_path(str(ROOT / "plugins/callback/canopsis_changes.py"))["CallbackModule"]()
    callback.get_option = {"url": f"http://127.0.0.1:{canopsis.port}", "authkey": "the-key"}.get
    task, host = SimpleNamespace(check_mode=False, action="copy"), SimpleNamespace(get_name=lambda: "web1")
    callback.v2_playbook_on_start(SimpleNamespace(_file_name="deploy.yml"))
    callback.v2_runner_on_ok(SimpleNamespace(_task=task, _host=host, is_changed=lambda: True))
    callback.v2_playbook_on_stats(None)
    assert [body["hosts"] for body in canopsis.bodies] == [["web1"]]
