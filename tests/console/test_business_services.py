"""Business services, SLA, status pages and computed metrics in the console and in commands."""

import csv
import json
import random
import re
import time
from datetime import datetime

import pytest
from playwright.sync_api import expect

from canopsis.core.business_services.health import Health
from canopsis.core.business_services.history import Version
from canopsis.core.business_services.late_events import SlaProposal
from canopsis.core.business_services.sla import Sla
from canopsis.store.business_services import history, proposals
from canopsis.store.mongo import write
from tests.console.browser import PHONE, visiting
from tests.console.console_site import WITH_SENDER, check, running
from tests.support.servers import eventually

pytestmark = pytest.mark.long

PATH = "/api/v1/business-services"
CLOSED_MONTH = "2026-06"
CATEGORIES = {"up": "Up", "down": "Down", "excused": "Excused", "no_data": "No data"}


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    with running(tmp_path_factory.mktemp("business_services"), server_pool, WITH_SENDER) as site:
        servers = [check(f"web{number}", 0, "http", perf_data=f"time={number}s") for number in (1, 2, 3)]
        site.send(*servers, check("db1", 0, "postgres"))
        eventually(lambda: site.web.get("/api/v1/entities?type=resource&search=postgres").json["total"] == 1)
        yield site


@pytest.fixture(scope="module")
def visitor(browser, site):
    with visiting(browser, site) as visitor:
        visitor.log_in()
        yield visitor


def press(visitor, name):
    visitor.page.get_by_role("button", name=name, exact=True).click()


def submit(visitor, button="Save"):
    dialog = visitor.page.get_by_role("dialog")
    assert visitor.accessibility_violations(["light"]) == []
    dialog.get_by_role("button", name=button, exact=True).click()
    expect(dialog).to_have_count(0)


def tile(visitor, name):
    return visitor.page.locator(".tile", has=visitor.page.get_by_role("heading", name=name, exact=True))


def stored(site, service_id):
    return site.db.rules.find_one({"kind": "business-service", "id": service_id})["rule"]


@pytest.fixture(scope="module")
def shop(visitor):
    """Define a business service in the form, as a new user would."""
    dialog = visitor.page.get_by_role("dialog")
    visitor.open("screen=business-services")
    press(visitor, "New")
    dialog.get_by_label("Name").fill("Shop")
    dialog.get_by_role("combobox", name="Host or service").fill("db1/postgres")
    press(visitor, "Add a member")
    dialog.get_by_text("A group of which only some must work").last.click()
    dialog.get_by_label("Name of the group").fill("Web servers")
    dialog.get_by_label("Hosts or services").fill("web1/http\nweb2/http\nweb3/http")
    dialog.get_by_label("At least").fill("2")
    expect(dialog.get_by_role("region", name="Preview")).to_contain_text(
        re.compile(r"3 of 3 members OK.*web3/http", re.DOTALL)
    )
    dialog.get_by_label("Target").fill("99.9")
    dialog.get_by_text("Monday to Friday").click()
    visitor.take_picture("business-service-form")
    submit(visitor)


@pytest.mark.usefixtures("shop")
def test_a_new_user_defines_a_business_service_from_a_web_server_quorum_and_a_database(visitor, site):
    visitor.open("screen=business-services")
    expect(tile(visitor, "Shop")).to_contain_text("2 of 2 members OK")
    assert stored(site, "shop")["sla"] == {"target": 99.9, "hours": ["Mon-Fri 08:00-18:00"], "timezone": "Europe/Paris"}


@pytest.mark.usefixtures("shop")
def test_a_what_if_analysis_shows_that_losing_one_web_server_only_reduces_redundancy(visitor, site, canopsis):
    eventually(lambda: site.db.entities.count_documents({"business_services": "shop", "name": "http"}) == 3)
    visitor.open("screen=business-services")
    press(visitor, "What if a host fails?")
    visitor.page.get_by_role("dialog").get_by_label("Host").fill("web1")
    visitor.press("Enter")
    expect(visitor.page.locator(".consequences li").first).to_contain_text(
        re.compile("Shop.*ok.*→.*ok.*redundancy lost", re.DOTALL)
    )
    visitor.press("Escape")
    assert canopsis("business-services", "what-if", "db1")[1].splitlines()[1].split() == ["shop", "ok", "critical"]


