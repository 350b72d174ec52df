"""Reading from a real MongoDB: what each filter finds, and that no list reads a whole collection."""

import dataclasses
import tracemalloc
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any

import pytest
from msgspec.structs import replace
from pymongo.collection import Collection

from canopsis.errors import InputError
from canopsis.store import alarms, dead_letters, entities, metrics, notifications
from canopsis.store.alarms import AlarmQuery
from canopsis.store.dead_letters import DeadLetterQuery
from canopsis.store.entities import EntityQuery
from canopsis.store.mongo import query
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Page, Paging
from canopsis.store.mongo.write import apply
from tests.servers.store.conftest import EXPLAINED, examined, explained, stages

START = datetime(2026, 1, 1, tzinfo=UTC)


def alarm(number: int, **fields: Any) -> Document:
    """Return an alarm: even ones open, every fourth of them acknowledged, states 0 to 3 in turn."""
    ack = {"author": "ann", "message": "mine", "t": 1.0} if number % 8 == 0 else None
    closed = {} if number % 2 == 0 else {"open": False, "resolved": 2000.0 + number}
    return {
        "_id": f"a{number:03d}",
        "rev": 1,
        "open": True,
        "entity_id": f"resource:host{number}/cpu",
        "source_type": "resource",
        "connector": "nagios" if number < 50 else "zabbix",
        "connector_name": "n1",
        "component": f"host{number}",
        "resource": "cpu",
        "state": number % 4,
        "status": 4 if number == 6 else 1,
        "output": f"Load is {number} (HIGH)",
        "created": 1000.0 + number,
        "updated": 1000.0 + number,
        "last_event": 1000.0 + number,
        "resolved": None,
        "ack": ack,
        "tags": ["db"] if number == 4 else [],
        "steps": [{"type": "stateinc", "t": 1.0, "author": "n", "message": "m", "value": 1, "e": "e1"}],
    } | closed | fields  # fmt: skip


@pytest.fixture(autouse=True)
def long_count_timeout(monkeypatch):
    """Extend the count timeout, so that only the count limit applies."""
    monkeypatch.setattr(query, "COUNT_SECONDS", 60.0)


@pytest.fixture
def filled(store):
    store.alarms.insert_many([alarm(number) for number in range(100)])
    return store


def ids(page: Page) -> list[Any]:
    return [document["_id"] for document in page.data]


def test_open_alarms_are_listed_newest_first(filled):
    page = alarms.listing(filled, AlarmQuery())
    assert page.total == 50
    assert page.exact
    assert ids(page) == [f"a{number:03d}" for number in range(98, -2, -2)]


def test_resolved_alarms_are_listed_most_recently_resolved_first(filled):
    page = alarms.listing(filled, AlarmQuery(show="resolved", paging=Paging(limit=3)))
    assert (page.total, ids(page)) == (50, ["a099", "a097", "a095"])


def test_show_all_lists_open_and_resolved_alarms(filled):
    assert alarms.listing(filled, AlarmQuery(show="all")).total == 100


def test_alarm_lists_omit_the_step_history(filled):
    assert "steps" not in alarms.listing(filled, AlarmQuery(paging=Paging(limit=1))).data[0]
    document = alarms.get(filled, "a001")
    assert document is not None
    assert len(document["steps"]) == 1


@pytest.mark.parametrize(
    ("filters", "expected"),
    [
        ({"state": [2], "paging": Paging(limit=2)}, ["a098", "a094"]),
        ({"status": [4]}, ["a006"]),
        ({"connector": "nagios", "paging": Paging(limit=1)}, ["a048"]),
        ({"connector_name": "n2"}, []),
        ({"component": "host10"}, ["a010"]),
        ({"component": "host11"}, []),
        ({"component": "host11", "show": "all"}, ["a011"]),
        ({"resource": "cpu", "paging": Paging(limit=1)}, ["a098"]),
        ({"entity_id": "resource:host12/cpu"}, ["a012"]),
        ({"acked": True, "paging": Paging(limit=2)}, ["a096", "a088"]),
        ({"acked": False, "paging": Paging(limit=2)}, ["a098", "a094"]),
        ({"tag": ["db"]}, ["a004"]),
        ({"tag": ["db", "other"]}, []),
        ({"since": 1010.0, "until": 1014.0}, ["a012", "a010"]),
        ({"search": "host4 high", "paging": Paging(limit=2)}, ["a048", "a046"]),
        ({"search": "(high) 88"}, ["a088"]),
        ({"search": ".*"}, []),
        ({"search": "DB"}, ["a004"]),
    ],
)
def test_alarm_filters_return_only_matching_alarms(filled, filters, expected):
    assert ids(alarms.listing(filled, AlarmQuery(**filters))) == expected


