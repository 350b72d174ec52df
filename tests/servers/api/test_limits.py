"""One client cannot starve the others: slow, large and hostile requests to the real web server."""

import contextlib
import socket
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import quote

import pytest

from canopsis.api.http.body import MAX_BODY
from tests.support.logged import log, made
from tests.support.servers import HOST, eventually
from tests.support.web import ROLES, WORKERS, Web, key_of

MIB = 1 << 20
START = 1_000_000_000
LOGIN = b"POST /api/v1/login HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
SLOW = {
    "body": LOGIN + b"Content-Length: 60\r\n\r\n{",
    "chunk": LOGIN + b"Transfer-Encoding: chunked\r\n\r\n5\r\n{",
    "head": LOGIN,
    "nothing": b"",
}


@contextlib.contextmanager
def connections(web: Web, *sent: bytes) -> Iterator[list[socket.socket]]:
    """Open connections, each of which sends what is given and then nothing more."""
    with contextlib.ExitStack() as stack:
        opened = [stack.enter_context(socket.create_connection((HOST, web.port), timeout=30)) for _ in sent]
        for sock, data in zip(opened, sent, strict=True):
            sock.sendall(data)
        yield opened


def until_end(raw: socket.socket) -> bytes:
    """Read until the server closes the connection."""
    received = b""
    with contextlib.suppress(ConnectionResetError):
        while part := raw.recv(65536):
            received += part
    return received


def peaks(web: Web) -> list[int]:
    """Return the most memory that each of gunicorn's workers ever had, in bytes."""
    assert web.process is not None
    pid = web.process.pid
    children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    assert len(children) == WORKERS
    lines = [line for child in children for line in Path(f"/proc/{child}/status").read_text().splitlines()]
    return [int(line.split()[1]) * 1024 for line in lines if line.startswith("VmHWM")]


@pytest.mark.parametrize("kind", SLOW)
def test_slow_clients_do_not_block_other_requests(web, kind):
    assert web.get("/api/v1/alarms").status == 200
    with connections(web, *[SLOW[kind]] * 200):
        for path in ("/api/v1/healthz", "/api/v1/alarms") * 5:
            begin = time.monotonic()
            assert web.get(path).status == 200
            assert time.monotonic() - begin < 6.0
    assert web.get("/api/v1/alarms").status == 200


@pytest.mark.long
def test_an_incomplete_request_times_out_with_408(web):
    post = b"POST /api/v4/event HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 2\r\n"
    post += b"X-Canopsis-Authkey: " + key_of("operator").encode() + b"\r\n\r\n{}"
    slow = SLOW | {"after a post": post + LOGIN}
    with connections(web, *slow.values()) as opened:
        begin = time.monotonic()
        answers = dict(zip(slow, map(until_end, opened), strict=True))
        assert time.monotonic() - begin < 20.0
    for kind in ("body", "chunk"):
        assert answers[kind].startswith(b"HTTP/1.1 408")
        assert b"application/problem+json" in answers[kind]
    assert answers["after a post"].startswith(b"HTTP/1.1 200")
    assert answers["head"] == answers["nothing"] == b""


def test_a_slow_body_is_accepted_if_it_arrives_before_the_timeout(web, tap):
    body = b'{"connector": "c", "connector_name": "n", "component": "web1", "state": 0}'
    head = b"POST /api/v1/events HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
    head += b"X-Canopsis-Authkey: " + key_of("operator").encode() + b"\r\n"
    with connections(web, head + b"Content-Length: %d\r\n\r\n" % len(body)) as [raw]:
        for byte in body:
            raw.sendall(bytes([byte]))
            assert web.get("/api/v1/healthz", None).status == 200
        assert raw.recv(4096).startswith(b"HTTP/1.1 202")
    assert len(tap.events()) == 1


def test_the_server_stays_available_beyond_its_connection_limit(web):
    with connections(web, *[b""] * 1100):
        eventually(lambda: web.get("/api/v1/healthz", None).status == 200, 10)


def test_an_oversized_login_body_returns_413(web):
    response = web.call("POST", "/api/v1/login", None, b"[" * (64 << 10))
    assert (response.status, response.json["field"]) == (413, "body")


@pytest.mark.long
def test_oversized_logins_keep_memory_bounded(web):
    body = b"[" + b"[]," * ((MAX_BODY - 4) // 3) + b"1]"
    before = max(peaks(web))
    with ThreadPoolExecutor(16) as pool:
        answers = list(pool.map(lambda _: web.call("POST", "/api/v1/login", None, body).status, range(16)))
    assert set(answers) == {413}
    assert max(peaks(web)) - before < 40 * MIB


@pytest.mark.long
@pytest.mark.parametrize("part", [b"[],", b"{},", b'{"a":{}},', b"0,", b'"",'])
def test_huge_json_arrays_are_rejected_with_bounded_memory(web, tap, part):
    body = b"[" + part * ((MAX_BODY - 4) // len(part)) + b"1]"
    with ThreadPoolExecutor(16) as pool:
        answers = list(pool.map(lambda _: web.call("POST", "/api/v1/events", "operator", body).status, range(16)))
    assert set(answers) <= {413, 503}
    assert max(peaks(web)) < 500 * MIB
    assert tap.messages() == []


@pytest.mark.long
def test_readers_of_large_pages_keep_memory_bounded(web, site_db):
    for n in range(10, 90):
        large = made(f"large{n}", START + n, component="large", event_type="log", text=f"{n}" * 500_000)
        log(site_db, [large], time.time())
    path = "/api/v1/events?entity_id=component:large&limit=1000&sort=timestamp"

    with ThreadPoolExecutor(16) as pool:
        answers = list(pool.map(lambda number: web.get(path, ROLES[number % 3]), range(48)))
    assert {answer.status for answer in answers} <= {200, 503}
    read, after = [], ""
    while after is not None:
        page = web.get(path + (f"&after={quote(after, safe='')}" if after else "")).json
        read += [event["timestamp"] - START for event in page["data"]]
        after = page.get("next")
    assert read == [float(n) for n in range(10, 90)]
    assert max(peaks(web)) < 500 * MIB