@pytest.mark.usefixtures("shop")
def test_the_tree_opens_down_to_the_failing_checks_also_after_they_recover(visitor, site, canopsis):
    members = visitor.page.get_by_role("region", name="Members")
    site.send(*(check(host, 2, "http", output="502 <b>Bad</b> Gateway") for host in ("web1", "web2")))
    visitor.open("screen=business-services")
    expect(tile(visitor, "Web servers")).to_contain_text("web1/http, web2/http")
    tile(visitor, "Shop").click()
    expect(members).to_contain_text("502 <b>Bad</b> Gateway")
    assert visitor.accessibility_violations() == []
    assert canopsis("business-services", "tree", "shop")[1].splitlines()[:3] == [
        "shop: critical",
        "  Web servers: critical",
        "    web1/http: critical (502 <b>Bad</b> Gateway)",
    ]
    assert re.search(r"^shop +critical", canopsis("business-services", "status", "--problems")[1], re.MULTILINE)
    eventually(lambda: "Web servers" in canopsis("alarms", "--columns", "what")[1])

    members.get_by_role("link", name="web1/http").click()
    expect(visitor.page.get_by_role("region", name="Business services").get_by_role("link")).to_have_text(
        ["Shop", "Web servers"]
    )

    visitor.open("")
    expect(visitor.page.get_by_text("affects Shop, Web servers")).to_be_visible()
    visitor.open("fold=false&state=2")
    expect(visitor.page.get_by_text("Shop is down because of Web servers.")).to_be_visible()
    expect(visitor.page.locator(".facets")).to_contain_text(re.compile("Business services.*Web servers", re.DOTALL))

    # History has whole seconds, so the recovery must not fall into the second of the outage.
    outage = site.web.get(f"{PATH}/shop").json["data"][0]["since"]
    eventually(lambda: time.time() > outage + 2)
    site.send(*(check(host, 0, "http") for host in ("web1", "web2")))
    eventually(lambda: site.web.get(f"{PATH}/shop").json["data"][0]["state"] == 0)
    visitor.open(f"screen=business-services&item=shop&at={outage}")
    expect(members).to_contain_text(re.compile("As it was on.*critical.*web2/http", re.DOTALL))
    press(visitor, "Now")
    expect(members).to_contain_text("2 of 2 members OK")

    # The list nests the members, and its history leads to the same tree.
    page = visitor.page
    visitor.open("screen=business-services")
    expect(page.get_by_role("listitem", level=2).get_by_role("heading")).to_have_text(["Web servers"])
    expect(tile(visitor, "Shop").locator(".day-bars i")).to_have_count(30)
    expect(tile(visitor, "Shop")).to_contain_text("measured since")
    tile(visitor, "Shop").click()
    page.get_by_role("region", name="Last 30 days").get_by_role("link").last.click()
    expect(page.get_by_role("region", name="Members")).to_contain_text(re.compile("As it was on.*web2/http", re.DOTALL))
    code, printed = canopsis("business-services", "history", "shop", "--days", "7")
    assert (code, len(printed.splitlines()[1:]), " outage " in printed) == (0, 7, True), printed


def test_the_tree_lists_shared_members_and_cycles_once_and_the_most_urgent_branch_first(visitor):
    members = {"db": [], "mail": [], "shop": ["db"], "wiki": ["db"], "ping": ["pong"], "pong": ["ping"]}
    services = [{"id": name, "members": [{"business_service": child} for child in members[name]]} for name in members]
    script = """async services => {
      const files = new URL(document.documentElement.dataset.files, location);
      const { arrangeAsTree } = await import(`${files}/business_services/nesting.js`);
      return arrangeAsTree(services).map(({ service, depth }) => "-".repeat(depth) + service.id);
    }"""
    assert visitor.page.evaluate(script, services) == ["shop", "-db", "mail", "wiki", "ping", "-pong"]


