from contextlib import closing
from dataclasses import replace

import pytest

from canopsis.api.backend.database import MongoDatabase
from tests.servers.references.company import Company


@pytest.fixture
def company(store, mongodb):
    with closing(MongoDatabase(replace(mongodb.settings(), database=store.name))) as database:
        yield Company(database, store)
