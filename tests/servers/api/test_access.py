"""A user's scope applies equally to lists, metrics, events and lookups by id. Changes are audited."""

import random
import time
from dataclasses import replace
from itertools import product
from typing import Any, NamedTuple
from urllib.parse import quote
from uuid import uuid4

import pytest

from canopsis.api.app import create_app
from canopsis.api.auth.providers.authkey import digest
from canopsis.api.settings import WebSettings
from canopsis.core.entities.entity import id_of
from canopsis.core.role import KIND, Role
from canopsis.store import alarms, entities
from canopsis.store.access import users
from canopsis.store.access.users import AuthKey, User
from canopsis.store.rules import RuleStore
from tests.support.logged import log, made
from tests.support.servers import eventually
from tests.support.web import stored_alarm

COMPONENTS = ("web1", "web10", "web-2", "db.1", "db+1", "a b", "é", "x%2Fy", "(test)", "DB.1")
RESOURCES = ("disk", "disk %2F", "http*", "cpu.0")
PARTS = (*COMPONENTS, *RESOURCES, "*", "web*", "*1", "d*", "*b*", "disk*", "x%2F*", "cpu?0", ".*")


class Place(NamedTuple):
    """An entity, and its alarm."""

    component: str
    resource: str

    @property
    def entity_id(self) -> str:
        return id_of(self.component, self.resource)


PLACES = [Place(*(part.replace("%2F", "/") for part in names)) for names in product(COMPONENTS, RESOURCES)]


@pytest.fixture(scope="module", autouse=True)
def stored(site_db):
    """An alarm, an event and a metric for each test entity."""
    now = time.time()
    for number, place in enumerate(PLACES):
        facts = {"component": place.component, "resource": place.resource, "source_type": "resource"}
        site_db[alarms.COLLECTION].insert_one(stored_alarm(number, entity_id=place.entity_id, **facts))
        entity = {"_id": place.entity_id, "type": "resource", "name": place.resource, "created": now}
        site_db[entities.COLLECTION].insert_one(entity | facts)
        measured: dict[str, Any] = {"event_type": "perf", "perf_data_array": [{"metric": "m", "value": 1.0}]}
        log(site_db, [made(f"e{number}", now - 60, **facts | measured)], now - 60)


@pytest.fixture(scope="module", name="people")
def with_people(site_db, request):
    """The keys of users with random perimeters."""
    some = random.Random(2015)
    keys = []
    for number in range(1000 if request.config.option.size == "release" else 100):
        patterns = ["/".join(some.choices(PARTS, k=some.randint(1, 2))) for _ in range(some.randint(1, 3))]
        role = Role(id=f"role{number}", rights=["*:read"], perimeter=patterns)
        assert RuleStore(KIND.name).put(site_db, role, "the test", 0)
        keys.append(f"key of person {number}")
        auth_key = AuthKey("main", digest(keys[-1]))
        users.save(site_db, User(name=f"person{number}", roles=[role.id], authkeys=[auth_key]))
    return keys


@pytest.fixture(scope="module", name="client")
def with_client(rabbitmq, mongodb, site_db, people):  # noqa: ARG001 - it caches roles, so they must exist first
    """An in-process client, which is faster than a server for many requests."""
    settings = WebSettings(secret="a secret of the test")
    app = create_app(settings, replace(mongodb.settings(), database=site_db.name), rabbitmq.settings())
    with app.test_client() as client:
        yield client


@pytest.mark.long  # The normal run has the same check for one scope, in store/test_scope_of_every_route.py.
def test_lists_hide_every_item_that_get_by_id_denies(client, people):
    some = random.Random(2015)
    partly = 0
    for key in people:
        headers = {"X-Canopsis-Authkey": key}

        def seen(path: str, field: str, headers: dict[str, str] = headers) -> set[str]:
            answer = client.get(f"/api/v1/{path}", headers=headers)
            assert answer.status_code == 200, answer.json
            assert answer.json["total"] == len(answer.json["data"])
            return {row[field] for row in answer.json["data"]}

        entity_ids = seen("alarms?limit=1000", "entity_id")
        partly += 0 < len(entity_ids) < len(PLACES)
        assert seen("entities?limit=1000", "_id") == entity_ids
        assert seen("metrics?limit=1000", "entity_id") == entity_ids
        for number in some.sample(range(len(PLACES)), 2):
            place = PLACES[number].entity_id
            metric = f"/api/v1/metrics/{quote(place, safe='')}/m"
            for path in (f"/api/v1/alarms/a{number}", f"/api/v1/events/e{number}", metric):
                assert client.get(path, headers=headers).status_code == (200 if place in entity_ids else 404), path
    assert partly > len(people) / 4


