"""The demo's company in the overview, the hosts and the rules."""

import csv
import json
import re
import time
from datetime import date, timedelta

import pytest
from playwright.sync_api import expect

from canopsis.core.entities.entity import id_of
from canopsis.demo import company
from tests.console import screenshots
from tests.console.browser import PHONE, SCREENS, visiting
from tests.console.console_site import WITH_SENDER, check, running
from tests.support.mcp_client import Assistant
from tests.support.servers import eventually
from tests.support.web import PASSWORD

pytestmark = pytest.mark.long

INTERNAL_WORDS = re.compile(
    r'[{\[]\s*"|\b(components?|resources?|entity|entities|stateinc|rev|counts)\b|alarm:team|contact:|rota:',
    re.IGNORECASE,
)


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    """A site with one real alarm, to which the demo is added."""
    with running(tmp_path_factory.mktemp("demo"), server_pool, WITH_SENDER) as site:
        site.send(check("real1", 1))
        eventually(lambda: site.alarms() == 1)
        yield site


@pytest.fixture(scope="module")
def visitor(browser, site):
    with visiting(browser, site) as visitor:
        visitor.log_in()
        yield visitor


@pytest.fixture(autouse=True)
def demo(site, canopsis):
    """Add the demo before the first test."""
    if not site.alarms(f"&component={company.STORM_SWITCH}"):
        code, printed = canopsis("demo", "--mix")
        assert code == 0, printed
        screenshots.await_storm(site)


def test_demo_ids_are_prefixed_so_they_cannot_match_real_teams_or_owners(site):
    ids = site.db.rules.distinct("id", {"kind": {"$in": ["team", "contact"]}})
    assert {object_id.partition("-")[0] for object_id in ids} == {"demo"}


def test_demo_data_does_not_complete_the_rest_of_the_setup_checklist(site):
    [done] = site.web.get("/api/v1/setup").json["data"]
    assert [step for step, is_done in done.items() if is_done] == ["tool", "demo"]


def test_commands_show_the_alarm_storm_as_one_row_and_list_the_affected_hosts(canopsis):
    code, overview = canopsis("overview")
    assert (code, len(re.findall(r"^critical +\S+-lyo", overview, re.MULTILINE))) == (0, 1), overview
    assert "ON CALL" in overview
    code, hosts = canopsis("hosts", f"parent:{company.STORM_SWITCH}")
    assert (code, hosts.split()[:5]) == (0, ["STATE", "HOST", "TEAM", "SERVICES", "critical"]), hosts
    assert "-par" not in hosts
    assert "raise --limit" in canopsis("hosts", "--limit", "2")[1]


def test_commands_show_names_on_a_terminal(canopsis, monkeypatch):
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    assert "Databases  Yuki Tanaka" in canopsis("alarms", "--acked", "--columns", "team,ack")[1]


def test_the_overview_counts_a_storm_once(visitor, site):
    page = visitor.page
    visitor.open("screen=overview")
    problems = page.get_by_role("region", name="Unhandled problems").get_by_role("listitem")
    expect(problems).to_have_count(6)
    # The alarm of the business service Warehouse is part of the storm too.
    expect(problems.first).to_contain_text(f"sw-lyo-1 {site.alarms('&infos.site=lyon') + 1} alarms")
    expect(page).to_have_title("(6) Overview · Canopsis")
    expect(page.get_by_role("region", name="On call now").get_by_role("listitem")).to_have_count(3)
    expect(page.get_by_role("region", name="Running maintenance")).to_contain_text("Replace the disks")
    expect(page.locator(".trend .bars > div")).to_have_count(24)
    assert not site.web.get("/api/v1/safety-check").json["stale"]
    assert visitor.accessibility_violations() == []
    page.get_by_role("button", name="Wall board").click()
    expect(page.get_by_role("navigation")).to_have_count(0)
    expect(problems).to_have_count(6)


