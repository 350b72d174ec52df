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
    "alertmanager": {"url": "http://alertmanager.invalid"},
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
    "rota": {"members": ["item0", "item1"], "start": "2037-01-05T09:00:00Z"},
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
    path: {parameter["name"]: parameter["schema"] for parameter in operations["get"]["parameters"]}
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
        web.data("POST", "/tools", {"id": f"tool-{name}"}, "admin")
        web.data("POST", "/keys", {"id": "old", "user": f"tool-{name}"}, "admin")
        web.data("DELETE", f"/keys/tool-{name}/old", role="admin")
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


def read_all_pages(web, path, query, cursor_name="after"):
    url, items, cursor = path.replace("{entity_id}", "component:item0").replace("{rule_id}", "item0"), [], {}
    while True:
        response = web.call("GET", f"{url}?{urlencode(query | cursor)}", role="admin")
        assert response.status == 200, response.data
        items += [json.dumps(row, sort_keys=True) for row in response.json["data"]]
        if "next" not in response.json:
            return items
        cursor = {cursor_name: response.json["next"]}


@pytest.mark.long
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


def test_a_numeric_next_is_also_accepted_as_start(web):
    path = "/api/v1/entities"
    assert read_all_pages(web, path, {"limit": 4}, cursor_name="start") == read_all_pages(web, path, {})


@pytest.mark.parametrize(
    ("path", "filters"),
    [
        ("/api/v1/rights", {}),
        ("/api/v1/notifiers", {}),
        ("/api/v1/on-call-people", {}),
        ("/api/v1/rotas/{rule_id}/shifts", {"to": "2038-06-01T00:00:00Z"}),
        ("/api/v1/maintenance-periods", {"to": "2038-06-01T00:00:00Z"}),
    ],
)
def test_a_computed_list_pages_like_a_stored_one(web, path, filters):
    first_page = web.data("GET", f"{path.format(rule_id='item0')}?{urlencode(filters)}&limit=4", role="admin")
    expected = read_all_pages(web, path, filters)
    assert len(expected) > len(first_page) == 4
    assert read_all_pages(web, path, filters | {"limit": 4}) == expected


def test_the_pages_of_a_growing_history_hold_each_step_once(web):
    site = Site(web.db)
    site.now = web.now

    def comment(numbers):
        site.send(*(site.event("item8", event_type="comment", author="ann", output=str(number)) for number in numbers))

    for first in range(0, 1500, 100):
        comment(range(first, first + 100))
    path = f"/api/v1/alarms/{site.alarm('item8')['_id']}/steps"
    expected = read_all_pages(web, path, {})
    first_page = web.call("GET", f"{path}?limit=7").json
    comment(range(1500, 2700))
    assert len(expected) == first_page["total"] > 1500
    assert read_all_pages(web, path, {"limit": 300, "after": first_page["next"]}) == expected[7:]
