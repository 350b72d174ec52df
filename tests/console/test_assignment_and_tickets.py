"""Assigning alarms, filtering by assignee, and creating tickets in the console."""

import time
import uuid

import pytest
from playwright.sync_api import expect

from canopsis.store import change_feed, notifications
from tests.console.console_site import check
from tests.support.servers import eventually

pytestmark = pytest.mark.long


@pytest.fixture
def name(site):
    """The tag of two alarms, which end with the test."""
    unique_name = f"a{uuid.uuid4().hex[:8]}"
    site.send(*(check(f"{unique_name}-{number}", 2, tags=[unique_name]) for number in range(2)))
    eventually(lambda: site.alarms(f"&tag={unique_name}") == 2)
    yield unique_name
    site.send(*(check(f"{unique_name}-{number}", 0) for number in range(2)))
    eventually(lambda: site.alarms(f"&search={unique_name}&state=1,2,3") == 0)


def test_an_operator_assigns_an_alarm_to_themselves_finds_it_and_unassigns_it(admin, name):
    page = admin.page
    admin.open(f"tag={name}&by=assignee&columns=component,marks,assignee")
    admin.await_live()
    admin.row(f"{name}-1").locator("b").click()
    admin.press("w")
    expect(page.locator("dialog datalist option").first).to_have_attribute("value", "some-admin")
    page.get_by_role("dialog").get_by_label("Assignee").fill("some-admin")
    admin.press("Enter")
    expect(admin.row(f"{name}-1").locator(".tag")).to_have_text("→ some-admin")
    expect(page.locator(".steps li").first).to_contain_text("assigned")
    page.reload()
    expect(page.locator(".heading .fold")).to_have_text(["some-admin 1", "Assignee: none 1"])
    admin.take_picture("assignment")
    page.locator(".tools summary").first.click()
    page.locator(".tools").get_by_role("button", name="Assigned to me").click()
    expect(admin.row(name).locator("b")).to_have_text([f"{name}-1"])
    admin.row(f"{name}-1").locator("b").click()
    admin.choose_action("Remove assignment")
    expect(page.locator(".steps li").first).to_contain_text("assignment removed")
    expect(page.get_by_text("Remove assignment", exact=True)).to_have_count(0)


@pytest.fixture
def desk(site, name):
    """A ticket system. The site has no sender: the test answers in its place."""
    receiver_id, settings = f"{name}_desk", {"url": "https://glpi.example.org", "user_token": "S3CRET"}
    assert (
        site.web.post(
            "/api/v1/receivers", {"id": receiver_id, "notifier": "glpi", "settings": settings}, "admin"
        ).status
        == 201
    )
    yield receiver_id
    site.web.call("DELETE", f"/api/v1/receivers/{receiver_id}")
    site.db[notifications.COLLECTION].delete_many({"receiver": receiver_id})
    site.db[change_feed.COLLECTION].delete_many({"topic": change_feed.PAGING})


def make_ticket(admin, host: str, desk: str, **result: str):
    page = admin.page
    admin.row(host).locator("b").click()
    expect(page.locator(".drawer h2")).to_contain_text(host)
    admin.choose_action("Make a ticket")
    page.get_by_role("dialog").get_by_label("Receiver").select_option(label=f"{desk} (glpi)")
    admin.take_picture("make-ticket")
    with page.expect_response("**/send") as sent:
        page.get_by_role("dialog").get_by_role("button", name="Make a ticket").click()
    assert sent.value.request.post_data_json == {"receiver": desk}
    alert = sent.value.json()["data"][0] | {"entity_id": f"resource:{host}/disk"}
    row = notifications.build_insert("(by hand)", alert, ["opened"], time.time(), desk).document
    admin.site.db[notifications.COLLECTION].insert_one(row | {"wake_at": None} | result)


def test_creating_a_ticket_shows_its_link_or_the_reason_it_failed(admin, site, name, desk):
    admin.open(f"tag={name}")
    admin.await_live()
    make_ticket(admin, f"{name}-0", desk, state="failed", reason="401 Unauthorized")
    expect(admin.status_message(f"{desk} has refused the alarm.")).to_contain_text("401 Unauthorized")
    make_ticket(admin, f"{name}-1", desk, state="sent")
    expect(admin.status_message(f"{desk} has the alarm.")).to_be_visible()
    page = "https://glpi.example.org/front/ticket.form.php?id=17"
    tickets = [(desk, "17", page), ("other", "X-1", "javascript:alert(1)")]
    named = (dict(zip(("ticket_system", "ticket", "ticket_url"), ticket, strict=True)) for ticket in tickets)
    site.send(*(check(f"{name}-1", 2, event_type="assocticket", output="", **ticket_fields) for ticket_fields in named))
    for place in (admin.row(f"{name}-1"), admin.page.locator(".drawer header")):
        expect(place.locator(".tag")).to_have_text(["# 17", "# X-1"])
        expect(place.get_by_role("link")).to_have_attribute("href", page)
    admin.take_picture("ticket-link")
    assert admin.accessibility_violations() == []