SORTS: dict[alarms.Show, tuple[str, ...]] = {
    "open": ("created", "state", "component"),
    "resolved": ("created", "resolved", "component"),
    "all": ("created", "component"),
}
ORDERS = [(show, sign + name) for show, names in SORTS.items() for name in names for sign in ("", "-")]


def paged(db: Store, query: AlarmQuery) -> list[Page]:
    """Return all pages of a list, following ``next``."""
    pages = [alarms.listing(db, query)]
    while pages[-1].next is not None:
        after = str(pages[-1].next)
        pages.append(alarms.listing(db, replace(query, paging=dataclasses.replace(query.paging, after=after))))
    return pages


@pytest.mark.parametrize(("show", "sort"), ORDERS)
def test_pagination_returns_each_alarm_once_in_every_sort_order(filled, show, sort):
    filled.alarms.update_many({"state": {"$gt": 1}}, {"$set": {"resource": None, "created": 5.0, "updated": 5.0}})
    pages = paged(filled, AlarmQuery(show=show, paging=Paging(limit=7, sort=sort)))
    assert {len(page.data) for page in pages[:-1]} == {7}
    documents = [document for page in pages for document in page.data]
    assert len({document["_id"] for document in documents}) == len(documents) == (100 if show == "all" else 50)
    values = [document[sort.lstrip("-")] for document in documents]
    assert values == sorted(values, key=lambda value: (value is not None, value), reverse=sort.startswith("-"))


def test_changes_between_pages_neither_repeat_nor_skip_other_alarms(filled):
    first = alarms.listing(filled, AlarmQuery(paging=Paging(limit=10)))
    filled.alarms.delete_many({"_id": {"$in": ids(first)}})
    filled.alarms.insert_one(alarm(200))
    second = alarms.listing(filled, AlarmQuery(paging=Paging(limit=10, after=str(first.next))))
    assert ids(second) == [f"a{number:03d}" for number in range(78, 58, -2)]


@pytest.mark.parametrize(("show", "sort"), [("resolved", "state"), ("all", "resolved"), ("open", "resolved")])
def test_every_alarm_list_supports_every_sort_order(filled, show, sort):
    documents = alarms.listing(filled, AlarmQuery(show=show, paging=Paging(sort=sort, limit=1000))).data
    values = [document.get(sort) or 0 for document in documents]
    assert values == sorted(values) != []


def test_a_cursor_from_another_sort_order_is_rejected(filled):
    page = alarms.listing(filled, AlarmQuery(paging=Paging(limit=10, sort="state")))
    for after in (str(page.next), "x", "bm9uZQ", "WzFd"):
        with pytest.raises(InputError, match=r"after: .* is not a cursor of this list in the order created"):
            alarms.listing(filled, AlarmQuery(paging=Paging(sort="created", after=after)))


def test_an_unsupported_sort_field_is_rejected(filled):
    with pytest.raises(InputError, match="sort"):
        alarms.listing(filled, AlarmQuery(paging=Paging(sort="steps")))


def test_limit_zero_returns_only_the_total(filled):
    page = alarms.listing(filled, AlarmQuery(state=[2], paging=Paging(limit=0)))
    assert (page.total, page.data) == (25, [])


def test_a_total_beyond_the_count_limit_is_marked_inexact(filled, monkeypatch):
    monkeypatch.setattr(query, "COUNT_LIMIT", 10)
    page = alarms.listing(filled, AlarmQuery(paging=Paging(limit=5)))
    assert (page.total, page.exact, len(page.data)) == (10, False, 5)


