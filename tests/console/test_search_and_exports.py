"""What a screen shows can be pasted into a search. Counts, filters, rows and exports agree."""

import csv
import re
from datetime import UTC, datetime, timedelta

import pytest
from playwright.sync_api import expect

from tests.console.browser import PHONE, SCREENS, visiting
from tests.console.console_site import WITH_SENDER, check, running
from tests.support.checkout import ROOT
from tests.support.servers import eventually

pytestmark = pytest.mark.long

API = "/api/v1"
OUTPUT = 'nginx is not running: unit="web front" at -5 °C'
LONG = "eu-west-3-production-customer-billing-postgres-0042.example.org"


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    with running(tmp_path_factory.mktemp("search"), server_pool, WITH_SENDER) as site:
        site.send(check("old1", 0, "memory"))
        eventually(lambda: site.web.get(f"{API}/entities/resource:old1%2Fmemory").status == 200)
        for path, item in {
            "contacts": {"id": "ann", "to": ["ann@example.org"]},
            "teams": {"id": "t42", "name": "Storage Crew", "members": ["ann"]},
            "entities": {"component": "nas1", "team": "t42"},
            "business-services": {"id": "billing", "name": LONG, "members": [{"entity": "old1/memory"}]},
        }.items():
            response = site.web.post(f"{API}/{path}", item, "admin")
            assert response.status == 201, response.json
        site.send(check("nas1", 2, "/var"), check("web1", 1, "nginx", output=OUTPUT), check(LONG, 1))
        site.send(check("old1", 1), check("old1", 2), check("old1", 0))
        eventually(lambda: (site.alarms(), site.alarms("&show=resolved")) == (3, 1))
        yield site


@pytest.fixture(scope="module")
def session(browser, site):
    with visiting(browser, site) as visitor:
        visitor.log_in()
        return visitor.page.context.storage_state()


def paste(visitor, text):
    """Replace the search with a text from the clipboard, and submit it."""
    visitor.page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    visitor.page.evaluate("text => navigator.clipboard.writeText(text)", text)
    visitor.page.get_by_role("search").get_by_role("combobox").click()
    visitor.press("Control+a", "Control+v", "Enter")


def export(visitor) -> list[dict[str, str]]:
    with visitor.page.expect_download() as download:
        visitor.page.get_by_role("button", name="Export as CSV").click()
    return list(csv.DictReader(download.value.path().read_text("utf-8-sig").splitlines()))


def test_what_an_alarm_shows_finds_that_alarm(admin, site):
    [alarm] = site.web.get(f"{API}/alarms?component=web1").json["data"]
    hosts = admin.page.locator(".row [data-column=component] b")
    admin.open()
    for text, host in (
        ("nas1//var", "nas1"),
        (alarm["display_name"], "web1"),
        ("Storage Crew", "nas1"),
        (OUTPUT, "web1"),
        ("state:Critical", "nas1"),
        ("web1\tnginx\u00a0", "web1"),
    ):
        paste(admin, text)
        expect(hosts, text).to_have_text([host])


def test_a_quoted_search_finds_the_exact_phrase_and_keeps_its_quotes(admin):
    field = admin.page.get_by_role("search").get_by_role("combobox")
    admin.open()
    field.fill('"not running"')
    field.press("Enter")
    expect(admin.page.locator(".row")).to_have_count(1)
    expect(field).to_have_value('"not running"')
    field.fill('"running not"')
    field.press("Enter")
    expect(admin.page.get_by_text("No match.")).to_be_visible()


def test_ctrl_k_finds_a_service_an_alarm_of_a_team_and_a_state(admin):
    admin.open("screen=tables")
    admin.await_screen()
    admin.press("Control+k")
    for text, group, name in (
        ("old1/disk", "Inventory", "old1/disk"),
        ("Storage Crew", "Alarms", "nas1//var"),
        (OUTPUT, "Alarms", "web1/nginx"),
        ("state:Critical", "Alarms", "nas1//var"),
    ):
        admin.page.get_by_role("dialog").get_by_role("combobox").fill(text)
        expect(admin.page.get_by_role("group", name=group).locator("b"), text).to_have_text([name])


def test_every_list_with_a_search_field_accepts_words(site):
    lines = (ROOT / "canopsis" / "web" / "screens.js").read_text().splitlines()
    lists = [re.search('path: "(.+?)"', line)[1] for line in lines if 'empty: "' in line]
    assert len(lists) > len(SCREENS) / 2
    assert [path for path in lists if site.web.get(f"{path}?search=web1", "admin").status != 200] == []


def test_a_name_with_a_space_after_it_is_accepted_in_a_form(admin):
    admin.open("screen=tables")
    admin.page.get_by_role("button", name="New").click()
    admin.page.get_by_role("dialog").locator("[name=id]").fill("racks ")
    admin.page.get_by_role("dialog").locator("[name=rows]").fill("web1: {rack: 4}")
    admin.page.get_by_role("button", name="Save").click()
    expect(admin.page.get_by_role("cell", name="racks", exact=True)).to_be_visible()


