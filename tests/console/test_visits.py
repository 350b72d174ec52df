"""The console on phones and wall boards, in French, with customised views, and on a first visit."""

import re
import uuid

import pytest
from playwright.sync_api import expect

from canopsis.api.auth.passwords import hash_password
from canopsis.store.access import users
from canopsis.store.access.users import User
from tests.console.below_a_path import proxied
from tests.console.browser import PHONE, visiting
from tests.console.console_site import ConsoleSite, check
from tests.support.servers import HOST, eventually
from tests.support.web import PASSWORD


def add_newcomer(site: ConsoleSite) -> str:
    """Create a user whose scope matches no host yet, and return the host prefix of that scope."""
    name = f"new{uuid.uuid4().hex[:8]}"
    role = {"id": name, "rights": ["alarms:*", "events:*", "audit:read"], "perimeter": [f"{name}*"]}
    assert site.web.post("/api/v1/roles", role, "admin").status == 201
    users.save(site.db, User(name=name, roles=[name], password=hash_password(PASSWORD)))
    return name


@pytest.mark.long
def test_a_first_visit_shows_how_to_send_an_event_and_updates_when_it_arrives(browser, site):
    name = add_newcomer(site)
    site.send(check(f"{name}-tried", 2, connector="canopsis", connector_name="smoke"))
    eventually(lambda: site.alarms(f"&search={name}") == 1)
    with visiting(browser, site) as visitor:
        visitor.log_in(name)
        expect(visitor.page.get_by_role("heading", name="No alarms yet")).to_be_visible()
        expect(visitor.page.get_by_role("link", name="Audit trail")).to_have_count(0)
        visitor.take_picture("first-visit")
        site.send(check(f"{name}-web1", 2, connector="canopsis", connector_name="check"))
        expect(visitor.row(f"{name}-web1")).to_be_visible()
        expect(visitor.page.get_by_role("heading", name="No alarms yet")).to_have_count(0)


@pytest.mark.long
def test_the_console_works_under_a_reverse_proxy_path_prefix(browser, site):
    with proxied(HOST, site.web.port, site.stream.port) as url, visiting(browser, site) as visitor:
        visitor.page.goto(url)
        visitor.page.get_by_label("Name").fill("some-admin")
        visitor.page.get_by_label("Password").fill(PASSWORD)
        visitor.page.keyboard.press("Enter")
        expect(visitor.page.locator(".row").first).to_be_visible()
        visitor.await_live()
        visitor.page.get_by_role("link", name="Events", exact=True).click()
        expect(visitor.page.get_by_role("row").nth(3)).to_be_visible()
        assert visitor.page.url.startswith(f"{url}console?")


@pytest.mark.long
def test_alarms_are_handled_on_a_phone(browser, site, session):
    with visiting(browser, site, storage_state=session, **PHONE) as visitor:
        visitor.open("search=host0&sort=component")
        row = visitor.row("host05")
        expect(row.locator(".state")).to_have_text("unknown")
        expect(row.locator(".state")).to_be_visible()
        row.locator(".pick").tap()
        visitor.page.get_by_role("toolbar").get_by_role("button", name="Acknowledge", exact=True).tap()
        eventually(lambda: site.alarms("&component=host05&acked=true") == 1)
        row.tap(position={"x": 200, "y": 20})
        visitor.choose_action("Comment")
        visitor.page.get_by_label("Message").fill("seen on the way")
        visitor.page.get_by_role("dialog").get_by_role("button", name="Comment").tap()
        expect(visitor.page.locator(".steps li", has_text="seen on the way")).to_be_visible()
        expect(visitor.page.locator(".steps .what", has_text="acknowledged")).to_be_visible()
        visitor.page.locator(".drawer").get_by_role("button", name="Close").tap()
        visitor.take_picture("phone")
        width = visitor.page.evaluate("document.documentElement.scrollWidth")
        assert width <= PHONE["viewport"]["width"]


