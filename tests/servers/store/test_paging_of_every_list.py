"""Follows ``next`` through every paginated list of the OpenAPI document, in every order and at several page sizes.

A new list is included by itself, and fails until ``fill`` gives it items. The items tie in every field that they can.
"""

import json
from dataclasses import replace
from datetime import UTC, datetime
from itertools import product
from urllib.parse import urlencode

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.core.rules.kinds import kinds
from canopsis.engines.safety_check import SafetyCheck
from canopsis.runtime.context import StoreContext
from canopsis.runtime.contract import RejectedMessage
from canopsis.runtime.messages.dead_letters import dead_letter_writes
from canopsis.store import gateway
from canopsis.store.access import sessions
from canopsis.store.mongo import write
from tests.servers.store.clockwork import Clockwork
from tests.support.clocked import Clocked
from tests.support.web import DOCUMENT

COUNT = 9
NAMES = [f"item{number}" for number in range(COUNT)]
PAGE_SIZES = (1, 4, COUNT)

ANY = {"pattern": {"component": "nothing"}}
MAPPER_TEST = {"payload": {"a": 1}, "events": [{"component": "x"}]}
EXAMPLES = {
    "business-service": {"members": [{"entity": "item0"}]},
    "computed-metric": {"inputs": [{"name": "a", "metric": "load", "entity": "item0"}], "formula": "a"},
    "status-page": {
        "title": "Status",
        "subscriptions": True,
        "services": [{"business_service": "item0", "name": "Shop"}],
    },
    "event-filter": ANY | {"type": "drop"},
    "grouping-rule": ANY | {"by": "field", "same": ["output"]},
    "mail-server": {"host": "127.0.0.1", "sender": "canopsis@example.org"},
    "mapper": {"pattern": {"a": 1}, "fields": {"component": "x", "state": "2"}, "tests": [MAPPER_TEST]},
    "notification-rule": ANY | {"to": ["ann@example.org"]},
    "contact": {"to": ["ann@example.org"]},
    "receiver": {"notifier": "log"},
    "rota": {"members": ["item0"], "start": "2037-01-05T09:00:00Z"},
    "team": {"members": ["item0"]},
    "report-schedule": {"to": ["ann@example.org"]},
    "job": {"runner": "ansible", "settings": {"playbook": "fix.yml"}},
    "runbook": {"pattern": {"state": 2}, "steps": [{"job": "item0"}]},
    "role": {"rights": ["alarms:read"]},
    "table": {"rows": {"a": {"b": "c"}}},
    "delay-rule": ANY | {"problem_delay": "1m"},
    "flapping-rule": ANY,
    "heartbeat": {"every": "1h"},
    "maintenance-window": {"hosts": ["nothing"], "start": "2038-01-05T09:00:00Z", "stop": "2038-01-05T10:00:00Z"},
    "silence-rule": ANY | {"after": "1h"},
}
SINGLE_ITEM = (
    "/api/v1/mcp-settings",
    "/api/v1/notification-settings",
    "/api/v1/report-settings",
    "/api/v1/slack-settings",
)

FILTERS = {
    "/api/v1/alarms": [{}, {"show": "all"}, {"show": "resolved"}, {"fold": "true"}],
    "/api/v1/alarm-groups": [{"by": "component"}],
    "/api/v1/dead-letters": [{}, {"engine": "cleaner"}, {"search": "bad"}],
    "/api/v1/events": [{}, {"entity_id": "component:item0"}, {"state": 2}],
    "/api/v1/host-timeline": [{"host": "item0"}],
    "/api/v1/maintenance-windows": [{}, {"when": "upcoming"}, {"search": "item"}],
}

PARAMETERS = {
    path: {each["name"]: each["schema"] for each in operations["get"]["parameters"]}
    for path, operations in DOCUMENT["paths"].items()
    if path.startswith("/api/v1/") and "get" in operations
}
LISTS = [path for path, names in PARAMETERS.items() if {"limit", "start"} <= names.keys() and path not in SINGLE_ITEM]