def test_the_counts_of_the_alarm_list_agree_with_the_overview_or_say_why_not(visitor, site):
    problems = site.web.get("/api/v1/problems").json
    visitor.open()
    expect(visitor.row("sw-lyo-1").locator(".followers")).to_have_text(f"{problems['data'][0]['unhandled']} alarms")
    expect(visitor.page.locator(".summary .causes")).to_contain_text(f"({problems['total']} unhandled)")
    expect(visitor.page.locator(".facets .held")).to_contain_text("Includes 1 in maintenance")


def test_alarms_show_people_and_teams_by_their_names(visitor, site):
    duties = {duty["rota"]: duty["first"]["name"] for duty in site.web.get("/api/v1/on-call").json["data"]}
    visitor.open()
    expect(visitor.row("db-par-2")).to_contain_text("✓ Yuki Tanaka")
    expect(visitor.page.locator(".facets")).to_contain_text(re.compile("Web shop.*Yuki Tanaka"))
    visitor.row("sw-lyo-1").locator("[data-column=component]").click()
    expect(visitor.page.locator(".verdict")).to_contain_text(duties["demo-network"])
    expect(visitor.page.locator(".verdict")).not_to_contain_text("demo-")
    visitor.take_picture("demo-alarms")


def test_the_inventory_reports_and_incidents_show_names(visitor, site):
    screenshots.await_reports(site)
    page = visitor.page
    visitor.open("screen=entities")
    expect(page.locator("tbody tr", has_text="app-lyo-1").first).to_contain_text("Web shop")
    visitor.open("screen=reports")
    expect(page.locator("[value='business_service:demo-orders']")).to_have_text("Order database")
    visitor.open("screen=incidents")
    page.get_by_role("button", name="Lyon is cut off").click()
    expect(page.get_by_role("region", name="Timeline")).to_contain_text("Claire Dubois (demo-claire-phone)")


def test_rotas_and_teams_are_shown_by_their_names(visitor):
    for screen, selector in (("on-call", ".list"), ("teams", "tbody"), ("overview", ".unhandled-problems")):
        visitor.open(f"screen={screen}")
        expect(visitor.page.locator(selector)).to_contain_text("Network")
        expect(visitor.page.locator(selector)).not_to_contain_text("demo-")


def test_the_details_of_a_notification_name_its_recipient(visitor, site):
    notification = site.db.notifications.find_one({"receiver": "demo-claire-phone"})
    visitor.open(f"screen=notifications&item={notification['_id']}")
    expect(visitor.page.locator(".drawer")).to_contain_text("Claire Dubois (demo-claire-phone)")


def test_a_condition_on_tags_says_that_they_include_the_value(visitor):
    visitor.open("screen=maintenance&item=demo-patching")
    expect(visitor.page.locator(".drawer")).to_contain_text("Tags include demo")


def test_engine_states_and_pages_by_hand_are_labelled_in_french(browser, site, visitor):
    with visiting(browser, site, storage_state=visitor.page.context.storage_state(), locale="fr-FR") as french:
        french.open("screen=status")
        expect(french.page.get_by_role("table", name="Moteurs")).to_contain_text("en marche")
        french.open("screen=notifications&receiver=demo-claire-phone")
        expect(french.page.get_by_role("cell", name="à la main").first).to_be_visible()


def test_a_phone_reaches_the_incidents_from_the_alarms_and_shows_all_their_columns(browser, site, visitor):
    with visiting(browser, site, storage_state=visitor.page.context.storage_state(), **PHONE) as phone:
        phone.open("screen=alarms")
        phone.await_screen()
        phone.page.get_by_role("combobox", name="Screen").select_option("incidents")
        expect(phone.page.locator("td[data-column=duration]")).to_be_in_viewport(ratio=0.99)


def find(visitor, text):
    """Search with Ctrl-K, and return the results once all have arrived."""
    visitor.press("Control+k")
    visitor.page.get_by_role("combobox", name="Find anything").fill(text)
    expect(visitor.page.locator(".finder [role=status]")).to_have_text(re.compile("result|Nothing"))
    expect(visitor.page.locator(".finder [role=alert]")).to_have_count(0)
    return visitor.page.get_by_role("listbox", name="Results")