@pytest.mark.parametrize("query", ["alarms?resource=*", "events?resource=*", "entities?name=*", "events?search=h*p"])
def test_an_asterisk_is_not_a_wildcard_in_a_literal_search(web, query):
    assert web.get(f"/api/v1/{query}").json["data"]
    assert web.get(f"/api/v1/{query}&literal=true").json["data"] == []
    assert web.get(f"/api/v1/{query.partition('=')[0]}=http*&literal=true").json["total"] == len(COMPONENTS)


def test_a_group_action_skips_alarms_outside_the_users_scope(client, site_db, tap):
    role = Role(id="lines", rights=["alarms:read", "alarms:act"], perimeter=["lines-in*"])
    assert RuleStore(KIND.name).put(site_db, role, "the test", 0)
    users.save(site_db, User(name="lines", roles=[role.id], authkeys=[AuthKey("main", digest("the key of lines"))]))
    headers = {"X-Canopsis-Authkey": "the key of lines"}
    causes = {
        "lines-in": "",
        "lines-in1": "lines-in",
        "lines-out1": "lines-in",
        "lines-out": "",
        "lines-in2": "lines-out",
    }
    for name, cause in causes.items():
        behind = {"alarm_id": cause, "name": cause, "by": "hand", "detail": "ann", "via": cause} if cause else None
        own = {"_id": name, "component": name, "entity_id": id_of(name, "disk"), "cause": behind}
        site_db[alarms.COLLECTION].insert_one(stored_alarm(1, **own))

    def post(path: str, **body: object) -> Any:
        return client.post(f"/api/v1/alarms/{path}", json=body, headers=headers).json

    try:
        eventually(lambda: client.get("/api/v1/alarms/lines-in", headers=headers).status_code == 200)
        done = post("lines-in/ack", with_followers=True)["data"]
        assert [receipt["alarm_id"] for receipt in done] == ["lines-in", "lines-in1"]
        assert [event["component"] for event in tap.events()] == ["lines-in", "lines-in1"]
        [task] = post("actions", action="ack", alarm_ids=["lines-out"], with_followers=True)["data"]
        assert (task["alarm_ids"], task["failed"]) == (["lines-out"], 1)
        assert "there is no such alarm" in post("lines-in1/group", cause="lines-out")["detail"]
        assert "outside your scope" in post("lines-in2/lead")["detail"]
    finally:
        site_db[alarms.COLLECTION].delete_many({"_id": {"$in": list(causes)}})


def test_a_scoped_user_sees_only_the_events_of_entities_in_their_scope(client, people):
    for key in people[:50]:
        headers = {"X-Canopsis-Authkey": key}
        listed_alarms = client.get("/api/v1/alarms?limit=1000", headers=headers).json["data"]
        events = client.get("/api/v1/events?limit=1000&from=-1h", headers=headers).json["data"]
        assert {event["entity_id"] for event in events} == {alarm["entity_id"] for alarm in listed_alarms}


def test_a_role_change_takes_effect_within_moments(web, site_db):
    assert web.call("PUT", "/api/v1/roles/wall", body={"rights": ["alarms:read"], "perimeter": ["web1"]}).status == 201
    key = AuthKey("main", digest("the key of the wall"))
    users.save(site_db, User(name="wall", roles=["wall"], authkeys=[key]))

    def seen() -> int:
        headers = {"X-Canopsis-Authkey": "the key of the wall"}
        answer = web.call("GET", "/api/v1/alarms", None, headers=headers)
        return answer.json["total"] if answer.status == 200 else answer.status

    eventually(lambda: seen() == len(RESOURCES))
    web.call("PUT", "/api/v1/roles/wall", body={"rights": ["alarms:read"]})
    eventually(lambda: seen() == len(PLACES))
    # The API does not delete a role that is in use, but an earlier release may have.
    RuleStore(KIND.name).delete(site_db, "wall", None)
    eventually(lambda: seen() == 403)


