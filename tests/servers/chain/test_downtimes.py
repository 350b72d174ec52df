"""A downtime event creates one maintenance window, even if it is redelivered, and alarms follow that window."""

import time

import pytest

from canopsis.core.decoding.normalise import normalise
from canopsis.core.maintenance.maintenance_window import KIND
from canopsis.engines.context.engine import ContextEngine
from canopsis.runtime.context import StoreContext
from canopsis.runtime.contract import Batch
from canopsis.store import alarms, entities, rules
from canopsis.store.mongo import write
from canopsis.store.mongo.fences import UNFENCED
from tests.servers.chain.feeding import check
from tests.support.servers import eventually


def downtime(host, **facts):
    now = time.time()
    return check(host, 0, event_type="downtime", downtime_id=7, start=now - 60, end=now + 3600) | facts


def processed(site, *raws):
    events = [normalise(raw | {"event_id": f"e{place}"}, time.time()) for place, raw in enumerate(raws)]
    return ContextEngine(1).process(Batch(events), StoreContext(site.db))


def windows(site):
    return list(site.db[rules.COLLECTION].find({"kind": KIND.name}))


@pytest.mark.long
def test_downtime_events_start_and_end_alarm_maintenance_with_two_workers(site, feed):
    def covered():
        return site.db[alarms.COLLECTION].count_documents({"open": True, "maintenance.reason": "new disk"})

    site.start()
    site.chain.add("worker", 2)
    site.await_running(4)
    hosts = [f"host{number}" for number in range(40)]
    planned = [downtime(host, output="new disk") for host in hosts]
    feed.events([*(check(host, 2, resource="disk") for host in hosts), *planned, *planned])
    eventually(lambda: covered() == len(hosts))
    feed.events([downtime(host, end=0) for host in hosts])
    eventually(lambda: covered() == 0)
    assert [window["rev"] for window in windows(site)] == [2] * len(hosts)


def test_redelivery_repairs_a_crash_before_the_rule_version_is_incremented(site):
    sent = downtime("web1")
    versions = rules.read_if_changed(site.db, [KIND.name], {}).versions
    write.apply_guarded(site.db, write.split(processed(site, sent).write)[0], UNFENCED)
    write.apply(site.db, processed(site, sent).write)
    assert len(rules.read_if_changed(site.db, [KIND.name], versions).of_kind[KIND.name]) == 1
    assert [window["rev"] for window in windows(site)] == [1]


def test_updating_a_downtime_keeps_a_concurrently_added_comment(site):
    sent = downtime("web1", end=4e9)
    write.apply(site.db, processed(site, sent | {"end": 3e9}, sent).write)
    assert [window["ends"] for window in windows(site)] == [4e9]
    effects = processed(site, sent | {"end": 5e9})
    comments = [{"author": "ann", "message": "begun", "t": 1.0}]
    site.db[rules.COLLECTION].update_one({"kind": KIND.name}, {"$set": {"rule.comments": comments}})
    write.apply(site.db, effects.write)
    assert [(window["ends"], window["rule"]["comments"]) for window in windows(site)] == [(5e9, comments)]


def test_no_window_is_made_for_a_disabled_entity_or_without_a_period(site):
    site.db[entities.COLLECTION].insert_one({"_id": "component:off", "type": "component", "enabled": False})
    effects = processed(site, downtime("off"), downtime("web1", end=0))
    write.apply(site.db, effects.write)
    assert (windows(site), [event.event_id for event in effects.drop]) == ([], ["e0"])
    assert effects.envelope.trail["e1"][0].what == "made no maintenance window"