def test_ctrl_k_finds_hosts_alarms_business_services_people_settings_and_the_manual(visitor):
    page = visitor.page
    visitor.open("screen=tables")
    visitor.await_screen()
    for text, group, heading in (
        ("core-par", "Hosts", "core-par"),
        ("341 behind", "Alarms", "db-par-2"),
        ("order database", "Business services", "Order database"),
        ("ines garcia", "People", "Inès Garcia"),
        ("fallback", "Screens and settings", "Notification settings"),
    ):
        find(visitor, text).get_by_role("group", name=group).get_by_role("option").first.click()
        expect(page.get_by_role("heading", name=heading).first).to_be_visible()
    with page.context.expect_page() as opened:
        find(visitor, "theme phones").get_by_role("group", name="Manual").get_by_role("option").click()
    expect(opened.value.locator(":target")).to_have_text("Language, theme and phones")
    opened.value.close()


def test_ctrl_k_works_with_the_keyboard_alone_and_enter_waits_for_the_results(visitor):
    visitor.open("screen=tables")
    visitor.await_screen()
    visitor.press("Control+k", *"db-par-3", "Enter")
    expect(visitor.page.locator(".drawer h2")).to_contain_text("db-par-3")
    results = find(visitor, "web")
    visitor.take_picture("find")
    assert visitor.accessibility_violations() == []
    visitor.press("ArrowUp")
    expect(results.get_by_role("option").last).to_be_in_viewport()
    visitor.press("Escape")
    expect(results).to_have_count(0)
    find(visitor, "db-par")
    visitor.press("ArrowDown", "Enter")
    expect(visitor.page.locator(".drawer h2")).to_contain_text("db-par-2")


@pytest.fixture
def dba(browser, site):
    """The browser of a user whose scope is the database team."""
    role = {"id": "dba", "rights": ["*:read", "alarms:act"], "facts": ["team:demo-database"]}
    assert site.web.post("/api/v1/roles", role, "admin").status == 201
    assert site.web.post("/api/v1/users", {"id": "dba", "roles": ["dba"], "password": PASSWORD}, "admin").status == 201
    # Not strict: the browser logs the status 404 of an alarm outside the scope.
    with visiting(browser, site, strict=False) as newcomer:
        newcomer.log_in("dba")
        yield newcomer
    for path in ("users", "roles"):
        assert site.web.call("DELETE", f"/api/v1/{path}/dba").status == 200


def test_ctrl_k_finds_nothing_outside_the_scope(dba):
    expect(find(dba, "yuki")).to_contain_text("Yuki Tanaka")
    expect(find(dba, "lyo-1").get_by_role("group", name="Hosts").locator("b")).to_have_text(["db-lyo-1", "files-lyo-1"])
    for text in ("web-lyo", "Amina", "Audit trail"):
        expect(find(dba, text).locator("[role=group]:not([aria-label=Manual])")).to_have_count(0)


def test_a_team_sees_a_storm_as_one_line_although_its_cause_belongs_to_another_team(dba):
    storm, drawer = dba.row("sw-lyo-1"), dba.page.locator(".drawer")
    expect(storm).to_have_text([re.compile("16 behind sw-lyo-1")])
    storm.locator("[data-column=component]").click()
    expect(drawer).to_contain_text("outside your scope")
    expect(drawer.get_by_role("button", name="Acknowledge")).to_be_visible()
    dba.take_picture("cause-outside-the-scope")
    drawer.get_by_role("link", name="16 alarms").click()
    dba.row("db-lyo-1").first.click()
    expect(drawer.locator(".verdict")).to_contain_text("The page about its cause sw-lyo-1 was delivered")


def test_on_a_phone_the_header_scrolls_away_and_a_button_replaces_ctrl_k(browser, site, visitor):
    session = visitor.page.context.storage_state()
    with visiting(browser, site, storage_state=session, locale="fr-FR", color_scheme="dark", **PHONE) as phone:
        page = phone.page
        for screen in ("alarms", "hosts", "events", "reports"):
            phone.open("fold=false" if screen == "alarms" else f"screen={screen}")
            phone.await_screen()
            phone.take_picture(f"phone-{screen}")
            page.evaluate("scrollTo(0, 2000)")
            expect(page.locator(".tools")).not_to_be_in_viewport()
            expect(page.locator(".top")).not_to_be_in_viewport()
            eventually(lambda: page.evaluate("document.elementFromPoint(200, 400).closest('.row, tr, .sections')"))
            assert page.evaluate("document.documentElement.scrollWidth") == 390
        page.get_by_role("button", name="Trouver").tap()
        page.keyboard.type("db-par-2")
        alarm = page.get_by_role("option", name="db-par-2/replication")
        expect(alarm).to_be_visible()
        phone.take_picture("phone-find")
        alarm.tap()
        expect(page.locator(".drawer h2")).to_be_in_viewport()


