"""Fixtures for RabbitMQ and MongoDB, which start on first use."""

import resource
import signal
import threading

import pytest

from canopsis.api.backend import background_call, rule_counts
from canopsis.store.history import events
from canopsis.store.status_pages import planned_work
from tests.support.server_pool import needs_own_server
from tests.support.servers import emptied

# A shell makes background jobs ignore SIGINT, and the commands under test would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)
# Some tests open more than the usual 1,024 sockets.
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)


@pytest.fixture(autouse=True)
def extend_time_limits(monkeypatch):
    """Extend the short limits after which a result is partial or stale. A busy test process could exceed them."""
    monkeypatch.setattr(background_call, "MAX_WAIT", 60.0)
    monkeypatch.setattr(planned_work, "_PATTERN_SECONDS", 60.0)
    monkeypatch.setattr(events, "SEARCH_SECONDS", 60.0)


@pytest.fixture(autouse=True)
def cancel_pending_rule_counts():
    """An API in the test process saves its rule counts after ten seconds, when the database belongs to another test."""
    yield
    for thread in threading.enumerate():
        if thread.name == rule_counts.THREAD_NAME:
            thread.cancel()


@pytest.fixture(scope="session")
def shared_rabbitmq(server_pool):
    return server_pool.new_vhost()


@pytest.fixture(scope="session")
def shared_mongodb(server_pool):
    with server_pool.namespace() as server:
        yield server


@pytest.fixture(scope="module")
def rabbitmq(request, server_pool):
    """This process's virtual host on the shared broker, or a private broker if a test of the file needs one."""
    if needs_own_server(request, "rabbitmq"):
        return server_pool.private_rabbitmq
    return request.getfixturevalue("shared_rabbitmq")


@pytest.fixture(scope="module")
def mongodb(request, server_pool):
    """This process's databases on the shared server, or a private server if a test of the file needs one."""
    if needs_own_server(request, "mongodb"):
        return server_pool.private_mongodb
    return request.getfixturevalue("shared_mongodb")


@pytest.fixture(scope="module")
def shaped(mongodb):
    with mongodb.migrated_database("shaped") as db:
        yield db


@pytest.fixture
def store(shaped):
    """An empty, migrated database, shared by the tests that do not change its schema."""
    return emptied(shaped)


@pytest.fixture
def db(mongodb, request):
    """An empty database of the test's own."""
    with mongodb.database(f"t{abs(hash(request.node.nodeid)):x}"[:30]) as store:
        yield store
