"""Queries on the event log in a real MongoDB, also during compaction and merging."""

import time
from collections.abc import Callable
from typing import Any

import pytest

from canopsis.core.decoding.normalise import normalise
from canopsis.core.events.event import Event, to_document
from canopsis.engines.eventstore import EventStore
from canopsis.engines.perfdata import Perfdata
from canopsis.errors import InputError
from canopsis.runtime.context import StoreContext
from canopsis.runtime.contract import Batch, Effects
from canopsis.store import metrics
from canopsis.store.coordination import leases
from canopsis.store.history import event_log, events, segments
from canopsis.store.history.events import EventQuery
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.query import Page, Paging
from canopsis.store.mongo.write import apply
from tests.servers.store.conftest import explained, plans, values

NOW = time.time() // 3600 * 3600 - 1800
"""Half past the previous hour. It must be recent, because MongoDB deletes documents past their retention."""

HOST = "component:host"


def event(name: str, timestamp: float, **fields: Any) -> Event:
    raw = {"connector": "c", "connector_name": "n", "component": "host", "state": 0, "event_id": name}
    normalised_event = normalise(raw | {"timestamp": timestamp} | fields, timestamp + 1e6)
    assert normalised_event.timestamp == timestamp
    return normalised_event


def log(store: Store, *batch: Event, received: float | None = None):
    """Store a batch as the engines do."""
    moment = max(batch_event.timestamp for batch_event in batch) if received is None else received
    context = StoreContext(store, moment)
    for engine in (Perfdata(8), EventStore()):
        apply(store, engine.process(Batch(batch), context).write)


def beat(store: Store, engine: Any, now: float) -> list[Effects]:
    """Run the periodic task until it is idle, and return the effects of each run."""
    done: list[Effects] = []
    while not done or done[-1].more:
        done.append(engine.beat(now, StoreContext(store, now)))
        apply(store, done[-1].write)
    return done


def ids(page: Page) -> list[str]:
    return [document["_id"] for document in page.data]


def walk(store: Store, limit: int, between: Callable[[], object] = lambda: None, **query: Any) -> list[str]:
    """Return the ids of all pages of a list."""
    event_ids: list[str] = []
    after, sort = "", query.pop("sort", "")
    while True:
        page = events.listing(store, EventQuery(**query, paging=Paging(0, limit, sort, after=after)))
        event_ids += ids(page)
        assert page.next is None or isinstance(page.next, str)
        if page.next is None:
            return event_ids
        after = page.next
        between()


@pytest.fixture
def history(store):
    """A hundred events, ten a batch, over five hosts, a minute apart."""
    made = [
        event(
            f"e{at}",
            NOW - 6000 + 60 * at,
            component=f"host{at % 5}",
            resource="cpu",
            event_type="check" if at % 2 else "log",
            output=f"value {at}",
            **({"state": at % 4} if at % 2 else {"state": None}),
        )
        for at in range(100)
    ]
    for begin in range(0, 100, 10):
        log(store, *made[begin : begin + 10])
    return store


@pytest.mark.parametrize(
    ("filters", "expected"),
    [
        ({}, ["e99", "e98", "e97"]),
        ({"event_type": ["log"]}, ["e98", "e96", "e94"]),
        ({"entity_id": "resource:host2/cpu"}, ["e97", "e92", "e87"]),
        ({"component": "host2", "resource": "cpu"}, ["e97", "e92", "e87"]),
        ({"component": "host1", "state": [3]}, ["e91", "e71", "e51"]),
        ({"connector": "c", "resource": "mem"}, []),
        ({"search": "VALUE 49"}, ["e49"]),
        ({"since": NOW - 6000 + 600, "until": NOW - 6000 + 720}, ["e11", "e10"]),
        ({"entity_id": "resource:host0/cpu", "until": NOW - 6000 + 360}, ["e5", "e0"]),
    ],
)
def test_filters_return_only_matching_events(history, filters, expected):
    page = events.listing(history, EventQuery(**filters, paging=Paging(limit=3)))
    assert ids(page) == expected
    assert page.exact == (page.next is None)
    assert page.total >= len(expected)


