"""The processes of the web server: killed, reloaded, stopped in the middle of a request."""

import errno
import http.client
import json
import os
import signal
import socket
import subprocess
import sys
import threading
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.support.servers import HOST, eventually, free_port
from tests.support.web import WORKERS, Web, key_of

EVENTS = "/api/v1/events"
_ESTABLISHED = "01"


@pytest.fixture(scope="module")
def web(tmp_path_factory, rabbitmq, mongodb, site_db):
    """A web server whose workers yield for longer.

    On a busy machine, the other one needs over a millisecond to wake.
    """
    assert site_db.name
    conf = tmp_path_factory.mktemp("web") / "conf.py"
    conf.write_text(
        "from canopsis.api.gunicorn_conf import *\nimport canopsis.api.server.worker as w\nw.ACCEPT_DELAY = 0.2\n"
    )
    with Web(conf.parent, options=("--workers", str(WORKERS), "-c", str(conf))).running(rabbitmq, mongodb) as server:
        yield server


def event(event_id: str) -> dict[str, object]:
    return {"connector": "shell", "connector_name": "t", "component": "web1", "state": 0, "event_id": event_id}


def all_workers(web: Web) -> set[int]:
    """Wait for all gunicorn workers and return their pids. The first one serves before the second has started."""
    eventually(lambda: len(workers(web)) == WORKERS)
    return workers(web)


def workers(web: Web) -> set[int]:
    """Return the process ids of gunicorn's workers."""
    assert web.process is not None
    pid = web.process.pid
    return {int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()}


def held(web: Web, worker: int) -> int:
    """Return how many connections a worker has."""
    listed = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    own = {
        f"socket:[{columns[9]}]"
        for columns in listed
        if int(columns[1][-4:], 16) == web.port and columns[3] == _ESTABLISHED
    }
    return sum(str(file.readlink()) in own for file in Path(f"/proc/{worker}/fd").iterdir() if file.is_symlink())


class Sender:
    """Sends events sequentially until stopped, and records the responses."""

    def __init__(self, web: Web):
        self.accepted: list[str] = []
        self.refused: list[int] = []
        self.cut = 0
        self._web = web
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run)

    def __enter__(self) -> Sender:
        self._thread.start()
        eventually(lambda: len(self.accepted) > 5)
        return self

    def __exit__(self, *_: object):
        before = len(self.accepted)
        eventually(lambda: len(self.accepted) > before + 5)
        self._stop.set()
        self._thread.join(30)

    def _run(self):
        number = 0
        while not self._stop.is_set():
            number += 1
            try:
                response = self._web.post(EVENTS, event(f"e{number}"))
            except OSError, http.client.HTTPException:
                self.cut += 1
                continue
            if response.status == 202:
                self.accepted.append(f"e{number}")
            else:
                self.refused.append(response.status)


def test_a_worker_that_is_killed_is_replaced_and_nothing_confirmed_is_lost(web, tap):
    before = all_workers(web)
    victim = min(before)
    with Sender(web) as sender:
        os.kill(victim, signal.SIGKILL)
        eventually(lambda: len(workers(web)) == len(before) and victim not in workers(web))
    assert sender.refused == []
    assert sender.cut <= 1
    assert set(sender.accepted) <= {published_event["event_id"] for published_event in tap.events()}


def test_the_worker_with_fewer_connections_accepts_the_next_ones(web):
    idle, busy = all_workers(web)
    with ExitStack() as stack:
        for pid in (idle, busy):
            # A response while this worker is frozen proves that the other one is serving.
            os.kill(pid, signal.SIGSTOP)
            stack.callback(os.kill, pid, signal.SIGCONT)
            eventually(web.is_alive)
            os.kill(pid, signal.SIGCONT)

        def connect(number: int):
            stack.enter_context(socket.create_connection((HOST, web.port), timeout=20))
            eventually(lambda: held(web, idle) + held(web, busy) == number)

        os.kill(idle, signal.SIGSTOP)
        for number in range(1, 9):
            connect(number)
        os.kill(idle, signal.SIGCONT)
        for number in range(9, 21):
            connect(number)
        assert abs(held(web, idle) - held(web, busy)) <= 2


def test_a_reload_rejects_no_request(web, tap):
    assert web.process is not None
    before = all_workers(web)
    with Sender(web) as sender:
        web.process.send_signal(signal.SIGHUP)
        eventually(lambda: len(workers(web)) == len(before) and not workers(web) & before)
    assert sender.refused == []
    assert set(sender.accepted) <= {published_event["event_id"] for published_event in tap.events()}


def test_a_request_in_progress_completes_before_shutdown(web, tap):
    body = json.dumps(event("last")).encode()
    head = f"POST {EVENTS} HTTP/1.1\r\nHost: x\r\nX-Canopsis-Authkey: {key_of('operator')}\r\n"
    head += f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
    assert web.process is not None
    with socket.create_connection((HOST, web.port), timeout=20) as raw:
        raw.sendall(head.encode() + body[:10])
        # The worker is now reading the body, and gets the stop signal in the middle of it.
        eventually(lambda: web.get("/api/v1/healthz", None).status == 200)
        web.process.send_signal(signal.SIGHUP)
        raw.sendall(body[10:])
        assert raw.recv(4096).startswith(b"HTTP/1.1 202")
    assert [published_event["event_id"] for published_event in tap.events()] == ["last"]
    eventually(lambda: web.get("/api/v1/readyz", None).status == 200)


def is_refused(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) == errno.ECONNREFUSED


@pytest.mark.long
def test_a_stopping_server_refuses_new_connections_and_serves_those_already_queued(
    tmp_path, rabbitmq, mongodb, site_db
):
    assert site_db.name
    ask = b"GET /api/v1/healthz HTTP/1.1\r\nHost: x\r\n"
    with Web(tmp_path, options=("--workers", "1")).running(rabbitmq, mongodb) as web, ExitStack() as stack:
        [worker] = workers(web)
        os.kill(worker, signal.SIGSTOP)
        waiting = [stack.enter_context(socket.create_connection((HOST, web.port), timeout=20)) for _ in range(5)]
        for sock in waiting:
            sock.sendall(ask)
        web.process.send_signal(signal.SIGTERM)
        # Signal the worker directly, so that it sees SIGTERM on waking even if the master is slow.
        os.kill(worker, signal.SIGTERM)
        os.kill(worker, signal.SIGCONT)
        eventually(lambda: is_refused(web.port))
        for sock in waiting:
            sock.sendall(b"\r\n")
            assert sock.recv(4096).startswith(b"HTTP/1.1 200")


def test_the_port_stays_closed_until_the_application_is_loaded(tmp_path):
    port = free_port()
    probing = f"import socket\nprint('connect:', socket.socket().connect_ex({(HOST, port)}))\nraise SystemExit(3)"
    (tmp_path / "probing.py").write_text(probing)
    command = [sys.executable, "-m", "gunicorn", "-c", "python:canopsis.api.gunicorn_conf", "-b", f"{HOST}:{port}"]
    command += ["--pythonpath", str(tmp_path), "probing:application"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert f"connect: {errno.ECONNREFUSED}" in done.stdout
