"""Restores and migrations on a replica set of three members, one of which is down."""

import pytest

from canopsis.errors import SiteError
from canopsis.store import migrations
from canopsis.store.backup import dump, load
from tests.support.servers import replica_set

# An index build that waits for the stopped member never returns.
pytestmark = [pytest.mark.long, pytest.mark.timeout(300)]


@pytest.fixture(scope="module")
def members(tmp_path_factory):
    with replica_set(tmp_path_factory.mktemp("replica-set")) as running:
        running[2].kill()
        yield running


@pytest.fixture
def db(members):
    with members[0].database("degraded") as empty:
        yield empty


def test_a_restore_builds_its_indexes_without_the_stopped_member(db):
    db.things.create_index("n", unique=True)
    db.things.insert_many({"n": n} for n in range(100))
    dump.site_id(db)
    parts = []
    dump.dump(db, parts.append)

    load.load(db, "backup", parts)

    assert db.things.count_documents({}) == 100
    assert db.things.index_information()["n_1"]["unique"]


def test_a_migration_indexes_a_filled_collection_without_the_stopped_member(db):
    db.alarms.insert_one({"entity_id": "component:web", "open": True})
    assert "index alarms.one_open" in migrations.ensure(db)


def test_a_trial_restore_fails_without_a_replicating_majority_and_cleans_up(db, members, monkeypatch):
    # A locked secondary still votes, so the primary stays and answers reads.
    with members[1].client() as secondary, monkeypatch.context() as patch:
        patch.setattr(load, "_REHEARSAL_SECONDS", 2.0)
        secondary.admin.command("fsync", lock=True)
        try:
            with pytest.raises(SiteError, match=r"nothing was deleted.*majority of the MongoDB members"):
                load.rehearse(db)
        finally:
            secondary.admin.command("fsyncUnlock")

    load.rehearse(db)

    assert db.leases.count_documents({}) == 0
    assert list(db.leases.index_information()) == ["_id_"]
