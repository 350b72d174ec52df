from dataclasses import replace

import pytest

from canopsis.api.backend.database import MongoDatabase
from tests.servers.business_services.shop import Shop
from tests.servers.store.clockwork import START
from tests.support.clocked import Clocked


@pytest.fixture
def web(mongodb, store):
    """The API over an empty database, with a clock that the test sets."""
    database = MongoDatabase(replace(mongodb.settings(), database=store.name))
    yield Clocked(database, store, START)
    database.close()


@pytest.fixture
def shop(web):
    return Shop(web)
