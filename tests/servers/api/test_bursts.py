"""Bursts of small event posts are queued, and the fast path responds exactly like the Flask application."""

import http.client
import json
import socket
import ssl
from collections import Counter
from contextlib import ExitStack, closing

import pytest

from canopsis.api.auth.providers.authkey import digest
from canopsis.api.limits import SMALL_POST
from canopsis.store.access import users
from canopsis.store.access.users import AuthKey, User
from tests.support.certificates import client_context, make_certificates
from tests.support.servers import HOST, eventually, listening
from tests.support.web import Web, key_of

PATH = "/api/v1/events"


def event(number=0, **more):
    return json.dumps({"connector": "c", "connector_name": "n", "component": f"h{number}", "state": 2} | more).encode()


def head(path=PATH, key=None, more=""):
    key = key or key_of("operator")
    return f"POST {path} HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nX-Canopsis-Authkey: {key}\r\n{more}"


def post(body, **facts):
    return f"{head(**facts)}Content-Length: {len(body)}\r\n\r\n".encode() + body


def chunked(body):
    return f"{head()}Transfer-Encoding: chunked\r\n\r\n{len(body):x}\r\n".encode() + body + b"\r\n0\r\n\r\n"


def read_response(sock):
    with closing(http.client.HTTPResponse(sock)) as response:
        response.begin()
        return (
            response.status,
            {name: value for name, value in response.getheaders() if name != "Date"},
            response.read(),
        )


def ask(sock, data):
    sock.sendall(data)
    return read_response(sock)


@pytest.fixture
def sock(web):
    """One connection, and so one process."""
    with socket.create_connection((HOST, web.port), timeout=30) as connection:
        yield connection


@pytest.mark.parametrize(
    ("senders", "request_of", "status"),
    [
        (1200, lambda n: post(event(n)), 202),
        (200, lambda n: chunked(event(n)), 202),
        (200, lambda n: post(event(n), path="/api/v4/event"), 200),
        (200, lambda n: post(b"h%d\tdisk\t2\tfull" % n, path="/api/v1/sources/nsca/n"), 202),
    ],
    ids=["more than the server has connections", "in chunks", "Centreon", "a source"],
)
def test_a_burst_of_simultaneous_senders_is_fully_accepted(web, tap, senders, request_of, status):
    with ExitStack() as stack:
        socks = []
        for number in range(senders):
            socks.append(stack.enter_context(socket.create_connection((HOST, web.port), timeout=30)))
            socks[-1].sendall(request_of(number))
        assert Counter(read_response(connection)[0] for connection in socks) == {status: senders}
    assert Counter(published_event["component"] for published_event in tap.events()) == {
        f"h{number}": 1 for number in range(senders)
    }


@pytest.mark.parametrize(
    "body",
    [
        event(event_id="e", timestamp=1_700_000_000),
        event(event_id="e", timestamp=1_700_000_000, perf_data="what"),
        b"[%s,{}]" % event(event_id="e", timestamp=1_700_000_000),
        event(state="purple"),
        b"{",
        b"[]",
        b"",
    ],
    ids=["good", "with a warning", "partly refused", "refused", "no JSON", "no event", "empty"],
)
def test_cached_request_headers_give_the_same_response_and_message_as_new_ones(tap, sock, body, request):
    first = ask(sock, post(body, more=f"X-Unknown: {request.node.name}\r\n")), tap.messages()
    assert ask(sock, post(event()))[0] == 202
    assert (ask(sock, post(body)), tap.messages()[1:]) == first


@pytest.mark.usefixtures("tap")
def test_cached_request_headers_do_not_bypass_authentication(sock):
    for other, status in ({"key": "guessed"}, 401), ({"key": key_of("reader")}, 403), ({"path": f"{PATH}?x=1"}, 400):
        assert ask(sock, post(event()))[0] == 202
        assert ask(sock, post(event(), **other))[0] == status


@pytest.mark.usefixtures("tap")
def test_a_revoked_key_stops_working_even_under_continuous_use(site_db, sock):
    users.save(site_db, User(name="cron", roles=["operator"], authkeys=[AuthKey("main", digest("of-cron"))]))
    assert ask(sock, post(event(), key="of-cron"))[0] == 202
    site_db[users.COLLECTION].delete_one({"_id": "cron"})
    eventually(lambda: ask(sock, post(event(), key="of-cron"))[0] == 401, 20)


