"""Forms show what a change does to paging, and a change that leaves alerts without a person needs a confirmation."""

import pytest
from playwright.sync_api import expect

from tests.console.browser import PHONE, visiting
from tests.console.console_site import check
from tests.support.config_site import send
from tests.support.servers import eventually

RULE = "/api/v1/notification-rules/effect-web"
ROTA = "/api/v1/rotas/effect-web"
ITEMS = [
    {"kind": "contact", "id": "effect-ann", "name": "Annika", "to": ["annika@example.org"]},
    {"kind": "contact", "id": "effect-bob", "name": "Bobby", "to": ["bobby@example.org"]},
    {"kind": "rota", "id": "effect-web", "name": "Shop", "members": ["effect-ann"], "start": "2025-01-06T09:00:00Z"},
    # The long wait keeps the sender from paging anybody.
    {
        "kind": "notification-rule",
        "id": "effect-web",
        "pattern": {"tags": "route:shop"},
        "to": ["rota:effect-web"],
        "after": "1h",
    },
]
WARNING = "This leaves alerts or hours without a person"


@pytest.fixture(autouse=True)
def _shop(site):
    assert send(site.web, "apply", ITEMS).refused == []
    site.send(check("effect-shop", 2, "Checkout", tags=["route:shop"]))
    eventually(lambda: site.alarms("&component=effect-shop") == 1)
    yield
    site.web.call("DELETE", "/api/v1/entities/component:effect-shop")
    for path in (RULE, ROTA, "/api/v1/contacts/effect-ann", "/api/v1/contacts/effect-bob"):
        site.web.call("DELETE", path)
    eventually(lambda: site.alarms("&component=effect-shop") == 0)


def stored(site, path):
    return site.web.get(path).json["data"][0]


@pytest.mark.long
def test_a_rule_that_stops_a_teams_pages_is_saved_only_after_a_confirmation(admin, site):
    page, form = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=notification-rules&item=effect-web")
    page.get_by_role("button", name="Edit").click()
    expect(form.get_by_role("list", name="On call now")).to_contain_text("Annika")
    form.get_by_label("Value").fill("route=shop")
    losses = form.get_by_role("list", name="Alerts that lose their last person")
    expect(losses).to_contain_text("Checkout")
    expect(losses).to_contain_text("Annika after 1 hour → nobody")
    expect(losses).to_be_in_viewport()
    admin.take_picture("paging-effect-form")

    form.get_by_role("button", name="Save").click()
    question = page.get_by_role("alertdialog", name=WARNING)
    expect(question).to_contain_text("Checkout")
    admin.take_picture("paging-effect-confirmation")
    assert admin.accessibility_violations() == []
    admin.press("Enter")
    expect(form).to_contain_text("Nothing was saved.")
    expect(form.get_by_label("Value")).to_have_value("route=shop")
    assert stored(site, RULE)["pattern"] == {"tags": "route:shop"}

    form.get_by_role("button", name="Save").click()
    question.get_by_role("button", name="Save anyway").click()
    expect(form).to_have_count(0)
    assert stored(site, RULE)["pattern"] == {"tags": "route=shop"}


@pytest.mark.long
def test_a_rota_shows_its_new_gaps_on_a_phone(browser, site, session):
    with visiting(browser, site, storage_state=session, **PHONE) as visitor:
        page, form = visitor.page, visitor.page.get_by_role("dialog")
        visitor.open("screen=on-call&item=effect-web")
        page.get_by_role("button", name="Edit").click()
        form.get_by_role("button", name="Working days").click()
        expect(form.get_by_role("list", name="New hours with nobody")).to_contain_text("Rota Shop")
        form.get_by_role("button", name="Save").click()
        expect(page.get_by_role("alertdialog", name=WARNING)).to_contain_text("Rule effect-web")
        visitor.take_picture("paging-effect-phone")
        visitor.press("Escape")
        expect(form).to_contain_text("Nothing was saved.")
        assert not stored(site, ROTA).get("hours")


@pytest.mark.long
def test_a_change_of_hands_is_shown_and_saved_at_once(admin, site):
    page, form = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=notification-rules&item=effect-web")
    page.get_by_role("button", name="Edit").click()
    form.get_by_label("Add from the list").first.select_option(label="Bobby")
    expect(form.get_by_role("list", name="Alerts that change hands")).to_contain_text("Bobby after 1 hour")
    form.get_by_role("button", name="Save").click()
    expect(form).to_have_count(0)
    assert stored(site, RULE)["to"] == ["rota:effect-web", "contact:effect-bob"]


def test_a_deletion_shows_its_effect_and_asks_once(admin, site):
    page, question = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=notification-rules&item=effect-web")
    page.get_by_role("button", name="Delete").click()
    expect(question.get_by_role("list", name="Alerts that lose their last person")).to_contain_text("Checkout")
    admin.take_picture("paging-effect-deletion")
    question.get_by_role("button", name="Confirm").click()
    expect(question).to_have_count(0)
    assert site.web.get(RULE).status == 404


@pytest.mark.long
def test_applying_a_file_shows_its_effect_and_asks(admin, site):
    page = admin.page
    admin.open("screen=config")
    page.get_by_label("Or paste").fill("{kind: event-filter, id: effect, type: drop, pattern: {resource: Checkout}}")
    page.get_by_role("button", name="Show the plan").click()
    expect(page.get_by_role("list", name="Alerts that lose their last person")).to_contain_text("Checkout")
    admin.take_picture("paging-effect-plan")
    page.get_by_role("button", name="Apply", exact=True).click()
    page.get_by_role("alertdialog", name=WARNING).get_by_role("button", name="Go back").click()
    expect(page.get_by_role("alert")).to_contain_text("Nothing was saved.")
    assert site.web.get("/api/v1/event-filters/effect").status == 404


@pytest.mark.long
def test_a_change_can_be_saved_when_its_effect_cannot_be_found(admin, site):
    page = admin.page
    page.route("**/paging-effect", lambda route: route.fulfill(status=503, json={"detail": "busy"}))
    admin.open("screen=notification-rules&item=effect-web")
    page.get_by_role("button", name="Edit").click()
    page.get_by_role("dialog").get_by_label("Value").fill("route:www")
    page.get_by_role("button", name="Save").click()
    page.get_by_role("alertdialog", name="The effect on paging is not known").get_by_text("Save anyway").click()
    expect(page.get_by_role("dialog")).to_have_count(0)
    assert stored(site, RULE)["pattern"] == {"tags": "route:www"}
