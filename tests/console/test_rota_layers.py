"""Layers in a rota's form and on its screen, handing over a shift, and the hours of a notification rule."""

from datetime import UTC, datetime, timedelta

import pytest
from playwright.sync_api import expect

from tests.console.browser import visiting

API = "/api/v1"
PEOPLE = {"some-operator": "Olga", "layer-bo": "Bo", "layer-cy": "Cy"}
START = f"{datetime.now(UTC) - timedelta(days=15):%Y-%m-%dT09:00}"
ROTA = {"id": "layer-ops", "name": "Operations", "members": ["layer-bo", "some-operator"], "start": START}
"""In its third week, so Bo is on call again."""


@pytest.fixture(autouse=True)
def _rota(site):
    for key, name in PEOPLE.items():
        assert site.web.post(f"{API}/contacts", {"id": key, "name": name, "to": ["alarm:owner"]}, "admin").status == 201
    assert site.web.post(f"{API}/rotas", ROTA, "admin").status == 201
    yield
    for absence in site.web.get(f"{API}/absences").json["data"]:
        site.web.call("DELETE", f"{API}/absences/{absence['id']}")
    for path in (
        "notification-rules/layer-nights",
        "teams/layer",
        "rotas/layer-ops",
        "rotas/layer-late",
        *(f"contacts/{key}" for key in PEOPLE),
    ):
        site.web.call("DELETE", f"{API}/{path}")


@pytest.mark.long
def test_a_member_and_a_layer_in_another_zone_are_added_and_shown_in_the_readers_zone(admin):
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=on-call&item=layer-ops")
    page.get_by_role("button", name="Edit").click()
    dialog.get_by_label("Members").select_option(label="Cy")
    dialog.get_by_role("button", name="Save").click()
    layers = page.get_by_role("region", name="Layers")
    expect(layers).to_contain_text("Bo, Olga, Cy")
    expect(page.get_by_role("row", name="Operations").locator("b")).to_have_text("Bo")

    page.get_by_role("button", name="Edit").click()
    dialog.get_by_role("button", name="Add a layer").click()
    layer = dialog.locator(".item").last
    layer.get_by_label("Name of the layer").fill("Tokyo")
    layer.get_by_label("Members").select_option(label="Cy")
    layer.get_by_label("Time zone").select_option("Asia/Tokyo")
    layer.get_by_label("Hours", exact=True).fill("Mon-Fri 05:00-13:00")
    admin.take_picture("on-call-layer-form")
    dialog.get_by_role("button", name="Save").click()
    expect(dialog).to_have_count(0)
    admin.open("screen=on-call&item=layer-ops&day=2041-01-16")
    expect(layers).to_contain_text("Sun–Thu 21:00–05:00")  # noqa: RUF001
    expect(layers.locator(".result .track")).to_contain_text("Cy")
    admin.take_picture("on-call-layers")
    assert admin.accessibility_violations(["light"]) == []
    page.set_viewport_size({"width": 390, "height": 844})
    layers.scroll_into_view_if_needed()
    admin.take_picture("on-call-layers-phone")


def test_a_team_gets_a_second_rota(admin, site):
    assert site.web.post(f"{API}/rotas", {"id": "layer-late", "name": "Late"}, "admin").status == 201
    assert site.web.post(f"{API}/teams", {"id": "layer", "rota": "layer-ops"}, "admin").status == 201
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=teams&item=layer")
    page.get_by_role("button", name="Edit").click()
    dialog.get_by_label("Rota", exact=True).select_option(label="Late")
    dialog.get_by_role("button", name="Save").click()
    expect(page.get_by_role("row", name="layer")).to_contain_text("Operations, Late")


@pytest.mark.long
def test_a_shift_is_handed_over_from_my_paging(browser, site):
    with visiting(browser, site) as operator:
        page, dialog = operator.page, operator.page.get_by_role("dialog")
        operator.log_in("some-operator", "screen=my-paging")
        page.set_viewport_size({"width": 390, "height": 844})
        own_shift = page.get_by_role("region", name="My shift", exact=True)
        expect(own_shift.get_by_role("button", name="Hand over")).to_be_visible()
        operator.take_picture("my-paging-shifts")
        own_shift.get_by_role("button", name="Hand over").click()
        dialog.get_by_label("Who takes over").select_option(label="Cy")
        operator.take_picture("my-paging-hand-over")
        dialog.get_by_role("button", name="Hand over").click()
        expect(page.get_by_text("Cy stands in")).to_be_visible()
        expect(own_shift).to_contain_text("You are not on call.")


@pytest.mark.long
def test_a_stand_in_who_is_away_is_warned_of_and_not_said_to_stand_in(admin, site):
    stop = f"{datetime.now(UTC) + timedelta(days=3):%Y-%m-%dT09:00}"
    assert site.web.post(f"{API}/absences", {"contact": "layer-cy", "stop": f"{stop}:00Z"}, "admin").status == 200
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=on-call&item=layer-ops")
    page.get_by_role("button", name="I am away").click()
    dialog.get_by_label("Who is away").select_option(label="Bo")
    dialog.get_by_label("Who stands in").select_option(label="Cy")
    dialog.get_by_label("Stop").fill(stop)
    expect(dialog.locator(".effect")).to_contain_text("Cy is away from")
    dialog.get_by_role("button", name="Save").click()
    expect(page.locator(".absences")).to_contain_text("Cy was chosen, but is away during this period.")
    expect(page.locator(".absences")).not_to_contain_text("stands in")


@pytest.mark.long
def test_the_rule_form_asks_for_a_delay_only_where_it_applies_and_takes_hours(admin, site):
    rule = {"id": "layer-nights", "pattern": {"component": "layer"}, "to": ["rota:layer-ops"], "on": ["assign"]}
    assert site.web.post(f"{API}/notification-rules", rule | {"after": "10m"}, "admin").status == 201
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=notification-rules&item=layer-nights")
    page.get_by_role("button", name="New").click()
    dialog.get_by_text("Or send each change at once").click()
    dialog.get_by_label("Webhook", exact=True).check()
    expect(dialog.get_by_label("Wait before the first message")).to_have_count(0)
    dialog.get_by_role("button", name="Cancel").click()

    page.get_by_role("button", name="Edit").click()
    expect(dialog.locator(".sentence")).to_contain_text("Operations")
    expect(dialog.locator(".sentence")).not_to_contain_text("after 10 min")
    expect(dialog.get_by_label("Wait before the first message")).to_have_count(0)
    dialog.get_by_text("More options").click()
    dialog.get_by_label("Opened").check()
    expect(dialog.get_by_label("Wait before the first message")).to_have_value("10m")

    dialog.get_by_text("Apply only at certain times").click()
    dialog.get_by_role("button", name="Nights").click()
    admin.take_picture("rule-hours-form")
    dialog.get_by_role("button", name="Save").click()
    expect(page.locator(".escalation")).to_contain_text("only 18:00–09:00 (Europe/Paris)")  # noqa: RUF001
