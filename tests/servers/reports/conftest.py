"""A site whose engines, report engine and API share a real database and the test's clock."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.engines.registry import registry
from canopsis.runtime.context import StoreContext
from canopsis.store import notifications
from canopsis.store.mongo import write
from tests.servers.store.paging_site import PagingSite
from tests.support.clocked import Clocked


class ReportingSite(PagingSite):
    def __init__(self, database, db):
        super().__init__(db)
        self.web = Clocked(database, db, self.now)
        self.restart_reports()

    def restart_reports(self):
        self._reports = registry()["reports"].engine({}, 1)

    def skipped_reports(self):
        return self._reports.failed_items.names()

    def pass_time(self, seconds):
        """Move the clock, and deliver what is due."""
        self.wait(seconds)
        while self._deliver():
            # The database dates a delivery by its own clock.
            now = datetime.fromtimestamp(self.now, UTC)
            self.db[notifications.COLLECTION].update_many(
                {"sent": {"$lt": now.replace(year=2036)}}, {"$set": {"sent": now}}
            )
            self.wait(0)

    def sum_up(self, dies_after=None):
        """Run the report engine until it is idle. ``dies_after`` maps a step's writes to a crash position, or None."""
        while True:
            effects = self._reports.beat(self.now, StoreContext(self.db, self.now))
            parts = (*effects.write.items(), *effects.afterwards.items())
            writes = [{collection: [operation]} for collection, operations in parts for operation in operations]
            if not writes and not effects.more:
                return
            applied = dies_after(writes) if dies_after and writes else None
            if applied is None:
                write.apply(self.db, effects.write)
                write.apply(self.db, effects.afterwards)
                continue
            for batch in writes[:applied]:
                write.apply(self.db, batch)
            self.restart_reports()

    def catch_up(self):
        """Let enough time pass for all that has happened to be counted."""
        self.now += 1000
        self.sum_up()

    def get(self, path, role="admin"):
        self.web.now = self.now
        return self.web.call("GET", path, role=role)

    def report(self, query=""):
        response = self.get(f"/report?{query}")
        assert response.status == 200, response.data
        return response.json["data"][0]

    def people(self, query=""):
        return {row["contact"]: row["current"] for row in self.get(f"/report/people?{query}").json["data"]}


@pytest.fixture
def site(mongodb, store):
    database = MongoDatabase(replace(mongodb.settings(), database=store.name))
    yield ReportingSite(database, store)
    database.close()