def test_the_overview_says_when_any_of_its_figures_cannot_be_read(browser, site):
    with visiting(browser, site, strict=False) as visitor:
        visitor.log_in()
        visitor.page.route(re.compile("unnotified=true"), lambda route: route.abort())
        visitor.open("screen=overview")
        expect(visitor.page.get_by_role("alert")).to_contain_text("out of date")


def test_a_dead_switch_shows_its_state_its_timeline_and_the_hosts_behind_it(visitor):
    page = visitor.page
    visitor.open("screen=hosts")
    expect(page.locator("tbody tr").first).to_contain_text(re.compile(r"^sw-lyo-1.*critical", re.DOTALL))
    visitor.take_picture("demo-hosts")
    expect(page.get_by_role("row", name="db-par-2")).to_contain_text(
        re.compile(r"critical in a service.*replication critical.*4 OK", re.DOTALL)
    )
    page.get_by_role("button", name="Tree").click()
    expect(page.get_by_role("button", name="web-lyo-1", exact=True)).to_have_count(0)
    page.get_by_role("button", name="Hosts behind sw-lyo-1").click()
    expect(page.get_by_role("button", name="web-lyo-1", exact=True)).to_be_visible()

    page.get_by_role("button", name="sw-lyo-1", exact=True).click()
    drawer = page.get_by_role("complementary", name="Details")
    expect(drawer.get_by_role("region", name="Hosts behind it")).to_contain_text("db-lyo-1")
    expect(drawer.locator(".strip").first.locator("i").last).to_have_class("critical")
    expect(drawer.get_by_role("table", name="Open alarms")).to_be_visible()
    assert drawer.evaluate("box => box.scrollWidth <= box.clientWidth")
    assert visitor.accessibility_violations() == []


def test_the_timeline_of_the_storm_is_the_same_in_the_console_and_from_the_command(visitor, site, canopsis):
    [storm] = site.web.get("/api/v1/alarms?fold=true&infos.site=lyon").json["data"]
    visitor.open(f"item={storm['_id']}")
    with visitor.page.expect_download() as download:
        visitor.page.get_by_role("button", name="Save the timeline").click()
    printed = canopsis("timeline", "web-lyo-1/http", "--zone", "Europe/Paris")[1]
    # A notification may be delivered in between, so only the parts without them are compared.
    saved, printed = (re.sub("## Timeline[^#]*", "", text) for text in (download.value.path().read_text(), printed))
    assert (saved.splitlines()[0], saved.count("| Connection timed out |") > 40) == ("# Incident: sw-lyo-1", True)
    assert saved == printed


def test_changes_from_the_command_and_the_form_appear_in_the_details_of_an_alarm(visitor, site, canopsis):
    page, dialog = visitor.page, visitor.page.get_by_role("dialog")
    options = ("--host", "sw-par-1", "--at=-1h", "--url", "https://ci.test/7")
    assert canopsis("change", "<b>Firmware</b>", *options) == (0, "Recorded the change of sw-par-1.\n")
    visitor.open("screen=changes")
    page.get_by_role("button", name="New", exact=True).click()
    dialog.get_by_label("Summary").fill("Restarted the replica")
    dialog.get_by_label("Hosts").fill("db-par-2")
    dialog.get_by_role("button", name="Save").click()
    expect(page.get_by_role("row", name="Restarted the replica")).to_contain_text("db-par-2")
    assert "Restarted the replica" in canopsis("change", "--host", "db-par-2")[1]

    [alarm] = site.web.get("/api/v1/alarms?component=web-par-7").json["data"]
    visitor.open(f"item={alarm['_id']}")
    changes = page.get_by_role("region", name="Recent changes").get_by_role("listitem")
    expect(changes).to_contain_text(["Deployed shop 4.2", "<b>Firmware</b>", "Turned on the new search"])
    expect(changes.first).to_contain_text("4m before the alarm")
    expect(changes.get_by_role("link")).to_have_attribute("href", "https://ci.test/7")
    assert len(canopsis("change", "--alarm", "web-par-7/http")[1].splitlines()[1:]) == 3