def test_a_french_browser_gets_the_console_in_french(browser, site, session):
    with visiting(browser, site, storage_state=session, locale="fr-FR") as visitor:
        visitor.open("search=host01")
        expect(visitor.page.get_by_role("link", name="Alarmes").first).to_be_visible()
        expect(visitor.row("host01")).to_contain_text("critique")
        expect(visitor.row("host01")).to_contain_text("il y a")


def test_the_wall_board_shows_alarms_without_controls(admin, site):
    admin.page.goto(site.url.replace("/console", "/?board=1"))
    expect(admin.page.locator(".row").first).to_be_visible()
    expect(admin.page.get_by_role("navigation")).to_have_count(0)
    name = f"wall{uuid.uuid4().hex[:6]}"
    site.send(check(name, 2))
    expect(admin.row(name)).to_be_visible()
    admin.take_picture("board")
    site.send(check(name, 0))


@pytest.mark.long
def test_a_view_can_be_saved_reopened_exported_and_imported(admin, tmp_path):
    admin.open("state=2&columns=component,state:20&sort=component")
    expect(admin.row("host01")).to_be_visible()
    admin.page.locator(".tools summary").first.click()
    admin.page.get_by_role("button", name="Save this view").click()
    admin.page.get_by_label("Title").fill("My criticals")
    admin.page.get_by_role("dialog").get_by_role("button", name="Save").click()
    expect(admin.page.get_by_role("dialog")).to_have_count(0)
    admin.open()
    admin.page.locator(".tools summary").first.click()
    admin.page.get_by_role("button", name="My criticals", exact=True).click()
    expect(admin.page.get_by_role("columnheader").nth(1)).to_have_text("Host")
    expect(admin.page.get_by_role("columnheader")).to_have_count(3)
    expect(admin.row("host00")).to_have_count(0)
    admin.page.locator(".tools summary").first.click()
    with admin.page.expect_download() as downloaded:
        admin.page.get_by_role("button", name="Export my views").click()
    downloaded.value.save_as(tmp_path / "views.json")
    admin.page.locator(".tools summary").first.click()
    admin.page.get_by_role("button", name="Delete My criticals").click()
    expect(admin.page.get_by_role("button", name="My criticals")).to_have_count(0)
    (tmp_path / "other.json").write_text("[]")
    admin.page.get_by_label("Import views").set_input_files(tmp_path / "other.json")
    expect(admin.status_message("other.json has no views")).to_be_visible()
    admin.page.get_by_label("Import views").set_input_files(tmp_path / "views.json")
    expect(admin.status_message("1 view imported")).to_be_visible()


@pytest.mark.long
def test_columns_are_made_wider_and_moved(admin):
    admin.open("search=host01&columns=component,state,output")
    expect(admin.row("host01")).to_be_visible()
    head = admin.page.locator('.head [data-column="component"]')
    before = head.bounding_box()
    assert before is not None
    edge = before["x"] + before["width"] + 4
    admin.page.mouse.move(edge, before["y"] + 8)
    admin.page.mouse.down()
    admin.page.mouse.move(edge + 150, before["y"] + 8, steps=3)
    admin.page.mouse.up()
    expect(admin.page).to_have_url(re.compile("component%3A"))
    after = head.bounding_box()
    assert after is not None
    assert after["width"] > before["width"] + 100
    admin.page.get_by_text("Display", exact=True).click()
    admin.page.get_by_role("button", name="State: move up").click()
    expect(admin.page.get_by_role("columnheader").nth(1)).to_have_text("State")


@pytest.mark.long
def test_the_handover_report_lists_open_alarms(admin):
    admin.open("search=host01")
    expect(admin.row("host01")).to_be_visible()
    admin.page.get_by_text("Display", exact=True).click()
    admin.page.get_by_role("button", name="Handover report").click()
    text = admin.page.get_by_role("dialog").locator("pre")
    expect(text).to_contain_text("Unhandled")
    expect(text).to_contain_text("critical: host01")
