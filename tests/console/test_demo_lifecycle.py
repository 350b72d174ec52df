"""The demo is added to a site that has real data, changed, and removed again."""

import re
from types import SimpleNamespace

import pytest
from playwright.sync_api import expect

from canopsis.core.entities.entity import id_of
from canopsis.demo import company
from canopsis.store.history import event_log, segments
from tests.console import screenshots
from tests.console.browser import visiting
from tests.console.console_site import WITH_SENDER, check, running
from tests.support.servers import eventually

pytestmark = pytest.mark.long

REAL_RULE = {"id": "real", "pattern": {"state": 2}, "notifier": "webhook", "settings": {"url": "http://127.0.0.1:9/"}}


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


def test_the_demo_refuses_real_data_and_rules_that_would_page_real_people(site, canopsis):
    code, printed = canopsis("demo")
    assert (code, "add --mix" in printed) == (1, True), printed
    assert site.web.post("/api/v1/notification-rules", REAL_RULE, "admin").status == 201
    code, printed = canopsis("demo", "--mix")
    assert (code, "to real people: real;" in printed) == (1, True), printed
    site.web.call("DELETE", "/api/v1/notification-rules/real")
    assert site.web.get("/api/v1/hosts?infos.site=paris").json["total"] == 0


def test_the_demo_pages_only_through_the_log_and_leaves_only_real_data(site, visitor, canopsis, monkeypatch, tmp_path):
    play_step_by_step(site, canopsis, monkeypatch)
    screenshots.await_reports(site)
    assert canopsis("change", "Firmware", "--host", "sw-par-1")[0] == 0
    accept_and_reject_suggestions(visitor, site)
    restore_accept_and_replay_by_command(canopsis, tmp_path)
    remove_demo(site, canopsis)


def play_step_by_step(site, canopsis, monkeypatch):
    # At each prompt, record how far the story has come.
    progress = []

    def press_enter():
        runs = site.db.runs.count_documents({"host": company.STORM_SWITCH})
        incidents = site.web.get("/api/v1/incidents").json["total"]
        progress.append((site.alarms(f"&component={company.STORM_SWITCH}"), runs, incidents))

    monkeypatch.setattr("sys.stdin", SimpleNamespace(readline=press_enter))
    code, printed = canopsis("demo", "--mix", "--step")
    assert code == 0, printed
    assert progress == [(0, 0, 0), (1, 0, 0), (1, 0, 0), (1, 1, 0), (1, 1, 1)]
    assert "2/5 One person is paged" in printed
    screenshots.await_storm(site)
    duties = {duty["rota"]: duty["first"]["id"] for duty in site.web.get("/api/v1/on-call").json["data"]}
    storm = {"entity_id": id_of(company.STORM_SWITCH), "receiver": f"{duties['demo-network']}-phone", "state": "sent"}
    eventually(lambda: site.db.notifications.find_one(storm))
    assert site.db.notifications.distinct("receipt", {"state": "sent"}) == ["written to the log"]
    by_rules = site.db.notifications.distinct("receiver", {"entity_id": re.compile("-lyo"), "rule": re.compile("demo")})
    assert {rule.rpartition("-")[0] for rule in by_rules} == {duties["demo-network"]}


def accept_and_reject_suggestions(visitor, site):
    page, dialog = visitor.page, visitor.page.get_by_role("dialog")
    visitor.open("screen=suggestions")
    expect(page.locator(".suggestion h2")).to_have_text(
        [
            "Delay the alarms of web-par-2/load by 3m",
            "Mute db-par-1/load from 01:55 for 25m, every day",
            "Group app-par-2/queue under db-par-3/replication",
        ]
    )
    page.get_by_text("Examples").first.click()
    assert visitor.accessibility_violations() == []
    page.get_by_role("article", name="Mute db-par-1").get_by_role("button", name="Reject").click()
    expect(page.get_by_text("Rejected (1)")).to_be_visible()
    replayed = page.locator(".replay > ul").first.inner_text()
    page.get_by_role("button", name="Accept").first.click()
    expect(dialog).to_contain_text(re.compile("This would have.*To change or undo it, open: Delays"))
    dialog.get_by_role("button", name="Confirm").click()
    expect(page.get_by_role("article")).to_have_text([re.compile("^Group")])

    [rule] = site.web.get("/api/v1/delay-rules").json["data"]
    visitor.open(f"screen=delay-rules&item={rule['id']}")
    page.get_by_role("button", name="Edit", exact=True).click()
    dialog.get_by_role("button", name="Try").click()
    expect(dialog.locator(".replay > ul")).to_have_text(replayed, use_inner_text=True)
    visitor.leave_details()


def restore_accept_and_replay_by_command(canopsis, tmp_path):
    zone = ("--zone", company.ZONE)
    window, summary, effect = canopsis("suggestions", "list", "--rejected", *zone)[1].splitlines()
    assert "db-par-1/load fails every day between 01:55 and 02:20" in summary
    assert canopsis("suggestions", "restore", window) == (0, f"restored {window}\n")
    assert canopsis("suggestions", "accept", window, *zone) == (0, f"accepted {window}\n")
    assert window not in canopsis("suggestions", "list", *zone)[1]

    (tmp_path / "window.yml").write_text(canopsis("rules", "show", "--kind", "maintenance-window", window)[1])
    replayed = canopsis("suggestions", "replay", str(tmp_path / "window.yml"))[1]
    assert replayed.strip() == effect.replace("  A maintenance window", window)


def remove_demo(site, canopsis):
    # Two suggestions are accepted by now.
    [third] = site.web.get(f"/api/v1/suggestions?timezone={company.ZONE}").json["data"][0]["suggestions"]
    assert canopsis("suggestions", "reject", third["id"])[0] == 0
    mine = {"id": "mine", "pattern": {"component": "web-par-1"}, "problem_delay": "1m"}
    assert site.web.post("/api/v1/delay-rules", mine, "admin").status == 201
    kept = "your delay-rule mine names a host of the demo and was kept: change it or delete it"
    assert canopsis("demo", "--remove") == (0, f"{kept}\nthe demo is removed\n")
    assert site.web.call("DELETE", "/api/v1/delay-rules/mine").status == 200
    assert canopsis("demo", "--remove") == (0, "this site has no demo\n")
    own = re.compile(r"-(par|lyo)\b|demo|-phone")
    for name in {*site.db.list_collection_names()} - {"audit", "leases", "rule_versions", "notification_progress"}:
        assert not [
            document for document in site.db[name].find({}, {"z": False, "v": False}) if own.search(str(document))
        ], name
    logged = {head.entity_id for segment in site.db[event_log.COLLECTION].find() for head in segments.heads(segment)}
    assert {entity_id for entity_id in logged if "Engine_" not in entity_id} == {"resource:real1/disk"}
    assert (site.db.rules.count_documents({}), site.alarms("&show=all")) == (0, 1)