def test_one_screen_turns_mcp_on_and_gives_a_read_only_key(visitor, site):
    visitor.open("screen=assistants")
    visitor.page.get_by_role("button", name="Turn on").click()
    visitor.page.get_by_role("button", name="Create a read-only key").click()
    server = json.loads(visitor.page.locator(".code pre").inner_text())["mcpServers"]["canopsis"]
    assert visitor.accessibility_violations() == []
    greeting = {"jsonrpc": "2.0", "id": 1, "method": "initialize"}
    assert server["url"] == site.url.replace("/console", "/mcp")
    assert site.web.call("POST", "/mcp", None, greeting, headers=server["headers"]).status == 200
    assert site.web.call("POST", "/api/v1/alarms/any/ack", None, headers=server["headers"]).status == 403

    text = visitor.page.locator(".code pre")
    visitor.page.get_by_label("Your assistant").select_option("VS Code")
    expect(text).to_have_text(json.dumps({"servers": {"canopsis": server}}, indent=2))
    visitor.page.get_by_label("Your assistant").select_option("Claude Desktop")
    expect(text).to_contain_text("mcp-remote")
    bridge = json.loads(text.inner_text())["mcpServers"]["canopsis"]
    assert bridge["args"][2:] == [server["url"], "--header", "Authorization:${CANOPSIS_AUTH}", "--allow-http"]
    assert bridge["env"] == {"CANOPSIS_AUTH": server["headers"]["Authorization"]}
    visitor.page.get_by_role("button", name="Turn off").click()
    expect(visitor.page.get_by_role("heading", name="The MCP server is off")).to_be_visible()
    assert site.web.call("POST", "/mcp", None, greeting, headers=server["headers"]).status == 404


@pytest.fixture
def assistant(site, canopsis):
    assert canopsis("api", "PUT", "/api/v1/mcp-settings/default", "--data", '{"enabled": true}')[0] == 0
    yield Assistant([site.web.port])
    site.web.call("DELETE", "/api/v1/mcp-settings/default")


def test_an_assistant_answers_five_common_questions_with_one_call_each(assistant, site):
    # What is broken, and why?
    problems = assistant.ask("problems")
    worst = problems["rows"][0]
    assert (worst["untrusted_name"], worst["untrusted_output"]) == ("sw-lyo-1", "PING CRITICAL: 100 % packet loss")
    assert "db-par-2/replication" in [alarm["untrusted_name"] for alarm in problems["handled"]["alarms"]]
    # Who is on call for databases?
    [duty] = assistant.ask("on_call", search="databases")["rows"]
    assert {duty[place]["untrusted_name"] for place in ("first", "second")} == {"Marc Fontaine", "Yuki Tanaka"}
    # Why was nobody paged?
    paging = assistant.ask("why", alarm="files-par-2/disk")["paging"]
    assert (paging["state"], paging["code"], paging["messages"]) == ("muted", "maintenance", [])
    # What changed before it?
    assert assistant.ask("get_alarm", alarm="web-par-7/http")["changes"][0]["untrusted_summary"] == "Deployed shop 4.2"
    # Did the shop meet its SLA last month?
    result = assistant.ask("business_services", search="shop", period="last_month")
    last_month = date.fromisoformat(result["now"][:10]).replace(day=1) - timedelta(days=1)
    [report] = site.web.get(f"/api/v1/business-services/demo-shop/sla?period={last_month:%Y-%m}").json["data"]
    [sla] = [row["sla"] for row in result["rows"]]
    assert (sla["closed"], sla["target"], report["start"]) == (True, 99.9, report["period_start"])
    assert (sla["met"], sla["availability"]) == (report["met"], report["availability"])


