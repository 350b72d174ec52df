"""A restore does not revive access that was revoked after the backup, as far as the site can know."""

from unittest.mock import Mock

import pytest

from canopsis.core.status_pages.status_page import KIND as STATUS_PAGE
from canopsis.core.status_pages.subscribers import subscriber_id
from canopsis.store import migrations, rules, status_pages
from canopsis.store.access import sessions, users
from canopsis.store.access.users import AuthKey, User
from canopsis.store.backup import load
from canopsis.store.notifications import ack_links
from canopsis.store.status_pages import subscribers
from tests.servers.ops.test_backup_commands import backup, data, run  # noqa: F401 - fixtures
from tests.support.servers import drop

# ruff: noqa: F811 - the imported fixtures are arguments

ANN, BOB = "ann@example.org", "bob@example.org"


def save_user(db, name, *keys, **fields):
    users.save(db, User(name=name, roles=["admin"], authkeys=[AuthKey(key, key) for key in keys], **fields))


def add_page(db, page_id, *addresses):
    rules.put(db, rules.RuleUpdate(STATUS_PAGE.name, {"id": page_id, "title": page_id}, author="ann"), None)
    subscribers.save_imported(db, page_id, {address: {"language": "en"} for address in addresses}, 1.0)


def save_role(db, name, *rights):
    rules.put(db, rules.RuleUpdate("role", {"id": name, "rights": list(rights)}))


def rights_by_role(db):
    return {name: role["rights"] for name, role in rules.of_kind(db, "role", 0).items()}


def working_keys(db):
    return {key for key, user in users.all_by_key(db).items() if user.enabled}


def readers(db, page_id):
    return set(subscribers.find_confirmed(db, page_id))


@pytest.fixture
def archive(host, data, run):
    """A backup after which access of every kind was revoked."""
    migrations.ensure(data)
    host.write("etc/secrets.yml", 'webserver_admin_authkey: "leaked"\n')
    save_user(data, "ann", "leaked", "unchanged", password="leaked")
    save_user(data, "disabled", "of-disabled")
    save_user(data, "deleted", "of-deleted")
    sessions.create(data, "logged-out", "ann", 3600)
    data[ack_links.KEYS].insert_one({"_id": "current", "key": b"leaked"})
    add_page(data, "public", ANN, BOB)
    status_pages.set_link_key(data, "public", "leaked")
    save_role(data, "narrowed", "*:*")
    save_role(data, "removed", "*:*")
    path = backup(run)

    save_role(data, "narrowed", "alarms:read")
    save_role(data, "added", "events:create")
    rules.delete(data, "role", "removed")
    host.write("etc/secrets.yml", 'webserver_admin_authkey: "replacement"\n')
    save_user(data, "ann", "replacement", "unchanged", password="new")
    save_user(data, "disabled", "of-disabled", enabled=False)
    users.change(data, "deleted", lambda _user: None)
    sessions.delete(data, "logged-out")
    ack_links.revoke_all(data)
    subscribers.delete(data, "public", subscriber_id("public", BOB))
    status_pages.set_link_key(data, "public", "renewed")
    data.things.delete_many({})
    return path


@pytest.mark.main_path
@pytest.mark.parametrize("is_interrupted", [False, True])
def test_what_was_revoked_after_the_backup_stays_revoked(host, data, run, archive, monkeypatch, is_interrupted):
    if is_interrupted:
        with monkeypatch.context() as patch:
            patch.setattr(load, "_apply", Mock(side_effect=KeyboardInterrupt))
            run("restore", archive, "--replace", code=130)
    output = run("restore", archive, "--replace")

    assert data.things.count_documents({}) == 3000
    assert working_keys(data) == {"replacement", "unchanged"}
    assert {user.name: user.enabled for user in users.listing(data)} == {
        "ann": True,
        "deleted": False,
        "disabled": False,
    }
    assert rights_by_role(data) == {"narrowed": ["alarms:read"], "added": ["events:create"]}
    assert users.get(data, "ann").password == "new"
    assert "leaked" not in host.prefix.etc("secrets.yml").read_text()
    assert sessions.find(data, "logged-out") is None and ack_links.get_key(data) is None
    assert readers(data, "public") == {ANN} and status_pages.link_key(data, "public") == "renewed"
    assert "disabled and without keys: deleted" in output and "CHECK" not in output
    assert not [name for name in data.list_collection_names() if name.endswith("_restored")]


def test_a_deleted_status_page_comes_back_with_its_subscribers_and_a_later_one_leaves_none(data, run, archive):
    data[rules.COLLECTION].delete_many({})
    status_pages.forget(data, ["public"])
    add_page(data, "later", ANN)
    assert "subscribed again to these status pages: public" in run("restore", archive, "--replace")
    assert (readers(data, "public"), readers(data, "later")) == ({ANN, BOB}, set())


@pytest.mark.long
@pytest.mark.parametrize("options", [(), ("--replace", "--revive-access")], ids=["blank site", "on request"])
def test_a_restore_that_brings_back_the_access_of_the_backup_says_what_to_check(data, run, archive, options):
    if not options:
        drop(data)
    output = run("restore", archive, *options)

    assert working_keys(data) == {"leaked", "unchanged", "of-disabled", "of-deleted"}
    assert rights_by_role(data) == {"narrowed": ["*:*"], "removed": ["*:*"]}
    assert sessions.find(data, "logged-out") is None
    assert "canopsis key list" in output and "these status pages: public" in output
