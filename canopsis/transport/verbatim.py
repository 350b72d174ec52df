"""Takes messages out of a queue and puts them into one, byte for byte, whoever wrote them."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

import kombu
from amqp import Message
from amqp.method_framing import frame_handler

from canopsis.errors import TransportError
from canopsis.transport.connection import Channel, broker_errors
from canopsis.transport.settings import AmqpSettings

_kombu: Any = kombu  # it has no types
_Message: Any = Message

BATCH = 200
_HEADER_FRAME = 2
_BEFORE_PROPERTIES = 12
"""Bytes of a header frame: class, weight and the size of the body."""
_QUIET = 0.5
_CONFIRMED = 60.0
_DOOR = "canopsis.moving"
"""The default exchange would replace the routing key by the name of the queue."""

Frame = tuple[int, int, bytes]


@dataclass(frozen=True, slots=True)
class Verbatim:
    """A message; ``properties`` are as on the wire, because senders write headers that no library reads back."""

    routing_key: str
    properties: bytes
    body: bytes


class _Unread(_Message):  # type: ignore[misc]
    def __init__(self, message: Verbatim) -> None:
        super().__init__(message.body)
        self._written = message.properties

    def _serialize_properties(self) -> bytes:
        return self._written


@contextmanager
def _opened(settings: AmqpSettings, what: str, properties: list[bytes]) -> Iterator[Channel]:
    """Yield a channel; the properties of each message that comes are added to ``properties`` unread."""

    def handler(*arguments: object) -> Callable[[Frame], object]:
        handle = frame_handler(*arguments)

        def on_frame(frame: Frame) -> object:
            kind, channel, payload = frame
            if kind == _HEADER_FRAME:
                properties.append(bytes(payload[_BEFORE_PROPERTIES:]))
                payload = bytes(payload[:_BEFORE_PROPERTIES]) + b"\0\0"
            return handle((kind, channel, payload))

        return on_frame

    ((host, port),) = settings.hosts
    options = {"ssl": settings.ssl_options(), "transport_options": {"frame_handler": handler}}
    login = (settings.user, settings.password, settings.vhost, port)
    with broker_errors(what), _kombu.Connection(host, *login, **options) as link:
        yield link.channel()


def take(settings: AmqpSettings, queue: str, keep: Callable[[Sequence[Verbatim]], None]) -> int:
    """Hand all messages of ``queue`` to ``keep``, each batch before it leaves the queue; return how many.

    Raises TransportError.
    """
    properties: list[bytes] = []
    came: list[Any] = []
    count = 0
    with _opened(settings, f"cannot empty {queue}", properties) as channel:
        channel.basic_qos(0, BATCH, False)
        channel.basic_consume(queue, callback=came.append)
        while _fill(channel, came, properties) or channel.queue_declare(queue, passive=True).message_count or came:
            if batch := came[:]:
                keep([Verbatim(m.delivery_info["routing_key"], properties.pop(0), bytes(m.body or b"")) for m in batch])
                channel.basic_ack(batch[-1].delivery_tag, multiple=True)
                count += len(batch)
                came.clear()
    return count


def _fill(channel: Channel, came: list[Any], properties: list[bytes]) -> bool:
    """Read until a batch is full or nothing comes; tell whether a message has come, or is coming."""
    with suppress(TimeoutError):
        while len(came) < BATCH:
            channel.connection.drain_events(timeout=_QUIET)
    return bool(properties)


def put(settings: AmqpSettings, queue: str, messages: Sequence[Verbatim]) -> None:
    """Add ``messages`` to ``queue``, and return when the broker has them safely. Raises TransportError."""
    open_tags = set(range(1, len(messages) + 1))

    def confirmed(tag: int, multiple: bool) -> None:
        open_tags.difference_update(range(1, tag + 1) if multiple else (tag,))

    def refused(*_: object) -> None:
        raise TransportError(f"the broker refuses a message for {queue}")

    with _opened(settings, f"cannot fill {queue}", []) as channel:
        # Anew: an interrupted run may have left it bound to another queue.
        channel.exchange_delete(_DOOR)
        channel.exchange_declare(_DOOR, "fanout", auto_delete=False)
        channel.queue_bind(queue, _DOOR)
        channel.confirm_select()
        channel.events["basic_ack"].add(confirmed)
        channel.events["basic_nack"].add(refused)
        for message in messages:
            channel.basic_publish(_Unread(message), _DOOR, message.routing_key, mandatory=True)
        while open_tags:
            channel.connection.drain_events(timeout=_CONFIRMED)
        channel.exchange_delete(_DOOR)