@pytest.mark.parametrize(
    ("method", "path", "body"),
    [
        ("PUT", "users", {}),
        ("PATCH", "users", {"roles": None}),
        ("PUT", "roles", {"rights": ["alarms:read"], "perimeter": []}),
        ("PATCH", "roles", {"perimeter": []}),
        ("PATCH", "roles", {"perimeter": None}),
    ],
)
def test_removing_the_last_role_or_scope_entry_leaves_no_rights(web, site_db, method, path, body):
    name = f"limited-{uuid4().hex}"
    assert (
        web.call("PUT", f"/api/v1/roles/{name}", body={"rights": ["alarms:read"], "perimeter": ["web1"]}).status == 201
    )
    users.save(site_db, User(name=name, roles=[name], authkeys=[AuthKey("main", digest(name))]))

    def list_alarms():
        return web.call("GET", "/api/v1/alarms", None, headers={"X-Canopsis-Authkey": name})

    eventually(lambda: list_alarms().status == 200)
    assert web.call(method, f"/api/v1/{path}/{name}", body=body).status == 200
    eventually(lambda: list_alarms().status == 403)


@pytest.mark.main_path
def test_a_scope_by_entity_fields_applies_to_every_list_and_follows_entity_changes(web, site_db):
    role = {"rights": ["*:read"], "facts": ["infos.site:paris"]}
    assert web.call("PUT", "/api/v1/roles/paris", body=role).status == 201
    users.save(site_db, User(name="paris", roles=["paris"], authkeys=[AuthKey("main", digest("the key of paris"))]))
    host = {"_id": id_of("db.1"), "type": "component", "name": "db.1", "component": "db.1", "infos": {"site": "paris"}}

    def totals() -> set[int]:
        lists = ("alarms", "alarm-groups?by=resource", "entities?type=resource", "metrics", "events?from=-1h")
        headers = {"X-Canopsis-Authkey": "the key of paris"}
        return {web.call("GET", f"/api/v1/{endpoint}", None, headers=headers).json.get("total") for endpoint in lists}

    eventually(lambda: totals() == {0})
    site_db[entities.COLLECTION].insert_one(host)
    try:
        eventually(lambda: totals() == {len(RESOURCES)})
    finally:
        site_db[entities.COLLECTION].delete_one(host)


def test_each_change_is_in_the_audit_trail(web):
    web.call("POST", "/api/v1/tables", body={"id": "hosts", "rows": {"web1": {"team": "ops"}}})
    web.call("PATCH", "/api/v1/tables/hosts", body={"rows": {"web1": {"team": "net"}}})
    web.call("DELETE", "/api/v1/tables/none")
    web.call("DELETE", "/api/v1/tables/hosts", headers={"X-Forwarded-For": "192.0.2.7"})
    assert web.call("DELETE", "/api/v1/tables/hosts", "reader").status == 403
    trail = web.get("/api/v1/audit?user=some-admin&from=-1h&limit=4", "admin").json["data"]
    assert [(entry["right"], entry["status"]) for entry in trail] == [
        ("tables:delete", 200),
        ("tables:delete", 404),
        ("tables:update", 200),
        ("tables:create", 201),
    ]
    assert (trail[0]["via"], trail[0]["address"]) == ("authkey", "192.0.2.7")
    assert trail[0]["before"]["rows"] == {"web1": {"team": "net"}}
    assert trail[1]["reason"] == "there is no table none; check the id"
    assert (trail[2]["before"]["rows"], trail[2]["after"]["rows"]) == (
        {"web1": {"team": "ops"}},
        {"web1": {"team": "net"}},
    )
    assert web.get(f"/api/v1/audit/{trail[2]['_id']}", "admin").json["data"] == [trail[2]]
    assert web.get("/api/v1/audit", "operator").status == 403
