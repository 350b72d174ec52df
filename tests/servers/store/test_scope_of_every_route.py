"""Walks every operation of the OpenAPI document, and searches each response for what the caller may not see.

A new route or MCP tool is included by itself. If it has a new kind of id in its path, add the ids to ``Site.ids``.
"""

import itertools
import json
import re
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any, NamedTuple
from urllib.parse import quote, urlencode

import pytest

from canopsis.api.backend.broker import AmqpBroker
from canopsis.api.backend.database import MongoDatabase
from canopsis.api.mcp.tools import TOOLS
from canopsis.store import alarms, notifications
from canopsis.store.mongo.query import Page
from tests.servers.store.clockwork import Clockwork
from tests.support.clocked import Clocked
from tests.support.outbox import mark_sent
from tests.support.web import DOCUMENT, key_of

FOREIGN_HOST = "vault9"
FOREIGN = (FOREIGN_HOST, "foreign-")
"""The host outside the scope, and the prefix of every text that belongs to it."""

ADDRESSES = ("ann@", "pager.example", "5555550100")

PERIOD = {"start": "2037-10-26T09:00:00Z", "stop": "2037-10-26T10:00:00Z"}

OPERATIONS = [
    (method.upper(), path, operation)
    for path, operations in DOCUMENT["paths"].items()
    for method, operation in operations.items()
    if "x-role" in operation
]
READ_RIGHTS = {operation["x-right"] for _, _, operation in OPERATIONS if operation["x-right"].endswith(":read")}


class Request(NamedTuple):
    method: str
    url: str
    body: Any