@pytest.mark.usefixtures("shop")
def test_saving_the_form_keeps_every_field_and_a_cycle_is_explained(visitor, site):
    members = [
        {"entity": "db1", "weight": 3, "states": {"warning": "ok"}, "when_missing": "ok"},
        {"pattern": {"component": {"$like": "web*"}}},
        {"business_service": "shop"},
    ]
    sla = {"target": 99.5, "hours": ["Sat 09:00-12:00"], "holidays": ["12-25"], "down": "warning", "burn_alarm": 0}
    sla["timezone"] = "Asia/Tokyo"
    rest = {"needs": "75%", "warn_below": 4, "cap": "warning", "importance": 7, "team": "web", "description": "All"}
    assert site.web.post(PATH, {"id": "company", "members": members, "sla": sla} | rest, "admin").status == 201
    before = stored(site, "company")
    visitor.open("screen=business-services&item=company")
    press(visitor, "Edit")
    dialog = visitor.page.get_by_role("dialog")
    expect(dialog).not_to_contain_text("YAML or JSON")
    dialog.get_by_label("Name").fill("Company")
    submit(visitor)
    assert stored(site, "company") == before | {"name": "Company"}

    visitor.open("screen=business-services&item=shop")
    press(visitor, "Edit")
    dialog.get_by_role("combobox", name="Business service").select_option(label="Company")
    expect(dialog.get_by_role("alert")).to_contain_text("would create the cycle shop > company > shop")
    visitor.press("Escape")
    assert site.web.call("DELETE", f"{PATH}/company").status == 200
    eventually(lambda: not site.db.entities.count_documents({"business_services": "company"}))


def test_an_icinga_business_process_file_can_be_previewed_and_imported(visitor, site, canopsis, tmp_path):
    process = tmp_path / "mail.conf"
    process.write_text("# AllowedGroups : sales\nmail = mx1;smtp | mx2;smtp\ndisplay 1;mail;Mail\n")
    code, printed = canopsis("business-services", "import", str(process), "--dry-run")
    assert (code, "note: mail.conf" in printed, site.web.get(f"{PATH}/mail").status) == (0, True, 404), printed
    assert "needs: any" in canopsis("business-services", "import", str(process), "--yaml")[1]

    visitor.open("screen=business-services")
    press(visitor, "Import")
    visitor.page.get_by_label("Files").set_input_files(process)
    expect(visitor.page.get_by_role("dialog")).to_contain_text("What changes its meaning")
    submit(visitor, "Import")
    expect(tile(visitor, "Mail")).to_contain_text("No data")


def test_a_refused_business_service_does_not_stop_the_import_of_the_others(visitor, site, canopsis, tmp_path):
    for name in ("print", "scan"):
        (tmp_path / f"{name}.conf").write_text(f"{name} = p1;ipp\nremote = @missing:node\n")
    code, printed = canopsis("business-services", "import", str(tmp_path / "print.conf"))
    assert (code, "print.remote" in printed, site.web.get(f"{PATH}/print").status) == (1, True, 200), printed

    visitor.open("screen=business-services")
    press(visitor, "Import")
    visitor.page.get_by_label("Files").set_input_files(tmp_path / "scan.conf")
    expect(visitor.page.get_by_role("dialog")).to_contain_text("Cannot apply business-service scan.remote")
    submit(visitor, "Import")
    expect(tile(visitor, "scan")).to_be_visible()


@pytest.fixture(scope="module")
def closed_month(site):
    """Store random histories for business services that existed only in CLOSED_MONTH."""
    chance = random.Random(49)
    start = int(datetime.fromisoformat(f"{CLOSED_MONTH}-01T00:00Z").timestamp())
    healths = [*(Health(state=state) for state in (0, 0, 2, 3)), Health(state=0, maintenance=True, excused=True)]
    for name in (f"past{number}" for number in range(12)):
        sla = Sla(target=chance.choice([50, 99.9]), hours=chance.choice([[], ["Mon-Fri 08:00-18:00"]]))
        versions = [Version(since=start + days * 86_400, name=name, sla=sla, deleted=days > 0) for days in (0, 27)]
        changes = [(start, healths[0])] + [
            (start + chance.randrange(27 * 86_400), chance.choice(healths)) for _ in range(30)
        ]
        writes = {
            history.VERSIONS: [history.version_write(name, version) for version in reversed(versions)],
            history.INTERVALS: [history.interval_write(name, *change) for change in changes],
        }
        write.apply(site.db, writes)