@pytest.mark.parametrize(("estimate", "total"), [(7, 20), (25_000, 25_000)])
def test_only_a_large_unfiltered_list_uses_the_estimated_count(store, monkeypatch, estimate, total):
    # A crash leaves a wrong estimate only now and then, so the test sets one.
    monkeypatch.setattr(Collection, "estimated_document_count", lambda _collection: estimate)
    store.dead_letters.insert_many([dead_letter(number) for number in range(20)])
    assert dead_letters.listing(store, DeadLetterQuery(paging=Paging(limit=5))).total == total


def test_a_slow_count_times_out_and_gives_an_inexact_total(filled, monkeypatch):
    monkeypatch.setattr(query, "COUNT_SECONDS", 0.00001)
    page = alarms.listing(filled, AlarmQuery(paging=Paging(limit=5)))
    assert (page.total, page.exact, len(page.data)) == (6, False, 5)


def test_open_alarms_are_looked_up_by_entity_id(filled):
    open_alarms = alarms.open_alarms(
        filled, [f"resource:host{number}/cpu" for number in (2, 3, 4)] + ["component:none"]
    )
    assert sorted(open_alarms) == ["resource:host2/cpu", "resource:host4/cpu"]
    assert open_alarms["resource:host2/cpu"].id == "a002"
    assert open_alarms["resource:host2/cpu"].steps[0].e == "e1"


def test_alarm_summaries_omit_steps_and_output(filled):
    (summary,) = alarms.summaries_by_ids(filled, ["a002", "none"])
    (whole,) = alarms.by_ids(filled, ["a002"])
    assert whole.steps
    assert whole.output
    assert summary == replace(whole, steps=[], written_by=[], output="", long_output="", initial_output="")


def test_the_due_alarm_query_returns_alarms_whose_timer_has_expired(filled):
    filled.alarms.update_many({"_id": {"$in": ["a004", "a006"]}}, {"$set": {"wake_at": 1009.0}})
    filled.alarms.update_one({"_id": "a002"}, {"$set": {"wake_at": 1008.0}})
    filled.alarms.update_one({"_id": "a008"}, {"$set": {"wake_at": 1010.0}})
    assert [alarm.id for alarm in alarms.find_due(filled, 1009.0)] == ["a002", "a004", "a006"]
    assert [alarm.id for alarm in alarms.find_due(filled, 1009.0, limit=1)] == ["a002"]
    assert alarms.find_due(filled, 0.0) == []


def test_the_due_alarm_query_uses_the_wake_time_index(watched):
    store, commands = watched
    store.alarms.insert_many([alarm(number, wake_at=1000.0 + number if number % 2 else None) for number in range(600)])
    commands.sent.clear()
    assert len(alarms.find_due(store, 1009.0, but={("a001", 1001.0), ("a003", 7.0)})) == 4
    command, _by_id = [command for command in commands.sent if command["command"] == "find"]
    asked = {"find": command["find"]} | {k: command[k] for k in EXPLAINED if k in command}
    plan = store.command("explain", asked, verbosity="executionStats")
    assert "by_wake_at" in str(plan["queryPlanner"]["winningPlan"])
    assert "SORT" not in set(stages(plan["queryPlanner"]))
    assert (plan["executionStats"]["nReturned"], plan["executionStats"]["totalDocsExamined"]) == (5, 5)
    assert plan["executionStats"]["totalKeysExamined"] <= 6


def test_the_timer_query_returns_the_open_alarms_with_a_timer(filled):
    filled.alarms.update_many({}, {"$unset": {"wake_at": ""}})
    filled.alarms.update_one({"_id": "a000"}, {"$set": {"open": True, "wake_at": 5.0}})
    assert [alarm.id for alarm in alarms.with_timers(filled)] == ["a000"]


def test_open_alarms_are_counted_by_state_acknowledgement_and_snooze(filled):
    filled.alarms.update_one({"_id": "a002"}, {"$set": {"snooze": {"author": "ann"}}})
    standing = alarms.count_open_by_state(filled)
    counts = {(group.state, group.acknowledged, group.snoozed): group.count for group in standing}
    assert counts == {(0, True, False): 13, (0, False, False): 12, (2, False, False): 24, (2, False, True): 1}
    assert min(group.oldest for group in standing) == alarm(0)["created"]
    filled.alarms.update_one({"_id": "a002"}, {"$set": {"maintenance": {"window": "w"}}})
    filled.alarms.update_many({"_id": {"$in": ["a006", "a010"]}}, {"$set": {"pending_until": 5.0}})
    counts = {(group.maintenance, group.pending, group.count) for group in alarms.count_open_by_state(filled)}
    assert {row for row in counts if any(row[:2])} == {(True, False, 1), (False, True, 2)}