class Site(Clockwork):
    """The switch ``web-sw`` is down. The hosts behind it are ``web1``, in the scope ``web*``, and a foreign one."""

    def __init__(self, database, db, broker):
        super().__init__(db)
        self.web = Clocked(database, db, self.now, broker)
        self.web.add_role("scoped", ["*:*"], ["web*"])
        # Receivers show their own settings, and so their numbers.
        self.web.add_role("no-contacts", sorted(READ_RIGHTS - {"contacts:read", "receivers:read"}), [])
        self.save("receiver", "sms", notifier="sms", settings={"url": "http://127.0.0.1/", "to": ["+15555550100"]})
        self.save("mcp-settings", "default", enabled=True, allow_actions=True)
        self.save("contact", "ann", to=["ann@pager.example", "sms"])
        self.save("rota", "ops", members=["ann"], start="2037-01-05T09:00:00Z")
        escalation = [{"after": "15m", "to": ["contact:ann"]}]
        self.save("notification-rule", "page", pattern={"state": 2}, to=["rota:ops"], escalate=escalation)
        for name, host in (("own-window", "web7"), ("foreign-window", FOREIGN_HOST)):
            self.save("maintenance-window", name, hosts=[host], reason=f"{name} reason", **PERIOD)

        self.check(2, "web-sw", event_id="own")
        self.check(2, "web1", parents=["web-sw"], perf_data="load=1")
        facts = {"tags": ["foreign-tag"], "output": "foreign-output", "perf_data": "foreign-metric=1"}
        self.check(2, FOREIGN_HOST, parents=["web-sw"], event_id="other", **facts)
        self.change(f"component:{FOREIGN_HOST}", team="foreign-team")
        self.check(2, f"{FOREIGN_HOST}-db/foreign-disk", **facts)
        for _ in range(8):
            self.wait(1)
        self._deliver()
        self.wait(1)
        self.save("runbook", "look", pattern={"state": 2}, steps=[{"text": "Look."}])
        self.web.now = self.now
        for host in ("web1", FOREIGN_HOST):
            self.web.data("POST", "/runs", {"alarm_id": self.alarm(host)["_id"], "runbook": "look"})
        for name in ("web-sw", f"{FOREIGN_HOST}-db/foreign-disk"):
            self.web.data("POST", "/incidents", {"alarms": [self.alarm(name)["_id"]]})
        for summary, host in (("own-change", "web1"), ("foreign-change", FOREIGN_HOST)):
            self.web.data("POST", "/changes", {"summary": summary, "hosts": [host]})

    def _deliver(self):
        for row in self.db[notifications.COLLECTION].find():
            claimed = notifications.claim_one(self.db, row["_id"], self.now)
            if row["receiver"] == "sms":
                notifications.schedule_retry(
                    self.db, claimed, "+15555550100: HTTP 503", self.now + 60, ["+15555550100"]
                )
            else:
                mark_sent(self.db, claimed, "250 queued for <ann@pager.example>")

    def ids(self) -> dict[str, list[str]]:
        """Return ids from inside and outside the scope, by the name that they have in paths and queries."""
        hosts = ["web-sw", "web1", FOREIGN_HOST]
        windows = ["own-window", "foreign-window"]
        alarm_ids = self.db[alarms.COLLECTION].distinct("_id")
        return {
            "alarm_id": alarm_ids,
            "cause": alarm_ids,
            "incident_id": self.db.incidents.distinct("_id"),
            "entity_id": [f"component:{host}" for host in hosts],
            "record_id": [f"component:{host}" for host in hosts],
            "component": hosts,
            "host": hosts,
            "change_id": self.db.recent_changes.distinct("_id"),
            "run_id": self.db.runs.distinct("_id"),
            "parent": ["web-sw"],
            "event_id": ["own", "other"],
            "metric": ["load", "foreign-metric"],
            "notification_id": self.db[notifications.COLLECTION].distinct("_id"),
            "rule_id": [*windows, "page", "sms", "ops"],
            "silence_id": windows,
            "id": windows,
            "by": ["component", "team", "tag"],
            "fold": ["true"],
            "show": ["all"],
        }

    def reads(self) -> Iterator[Request]:
        """Yield requests for every operation that reads, with each id that it takes."""
        ids = self.ids()
        bodies = {
            "/api/v1/maintenance-windows/preview": [{"hosts": [host]} | PERIOD for host in ("web-sw", FOREIGN_HOST)],
            "/api/v1/notification-rules/try": [{"alarm_ids": ids["alarm_id"]}],
            "/api/v1/config/plan": [{"items": [], "kinds": ["maintenance-window"], "prune": True}],
        }
        for method, path, operation in OPERATIONS:
            if method != "GET" and not operation["x-right"].endswith(":read"):
                continue
            names = [parameter["name"] for parameter in operation["parameters"] if parameter["in"] == "query"]
            queries = ["", *(urlencode({name: value}) for name in names for value in ids.get(name, ()))]
            for url, query in itertools.product(urls_of(path, ids), queries):
                for body in [None] if method == "GET" else bodies.get(path, [{}]):
                    yield Request(method, f"{url}?{query}", body)
        yield from self.tool_calls(["web-sw", "web1", FOREIGN_HOST], read_only=True)

    def tool_calls(self, hosts: list[str], *, read_only: bool) -> Iterator[Request]:
        """Yield calls of the MCP tools that read, or of those that act, about each of these hosts."""
        alarm_ids = [self.alarm(host)["_id"] for host in hosts]
        values = {"alarm": [*hosts, *alarm_ids], "alarm_id": alarm_ids, "host": hosts, "message": ["m"], "minutes": [1]}
        values["labels"] = [{"alertname": "Down", "instance": host} for host in hosts]
        for tool in (tool for tool in TOOLS if tool.is_read_only == read_only):
            names = tool.describe()["inputSchema"]["required"]
            for chosen in itertools.product(*(values[name] for name in names)):
                params = {"name": tool.name, "arguments": dict(zip(names, chosen, strict=True))}
                yield Request("POST", "/mcp", {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params})

    def ask(self, request: Request, role: str):
        headers = {"X-Canopsis-Authkey": key_of(role), "MCP-Protocol-Version": "2025-11-25"}
        return self.web.client.open(request.url, method=request.method, json=request.body, headers=headers)

    def leaks(self, role: str, secrets: tuple[str, ...]) -> set[tuple[str, str]]:
        """Return each secret in a response, with its route. An error may repeat what the request said."""
        leaked_secrets = set()
        for request in self.reads():
            response = self.ask(request, role)
            assert response.status_code < 500, request
            is_error = response.json["result"]["isError"] if request.url == "/mcp" else response.status_code >= 400
            sent = request.url + json.dumps(request.body) if is_error else ""
            leaked_secrets |= {
                (request.url, secret)
                for secret in secrets
                if secret in response.data.decode(errors="replace") and secret not in sent
            }
        return leaked_secrets


def urls_of(path: str, ids: dict[str, list[str]]) -> Iterator[str]:
    names = re.findall(r"{(\w+)}", path)
    for values in itertools.product(*(ids.get(name, ["unknown"]) for name in names)):
        yield path.format(**{name: quote(value, safe="") for name, value in zip(names, values, strict=True)})


@pytest.fixture
def site(mongodb, rabbitmq, store):
    database = MongoDatabase(replace(mongodb.settings(), database=store.name))
    broker = AmqpBroker(rabbitmq.settings())
    yield Site(database, store, broker)
    broker.close()
    database.close()


@pytest.mark.main_path
def test_no_response_shows_a_scoped_user_contact_addresses_or_out_of_scope_data(site):
    secrets = (*FOREIGN, *ADDRESSES)
    assert {secret for _, secret in site.leaks("admin", secrets)} == set(secrets), "the site must have each secret"
    assert site.leaks("scoped", secrets) == set()


def test_no_response_has_addresses_without_the_right_to_read_contacts(site):
    assert site.leaks("no-contacts", ADDRESSES) == set()