def test_limit_zero_returns_only_the_total(history):
    page = events.listing(history, EventQuery(event_type=["log"], paging=Paging(limit=0)))
    assert (page.data, page.total, page.exact, page.next) == ([], 50, True, None)


@pytest.mark.parametrize("limit", [1, 3, 10, 99, 100, 1000])
def test_pages_have_every_event_once(history, limit):
    newest_first = [f"e{at}" for at in reversed(range(100))]
    assert walk(history, limit) == newest_first
    assert walk(history, limit, sort="received") == newest_first[::-1]
    of_host = [name for name in newest_first if int(name[1:]) % 5 == 3]
    assert walk(history, limit, entity_id="resource:host3/cpu") == of_host
    assert walk(history, limit, entity_id="resource:host3/cpu", sort="timestamp") == of_host[::-1]


def test_pages_have_every_event_once_while_segments_are_merged(history):
    newest_first = [f"e{at}" for at in reversed(range(100))]

    def merge():
        beat(history, EventStore(), NOW + 8000)

    assert walk(history, 7, merge) == newest_first
    assert history.event_log.count_documents({}) == 3, "one an hour"
    assert walk(history, 7) == newest_first
    assert walk(history, 7, sort="received") == newest_first[::-1]
    of_host = [name for name in newest_first if int(name[1:]) % 5 == 3]
    assert walk(history, 7, entity_id="resource:host3/cpu") == of_host


def test_a_search_that_times_out_returns_a_cursor_to_continue(history, monkeypatch):
    monkeypatch.setattr(events, "SEARCH_SECONDS", 0.0)
    page = events.listing(history, EventQuery(search="value 49"))
    assert (page.data, page.exact) == ([], False)
    assert page.next
    assert walk(history, 5, search="value 49") == ["e49"]
    assert walk(history, 5, entity_id="resource:host4/cpu", search="value 49") == ["e49"]


def test_a_slow_search_continues_until_its_first_match(history, monkeypatch):
    monkeypatch.setattr(events, "SEARCH_SECONDS", 1e-9)
    monkeypatch.setattr(events, "FIRST_MATCH_FACTOR", 1e12)
    assert [event["_id"] for event in events.listing(history, EventQuery(search="value 49")).data] == ["e49"]


def test_a_slow_search_continues_for_a_client_that_cannot_follow_a_cursor(history, monkeypatch):
    monkeypatch.setattr(events, "SEARCH_SECONDS", 0.0)
    page = events.listing(history, EventQuery(search="value 49", paging=Paging(can_resume=False)))
    assert [event["_id"] for event in page.data] == ["e49"]


def test_events_of_an_entity_are_ordered_by_timestamp(store):
    times = {"a": NOW - 90, "late": NOW - 4000, "b": NOW - 80, "c": NOW - 80}
    for name, timestamp in times.items():
        log(store, event(name, timestamp), event(f"x{name}", timestamp, component="other"), received=NOW)
    assert walk(store, 1, entity_id=HOST) == ["c", "b", "a", "late"]
    assert walk(store, 1, entity_id=HOST, sort="timestamp") == ["late", "a", "b", "c"]


def test_listing_across_years_without_events_needs_few_queries(watched):
    store, commands = watched
    for name, timestamp in (("new", NOW), ("old", 1_000_000_000.0), ("other", 1_300_000_000.0)):
        log(store, event(name, timestamp, component="x" if name == "other" else "host"), received=NOW)
    commands.sent.clear()
    assert walk(store, 50, entity_id=HOST) == ["new", "old"]
    assert walk(store, 50, entity_id=HOST, sort="timestamp") == ["old", "new"]
    assert walk(store, 50, entity_id="component:nobody") == []
    assert len(commands.sent) < 300


