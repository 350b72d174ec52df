"""Old SLA history and unused metric names are deleted only if an admin asks for it."""

import random

import pytest

from canopsis.core.business_services.history import Version
from canopsis.core.business_services.sla import Sla
from canopsis.engines.perfdata import Perfdata
from canopsis.engines.reports.expired_history import HistorySweep
from canopsis.runtime.context import StoreContext
from canopsis.runtime.failed_items import FailedItems
from canopsis.store import expiry, metrics
from canopsis.store.business_services import history, sums
from canopsis.store.mongo import write
from canopsis.store.mongo.settings import Retention
from tests.servers.business_services.test_sla import DOWN, OFFICE, at, correct, define, record, timeline

DAY = 86_400


def sweep(db, now, *, crash_rate=0, **settings):
    """Run one round. A crash applies only the first writes of a step, and restarts the sweep."""
    expiry.apply_to_sweeps(db, Retention(**settings), may_shorten=True)
    failed, dice = FailedItems(), random.Random(1)
    running = HistorySweep(failed)
    while effects := running.step(now, StoreContext(db, now)):
        parts = (*effects.write.items(), *effects.afterwards.items())
        writes = [{collection: [operation]} for collection, operations in parts for operation in operations]
        if writes and dice.random() < crash_rate:
            writes, running = writes[: dice.randrange(len(writes))], HistorySweep(failed)
        for batch in writes:
            write.apply(db, batch)
    assert failed.names() == []


def figures(web, period):
    [listed] = web.data("GET", f"/sla?period={period}")
    [detailed] = web.data("GET", f"/business-services/shop/sla?period={period}")
    assert listed == {name: detailed[name] for name in listed}
    return listed


@pytest.fixture
def outages(web):
    """Outages in June and July, one from June into July, and one from July into August."""
    define(web, "05-10 09:00")
    spans = [("06-10", "06-11"), ("06-30 22:00", "07-01 03:00"), ("07-14", "07-15"), ("07-31", "08-02")]
    record(web, timeline(*((*span, DOWN) for span in spans), since="05-10 09:00"))
    days = [("shop", at(day)) for day in ("06-10", "06-11", "07-01", "07-31")]
    totals = sums.running_totals(web.db, days, history.versions(web.db, None), web.now)
    write.apply(web.db, {sums.COLLECTION: [sums.insert("shop", total) for total in totals.values()]})
    return web


def delete_until_august(web, **options):
    sweep(web.db, web.now, sla_history=web.now - at("08-15"), **options)


@pytest.mark.parametrize(("crash_rate", "later_zone"), [(0, "Europe/Paris"), (0.5, "Europe/Paris"), (0, "Asia/Tokyo")])
def test_deleting_old_history_keeps_monthly_quarterly_and_yearly_sla_figures(outages, crash_rate, later_zone):
    edit = Version(since=at("08-20"), sla=Sla(timezone=later_zone, **OFFICE))
    write.apply(outages.db, {history.VERSIONS: [history.version_write("shop", edit)]})
    periods = ("2026-05", "2026-06", "2026-07", "2026-08", "2026-Q2", "2026-Q3", "2026")
    before = [figures(outages, period) for period in periods]

    delete_until_august(outages, crash_rate=crash_rate)
    assert [figures(outages, period) for period in periods] == before
    for collection in (history.INTERVALS, sums.COLLECTION):
        assert outages.db[collection].count_documents({"start": {"$gt": at("06-01"), "$lt": at("06-30")}}) == 0


def test_deleted_days_have_no_data_and_cannot_be_corrected(outages):
    sweep(outages.db, outages.now)
    assert figures(outages, "2026-06-10")["seconds"]["down"] == DAY

    delete_until_august(outages)
    for day in ("2026-06-01", "2026-06-10", "2026-06-30"):
        assert figures(outages, day)["seconds"]["no_data"] == DAY
    week = figures(outages, "2026-W31")["seconds"]
    assert (week["no_data"], week["down"], week["up"]) == (5 * DAY, DAY, DAY)
    assert history.state_at(outages.db, "shop", at("06-10 12:00")).health.no_data
    assert "figures are final" in correct(outages, "06-10", "06-11").json["detail"]


def test_a_corrected_month_keeps_its_revisions(outages):
    correct(outages, "06-10", "06-11")
    delete_until_august(outages)
    revisions = [outages.data("GET", f"/business-services/shop/sla?period=2026-06&revision={n}")[0] for n in (1, 2)]
    assert [revision["seconds"]["down"] for revision in revisions] == [DAY + 7200, 7200]


def test_a_retention_that_deletes_history_needs_consent(store):
    store[history.INTERVALS].insert_one({"service": "shop", "start": 1e9})
    store[metrics.NAMES].insert_one(metrics.name("component:web", "load").document)
    store.report_sums.insert_one({"period": "2001-09-09"})
    short = Retention(metric_names=DAY, report_days=DAY, sla_history=DAY)
    assert expiry.apply_to_sweeps(store, short, may_shorten=False) == []
    assert [cut.documents for cut in expiry.pending_cuts(store, short)] == [1, 1, 1]


def test_the_name_of_a_metric_without_values_is_deleted_until_it_reports_again(shop):
    for name in ("old", "compacted"):
        shop.check(0, "web1/http", perf_data=f"{name}=1")
        shop.now += 2 * DAY
    write.apply(shop.db, Perfdata(1).beat(shop.now, StoreContext(shop.db, shop.now)).write)
    shop.check(0, "web1/http", perf_data="new=1")

    sweep(shop.db, shop.now, metric_names=3 * DAY)
    assert shop.db[metrics.NAMES].distinct("_id.m") == ["compacted", "new"]
    shop.now += 300
    shop.check(0, "web1/http", perf_data="old=1")
    assert "old" in shop.db[metrics.NAMES].distinct("_id.m")
