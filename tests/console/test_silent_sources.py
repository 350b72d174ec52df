"""The console warns when a source has stopped sending."""

import time

import pytest
from playwright.sync_api import expect

from canopsis.store import entities

pytestmark = pytest.mark.long


@pytest.fixture
def dead_poller(site):
    entity = {"_id": "connector:icinga/lyon", "type": "connector", "name": "lyon", "created": 1.0}
    # An edited silence rule makes the engine check all sources again, so this one must really be overdue.
    last_event_at = time.time() - 600
    overdue = {"watchdog_timeout": 180, "heard": last_event_at, "silent_since": last_event_at}
    site.db[entities.COLLECTION].insert_one(entity | overdue)
    yield
    site.db[entities.COLLECTION].delete_one({"_id": entity["_id"]})


@pytest.mark.usefixtures("dead_poller")
def test_the_badge_warns_of_a_silent_source_and_links_to_the_sources(admin):
    admin.open()
    admin.await_live()
    warning = admin.page.get_by_role("link", name="silent source")
    expect(warning).to_be_visible()
    assert "icinga/lyon has been silent since" in warning.get_attribute("title")
    admin.take_picture("silent-source")
    assert admin.accessibility_violations() == []
    warning.click()
    expect(admin.page.locator("details", has_text="icinga/lyon")).to_contain_text("Stopped sending")
