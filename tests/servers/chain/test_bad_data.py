"""A bad event or document becomes a dead letter without blocking the rest of its batch."""

import json
from dataclasses import replace

import pytest

from canopsis.engines.perfdata import Perfdata
from canopsis.engines.registry import registry
from canopsis.runtime.contract import Batch, Context, Effects
from canopsis.runtime.manifest import Registry
from canopsis.store import metrics
from canopsis.store.history import event_log, events
from canopsis.store.mongo.operations import Guarded, Insert
from tests.servers.chain.feeding import check
from tests.support.logged import logged
from tests.support.servers import eventually


class FaultyEngine(Perfdata):
    """Raises for one component, and writes what BSON cannot hold for another."""

    def process(self, batch: Batch, ctx: Context) -> Effects:
        if any(event.component == "poison" for event in batch.events):
            raise ZeroDivisionError("a bug")
        effects = super().process(batch, ctx)
        for event in batch.events:
            if event.component == "unwritable":
                effects.write.setdefault("metrics", []).append(Insert({"_id": event.event_id, "huge": 1 << 70}))
            if event.component == "conflict":
                effects.write.setdefault("alarms", []).append(Guarded("missing", {"$set": {"state": 0}}))
            if event.component == "refused":
                effects.write.setdefault("metrics", []).append(Insert({"_id": [event.event_id]}))
        return effects


def make(_options: object, partitions: int) -> FaultyEngine:
    return FaultyEngine(partitions)


CLUMSY: Registry = {**registry(), "perfdata": replace(registry()["perfdata"], make=make)}

SOURCE_ALARM = "test lost failures"
REPORTED = {"connector": "test", "resource": {"$ne": SOURCE_ALARM}}


def start(site):
    for process in site.chain.settings.processes():
        site.run_in_thread(process, CLUMSY)
    site.await_running()


def test_poison_event_is_isolated(site, feed):
    events = [check(f"good{number}", 2, event_id=f"good-{number}") for number in range(100)]
    events[37] = check("poison", 2, event_id="poison-1")
    events[80] = check("poison", 2, event_id="poison-2")
    feed.events(events, size=25)
    start(site)
    site.await_count(98, connector="test")
    eventually(lambda: site.db["dead_letters"].count_documents({}) == 2)
    letter = site.db["dead_letters"].find_one({"reason": {"$regex": "a bug"}})
    assert letter is not None
    assert letter["engine"] == "perfdata"
    assert "ZeroDivisionError" in letter["reason"]
    assert json.loads(letter["body"])["component"] == "poison"
    assert site.db["alarms"].count_documents(REPORTED) == 99, "the two poisoned events are of one entity"

    def balanced() -> bool:
        tally = site.counters()["perfdata"]
        return tally["dead"] == 2 and tally["in"] == tally["forwarded"] + 2 >= 100

    eventually(balanced)


def test_an_unwritable_document_becomes_a_dead_letter_without_blocking_its_batch(site, feed):
    feed.events([check(name, 2) for name in ("first", "unwritable", "refused", "last")], size=4)
    start(site)
    site.await_count(4, connector="test")
    eventually(lambda: site.db["dead_letters"].count_documents({}) == 2)
    reasons = [dead_letter["reason"] for dead_letter in site.db["dead_letters"].find()]
    assert all("cannot hold" in reason for reason in reasons)
    assert site.db["alarms"].count_documents({"open": True}) == 4
    feed.events([check(name, 0) for name in ("first", "unwritable2", "last")], size=3)
    site.await_count(7, connector="test")
    assert site.db["alarms"].count_documents({"state": 2}) == 2


@pytest.mark.long
def test_an_event_whose_write_conflicts_is_set_aside_and_holds_up_no_other(site, feed):
    events = [check(f"good{number}", 2) for number in range(500)]
    events[137] = check("conflict", 2)
    feed.events(events, size=500)
    start(site)
    eventually(lambda: site.db["alarms"].count_documents(REPORTED) == 499, 20)
    eventually(lambda: site.db["dead_letters"].count_documents({}))
    assert [json.loads(dead["body"])["component"] for dead in site.db["dead_letters"].find()] == ["conflict"]
    assert site.count(connector="test") == 499
    eventually(lambda: site.db["alarms"].find_one({"resource": SOURCE_ALARM, "output": {"$regex": '"conflict'}}), 40)


def test_the_chain_runs_with_a_custom_partition_count(site, feed):
    site.configure(replace(site.chain.settings, partitions=2))
    start(site)
    feed.events([check(f"c{number}", 1) for number in range(20)], size=20)
    site.await_count(20, connector="test")


def bad(**fields: object) -> bytes:
    return json.dumps(check("bad", 0) | fields).encode()


def nested(depth: int) -> bytes:
    return bad(extra={"deep": None}).replace(b"null", b"[" * depth + b"]" * depth)


BAD: dict[str, tuple[bytes, str]] = {
    "empty body": (b"", "body"),
    "not JSON": (b"PUTVAL x", "body"),
    "half of JSON": (b'{"component": "x"', "body"),
    "no object": (b"42", "body"),
    "empty array": (b"[]", "body"),
    "array of arrays": (b"[[]]", "[0]"),
    "NaN": (bad(state=float("nan")), "state"),
    "bad UTF-8": (b'{"component": "\xff",}', "body"),
    "state 7": (bad(state=7), "state"),
    "state abc": (bad(state="abc"), "state"),
    "no state": (bad(state=None), "state"),
    "no component": (bad(component=None), "component"),
    "empty component": (bad(component=""), "component"),
    "NUL in a name": (bad(component="a\0b"), "component"),
    "control character in a name": (bad(component="a\nb"), "component"),
    "unknown event type": (bad(event_type="party"), "event_type"),
    "list for an event type": (bad(event_type=[1]), "event_type"),
    "resource without one": (bad(source_type="resource"), "resource"),
}


