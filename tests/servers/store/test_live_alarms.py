"""The in-memory filter of live streams agrees with the database for random queries."""

import random
from typing import Any

from canopsis.core.entities.scope import Scope
from canopsis.store import alarms
from canopsis.store.alarms import AlarmQuery
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Paging

NAMES = (
    "web1",
    "web2",
    "WEB1",
    "db.1",
    "db-1",
    "Straße",
    "STRASSE",
    "café",
    "CAFÉ",
    "k\u212a",
    "a b",
    "a|b",
    "(x",
    "%2F",
)
WORDS = (*NAMES, "e", "É", "ss", "K", ".", "1", "b c", "[", "\\", "é web", "W*1", "*a*É")
PATTERNS = ("web*", "*", "db.1", "*/disk", "web1/d*", "café", "a|b", "(x/*")


def some_alarm(chance: random.Random, number: int) -> Document:
    """Return an alarm; fields that an alarm need not have are left out now and then."""
    component, resource = chance.choice(NAMES), chance.choice(["disk", "cpu", "Disk"])
    document: Document = {
        "open": chance.random() < 0.6,
        "entity_id": f"resource:{component}/{resource}",
        "state": chance.randrange(4),
        "status": chance.randrange(6),
        "connector": chance.choice(NAMES),
        "connector_name": chance.choice(NAMES),
        "component": component,
        "resource": resource,
        "output": " ".join(chance.choices(WORDS, k=3)),
        "created": float(chance.randrange(10)),
        "ack": chance.choice([None, {"author": "ann", "message": "", "t": 1.0}]),
        "snooze": chance.choice([None, {"until": 5.0}]),
        "tags": chance.sample(NAMES, chance.randrange(3)),
    }
    optional = ("resource", "ack", "snooze", "tags", "output")
    kept = {name: value for name, value in document.items() if name not in optional or chance.random() < 0.9}
    return {"_id": f"a{number}"} | kept


def some_query(chance: random.Random) -> AlarmQuery:
    """Return a random query with one to three filters, with or without a scope."""
    component = chance.choice(NAMES)
    asked: dict[str, Any] = {
        "state": chance.sample(range(4), 2),
        "status": [chance.randrange(6)],
        "connector": chance.choice(NAMES),
        "connector_name": chance.choice(NAMES),
        "component": chance.choice([component, *PATTERNS]),
        "resource": "disk",
        "entity_id": f"resource:{component}/disk",
        "acked": chance.random() < 0.5,
        "snoozed": chance.random() < 0.5,
        "tag": [chance.choice(NAMES + PATTERNS)],
        "search": " ".join(chance.choices(WORDS, k=chance.randrange(1, 3))),
        "since": float(chance.randrange(10)),
        "until": float(chance.randrange(10)),
    }
    given = {name: asked[name] for name in chance.sample(list(asked), chance.randrange(1, 4))}
    sides = [frozenset(chance.sample(PATTERNS, 2)) for _ in range(chance.randrange(3))]
    within = Scope(tuple(sides)) if sides else None
    return AlarmQuery(show=chance.choice(["open", "resolved", "all"]), paging=Paging(within=within), **given)


def test_the_in_memory_filter_matches_the_same_alarms_as_the_database(store):
    chance = random.Random(2015)
    documents = [some_alarm(chance, number) for number in range(300)]
    store.alarms.drop_indexes()  # an entity has several open ones here
    store.alarms.insert_many(documents)
    # The stream filters alarms in the form that lists have, with the worst state of a resolved one.
    listed = alarms.list_by_ids(store, [document["_id"] for document in documents]).values()
    found_any = 0
    for query in [some_query(chance) for _ in range(500)]:
        within, meets, may_meet = (
            query.paging.within,
            alarms.compile_matcher(query),
            alarms.compile_immutable_matcher(query),
        )
        seen = [alarm for alarm in listed if within is None or within.holds(alarm["entity_id"])]
        matched_ids = {alarm["_id"] for alarm in seen if meets(alarm)}
        assert matched_ids == set(alarms.matching_ids(store, query, 1000)), query
        assert matched_ids <= {alarm["_id"] for alarm in seen if may_meet(alarm)}, query
        found_any += bool(matched_ids)
    assert found_any > 100
