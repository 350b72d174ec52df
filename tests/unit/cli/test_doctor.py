"""``canopsis doctor`` against a fake site. The tests in tests/site use a real one."""

import json
import os
import shutil
import socket
import time
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from canopsis.cli import doctor
from canopsis.cli.main import main
from canopsis.errors import SiteError, StoreError, TransportError
from canopsis.ops import rabbitmqctl
from canopsis.ops.forecasts import watch
from canopsis.ops.host import advisories, daemon, services
from canopsis.ops.host.services import ProgramState
from canopsis.ops.host.supervisor import Program
from canopsis.ops.support import checks, deliveries
from tests.support.ops_scratch import change, write

SITE = {"servers": [], "engines": [], "queues": []}
NAMES = ("collectd", "engine-worker", "mongodb", "rabbitmq-server", "webserver")


@pytest.fixture
def host(api, monkeypatch):
    """A healthy host, which each test then breaks."""
    fake_host = SimpleNamespace(states=dict.fromkeys(NAMES, "RUNNING"), free=10**11)
    states = lambda _prefix: [ProgramState(n, s, "", s == "RUNNING") for n, s in fake_host.states.items()]  # noqa: E731 - a fake
    monkeypatch.setattr(services, "status", states)
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: fake_host)
    monkeypatch.setattr(checks, "_database", lambda *_account: None)
    monkeypatch.setattr(checks, "_broker", lambda *_account: None)
    monkeypatch.setattr(checks, "_has_unfinished_restore", lambda _prefix: False)
    monkeypatch.setattr(deliveries, "problems", lambda _prefix: [])
    monkeypatch.setattr(advisories, "problems", lambda _prefix, _service: [])
    fake_host.cluster_status = Mock(return_value={"partitions": {}})
    monkeypatch.setattr(rabbitmqctl, "cluster_status", fake_host.cluster_status)
    monkeypatch.setattr(rabbitmqctl, "count_lagging_replicas", lambda _prefix: 0)
    api.answer([SITE])
    return fake_host


def set_api_problems(api, *problems):
    reported = [dict(zip(("severity", "where", "what", "todo"), problem, strict=False)) for problem in problems]
    api.answer([SITE | {"problems": reported}])


def findings(capsys, code):
    assert doctor.main(["--json"]) == code
    return json.loads(capsys.readouterr().out)["findings"]


@pytest.mark.usefixtures("host")
def test_healthy_site_has_no_findings(capsys):
    assert doctor.main([]) == 0
    assert capsys.readouterr().out == "all is well\n"


def test_root_cause_is_listed_first_with_its_consequences(api, host, capsys):
    host.states["rabbitmq-server"] = "STOPPED"
    set_api_problems(
        api,
        ("warning", "source a/b", "is silent", "check it"),
        ("degraded", "mongodb on h2:1", "does not answer", ""),
        ("down", "rabbitmq-server (h:1)", "does not answer", "look there"),
        ("degraded", f"worker:{socket.gethostname()}:1", "waits for the broker", ""),
    )
    assert doctor.main([]) == 3
    assert capsys.readouterr().out.splitlines() == [
        "the site is down:",
        "",
        "1. [down] rabbitmq-server: is STOPPED",
        "   so: rabbitmq-server (h:1): does not answer",
        f"   so: worker:{socket.gethostname()}:1: waits for the broker",
        "   do: service rabbitmq-server start",
        "",
        "2. [degraded] mongodb on h2:1: does not answer",
        "",
        "3. [warning] source a/b: is silent",
        "   check it",
    ]


def test_minor_local_fault_is_not_treated_as_the_cause_of_an_outage(api, host, capsys):
    host.states["collectd"] = "FATAL"
    set_api_problems(
        api, ("down", "queue q", "does not exist", "the engines create it; do: service amqp2engines restart")
    )
    advice = [(finding["severity"], finding["command"]) for finding in findings(capsys, 3)]
    assert advice == [("down", "service amqp2engines restart"), ("degraded", "service collectd start")]


def test_full_disk_and_invalid_config_are_listed_first_and_once(prefix, host, capsys):
    prefix.log.mkdir(parents=True)
    host.free, host.states["webserver"] = 0, "BACKOFF"
    change(prefix, "client.conf", "[api]", "[api]\ntimeout = soon")
    locations = [finding["where"] for finding in findings(capsys, 1)]
    assert locations == [f"the disk of {prefix.log}", "etc/client.conf [api] timeout", "webserver"]


@pytest.mark.usefixtures("host")
def test_config_errors_that_prevent_a_status_check_are_reported(prefix, capsys):
    write(prefix, "hypcontrol.conf", "nonsense")
    write(prefix, "engines/worker.conf", "nonsense")
    assert [finding["where"] for finding in findings(capsys, 1)] == ["etc/hypcontrol.conf", "program files"]


