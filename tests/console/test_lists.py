"""The list screens that are generated from the API description: forms, dry runs and actions."""

import json

import pytest
from playwright.sync_api import expect

from tests.console.console_site import check
from tests.support.servers import eventually


def test_a_dead_letter_can_be_edited_and_replayed(admin, site):
    broken = {"connector": "script", "connector_name": "lab", "event_type": "check", "component": "mended1", "state": 2}
    site.send_raw(json.dumps(broken).replace('"lab"', "lab").encode())
    eventually(lambda: site.web.get("/api/v1/dead-letters").json["total"])
    page = admin.page
    admin.open("screen=dead-letters")
    page.locator("tbody button").first.click()
    page.get_by_role("button", name="Replay").click()
    body = page.get_by_role("dialog").get_by_label("Body")
    expect(body).to_have_value(json.dumps(broken).replace('"lab"', "lab"))
    body.fill(json.dumps(broken))
    page.get_by_role("dialog").get_by_role("button", name="Replay").click()
    eventually(lambda: site.alarms("&component=mended1") == 1)


def test_a_host_page_shows_its_open_alarms_and_latest_events(admin, site):
    site.send(check("host-of-its-own", 2, output="it smokes"))
    eventually(lambda: site.alarms("&component=host-of-its-own") == 1)
    lists = ("events", "entities")
    eventually(
        lambda: all(site.web.get(f"/api/v1/{endpoint}?search=host-of-its-own").json["data"] for endpoint in lists)
    )
    admin.open("screen=entities&item=component%3Ahost-of-its-own&search=host-of-its-own")
    drawer = admin.page.get_by_role("complementary", name="Details")
    expect(drawer.get_by_role("table", name="Open alarms")).to_contain_text("it smokes")
    expect(drawer.get_by_role("table", name="Newest events")).to_contain_text("it smokes")


def test_the_status_shows_how_fast_engines_work(admin, site):
    speed = {"metric": "cps_evt_per_sec", "value": 120, "unit": "evt/s"}
    own = {"connector": "Engine", "connector_name": "engine", "event_type": "perf", "source_type": "resource"}
    site.send(own | {"component": "host9", "resource": "Engine_worker", "perf_data_array": [speed]})
    eventually(lambda: site.web.get("/api/v1/metrics?search=host9").json["total"])
    admin.open("screen=status")
    expect(admin.page.locator("figure", has_text="host9/Engine_worker: cps_evt_per_sec")).to_contain_text("120 evt/s")


@pytest.mark.long
def test_the_event_list_hides_engine_events_by_default(admin, site):
    eventually(lambda: site.web.get("/api/v1/events?connector=Engine").json["data"])
    admin.open("search=host01")
    admin.page.get_by_role("link", name="Events", exact=True).click()
    expect(admin.page.get_by_role("cell", name="poller1").first).to_be_visible()
    expect(admin.page.get_by_role("cell", name="engine", exact=True)).to_have_count(0)


def test_the_rights_of_the_shipped_roles_are_shown(admin):
    admin.open("screen=roles")
    admin.page.get_by_text("Rights of the built-in roles").click()
    expect(admin.page.locator(".shipped").get_by_role("cell", name="alarms:act")).to_be_visible()


@pytest.mark.long
def test_emptying_the_scope_in_the_form_makes_the_role_cover_nothing(admin, site):
    role = {"id": "emptied", "rights": ["alarms:read"], "perimeter": ["db*"]}
    assert site.web.post("/api/v1/roles", role, "admin").status == 201
    admin.open("screen=roles&item=emptied")
    form = admin.page.get_by_role("dialog")
    for revision in (2, 3):
        admin.page.get_by_role("button", name="Edit", exact=True).click()
        form.get_by_label("Scope", exact=True).fill("")
        form.get_by_label("Description").fill(f"revision {revision}")
        expect(form).to_contain_text("No host, because the scope is empty")
        form.get_by_role("button", name="Save").click()
        expect(admin.page.locator("aside:not(.shipped)")).to_contain_text(f"revision {revision}")
        assert site.web.call("GET", "/api/v1/roles/emptied", "admin").json["data"][0].get("perimeter") == []


def test_the_event_list_opens_without_the_events_that_only_carry_metrics(admin, site):
    source = {"connector": "collectd", "connector_name": "only-metrics", "event_type": "perf", "component": "host9"}
    site.send(source | {"perf_data_array": [{"metric": "load", "value": 1}]})
    eventually(lambda: site.web.get("/api/v1/events?connector=collectd").json["data"])
    admin.open("screen=events")
    expect(admin.page.get_by_role("cell", name="poller1").first).to_be_visible()
    expect(admin.page.get_by_role("cell", name="only-metrics")).to_have_count(0)


@pytest.mark.long
def test_a_list_shows_that_it_is_loading_and_then_what_to_do(admin):
    held, placeholder = [], admin.page.locator("main .empty")
    admin.page.route("**/api/v1/tables?*", lambda route: held.append(route), times=1)  # noqa: PLW0108 - Playwright sets an attribute on it
    admin.open("screen=tables")
    eventually(lambda: placeholder.all_inner_texts() == ["Loading…"] and held)
    held[0].fulfill(json={"data": [], "total": 0})
    expect(placeholder).to_contain_text("Add a table")
    admin.open("screen=tables&search=no-such-table")
    expect(placeholder).to_contain_text("clear the search")
