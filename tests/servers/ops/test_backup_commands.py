"""``canopsis backup`` and ``restore`` as an operator runs them, over real servers."""

import json
import os
import random
import signal
import stat
import threading
from datetime import UTC, datetime, timedelta
from pathlib import Path
from unittest.mock import Mock

import pytest

from canopsis.cli import engine
from canopsis.cli.main import main
from canopsis.ops.backup import record
from canopsis.ops.wait import until
from canopsis.store import migrations
from canopsis.store.backup import load, oplog
from canopsis.store.backup.oplog import write_of
from canopsis.store.backup.parts import RAW
from canopsis.store.coordination import leases
from canopsis.store.mongo.client import opened
from canopsis.store.mongo.settings import DAY, Retention
from tests.servers.ops.full_site import DATABASE, PASSWORD, USER, add_user
from tests.support.remote_servers import S3Server, SftpServer
from tests.support.servers import HOST, drop, eventually, with_long_timeout

SEED = int(os.environ.get("CANOPSIS_TEST_SEED", "1"))
OWN = ("leases", "audit")
"""Collections that a restore itself writes to."""


@pytest.fixture
def data(host, mongodb, monkeypatch):
    """The database of a host that has no programs, with some documents."""
    add_user(mongodb)
    account = f"[engines]\nusername={USER}\npassword={PASSWORD}\n"
    host.write(
        "etc/storage.conf",
        f"[master]\nhosts={HOST}:{mongodb.port}\ndatabase={mongodb.full_name(DATABASE)}\ntimeout=60\n{account}",
    )
    monkeypatch.setenv("CANOPSIS_PREFIX", str(host.prefix.path))
    with opened(with_long_timeout(mongodb.settings())) as store:
        db = store.client[mongodb.full_name(DATABASE)]
        db.meta.insert_one({"_id": "schema", "version": migrations.VERSION})
        db.things.insert_many({"_id": n, "text": f"thing {n}"} for n in range(3000))
        yield db
        drop(db)


@pytest.fixture
def run(capsys):
    def running(*argv, code=0):
        exit_code = main([str(argument) for argument in argv])
        said = "".join(capsys.readouterr())
        assert exit_code == code, said
        return said

    return running


def backup(run, *options):
    return Path(json.loads(run("backup", "--json", *options))["archive"])


def content(db):
    raw = db.with_options(codec_options=RAW)
    collections = {
        name: sorted(bytes(document.raw) for document in raw[name].find()) for name in db.list_collection_names()
    }
    return {name: documents for name, documents in collections.items() if documents and name not in OWN}


def archives(host):
    return sorted((host.prefix.path / "var/backups").glob("canopsis-*"))


@pytest.mark.long
def test_restoring_an_older_encrypted_backup_migrates_it_and_keeps_its_logins(host, data, run):
    data.meta.update_one({"_id": "schema"}, {"$set": {"version": 5}})
    data.users.insert_one({"_id": "ann", "role": "reader"})
    host.write("etc/secrets.yml", 'mongodb_admin_password: "old"\nwebserver_admin_authkey: "old"\n')
    key = host.write("key", "a passphrase of the test\n")
    host.write("etc/backup.conf", "[backup]\npassphrase_file=key\n")
    archive, things = backup(run), content(data)["things"]
    assert stat.S_IMODE(archive.stat().st_mode) == 0o600 and b"authkey" not in archive.read_bytes()
    assert (
        json.loads(run("backup", "verify", archive, "--passphrase-file", key, "--json"))["documents"]["things"] == 3000
    )

    drop(data)
    secrets = host.write("etc/secrets.yml", 'mongodb_admin_password: "new"\nwebserver_admin_authkey: "new"\n')
    host.program("webserver")
    said = run("restore", archive)
    assert content(data)["things"] == things
    assert migrations.version(data) == migrations.VERSION and data.users.find_one()["roles"] == ["reader"]
    assert secrets.read_text() == 'mongodb_admin_password: "new"\nwebserver_admin_authkey: "old"\n'
    assert "webserver: running" in said and "build-install.sh" in said and "canopsis-deploy local" in said
    assert data.audit.count_documents({"right": "database:restore"}) == 1


@pytest.mark.main_path
def test_a_backup_is_encrypted_without_any_setting_and_restores_on_its_host(host, data, run, tmp_path):
    host.write("etc/client.conf", "[api]\nauthkey=a-secret-of-the-site\n").chmod(0o600)
    things = content(data)["things"]
    for archive in (backup(run), backup(run, "--to", tmp_path / "nas")):
        assert b"a-secret-of-the-site" not in archive.read_bytes()
    run("backup", "verify", archive)
    drop(data)
    run("restore", archive)
    assert content(data)["things"] == things


def make_outdated(db):
    db.meta.update_one({"_id": "schema"}, {"$set": {"version": 5}})
    db.users.insert_one({"_id": "ann", "role": "reader"})


def archived_versions(host, run):
    return [json.loads(run("backup", "verify", archive, "--json"))["schema"] for archive in archives(host)]


