"""Consuming from a real broker: batches, acks, handover and connection loss."""

import threading
import time
from collections.abc import Callable
from dataclasses import replace

import pytest

from canopsis.errors import TransportError
from canopsis.transport.connection import Connection, connect, connect_with_retry
from canopsis.transport.consumer import Consumer, Delivery
from canopsis.transport.publisher import ConfirmingPublisher
from canopsis.transport.topology import depth, queue_name
from tests.support.servers import eventually

Connect = Callable[[], Connection]


def fill(connection: Connection, queue: str, bodies: list[bytes]):
    """Put ``bodies`` into ``queue``."""
    publisher = ConfirmingPublisher(connection)
    for body in bodies:
        publisher.send("", queue, body)
    publisher.flush()
    publisher.close()


def numbered(count: int) -> list[bytes]:
    return [b"%d" % number for number in range(count)]


def take(consumer: Consumer, count: int) -> list[Delivery]:
    """Gather until there are ``count`` messages, and acknowledge none."""
    got: list[Delivery] = []
    eventually(lambda: got.extend(consumer.gather(count - len(got), 0.2)) or len(got) == count)
    return got


@pytest.fixture
def queue(engine):
    return queue_name(engine, 0)


def test_gather_returns_the_messages_that_have_arrived(link, queue):
    fill(link(), queue, numbered(100))
    consumer = Consumer(link())
    consumer.add(queue)
    got = take(consumer, 100)
    assert [delivery.body for delivery in got] == numbered(100)
    consumer.ack(got)
    assert consumer.gather(10, 0.05) == []


def test_a_batch_never_exceeds_the_requested_size(link, queue):
    fill(link(), queue, numbered(30))
    consumer = Consumer(link())
    consumer.add(queue)
    sizes = []
    eventually(lambda: sizes.append(len(consumer.gather(7, 0.2))) or sum(sizes) == 30)
    assert max(sizes) == 7


@pytest.mark.parametrize(("enough_bytes", "expected"), [(1, 1), (200, 2), (201, 3), (9000, 5)])
def test_a_batch_ends_with_the_message_that_reaches_its_size_in_bytes(link, queue, enough_bytes, expected):
    fill(link(), queue, [b"x" * 100] * 5)
    consumer = Consumer(link())
    consumer.add(queue)
    eventually(lambda: consumer.receive() or len(consumer.buffered) == 5)
    assert len(consumer.gather(10, enough_bytes=enough_bytes)) == expected
    assert len(consumer.buffered) == 5 - expected


def test_a_batch_that_is_limited_in_bytes_takes_from_the_queues_in_turn(link, engine):
    consumer = Consumer(link())
    for partition, name in enumerate((b"a", b"b")):
        fill(link(), queue_name(engine, partition), [name + body for body in numbered(3)])
        consumer.add(queue_name(engine, partition))
        eventually(lambda count=3 * (partition + 1): consumer.receive() or len(consumer.buffered) == count)
    batches = [consumer.gather(10, enough_bytes=6) for _ in range(2)]
    assert [sorted(delivery.body for delivery in batch) for batch in batches] == [
        [b"a0", b"a1", b"b0"],
        [b"a2", b"b1", b"b2"],
    ]


def test_gather_returns_an_empty_batch_after_its_timeout(link, queue):
    consumer = Consumer(link())
    consumer.add(queue)
    begin = time.monotonic()
    assert consumer.gather(10, 0.3) == []
    assert 0.25 < time.monotonic() - begin < 20.0


def test_messages_already_queued_at_subscription_are_returned_immediately(link, queue):
    fill(link(), queue, numbered(1))
    consumer = Consumer(link())
    for _ in range(20):
        consumer.add(queue)
        begin = time.monotonic()
        assert [delivery.body for delivery in consumer.gather(10, 30.0)] == numbered(1)
        assert time.monotonic() - begin < 20.0
        consumer.remove(queue)


def test_gather_returns_as_soon_as_a_message_arrives(link, queue):
    consumer, publisher = Consumer(link()), ConfirmingPublisher(link())
    consumer.add(queue)
    publisher.send("", queue, b"now")
    publisher.flush()
    begin = time.monotonic()
    assert [delivery.body for delivery in consumer.gather(10, 30.0)] == [b"now"]
    assert time.monotonic() - begin < 20.0


