"""Rules, scopes and searches find the same hosts, and stored ones keep their meaning."""

import time

import msgspec
import pytest

from canopsis.api.http.arguments import read_object
from canopsis.core.decoding.normalise import normalise
from canopsis.core.entities.scope import Scope
from canopsis.core.event_types.check import open_alarm
from canopsis.core.matching import pattern
from canopsis.engines.eventstore import EventStore
from canopsis.runtime.context import StoreContext
from canopsis.runtime.contract import Batch
from canopsis.store import alarms
from canopsis.store.history import events
from canopsis.store.mongo.write import apply

NOW = time.time()
SENT = {
    "a": {"component": "par-web", "resource": "disk", "output": "Disque saturé", "tags": ["team:web"]},
    "b": {"component": "par-db.1", "connector_name": "other"},
    "c": {"component": "PAR-dbx1", "resource": "load"},
    "d": {"component": "spar-web"},
    "e": {"component": "par-*"},
    "L": {"component": "lyon", "event_type": "log"},
}
COMMON = {"connector": "nagios", "connector_name": "main", "state": 2, "output": "down"}
EVENTS = [normalise(COMMON | own | {"event_id": name}, NOW) for name, own in SENT.items()]


@pytest.fixture
def find(store):
    """Return a function that gives the ids of the alarms and of the events that a view's parameters find."""
    apply(store, EventStore().process(Batch(EVENTS), StoreContext(store, NOW)).write)
    store.alarms.insert_many(
        msgspec.to_builtins(open_alarm(event, NOW).alarm) | {"_id": event.event_id} for event in EVENTS[:-1]
    )

    def found(view, scope=None):
        lists = (alarms.listing, alarms.AlarmQuery), (events.listing, events.EventQuery)
        pages = [listing(store, read_object(kind, view, NOW, within=scope)) for listing, kind in lists]
        return tuple("".join(sorted(document["_id"] for document in page.data)) for page in pages)

    return found


def by_rule(wanted):
    return "".join(event.event_id for event in EVENTS if pattern.compile(wanted)(event))


@pytest.mark.parametrize(("name", "ids"), [("par-*", "abe"), ("*-web", "ad"), ("*db.1", "b"), ("par-web", "a")])
def test_a_name_pattern_matches_the_same_hosts_in_rules_searches_and_scopes(find, name, ids):
    assert by_rule({"component": {"$like": name}}) == ids
    assert find({"q": f"host:{name}"}) == find({}, Scope((frozenset({name}),))) == (ids, ids)


def test_alarms_and_events_support_the_same_filter_fields(find):
    assert find({"tag": "team:*"}) == ("a", "a")
    assert find({"connector_name": "other"}) == ("b", "b")


def test_an_asterisk_in_a_stored_rule_is_not_a_wildcard():
    assert by_rule({"component": "par-*"}) == by_rule({"component": {"$in": ["par-*"]}}) == "e"
    assert by_rule({"component": {"$regex": "par-*"}}) == "abde"


def test_a_stored_scope_may_have_more_wildcards_than_a_search(find):
    assert find({}, Scope((frozenset({"p*a*r**w*/d*"}),))) == ("a", "a")


@pytest.mark.parametrize(
    ("view", "of_alarms", "of_events"),
    [
        ({"search": "SATURÉ p*web"}, "a", "a"),
        ({"search": "db.1"}, "b", "b"),
        ({"search": "other"}, "b", ""),
        ({"resource": "*"}, "ac", "Labcde"),
        ({"state": 2}, "abcde", "abcde"),
        ({"not": "state:critical"}, "", "L"),
        ({"not": ["host:par-*", "load"]}, "d", "Ld"),
        ({"not": "entity_id:component:*"}, "abcde", "ac"),
    ],
)
def test_a_view_saved_by_an_earlier_release_returns_the_same_results(find, view, of_alarms, of_events):
    assert find(view) == (of_alarms, of_events)


def test_a_wildcard_search_uses_its_literal_prefix_to_limit_the_index_scan(store):
    store.alarms.insert_many({"open": True, "entity_id": str(at), "component": f"site{at}-db"} for at in range(100))
    plan = store.alarms.find(alarms.condition(alarms.AlarmQuery(component="site7-*"))).explain()
    assert plan["executionStats"]["nReturned"] == 1
    assert plan["executionStats"]["totalKeysExamined"] < 5
