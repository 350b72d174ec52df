"""The modules for users' playbooks against a real site."""

import json
import sys
import time
from datetime import timedelta
from types import SimpleNamespace

import pytest
from ansible.module_utils.testing import patch_module_args

from canopsis.deploy import collection
from tests.support.checkout import ROOT
from tests.support.plugin_loader import load
from tests.support.servers import HOST, eventually, free_port
from tests.support.web import key_of
from tests.unit.test_repository import blocks

pytestmark = pytest.mark.long

MAINTENANCE = load("modules", "canopsis_maintenance")
WAIT_FOR_OK = load("modules", "canopsis_wait_for_ok")


@pytest.fixture
def run_module(url, capsys, monkeypatch):
    """Run a module with two web servers, of which the first is down."""
    # Other tests import Ansible's controller, in which a warning is printed instead of returned.
    monkeypatch.setattr("ansible.module_utils._internal.is_controller", False)
    connection = {"url": [f"http://{HOST}:{free_port()}", url], "authkey": key_of("operator")}

    def run(module, check_mode=False, **arguments):
        with patch_module_args(connection | arguments | {"_ansible_check_mode": check_mode}), pytest.raises(SystemExit):
            module.main()
        return json.loads(capsys.readouterr().out)

    return run


def windows_of(client, host, when):
    return [window["id"] for window in client.list_items("/maintenance-windows", search=host, when=when)]


def fail(client, host, service):
    client.send(host, service, state="critical", output="Connection refused")
    eventually(lambda: list(client.list_alarms(component=host, resource=service, state=2)))


def test_a_window_opens_and_closes_once_and_leaves_others_alone(run_module, client):
    other = client.plan_maintenance("app1", timedelta(hours=1))
    for state, open_before in [("present", 1), ("absent", 2)] * 2:
        assert run_module(MAINTENANCE, hosts="app1", state=state, check_mode=True)["changed"]
        assert len(windows_of(client, "app1", "active")) == open_before
        assert [run_module(MAINTENANCE, hosts="app1", state=state)["changed"] for _ in range(2)] == [True, False]
    assert windows_of(client, "app1", "active") == [other.id]
    assert len(windows_of(client, "app1", "ended")) == 2


def test_an_open_window_is_extended_and_never_shortened(run_module):
    first, longer, shorter = (run_module(MAINTENANCE, hosts="app2", minutes=count)["window"] for count in (5, 60, 5))
    assert (longer["id"], longer["start"]) == (first["id"], first["start"])
    assert longer["next"]["stop"] >= first["next"]["stop"] + 55 * 60
    assert shorter == longer


def test_mistakes_are_explained(run_module):
    assert "contains a wildcard" in run_module(MAINTENANCE, hosts="app*", check_mode=True)["msg"]
    assert "403" in run_module(MAINTENANCE, hosts="app3", authkey=key_of("reader"))["msg"]
    assert "does not know these hosts: typo" in str(run_module(MAINTENANCE, hosts="typo")["warnings"])
    assert "does not know typo" in run_module(WAIT_FOR_OK, host="typo")["msg"]


def test_waiting_counts_muted_alarms_until_they_are_ok(run_module, client):
    run_module(MAINTENANCE, hosts="app4")
    fail(client, "app4", "http")
    eventually(lambda: list(client.list_alarms("host:app4", maintenance=True)))
    assert "http: Connection refused" in run_module(WAIT_FOR_OK, host="app4", timeout=0)["msg"]
    assert run_module(WAIT_FOR_OK, host="app4", timeout=0, search="-http")["alarms"] == []
    checked = run_module(WAIT_FOR_OK, host="app4", check_mode=True)
    assert (len(checked["alarms"]), checked.get("failed")) == (1, None)
    client.send("app4", "http", state="ok")
    assert run_module(WAIT_FOR_OK, host="app4")["alarms"] == []


def test_a_failure_within_ok_for_is_noticed(run_module, client):
    client.send("app5", "http", state="ok")
    eventually(lambda: client.request("GET", "/entities", name="app5"))
    with pytest.MonkeyPatch.context() as patch:
        clock = SimpleNamespace(monotonic=time.monotonic, sleep=lambda _seconds: fail(client, "app5", "http"))
        patch.setattr(WAIT_FOR_OK, "time", clock)
        assert run_module(WAIT_FOR_OK, host="app5", ok_for=600, timeout=0)["failed"]


@pytest.mark.parametrize("release", ["2.14", "2.16", "2.19"])
def test_the_playbook_of_the_manual_runs_from_the_collection(client, shell, tmp_path, release):
    host = f"shop-{release}"
    client.send(host, state="ok")
    collection.build(ROOT, tmp_path)
    # These releases do not run on our Python, so they get Debian's.
    shell("/usr/bin/python3 -m venv --without-pip venv")
    shell(f"{sys.executable} -m pip --python venv/bin/python install --no-compile 'ansible-core=={release}.*'")
    (tmp_path / "inventory").write_text(f"[web]\n{host} ansible_connection=local\n")
    (tmp_path / "deploy.yml").write_text(blocks("maintenance.md", "yaml")[0])
    install, deploy = blocks("maintenance.md", "sh")
    shell(install)

    assert "changed=1" in shell(f"{deploy.strip()} --check")
    assert windows_of(client, host, None) == []
    output = shell(deploy)
    assert "changed=2" in output
    assert "WARNING" not in output
    assert len(windows_of(client, host, "ended")) == 1
