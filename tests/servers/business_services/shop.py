"""The engines and the API over one database and one clock, with a shop that needs two web servers and a database."""

from datetime import UTC, datetime

from canopsis.store import alarms
from tests.servers.store.clockwork import Clockwork

WEB = {"members": [{"pattern": {"infos.pool": "web", "resource": "http"}}], "needs": 2}
SHOP = {"name": "Shop", "members": [{"business_service": "web"}, {"entity": "db1/postgres"}], "importance": 5}


def iso(moment):
    return datetime.fromtimestamp(moment, UTC).isoformat()


class Shop(Clockwork):
    more_beats = ("business_services", "computed_metrics")
    order = ("event_filter", "context", "alarm", "notification", "perfdata", "eventstore")

    def __init__(self, web):
        super().__init__(web.db)
        self.web = web
        for number in (1, 2, 3):
            self.check(0, f"web{number}/http", infos={"pool": "web"})
        self.check(0, "db1/postgres")
        self.wait(1)
        self.save("business-service", "web", **WEB)
        self.save("business-service", "shop", **SHOP)
        self.wait(1)

    def report(self, state, *names, **fields):
        """Send a check for each name, and let a second pass."""
        self.send(*(self.event(name, state=state, **fields) for name in names))
        self.wait(1)

    def run_for(self, seconds):
        """Let time pass with the engines running."""
        while seconds > 0:
            self.wait(min(seconds, 55))
            seconds -= 55

    def window(self, name, seconds, **fields):
        self.save("maintenance-window", name, start=iso(self.now), stop=iso(self.now + seconds), **fields)
        self.wait(1)

    def call(self, method, path, body=None, role="admin"):
        self.web.now = self.now
        return self.web.call(method, path, body, role)

    def get(self, path, role="admin"):
        self.web.now = self.now
        return self.web.data("GET", path, role=role)

    def health(self, service_id="shop"):
        return self.get(f"/business-services/{service_id}")[0]["health"]

    def seconds(self, service_id="shop"):
        return self.get(f"/sla?business_service={service_id}")[0]["seconds"]

    def open_alarm(self, resource="shop", host="business-services"):
        return self.db[alarms.COLLECTION].find_one({"component": host, "resource": resource, "open": True})
