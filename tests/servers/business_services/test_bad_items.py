"""In each periodic task, a damaged item does not block the other items."""

import pytest

from canopsis.engines.alarm import window_sweep
from canopsis.engines.business_services import recorder
from canopsis.engines.eventstore import EventStore
from canopsis.engines.perfdata import Perfdata
from canopsis.engines.reports.engine import ReportEngine
from canopsis.runtime.context import StoreContext
from canopsis.store import change_feed, entities, metrics
from canopsis.store.business_services import history, states, sums
from canopsis.store.history import event_log
from canopsis.store.mongo import write
from canopsis.store.notifications import tickets
from canopsis.store.reports import progress

HOUR, DAY = 3600, 86_400


def damage_segment(shop, place, **fields):
    log = shop.db[event_log.COLLECTION]
    log.update_one({"_id": sorted(log.distinct("_id"))[place]}, {"$set": fields})


def run_once(shop, engine):
    write.apply(shop.db, engine.beat(shop.now, StoreContext(shop.db, shop.now)).write)
    return engine.failed_items.names()


def test_a_failing_computed_metric_does_not_block_the_others(shop):
    shop.now += 1
    shop.check(0, "web1/http", perf_data="load=1")
    damage_segment(shop, -1, v=b"damaged")
    shop.check(0, "web2/http", perf_data="load=2")
    for name, entity in (("bad", "web1/http"), ("good", "web2/http")):
        shop.save("computed-metric", name, inputs=[{"name": "a", "metric": "load", "entity": entity}], formula="a")
    bad, good = (metric["result"] for metric in shop.get("/computed-metrics"))
    assert (bad["output"], good["value"]) == ("bad has no value: its evaluation fails; see: canopsis status", 2)
    assert shop.skipped("computed_metrics") == ["computed metric bad"]


def test_a_damaged_entity_does_not_block_silence_checks_of_the_others(shop):
    shop.db[entities.COLLECTION].update_one({"_id": "component:web1"}, {"$set": {"watch": "damaged"}})
    shop.save("silence-rule", "hosts", pattern={"component": {"$in": ["web1", "web2"]}}, after="5m")
    shop.run_for(600)
    assert shop.open_alarm(None, "web2")
    assert shop.skipped("context") == ["entity component:web1"]


def test_a_damaged_sla_history_does_not_block_other_business_services(shop):
    shop.db[history.VERSIONS].update_many({"service": "shop"}, {"$set": {"name": ["damaged"]}})
    shop.wait(DAY)
    shop.run_for(120)
    assert shop.db[sums.COLLECTION].distinct("service") == ["web"]
    assert shop.skipped("business_services") == ["SLA of business service shop"]


def test_damaged_metric_values_do_not_block_compaction_of_the_others(shop):
    shop.now += 1
    shop.check(0, "web1/http", perf_data="load=1")
    damage_segment(shop, -1, v=b"damaged")
    shop.now += 1
    shop.check(0, "web2/http", perf_data="load=2")
    shop.now += 2 * HOUR
    assert len(run_once(shop, Perfdata(1))) == 1
    assert shop.db[metrics.HOURLY].distinct("_id.e") == ["resource:web2/http"]


def test_a_damaged_event_log_segment_does_not_block_merging_of_the_others(shop):
    damage_segment(shop, 0, z=b"damaged")
    log = shop.db[event_log.COLLECTION]
    in_first_hour = log.count_documents({})
    shop.now += HOUR
    for state in (0, 1):
        shop.check(state, "other")
    shop.now += 2 * HOUR
    assert len(run_once(shop, EventStore())) == 1
    assert log.count_documents({}) == in_first_hour + 1


def damage_alarm(shop, name, **fields):
    alarm_id = shop.alarm(name)["_id"]
    shop.db.alarms.update_one({"_id": alarm_id}, {"$set": fields})
    return f"alarm {alarm_id}"


def fail(*_arguments):
    raise ValueError("a bug")


def test_a_damaged_alarm_or_ticket_does_not_block_timers_and_other_tickets(shop):
    shop.report(2, "bad", "good/disk")
    shop.report(0, "bad", "good/disk")
    damaged = damage_alarm(shop, "bad", status="damaged")
    announcement = {
        "event_id": "e1",
        "alarm_id": shop.alarm("good/disk")["_id"],
        "names": shop.event("good/disk"),
        "system": "jira",
        "ticket": {"number": "OPS-1"},
    }
    shop.db[tickets.COLLECTION].insert_many([{"_id": "bad", "news": {"event_id": "e0"}}, {"news": announcement}])
    shop.run_for(120)
    assert "OPS-1" in shop.alarm("good/disk")["ticket"].values()
    assert not shop.alarm("good/disk")["open"]
    assert shop.skipped("alarm") == [damaged, "ticket bad"]


