"""A dump taken during writes is consistent, and restores byte for byte."""

import random
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from bson import Binary, Decimal128, Int64, ObjectId, Timestamp

from canopsis.errors import SiteError
from canopsis.store import migrations
from canopsis.store.backup import dump, load, oplog
from canopsis.store.backup.parts import RAW
from tests.support.servers import MongoDB, eventually


@pytest.fixture(autouse=True)
def small_pages(monkeypatch):
    monkeypatch.setattr(dump, "PAGE", 7)
    monkeypatch.setattr(dump, "MAX_TRACKED_CHANGES", 10)


@pytest.fixture
def other(mongodb):
    with mongodb.database("restored") as db:
        yield db


def content(db):
    """Return the bytes of every document, the options and the indexes, by collection."""
    raw = db.with_options(codec_options=RAW)
    return {
        name: (
            sorted(bytes(document.raw) for document in raw[name].find()),
            db[name].options(),
            db[name].index_information(),
        )
        for name in db.list_collection_names()
        if name != "leases"
    }


def copied(db, after_each=lambda _part: None):
    parts = []
    dump.site_id(db)
    dump.dump(db, lambda part: (parts.append(part), after_each(part)))
    return parts


def test_a_restore_preserves_all_id_types_values_options_and_indexes(db, other):
    ids = [*range(9), *"abcdefghi", None, 1.5, ObjectId(), Binary(b"\0x"), {"a": 1, "b": [2]}, datetime.now(UTC)]
    db.things.insert_many(
        {"_id": id_, "n": Int64(n), "d": Decimal128("1.10"), "a.b": {"$c": 1}} for n, id_ in enumerate(ids)
    )
    db.things.create_index([("n", -1), ("d", 1)], unique=True, partialFilterExpression={"n": {"$gt": 0}})
    db.create_collection("empty", validator={"n": {"$type": "int"}}).create_index("at", expireAfterSeconds=60)
    db.leases.insert_one({"_id": "instance:worker:old-host:1"})
    other.stale.insert_one({})
    load.load(other, "b", copied(db))
    assert content(other) == content(db)
    assert other.leases.count_documents({}) == 0


@pytest.mark.parametrize("seed", range(2))
def test_writes_made_during_a_dump_are_included_in_the_backup(db, other, seed):
    dice, turns = random.Random(seed), iter(range(20))
    for name in "ab":
        db[name].insert_many({"_id": n, "steps": []} for n in range(0, 160, 2))

    def write(_part):
        if (turn := next(turns, None)) is not None:
            name = dice.choice(("a", "b", "new"))
            db[name].update_many({"_id": {"$mod": [9, turn % 9]}}, {"$push": {"steps": turn}})
            db[name].update_one({"_id": dice.randrange(200)}, {"$push": {"steps": turn}}, upsert=True)
            db[name].delete_many({"_id": {"$in": dice.sample(range(160), 5)}})

    parts = copied(db, write)
    assert next(turns, None) is None and any(part.kind == "delete" for part in parts)
    load.load(other, "b", parts)
    assert content(other) == content(db)


def test_a_dump_is_consistent_under_continuous_transactions(db, other):
    for name in "az":
        db[name].insert_one({"_id": 1, "turns": 0})

    def turn(_part):
        with db.client.start_session() as session, session.start_transaction():
            for name in "az":
                db[name].update_one({"_id": 1}, {"$inc": {"turns": 1}}, session=session)

    load.load(other, "b", copied(db, turn))
    assert 0 < other.a.find_one()["turns"] == other.z.find_one()["turns"] < db.a.find_one()["turns"]


@pytest.mark.long
@pytest.mark.own_server("mongodb")
def test_a_dump_resumes_after_the_database_is_killed(db, other, mongodb):
    db.things.insert_many({"_id": n} for n in range(50))
    turns = iter(range(1000))

    def kill(_part):
        if next(turns) == 4:
            db.things.delete_one({"_id": 0})
            mongodb.kill()
            mongodb.start()

    load.load(other, "b", copied(db, kill))
    assert content(other) == content(db)


def test_a_dump_fails_on_views_and_on_dropped_or_renamed_collections(db):
    db.things.insert_one({})
    with pytest.raises(SiteError, match="dropped or renamed"):
        copied(db, lambda part: part.kind == "insert" and db.things.drop())
    db.command("create", "seen", viewOn="things")
    with pytest.raises(SiteError, match="seen is a view"):
        copied(db)


