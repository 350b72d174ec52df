"""Whatever part of a real site fails, the fallback gets a mail within three minutes, and the site recovers."""

import json
import os
import shutil
import signal
import subprocess
import threading
import time
import uuid
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from aiosmtpd.controller import Controller

from tests.site.local_site import HOST, descendants, eventually, status_of
from tests.support.inbox import Inbox
from tests.support.servers import free_port

pytestmark = pytest.mark.long
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can mount a small disk")

SERVERS = ("rabbitmq-server", "mongodb")
ENGINES = ("engine-cleaner", "engine-worker", "engine-sender")
DEADLINE = 180


class HeartbeatService(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.calls.append(time.monotonic())
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_arguments):
        return


def await_good_minute(heartbeats):
    """Wait until the time that the site took to start no longer counts towards the next outage."""
    calls = len(heartbeats)
    eventually(lambda: len(heartbeats) >= calls + 2, 180, "the heartbeat URL is called twice")


@pytest.fixture(scope="module")
def outside(site):
    """The mails of the fallback, and the times at which the heartbeat URL was called."""
    smtp = Controller(Inbox(), hostname=HOST, port=free_port())
    smtp.start()
    service = HTTPServer((HOST, 0), HeartbeatService)
    service.calls = []
    threading.Thread(target=service.serve_forever, daemon=True).start()
    mail_server = {"host": HOST, "port": smtp.port, "security": "none", "sender": "canopsis@example.org"}
    settings = {"fallback": ["boss@example.org"], "heartbeat_url": f"http://{HOST}:{service.server_port}/ping"}
    items = {"mail-servers/default": mail_server, "notification-settings/default": settings}
    for path, item in items.items():
        assert site.ask("PUT", path, json.dumps(item).encode()).good
    await_good_minute(service.calls)
    yield smtp.handler.mails, service.calls
    for path in reversed(items):
        site.ask("DELETE", path)
    service.shutdown()
    smtp.stop()


@contextmanager
def reported_outage(site, outside, record_property):
    """Yield a function that waits for the first mail. Afterwards, the site must recover and say so."""
    mails, heartbeats = outside
    mails.clear()
    began = time.monotonic()

    def await_mail():
        eventually(lambda: mails, began + DEADLINE - time.monotonic(), "the fallback gets a mail")
        record_property("seconds to the mail", round(time.monotonic() - began))
        assert [at for at in heartbeats if at > began + 30] == []
        return mails[0].get_body(("plain",)).get_content()

    yield await_mail
    eventually(lambda: len(mails) > 1, 400, "the fallback learns of the recovery")
    assert [mail["Subject"].split()[0] for mail in mails] == ["CRITICAL", "Resolved:"]
    site.ready()
    assert heartbeats[-1] > began + 120


def send_signal(pids, number):
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)


@pytest.mark.parametrize("program", [*SERVERS, *ENGINES])
def test_a_stopped_program_is_reported(site, outside, record_property, program):
    with reported_outage(site, outside, record_property) as await_mail:
        site.good("service", program, "stop")
        try:
            assert program.removeprefix("engine-") in await_mail()
            assert site.programs()[program].state == "STOPPED"
        finally:
            site.good("service", program, "start")


@pytest.mark.parametrize("program", SERVERS)
def test_a_frozen_server_is_reported(site, outside, record_property, program):
    pids = [site.pid(program), *descendants(site.pid(program))]
    with reported_outage(site, outside, record_property) as await_mail:
        send_signal(pids, signal.SIGSTOP)
        try:
            assert program in await_mail()
        finally:
            send_signal(pids, signal.SIGCONT)


@pytest.mark.parametrize("program", ENGINES)
def test_a_frozen_engine_is_reported_and_restarted(site, outside, record_property, program):
    with reported_outage(site, outside, record_property) as await_mail:
        send_signal([site.pid(program)], signal.SIGSTOP)
        if program != "engine-sender":
            eventually(lambda: status_of(site.port, "/api/v1/readyz") == 503, 60, "/readyz answers 503")
        assert f"has restarted {program}" in await_mail()


def test_a_frozen_web_server_is_reported_and_restarted(site, outside, record_property):
    with reported_outage(site, outside, record_property) as await_mail:
        send_signal([site.pid("webserver"), *descendants(site.pid("webserver"))], signal.SIGSTOP)
        assert "has restarted webserver" in await_mail()


@pytest.fixture
def small_broker_disk(site, outside, tmp_path):
    """The folder of the broker's data, on a file system of its own."""
    folder, image, copy = site.prefix.path / "var/lib/rabbitmq", tmp_path / "disk.img", tmp_path / "copy"

    def run(*command):
        subprocess.run(command, check=True, capture_output=True)

    @contextmanager
    def data_moved():
        site.good("service", "rabbitmq-server", "stop")
        run("cp", "--archive", folder, copy)
        yield
        run("find", folder, "-mindepth", "1", "-delete")
        run("cp", "--archive", f"{copy}/.", folder)
        shutil.rmtree(copy)
        site.good("service", "rabbitmq-server", "start")
        site.ready()

    run("mkfs.ext4", "-m", "0", image, "2G")
    with data_moved():
        run("mount", "-o", "loop", image, folder)
    await_good_minute(outside[1])
    yield folder
    with data_moved():
        run("umount", "--lazy", folder)


@contextmanager
def filled(folder):
    """Take every free block of the folder's disk at once, before the broker can block its publishers."""
    filler = folder / "filler"
    try:
        with filler.open("wb", buffering=0) as file:
            for size in (1 << 26, 1 << 20, 1 << 12):
                with suppress(OSError):
                    while True:
                        os.posix_fallocate(file.fileno(), filler.stat().st_size, size)
        yield
    finally:
        filler.unlink()


def post_large_event(site, component):
    """Post a check that is larger than a disk block, and return whether the site confirmed it."""
    event = {"connector": "test", "connector_name": "disk", "component": component, "state": 0, "output": "x" * 9000}
    return site.ask("POST", "events", json.dumps(event).encode()).good


@needs_root
def test_a_full_disk_is_reported_and_the_site_recovers_once_it_has_room(
    site, outside, record_property, small_broker_disk
):
    with reported_outage(site, outside, record_property) as await_mail, filled(small_broker_disk):
        # The broker must try to write before it notices the full disk.
        post_large_event(site, "h")
        assert "is full" in await_mail()


@needs_root
def test_queued_events_survive_a_full_disk_and_a_crash_of_the_broker(site, small_broker_disk):
    component = f"queued-{uuid.uuid4()}"
    log = site.prefix.log / "rabbitmq-server.log"
    log.write_text("")
    site.good("service", "engine-cleaner", "stop")
    try:
        assert all(post_large_event(site, component) for _ in range(20))
        with filled(small_broker_disk):
            post_large_event(site, "h")
            site.kill("rabbitmq-server")
            eventually(lambda: "waiting for disk space" in log.read_text(), 60, "the broker does not start")
    finally:
        site.good("service", "engine-cleaner", "start")
    site.ready()
    eventually(lambda: len(site.listed("events", component=component)) == 20, 60, "every confirmed event is stored")


def test_a_deliberate_stop_and_a_deployment_send_nothing(site, outside):
    mails, heartbeats = outside
    mails.clear()
    site.good("hypcontrol", "stop")
    threading.Event().wait(DEADLINE)
    site.good("hypcontrol", "start")
    site.build()
    calls = len(heartbeats)
    eventually(lambda: len(heartbeats) > calls, 120, "the heartbeat URL is called again")
    assert mails == []