def test_the_export_of_hosts_has_the_state_and_the_team_that_the_list_shows(admin):
    admin.open("screen=hosts&search=nas1")
    expect(admin.page.get_by_role("row", name="nas1")).to_contain_text(re.compile("critical.*Storage Crew"))
    assert [(row["Host"], row["State"], row["Team"]) for row in export(admin)] == [("nas1", "critical", "Storage Crew")]


def test_counter_filter_rows_and_export_agree_on_the_worst_state_of_a_resolved_alarm(admin):
    admin.open("show=all")
    counter = admin.page.locator(".summary button.critical")
    expect(counter.locator("b")).to_have_text("2")
    counter.click()
    expect(admin.page.locator(".row [data-column=state]")).to_have_text(["critical", "critical"])
    admin.page.get_by_text("Display", exact=True).click()
    exported = {(row["Host"], row["State"], row["Team"]) for row in export(admin)}
    assert exported == {("old1", "critical", ""), ("nas1", "critical", "Storage Crew")}


def test_the_french_history_has_no_english_sentence_of_canopsis(browser, site, session):
    site.send(check("app1", 1, output="lent"))
    eventually(lambda: site.alarms("&component=app1"))
    [alarm] = site.web.get(f"{API}/alarms?component=app1").json["data"]
    assert site.web.post(f"{API}/alarms/{alarm['_id']}/ack", {}).status == 202
    eventually(lambda: site.alarms("&component=app1&acked=true"))
    site.send(check("app1", 2, output="en panne"))
    with visiting(browser, site, storage_state=session, locale="fr-FR") as visitor:
        visitor.open(f"item={alarm['_id']}")
        expect(visitor.page.locator(".steps")).to_contain_text("elle est maintenant à l’état critique")  # noqa: RUF001
    assert site.web.call("DELETE", f"{API}/entities/component:app1").status == 200
    eventually(lambda: not site.alarms("&component=app1"))


def test_english_dates_put_the_day_first_in_a_german_browser(browser, site, session):
    [alarm] = site.web.get(f"{API}/alarms?component=web1").json["data"]
    with visiting(browser, site, storage_state=session, locale="de-DE") as visitor:
        visitor.open(f"item={alarm['_id']}")
        expect(visitor.page.locator(".steps time").first).to_have_text(re.compile(r"^\d+ [A-Z][a-z]+,"))


def test_a_repeating_window_whose_period_was_ended_is_not_listed_twice(admin, site):
    now = datetime.now(UTC).replace(microsecond=0)
    period = {"start": (now - timedelta(minutes=1)).isoformat(), "stop": (now + timedelta(hours=1)).isoformat()}
    window = {"id": "backup", "reason": "Backup", "hosts": ["old1"], "rrule": "FREQ=DAILY"} | period
    assert site.web.post(f"{API}/maintenance-windows", window, "admin").status == 201
    assert site.web.post(f"{API}/maintenance-windows/backup/end", None, "admin").status == 200
    admin.open("screen=maintenance&mode=week")
    expect(admin.page.get_by_role("row", name="Backup")).to_have_count(1)
    admin.open("screen=maintenance&mode=list&sort=id")
    names = admin.page.locator("td[data-column=reason]")
    expect(names).to_have_text(["Backup", "Backup (period that was ended early)"])


def test_a_site_with_the_demo_does_not_say_that_it_has_no_rule(admin):
    admin.page.route("**/api/v1/setup", lambda route: route.fulfill(json={"data": [{"tool": True, "demo": True}]}))
    admin.open()
    expect(admin.page.locator(".setup-banner")).to_contain_text("The demo's rules cover only its own alarms.")


CUT_OFF = """selector => [...document.querySelectorAll(selector)]
  .filter(node => node.getBoundingClientRect().right > innerWidth || node.scrollWidth > node.clientWidth + 1)
  .map(node => node.outerHTML.slice(0, 120))"""


def test_the_selection_bar_long_names_and_the_sla_table_fit_a_phone(browser, site, session):
    with visiting(browser, site, storage_state=session, **PHONE) as visitor:
        page = visitor.page
        visitor.open("screen=alarms")
        page.locator(".row .pick").first.tap()
        expect(page.get_by_role("toolbar")).to_be_visible()
        assert page.evaluate(CUT_OFF, "[role=toolbar], [role=toolbar] button") == []
        for screen in ("sla", "hosts", "entities"):
            visitor.open(f"screen={screen}")
            expect(page.get_by_role("button", name=LONG).first).to_be_visible()
            assert page.evaluate(CUT_OFF, ".list, td, td button") == [], screen
        visitor.open("screen=status")
        expect(page.get_by_role("heading", name="Servers")).to_be_visible()
        assert page.evaluate(CUT_OFF, "td") == []