def test_legacy_offset_paging_still_works(store):
    for at in range(5):
        log(store, event(f"e{at}", NOW + at))
    assert ids(events.listing(store, EventQuery(paging=Paging(skip=3, sort="-timestamp")))) == ["e1", "e0"]
    assert ids(events.listing(store, EventQuery(paging=Paging(skip=7)))) == []


def test_an_invalid_cursor_is_rejected(store):
    for wrong in ("x", "nan?/a"):
        with pytest.raises(InputError, match="'next' from the previous page"):
            events.listing(store, EventQuery(paging=Paging(after=wrong)))


def test_large_events_reduce_the_page_size(store):
    for at in range(5):
        log(store, event(f"e{at}", NOW + at, extra={"x": "y" * 1_000_000}))
    page = events.listing(store, EventQuery())
    assert (ids(page), page.next is not None) == (["e4", "e3", "e2", "e1"], True)
    newest_first = ["e4", "e3", "e2", "e1", "e0"]
    assert walk(store, 50) == newest_first
    assert walk(store, 50, entity_id=HOST) == newest_first
    assert walk(store, 50, entity_id=HOST, sort="timestamp") == newest_first[::-1]


def test_an_event_is_read_back_as_it_came(store):
    sent = event("one", NOW, extra={"a.b": 1, "$c": {"": [1, None]}}, output="é\ud83d\ude00"[:1], tags=["t"])
    log(store, sent, received=NOW + 2)
    logged_event = event_log.get(store, "one")
    assert logged_event is not None
    assert logged_event.pop("received").timestamp() == NOW + 2
    assert logged_event == to_document(sent)
    assert logged_event["extra"] == {"a.b": 1, "$c": {"": [1, None]}}


def test_an_event_is_found_by_its_id_whatever_its_time(store):
    ages = {"new": 0.0, "hours": 7200.0, "month": 30 * 86400.0, "years": 4e8}
    for name, age in ages.items():
        log(store, event(name, NOW - age), received=NOW)
    of_its_time = f"{int((NOW - 50) * 1000):012x}7{'0' * 3}8{'0' * 15}"
    log(store, event(of_its_time, NOW - 9e6), received=NOW)
    assert [event_log.get(store, name) is not None for name in (*ages, of_its_time, "none")] == [True] * 5 + [False]
    assert event_log.get(store, "none") is None
    store.event_log.delete_many({})
    assert event_log.get(store, "new") is None


def test_an_id_lookup_across_years_without_events_needs_few_queries(watched):
    store, commands = watched
    of_the_year_10889 = "f" * 12 + "7fff8" + "f" * 15
    log(store, event("new", NOW), event("old", NOW - 8e8), event(of_the_year_10889, NOW), received=NOW)
    commands.sent.clear()
    assert event_log.get(store, "none") is None
    assert len(commands.names()) < 60


def test_stored_events_are_found_by_id_and_timestamp(store):
    beginning = NOW - 1800
    log(store, event("a", NOW), event("b", beginning - 5), event("c", NOW, event_type="ack", author="me"))
    named = [("a", NOW + 60), ("b", beginning + 60), ("c", NOW), ("none", NOW), ("a", NOW - 7200)]
    assert set(event_log.contents(store, named[:4])) == {"a", "b", "c"}
    assert event_log.contents(store, named[4:]) == {}, "two hours before it is another's"
    assert event_log.contents(store, [("a", NOW)])["a"][:3] == ("check", HOST, 0)


