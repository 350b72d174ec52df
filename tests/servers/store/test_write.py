"""Writing to a real MongoDB: repeats, guards, loss of the server, bad documents."""

import threading
from dataclasses import replace
from typing import Any
from uuid import uuid4

import pytest
from bson.errors import InvalidDocument
from pymongo.errors import BulkWriteError, DocumentTooLarge, OperationFailure

from canopsis.errors import Fenced, StoreError
from canopsis.runtime import write_retry
from canopsis.store import migrations
from canopsis.store.mongo import fences
from canopsis.store.mongo.client import opened, ping
from canopsis.store.mongo.fences import Claim
from canopsis.store.mongo.operations import Delete, Document, Guarded, Insert, Operation, Upsert
from canopsis.store.mongo.write import WriteCounts, apply, apply_guarded
from tests.support.servers import MongoDB, eventually


def alarm(number: int, entity: str | None = None, **fields: Any) -> Document:
    return {
        "_id": f"a{number}",
        "rev": 1,
        "open": True,
        "entity_id": entity or f"component:h{number}",
        "steps": [],
    } | fields


def inserts(*documents: Document) -> dict[str, list[Operation]]:
    return {"alarms": [Insert(document) for document in documents]}


MINE = Claim(uuid4().hex, ("worker:01", "worker:02"))


@pytest.fixture
def claim(store):
    """A claim that holds two fences."""
    fences.take(store, MINE)
    return MINE


def opened_alarm(document: Document) -> Insert:
    return Insert(document, guarded=True)


def test_duplicate_inserts_are_counted_as_repeats_and_not_stored_twice(store):
    batch = inserts(*(alarm(number) for number in range(500)))
    assert apply(store, batch) == WriteCounts(inserted=500)
    assert apply(store, batch) == WriteCounts(repeated=500)
    assert apply(store, inserts(alarm(499), alarm(500))) == WriteCounts(inserted=1, repeated=1)
    assert store.alarms.count_documents({}) == 501


def test_a_guarded_update_applies_the_change_and_increments_the_revision(store, claim):
    apply(store, inserts(alarm(1)))
    apply_guarded(store, {"alarms": [Guarded("a1", {"$set": {"state": 3}, "$push": {"steps": "s"}})]}, claim)
    assert store.alarms.find_one() == alarm(1, rev=2, state=3, steps=["s"])


def test_a_writer_that_lost_a_fence_writes_nothing(store, claim):
    apply(store, inserts(alarm(1)))
    fences.take(store, Claim(uuid4().hex, claim.names[1:]))
    writes: dict[str, list[Operation]] = {"alarms": [Guarded("a1", {"$set": {"state": 3}}), opened_alarm(alarm(2))]}
    with pytest.raises(Fenced, match=r"1 of worker:01, worker:02"):
        apply_guarded(store, writes, claim)
    assert list(store.alarms.find()) == [alarm(1)]


def test_a_fence_taken_during_a_transaction_blocks_only_later_writes(store, claim):
    """The takeover starts after the writer has checked its fence and before it writes."""
    apply(store, inserts(alarm(1)))
    taking: list[threading.Thread] = []

    class Slow(dict[str, Any]):
        def get(self, name: str, default: Any = None) -> Any:
            taking.append(threading.Thread(target=fences.take, args=(store, Claim(uuid4().hex, claim.names))))
            taking[0].start()
            return super().get(name, default)

    apply_guarded(store, {"alarms": [Guarded("a1", Slow({"$set": {"state": 3}}))]}, claim)
    taking[0].join()
    assert store.alarms.find_one() == alarm(1, rev=2, state=3), "the other one takes it after that, and reads this"
    with pytest.raises(Fenced):
        apply_guarded(store, {"alarms": [Guarded("a1", {"$set": {"state": 1}})]}, claim)


def test_a_partition_takeover_aborts_the_open_transaction_of_a_dead_owner(store):
    dead, another = (replace(fences.new_holder(store), names=MINE.names) for _ in range(2))
    fences.take(store, dead)
    apply(store, inserts(alarm(1)))
    assert dead.session is not None
    dead.session.start_transaction()
    fences.hold(store, dead, dead.session)
    store.alarms.update_one({"_id": "a1"}, {"$set": {"state": 3}}, session=dead.session)
    fences.take(store, another)
    apply_guarded(store, {"alarms": [Guarded("a1", {"$set": {"state": 1}})]}, another)
    with pytest.raises(OperationFailure, match="aborted"):
        dead.session.commit_transaction()
    assert store.alarms.find_one() == alarm(1, rev=2, state=1)