PART = {"component": "h1", "parents": ["component:h1"]}


@pytest.fixture
def things(store):
    documents = [
        {"_id": "component:h1", "type": "component", "name": "h1", "connectors": ["c/n"], "parents": []},
        {"_id": "resource:h1/cpu", "type": "resource", "name": "cpu", **PART, "connectors": ["c/n"]},
        {"_id": "resource:h1/mem", "type": "resource", "name": "mem", **PART, "connectors": ["d/n"]},
        {"_id": "connector:c/n", "type": "connector", "name": "n", "connectors": [], "parents": []},
    ]  # fmt: skip
    store.entities.insert_many(documents)
    return store


@pytest.mark.parametrize(
    ("filters", "expected"),
    [
        ({}, ["component:h1", "connector:c/n", "resource:h1/cpu", "resource:h1/mem"]),
        ({"type": "resource"}, ["resource:h1/cpu", "resource:h1/mem"]),
        ({"name": "cpu"}, ["resource:h1/cpu"]),
        ({"component": "h1", "connector": "d/n"}, ["resource:h1/mem"]),
        ({"parent": ["component:h1"], "paging": Paging(sort="-name")}, ["resource:h1/mem", "resource:h1/cpu"]),
        ({"search": "h1 CP"}, ["resource:h1/cpu"]),
    ],
)
def test_entity_filters_return_only_matching_entities(things, filters, expected):
    assert ids(entities.listing(things, EntityQuery(**filters))) == expected


def test_entity_lookups_return_only_existing_entities(things):
    assert sorted(entities.by_ids(things, ["component:h1", "component:h2"])) == ["component:h1"]
    assert entities.get(things, "connector:c/n") is not None
    assert entities.get(things, "connector:d/n") is None


def dead_letter(number: int, **fields: Any) -> Document:
    return {
        "_id": f"d{number}",
        "engine": "cleaner_events" if number % 2 else "alarm",
        "reason": "not JSON",
        "field": "",
        "received": START + timedelta(days=3650, seconds=number),
        "body": b"\xff\x00",
    } | fields  # fmt: skip


def test_dead_letters_can_be_filtered_by_engine_and_field(store):
    store.dead_letters.insert_many(
        [dead_letter(number) for number in range(6)] + [dead_letter(9, field="state", reason="state: 7 is refused")]
    )
    assert ids(dead_letters.listing(store, DeadLetterQuery(engine="alarm"))) == ["d4", "d2", "d0"]
    assert ids(dead_letters.listing(store, DeadLetterQuery(field="state"))) == ["d9"]
    assert ids(dead_letters.listing(store, DeadLetterQuery(search="7 refused"))) == ["d9"]
    assert "body" not in dead_letters.listing(store, DeadLetterQuery()).data[0]
    document = dead_letters.get(store, "d1")
    assert document is not None
    assert document["body"] == b"\xff\x00"


def test_marking_a_dead_letter_as_replayed_records_the_user(store):
    store.dead_letters.insert_many([dead_letter(1), dead_letter(2)])
    assert dead_letters.mark_replayed(store, {"_id": "d1"}, "ann")
    assert dead_letters.mark_replayed(store, {"_id": "d1"}, "bob")
    assert not dead_letters.mark_replayed(store, {"_id": "d7"}, "ann")
    document = dead_letters.get(store, "d1")
    assert document is not None
    assert (document["replayed_by"], document["replays"]) == ("bob", 2)
    assert isinstance(document["replayed"], datetime)
    assert ids(dead_letters.listing(store, DeadLetterQuery(replayed=True))) == ["d1"]
    assert ids(dead_letters.listing(store, DeadLetterQuery(replayed=False))) == ["d2"]


NOW = datetime.now(UTC).timestamp() // 3600 * 3600
HOST = "component:h"


