"""Migrations on a real MongoDB: idempotence, concurrency, crash recovery and retention changes."""

import threading
import time
from datetime import UTC, datetime, timedelta

import pytest
from pymongo import MongoClient

from canopsis.errors import SiteError, StoreError
from canopsis.store import migrations
from canopsis.store.coordination import leases
from canopsis.store.expiry import UNLIMITED, pending_cuts
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.settings import DAY, Retention
from tests.support.logged import log, made
from tests.support.servers import eventually

NEXT = migrations.VERSION + 1
"""The schema version of a future release."""


def expiry(db: Store, collection: str) -> int:
    return int(db[collection].index_information()["time_to_live"]["expireAfterSeconds"])


def test_migration_creates_the_schema_and_a_second_run_changes_nothing(db):
    assert migrations.version(db) == 0
    changes = migrations.ensure(db)
    assert "collection alarms" in changes
    assert "index alarms.one_open" in changes
    assert migrations.version(db) == migrations.VERSION
    assert migrations.ensure(db) == []


def test_migration_creates_every_collection_and_index(db):
    migrations.ensure(db)
    assert set(migrations.COLLECTIONS) <= set(db.list_collection_names())
    for name, indexes in migrations.COLLECTIONS.items():
        there = db[name].index_information()
        assert {index.document["name"] for index in indexes} <= set(there)


def test_a_unique_index_allows_only_one_open_alarm_per_entity(db):
    migrations.ensure(db)
    index = db.alarms.index_information()["one_open"]
    assert (index["unique"], index["partialFilterExpression"], index["key"]) == (
        True,
        {"open": True},
        [("entity_id", 1)],
    )


@pytest.mark.long
def test_ttl_indexes_follow_the_retention_settings(db):
    migrations.ensure(db, Retention(events=100, metrics_hourly=300, dead_letters=400))
    expiries = {name: expiry(db, name) for name in ("event_log", "metrics_hourly", "dead_letters")}
    assert expiries == {"event_log": 100, "metrics_hourly": 300, "dead_letters": 400}
    assert db.sessions.index_information()["expiry"]["expireAfterSeconds"] == 0


@pytest.mark.long
def test_a_time_to_live_can_be_changed(db):
    migrations.ensure(db)
    changes = migrations.ensure(db, Retention(events=60), shorten_retention=True)
    assert changes == ["index event_log.time_to_live keeps 60 s"]
    assert expiry(db, "event_log") == 60
    assert migrations.ensure(db, Retention(events=60)) == []


def days_ago(days: int) -> datetime:
    return datetime.now(UTC) - timedelta(days=days)


def test_retention_is_not_shortened_without_consent(db):
    migrations.ensure(db, Retention(events=60 * DAY))
    db.event_log.insert_many([{"at": days_ago(days)} for days in (1, 40, 50)])

    assert migrations.ensure(db, Retention(audit=500 * DAY)) == [f"index audit.time_to_live keeps {500 * DAY} s"]

    assert expiry(db, "event_log") == 60 * DAY
    assert [str(cut) for cut in pending_cuts(db, Retention(audit=500 * DAY))] == [
        "shortening the retention of events from 60d to 30d deletes 2 documents of event_log now"
    ]


@pytest.mark.long
def test_a_missing_ttl_index_does_not_delete_old_documents_without_consent(db):
    db.dead_letters.insert_one({"received": days_ago(40)})
    migrations.ensure(db)
    assert expiry(db, "dead_letters") == UNLIMITED
    assert [(cut.setting, cut.documents) for cut in pending_cuts(db, Retention())] == [("dead_letters", 1)]

    migrations.ensure(db, shorten_retention=True)
    assert expiry(db, "dead_letters") == 30 * DAY
    assert pending_cuts(db, Retention()) == []


@pytest.mark.long
@pytest.mark.own_server("mongodb")
def test_documents_past_their_retention_are_deleted(db):
    migrations.ensure(db, Retention(events=0))
    log(db, [made("old", 1e9, component="c")], time.time())
    eventually(lambda: db.event_log.count_documents({}) == 0)


@pytest.mark.long
def test_an_index_with_an_outdated_key_is_rebuilt(db):
    db.alarms.create_index([("entity_id", -1)], name="by_entity")
    assert "index alarms.by_entity" in migrations.ensure(db)
    assert db.alarms.index_information()["by_entity"]["key"] == [("entity_id", 1), ("created", 1), ("_id", 1)]


@pytest.mark.long
def test_a_missing_index_is_made_again(db):
    migrations.ensure(db)
    db.alarms.drop_index("one_open")
    assert migrations.ensure(db) == ["index alarms.one_open"]


