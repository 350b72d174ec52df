"""A site whose engines run on a clock that the test moves, and whose messages are all delivered at once."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.store import notifications
from tests.servers.store.clockwork import Clockwork
from tests.support.clocked import Clocked
from tests.support.servers import eventually


class PagingSite(Clockwork):
    def __init__(self, database, db):
        super().__init__(db)
        self.web = Clocked(database, db, self.now)

    def wait(self, seconds):
        self.now += seconds
        # The sender would wait half a second for grouping to catch up, but this clock stands still.
        while self.beat("alarm"):
            pass
        super().wait(0)
        delivered = {"$set": {"state": "sent", "sent": datetime.fromtimestamp(self.now, UTC)}, "$unset": {"wake_at": 1}}
        while self.db[notifications.COLLECTION].update_many({"state": "waiting"}, delivered).matched_count:
            super().wait(0)

    def configure(self, *items):
        self.web.now = self.now
        self.web.data("POST", "/config/apply", {"items": list(items)}, "admin")
        self.wait(10)

    def replay(self, *items, **options):
        """Return the result of a replay, with its problems."""
        self.web.now = self.now + 1
        [started] = self.web.data("POST", "/replays", {"items": list(items)} | options, "admin")
        path = f"/replays/{started['id']}"
        eventually(lambda: self.web.data("GET", path)[0]["status"] != "running", 120)
        [replay] = self.web.data("GET", path, role="admin")
        assert (replay["status"], replay["error"]) == ("done", "")
        assert replay["alarms_done"] <= replay["alarms_total"]
        return replay["result"] | {"problems": self.web.data("GET", f"{path}/problems"), "path": path}


@pytest.fixture
def site(mongodb, store):
    database = MongoDatabase(replace(mongodb.settings(), database=store.name))
    yield PagingSite(database, store)
    database.close()