def test_an_entity_can_have_many_resolved_alarms(store):
    closed = [alarm(number, "component:h", open=False) for number in range(3)]
    assert apply(store, inserts(*closed, alarm(9, "component:h"))) == WriteCounts(inserted=4)


def test_an_upsert_is_idempotent(store):
    change = {"entities": [Upsert("component:h", {"$set": {"name": "h"}, "$addToSet": {"connectors": "c/n"}})]}
    assert apply(store, change) == WriteCounts(inserted=1)
    assert apply(store, change) == WriteCounts(updated=1)
    assert store.entities.find_one() == {"_id": "component:h", "name": "h", "connectors": ["c/n"]}


def test_an_upsert_inserts_new_documents_and_updates_concurrently_created_ones(watched):
    store, commands = watched
    store.entities.insert_one({"_id": "b", "connectors": ["first"]})
    commands.sent.clear()
    change = {"$setOnInsert": {"created": 1.0}, "$addToSet": {"connectors": "c"}}
    new = {"created": 1.0, "connectors": ["c"]}
    done = apply(store, {"entities": [Upsert(name, change, new) for name in "abc"] + [Upsert("d", change)]})
    assert done == WriteCounts(inserted=3, updated=1)
    assert commands.names() == ["insert", "update"]
    assert list(store.entities.find(sort=[("_id", 1)])) == [
        {"_id": "a", **new},
        {"_id": "b", "connectors": ["first", "c"]},
        {"_id": "c", **new},
        {"_id": "d", **new},
    ]


def test_deleting_a_missing_document_is_not_an_error(store):
    apply(store, inserts(alarm(1)))
    assert apply(store, {"alarms": [Delete("a1"), Delete("a2")]}) == WriteCounts(deleted=1)


def test_collections_are_written_in_order(watched):
    store, commands = watched
    apply(store, {"events": [Insert({"_id": 1})], "alarms": [], "metrics": [Insert({"_id": 2})]})
    assert [(command["command"], command[command["command"]]) for command in commands.sent] == [
        ("insert", "events"),
        ("insert", "metrics"),
    ]


def test_a_batch_sends_one_command_per_kind_of_operation(watched):
    store, commands = watched
    fences.take(store, MINE)
    commands.sent.clear()
    apply(store, inserts(*(alarm(number) for number in range(1000))))
    apply_guarded(store, {"alarms": [Guarded(f"a{number}", {"$set": {"x": 1}}) for number in range(1000)]}, MINE)
    assert commands.names() == ["insert", "update", "update", "commitTransaction"]
    assert [command["update"] for command in commands.sent[1:3]] == ["fences", "alarms"]
    assert all(command["writeConcern"]["w"] == "majority" for command in commands.sent if "writeConcern" in command)


@pytest.mark.parametrize(
    ("bad", "error"),
    [
        ({"_id": 1, "x": 2**70}, OverflowError),
        ({"_id": 1, "x": object()}, InvalidDocument),
        ({"_id": 1, "x": "y" * (17 << 20)}, (DocumentTooLarge, BulkWriteError, OperationFailure)),
    ],
)
def test_an_unstorable_document_raises_a_non_retryable_error(store, bad, error):
    """The caller must isolate the document. A StoreError would be retried forever."""
    with pytest.raises(error) as caught:
        apply(store, {"events": [Insert({"_id": 0}), Insert(bad)]})
    assert not isinstance(caught.value, StoreError)


def test_an_invalid_update_raises_a_non_retryable_error_and_rolls_back_its_batch(store, claim):
    apply(store, inserts(alarm(1, state="text"), alarm(2)))
    writes: dict[str, list[Operation]] = {
        "alarms": [Guarded("a2", {"$set": {"x": 1}}), Guarded("a1", {"$inc": {"state": 1}})]
    }
    with pytest.raises(BulkWriteError):
        apply_guarded(store, writes, claim)
    assert "x" not in store.alarms.find_one({"_id": "a2"})


def test_field_names_may_contain_dots_dollars_and_spaces(store):
    document = {"_id": 1, "v": {"a.b": 1.0, "$c": 2.0, "d e": 3.0, "": 4.0}}
    apply(store, {"metrics": [Insert(document)]})
    assert store.metrics.find_one() == document