@pytest.mark.usefixtures("host")
def test_servers_are_checked_directly_when_the_api_is_unavailable(api, monkeypatch, capsys):
    def refuse(error):
        def ask(*_account):
            raise error

        return ask

    api.refuse(503, "not now")
    monkeypatch.setattr(checks, "_database", refuse(StoreError("no primary")))
    monkeypatch.setattr(checks, "_broker", refuse(TransportError("Connection refused")))
    assert [(finding["where"], finding["what"].rpartition(": ")[2]) for finding in findings(capsys, 3)] == [
        ("mongodb", "no primary"),
        ("rabbitmq-server", "Connection refused"),
        ("the API", "not now"),
    ]


def test_hung_supervisord_gets_a_kill_and_restart_suggestion(host, monkeypatch, capsys):
    host.states = dict.fromkeys(NAMES, "UNKNOWN")
    monkeypatch.setattr(daemon, "unresponsive_pid", lambda _prefix: 77)
    assert [finding["command"] for finding in findings(capsys, 1)] == ["kill -9 77 && hypcontrol start"]


@pytest.mark.usefixtures("host")
@pytest.mark.parametrize(("age", "expected"), [(3, ("starting", "")), (300, ("degraded", "service webserver restart"))])
def test_running_but_unresponsive_program_is_reported(prefix, monkeypatch, capsys, age, expected):
    write(prefix, "supervisord.d/webstream.conf", "[program:webstream]\ncommand=x\n")
    running = [Program("webstream", "webstream", "RUNNING", start=0, now=age)]
    monkeypatch.setattr(checks.Supervisor, "programs", lambda _self: running)
    monkeypatch.setattr(checks, "probe_of", lambda *_program: lambda: "timed out")
    assert [(finding["severity"], finding["command"]) for finding in findings(capsys, 1)] == [expected]


@pytest.mark.usefixtures("host")
def test_resource_forecast_is_reported_as_a_warning(api, capsys):
    api.answer([SITE | {"forecasts": [{"host": "db9", "kind": "memory", "name": "", "left": 0, "state": "critical"}]}])
    assert [(finding["where"], finding["what"]) for finding in findings(capsys, 0)] == [
        ("host db9", "the memory has run out")
    ]


@pytest.mark.usefixtures("host")
def test_stale_forecast_measurements_get_a_keeper_restart_suggestion(prefix, monkeypatch, capsys):
    monkeypatch.setattr(daemon, "keepers", lambda _prefix: [SimpleNamespace(pid=77)])
    prefix.run.mkdir(parents=True)
    prefix.pid_file.touch()
    assert findings(capsys, 0) == []
    os.utime(prefix.pid_file, (0, 0))
    assert findings(capsys, 0)[0]["command"] == "kill 77 && hypcontrol start && canopsis forecast --record"
    watch.record(prefix, time.time())
    assert findings(capsys, 0) == []


@pytest.mark.parametrize(
    ("line", "is_reported"),
    [
        ("2026-12-26 21:04:35,884 INFO canopsis.runtime: starting", False),
        ("2026-12-26 21:04:35.884863+00:00 [info] <0.130.0> stopping", False),
        ('{"t":{"$date":"2026-12-26T21:04:35.884+00:00"},"s":"I",  "c":"CONTROL"}', False),
        ("2026-12-26 21:04:35,884 ERROR canopsis.runtime: no INFO here", True),
    ],
)
def test_an_informational_log_line_is_not_a_finding(prefix, host, capsys, line, is_reported):
    log = prefix.path / "worker.log"
    log.write_text(f"{line}\n")
    write(prefix, "engines/worker.conf", f"[program:engine-worker]\ncommand=x\nstdout_logfile={log}\n")
    host.states["engine-worker"] = "BACKOFF"
    assert ("its log ends with" in json.dumps(findings(capsys, 1))) == is_reported


@pytest.mark.parametrize(
    ("this_side", "other_side", "command"),
    [(["a"], ["b", "c"], "service rabbitmq-server restart"), (["a", "b"], ["c"], ""), (["a"], ["b"], "")],
)
def test_restart_is_suggested_only_on_the_minority_side_of_a_cluster_split(
    host, capsys, this_side, other_side, command
):
    assert findings(capsys, 0) == []
    host.cluster_status.return_value = {
        "disk_nodes": this_side + other_side,
        "running_nodes": this_side,
        "partitions": {"a": other_side},
    }
    [finding] = findings(capsys, 1)
    assert (finding["what"], finding["command"]) == (f"the cluster is split: a lost {', '.join(other_side)}", command)


def test_status_command_reports_a_cluster_split(host, capsys):
    host.cluster_status.return_value = {"disk_nodes": ["a", "b"], "running_nodes": ["a"], "partitions": {"a": ["b"]}}
    assert main(["status"]) == 1
    assert "the cluster is split: a lost b" in capsys.readouterr().out


def test_a_cluster_that_cannot_be_checked_gives_a_warning(host, capsys):
    host.cluster_status.side_effect = SiteError("rabbitmqctl does not answer")
    [finding] = findings(capsys, 0)
    assert finding["what"] == "was not checked for a split cluster: rabbitmqctl does not answer"


def test_a_single_broker_is_not_checked_for_a_split(host, prefix, capsys):
    change(prefix, "amqp.conf", ",broker2:8083", "")
    assert findings(capsys, 0) == []
    host.cluster_status.assert_not_called()
