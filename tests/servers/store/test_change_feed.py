"""Grouping follows the snapshots in the change feed, and reads an alarm again only when it must."""

from types import SimpleNamespace

import pytest

from canopsis.engines import alarm_feed
from canopsis.runtime.write_retry import apply_each
from canopsis.store import alarms, change_feed
from tests.servers.store import clockwork
from tests.servers.store.clockwork import Clockwork


@pytest.fixture
def site(store):
    site = Clockwork(store)
    site.wait(1)
    return site


@pytest.fixture
def feed(store):
    return store[change_feed.COLLECTION]


@pytest.fixture
def reads(site, monkeypatch):  # noqa: ARG001 - the first run of the site reads all alarms
    """The ids of the alarms that grouping has read from the database."""
    alarm_ids, read = [], alarms.open_with_fields
    monkeypatch.setattr(
        alarms, "open_with_fields", lambda db, ids, *more: alarm_ids.extend(ids or ()) or read(db, ids, *more)
    )
    return alarm_ids


def cause_of(site, name):
    return (site.alarm(name)["cause"] or {}).get("name")


def test_grouping_uses_the_change_feed_without_rereading_alarms_from_the_database(site, reads):
    site.check(2, "web")
    site.check(2, "web/disk")
    site.wait(1)
    assert (cause_of(site, "web/disk"), reads) == ("web", [])


def test_the_feed_carries_the_fields_that_a_grouping_rule_reads(site, reads):
    site.save("grouping-rule", "same-text", pattern={"resource": "disk"}, by="field", same=["output"])
    site.check(2, "a/disk", output="no route")
    site.wait(1)
    site.check(2, "b/disk", output="no route")
    site.wait(1)
    assert (cause_of(site, "b/disk"), reads) == ("a/disk", [])


@pytest.mark.parametrize("change", [{"$unset": {"alarms": "", "fields": ""}}, {"$pull": {"fields": "state"}}])
def test_alarms_are_reread_for_a_feed_entry_written_by_an_older_release_or_under_other_rules(site, feed, reads, change):
    site.check(2, "web")
    site.check(2, "web/disk")
    feed.update_many({}, change)
    site.wait(1)
    assert (cause_of(site, "web/disk"), len(reads)) == ("web", 2)


@pytest.mark.parametrize("is_read_later", [False, True])
def test_an_out_of_order_feed_entry_does_not_revive_a_recovered_root_cause(site, feed, is_read_later):
    site.check(2, "web")
    down = feed.find_one_and_delete({})
    site.check(0, "web")
    if is_read_later:
        site.wait(1)
    feed.insert_one(down | {"at": site.now + 1})
    site.check(2, "web/disk")
    site.wait(1)
    assert cause_of(site, "web/disk") is None


def test_a_backlog_of_changes_groups_no_alarm_under_an_already_recovered_cause(site, monkeypatch):
    monkeypatch.setattr(alarm_feed, "MAX_CHANGES", 2)
    for state, name in ((2, "web"), (2, "web/disk"), (0, "web")):
        site.now += 0.1
        site.check(state, name)
    site.wait(1)
    assert cause_of(site, "web/disk") is None


def test_alarms_are_ungrouped_if_the_database_rejected_their_root_cause(site, store):
    site.check(2, "web")
    store[alarms.COLLECTION].delete_many({})
    site.forget()
    site.check(2, "web/disk")
    site.wait(1)
    assert cause_of(site, "web/disk") == "web"
    for _ in range(6):
        site.wait(1)
    assert cause_of(site, "web/disk") is None


def test_a_root_cause_stays_active_if_the_database_rejected_its_recovery(site, store, monkeypatch):
    site.check(2, "web")
    site.wait(1)
    monkeypatch.setattr(clockwork, "write", SimpleNamespace(apply=apply_each))
    store.command("collMod", alarms.COLLECTION, validator={"state": {"$gt": 0}})
    try:
        site.check(0, "web")
    finally:
        store.command("collMod", alarms.COLLECTION, validator={})
    site.forget()
    site.check(2, "web/disk")
    site.wait(1)
    assert (site.alarm("web")["state"], cause_of(site, "web/disk")) == (2, "web")
