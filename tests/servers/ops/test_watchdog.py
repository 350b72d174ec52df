"""The watchdog with a real database, mail server and supervisord. The tests supply its findings and its clock."""

import os
import signal
import socket
import stat
import subprocess
import sys
import threading
import time
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

import pytest
from aiosmtpd.controller import Controller

from canopsis.api.backend.database import MongoDatabase
from canopsis.cli import status
from canopsis.cli import watchdog as command
from canopsis.core.watchdog.findings import API_KEY, SITE, Findings
from canopsis.errors import StoreError
from canopsis.ops.host import daemon, keeper, probes, services
from canopsis.ops.prefix import Prefix
from canopsis.ops.watchdog import files, site_check
from canopsis.ops.watchdog.program import Watchdog
from canopsis.store import rules
from canopsis.store.access import users
from canopsis.store.backup import load
from canopsis.store.coordination import leases
from tests.support.inbox import Inbox
from tests.support.receiver import Receiver
from tests.support.servers import HOST, add_database_user, eventually, free_port

HEALTHY = Findings(events_pass=True)
DOWN = {SITE: ["mongodb: does not answer; do: service mongodb start"]}
IS_DOWN, WORKS_AGAIN = "CRITICAL Canopsis is down: problems may page nobody", "Resolved: Canopsis works again"


