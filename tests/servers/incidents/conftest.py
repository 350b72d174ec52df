from dataclasses import replace

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.core.decoding.normalise import decode
from canopsis.errors import TransportError
from tests.servers.store.paging_site import PagingSite
from tests.support.clocked import Clocked


class IncidentSite(PagingSite):
    """The switch sw1 is down, with web1 (the shop) and db1 behind it. The site is also the API's broker."""

    more_beats = ("business_services", "reports")
    is_broker_down = False

    def __init__(self, database, db):
        super().__init__(db)
        self.web = Clocked(database, db, self.now, broker=self)
        self.web.add_role("web", ["*:*"], ["web*"])
        self.web.add_role("mail", ["*:*"], ["mail*"])
        self.web.add_role("scribe", ["incidents:*", "alarms:read"], [])
        self.save("contact", "bob", name="Bob Stone", to=["bob@example.org"])
        self.rule(to=["ann@example.org"], on=["opened"])
        self.checks(0, "web1", "db1", parents=["sw1"])
        self.save("business-service", "shop", name="Shop", members=[{"entity": "web1"}])
        services = [{"business_service": "shop", "name": "Online store"}]
        self.save("status-page", "acme", title="Acme", access="public", services=services)
        self.check(2, "sw1", output="PING lost")
        self.checks(2, "web1", "db1", parents=["sw1"], output="unreachable")
        self.run(60, step=20)

    def publish(self, messages):
        if self.is_broker_down:
            raise TransportError("the broker is down")
        self.send(*(raw for message in messages for raw in decode(message.body)))

    def call(self, method, path, body=None, role="operator"):
        self.web.now = self.now
        return self.web.call(method, path, body, role)

    def data(self, method, path, body=None, role="operator"):
        self.web.now = self.now
        return self.web.data(method, path, body, role)

    def declare(self, *names, role="operator", **fields):
        """Declare a major incident from the alarms of these hosts, and return its path."""
        body = {"alarms": [self.alarm(name)["_id"] for name in names]} | fields
        return f"/incidents/{self.data('POST', '/incidents', body, role)[0]['_id']}"

    def labels(self, path, role="operator"):
        return [entry["label"] for entry in self.data("GET", f"{path}/timeline", role=role)]

    def hosts(self, path, role="operator"):
        """Return the hosts whose alarms an incident has."""
        return [
            alarm["name"]
            for alarm in self.data("GET", path, role=role)[0]["alarms"]
            if alarm["entity_id"].startswith("component:")
        ]

    def review(self, path, role="operator"):
        return self.data("GET", f"{path}/review", role=role)[0]["markdown"]


@pytest.fixture
def site(mongodb, store):
    database = MongoDatabase(replace(mongodb.settings(), database=store.name))
    yield IncidentSite(database, store)
    database.close()
