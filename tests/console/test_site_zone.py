"""The time zone of the site, in the form of the notification settings."""

import json

import pytest
from playwright.sync_api import expect

pytestmark = pytest.mark.long

SETTINGS = "/api/v1/notification-settings/default"


def test_a_site_gets_a_zone_only_when_somebody_chooses_one(admin, site):
    def save_form(zone=None):
        admin.page.get_by_role("button", name="Edit").click()
        if zone:
            dialog.get_by_label("Time zone of the site").select_option(zone)
        admin.take_picture("site-zone")
        dialog.get_by_role("button", name="Save").click()
        expect(dialog).to_have_count(0)
        return site.api.data("GET", SETTINGS)[0].get("timezone")

    site.api.data("PUT", SETTINGS, json.dumps({"console_url": "https://canopsis.example.org/console"}).encode())
    dialog = admin.page.get_by_role("dialog")
    admin.open("screen=notification-settings")
    assert [save_form(), save_form("Asia/Tokyo"), save_form()] == [None, "Asia/Tokyo", "Asia/Tokyo"]
    admin.page.close()
    site.api.data("DELETE", SETTINGS)