@pytest.mark.usefixtures("closed_month")
def test_sla_figures_in_the_console_the_export_and_the_cli_match_the_api(visitor, site, canopsis):
    figures = site.web.get(f"/api/v1/sla?period={CLOSED_MONTH}").json["data"]
    assert (len(figures), {figure["met"] for figure in figures}) == (12, {True, False})
    visitor.open(f"screen=sla&period={CLOSED_MONTH}")
    expect(visitor.page.locator("tbody td:nth-child(2)")).to_have_text(
        [f"{figure['availability']:g}%" for figure in figures]
    )
    with visitor.page.expect_download() as download:
        press(visitor, "Export as CSV")
    rows = csv.DictReader(download.value.path().read_text("utf-8-sig").splitlines())
    lines = canopsis("sla", "list", "--period", CLOSED_MONTH)[1].splitlines()[1:]
    for sla, row, line in zip(figures, rows, lines, strict=True):
        assert float(row["Availability (%)"]) == float(line.split()[1]) == sla["availability"]
        assert (row["Result"] == "Met") == (line.split()[5] == "met") == sla["met"]
        assert int(row["Budget left (s)"]) == sla["budget_left"]
        assert [int(row[f"{label} (s)"]) for label in CATEGORIES.values()] == [sla["seconds"][x] for x in CATEGORIES]


@pytest.mark.usefixtures("closed_month")
def test_proposed_corrections_are_accepted_or_dismissed_in_the_console_and_by_command(visitor, site, canopsis):
    start = int(datetime.fromisoformat(f"{CLOSED_MONTH}-02T10:00Z").timestamp())
    late = SlaProposal(start=start, stop=start + 600, counts_as="down", recorded_as="up", output="db1 is critical.")
    names = [f"past{number}" for number in (1, 2, 3, 4)]
    write.apply(site.db, {proposals.COLLECTION: [proposals.insert(name, late, time.time()) for name in names]})
    for name, choice, button in (("past1", "Accept", "Save"), ("past2", "Dismiss", "Dismiss")):
        visitor.open(f"screen=sla&period={CLOSED_MONTH}&item={name}")
        expect(visitor.page.get_by_role("row", name=f"{name} (deleted)")).to_contain_text("Correction proposed")
        expect(visitor.page.get_by_role("complementary", name="Details")).to_contain_text("db1 is critical.")
        visitor.take_picture("sla-proposal")
        press(visitor, choice)
        submit(visitor, button)
    assert "as down instead of up" in canopsis("sla", "show", "past3", "--period", CLOSED_MONTH)[1]
    for verb, name in (("accept", "past3"), ("dismiss", "past4")):
        assert canopsis("sla", verb, name, "--period", CLOSED_MONTH)[0] == 0

    reports = [site.web.get(f"{PATH}/{name}/sla?period={CLOSED_MONTH}").json["data"][0] for name in names]
    assert [[x["counts_as"] for x in report["corrections"]] for report in reports] == [["down"], [], ["down"], []]
    assert not any(report["proposals"] for report in reports)


@pytest.mark.usefixtures("closed_month")
def test_a_period_without_service_hours_says_so_instead_of_no_data(visitor, canopsis):
    sunday = f"{CLOSED_MONTH}-07"
    visitor.open(f"screen=sla&period={sunday}")
    expect(visitor.page.locator("tbody")).to_contain_text("Outside service hours")
    assert "outside hours" in canopsis("sla", "list", "--period", sunday)[1]


