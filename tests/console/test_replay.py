"""A draft is replayed in the console and with the command, on a site that has paged somebody."""

import pytest
from playwright.sync_api import expect

from tests.console.browser import visiting
from tests.console.console_site import WITH_SENDER, check, running
from tests.support.servers import eventually

pytestmark = pytest.mark.long

RULE = {"kind": "notification-rule", "id": "critical", "pattern": {"state": 2}, "after": 0, "to": ["contact:ann"]}
DRAFT = "{kind: notification-rule, id: critical, pattern: {state: 2, component: web1}, after: 0, to: ['contact:bob']}"


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    """Ann has been paged for web1 and db1."""
    with running(tmp_path_factory.mktemp("replay"), server_pool, WITH_SENDER) as site:
        items = [{"kind": "receiver", "id": name, "notifier": "log"} for name in ("ann", "bob")]
        items += [{"kind": "contact", "id": name, "name": name.title(), "to": [name]} for name in ("ann", "bob")]
        assert site.web.post("/api/v1/config/apply", {"items": [*items, RULE]}, "admin").status == 200
        site.send(check("web1", 2, resource="http"), check("db1", 2, resource="disk"))
        eventually(lambda: site.db.notifications.count_documents({"state": "sent"}) == 2)
        yield site


@pytest.fixture
def admin(browser, site):
    with visiting(browser, site) as visitor:
        visitor.log_in()
        yield visitor


def test_a_planned_file_is_replayed_and_a_problem_is_opened(admin):
    page = admin.page
    admin.open("screen=config")
    page.get_by_label("Or paste YAML or JSON").fill(DRAFT)
    page.get_by_role("button", name="Show the plan").click()
    page.get_by_role("button", name="Replay the last 30 days").click()
    result = page.get_by_role("region", name="Replay of the last 30 days")
    expect(result).to_contain_text("2 problems would have been paged differently.", timeout=60_000)
    expect(result.get_by_role("row", name="Ann").get_by_role("cell").first).to_have_text("2 → 0")
    expect(result.get_by_role("row", name="Bob").get_by_role("cell").first).to_have_text("0 → 1")
    expect(result.get_by_role("img")).to_have_count(2)
    expect(result.locator("summary")).to_contain_text(["No page of its own any more", "Other people"])
    expect(result).to_contain_text("Acknowledgements come when they really did.")

    result.get_by_role("button", name="Show the problems that differ for Bob").click()
    expect(result.locator("summary")).to_contain_text(["web1"])
    result.locator("summary").click()
    expect(result.locator(".sides li")).to_contain_text(["Ann", "Bob"])
    assert admin.accessibility_violations() == []
    with page.expect_popup() as opened:
        result.get_by_role("link", name="Open the alarm").click()
    expect(opened.value.get_by_role("heading", name="web1")).to_be_visible()
    opened.value.close()

    page.get_by_label("Or paste YAML or JSON").fill("")
    expect(result).to_have_count(0)


def test_the_form_of_a_rule_replays_its_unsaved_changes(admin):
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=notification-rules&item=critical")
    page.get_by_role("button", name="Edit", exact=True).click()
    dialog.locator("details:has([name=enabled]) > summary").click()
    dialog.get_by_label("Enabled").uncheck()
    dialog.get_by_role("button", name="Try", exact=True).click()
    dialog.get_by_role("button", name="Replay the last 30 days").click()
    expect(dialog.get_by_role("row", name="Ann").get_by_role("cell").first).to_have_text("2 → 0", timeout=60_000)


def test_the_command_prints_each_person_and_the_problems_that_differ(canopsis, tmp_path):
    draft = tmp_path / "draft.yml"
    draft.write_text(DRAFT)
    code, printed = canopsis("config", "replay", str(draft), "--person", "bob")
    rows = [line.split()[:5] for line in printed.splitlines() if line.startswith(("Ann", "Bob"))]
    assert (code, rows) == (0, [["Ann", "2", "2", "→", "0"], ["Bob", "0", "0", "→", "1"]]), printed
    assert ("web1/http: other people" in printed, "db1" in printed, "What the history cannot tell" in printed) == (
        True,
        False,
        True,
    )

    draft.write_text(DRAFT.replace("contact:bob", "contact:bobby"))
    code, printed = canopsis("config", "replay", str(draft))
    assert (code, f"{draft}: notification-rule critical: " in printed) == (1, True), printed
