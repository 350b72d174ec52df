"""The servers of a test run: started once, when first asked for."""

import resource
import signal

import pytest

from canopsis.store.history import events
from tests.support.server_pool import needs_own_server
from tests.support.servers import emptied

# A shell has what it runs in the background ignore Ctrl-C, and our commands would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)
# Some tests open more than the usual 1,024 sockets.
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)


@pytest.fixture(autouse=True)
def unhurried_event_search(monkeypatch):
    """A page of events ends after a second. One pause of a busy test process would cut it short."""
    monkeypatch.setattr(events, "SEARCH_SECONDS", 60.0)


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
    with mongodb.migrated_database("shaped") as found:
        yield found


@pytest.fixture
def store(shaped):
    """An empty database in the shape of this release; one for all tests that leave its shape alone."""
    return emptied(shaped)


@pytest.fixture
def db(mongodb, request):
    """An empty database of the test's own."""
    with mongodb.database(f"t{abs(hash(request.node.nodeid)):x}"[:30]) as store:
        yield store
