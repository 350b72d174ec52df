"""Alarms are assigned in the console, and found by their assignee."""

import uuid

import pytest
from console_site import check
from playwright.sync_api import expect
from servers import eventually


@pytest.fixture
def name(site):
    """The tag of two alarms, which end with the test."""
    found = f"a{uuid.uuid4().hex[:8]}"
    site.send(*(check(f"{found}-{number}", 2, tags=[found]) for number in range(2)))
    eventually(lambda: site.alarms(f"&tag={found}") == 2)
    yield found
    site.send(*(check(f"{found}-{number}", 0) for number in range(2)))
    eventually(lambda: site.alarms(f"&search={found}&state=1,2,3") == 0)


def test_i_take_an_alarm_find_it_among_mine_and_give_it_up(admin, name):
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
    page.get_by_role("button", name="Remove assignment").click()
    expect(page.locator(".steps li").first).to_contain_text("assignment removed")
    expect(page.get_by_role("button", name="Remove assignment")).to_be_hidden()