def test_newest_checks_returns_the_latest_check_of_each_entity(store):
    for begin in reversed(range(0, 500, 50)):
        log(
            store,
            *(event(f"n{at}", NOW - at, component=f"c{at % 50}") for at in range(begin, begin + 50)),
            received=NOW - begin / 100,
        )
    measures = [event(f"p{at}", NOW, component="c0", event_type="perf", perf_data="a=1", state=None) for at in range(9)]
    for perf_event in (
        *measures,
        event("q", NOW, component="measured", event_type="perf", perf_data="a=1", state=None),
    ):
        log(store, perf_event, received=NOW + 1)
    since = {f"component:c{at}": NOW - 600 for at in range(50)} | {"component:measured": NOW, "component:none": 0.0}
    expected = {f"component:c{at}": NOW - at for at in range(50)}
    assert event_log.newest_checks(store, since, NOW) == expected
    assert event_log.newest_checks(store, {"component:c3": NOW - 600}, NOW - 10) == {"component:c3": NOW - 53}


def measured(name: str, timestamp: float, value: float, **fields: Any) -> Event:
    items = [{"metric": "load", "value": value, "unit": "s"}, {"metric": "a.b $c", "value": 1.0}]
    return event(name, timestamp, perf_data_array=items, **fields)


@pytest.fixture
def series(store):
    """Two hours of one host's metrics, one point a minute, in batches shared with another host."""
    for at in range(120):
        moment = NOW - 7200 + 60 * at
        log(store, measured(f"k{at}", moment, float(at)), measured(f"o{at}", moment, -1.0, component="other"))
    return store


def points(store: Store, metric: str = "load", since: float = NOW - 8000) -> list[tuple[float, float]]:
    window = metrics.window(store, HOST, metric, since, NOW + 10)
    assert window is not None
    return window.points


def test_a_metric_window_returns_the_points_in_its_time_range(series):
    window = metrics.window(series, HOST, "load", NOW - 7200, NOW - 7030)
    assert window == metrics.Series(HOST, "load", "s", [(NOW - 7200, 0.0), (NOW - 7140, 1.0), (NOW - 7080, 2.0)])
    assert [value for _, value in points(series, "a.b $c")] == [1.0] * 120
    assert metrics.window(series, HOST, "none", 0, NOW) is None
    assert metrics.window(series, "component:none", "load", 0, NOW) is None


def test_an_interval_aggregates_metric_points_into_buckets(series):
    window = metrics.window(series, HOST, "load", NOW - 7200, NOW, interval=3600.0, aggregate="max")
    assert window is not None
    assert [value for _, value in window.points] == [29.0, 89.0, 119.0]


def test_compaction_and_merging_do_not_change_metric_results(series):
    before = points(series)
    assert len(before) == 120
    hourly = Perfdata(8).beat(NOW + 2500, StoreContext(series))
    apply(series, {name: writes for name, writes in hourly.write.items() if name == "metrics_hourly"})
    assert points(series) == before, "a point that stands in both counts once"
    for engine in (Perfdata(8), EventStore()):
        beat(series, engine, NOW + 2500)
        assert points(series) == before
    assert series.metrics_hourly.count_documents({}) == 3 * 4
    assert series.event_log.count_documents({}) == 3
    assert series.event_log.count_documents({"v": {"$ne": b""}}) == 0, "values are kept once"


def test_merging_pauses_while_new_events_wait(series, monkeypatch):
    monkeypatch.setattr("canopsis.engines.event_log_upkeep.SEGMENTS_AT_ONCE", 10)
    monkeypatch.setattr(leases, "_BACKLOG_REPORT_SECONDS", 600.0)
    leases.announce(series, "worker", "a", 1, {"state": "running", "waited": 9.0})
    beat(series, EventStore(), NOW + 2500)
    assert series.event_log.count_documents({}) == 120 - 9
    leases.announce(series, "worker", "a", 1, {"state": "running", "waited": 0.0})
    beat(series, EventStore(), NOW + 2500)
    assert series.event_log.count_documents({}) == 12


