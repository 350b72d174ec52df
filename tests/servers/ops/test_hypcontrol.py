"""A whole host: started and stopped in order, and recovered after a killed supervisord."""

import json
import re
import shutil
from pathlib import Path

import pytest

from canopsis.errors import ConfigError
from canopsis.ops.host import daemon, hypcontrol, orphans, programs, services
from canopsis.ops.wait import until
from tests.servers.ops.scratch_host import LISTEN, SERVICES, WAIT, Host
from tests.support.servers import free_port

pytestmark = pytest.mark.long

STAMP = """
import pathlib, signal, sys, time
def note(what):
    with open({log!r}, "a") as file:
        file.write(f"{{what}} {name}\\n")
def end(*_):
    note("end")
    sys.exit(0)
signal.signal(signal.SIGTERM, end)
note("begin")
while True:
    signal.pause()
"""

DEAF = """
import signal
signal.signal(signal.SIGTERM, signal.SIG_IGN)
print("up", flush=True)
while True:
    signal.pause()
"""

QUIT = """
import signal, sys
signal.signal(signal.SIGTERM, signal.SIG_IGN)
# supervisord is dead when the signal comes: nothing can be printed to it.
signal.signal(signal.SIGQUIT, lambda *_: sys.exit(open(__file__ + ".quit", "w").close()))
print("up", flush=True)
signal.pause()
"""

PARENT = f"""
import signal, subprocess, sys
subprocess.Popen([sys.executable, "-c", {WAIT!r}], start_new_session=True)
signal.pause()
"""


def stamped(host: Host) -> Path:
    """Make every program of ``host`` log its start and exit, and return the log's path.

    A program counts as running only after a second, so that each section has to wait for the previous one.
    """
    log = host.prefix.path / "notes"
    for name in SERVICES:
        host.program(name, STAMP.format(log=str(log), name=name), autostart=False, startsecs=1)
    (host.prefix.path / "etc/mongodb.conf").unlink()
    return log


def notes(log: Path, what: str) -> list[str]:
    return [line.split()[1] for line in log.read_text().splitlines() if line.startswith(what)]


def test_start_launches_every_service_of_the_host(site):
    assert site_start(site)
    assert site.pids().keys() == SERVICES
    assert [line for line in site.said if line.startswith("Starting ")] == [
        "Starting backend: mongodb, rabbitmq-server",
        "Starting middleware: amqp2engines",
        "Starting frontend: webserver",
    ]


def site_start(host: Host) -> bool:
    return hypcontrol.start(host.prefix, host.say)


def test_a_second_start_restarts_no_process(site):
    assert site_start(site)
    before = site.pids(), site.supervisord()
    site.said.clear()
    assert site_start(site)
    assert (site.pids(), site.supervisord()) == before
    assert sum("already running" in line for line in site.said) == len(SERVICES)


def test_stop_shuts_down_every_service_and_supervisord(site):
    site_start(site)
    assert stop(site)
    assert site.pids() == {}
    assert not daemon.answers(site.prefix)
    site.said.clear()
    assert stop(site)
    assert sum("already stopped" in line for line in site.said) == len(SERVICES)


def stop(host: Host) -> bool:
    return hypcontrol.stop(host.prefix, host.say)


def test_sections_start_in_order_and_stop_in_reverse(site):
    log = stamped(site)
    assert site_start(site)
    assert until(lambda: log.exists() and len(notes(log, "begin")) == len(SERVICES), 60)
    told = (site.prefix.log / "supervisord.log").read_text()
    begun = re.findall(r"(?:spawned: '|success: )([^' ]+)", told)
    sections = [{"mongodb", "rabbitmq-server"}, {"engine-cleaner", "engine-worker"}, {"webserver"}]
    assert [set(part) for part in (begun[:4], begun[4:8], begun[8:])] == sections, told
    assert stop(site)
    ended = notes(log, "end")
    assert ended[0] == "webserver"
    assert set(ended[3:]) == {"mongodb", "rabbitmq-server"}


