"""The in-memory store of the unit tests behaves like MongoDB. Each test runs on both."""

from functools import partial

import pytest
from bson.errors import InvalidDocument
from pymongo.errors import PyMongoError

from canopsis.errors import WriteConflict
from canopsis.store import alarms
from canopsis.store.history import event_log
from canopsis.store.mongo import write
from canopsis.store.mongo.operations import Delete, Guarded, Insert, Update, Upsert
from tests.support.memory_store import MemoryStore
from tests.unit.engines.engines_fakes import NOW, event


@pytest.fixture(params=["memory", "mongodb"])
def database(request, store):
    return MemoryStore() if request.param == "memory" else store


@pytest.fixture
def apply(database):
    return database.apply if isinstance(database, MemoryStore) else partial(write.apply, database)


def alarm(name, entity="web", **fields):
    return {"_id": name, "rev": 1, "open": True, "entity_id": entity} | fields


def stored(database):
    return list(database["alarms"].find().sort("_id"))


@pytest.mark.parametrize(
    ("operation", "error"),
    [
        pytest.param(Insert(alarm("closed", "db"), guarded=True), WriteConflict, id="id of a resolved alarm"),
        pytest.param(Insert(alarm("second"), guarded=True), WriteConflict, id="second open alarm"),
        pytest.param(Guarded("closed", {"$set": {"open": True}}), WriteConflict, id="reopened beside an open alarm"),
        pytest.param(Guarded("missing", {"$set": {"state": 1}}), WriteConflict, id="missing alarm"),
        pytest.param(Guarded("closed", {"$set": {"x": 2**70}}), OverflowError, id="huge number"),
        pytest.param(Guarded("closed", {"$set": {"x": {1}}}), InvalidDocument, id="not BSON"),
    ],
)
def test_a_rejected_guarded_write_rolls_back_its_batch(database, apply, operation, error):
    before = [alarm("closed", open=False), alarm("open")]
    apply({"alarms": [Insert(document) for document in before]})
    changes = [Guarded("open", {"$set": {"state": 2}}), operation]
    with pytest.raises(error):
        apply({"alarm_steps": [Insert({"_id": "steps"}, guarded=True)], "alarms": changes})
    assert stored(database) == before
    assert database["alarm_steps"].find_one() is None


def test_an_oversized_document_is_rejected(apply):
    with pytest.raises((PyMongoError, InvalidDocument)):
        apply({"alarms": [Insert(alarm("large", output="x" * (17 << 20)))]})


@pytest.mark.parametrize("options", [{}, {"guarded": True, "may_exist": True}])
def test_a_repeated_insert_does_not_overwrite_the_document(database, apply, options):
    for state in (2, 0):
        apply({"alarms": [Insert(alarm("a", state=state), **options)]})
    assert stored(database) == [alarm("a", state=2)]


def test_one_batch_closes_an_alarm_and_opens_the_next(database, apply):
    apply({"alarms": [Insert(alarm("a"))]})
    apply({"alarms": [Insert(alarm("b"), guarded=True), Guarded("a", {"$set": {"open": False}})]})
    assert stored(database) == [alarm("a", open=False, rev=2), alarm("b")]


def test_updates_and_deletes_change_only_matching_documents(database, apply):
    apply({"news": [Upsert(name, {"$set": {"name": name, "old": 1}}) for name in "abc"]})
    apply({"news": [Update({"name": "a"}, {"$unset": {"old": ""}}), Delete("b", {"old": 2}), Delete("c")]})
    assert list(database["news"].find().sort("_id")) == [{"_id": "a", "name": "a"}, {"_id": "b", "name": "b", "old": 1}]


@pytest.mark.parametrize(
    ("condition", "expected"),
    [
        ({"wake_at": None}, "bc"),
        ({"wake_at": {"$exists": False}}, "c"),
        ({"wake_at": {"$gt": 0, "$lte": 5}}, "a"),
        ({"wake_at": {"$not": {"$lt": 9}}}, "bc"),
        ({"$or": [{"tags": "x"}, {"cause.via": {"$ne": None}}]}, "bc"),
        ({"$nor": [{"tags": {"$regex": "^y"}}]}, "ac"),
        ({"entity_id": {"$in": ["db", "web"]}, "tags": {"$in": ["y"]}}, "b"),
    ],
)
def test_filters_handle_nulls_arrays_and_nested_fields(database, apply, condition, expected):
    documents = [
        alarm("a", wake_at=5),
        alarm("b", "db", wake_at=None, tags=["x", "y"]),
        alarm("c", "mail", cause={"via": "a"}),
    ]
    apply({"alarms": [Insert(document) for document in documents]})
    assert list(database["alarms"].find(condition, ["rev"]).sort("_id")) == [{"_id": key, "rev": 1} for key in expected]


def test_the_flapping_history_is_that_of_the_newest_alarm(database, apply):
    for created in (1, 3, 2):
        swings = {"turns": [], "rising": True, "began": created}
        apply({"alarms": [Insert(alarm(f"a{created}", open=False, created=created, swings=swings))]})
    assert alarms.last_swings(database, ["web"])["web"].began == 3


def test_the_event_log_finds_ids_only_in_their_hour_and_the_newest_check_of_many(database, apply):
    for age in range(6, 0, -1):
        apply({"event_log": event_log.inserts([event(event_id=f"e{age}", timestamp=NOW - age)], {}, NOW - age)})
    assert list(event_log.contents(database, [("e1", NOW), ("e2", NOW + 7200)])) == ["e1"]
    assert event_log.newest_checks(database, {"component:web": NOW - 60}, NOW) == {"component:web": NOW - 1}