class Site:
    """Hosts with a watchdog each, over one database. The fallback is a mail address."""

    def __init__(self, db, port, inbox, smtp_port, cleanup):
        self.db, self.inbox, self.now = db, inbox, time.time()
        self._port, self._cleanup = port, cleanup
        self._findings = HEALTHY
        self.watchdogs = {}
        add_database_user(db, "engines", "a password of the test")
        self.save("mail-server", "default", host=HOST, port=smtp_port, security="none", sender="canopsis@example.org")
        self.save("notification-settings", "default", fallback=["boss@example.org"])

    def save(self, kind, item_id, **fields):
        rules.put(self.db, rules.RuleUpdate(kind, {"id": item_id, **fields}))

    def start(self, folder: Path, name="h1", *, has_database=True):
        """Start or restart the watchdog of a host."""
        account = "[engines]\nusername=engines\npassword=a password of the test\n" if has_database else ""
        (folder / "etc").mkdir(parents=True, exist_ok=True)
        (folder / "etc/storage.conf").write_text(
            f"[master]\nhosts={HOST}:{self._port}\ndatabase={self.db.name}\n{account}"
        )
        (folder / "etc/storage.conf").chmod(0o600)
        watchdog = Watchdog(Prefix(folder), name, lambda _now: self._findings)
        self.watchdogs[name] = self._cleanup.enter_context(closing(watchdog))

    def run(self, seconds, failures=None, unresponsive=()):
        for _ in range(seconds // 10):
            self.now += 10
            for watchdog in self.watchdogs.values():
                copied = {key: list(lines) for key, lines in (failures or {}).items()}
                self._findings = Findings(copied, set(unresponsive), events_pass=SITE not in copied)
                watchdog.check(monotonic=lambda: self.now, clock=lambda: self.now)

    def subjects(self):
        return [mail["Subject"] for mail in self.inbox.mails]

    def text(self, number):
        return self.inbox.mails[number].get_body(("plain",)).get_content()


@pytest.fixture
def site(mongodb, store):
    smtp = Controller(Inbox(), hostname=HOST, port=free_port())
    smtp.start()
    with ExitStack() as cleanup:
        cleanup.callback(smtp.stop)
        yield Site(store, mongodb.port, smtp.handler, smtp.port, cleanup)


@pytest.fixture
def hook():
    with closing(Receiver()) as receiver:
        yield receiver


def test_an_outage_is_reported_once_using_cached_recipients_even_across_restarts(site, tmp_path):
    site.start(tmp_path)
    site.run(10)
    site.start(tmp_path, has_database=False)
    site.run(120, DOWN)
    assert site.subjects() == []
    site.run(10, DOWN)
    assert site.subjects() == [IS_DOWN]
    assert "do: service mongodb start" in site.text(0)

    site.start(tmp_path, has_database=False)
    site.run(600, DOWN)
    site.run(600)
    assert site.subjects() == [IS_DOWN, WORKS_AGAIN]
    assert "Lasted: 12m" in site.text(1)


def test_an_interrupted_restore_is_reported_to_the_cached_recipients(site, tmp_path):
    def interrupted_parts():
        yield from ()
        raise StoreError("no primary")

    site.start(tmp_path)
    site.run(10)
    with pytest.raises(StoreError):
        load.load(site.db, "backup", interrupted_parts())
    site.run(130, DOWN)
    assert site.subjects() == [IS_DOWN]


def test_outage_time_does_not_accumulate_across_a_deliberate_stop(site, tmp_path):
    for _ in range(2):
        site.start(tmp_path)
        site.run(100, DOWN)
    site.run(600)
    assert site.subjects() == []


def test_two_hosts_send_one_message_about_the_loss_of_a_third(site, tmp_path):
    for name in ("h1", "h2"):
        site.start(tmp_path / name, name)
    site.run(300, {"host:h3": ["engine-worker on h3 stopped reporting"]})
    site.run(60)
    assert site.subjects() == ["WARNING Canopsis has failed on h3", f"{WORKS_AGAIN} on h3"]
    assert "down" not in site.text(0)


def test_a_brief_database_failure_does_not_repeat_the_host_warning(site, tmp_path, monkeypatch):
    def fail(*_arguments):
        raise StoreError("no primary")

    lost = {"host:h3": ["engine-worker on h3 stopped reporting"]}
    for name in ("h1", "h2"):
        site.start(tmp_path / name, name)
    site.run(300, lost)
    with monkeypatch.context() as patch:
        patch.setattr("canopsis.store.coordination.leases.take", fail)
        site.run(50, lost)
    site.run(60, lost)
    assert site.subjects() == ["WARNING Canopsis has failed on h3"]


def test_a_second_watchdog_reports_the_outage_if_the_first_cannot_deliver(site, tmp_path, hook):
    site.save("receiver", "hook", notifier="webhook", settings={"url": hook.url})
    site.save("notification-settings", "default", fallback=["hook"])
    for name in ("h1", "h2"):
        site.start(tmp_path / name, name)
    hook.statuses.append(503)
    site.run(300, DOWN)
    site.run(60)
    assert [body["output"][:12] for body in hook.bodies] == ["Seen from h2"] * 2
    assert [body["happened"] for body in hook.bodies] == [["opened"], ["resolve"]]


def test_a_failing_receiver_is_retried_and_does_not_hold_back_the_others(site, tmp_path, hook):
    site.save("receiver", "hook", notifier="webhook", settings={"url": hook.url})
    site.save("notification-settings", "default", fallback=["hook", "boss@example.org"])
    site.start(tmp_path)
    hook.statuses += [503, 503]
    site.run(130, DOWN)
    assert (site.subjects(), hook.bodies) == ([IS_DOWN], [])
    site.run(60, DOWN)
    site.run(60)
    assert [(body["happened"], body["state"]) for body in hook.bodies] == [(["opened"], 2), (["resolve"], 0)]
    assert hook.bodies[0]["alarm_id"] == hook.bodies[1]["alarm_id"]


def test_a_receiver_that_missed_the_beginning_of_an_outage_gets_it_as_a_past_problem(site, tmp_path, hook):
    site.save("receiver", "hook", notifier="webhook", settings={"url": hook.url})
    site.save("notification-settings", "default", fallback=["hook", "boss@example.org"])
    site.start(tmp_path)
    hook.statuses.append(503)
    site.run(130, DOWN)
    site.run(60)
    assert [body["happened"] for body in hook.bodies] == [["opened", "resolve"]]
    assert "Canopsis was down (seen from h1) for 2m" in hook.bodies[0]["subject"]
    assert site.subjects() == [IS_DOWN, WORKS_AGAIN]


def test_a_retry_goes_only_to_the_numbers_that_lack_the_message(site, tmp_path, hook):
    ann, bob = "+15555550100", "+15555550101"
    sms = {"url": hook.url, "to": [ann, bob], "format": "json", "fields": {"to": "{{ to }}", "text": "{{ text }}"}}
    site.save("receiver", "phones", notifier="sms", settings=sms)
    site.save("notification-settings", "default", fallback=["phones"])
    site.start(tmp_path)
    hook.statuses.append(503)
    site.run(200, DOWN)
    assert [body["to"] for body in hook.bodies] == [bob, ann]
    site.run(60)
    assert [body["to"] for body in hook.bodies[2:]] == [ann, bob]


def test_whoever_is_on_call_at_the_time_of_the_outage_is_notified(site, tmp_path):
    site.now = 2_000_000_000.0  # 03:33 UTC
    for name in ("ann", "bob"):
        site.save("contact", name, to=[f"{name}@example.org"])
    site.save("rota", "ops", members=["ann", "bob"], start="2033-05-17T03:35:00Z", every="1d")
    site.save("notification-settings", "default", fallback=["rota:ops"])
    site.start(tmp_path)
    site.run(10)
    site.start(tmp_path, has_database=False)
    site.run(130, DOWN)
    assert [mail["To"] for mail in site.inbox.mails] == ["bob@example.org"]


def test_without_a_named_fallback_the_outage_reaches_whoever_is_on_call_after_a_handover(site, tmp_path):
    site.now = 2_000_000_000.0  # 03:33 UTC
    for name in ("ann", "bob"):
        site.save("contact", name, to=[f"{name}@example.org"])
    site.save("rota", "ops", members=["ann", "bob"], start="2033-05-17T03:35:00Z", every="1d")
    users.save(site.db, users.User(name="root", roles=["admin"], mail="root@example.org"))
    site.save("notification-settings", "default")
    site.start(tmp_path)
    site.run(10)
    site.start(tmp_path, has_database=False)
    site.run(300, DOWN)
    assert [mail["To"] for mail in site.inbox.mails] == ["bob@example.org"]


def test_the_administrators_learn_of_an_outage_and_its_end_if_nobody_on_call_is_reached(site, tmp_path):
    site.save("receiver", "phone", notifier="webhook", settings={"url": f"http://{HOST}:{free_port()}/"})
    site.save("contact", "ann", to=["phone"])
    site.save("rota", "ops", members=["ann"], start="2020-01-01T00:00:00Z")
    site.save("notification-settings", "default")
    users.save(site.db, users.User(name="root", roles=["admin"]))
    site.start(tmp_path)
    site.run(10)
    users.save(site.db, users.User(name="root", roles=["admin"], mail="root@example.org"))
    site.run(10)
    site.start(tmp_path, has_database=False)
    site.run(180, DOWN)
    site.run(120)
    assert site.subjects() == [IS_DOWN, WORKS_AGAIN]
    assert {mail["To"] for mail in site.inbox.mails} == {"root@example.org"}


def test_a_disabled_user_is_left_out_of_the_fallback(site, store, tmp_path):
    for name in ("ann", "bob"):
        site.save("contact", name, to=[f"{name}@example.org"])
    site.save("notification-settings", "default", fallback=["contact:ann", "contact:bob"])
    site.start(tmp_path)
    site.run(10)
    users.save(store, users.User(name="ann", enabled=False))
    site.run(10)
    site.start(tmp_path, has_database=False)
    site.run(130, DOWN)
    assert [mail["To"] for mail in site.inbox.mails] == ["bob@example.org"]


def test_the_recipient_cache_is_private_and_holds_only_the_fallback_receivers(site, tmp_path):
    site.save("receiver", "other", notifier="webhook", settings={"url": "https://example.org/s3cret"})
    site.start(tmp_path)
    site.run(10)
    copy = files.settings_file(Prefix(tmp_path)).path
    assert (stat.S_IMODE(copy.stat().st_mode), "s3cret" in copy.read_text()) == (0o600, False)
    site.save("notification-settings", "default")
    site.run(10)
    assert not copy.exists()


def test_an_outage_is_reported_although_no_file_can_be_written(site, tmp_path):
    (tmp_path / "var").write_text("not a folder")
    site.start(tmp_path)
    site.run(300, DOWN)
    assert site.subjects() == [IS_DOWN]


def test_a_pause_holds_the_message_back_only_until_it_ends(site, tmp_path, monkeypatch):
    monkeypatch.setenv("CANOPSIS_PREFIX", str(tmp_path))
    assert (command.main(["pause", "25h"]), command.main(["pause", "10m"])) == (2, 0)
    site.start(tmp_path)
    site.run(500, DOWN)
    assert site.subjects() == []
    site.run(200, DOWN)
    assert site.subjects() == [IS_DOWN]


def test_the_pause_of_a_command_ends_when_the_command_is_killed(tmp_path):
    script = """
import pathlib, sys
from canopsis.ops.prefix import Prefix
from canopsis.ops.watchdog.files import paused
with paused(Prefix(pathlib.Path(sys.argv[1])), author="ann", reason="restore"):
    print(flush=True)
    input()
"""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", script, tmp_path], **pipes) as restore:
        restore.stdout.readline()
        assert files.active_pause(Prefix(tmp_path), time.time()).reason == "restore"
        restore.kill()
    assert files.active_pause(Prefix(tmp_path), time.time()) is None


def test_a_rejected_key_shows_in_the_status_at_once_and_is_reported_once(site, tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("CANOPSIS_PREFIX", str(tmp_path / "h1"))
    for name in ("h1", "h2"):
        site.start(tmp_path / name, name)
    site.run(10, {API_KEY: ["rejected"]})
    command.main(["status"])
    assert "the API rejects the key in etc/client.conf" in capsys.readouterr().out
    site.run(300, {API_KEY: ["rejected"]})
    assert site.subjects() == ["WARNING The Canopsis watchdog cannot check the site"]
    site.run(60)
    command.main(["status"])
    assert "rejects" not in capsys.readouterr().out


def test_the_heartbeat_url_is_called_only_while_events_are_being_processed(site, tmp_path, monkeypatch):
    calls = []
    monkeypatch.setattr("canopsis.ops.watchdog.program.call_heartbeat", calls.append)
    site.save("notification-settings", "default", heartbeat_url="https://example.org/ping")
    site.start(tmp_path)
    site.run(100)
    site.run(300, DOWN)
    assert calls == ["https://example.org/ping"] * 2


def test_the_test_command_uses_the_cached_recipients_and_reports_failures(site, tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("CANOPSIS_PREFIX", str(tmp_path))
    assert (command.main(["test"]), "no fallback recipients" in capsys.readouterr().err) == (1, True)
    unreachable = f"http://{HOST}:{free_port()}/s3cret"
    site.save("notification-settings", "default", fallback=["boss@example.org"], heartbeat_url=unreachable)
    site.start(tmp_path)
    site.run(10)
    assert command.main(["test"]) == 1
    printed = capsys.readouterr()
    assert printed.out.startswith("boss@example.org: sent: 250")
    assert (printed.err.startswith("error: heartbeat URL: "), "s3cret" in printed.err) == (True, False)
    assert site.subjects() == ["Test of the Canopsis watchdog"]


def test_a_frozen_engine_is_reported_and_restarted_at_most_three_times_an_hour(site, host):
    host.program("engine-worker", stopwaitsecs=1, autorestart="true")
    site.start(host.prefix.path)
    pids = []
    for _ in range(4):
        services.start(host.prefix, "engine-worker", host.say)
        pids += host.pids()["engine-worker"]
        os.kill(pids[-1], signal.SIGSTOP)
        site.run(130, DOWN, ["engine-worker"])
        site.run(60)
    assert (len(set(pids)), host.pids()["engine-worker"]) == (4, pids[-1:])
    assert "has restarted engine-worker on h1" in site.text(0)
    assert "restarted it 3 times within an hour" in site.text(-2)


def test_the_keeper_starts_the_watchdog_without_waiting(host):
    started, stop = host.prefix.path / "started", threading.Event()
    host.write("bin/canopsis", f"#!/bin/sh\ntouch {started}\n").chmod(0o755)
    thread = threading.Thread(target=keeper.run_watchdog, args=(host.prefix, host.say, stop), kwargs={"pause": 3600})
    thread.start()
    try:
        eventually(started.exists)
    finally:
        stop.set()
        thread.join()


def test_the_keeper_restarts_the_watchdog_and_logs_a_failure_once(host):
    script = host.write("bin/canopsis", f'#!/bin/sh\necho "$@" >>{host.prefix.path}/runs\necho broken >&2\nexit 1\n')
    script.chmod(0o755)
    stop, runs = threading.Event(), host.prefix.path / "runs"
    thread = threading.Thread(target=keeper.run_watchdog, args=(host.prefix, host.say, stop, 0.01))
    thread.start()
    try:
        eventually(lambda: runs.read_text().count("watchdog run") >= 3)
    finally:
        stop.set()
        thread.join()
    assert host.said == ["the watchdog failed, and is restarted: broken"]


def test_the_keeper_of_an_earlier_release_is_replaced_without_a_restart_of_the_site(host, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(daemon, "_RUNS_WATCHDOG", "EARLIER_RELEASE")
        daemon.ensure(host.prefix, host.say, everything=True)
    [old], supervisord = host.keepers(), host.supervisord()
    for _ in range(2):
        daemon.ensure(host.prefix, host.say, everything=True)
    [new] = host.keepers()
    assert (new != old, host.supervisord()) == (True, supervisord)


def age_heartbeat(folder, moment):
    os.utime(folder / "var/lib/watchdog/heartbeat", (moment, moment))


@pytest.mark.parametrize("ending", ["power cut", "deliberate stop", "only the watchdog", "seen by another host"])
def test_downtime_is_reported_afterwards_only_if_nobody_knows_of_it(site, host, ending):
    site.start(host.prefix.path)
    site.run(10)
    age_heartbeat(host.prefix.path, site.now - 590)
    if ending == "deliberate stop":
        daemon.shutdown(host.prefix, host.say)
    if ending == "seen by another host":
        leases.take(site.db, "watchdog:host:h1", "h2", 600)
    supervisord_started = site.now - 3600 if ending == "only the watchdog" else site.now
    host.prefix.pid_file.parent.mkdir(parents=True, exist_ok=True)
    host.prefix.pid_file.touch()
    os.utime(host.prefix.pid_file, (supervisord_started, supervisord_started))
    site.start(host.prefix.path)
    site.run(30, DOWN)
    site.run(60)
    assert site.subjects() == (["Canopsis was down on h1 for 10m"] if ending == "power cut" else [])


def test_a_frozen_watchdog_shows_in_both_status_commands(site, tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("CANOPSIS_PREFIX", str(tmp_path))
    for name in ("watchdogs", "keepers", "answers"):
        monkeypatch.setattr(daemon, name, lambda _prefix: True)
    site.start(tmp_path)
    site.run(10)
    assert command.main(["status"]) == 0
    age_heartbeat(tmp_path, time.time() - 90)
    assert (command.main(["status"]), "has not checked the site" in capsys.readouterr().out) == (1, True)
    assert [problem.severity for problem in status._keeper_problems(Prefix(tmp_path))] == ["degraded"]


def test_the_keeper_restarts_a_frozen_watchdog(host, monkeypatch):
    monkeypatch.setattr(keeper, "MAX_WATCHDOG_SILENCE", 0.1)
    monkeypatch.setattr(keeper, "_POLL_SECONDS", 0.05)
    folder, stop = host.prefix.path / "var/lib/watchdog", threading.Event()
    host.write("bin/canopsis", f"#!/bin/sh\nmkdir -p {folder}\ntouch {folder}/heartbeat\nkill -STOP $$\n").chmod(0o755)

    def say(text):
        host.say(text)
        stop.set()

    keeper.run_watchdog(host.prefix, say, stop)
    assert host.said == ["the watchdog failed, and is restarted: it has stopped checking the site"]


def test_a_web_server_is_unresponsive_if_it_hangs_but_not_if_it_is_stopped(host, monkeypatch):
    monkeypatch.setattr(site_check, "TIMEOUT", 0.2)
    monkeypatch.setattr(probes, "_TIMEOUT", 0.2)
    check = site_check.SiteCheck(host.prefix, "h1")
    with socket.create_server((HOST, 0)) as hanging:
        address = f"{HOST}:{hanging.getsockname()[1]}"
        host.write("etc/client.conf", f"[api]\nurl=http://{address}\nauthkey=a-key-0123456789\n").chmod(0o600)
        host.write("etc/supervisord.d/webserver.conf", f"[program:webserver]\ncommand=gunicorn --bind {address}\n")
        assert check.run(0.0).unresponsive == {"webserver"}
    assert check.run(10.0).unresponsive == set()


@pytest.mark.long
def test_an_unreachable_database_is_described_without_the_drivers_details(mongodb):
    port = free_port()
    with closing(MongoDatabase(replace(mongodb.settings(), hosts=((HOST, port),)))) as database:
        assert database.server().error.endswith(f"does not answer: {HOST}:{port}: [Errno 111] Connection refused")
