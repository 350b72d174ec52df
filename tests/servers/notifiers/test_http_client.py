"""The HTTP client against servers that are slow, verbose or sloppy."""

from __future__ import annotations

import gzip
import select
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import pytest

from canopsis.errors import HttpError
from canopsis.http_client import Client
from tests.support.servers import HOST

OK = b"HTTP/1.1 200 OK\r\n"


@contextmanager
def responding(response: bytes, then_repeated: bytes = b"") -> Iterator[str]:
    """Yield the URL of a server that sends ``response``, and then ``then_repeated`` until the client hangs up."""

    def serve(listener: socket.socket):
        with listener.accept()[0] as connection, suppress(OSError):
            connection.recv(65536)
            connection.sendall(response)
            while then_repeated and not select.select([connection], [], [], 0.02)[0]:
                connection.sendall(then_repeated)

    with socket.create_server((HOST, 0)) as listener:
        thread = threading.Thread(target=serve, args=(listener,))
        thread.start()
        yield f"http://{HOST}:{listener.getsockname()[1]}/T0KEN"
        thread.join()


@pytest.mark.parametrize(
    ("header", "drip"),
    [(b"Content-Length: 100000\r\nConnection: close", b"x"), (b"Transfer-Encoding: chunked", b"1\r\nx\r\n")],
)
def test_a_trickling_body_does_not_outlast_the_timeout(header, drip):
    with responding(OK + header + b"\r\n\r\n", drip) as url, pytest.raises(HttpError) as failed:
        Client(timeout=0.3).request("GET", url)
    assert (str(failed.value), failed.value.sent) == ("no answer in 0.3 s", True)


@pytest.mark.parametrize("limit", [0, 5000])
def test_an_endless_body_is_cut_at_the_limit(limit):
    with responding(OK + b"\r\n", b"x" * 2000) as url:
        assert Client(timeout=5, max_bytes=limit).request("GET", url).content == b"x" * limit


def test_a_compressed_body_is_not_inflated():
    packed = gzip.compress(bytes(1_000_000))
    with responding(OK + b"Content-Encoding: gzip\r\n\r\n" + packed) as url:
        assert Client(timeout=5, max_bytes=5000).request("GET", url).content == packed


def test_a_malformed_header_does_not_put_the_url_in_the_log(caplog):
    with responding(OK + b"no colon\r\n\r\n") as url:
        assert Client(timeout=5).request("GET", url).status == 200
    assert "T0KEN" not in caplog.text