def test_an_interrupted_restore_blocks_engines_and_migration_until_it_is_rerun(db, other):
    db.things.insert_many({"_id": n} for n in range(20))
    for database in (db, other):
        database.meta.insert_one({"_id": "schema", "version": migrations.VERSION})
    parts = copied(db)

    def cut(count):
        yield from parts[:count]
        raise KeyboardInterrupt

    for count in (0, len(parts) // 2, len(parts)):
        with pytest.raises(KeyboardInterrupt):
            load.load(other, "b", cut(count))
        assert (migrations.version(other), load.inspect_target(other).restoring) == (0, "b")
    with pytest.raises(SiteError, match="has not finished"):
        migrations.ensure(other)
    load.load(other, "b", parts)
    assert content(other) == content(db)


def a_moment_of_its_own():
    """Return a time after all writes so far, and before all later ones."""
    moment = datetime.now(UTC)
    eventually(lambda: datetime.now(UTC) > moment + timedelta(milliseconds=2))
    return moment


def changes(db, position, until):
    parts = []
    oplog.read(db, position, until, parts.append)
    return parts


def test_oplog_replay_restores_a_later_point_in_time_exactly(db, other):
    db.things.insert_many({"_id": n, "n": n, "list": [1, {"a": 2}, 3], "pad": "x" * 300} for n in range(20))
    db.things.create_index("n", unique=True)
    dump.site_id(db)
    parts, turns = [], iter(range(1000))

    def write(part):
        parts.append(part)
        db.things.update_one({"_id": 9}, {"$push": {"list": next(turns)}})

    _, position = dump.dump(db, write)
    db.things.update_one({"_id": 0}, {"$set": {"z": 1, "list.1.a": Int64(5)}, "$unset": {"n": 1}})
    db.things.update_one({"_id": 1}, [{"$set": {"n": 0, "list": {"$slice": ["$list", 1]}}}])
    db.things.update_one({"_id": 2}, [{"$replaceWith": {"$setField": {"field": "a.b", "input": "$$ROOT", "value": 1}}}])
    db.things.replace_one({"_id": 3}, {"n": 1, "7": {"$c": "$d"}})
    db.things.delete_one({"_id": 4})
    with db.client.start_session() as session:
        with session.start_transaction():
            db.things.update_many({"_id": {"$gt": 10}}, {"$inc": {"n": 100}}, session=session)
            db.new.insert_one({"_id": {"of": "two"}}, session=session)
        with session.start_transaction():
            db.things.delete_one({"_id": 5}, session=session)
            wanted, until = content(db), a_moment_of_its_own()
    db.things.drop()
    load.load(other, "b", parts + changes(db, position, until))
    assert content(other) == wanted
    with pytest.raises(SiteError, match="things was dropped or renamed: choose an earlier time"):
        changes(db, position, a_moment_of_its_own())


def test_a_restore_time_outside_the_usable_oplog_range_is_rejected(db):
    dump.site_id(db)
    moment, position = dump.dump(db, lambda _part: None)
    with pytest.raises(SiteError, match="has not come"):
        changes(db, position, moment + timedelta(days=1))
    for elsewhere in (replace(position, mark="of other servers"), oplog.Position((1, 1), "older than these")):
        with pytest.raises(SiteError, match="does not reach back"):
            changes(db, elsewhere, moment)
    db.meta.insert_one({"_id": "schema", "version": 2})
    with pytest.raises(SiteError, match="migrated or restored"):
        changes(db, position, a_moment_of_its_own())


class SmallOplog(MongoDB):
    def command(self):
        return [*super().command(), "--oplogSize=1"]


@pytest.mark.long
def test_point_in_time_restore_fails_once_the_oplog_has_rolled_over(tmp_path):
    with SmallOplog(tmp_path).running() as server, server.database("rolling") as db:
        dump.site_id(db)
        moment, position = dump.dump(db, lambda _part: None)

        def is_overwritten():
            db.noise.replace_one({"_id": 1}, {"noise": random.randbytes(1 << 20)}, upsert=True)
            db.client.admin.command("fsync")
            return db.client.local["oplog.rs"].find_one()["ts"] > Timestamp(*position.since)

        eventually(is_overwritten, 300)
        with pytest.raises(SiteError, match="does not reach back"):
            changes(db, position, moment)
