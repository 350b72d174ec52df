"""The order in which a process tries the brokers."""

import pytest

from canopsis.transport import failover

BROKERS = [("mq1.example.org", 5672), ("mq2.example.org", 5672), ("mq3.example.org", 5672)]


@pytest.fixture(autouse=True)
def no_earlier_failures(monkeypatch):
    monkeypatch.setattr(failover, "_suspect_until", {})


def brokers_at(position):
    """Return the brokers that take a position in many random orders."""
    return {failover.in_order(BROKERS)[position] for _ in range(200)}


@pytest.mark.parametrize("host_name", ["mq2", "MQ2.example.org"])
def test_the_broker_on_the_same_host_is_tried_first(monkeypatch, host_name):
    monkeypatch.setattr("socket.gethostname", lambda: host_name)
    assert brokers_at(0) == {BROKERS[1]}


def test_the_broker_on_the_same_host_is_tried_last_after_it_failed(monkeypatch):
    monkeypatch.setattr("socket.gethostname", lambda: "mq2")
    failover.record_failure(BROKERS[1])
    assert brokers_at(-1) == {BROKERS[1]}


def test_a_host_without_a_broker_spreads_its_connections(monkeypatch):
    monkeypatch.setattr("socket.gethostname", lambda: "web1")
    assert brokers_at(0) == set(BROKERS)