def test_a_notification_rule_is_shown_as_a_sentence_with_its_escalation_steps(visitor):
    page = visitor.page
    visitor.open("screen=notification-rules&item=demo-critical")
    expect(page.get_by_role("row", name="demo-warnings")).to_contain_text(
        "Warning in Paris tagged demo → after 10 min operations-chat"
    )
    expect(page.locator(".ladder b")).to_have_text(
        ["On call for its team", "The second on call for its team", "The manager of its team"]
    )
    assert visitor.accessibility_violations() == []
    assert not INTERNAL_WORDS.search(page.locator("main").inner_text())
    page.get_by_role("button", name="Show as JSON").click()
    expect(page.locator(".drawer pre")).to_contain_text('"alarm:team/manager"')


def test_no_list_shows_json_or_an_internal_name_and_each_links_to_the_manual(visitor, site):
    # The audit trail shows the paths of requests, and the status the names of engines.
    for name in sorted({*SCREENS} - {"audit", "status"}):
        visitor.open(f"screen={name}")
        visitor.await_screen()
        assert not INTERNAL_WORDS.findall(visitor.page.locator("main").inner_text()), name
        path, _, anchor = visitor.page.get_by_role("link", name="Help").get_attribute("href").partition("#")
        manual = visitor.page.request.get(site.url.replace("/console", path))
        assert (manual.status, f'id="{anchor}' in manual.text()) == (200, True), name


def test_resolved_alarms_show_what_failed_and_export_as_csv(visitor, site):
    page = visitor.page
    query = f"show=resolved&resolved_from={int(time.time()) - 3 * 86_400}"
    visitor.open(query)
    row = page.locator(".row").first
    expect(row.locator(".state")).to_have_text(re.compile("warning|critical"))
    expect(row).to_contain_text(re.compile(r"resolved after \d"))
    page.get_by_text("Display", exact=True).click()
    with page.expect_download() as download:
        page.get_by_role("button", name="Export as CSV").click()
    rows = list(csv.DictReader(download.value.path().read_text("utf-8-sig").splitlines()))
    assert len(rows) == site.alarms(f"&{query}")
    assert {row["State"] for row in rows} == {"warning", "critical"}


def test_a_report_links_to_its_alarms_and_is_saved_as_pdf(visitor, site):
    page = visitor.page
    screenshots.await_reports(site)
    visitor.open("screen=reports")
    expect(page.locator(".y-axis span")).to_have_text([re.compile(r"^[1-9]\d+$")] * 2 + ["0"])
    [report] = site.web.get("/api/v1/report").json["data"]
    expect(page.locator(".tile em")).to_contain_text(list(report["trends"].values()))
    assert report["current"]["alarms"] - report["current"]["incidents"] > 50
    visitor.take_picture("demo-report")
    page.get_by_label("Team, site or business service").select_option("team:demo-web")
    expect(page.get_by_role("region", name="Noisiest checks")).not_to_contain_text("db-lyo-1")
    for member in ("Hugo Martin", "Inès Garcia", "Sara Haddad", "Tom Leroy"):
        expect(page.get_by_role("region", name="People")).to_contain_text(member)
    expect(page.get_by_role("region", name="Time to acknowledge by person")).to_contain_text("Hugo Martin")
    expect(page.get_by_role("region", name="SLA")).to_contain_text("Storefront")
    assert visitor.accessibility_violations() == []
    with page.expect_download() as download:
        page.get_by_role("link", name="PDF").click()
    assert download.value.path().read_bytes().startswith(b"%PDF")

    noisiest = page.get_by_role("region", name="Noisiest checks").get_by_role("row").nth(1)
    count = int(noisiest.get_by_role("cell").first.inner_text().split()[0])
    noisiest.get_by_role("link").click()
    expect(page.locator(".row").first).to_be_visible()
    assert site.alarms(page.url.partition("screen=alarms")[2]) == count


