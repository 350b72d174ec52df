"""The broker connection over a socket pair: timeouts, disconnects, heartbeats and blocked notifications."""

import socket
import threading
import time
from typing import Any

import pytest
from amqp.exceptions import NotFound

from canopsis.errors import TransportError
from canopsis.transport import failover
from canopsis.transport.connection import Connection, connect
from canopsis.transport.settings import AmqpSettings
from canopsis.transport.wire import BufferedTcp

HEARTBEAT = b"\x08\x00\x00\x00\x00\x00\x00\xce"


class Wire:
    """py-amqp's connection after its handshake, over a socket pair."""

    def __init__(self, heartbeat: float):
        self.far, near = socket.socketpair()
        self.transport: Any = BufferedTcp("127.0.0.1:1")
        self.transport.sock = near
        self.transport.connected = True
        self.transport._setup_transport()
        self.heartbeat = heartbeat
        self.server_properties = {"version": "3.10.8"}
        self.frames: list[bytes] = []
        self.raised: list[Exception] = []
        self.on_blocked: Any = None
        self.on_unblocked: Any = None
        self.methods: list[tuple[int, int]] = []

    @property
    def connected(self) -> bool:
        return self.transport is not None and self.transport.connected

    def on_inbound_frame(self, frame: tuple[int, int, bytes]) -> bool:
        self.frames.append(frame[2])
        if self.raised:
            raise self.raised.pop(0)
        return True

    def send_method(self, signature: tuple[int, int], *_facts: object):
        self.methods.append(signature)

    def collect(self):
        self.transport.close()


class Link:
    """kombu's connection."""

    hostname, port = "lost", 5672

    def __init__(self, wire: Wire):
        self.connection = wire

    def channel(self) -> str:
        return "channel"


class ConnectionPair:
    """A connection and the far end of its socket."""

    def __init__(self, heartbeat: float = 0.0):
        self.wire = Wire(heartbeat)
        self.connection = Connection(Link(self.wire), AmqpSettings())

    def send(self, *payloads: bytes):
        frames = (b"\x03\x00\x01" + len(payload).to_bytes(4, "big") + payload + b"\xce" for payload in payloads)
        self.wire.far.sendall(b"".join(frames))

    def close(self):
        self.connection.drop()
        self.wire.far.close()


@pytest.fixture
def pair():
    made = ConnectionPair()
    yield made
    made.close()


@pytest.fixture
def heartbeat_pair():
    made = ConnectionPair(heartbeat=0.3)
    yield made
    made.close()


def test_serve_returns_false_when_no_frames_are_pending(pair):
    assert pair.connection.serve() is False


def test_reading_frames_blocks_only_until_the_first_one_arrives(pair):
    begin = time.monotonic()
    assert pair.connection.serve(0.2) is False
    assert 0.15 < time.monotonic() - begin < 2.0
    threading.Timer(0.05, pair.send, args=(b"a", b"b")).start()
    begin = time.monotonic()
    assert pair.connection.serve(10.0)
    assert time.monotonic() - begin < 5.0
    assert pair.wire.frames == [b"a", b"b"]


def test_buffered_frames_are_handled_without_waiting(pair):
    pair.send(b"a")
    pair.wire.transport.fill(1.0)
    begin = time.monotonic()
    assert pair.connection.serve(10.0)
    assert time.monotonic() - begin < 5.0
    assert pair.wire.frames == [b"a"]


def test_partial_frame_is_buffered_until_complete(pair):
    pair.wire.far.sendall(b"\x03\x00\x01\x00\x00\x00\x02a")
    assert pair.connection.serve(1.0) is False
    pair.wire.far.sendall(b"b\xce")
    assert pair.connection.serve(1.0)
    assert pair.wire.frames == [b"ab"]


def test_a_closed_channel_leaves_the_connection_open(pair):
    pair.wire.raised.append(NotFound("no queue"))
    pair.send(b"close", b"next")
    with pytest.raises(TransportError, match="no queue"):
        pair.connection.serve(1.0)
    assert pair.connection.is_open
    assert pair.connection.serve(1.0)
    assert pair.wire.frames == [b"close", b"next"]


def test_a_lost_socket_closes_the_connection(pair):
    pair.wire.far.close()
    with pytest.raises(TransportError, match="lost the broker"):
        pair.connection.serve(1.0)
    assert not pair.connection.is_open


@pytest.fixture
def tries(monkeypatch):
    """Return a function that connects 60 times and returns the brokers that were tried; "mute" never answers."""
    tried = []

    def open_link(_settings, host, _port, _name):
        tried.append(host)
        if host == "mute":
            raise TimeoutError
        return Link(Wire(0.0))

    def connect_often(*hosts):
        tried.clear()
        for _ in range(60):
            link = connect(AmqpSettings(hosts=tuple((host, 5672) for host in hosts)))
            link.close()
            link.wire.far.close()
        return tried

    monkeypatch.setattr(failover, "_suspect_until", {})
    monkeypatch.setattr("canopsis.transport.connection._open", open_link)
    return connect_often