@pytest.mark.long
def test_only_one_of_several_concurrent_migrations_makes_changes(db, mongodb):
    results: list[list[str]] = []

    def run():
        with MongoClient("127.0.0.1", mongodb.port, replicaSet="canopsis") as client:
            results.append(migrations.ensure(client[db.name]))

    threads = [threading.Thread(target=run) for _ in range(6)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len(results) == 6
    assert sorted(bool(changes) for changes in results) == [False] * 5 + [True], "exactly one did the work"


@pytest.mark.long
def test_migration_waits_for_a_lock_held_by_another_process(db):
    assert leases.take(db, "migration", "another", 60)
    with pytest.raises(StoreError, match="another process has been migrating"):
        migrations.ensure(db, wait=0.5)
    leases.release(db, "migration", "another")
    assert migrations.ensure(db, wait=0.5)


@pytest.mark.long
def test_a_dead_process_does_not_hold_the_lock_for_ever(db):
    assert leases.take(db, "migration", "dead", 1.0)
    assert migrations.ensure(db, wait=20.0)


@pytest.mark.long
def test_the_lock_is_kept_while_a_step_is_slow(db, monkeypatch):
    monkeypatch.setattr(migrations, "_LEASE_SECONDS", 6.0)
    inside, leave = threading.Event(), threading.Event()

    def slow(_db: Store):
        inside.set()
        leave.wait(120)

    migrations.ensure(db)
    monkeypatch.setattr(migrations, "STEPS", ((NEXT, "wait", slow),))
    monkeypatch.setattr(migrations, "VERSION", NEXT)
    thread = threading.Thread(target=migrations.ensure, args=(db,))
    thread.start()
    try:
        assert inside.wait(60)
        first = held_until(db)
        eventually(lambda: held_until(db) > first)
        with pytest.raises(StoreError):
            migrations.ensure(db, wait=0.1)
    finally:
        leave.set()
        thread.join()
    assert migrations.ensure(db) == []


def held_until(db: Store) -> datetime:
    """Return the expiry time of the migration lock."""
    lease = db.leases.find_one({"_id": "migration"})
    assert lease is not None
    until: datetime = lease["until"]
    return until


def test_steps_run_once_in_order_on_an_old_database(db, monkeypatch):
    migrations.ensure(db)
    ran: list[int] = []
    steps = tuple(
        (number, f"step {number}", lambda _db, number=number: ran.append(number)) for number in (NEXT, NEXT + 1)
    )
    monkeypatch.setattr(migrations, "STEPS", steps)
    monkeypatch.setattr(migrations, "VERSION", NEXT + 1)
    told = [f"step {number}: step {number}" for number in (NEXT, NEXT + 1)]
    assert migrations.ensure(db) == [*told, f"version {NEXT + 1}"]
    assert migrations.ensure(db) == []
    assert ran == [NEXT, NEXT + 1]


@pytest.mark.long
def test_migration_adds_timers_to_old_open_alarms_and_resumes_after_an_interruption(db):
    migrations.ensure(db)
    db.meta.update_one({"_id": "schema"}, {"$set": {"version": 2}})
    old: dict[str, dict[str, object]] = {
        "ok": {"state": 0},
        "cancelled": {"state": 2, "cancel": {"t": 5.0}},
        "burning": {"state": 2, "cancel": None},
        "resolved": {"state": 0, "open": False},
        "done": {"state": 0, "wake_at": 90.0},
    }
    for name, fields in old.items():
        db.alarms.insert_one({"_id": name, "entity_id": name, "open": True, "updated": 7.0} | fields)
    assert "step 3: open alarms get timers" in migrations.ensure(db)
    wake_times = {document["_id"]: document.get("wake_at") for document in db.alarms.find()}
    assert wake_times == {"ok": 7.0, "cancelled": 7.0, "burning": None, "resolved": None, "done": 90.0}


@pytest.mark.long
def test_users_of_an_older_release_keep_their_role(db):
    migrations.ensure(db)
    db.meta.update_one({"_id": "schema"}, {"$set": {"version": 5}})
    db.users.insert_many([{"_id": "old", "role": "operator"}, {"_id": "new", "roles": ["reader", "night"]}])
    assert "step 11: users have several roles" in migrations.ensure(db)
    assert list(db.users.find(sort=[("_id", 1)])) == [
        {"_id": "new", "roles": ["reader", "night"]},
        {"_id": "old", "role": "operator", "roles": ["operator"]},
    ]


@pytest.mark.long
def test_migration_expires_alarms_with_outdated_alert_ids_within_a_day(db):
    migrations.ensure(db)
    db.meta.update_one({"_id": "schema"}, {"$set": {"version": 6}})
    alarms = {
        "burning": {"connector": "grafana"},
        "of others": {"connector": "nagios"},
        "ok": {"connector": "grafana", "state": 0, "wake_at": 5.0},
        "snoozed": {"connector": "grafana", "wake_at": 5.0},
    }
    for name, facts in alarms.items():
        own = {
            "_id": name,
            "entity_id": name,
            "open": True,
            "rev": 1,
            "state": 2,
            "output": "it burns",
            "wake_at": None,
        }
        db.alarms.insert_one(own | facts)
    assert migrations.ensure(db)[0].startswith("step 7: ")
    alarms_by_id = {document["_id"]: document for document in db.alarms.find({"alerts": {"$exists": True}})}
    assert set(alarms_by_id) == {"burning", "snoozed"}
    [alert] = alarms_by_id["burning"]["alerts"]
    assert (alert["fingerprint"], alert["state"], alert["output"]) == ("", 2, "it burns")
    assert alert["ends"] == alarms_by_id["burning"]["wake_at"]
    assert 86_000 < alert["ends"] - time.time() <= 86_400
    assert (alarms_by_id["burning"]["rev"], alarms_by_id["snoozed"]["wake_at"]) == (2, 5.0)


@pytest.mark.long
@pytest.mark.parametrize(("version", "name"), [(3, "by_last_event"), (4, "by_state")])
def test_migration_drops_obsolete_alarm_indexes(db, version, name):
    migrations.ensure(db)
    db.meta.update_one({"_id": "schema"}, {"$set": {"version": version}})
    db.alarms.create_index([("open", 1), (name.removeprefix("by_"), -1)], name=name)
    assert f"index alarms.{name} dropped" in migrations.ensure(db)
    assert name not in db.alarms.index_information()
    assert migrations.ensure(db) == []


@pytest.mark.long
def test_an_obsolete_index_is_dropped_even_if_the_schema_version_is_current(db):
    migrations.ensure(db)
    facts = dict.fromkeys(("infos", "team", "owner", "parents"), 1)
    db.alarms.create_index([("$**", 1)], name="by_fact", wildcardProjection=facts)
    assert migrations.ensure(db) == ["index alarms.by_fact dropped"]
    assert migrations.ensure(db) == []


@pytest.mark.long
def test_the_indexes_of_facts_replace_those_of_1_1_0(db):
    migrations.ensure(db)
    replacements = ["by_infos", "by_team", "by_owner", "by_parents"]
    for name in replacements:
        db.alarms.drop_index(name)
    only_open, facts = {"open": True}, dict.fromkeys(("infos", "team", "owner"), 1)
    db.alarms.create_index([("$**", 1)], name="by_info", wildcardProjection=facts, partialFilterExpression=only_open)
    db.alarms.create_index([("parents", 1)], name="by_parent", partialFilterExpression=only_open)
    changes = [*replacements, "by_info dropped", "by_parent dropped"]
    assert migrations.ensure(db) == [f"index alarms.{change}" for change in changes]


def test_a_new_database_gets_the_latest_version_without_running_migration_steps(db, monkeypatch):
    never = (NEXT, "no", lambda _db: pytest.fail("a new database has the new shape"))
    monkeypatch.setattr(migrations, "STEPS", (never,))
    monkeypatch.setattr(migrations, "VERSION", NEXT)
    assert f"version {NEXT}" in migrations.ensure(db)


def test_a_failed_migration_step_is_retried_on_the_next_run(db, monkeypatch):
    migrations.ensure(db)
    tries: list[int] = []

    def step(_db: Store):
        tries.append(1)
        if len(tries) == 1:
            raise StoreError("gone")

    monkeypatch.setattr(migrations, "STEPS", ((NEXT, "shaky", step),))
    monkeypatch.setattr(migrations, "VERSION", NEXT)
    with pytest.raises(StoreError):
        migrations.ensure(db)
    assert migrations.version(db) == NEXT - 1
    assert migrations.ensure(db, wait=1.0) == [f"step {NEXT}: shaky", f"version {NEXT}"]


def test_a_database_of_a_newer_release_is_refused(db):
    migrations.ensure(db)
    db.meta.update_one({"_id": "schema"}, {"$set": {"version": 99}})
    with pytest.raises(SiteError, match=r"version 99.*newer release"):
        migrations.ensure(db)
    assert migrations.version(db) == 99