def test_deleting_a_window_ends_an_alarms_maintenance_even_if_the_window_lookup_fails(shop, monkeypatch):
    shop.window("work", HOUR, hosts=["other"])
    shop.report(2, "other")
    assert shop.alarm("other")["maintenance"]
    monkeypatch.setattr(window_sweep, "find_covering_window", fail)
    shop.delete("maintenance-window", "work")
    assert not shop.alarm("other").get("maintenance")
    assert shop.skipped("alarm") == [f"maintenance of alarm {shop.alarm('other')['_id']}"]


@pytest.mark.parametrize(("damage", "category"), [({"state": None}, "no_data"), ({"maintenance": "damaged"}, "down")])
def test_a_member_with_a_damaged_alarm_is_never_up(shop, damage, category):
    shop.report(2, "db1/postgres")
    damaged = damage_alarm(shop, "db1/postgres", **damage)
    shop.restart()
    shop.wait(1)
    before = shop.seconds()
    shop.wait(50)
    assert shop.seconds() == before | {category: before[category] + 50}
    assert (shop.health("web")["state"], shop.skipped("business_services")) == (0, [damaged])


@pytest.mark.long
@pytest.mark.parametrize("restarts", [False, True])
def test_a_business_service_is_paged_although_the_alarm_of_its_cause_is_damaged(shop, restarts):
    shop.save("notification-rule", "page", pattern={"state": 2}, to=["ann@example.org"], after="30s")
    shop.report(2, "db1/postgres")
    shop.wait(1)
    assert shop.open_alarm()["cause"]
    damage_alarm(shop, "db1/postgres", status="damaged")
    if restarts:
        shop.restart()
    for _ in range(12):
        shop.wait(3)
    assert shop.db.notifications.distinct("entity_id") == ["resource:business-services/shop"]


def test_a_corrupt_member_entity_counts_by_its_alarm_or_else_as_no_data(shop):
    shop.save("business-service", "pool", members=[{"pattern": {"infos.pool": "web"}}])
    shop.save("business-service", "database", members=[{"pattern": {"resource": "postgres"}}])
    shop.report(2, "db1/postgres")
    damaged = ["resource:db1/postgres", "resource:web1/http"]
    shop.db[entities.COLLECTION].update_many({"_id": {"$in": damaged}}, {"$set": {"infos": "damaged"}})
    shop.restart()
    shop.wait(1)
    assert [shop.health(name)["state"] for name in ("web", "database", "pool")] == [0, 2, 3]
    assert shop.health("pool")["no_data"]
    assert shop.skipped("business_services") == [f"entity {entity_id}" for entity_id in damaged]


def test_corrupt_state_records_are_replaced_and_their_time_does_not_count_as_uptime(shop):
    for collection in (states.COLLECTION, history.INTERVALS):
        shop.db[collection].update_many({"_id": {"$regex": "^shop"}}, {"$set": {"health.state": None}})
    shop.restart()
    shop.report(2, "db1/postgres")
    assert (shop.health()["state"], shop.seconds()["up"]) == (2, 0)
    assert shop.skipped("business_services") == ["history of business service shop", "state of business service shop"]


def test_a_business_service_alarm_opens_even_if_describing_its_cause_fails(shop, monkeypatch):
    monkeypatch.setattr(recorder, "health_of", fail)
    shop.report(2, "db1/postgres")
    shop.wait(10)
    assert (shop.open_alarm()["output"], shop.seconds()["down"]) == ("Shop is critical.", 11)


def test_alarms_open_even_if_the_time_of_their_change_cannot_be_reported(shop, monkeypatch):
    monkeypatch.setattr("canopsis.engines.alarm.engine.member_changes", fail)
    shop.report(2, "db1/postgres")
    assert shop.alarm("db1/postgres")["state"] == shop.open_alarm()["state"] == 2


def test_changes_are_reread_from_the_database_when_the_change_feed_is_corrupt(shop):
    shop.wait(30)
    shop.check(2, "db1/postgres")
    shop.check(0, "web4/http", infos={"pool": "web"})
    shop.beat("context")
    shop.db[change_feed.COLLECTION].update_many({"items": {"$exists": True}}, {"$set": {"items": b"damaged"}})
    shop.wait(1)
    assert (shop.health()["state"], shop.health("web")["total"]) == (2, 4)


def test_a_damaged_segment_does_not_block_reports(shop):
    damage_segment(shop, -1, z=b"damaged")
    shop.now += HOUR
    engine = ReportEngine()
    shop.beats = {"reports": engine.beat}
    shop.wait(0)
    assert (progress.read(shop.db).counted_until, len(engine.failed_items.names())) == (shop.now - 60, 1)