def test_a_migration_begins_with_a_backup_and_a_second_run_takes_none(host, data, run):
    make_outdated(data)
    run("migrate")
    run("migrate")
    assert archived_versions(host, run) == [5]
    assert migrations.version(data) == migrations.VERSION


def test_a_migration_uses_the_backup_that_the_upgrade_has_just_taken(host, data, run):
    make_outdated(data)
    archive = backup(run)
    assert str(archive) in run("migrate")
    assert archives(host) == [archive]


@pytest.mark.long
def test_a_migration_changes_nothing_until_its_backup_succeeds(host, data, run, tmp_path):
    make_outdated(data)
    host.write("var/backups", "a file in place of the folder")
    assert "was not migrated" in run("migrate", code=1)
    assert migrations.version(data) == 5 and "roles" not in data.users.find_one()
    run("migrate", "--backup-to", tmp_path / "nas")
    assert migrations.version(data) == migrations.VERSION and len(list((tmp_path / "nas").iterdir())) == 1


@pytest.mark.long
def test_a_migration_backs_up_on_the_host_if_the_configured_folder_is_unavailable(host, data, run):
    make_outdated(data)
    host.write("etc/backup.conf", f"[backup]\nfolder={host.write('nas', 'a file in place of the folder')}\n")
    run("migrate")
    assert archived_versions(host, run) == [5]


@pytest.mark.long
def test_a_prepared_migration_takes_its_backup_while_old_engines_run_and_its_steps_after_they_stop(
    host, data, run, monkeypatch
):
    make_outdated(data)
    leases.announce(data, "worker", "site2", 1, {"pid": 1, "schema": 5})
    prepared = json.loads(run("migrate", "--prepare", "--json"))
    assert (prepared["pending"], prepared["older_engines"], archived_versions(host, run)) == (True, ["site2"], [5])

    with monkeypatch.context() as patch:
        patch.setattr(migrations, "LEASE_TIME", 0.1)
        patch.setattr(leases, "hosts_before", lambda *_arguments: ["site2"])
        assert "engines of an earlier release run on site2" in run("migrate", code=1)
    assert migrations.version(data) == 5 and "roles" not in data.users.find_one()

    leases.withdraw(data, "worker", "site2", 1)
    run("migrate")
    assert (migrations.version(data), archived_versions(host, run)) == (migrations.VERSION, [5])


@pytest.mark.long
def test_engines_back_up_before_they_finish_an_interrupted_upgrade(host, data, run):
    make_outdated(data)
    engine._migrate_when_reachable(host.prefix, threading.Event())
    assert migrations.version(data) == migrations.VERSION
    assert archived_versions(host, run) == [5]


def keep_events(db, days):
    db.event_log.create_index("at", name="time_to_live", expireAfterSeconds=days * DAY)


def days_events_are_kept(db):
    return db.event_log.index_information()["time_to_live"]["expireAfterSeconds"] / DAY


@pytest.mark.long
def test_a_restore_and_later_migrations_keep_the_longer_retention_of_the_backup(data, run):
    keep_events(data, days=60)
    data.event_log.insert_many({"at": datetime.now(UTC) - timedelta(days=40)} for _ in range(50))
    archive = backup(run)
    drop(data)

    output = run("restore", archive)
    assert days_events_are_kept(data) == 60
    assert "kept the backup's retention of events (60d)" in output
    assert "from 60d to 30d deletes 50 documents" in output

    migrations.ensure(data, Retention())
    assert days_events_are_kept(data) == 60
    assert data.event_log.count_documents({}) == 50


def test_restore_applies_the_sites_longer_retention_before_migrating_the_backup(data, run, monkeypatch):
    keep_events(data, days=7)
    archive = backup(run)
    monkeypatch.setattr(migrations, "ensure", Mock(side_effect=KeyboardInterrupt))
    run("restore", archive, "--replace", code=130)
    assert days_events_are_kept(data) == 30


@pytest.mark.long
def test_a_refused_restore_changes_nothing(host, data, run):
    archive = backup(run)
    data.meta.update_one({"_id": "schema"}, {"$inc": {"version": 1}})
    newer = backup(run)
    damaged = host.prefix.path / "damaged.tar"
    damaged.write_bytes(archive.read_bytes()[:-3000])
    before = content(data)
    assert "to go on, add --replace\n" in run("restore", archive, code=1)
    assert "install that release" in run("restore", newer, "--replace", code=1)
    assert "is damaged" in run("restore", damaged, "--replace", code=1)
    assert "nothing was changed" in run("restore", archive, "--replace", "--check")
    leases.announce(data, "worker", "elsewhere", 1, {})
    data.leases.update_many({}, [{"$set": {"seen": {"$add": ["$$NOW", 3_600_000]}}}])
    assert "engines run on elsewhere" in run("restore", archive, "--replace", code=1)
    assert content(data) == before
    data.meta.delete_one({"_id": "site"})
    assert "to go on, add --other-site\n" in run("restore", archive, "--replace", code=1)