def test_posts_that_repeat_an_idempotency_key_on_one_connection_publish_one_event(tap, sock):
    sent = post(event(), more="Idempotency-Key: once\r\n")
    assert len({ask(sock, sent)[2] for _ in range(3)}) == len(tap.events()) == 1


def test_a_failed_publish_is_spooled_and_forwarded(tap, sock):
    assert ask(sock, post(event()))[0] == 202
    tap.close()
    assert ask(sock, post(event(event_id="e")))[0] == 202
    tap.open(purge=False)
    eventually(lambda: [published["event_id"] for published in tap.events()] == ["e"])


def test_a_failed_publish_returns_503_with_retry_after_to_a_client_that_retries(tap, sock):
    retries = "X-Canopsis-Retries: true\r\n"
    assert ask(sock, post(event(), more=retries))[0] == 202
    tap.close()
    status, headers, body = ask(sock, post(event(event_id="e"), more=retries))
    assert (status, headers["Retry-After"], headers["Content-Type"]) == (503, "2", "application/problem+json")
    assert json.loads(body)["data"] == [{"index": 0, "event_id": "e", "status": "unknown"}]


def test_pipelined_posts_are_published_in_order(tap, sock):
    sock.sendall(b"".join(post(event(n)) for n in range(5)) + post(event(5), more="Connection: close\r\n"))
    assert b"".join(iter(lambda: sock.recv(65536), b"")).count(b"HTTP/1.1 202") == 6
    assert [published_event["component"] for published_event in tap.events()] == [f"h{n}" for n in range(6)]


def test_expect_100_continue_is_supported(tap, sock):
    for _ in range(2):
        sock.sendall(post(event(), more="Expect: 100-continue\r\n").removesuffix(event()))
        assert sock.recv(100) == b"HTTP/1.1 100 Continue\r\n\r\n"
        assert ask(sock, event())[0] == 202
    assert len(tap.events()) == 2


def test_a_large_chunked_body_is_read_completely(tap, sock):
    text = "".join(map(str, range(SMALL_POST)))[: 2 * SMALL_POST]
    assert ask(sock, chunked(event(long_output=text)))[0] == 202
    assert [published_event["long_output"] for published_event in tap.events()] == [text]


@pytest.mark.parametrize("sent", [post(event() + b"  ")[:-2], chunked(event())[:-5] + b"zz\r\n"], ids=["cut", "broken"])
def test_a_truncated_body_returns_400_and_is_not_published(tap, sock, sent):
    sock.sendall(sent)
    sock.shutdown(socket.SHUT_WR)
    assert (read_response(sock)[0], tap.events()) == (400, [])


@pytest.mark.usefixtures("tap")
def test_each_post_is_logged_without_its_api_key(web, sock):
    for _ in range(5):
        assert ask(sock, post(event(), path=f"/event?atomic=1&authkey={key_of('operator')}"))[0] == 202
    line = '"POST /event?atomic=1&authkey=*** HTTP/1.1" 202 '
    eventually(lambda: (web.prefix / "access.log").read_text().count(line) == 5, 10)


@pytest.mark.long
@pytest.mark.usefixtures("site_db")
def test_a_burst_of_posts_over_tls_is_fully_accepted(tmp_path, rabbitmq, mongodb, tap, monkeypatch):
    make_certificates(tmp_path)
    context = client_context(tmp_path)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    server = Web(tmp_path, options=("--certfile", f"{tmp_path}/server.pem", "--keyfile", f"{tmp_path}/server.key"))
    monkeypatch.setattr(server, "is_alive", lambda: listening(server.port))
    server.start(rabbitmq, mongodb)
    with ExitStack() as stack:
        stack.callback(server.stop)
        socks = []
        for _ in range(100):
            plain = socket.create_connection((HOST, server.port), timeout=60)
            socks.append(stack.enter_context(context.wrap_socket(plain, server_hostname=HOST)))
            assert ask(socks[-1], post(event()))[0] == 202
        for connection in socks:
            connection.sendall(post(event()))
        assert {read_response(connection)[0] for connection in socks} == {202}
    assert len(tap.events()) == 200
