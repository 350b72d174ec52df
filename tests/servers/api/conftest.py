"""Fixtures for a shared web server, whose database is emptied for each module."""

import time
from dataclasses import replace

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.core.rules.kinds import kinds
from canopsis.store import rules
from tests.support.web import DATABASE, Tap, Web, add_server_user, add_users


@pytest.fixture(scope="module")
def site_db(mongodb):
    """The web server's database, empty except for the users."""
    with mongodb.migrated_database(DATABASE) as db:
        # A new version makes the web server reload its rules.
        db[rules.VERSIONS].insert_many([{"_id": name, "version": time.monotonic_ns()} for name in kinds()])
        add_users(db)
        add_server_user(db)
        yield db


@pytest.fixture(scope="session")
def shared_web(tmp_path_factory, shared_rabbitmq, shared_mongodb):
    """A web server shared between modules. The first module's ``site_db`` creates the database that it needs."""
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
    """An empty database, accessed through the web server's database class."""
    found = MongoDatabase(replace(mongodb.settings(), database=db.name))
    yield found
    found.close()


@pytest.fixture
def tap(rabbitmq):
    """A queue that captures the messages published to the events exchange."""
    found = Tap(rabbitmq)
    found.open()
    yield found
    found.close()