def test_one_ack_covers_all_earlier_deliveries(link, queue):
    fill(link(), queue, numbered(50))
    consumer = Consumer(link())
    consumer.add(queue)
    got = take(consumer, 50)
    consumer.ack(got[:20])
    consumer.close()
    other = Consumer(link())
    other.add(queue)
    rest = take(other, 30)
    assert [delivery.body for delivery in rest] == numbered(50)[20:]
    assert all(delivery.redelivered for delivery in rest)


def test_prefetch_limits_unacknowledged_deliveries(link, queue):
    fill(link(), queue, numbered(100))
    consumer, looking = Consumer(link(), prefetch=10), link()
    consumer.add(queue)
    got = take(consumer, 10)
    assert consumer.gather(10, 0.2) == []
    eventually(lambda: depth(looking, queue) == 90)
    consumer.ack(got)
    assert len(take(consumer, 10)) == 10


def test_acknowledging_one_queue_leaves_other_queues_unacknowledged(link, engine):
    for number in (0, 1):
        fill(link(), queue_name(engine, number), numbered(10))
    consumer = Consumer(link())
    for number in (0, 1):
        consumer.add(queue_name(engine, number))
    got = take(consumer, 20)
    consumer.ack([delivery for delivery in got if delivery.queue == queue_name(engine, 0)])
    consumer.close()
    looking = link()
    eventually(lambda: depth(looking, queue_name(engine, 1)) == 10)
    assert depth(looking, queue_name(engine, 0)) == 0


def test_a_released_queue_keeps_its_order_for_the_next_consumer(link, queue):
    fill(link(), queue, numbered(100))
    consumer = Consumer(link())
    consumer.add(queue)
    got = take(consumer, 40)
    consumer.ack(got[:15])
    consumer.remove(queue)
    assert consumer.queues == frozenset()
    assert consumer.gather(10, 0.05) == [], "what was read ahead is not ours any more"
    other = Consumer(link())
    other.add(queue)
    assert [delivery.body for delivery in take(other, 85)] == numbered(100)[15:]


def test_handing_over_a_busy_queue_keeps_every_message_in_order(link, queue):
    """The next consumer becomes active only after the unacknowledged messages are requeued."""
    fill(link(), queue, numbered(500))
    consumers = [Consumer(link(), prefetch=50) for _ in range(3)]
    for consumer in consumers:
        consumer.add(queue)
    done: list[bytes] = []
    for consumer in consumers:
        target = min(500, len(done) + 150)
        while len(done) < target:
            batch = consumer.gather(30, 0.5)
            done.extend(delivery.body for delivery in batch)
            consumer.ack(batch)
        consumer.remove(queue)
    last = Consumer(link())
    last.add(queue)
    done.extend(delivery.body for delivery in take(last, 500 - len(done)))
    assert done == numbered(500)


def test_only_one_consumer_of_a_queue_is_active(link, queue):
    first, second = Consumer(link()), Consumer(link())
    first.add(queue)
    second.add(queue)
    fill(link(), queue, numbered(20))
    assert len(take(first, 20)) == 20
    assert second.gather(10, 0.2) == []


def test_a_standby_consumer_takes_over_from_a_killed_one(link, queue):
    fill(link(), queue, numbered(20))
    broken = link()
    first, second = Consumer(broken), Consumer(link())
    first.add(queue)
    second.add(queue)
    first.ack(take(first, 20)[:5])
    # A reply on the same channel proves that the broker has processed the ack.
    first._subscriptions[queue].channel.basic_qos(0, 20, False)
    broken.drop()
    rest = take(second, 15)
    assert [delivery.body for delivery in rest] == numbered(20)[5:]


def test_requeued_messages_are_redelivered_in_order(link, queue):
    fill(link(), queue, numbered(60))
    consumer = Consumer(link(), prefetch=20)
    consumer.add(queue, prefetch=30)
    stale = take(consumer, 30)
    consumer.give_back()
    got = take(consumer, 30)
    assert [delivery.body for delivery in got] == numbered(30)
    consumer.ack(stale)
    assert consumer.gather(10, 0.2) == [], "an old tag acknowledges nothing of the new subscription"
    consumer.ack(got)
    assert len(take(consumer, 30)) == 30