def test_a_page_about_a_foreign_host_is_not_among_the_own_pages(site):
    for role, expected in (("admin", {"web-sw", f"{FOREIGN_HOST}-db/foreign-disk"}), ("scoped", {"web-sw"})):
        site.save("contact", "ann", to=["sms"], user=f"some-{role}")
        assert {page["name"] for page in site.web.data("GET", "/me/pages", role=role)} == expected


def test_no_write_endpoint_accepts_an_object_outside_the_users_scope(site):
    foreign_ids = {
        "incident_id": site.db.incidents.distinct("_id", {"title": {"$regex": FOREIGN_HOST}}),
        "alarm_id": [site.alarm(FOREIGN_HOST)["_id"]],
        "entity_id": [f"component:{FOREIGN_HOST}"],
        "notification_id": site.db[notifications.COLLECTION].distinct("_id", {"entity_id": {"$regex": FOREIGN_HOST}}),
        "change_id": site.db.recent_changes.distinct("_id", {"name": FOREIGN_HOST}),
        "run_id": site.db.runs.distinct("_id", {"host": FOREIGN_HOST}),
        "rule_id": ["foreign-window"],
        "silence_id": ["foreign-window"],
    }
    values = {"message": "m", "state": 1, "duration": 60, "ticket": "T", "assignee": "a", "receiver": "sms"}
    values["cause"] = site.alarm("web-sw")["_id"]
    statuses = {}
    for method, path, operation in OPERATIONS:
        if method == "GET" or foreign_ids.keys().isdisjoint(re.findall(r"{(\w+)}", path)):
            continue
        # A valid body, so that the scope is what rejects the request.
        schema_name = re.search(r'schemas/([^"]+)', json.dumps(operation.get("requestBody")))
        fields = DOCUMENT["components"]["schemas"][schema_name[1]].get("properties", ()) if schema_name else ()
        body = {name: value for name, value in values.items() if name in fields}
        if "hosts" in fields:
            body = {"hosts": ["web1"]} | PERIOD
        if "members" in fields and "needs" in fields:
            body = {"members": [{"entity": "web1"}]}
        if "with_later" in fields:
            body = {"start": PERIOD["start"]}
        if "counts_as" in fields:
            body = {"reason": "r"} | PERIOD
        for url in urls_of(path, foreign_ids):
            statuses[f"{method} {url}"] = site.ask(Request(method, url, body), "scoped").status_code
    assert len(statuses) > 30
    assert {request: status for request, status in statuses.items() if status not in (403, 404)} == {}


def test_no_mcp_tool_acts_on_an_alarm_outside_the_users_scope(site):
    results = [site.ask(call, "scoped").text for call in site.tool_calls([FOREIGN_HOST], read_only=False)]
    assert {"there is no alarm" in result for result in results} == {True}


def test_a_scoped_user_still_sees_their_own_grouped_alarms_and_the_delivery_outcome(site):
    wanted = {"entity_id": "component:web-sw", "receiver": "ann@pager.example"}
    path = f"/notifications/{site.db[notifications.COLLECTION].find_one(wanted)['_id']}"
    [shown] = site.web.data("GET", path, role="scoped")
    assert [alarm["component"] for alarm in shown["alert"]["behind"]] == ["web1"]
    assert (shown["receiver"], shown["receipt"]) == ("a***@***", "250 queued for <a***@***>")
    assert site.web.call("GET", "/notifications?receiver=ann@pager.example", role="scoped").status == 403
    assert site.web.data("GET", "/notifications?receiver=sms", role="scoped")


def test_out_of_scope_items_are_hidden_even_if_the_database_query_returns_them(site, monkeypatch):
    everything = list(site.db[alarms.COLLECTION].find())
    monkeypatch.setattr("canopsis.store.alarms.api_reads.fetch", lambda *_: Page(len(everything), everything))
    listed = site.web.call("GET", "/alarms", role="scoped").json
    assert ([alarm["component"] for alarm in listed["data"]], listed["total"]) == (["web-sw", "web1"], 2)


def test_a_user_with_a_scope_cannot_retry_the_bulk_action_of_another(site):
    foreign_id = site.alarm(FOREIGN_HOST)["_id"]
    task = {"_id": "t1", "action": "ack", "author": "admin", "alarm_ids": [foreign_id], "refused": [], "sent": False}
    site.db.tasks.insert_one(task | {"created": datetime.now(UTC)})

    retry = {"action": "ack", "task_id": "t1", "with_followers": True}
    response = site.ask(Request("POST", "/api/v1/alarms/actions", retry), "scoped")

    assert (response.status_code, foreign_id in response.data.decode(errors="replace")) == (409, False)
    assert site.db.tasks.find_one()["refused"] == []
