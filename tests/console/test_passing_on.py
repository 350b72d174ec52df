"""Paging somebody by hand, and acknowledging for a limited time, in the console."""

import uuid

import pytest
from playwright.sync_api import expect

from canopsis.store import change_feed
from tests.console.console_site import check
from tests.support.servers import eventually

pytestmark = pytest.mark.long


@pytest.fixture
def name(site):
    """The name of a failing host and of a receiver, which end with the test."""
    unique_name = f"p{uuid.uuid4().hex[:8]}"
    assert site.web.post("/api/v1/receivers", {"id": unique_name, "notifier": "log"}, "admin").status == 201
    assert (
        site.web.post(
            "/api/v1/contacts", {"id": unique_name, "name": "Paula Roux", "to": [unique_name]}, "admin"
        ).status
        == 201
    )
    site.send(check(unique_name, 2, tags=[unique_name]))
    eventually(lambda: site.alarms(f"&tag={unique_name}") == 1)
    yield unique_name
    site.send(check(unique_name, 0))
    eventually(lambda: site.alarms(f"&search={unique_name}&state=1,2,3") == 0)
    for kind in ("contacts", "receivers"):
        site.web.call("DELETE", f"/api/v1/{kind}/{unique_name}")
    site.db[change_feed.COLLECTION].delete_many({"topic": change_feed.PAGING})


def test_an_operator_acknowledges_for_an_hour_and_pages_somebody_else(admin, name):
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open(f"tag={name}")
    admin.await_live()
    admin.row(name).locator("b").click()
    admin.choose_action("Acknowledge for a while")
    dialog.get_by_label("Expires after").get_by_text("1 hour", exact=True).click()
    admin.take_picture("acknowledge-for-a-while")
    dialog.get_by_role("button", name="Acknowledge").click()
    expect(page.locator(".drawer")).to_contain_text("The acknowledgement expires")

    admin.choose_action("Page somebody else")
    dialog.get_by_label("Add from the list").select_option(label="Paula Roux")
    dialog.get_by_label("Message").fill("Is this yours?")
    admin.take_picture("page-somebody-else")
    dialog.get_by_role("button", name="Send the page").click()
    expect(page.get_by_text("Paging Paula Roux.")).to_be_visible()
    expect(page.locator(".steps li").first).to_contain_text("Paula Roux: Is this yours?")
    expect(page.locator(".drawer").get_by_role("button", name="Acknowledge", exact=True)).to_be_enabled()

    admin.choose_action("Escalate now")
    dialog.get_by_role("button", name="Send the page").click()
    expect(dialog).to_contain_text("there is no further escalation step")
