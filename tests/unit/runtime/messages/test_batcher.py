"""Which incoming events are delayed for batching, and for how long."""

import json

import pytest

from canopsis.core.decoding.normalise import normalise
from canopsis.core.entities.entity import partition_of
from canopsis.engines.registry import registry
from canopsis.runtime.messages.batcher import BUSY_RATE, MAX_DELAY, Batcher
from canopsis.runtime.messages.outbox import Outbox
from canopsis.runtime.pipeline import BatchResult
from tests.unit.runtime.runtime_fakes import NOW, FakePublisher


def event(component="a", **fields):
    return normalise({"connector": "c", "connector_name": "n", "component": component} | fields, NOW)


@pytest.fixture
def clock():
    return [0.0]


@pytest.fixture
def busy(clock):
    """A batcher under load that has just flushed, and knows that ``a`` is critical."""
    batcher = Batcher(lambda: clock[0])
    batcher.see([event(state=2)] * int(10 * BUSY_RATE))
    batcher.all_sent()
    return batcher


def test_events_are_sent_immediately_under_low_load(clock):
    batcher = Batcher(lambda: clock[0])
    for _ in range(100):
        batcher.see([event(state=0)])
        assert batcher.is_all_due()
        batcher.all_sent()
        clock[0] += 0.05


def test_unchanged_checks_and_perf_events_are_delayed_under_load(busy, clock):
    busy.see([event(state=2), event("b", state=0), event(event_type="perf", perf_data="x=1")])
    assert (busy.is_all_due(), busy.take_urgent(), busy.seconds_left()) == (False, set(), MAX_DELAY)
    clock[0] += MAX_DELAY
    assert busy.is_all_due()


@pytest.mark.parametrize(
    "urgent",
    [
        event(state=0),
        event("b", state=1),
        event(state=2, alert_fingerprint="new"),
        event(event_type="ack", author="ann"),
    ],
)
def test_event_that_may_change_an_alarm_is_sent_immediately(busy, urgent):
    busy.see([urgent])
    assert (busy.seconds_left(), busy.take_urgent()) == (0, {urgent.entity_id})


def test_burst_of_urgent_events_is_batched(busy, clock):
    busy.see([event("b", state=2)])
    assert busy.take_urgent()
    busy.see([event("c", state=2), event("d", state=2)])
    assert not busy.take_urgent()
    clock[0] += busy.seconds_left()
    assert (len(busy.take_urgent()), busy.is_all_due()) == (2, False)


def test_urgent_event_flushes_earlier_events_of_its_partition():
    publisher = FakePublisher()
    outbox = Outbox(publisher, registry(), 8, holds=True)
    first, other, urgent = event(state=0), event("b", state=1), event(state=2)
    assert partition_of(first.entity_id, 8) != partition_of(other.entity_id, 8)
    for outgoing_event in first, other, urgent:
        outbox.publish(BatchResult(hops={"context": [outgoing_event]}))
    assert publisher.sent == []
    outbox.hurry([urgent.entity_id])
    assert len(publisher.sent) == 1
    outbox.release()
    assert [[event.get("state", 0) for event in json.loads(body)] for _, _, body, _ in publisher.sent] == [[0, 2], [1]]
    assert publisher.flushes == 1