@pytest.mark.usefixtures("closed_month")
def test_correcting_an_outage_of_a_closed_month_revises_its_sla_report(visitor, site, canopsis):
    drawer = visitor.page.get_by_role("complementary", name="Details")
    [first] = site.web.get(f"{PATH}/past0/sla?period={CLOSED_MONTH}").json["data"]
    visitor.open(f"screen=sla&period={CLOSED_MONTH}&item=past0")
    drawer.get_by_role("button", name=re.compile("^Correct ")).first.click()
    visitor.page.get_by_label("Reason").fill("planned, CHG-412")
    submit(visitor)
    expect(drawer.get_by_label("Revision")).to_have_value("2")
    expect(drawer).to_contain_text(f"Outages {first['outage_count'] - 1}")
    assert visitor.accessibility_violations() == []
    drawer.get_by_label("Revision").select_option("1")
    expect(drawer.locator(".figure")).to_contain_text(f"{first['availability']:g}%")

    span = ("--from", f"{CLOSED_MONTH}-01 00:00", "--until", f"{CLOSED_MONTH}-28 00:00", "--zone", "UTC")
    assert canopsis("sla", "correct", "past0", *span, "--as", "measured", "--reason", "a mistake")[0] == 0
    printed = canopsis("sla", "show", "past0", "--period", CLOSED_MONTH)[1]
    assert (printed.count("outage: "), "by some-admin: planned, CHG-412" in printed) == (first["outage_count"], True)


@pytest.mark.usefixtures("shop")
def test_a_status_page_is_shared_by_link_and_shows_incident_updates(browser, visitor, site, canopsis):
    dialog = visitor.page.get_by_role("dialog")
    visitor.open("screen=status-pages")
    press(visitor, "New")
    dialog.get_by_label("Id").fill("customers")
    dialog.get_by_label("Title").fill("Our status")
    dialog.get_by_role("combobox", name="Business service").select_option(label="Shop")
    dialog.get_by_label("Name").fill("Online shop")
    dialog.get_by_text("Link", exact=True).click()
    submit(visitor)
    visitor.open("screen=status-pages&item=customers")
    press(visitor, "Make a link")
    address = visitor.page.get_by_role("link", name="Open the page").get_attribute("href")
    assert address.endswith(canopsis("status-pages", "link", "customers")[1].strip())
    press(visitor, "New incident")
    dialog.get_by_label("Title").fill("Checkout fails")
    dialog.get_by_label("Message").fill("We are <looking> into it.")
    submit(visitor, "Publish")

    [first] = json.loads(canopsis("status-pages", "updates", "customers", "--json")[1])
    for message in ("A mistake.", "The cause is found."):
        assert canopsis("status-pages", "publish", "customers", "--incident", first["incident"], message)[0] == 0
    [mistake] = [line for line in canopsis("status-pages", "updates", "customers")[1].splitlines() if "mistake" in line]
    assert canopsis("status-pages", "withdraw", "customers", mistake.split()[2])[0] == 0

    with visiting(browser, site, locale="fr-FR", **PHONE) as reader:
        reader.page.goto(address)
        expect(reader.page.locator(".message")).to_have_text(["The cause is found.", "We are <looking> into it."])
        expect(reader.page.locator(".services")).to_contain_text(re.compile(r"Online shop\s*Opérationnel"))
        assert reader.page.evaluate("document.documentElement.scrollWidth <= innerWidth")
        assert reader.accessibility_violations(["light"]) == []


def test_a_computed_metric_shows_its_value_while_it_is_typed_and_opens_an_alarm(visitor, site, canopsis):
    dialog = visitor.page.get_by_role("dialog")
    visitor.open("screen=computed-metrics")
    press(visitor, "New")
    dialog.get_by_label("Id").fill("latency")
    dialog.get_by_label("Name").fill("time")
    dialog.get_by_role("combobox", name="Metric").fill("time")
    dialog.get_by_label("Field").select_option(label="Service")
    dialog.get_by_label("Value").fill("http")
    dialog.get_by_label("Formula").fill("avg(tme)")
    expect(dialog.get_by_role("alert")).to_contain_text("tme")
    dialog.get_by_label("Formula").fill("avg(time)")
    expect(dialog.get_by_label("Warning")).to_have_value("")
    dialog.get_by_label("Critical").fill("1.5")
    dialog.get_by_text("More options").click()
    dialog.get_by_label("Window").fill("1h")
    expect(dialog.get_by_role("region", name="Preview")).to_contain_text(re.compile(r"critical\s*2"))
    submit(visitor)
    eventually(lambda: site.alarms("&entity_id=resource:computed-metrics/latency&state=2") == 1)
    eventually(lambda: canopsis("computed-metrics", "values")[1].splitlines()[1].split()[:2] == ["latency", "critical"])