def test_late_metric_points_are_added_to_their_compacted_hour(series):
    beat(series, Perfdata(8), NOW + 2500)
    log(series, measured("late", NOW - 7190, -1.0), received=NOW + 3000)
    assert (NOW - 7190, -1.0) in points(series)
    beat(series, Perfdata(8), NOW + 9000)
    assert (NOW - 7190, -1.0) in points(series)
    assert len(points(series)) == 121


def test_a_query_for_too_many_points_is_rejected_with_a_hint_to_set_an_interval(series, monkeypatch):
    monkeypatch.setattr(metrics, "MAX_POINTS", 100)
    with pytest.raises(InputError, match="interval"):
        points(series)


READS: dict[str, Callable[[Store], object]] = {
    "newest": lambda db: events.listing(db, EventQuery()),
    "since, of a state": lambda db: events.listing(db, EventQuery(since=NOW - 900, state=[3])),
    "of an entity": lambda db: events.listing(db, EventQuery(entity_id="resource:host1/cpu", since=NOW - 900)),
    "by id": lambda db: event_log.get(db, "e7"),
    "known": lambda db: event_log.contents(db, [(f"e{at}", NOW) for at in range(100)]),
    "newest checks": lambda db: event_log.newest_checks(db, {"resource:host1/cpu": NOW - 900}, NOW),
    "a window": lambda db: metrics.window(db, "resource:host1/cpu", "load", NOW - 100, NOW),
    "not compacted": lambda db: event_log.values_after(db, 0, segments.position(NOW), 10),
    "not merged": lambda db: event_log.segments_after(db, 0, segments.position(NOW), 10),
}


@pytest.mark.parametrize("what", sorted(READS))
def test_no_event_log_query_needs_a_collection_scan(history, watched, what):
    apply(history, {metrics.NAMES: [metrics.name("resource:host1/cpu", "load")]})
    query_plans = explained(watched, READS[what])
    assert query_plans
    for asked, stages in query_plans:
        assert "COLLSCAN" not in stages, asked


def test_the_checks_of_entities_with_little_history_need_no_subquery_for_each(store, monkeypatch):
    log(store, event("only", NOW - 5, component="c0"))
    monkeypatch.setattr(type(store), "aggregate", lambda *_: pytest.fail("each entity was looked up"))
    since = {f"component:c{number}": NOW - 600 for number in range(300)}
    assert event_log.newest_checks(store, since, NOW) == {"component:c0": NOW - 5}


def test_looking_up_unknown_ids_reads_no_segment(watched):
    for number in range(50):
        log(watched[0], *[event(f"e{number}.{at}", NOW - number) for at in range(100)])
    absent = [(f"absent{number}", NOW) for number in range(1000)]
    query_plans = plans(watched, lambda db: event_log.contents(db, absent), "executionStats")
    assert [sum(values(plan, "totalDocsExamined")) for _, plan in query_plans] == [0]


@pytest.mark.long
@pytest.mark.parametrize("limit", [1, 7, 50])
@pytest.mark.parametrize("query", [{}, {"sort": "received"}, {"entity_id": HOST}])
def test_batches_of_one_millisecond_are_listed_once_while_they_are_merged(store, monkeypatch, limit, query):
    monkeypatch.setattr(segments, "MAX_SEGMENT_EVENTS", 10)
    # A post that is split across the end of a millisecond, and other workers' batches of the same instant.
    batches = {"a": (40, 0.000998), "b": (5, 0.0001), "c": (5, 0.0005), "d": (5, 0.0005), "e": (5, 0.0012)}
    for name, (size, delay) in batches.items():
        log(store, *(event(f"{name}{number}", NOW) for number in range(size)), received=NOW + delay)
    expected = sorted(f"{name}{number}" for name, (size, _) in batches.items() for number in range(size))
    assert sorted(walk(store, limit, **query)) == expected

    monkeypatch.setattr(segments, "MAX_SEGMENT_EVENTS", 25)
    assert sorted(walk(store, limit, lambda: beat(store, EventStore(), NOW + 7200), **query)) == expected
