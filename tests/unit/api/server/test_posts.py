"""Reading small posts from a socket's buffer."""

import socket
from types import SimpleNamespace

from gunicorn.config import Config
from gunicorn.http import wsgi

from canopsis.api.server.connection import Connection
from canopsis.api.server.posts import PostReader

HEAD = b"POST /event HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\n"


def read(reader, data, port=1):
    ours, theirs = socket.socketpair()
    with ours, theirs:
        theirs.sendall(data)
        return reader.read_if_buffered(Connection(Config(), ours, ("192.0.2.1", port), None))


def new_reader():
    return PostReader([SimpleNamespace(path="/event", takes_events=True)])


def test_posts_with_identical_headers_keep_their_own_body_and_client_address():
    reader = new_reader()
    posts = [read(reader, HEAD + b"one", 1), read(reader, HEAD + b"two", 2)]
    requests = [post.own_request() for post in posts]
    assert [(request.body.read(), request.peer_addr[1]) for request in requests] == [(b"one", 1), (b"two", 2)]


def test_an_incomplete_or_pipelined_post_bypasses_the_header_cache():
    reader = new_reader()
    assert read(reader, HEAD + b"one") is not None
    assert [read(reader, data) for data in (HEAD[:-2], HEAD + b"on", HEAD + b"one" + HEAD)] == [None] * 3


def test_gunicorn_requests_still_have_the_undocumented_fields_that_we_overwrite():
    # Assigning a field that gunicorn has renamed would raise no error.
    request = read(new_reader(), HEAD + b"one").request
    assert {"_expected_100_continue", "peer_addr", "remote_addr", "body"} <= vars(request).keys()


def test_gunicorn_sends_100_continue_only_while_its_private_flag_is_set():
    head = HEAD.replace(b"Host: a", b"Host: a\r\nExpect: 100-continue")
    request = read(new_reader(), head + b"one").request
    ours, theirs = socket.socketpair()
    with ours, theirs:
        wsgi.create(request, ours, ("192.0.2.1", 1), ("192.0.2.2", 80), Config())
        request._expected_100_continue = False
        wsgi.create(request, ours, ("192.0.2.1", 1), ("192.0.2.2", 80), Config())
        ours.close()
        assert theirs.recv(1024) == b"HTTP/1.1 100 Continue\r\n\r\n"