def test_an_unreachable_server_raises_a_store_error():
    nobody = MongoDB(folder=None)
    settings = replace(nobody.settings(), timeout=1.0)
    with opened(settings) as db:
        with pytest.raises(StoreError, match="does not answer"):
            ping(db)
        with pytest.raises(StoreError, match="writing events"):
            apply(db, {"events": [Insert({"_id": 1})]})


@pytest.mark.long
@pytest.mark.own_server("mongodb")
def test_a_frozen_server_times_out_with_a_store_error(mongodb, store):
    with opened(replace(mongodb.settings(), timeout=5.0)) as db:
        ping(db)
        with mongodb.frozen(), pytest.raises(StoreError):
            apply(db.client[store.name], {"events": [Insert({"_id": 1})]})


@pytest.mark.long
def test_a_killed_server_loses_nothing_that_was_written(killable_mongodb, killable_store):
    """Writes are retried, and every write that ``apply`` confirmed is stored."""
    written: list[int] = []
    failures: list[str] = []
    stop = threading.Event()

    def write():
        number = 0
        with opened(killable_mongodb.settings()) as db:
            mine = db.client[killable_store.name]
            while not stop.is_set():
                batch: list[Operation] = [Insert({"_id": event_id}) for event_id in range(number, number + 100)]
                try:
                    apply(mine, {"events": batch})
                except StoreError as error:
                    failures.append(str(error))
                    continue
                written.extend(range(number, number + 100))
                number += 100

    thread = threading.Thread(target=write)
    thread.start()
    try:
        for _ in range(2):
            before = len(written)
            eventually(lambda: len(written) > before + 500)  # noqa: B023 - called at once
            killable_mongodb.kill()
            eventually(lambda: failures)
            killable_mongodb.start()
        before = len(written)
        eventually(lambda: len(written) > before + 500)
    finally:
        stop.set()
        thread.join()
    stored_ids = {document["_id"] for document in killable_store.events.find({}, {"_id": 1})}
    assert set(written) <= stored_ids


@pytest.mark.long
def test_guarded_writes_stay_atomic_when_the_server_is_killed(killable_mongodb, killable_store):
    apply(killable_store, inserts(alarm(1, n=0), alarm(2, n=0)))
    fences.take(killable_store, MINE)
    stop, failures = threading.Event(), []
    both = ("a1", "a2")

    def count():
        with opened(killable_mongodb.settings()) as db:
            mine = db.client[killable_store.name]
            while not stop.is_set():
                try:
                    changes = {"alarms": [Guarded(alarm_id, {"$inc": {"n": 1}}) for alarm_id in both]}
                    apply_guarded(mine, changes, MINE)
                except StoreError as error:
                    failures.append(str(error))

    def counted() -> int:
        return int((killable_store.alarms.find_one({"_id": "a1"}) or {}).get("n", 0))

    thread = threading.Thread(target=count)
    thread.start()
    try:
        eventually(lambda: counted() > 50)
        killable_mongodb.kill()
        eventually(lambda: failures)
        killable_mongodb.start()
        before = counted()
        eventually(lambda: counted() > before + 50)
    finally:
        stop.set()
        thread.join()
    documents = list(killable_store.alarms.find())
    assert [document["rev"] for document in documents] == [document["n"] + 1 for document in documents]
    assert documents[0]["n"] == documents[1]["n"]


@pytest.mark.long
def test_the_schema_survives_a_server_crash(killable_mongodb, killable_store):
    killable_mongodb.kill()
    killable_mongodb.start()
    assert migrations.ensure(killable_store) == []


def test_a_rejected_write_is_logged_with_its_reason_and_without_the_documents(db, caplog):
    db.create_collection("entities", validator={"n": {"$lt": 1}})
    documents: list[Operation] = [Insert({"_id": f"e{n}", "n": n, "text": "x" * 100_000}) for n in range(26)]
    bad = write_retry.apply_each(db, {"entities": documents})
    assert len(bad) == 25
    for reason in (caplog.text, bad[0][1].reason):
        assert "Document failed validation" in reason
        assert len(reason) < 1000


def test_a_replacing_upsert_creates_the_document_or_drops_its_other_fields(store):
    store.things.insert_many([{"_id": "stored", "old": 1}, {"_id": "repeated", "old": 1}])
    fields = {"infos": {"$a.b": 2}}
    upserts = [Upsert(name, fields, replaces=True) for name in ("stored", "missing")]
    apply(store, {"things": [*upserts, Upsert("repeated", fields, fields, replaces=True)]})
    assert list(store.things.find({}, {"_id": False})) == [fields] * 3
