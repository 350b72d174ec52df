"""One web server for all tests here, over the servers of the run; its database is emptied for each module."""

import time
from dataclasses import replace

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.core.rules.kinds import kinds
from canopsis.store import rules
from tests.support.web import DATABASE, Tap, Web, add_server_user, add_users


@pytest.fixture(scope="module")
def site_db(mongodb):
    """The database of the web server with nothing but its users and the web server's."""
    with mongodb.migrated_database(DATABASE) as db:
        # The web server reads rules again when their version is another one than before.
        db[rules.VERSIONS].insert_many([{"_id": name, "version": time.monotonic_ns()} for name in kinds()])
        add_users(db)
        add_server_user(db)
        yield db


@pytest.fixture(scope="session")
def shared_web(tmp_path_factory, shared_rabbitmq, shared_mongodb):
    """A web server for many files. The first one's ``site_db`` has made the database that it needs to start."""
    with Web(tmp_path_factory.mktemp("web")).running(shared_rabbitmq, shared_mongodb) as server:
        yield server


@pytest.fixture(scope="module")
def own_web(tmp_path_factory, rabbitmq, mongodb, site_db):
    """A web server for one file."""
    assert site_db.name
    with Web(tmp_path_factory.mktemp("web")).running(rabbitmq, mongodb) as server:
        yield server


@pytest.fixture(scope="module")
def web(request, site_db, rabbitmq, mongodb):
    """The web server, over the database of the module."""
    assert site_db.name
    return request.getfixturevalue("shared_web" if rabbitmq.is_shared and mongodb.is_shared else "own_web")


@pytest.fixture
def database(mongodb, db):
    """An empty database as the web server asks it."""
    found = MongoDatabase(replace(mongodb.settings(), database=db.name))
    yield found
    found.close()


@pytest.fixture
def tap(rabbitmq):
    """What comes to the exchange of events, from now on."""
    found = Tap(rabbitmq)
    found.open()
    yield found
    found.close()