ACCEPTED_WITH_WARNING: dict[str, tuple[bytes, str]] = {
    "number for a name": (bad(connector=5), "connector"),
    "year 0": (bad(timestamp=-62e9), "timestamp"),
    "year 9999": (bad(component="later", timestamp=253e9), "timestamp"),
    "text for a timestamp": (bad(timestamp="soon"), "timestamp"),
    "500 deep": (nested(500), "deep"),
    "broken perf data": (bad(perf_data="time=;;;"), "perf_data"),
    "list for perf data": (bad(perf_data=[1]), "perf_data"),
    "perf data without a value": (bad(perf_data_array=[{"metric": "m"}]), "perf_data_array"),
    "text for a value": (bad(perf_data_array=[{"metric": "m", "value": "x"}]), "perf_data_array"),
    "id with a space": (bad(event_id="a b"), "event_id"),
    "byte that is not UTF-8": (bad(output="caf#").replace(b"#", b"\xe9"), "output"),
    "half of a pair": (bad(output="#").replace(b"#", b"\\ud800"), "output"),
    "NaN": (bad(perf_data_array=[{"metric": "m", "value": float("nan")}]), "perf_data_array[0].value"),
    "2 MB": (bad(more="x" * (2 << 20)), "more"),
}


def test_every_kind_of_bad_event_is_a_dead_letter_that_names_its_field(site, feed):
    site.start()
    pids = {name: process.pid for name, process in site.chain.processes.items()}
    feed.send([body for body, _ in BAD.values()])
    feed.events([check("good", 0, event_id="one"), check("good", 0, event_id="one")], size=2)
    eventually(lambda: site.db["dead_letters"].count_documents({}) >= len(BAD))
    letters = {dead_letter["body"]: dead_letter for dead_letter in site.db["dead_letters"].find()}
    assert len(letters) == len(BAD)
    for name, (body, field) in BAD.items():
        assert letters[body]["field"].startswith(field), f"{name}: {letters[body]['field']}"
        assert letters[body]["reason"], name
    site.await_count(1, connector="test")
    assert {name: process.pid for name, process in site.chain.processes.items()} == pids
    assert all(process.is_running() for process in site.chain.processes.values())


@pytest.mark.long
def test_a_check_with_an_invalid_optional_field_is_stored_with_a_warning(site, feed):
    site.start()
    bodies = [
        json.dumps(json.loads(body, strict=False) | {"component": f"mended-{place}", "state": 2}).encode()
        if name not in {"byte that is not UTF-8", "half of a pair"}
        else body.replace(b'"bad"', f'"mended-{place}"'.encode())
        for place, (name, (body, _)) in enumerate(ACCEPTED_WITH_WARNING.items())
    ]
    feed.send(bodies)

    def mended() -> bool:
        return len([event for event in logged(site.db) if event["component"].startswith("mended-")]) == len(
            ACCEPTED_WITH_WARNING
        )

    eventually(mended)
    for place, (name, (_, field)) in enumerate(ACCEPTED_WITH_WARNING.items()):
        [logged_event] = logged(site.db, component=f"mended-{place}")
        assert logged_event["warnings"][0].startswith(field), name
    assert site.db["dead_letters"].count_documents({}) == 0


@pytest.mark.long
def test_labels_with_dots_are_read_back_as_sent(site, feed):
    site.start()
    labels = {"app.kubernetes.io/name": "web", "$ref": [{"a.b": {"": 1}}], "100%": 1}
    perf = "app.kubernetes.io/cpu=5 $rate=1 100%=2"
    feed.events(
        [check("labelled", 2, event_id="one", labels=labels, perf_data=perf, **{"x.y": 1, "$where": 2})], size=1
    )
    site.await_count(1, connector="test")
    expected = {"labels": labels, "x.y": 1, "$where": 2}
    assert event_log.get(site.db, "one")["extra"] == expected
    assert [event["extra"] for event in events.listing(site.db, events.EventQuery(component="labelled")).data] == [
        expected
    ]
    entity = "component:labelled"
    for name, value in (("app.kubernetes.io/cpu", 5.0), ("$rate", 1.0), ("100%", 2.0)):
        eventually(lambda name=name: metrics.window(site.db, entity, name, 0, 4e9))
        assert [point[1] for point in metrics.window(site.db, entity, name, 0, 4e9).points] == [value]
    assert site.db["alarms"].count_documents({"component": "labelled", "state": 2}) == 1


@pytest.mark.long
def test_event_counts_are_recorded_per_source(site, feed):
    site.start()
    feed.events([check("counted", 2, tags=5), check("counted", 2, perf_data="a=x"), check("counted", 9)], size=3)
    source = "test/chain"

    def counted() -> bool:
        living = site.db["leases"].find({"sources": {"$exists": True}})
        return {"source": source, "warnings": 2, "refused": 1} in [
            one for instance in living for one in instance["sources"]
        ]

    eventually(counted)

    def told() -> bool:
        source_events = logged(site.db, resource=f"source {source}")
        return any(item["metric"] == "cps_warnings" for event in source_events for item in event["perf_data_array"])

    eventually(told)