@pytest.fixture
def named(store):
    known = [(HOST, "load", "s"), (HOST, "a.b $c", None), ("component:i", "load", "s"), ("component:i", "a.b $c", None)]
    apply(store, {"metric_names": [metrics.name(*metric) for metric in known]})
    return store


def test_metric_names_are_listed_with_their_units_and_can_be_filtered(named):
    page = metrics.names(named, metrics.MetricQuery())
    assert page.total == 4
    page = metrics.names(named, metrics.MetricQuery(entity_id=HOST))
    assert page.data == [{"_id": {"e": HOST, "m": "a.b $c"}, "u": None}, {"_id": {"e": HOST, "m": "load"}, "u": "s"}]
    page = metrics.names(named, metrics.MetricQuery(search="i LOAD"))
    assert [metric["_id"]["e"] for metric in page.data] == ["component:i"]


def test_omitted_fields_do_not_count_toward_the_page_size_limit(store):
    store.dead_letters.insert_many(dead_letter(n) | {"body": b"x" * 3_000_000} for n in range(3))
    page = dead_letters.listing(store, DeadLetterQuery())
    assert (len(page.data), page.next) == (3, None)


def test_a_document_over_the_memory_budget_is_not_fetched(watched):
    store, commands = watched
    store.dead_letters.insert_one(dead_letter(1) | {"body": b"x" * 3_000_000})

    def refuse(size: int):
        raise MemoryError(size)

    for read in (
        lambda: dead_letters.listing(store, DeadLetterQuery(paging=Paging(weigh=refuse))),
        lambda: dead_letters.get(store, "d1", refuse),
    ):
        commands.sent.clear()
        with pytest.raises(MemoryError):
            read()
        assert len(commands.names()) == 1


@pytest.mark.long
def test_aggregating_metric_points_does_not_hold_them_all_in_memory(store):
    hours, end = 20, int(NOW * 1000)
    points = {str(offset): 1.0 for offset in range(0, metrics.HOUR_MS, 500)}
    store.metrics_hourly.insert_many(
        {"_id": {"e": HOST, "m": "load", "h": end - n * metrics.HOUR_MS}, "p": points, "at": datetime.now(UTC)}
        for n in range(hours)
    )
    apply(store, {"metric_names": [metrics.name(HOST, "load")]})
    tracemalloc.start()
    try:
        since = NOW - hours * 3600
        series = metrics.window(store, HOST, "load", since, NOW + 3600, interval=3600.0, aggregate="count")
        with pytest.raises(InputError, match="interval"):
            metrics.window(store, HOST, "load", since, NOW + 3600)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert series is not None
    assert sum(value for _, value in series.points) == hours * 7200
    assert peak < 16 << 20


Call = Callable[[Store], object]

INDEXED: dict[str, Call] = {
    "open alarms": lambda db: alarms.listing(db, AlarmQuery()),
    "resolved alarms": lambda db: alarms.listing(db, AlarmQuery(show="resolved")),
    "all alarms": lambda db: alarms.listing(db, AlarmQuery(show="all", paging=Paging(limit=5))),
    "open alarms of a state": lambda db: alarms.listing(db, AlarmQuery(state=[2], paging=Paging(limit=5))),
    "alarms of an entity": lambda db: alarms.listing(db, AlarmQuery(show="all", entity_id="component:h")),
    "alarms of a component": lambda db: alarms.listing(db, AlarmQuery(component="h", search="x")),
    "open alarms of entities": lambda db: alarms.open_alarms(db, ["component:h"]),
    "due alarms": lambda db: alarms.find_due(db, 1.0),
    "perhaps mistimed alarms": alarms.with_timers,
    "count of open alarms": alarms.count_open_by_state,
    "count of notifications that wait": notifications.count_waiting,
    "entities": lambda db: entities.listing(db, EntityQuery()),
    "entities of a type": lambda db: entities.listing(db, EntityQuery(type="resource", paging=Paging(sort="name"))),
    "entities of a component": lambda db: entities.listing(db, EntityQuery(component="h")),
    "children": lambda db: entities.listing(db, EntityQuery(parent=["component:h"])),
    "known entities": lambda db: entities.by_ids(db, ["a", "b"]),
    "dead letters": lambda db: dead_letters.listing(db, DeadLetterQuery()),
    "dead letters of an engine": lambda db: dead_letters.listing(db, DeadLetterQuery(engine="alarm")),
    "names": lambda db: metrics.names(db, metrics.MetricQuery()),
    "names of an entity": lambda db: metrics.names(db, metrics.MetricQuery(entity_id=HOST)),
}
"""The frequent queries of the API and the engines, by purpose."""

