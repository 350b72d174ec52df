"""In each periodic task, a damaged item does not block the other items."""

from canopsis.engines.eventstore import EventStore
from canopsis.engines.perfdata import Perfdata
from canopsis.runtime.context import StoreContext
from canopsis.store import entities, metrics
from canopsis.store.business_services import history, sums
from canopsis.store.history import event_log
from canopsis.store.mongo import write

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
    bad, good = (each["result"] for each in shop.get("/computed-metrics"))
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