def test_a_restore_that_cannot_fit_on_the_disk_deletes_nothing(data, run, monkeypatch):
    archive, before = backup(run), content(data)
    assert load.available_bytes(data) > archive.stat().st_size
    monkeypatch.setattr(load, "available_bytes", lambda _db: archive.stat().st_size - 1)
    assert "Nothing was deleted; free or add space" in run("restore", archive, "--replace", code=1)
    assert content(data) == before


@pytest.mark.long
def test_point_in_time_restore_reads_the_oplog_once_and_then_reuses_the_saved_changes(host, data, run, monkeypatch):
    archive = backup(run)
    data.things.update_many({"_id": {"$lt": 100}}, {"$set": {"text": "later"}})
    wanted, until = content(data)["things"], datetime.now(UTC)
    eventually(lambda: datetime.now(UTC) > until + timedelta(milliseconds=2))
    data.things.delete_many({})
    assert "with its zone" in run("restore", archive, "--replace", "--until", "2027-01-04T09:30", code=2)
    assert "use an older backup" in run("restore", archive, "--replace", "--until", "2020-01-04T09:30Z", code=2)
    restore = ("restore", archive, "--replace", "--until", until.isoformat())
    monkeypatch.setattr(oplog, "write_of", Mock(side_effect=KeyboardInterrupt))
    run(*restore, code=130)
    monkeypatch.setattr(oplog, "write_of", write_of)
    monkeypatch.setattr(oplog, "read", Mock(side_effect=AssertionError("the restore has overwritten it")))
    run(*restore)
    assert content(data)["things"] == wanted
    (saved,) = (host.prefix.path / "var/backups/changes").iterdir()
    assert "holds only the changes" in run("restore", saved, "--replace", code=1)


@pytest.mark.long
def test_the_newest_backups_stay_and_a_failure_is_recorded_until_one_succeeds(host, data, run):
    host.write("etc/backup.conf", "[backup]\nkeep=2\n")
    made = [backup(run) for _ in range(3)]
    assert archives(host) == made[1:]
    schema = data.meta.find_one_and_delete({"_id": "schema"})
    run("backup", code=1)
    last = record.read(host.prefix)
    assert (last.archive, "nothing to back up" in last.failure) == (str(made[2]), True)
    assert sorted(made[0].parent.iterdir()) == made[1:]
    status = run("status", code=1)
    assert "backup: the last one failed" in status and f"ago, {made[2]}" in status
    data.meta.insert_one(schema)
    backup(run)
    assert not record.read(host.prefix).failure


@pytest.mark.long
@pytest.mark.usefixtures("data")
def test_the_schedule_creates_backups_repeatedly(host):
    host.write("etc/backup.conf", "[backup]\nevery=0.1s\nwait=1s\nkeep=0\n")
    with host.begin("main", "backup", "schedule") as process:
        try:
            eventually(lambda: len(archives(host)) >= 2, 180)
        finally:
            process.kill()


@pytest.mark.long
@pytest.mark.parametrize("kind", [S3Server, SftpServer])
def test_scheduled_backups_go_to_remote_storage_and_can_be_restored_from_it(host, data, run, tmp_path, kind):
    with kind(tmp_path / "server").running() as server:
        place = f"folder={server.address('site')}\ncredentials_file={server.credentials_file(tmp_path)}"
        host.write("etc/backup.conf", f"[backup]\nevery=1h\nwait=1s\n{place}\n")
        with host.begin("main", "backup", "schedule") as process:
            try:
                eventually(lambda: record.read(host.prefix).archive, 180)
            finally:
                process.kill()
        (archive,), things = json.loads(run("backup", "list", "--json")), content(data)["things"]
        assert archive == record.read(host.prefix).archive and archives(host) == []
        drop(data)
        run("restore", archive)
    assert content(data)["things"] == things


def killed_when(host, condition, *argv):
    """Run a command, and kill it once ``condition`` holds; return whether it was still running."""
    with host.begin("main", *map(str, argv)) as process:
        try:
            assert until(lambda: process.poll() is not None or condition(), 300)
        finally:
            process.kill()
        return process.wait() == -signal.SIGKILL


@pytest.mark.long
def test_backup_and_restore_give_the_same_data_when_killed_at_random_and_rerun(host, data, run):
    dice, folder, count = random.Random(SEED), host.prefix.path / "var/backups", 30_000
    data.large.insert_many({"_id": n, "noise": dice.randbytes(1000)} for n in range(count))
    data.large.create_index("noise")
    kills = 0
    for size in dice.sample(range(count * 1000), 5):
        for left in folder.glob(".unfinished-*"):
            left.write_bytes(b"")

        def has_grown(size=size):
            try:
                return any(path.stat().st_size > size for path in folder.glob(".unfinished-*"))
            except FileNotFoundError:
                return False

        kills += killed_when(host, has_grown, "backup")
        for archive in archives(host):
            run("backup", "verify", archive)
    archive, before = backup(run), content(data)
    assert kills and not list(folder.glob(".*"))

    for number in dice.sample(range(count), 5):
        data.large.drop()
        killed_when(host, lambda number=number: data.large.find_one({"_id": number}), "restore", archive, "--replace")
    run("restore", archive, "--replace")
    assert content(data) == before and "noise_1" in data.large.index_information()