SORTS_FEW = {"entities of a component", "children", "alarms of a component"}
"""The queries that may sort in memory, because their results are small."""


@pytest.mark.parametrize("what", sorted(INDEXED))
def test_no_query_needs_a_collection_scan_or_an_in_memory_sort(watched, what):
    fill_some(watched[0])
    query_plans = explained(watched, INDEXED[what])
    assert query_plans, f"{what} read nothing: {watched[1].names()}"
    for asked, plan in query_plans:
        assert "COLLSCAN" not in plan, f"{what}: {asked}"
        assert plan & {"IXSCAN", "EXPRESS_IXSCAN", "EXPRESS_IDHACK", "IDHACK", "EOF", "COUNT_SCAN"}, f"{what}: {plan}"
        if what not in SORTS_FEW:
            assert "SORT" not in plan, f"{what} sorts in memory: {asked}"


@pytest.mark.parametrize(("show", "sort"), ORDERS)
def test_a_later_page_of_alarms_does_not_scan_the_earlier_pages(watched, monkeypatch, show, sort):
    monkeypatch.setattr(query, "COUNT_LIMIT", 10)
    watched[0].alarms.insert_many([alarm(number) for number in range(600)])
    pages = paged(watched[0], AlarmQuery(show=show, paging=Paging(limit=100, sort=sort)))
    for page in pages[:-1]:
        following = AlarmQuery(show=show, paging=Paging(limit=10, sort=sort, after=str(page.next)))
        assert sum(examined(watched, partial(alarms.listing, query=following))) <= 60


def fill_some(store: Store):
    """Put enough into each collection for the planner to choose as it would on a site."""
    store.alarms.insert_many([alarm(number) for number in range(60)])
    store.dead_letters.insert_many([dead_letter(number) for number in range(20)])
    names = [metrics.name(f"component:{letter}", "load") for letter in "fghij"] + [metrics.name(HOST, "load")]
    apply(store, {"metric_names": names[:5]})
    store.entities.insert_many(
        [{"_id": f"e{n}", "type": "resource", "name": f"n{n}", "component": "h"} for n in range(20)]
    )


@pytest.mark.parametrize(
    ("what", "budget"),
    [
        ("open alarms", ["find", "aggregate"]),
        ("open alarms of entities", ["find"]),
        ("known entities", ["find"]),
        ("alarms of an entity", ["find", "aggregate"]),
    ],
)
def test_each_query_stays_within_its_budget_of_database_commands(watched, what, budget):
    store, commands = watched
    fill_some(store)
    commands.sent.clear()
    INDEXED[what](store)
    assert len(commands.names()) <= len(budget)
    assert all(name in budget for name in commands.names())


@pytest.mark.parametrize(
    ("wanted", "index"),
    [
        (AlarmQuery(parent=["n2"]), "by_parents"),
        (AlarmQuery(team=["n2"]), "by_team"),
        (AlarmQuery(team=["n2", "n3"]), "by_team"),
        (AlarmQuery(owner=["n2"]), "by_owner"),
        (AlarmQuery(infos=[("site", "n2")]), "by_infos"),
    ],
)
def test_the_query_for_alarms_by_a_fact_of_their_entity_uses_its_index(watched, wanted, index):
    store, commands = watched
    names = (f"n{number % 100}" for number in range(600))
    facts = ({"parents": [name], "team": name, "owner": name, "infos": {"site": name}} for name in names)
    store.alarms.insert_many([alarm(number, **fields) for number, fields in enumerate(facts)])
    commands.sent.clear()
    alarms.listing(store, wanted)
    match = next(command for command in commands.sent if command["command"] == "aggregate")["pipeline"][0]["$match"]
    asked = {"find": "alarms", "filter": match, "sort": {"created": -1, "_id": -1}, "limit": 51}
    assert index in str(store.command("explain", asked)["queryPlanner"]["winningPlan"])