def fill(site, web):
    site.notify_on("opened")
    site.send(*(site.event(f"{name}/disk", state=2) for name in NAMES))
    site.send(*(site.event(f"{name}/disk", state=0, connector_name=name) for name in NAMES))
    site.wait(3600)
    site.send(*(site.event(name, state=2, perf_data="load=1") for name in NAMES))
    for name in NAMES:
        site.send(site.event(f"item0/{name}", state=2), site.event("item0", state=2))
    site.wait(1)
    # The safety check lists these alarms, because no message about them is delivered.
    site.wait(1000)
    write.apply(site.db, SafetyCheck().run(site.now, StoreContext(site.db, site.now)).write)
    web.now = site.now

    web.data("PUT", "/mail-servers/default", EXAMPLES["mail-server"], "admin")
    for kind, fields in EXAMPLES.items():
        for name in NAMES:
            web.data("PUT", f"/{kinds()[kind].path}/{name}", fields, "admin")
    for name in NAMES:
        web.data("POST", "/entities/component:item0/comments", {"message": name}, "admin")
        web.data("POST", "/changes", {"summary": name, "hosts": ["item0"]})
        web.data("POST", "/incidents", {"title": name})
        web.data("POST", "/runs", {"alarm_id": site.alarm(name)["_id"], "runbook": name})
        web.data("POST", "/status-pages/item0/subscribers", {"address": f"{name}@example.org"}, "admin")
        web.data("POST", "/me/keys", {"id": name}, "admin")
        web.data("PUT", f"/users/{name}", {"roles": ["reader"]}, "admin")
        web.data("PUT", f"/views/{name}", {"title": "Mine", "screen": "alarms"}, "admin")
    # A new key ends the sessions of its user.
    for name in NAMES:
        sessions.create(site.db, name, "some-admin", 3600)
    site.db[sessions.COLLECTION].update_many({}, {"$set": {"created": datetime.fromtimestamp(site.now, UTC)}})
    unmatched = [gateway.Unmatched({"kind": "syslog"}, name) for name in NAMES]
    gateway.record(site.db, "gateway1", unmatched, site.now)
    dead = [("cleaner", RejectedMessage(name.encode(), "bad")) for name in NAMES]
    write.apply(site.db, dead_letter_writes(dead, site.now))


class Site(Clockwork):
    order = ("event_filter", "context", "alarm", "notification", "perfdata", "eventstore")


@pytest.fixture(scope="module")
def web(mongodb):
    with mongodb.migrated_database("paging") as db:
        database = MongoDatabase(replace(mongodb.settings(), database=db.name))
        site = Site(db)
        web = Clocked(database, db, site.now)
        fill(site, web)
        yield web
        database.close()


def read_all_pages(web, path, query):
    cursor_name = "after" if "after" in PARAMETERS[path] else "start"
    url, items, cursor = path.replace("{entity_id}", "component:item0").replace("{rule_id}", "item0"), [], {}
    while True:
        response = web.call("GET", f"{url}?{urlencode(query | cursor)}", role="admin")
        assert response.status == 200, response.data
        items += [json.dumps(each, sort_keys=True) for each in response.json["data"]]
        if "next" not in response.json:
            return items
        cursor = {cursor_name: response.json["next"]}


@pytest.mark.parametrize("path", LISTS)
def test_the_pages_of_a_list_hold_each_item_once(web, path):
    parameters = PARAMETERS[path]
    orders = [{"sort": name} for name in parameters.get("sort", {}).get("enum", ())]
    for filters, order in product(FILTERS.get(path, [{}]), [{}, *orders]):
        expected = read_all_pages(web, path, filters | order | {"limit": parameters["limit"]["maximum"]})
        assert len(set(expected)) == len(expected) >= COUNT
        # Only the plain list is read at every page size, to save time.
        for limit in (4,) if order or filters else PAGE_SIZES:
            assert read_all_pages(web, path, filters | order | {"limit": limit}) == expected, (filters, order, limit)