def test_a_failed_service_prevents_later_sections_from_starting(site):
    site.program("rabbitmq-server", "raise SystemExit('port taken')", startsecs=10, startretries=0, autostart=False)
    for name in ("webserver", "engine-cleaner", "engine-worker"):
        site.program(name, autostart=False)
    assert not site_start(site)
    assert any(line.startswith("  OK  mongodb: ") for line in site.said)
    (failure,) = [line for line in site.said if line.startswith("  KO  ")]
    assert "rabbitmq-server failed to start" in failure
    assert "| port taken" in failure
    assert site.pids().keys() == {"mongodb"}


def test_a_service_without_a_program_file_is_refused_before_anything_starts(site):
    site.write("etc/hypcontrol.conf", "[backend]\nservices = mongodb\n[frontend]\nservices = webservr\n")
    with pytest.raises(
        ConfigError, match=r"\[frontend\] services: webservr has no program file.*did you mean webserver\?"
    ):
        site_start(site)
    assert not daemon.answers(site.prefix)


def test_a_service_without_a_program_file_does_not_prevent_a_stop(site):
    assert site_start(site)
    site.write("etc/hypcontrol.conf", "[backend]\nservices = mongodb\n[frontend]\nservices = removed\n")
    assert hypcontrol.stop(site.prefix, site.said.append)
    assert not daemon.answers(site.prefix)


def test_a_host_starts_only_the_services_in_its_configuration(site):
    site.write("etc/hypcontrol.conf", "[backend]\nservices = mongodb\n")
    for name in SERVICES - {"mongodb"}:
        site.program(name, autostart=False)
    assert site_start(site)
    assert site.pids().keys() == {"mongodb"}


class TestKilledSupervisord:
    """kill -9 of supervisord leaves its programs running; nothing may ever run twice."""

    def test_start_recovers_from_a_killed_supervisord_without_duplicating_programs(self, site):
        site_start(site)
        before, old = site.pids(), site.supervisord()
        site.kill_supervisord()
        assert site.pids() == before
        assert site_start(site)
        after = site.pids()
        assert site.supervisord() != old
        assert after.keys() == SERVICES
        assert all(len(pids) == 1 for pids in after.values())
        assert not {pid for pids in before.values() for pid in pids} & {pid for pids in after.values() for pid in pids}

    def test_an_orphaned_database_is_stopped_cleanly_and_after_the_other_programs(self, site):
        log = stamped(site)
        site_start(site)
        assert until(lambda: log.exists() and len(notes(log, "begin")) == len(SERVICES), 60)
        site.kill_supervisord()
        site_start(site)
        ended = notes(log, "end")
        assert set(ended[:3]) == {"engine-cleaner", "engine-worker", "webserver"}
        assert set(ended[3:]) == {"mongodb", "rabbitmq-server"}

    def test_status_reports_orphaned_programs(self, site):
        site_start(site)
        site.kill_supervisord()
        assert {state.state for state in services.status(site.prefix)} == {"ORPHAN"}
        assert not any(state.ok for state in services.status(site.prefix))

    def test_stop_terminates_orphaned_programs(self, site):
        site_start(site)
        site.kill_supervisord()
        assert services.stop(site.prefix, "webserver", site.say)[0].changed
        assert site.pids().keys() == SERVICES - {"webserver"}
        assert stop(site)
        assert site.pids() == {}

    def test_an_orphan_that_ignores_its_stop_signal_is_killed(self, host):
        host.program("collectd", DEAF, stopwaitsecs=1)
        services.start(host.prefix, "collectd", host.say)
        assert until(lambda: "up" in (host.prefix.log / "collectd.log").read_text(), 60)
        old = host.pids()["collectd"]
        host.kill_supervisord()
        services.start(host.prefix, "collectd", host.say)
        assert host.pids()["collectd"] != old
        assert len(host.pids()["collectd"]) == 1

    def test_an_orphan_is_stopped_with_its_configured_signal(self, host):
        # supervisord is dead when the signal comes, so the program may not write to it.
        host.program("collectd", QUIT, stopsignal="QUIT")
        services.start(host.prefix, "collectd", host.say)
        assert until(lambda: "up" in (host.prefix.log / "collectd.log").read_text(), 60)
        host.kill_supervisord()
        assert orphans.end(host.prefix, programs.read_all(host.prefix), host.say) == ["collectd"]
        assert (host.prefix.path / "opt/collectd.py.quit").exists()

    def test_the_child_processes_of_an_orphan_are_stopped_too(self, host):
        host.program("rabbitmq-server", PARENT)
        services.start(host.prefix, "rabbitmq-server", host.say)
        assert until(lambda: len(host.pids().get("rabbitmq-server", [])) == 2, 60)
        host.kill_supervisord()
        heads = orphans.main_processes(orphans.find(host.prefix))
        assert len(heads) == 1
        services.start(host.prefix, "rabbitmq-server", host.say)
        assert until(lambda: len(host.pids().get("rabbitmq-server", [])) == 2, 60)

    def test_recovering_one_installation_does_not_restart_another_on_the_same_host(self, host, site):
        assert host is site
        other = Host(type(host.prefix)(Path(f"{host.prefix.path}-other")))
        shutil.copytree(host.prefix.path, other.prefix.path)
        try:
            port = free_port()
            other.program("mongodb", LISTEN.format(port=port))
            other.write("etc/mongodb.conf", f"port = {port}\n")
            site_start(host)
            site_start(other)
            kept = other.pids()
            host.kill_supervisord()
            assert site_start(host)
            assert other.pids() == kept
        finally:
            daemon.shutdown(other.prefix, other.say)
            shutil.rmtree(other.prefix.path)


