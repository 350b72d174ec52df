"""Finding entities by their own and inherited fields, and filtering lists by them."""

import random
import time

import pytest

from canopsis.api.http.arguments import read_object
from canopsis.core.entities import selection
from canopsis.core.entities.entity import connector_id, id_of
from canopsis.core.entities.scope import Scope
from canopsis.core.entities.selection import Members, Selection
from canopsis.core.facts import fields_of
from canopsis.errors import InputError
from canopsis.store import alarms, entities, metrics, notifications
from canopsis.store.entities import members
from canopsis.store.history import events
from canopsis.store.mongo.field_names import escape_keys
from canopsis.store.mongo.query import Listing, restrict_to_scope, scope_expression
from tests.support.logged import log, made

HOSTS = ("sw1", "sw2", "a/b", "web1", "web2", "db1", "db2", "$x")
TERMS = (
    *("team:a", "team:b", "team:*", "owner:ann", "tag:x", "tag:y", "parent:sw1", "parent:sw*", "parent:a/b"),
    *("infos.site:paris", "infos.site:l*", "infos.site:*", "infos.k.io:3"),
)


def some_entity(chance: random.Random, host: str, service: str | None) -> dict:
    infos = {"site": chance.choice(["paris", "lyon", ["paris", "lille"], ""]), "k.io": chance.choice([3, "3", 4])}
    facts = {
        "team": chance.choice(["a", "b", "", None]),
        "owner": "ann",
        "tags": chance.sample(["x", "y"], chance.randrange(3)),
        "infos": escape_keys({name: value for name, value in infos.items() if chance.random() < 0.6}),
    }
    parents = [id_of(parent) for parent in chance.sample(HOSTS[:3], chance.randrange(2))] + [id_of(host)] * bool(
        service
    )
    named = {"_id": id_of(host, service), "name": service or host, "component": host, "parents": parents}
    given = {name: value for name, value in facts.items() if chance.random() < 0.6}
    return named | {"type": "resource" if service else "component"} | given


def test_a_scope_contains_the_entities_whose_alarms_the_same_search_finds(store):
    chance = random.Random(2015)
    stored = [some_entity(chance, host, service) for host in HOSTS for service in (None, "disk", "cpu", "x/y")]
    stored.append({"_id": connector_id("web1", "x"), "type": "connector", "name": "x", "team": "b"})
    stored[-5]["deleted"] = True
    store.entities.insert_many(stored)
    known = {entity["_id"]: entity for entity in stored}
    facts = {name: fields_of(entities.facts_of(name, known)) | {"open": True} for name in known}
    for text in (*TERMS, *(" ".join(chance.sample(TERMS, chance.randint(2, 3))) for _ in range(60))):
        meets = alarms.compile_matcher(read_object(alarms.AlarmQuery, {"q": text}, 0.0))
        wanted = {name for name in known if meets(facts[name])}
        scope = Scope((frozenset({selection.read(text, "")}),)).resolved(lambda each: members.find(store, each))
        assert {name for name in known if scope.holds(name)} == wanted, text
        lists = [Listing("entities", {}, "", entity="_id", host=host) for host in ("", "component")]
        for condition in (
            {"$expr": scope_expression(scope, "$_id")},
            *(restrict_to_scope(listing, {}, scope) for listing in lists),
        ):
            assert {document["_id"] for document in store.entities.find(condition)} == wanted, text


def test_a_scope_may_have_thousands_of_hosts_with_any_names(store):
    chance = random.Random(2015)
    names = sorted({"".join(chance.choices("ab.é(-|", k=chance.randint(1, 40))) for _ in range(6000)})
    chosen = Selection(frozenset(), Members(frozenset(names[::2] + names[1::4])))
    store.metric_names.insert_many({"_id": {"e": id_of(name, "disk"), "m": name}} for name in names)
    condition = restrict_to_scope(metrics.MetricQuery.LIST, {}, Scope((frozenset({chosen}),)))
    assert {document["_id"]["m"] for document in store.metric_names.find(condition)} == chosen.members.hosts


@pytest.fixture
def site(store):
    """Three hosts, with an event, a metric and a notification of a service of each."""
    now = time.time()
    for host, facts in {"a": {"team": "net", "tags": ["x"]}, "b": {"team": "db"}, "c": {}}.items():
        store.entities.insert_one({"_id": id_of(host), "type": "component", "name": host, "component": host} | facts)
        disk = id_of(host, "disk")
        log(store, [made(host, now, component=host, resource="disk", source_type="resource")], now)
        store.metric_names.insert_one({"_id": {"e": disk, "m": host}})
        store.notifications.insert_one({"_id": host, "entity_id": disk})
    return store


def found(site, text: str, scope: Scope | None = None) -> str:
    page = events.listing(site, read_object(events.EventQuery, {"q": text}, 0.0, within=scope))
    return "".join(sorted(row["_id"] for row in page.data))


def test_events_can_be_filtered_by_fields_of_their_entities(site):
    assert [found(site, search_text) for search_text in ("team:net", "team:net team:db", "-team:net", "team:x")] == [
        "a",
        "ab",
        "bc",
        "",
    ]
    assert found(site, "team:*", Scope((frozenset({"b", "c"}),))) == "b"


@pytest.mark.parametrize("asked", [{"team": "net"}, {"tag": "x"}])
def test_metrics_and_notifications_can_be_filtered_by_fields_of_their_entities(site, asked):
    [metric] = metrics.names(site, read_object(metrics.MetricQuery, asked, 0.0)).data
    [sent] = notifications.listing(site, read_object(notifications.NotificationQuery, asked, 0.0)).data
    assert metric["_id"]["m"] == sent["_id"] == "a"


def test_a_filter_that_matches_too_many_entities_is_rejected(site, monkeypatch):
    monkeypatch.setattr(members, "MAX_MEMBERS", 1)
    assert found(site, "team:net") == "a"
    with pytest.raises(InputError, match=r"team: .* more than 1 entities"):
        found(site, "team:*")