def test_bodies_that_are_no_text_are_passed_raw(link, queue):
    nasty = [b"\xff\xfe\x00", b"not json", b"", b"{" * 600]
    publisher = ConfirmingPublisher(link())
    for body in nasty:
        publisher.send("", queue, body, content_type="application/x-python-serialize")
    publisher.flush()
    consumer = Consumer(link())
    consumer.add(queue)
    assert [delivery.body for delivery in take(consumer, 4)] == nasty


def test_consuming_a_missing_queue_raises_a_transport_error(link):
    connection = link()
    consumer = Consumer(connection)
    with pytest.raises(TransportError, match="Engine_nothing"):
        consumer.add("Engine_nothing")
    assert consumer.queues == frozenset()
    assert connection.wire.deliver_sinks == {}
    assert connection.is_open


def test_the_consumer_reports_a_deleted_queue(link):
    # Use a classic queue. Deleting a new quorum queue can break all dead-lettering in RabbitMQ 3.10.
    queue, channel = "Engine_deleted", link().channel()
    channel.queue_declare(queue, durable=True, auto_delete=False)
    consumer = Consumer(link())
    consumer.add(queue)
    channel.queue_delete(queue)

    def said() -> bool:
        try:
            consumer.gather(10, 0.2)
        except TransportError as error:
            return queue in str(error)
        return False

    eventually(said)


@pytest.mark.long
def test_heartbeats_keep_an_idle_connection_alive(rabbitmq, link, queue):
    """A caller that waits long for the database keeps its connection and its messages."""
    connection = connect(replace(rabbitmq.settings(), heartbeat=3.0))
    assert connection.wire.heartbeat == 3
    consumer = Consumer(connection)
    consumer.add(queue)
    fill(link(), queue, numbered(3))
    got = take(consumer, 3)
    time.sleep(10.0)  # noqa: TID251 - longer than the heartbeat timeout
    consumer.ack(got)
    assert consumer.gather(10, 0.2) == []
    connection.close()
    looking = link()
    eventually(lambda: depth(looking, queue) == 0)


@pytest.mark.own_server("rabbitmq")
def test_a_frozen_broker_is_noticed(rabbitmq, queue):
    connection = connect(replace(rabbitmq.settings(), heartbeat=2.0))
    consumer = Consumer(connection)
    consumer.add(queue)
    with rabbitmq.frozen():
        begin, heard = time.monotonic(), connection.wire.transport.received_at
        with pytest.raises(TransportError, match="silent"):
            while time.monotonic() - begin < 60:
                consumer.gather(10, 1.0)
        assert time.monotonic() - begin < 10.0
        assert time.monotonic() - heard > 1.0


@pytest.mark.own_server("rabbitmq")
def test_a_request_counts_the_heartbeats_that_the_broker_missed_before_it(rabbitmq):
    connection = connect(replace(rabbitmq.settings(), heartbeat=30.0))
    with rabbitmq.frozen():
        began = time.monotonic()
        connection.wire.transport.received_at = began - 59
        with pytest.raises(TransportError, match="did not answer"):
            connection.channel()
        assert time.monotonic() - began < connection.settings.write_timeout / 2


@pytest.mark.long
def test_a_killed_broker_is_detected_and_reconnected_after_restart(killable_broker):
    queue = queue_name("mortal", 0)
    stop = threading.Event()
    connection = connect(killable_broker.settings())
    consumer = Consumer(connection)
    consumer.add(queue)
    fill(connection, queue, numbered(10))
    take(consumer, 10)
    killable_broker.kill()
    with pytest.raises(TransportError):
        consumer.gather(10, 10.0)
    assert not connection.is_open
    with pytest.raises(TransportError, match="closed"):
        connection.channel()
    tries: list[float] = []
    killable_broker.launch()
    again = connect_with_retry(killable_broker.settings(), stop, on_failure=lambda _error, pause: tries.append(pause))
    assert again is not None
    assert tries, "the broker was back before anybody looked"
    second = Consumer(again)
    second.add(queue)
    assert [delivery.body for delivery in take(second, 10)] == numbered(10)
    again.close()


def test_close_never_raises(rabbitmq, queue):
    connection = connect(rabbitmq.settings())
    consumer = Consumer(connection)
    consumer.add(queue)
    connection.wire.transport.sock.close()
    consumer.close()
    connection.close()
    connection.close()
    assert not connection.is_open