class TestCommand:
    """The command itself, as a process with an exit code."""

    def test_hypcontrol_exit_codes_follow_the_host_through_start_and_stop(self, site):
        assert site.command("hypcontrol", "status").returncode == 1
        assert site.command("hypcontrol", "start").returncode == 0
        assert site.command("hypcontrol", "start").returncode == 0
        status = site.command("hypcontrol", "status", "--json")
        assert status.returncode == 0
        assert {state["program"] for state in json.loads(status.stdout)} == SERVICES
        before = site.pids()
        restarted = site.command("hypcontrol", "restart")
        assert restarted.returncode == 0
        assert restarted.stdout.index("Stopping frontend") < restarted.stdout.index("Starting backend")
        assert site.pids().keys() == before.keys()
        assert site.pids() != before
        assert site.command("hypcontrol", "stop").returncode == 0
        assert site.command("hypcontrol", "stop").returncode == 0
        assert site.command("hypcontrol", "status").returncode == 1

    def test_hypcontrol_start_reports_and_replaces_orphaned_programs(self, site):
        site.command("hypcontrol", "start")
        site.kill_supervisord()
        done = site.command("hypcontrol", "start")
        assert done.returncode == 0, done.stderr
        assert "left behind by an earlier supervisord: engine-cleaner, engine-worker, mongodb" in done.stdout
        assert all(len(pids) == 1 for pids in site.pids().values())

    def test_hypcontrol_exits_with_1_when_a_service_fails_to_start(self, host):
        host.write("etc/hypcontrol.conf", "[frontend]\nservices = webserver\n")
        host.program("webserver", "raise SystemExit('broken')", startsecs=10, startretries=0)
        done = host.command("hypcontrol", "start")
        assert done.returncode == 1
        assert "  KO  webserver failed to start" in done.stdout

    def test_wrong_usage_and_configuration_have_exit_code_2(self, site):
        assert site.command("hypcontrol").returncode == 2
        assert site.command("hypcontrol", "explode").returncode == 2
        site.write("etc/hypcontrol.conf", "[backend]\nservice = mongodb\n")
        done = site.command("hypcontrol", "start")
        assert done.returncode == 2
        assert done.stderr == (
            "error: etc/hypcontrol.conf [backend] service: unknown key; "
            "allowed keys: services; did you mean services?\n"
        )