def test_a_manager_reads_and_saves_the_hours_on_call_of_a_team(visitor, canopsis, tmp_path):
    page, day = visitor.page, str(date.today() - timedelta(days=3))
    visitor.open(f"screen=on-call-hours&period={day}/{day}")
    page.get_by_label("Team or rota").select_option("team:demo-network")
    page.get_by_label("Night begins").fill("20:00")
    expect(page.get_by_role("cell", name="First on call").first).to_be_visible()
    expect(page.locator("tbody tr").filter(has_not_text="Network")).to_have_count(0)
    assert visitor.accessibility_violations() == []
    visitor.take_picture("demo-hours")
    with page.expect_download() as download:
        page.get_by_role("link", name="CSV").click()
    rows = list(csv.DictReader(download.value.path().read_text("utf-8-sig").splitlines()))
    expect(page.get_by_role("rowheader")).to_have_text([row["name"] for row in rows])

    options = "--period", f"{day}/{day}", "--team", "demo-network", "--night", "20:00-08:00"
    assert canopsis("reports", "hours", str(tmp_path / "hours.csv"), *options)[0] == 0
    assert (tmp_path / "hours.csv").read_bytes() == download.value.path().read_bytes()
    assert re.search(
        rf"^{rows[0]['name']} .* {rows[0]['total']} ", canopsis("reports", "hours", *options)[1], re.MULTILINE
    )


def test_the_demo_shows_a_failed_repair_and_reports_saved_pages(browser, site, visitor, canopsis):
    screenshots.await_reports(site)
    saved = site.db.runs.find_one({"saved_page": True})
    period = time.strftime("%Y-%m", time.gmtime(saved["created"]))
    assert re.search(r"^Pages saved +[1-9]", canopsis("reports", "show", "--period", period)[1], re.MULTILINE)
    assert "armed" not in canopsis("runbooks", "status")[1]

    alarm = site.db.alarms.find_one({"entity_id": id_of("web-par-7", "http"), "open": True})
    with visiting(browser, site, storage_state=visitor.page.context.storage_state(), locale="fr-FR") as french:
        french.open(f"screen=alarms&item={alarm['_id']}")
        expect(french.page.locator(".automatic-run")).to_contain_text("port 443 is already in use")
        french.take_picture("demo-runbook")
        french.open(f"screen=runs&item={saved['_id']}")
        expect(french.page.locator(".run-steps")).to_contain_text("Restart the web server.")
        french.open(f"screen=reports&period={period}")
        expect(french.page.get_by_role("region", name="Réparations automatiques")).to_be_visible()


def test_the_command_shows_and_exports_a_report(canopsis, tmp_path):
    code, printed = canopsis("reports", "show", "--site", "paris", "--people")
    assert (code, printed.splitlines()[0]) == (0, "Operations report: site paris")
    assert re.search(r"^web-par-2/load +\d+ \(\d+\)", printed, re.MULTILINE)
    assert "Hours on call" in printed
    assert "demo-" not in printed
    assert canopsis("reports", "export", str(tmp_path / "week.csv"), "--business-service", "demo-shop")[0] == 0
    assert "sla,Shop,target,99.9,99.9" in (tmp_path / "week.csv").read_text("utf-8-sig")


def test_a_phone_shows_the_whole_menu_and_the_rota_without_scrolling_sideways(browser, site):
    with visiting(browser, site, locale="fr-FR", **PHONE) as phone:
        phone.page.goto(site.url)
        phone.page.locator("[type=password]").wait_for()
        phone.page.locator("input").first.fill("some-admin")
        phone.page.locator("[type=password]").fill(PASSWORD)
        phone.press("Enter")
        expect(phone.page.locator(".problem").first).to_be_visible()
        links = phone.page.get_by_role("navigation").get_by_role("link")
        expect(links).to_have_text(["Alertes reçues", "Synthèse", "Alarmes", "Astreinte"])
        phone.page.get_by_text("Menu", exact=True).tap()
        expect(links).to_have_count(10)
        for link in links.all():
            expect(link).to_be_in_viewport(ratio=0.99)
        links.get_by_text("Astreinte").tap()
        expect(phone.page.locator(".weeks .duty").first).to_be_visible()
        assert phone.page.locator(".list").evaluate("box => box.scrollWidth <= box.clientWidth")