def test_the_broker_that_was_lost_is_tried_last(pair, tries):
    assert set(tries("lost", "a", "b")) == {"lost", "a", "b"}
    pair.wire.far.close()
    with pytest.raises(TransportError):
        pair.connection.serve(1.0)
    assert set(tries("lost", "a", "b")) == {"a", "b"}
    assert set(tries("lost", "mute")) == {"lost", "mute"}


def test_a_broker_that_does_not_answer_costs_one_timeout(tries):
    assert tries("mute", "a").count("mute") == 1


def test_failed_broker_is_retried_after_the_failure_expires(tries, monkeypatch):
    monkeypatch.setattr(failover, "FAILURE_TTL", 0.0)
    assert tries("mute", "a").count("mute") > 1


@pytest.mark.parametrize("call", ["serve", "channel", "write"])
def test_a_closed_connection_stays_closed(pair, call):
    pair.connection.drop()
    arguments = (b"x",) if call == "write" else ()
    with pytest.raises(TransportError, match="closed"):
        getattr(pair.connection, call)(*arguments)


def test_connection_opens_a_channel(pair):
    assert pair.connection.channel() == "channel"


def test_a_failed_write_closes_the_connection(pair):
    pair.wire.transport.sock.close()
    with pytest.raises(TransportError, match="cannot write"):
        pair.connection.write(b"x")
    assert not pair.connection.is_open


def test_write_times_out_when_the_broker_stops_reading(pair):
    pair.wire.transport.sock.settimeout(0.2)
    with pytest.raises(TransportError, match="cannot write"):
        pair.connection.write(bytes(64 << 20))
    assert not pair.connection.is_open


def test_missed_heartbeats_close_the_connection(heartbeat_pair):
    begin, last_received = time.monotonic(), heartbeat_pair.wire.transport.received_at
    with pytest.raises(TransportError, match="silent"):
        while time.monotonic() - begin < 60:
            heartbeat_pair.connection.serve(0.1)
    assert time.monotonic() - last_received > 0.5
    assert not heartbeat_pair.connection.is_open


def test_unread_heartbeats_prevent_a_false_timeout(heartbeat_pair):
    """Frames that wait in the socket are read before the heartbeat timeout is checked."""
    time.sleep(1.0)  # noqa: TID251 - longer than the heartbeat timeout
    heartbeat_pair.wire.far.sendall(HEARTBEAT)
    assert heartbeat_pair.connection.serve(0.0)
    assert heartbeat_pair.connection.is_open


def test_an_idle_connection_stays_open_when_heartbeats_are_disabled(pair):
    pair.wire.transport.received_at -= 10**6
    assert pair.connection.serve() is False


def test_heartbeats_are_sent_in_the_background(heartbeat_pair):
    heartbeat_pair.wire.far.settimeout(5.0)
    got = b""
    while len(got) < 3 * len(HEARTBEAT):
        got += heartbeat_pair.wire.far.recv(100)
    assert got.startswith(3 * HEARTBEAT)


def test_no_heartbeat_while_there_is_traffic():
    busy, stop = ConnectionPair(heartbeat=3.0), time.monotonic() + 1.5
    busy.wire.far.settimeout(1.0)
    while time.monotonic() < stop:
        busy.connection.write(b"d")
        time.sleep(0.02)  # noqa: TID251 - the pace of the writes
    assert HEARTBEAT not in busy.wire.far.recv(10_000)
    busy.close()


def test_heartbeats_end_with_the_connection(heartbeat_pair):
    thread = heartbeat_pair.connection._heartbeat_thread
    heartbeat_pair.connection.close()
    thread.join(30)
    assert not thread.is_alive()


def test_heartbeat_thread_exits_when_the_socket_is_closed(heartbeat_pair):
    thread = heartbeat_pair.connection._heartbeat_thread
    heartbeat_pair.wire.transport.sock.close()
    thread.join(30)
    assert not thread.is_alive()


def test_connection_tracks_blocked_and_unblocked_notifications(pair):
    assert pair.connection.blocked == ""
    pair.wire.on_blocked("low on disk")
    assert pair.connection.blocked == "low on disk"
    pair.wire.on_unblocked()
    assert pair.connection.blocked == ""
    pair.wire.on_blocked("")
    assert pair.connection.blocked


def test_close_method_is_sent_only_once(pair):
    pair.connection.close()
    pair.connection.close()
    assert pair.wire.methods == [(10, 50)]
    assert not pair.connection.is_open


def test_close_sends_nothing_to_a_blocked_broker(pair):
    pair.wire.on_blocked("low on memory")
    pair.connection.close()
    assert pair.wire.methods == []


def test_close_tolerates_a_socket_error(pair, monkeypatch):
    def fail(*_facts: object):
        raise BrokenPipeError("gone")

    monkeypatch.setattr(pair.wire, "send_method", fail)
    pair.connection.close()
    assert not pair.connection.is_open


def test_broker_version_is_a_tuple_of_integers(pair):
    assert pair.connection.version == (3, 10, 8)
