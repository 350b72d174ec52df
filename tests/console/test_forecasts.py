"""Capacity forecasts on the status screen."""

from datetime import UTC, datetime, timedelta

import pytest
from playwright.sync_api import expect

from canopsis.core.forecasts.forecast import Limit
from canopsis.core.forecasts.trend import DAY
from canopsis.store import forecasts
from tests.console.browser import visiting


@pytest.fixture
def filling(site):
    forecasts.put(site.db, "db1", [Limit("memory"), Limit("disk", "var/lib/mongodb", 9.5 * DAY)])
    forecasts.put(site.db, "web1", [Limit("certificate", "etc/ssl/host.pem", 0), Limit("queue")])
    forecasts.put(site.db, "gone", [Limit("memory", "", 0)])
    long_ago = datetime.now(UTC) - timedelta(hours=2)
    site.db[forecasts.COLLECTION].update_one({"_id": "gone"}, {"$set": {"at": long_ago}})
    yield
    site.db[forecasts.COLLECTION].delete_many({})


@pytest.mark.long
@pytest.mark.usefixtures("filling")
def test_the_status_screen_says_what_runs_out_first(admin):
    admin.open("screen=status")
    rows = admin.page.get_by_role("table", name="Forecasts").locator("tbody tr")
    expect(rows).to_have_text(
        [
            "criticalweb1Certificate etc/ssl/host.pemhas run out",
            "warningdb1Disk of var/lib/mongodbin 9 days",
            "okRoom in the queuesno end in sight",
            "okdb1Memoryno end in sight",
        ]
    )
    expect(admin.page.get_by_text("No problems found.")).to_have_count(0)
    admin.take_picture("forecasts")
    assert admin.accessibility_violations() == []


@pytest.mark.usefixtures("filling")
def test_forecasts_are_shown_in_french(browser, site, session):
    with visiting(browser, site, storage_state=session, locale="fr-FR") as visitor:
        visitor.open("screen=status")
        table = visitor.page.get_by_role("table", name="Prévisions")
        expect(table).to_contain_text("Disque de var/lib/mongodbdans 9 jours")
