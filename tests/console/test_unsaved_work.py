"""A form survives leaving the page, an expired session and somebody else's edit."""

import pytest
from playwright.sync_api import expect

from tests.console.browser import visiting
from tests.console.console_site import check
from tests.support.servers import eventually
from tests.support.web import PASSWORD

SERVER = "/api/v1/mail-servers/relay"
DETAILS = "screen=mail-servers&item=relay"
ENTITY = "/api/v1/entities/component:remarked"


@pytest.fixture(autouse=True)
def _relay(site, mail_server):
    body = mail_server | {"description": "old"}
    assert site.web.call("PUT", SERVER, "admin", body).status == 201
    yield
    site.web.call("DELETE", SERVER, "admin")


@pytest.fixture
def entity(site):
    assert site.web.post("/api/v1/entities", {"component": "remarked", "infos": {"rack": 1}}, "admin").status == 201
    yield
    site.web.call("DELETE", ENTITY, "admin")


def edit(visitor):
    visitor.page.get_by_role("button", name="Edit", exact=True).click()
    return unfold(visitor.page.get_by_role("dialog"))


def unfold(dialog):
    expect(dialog.locator("form")).to_be_visible()
    dialog.evaluate("dialog => dialog.querySelectorAll('details').forEach((details) => (details.open = true))")
    return dialog


def save(dialog):
    dialog.get_by_role("button", name="Save").click()


@pytest.mark.long
def test_somebody_elses_edit_is_merged_into_the_form(admin, site):
    admin.open(DETAILS)
    dialog = edit(admin)
    dialog.get_by_label("Description").fill("mine")
    dialog.get_by_label("Sender").fill("mine@example.org")
    site.web.call("PATCH", SERVER, "admin", {"description": "theirs", "sender": "theirs@example.org", "timeout": 9})
    save(dialog)
    expect(dialog.get_by_role("alert")).to_contain_text("their changes to: Timeout")
    admin.take_picture("merge")
    assert admin.accessibility_violations() == []
    dialog.locator("p", has_text="Theirs: theirs@example.org").get_by_role("button", name="Use theirs").click()
    save(dialog)
    expect(dialog).to_have_count(0)
    [saved] = site.web.get(SERVER, "admin").json["data"]
    assert (saved["description"], saved["sender"], saved["timeout"]) == ("mine", "theirs@example.org", 9)


@pytest.mark.long
@pytest.mark.usefixtures("entity")
def test_two_people_change_different_infos_of_a_host(admin, site):
    admin.open("screen=entities&item=component:remarked")
    dialog = edit(admin)
    dialog.get_by_label("Value of rack").fill("2")
    site.web.call("PATCH", ENTITY, "admin", {"infos": {"room": "b"}})
    save(dialog)
    expect(dialog.get_by_role("alert")).to_contain_text("Somebody else has changed this")
    admin.take_picture("merge-infos")
    save(dialog)
    expect(dialog).to_have_count(0)
    assert site.web.get(ENTITY).json["data"][0]["infos"] == {"rack": 2, "room": "b"}


@pytest.mark.long
def test_a_form_survives_a_reload_without_its_password_until_it_is_cancelled(admin):
    admin.open(DETAILS)
    dialog = edit(admin)
    dialog.get_by_label("Description").fill("half done")
    dialog.get_by_label("Password", exact=True).fill("s3cret")
    admin.page.reload()
    edit(admin)
    expect(dialog.get_by_label("Description")).to_have_value("half done")
    expect(dialog.get_by_role("status")).to_contain_text("Your unsaved changes are restored")
    assert "s3cret" not in admin.page.evaluate("JSON.stringify([sessionStorage, localStorage])")
    dialog.get_by_role("button", name="Cancel").click()
    expect(edit(admin).get_by_label("Description")).to_have_value("old")


@pytest.mark.long
def test_a_form_survives_an_expired_session(browser, site):
    # The browser logs the 401.
    with visiting(browser, site, strict=False) as visitor:
        page = visitor.page
        visitor.log_in(query=DETAILS)
        dialog = edit(visitor)
        dialog.get_by_label("Description").fill("typed before lunch")
        page.context.clear_cookies()
        dialog.locator("form").dispatch_event("submit")
        page.locator(".login").get_by_label("Name").fill("some-admin")
        page.get_by_label("Password").fill(PASSWORD)
        visitor.press("Enter")
        expect(unfold(dialog).get_by_label("Description")).to_have_value("typed before lunch")
        save(dialog)
        expect(dialog).to_have_count(0)
    assert site.web.get(SERVER, "admin").json["data"][0]["description"] == "typed before lunch"


@pytest.mark.long
def test_a_comment_is_restored_only_for_its_own_alarm(admin, site):
    site.send(check("drafted-1", 2), check("drafted-2", 2))
    eventually(lambda: site.alarms("&search=drafted") == 2)
    message = admin.page.get_by_role("dialog").get_by_label("Message")
    admin.open("search=drafted")
    expect(admin.page.locator(".row")).to_have_count(2)
    for key, restored in (("j", ""), ("j", ""), ("k", "typed")):
        admin.press(key, "c")
        expect(message).to_have_value(restored)
        message.fill("typed")
        admin.press("Escape")
        expect(message).to_have_count(0)
    site.send(check("drafted-1", 0), check("drafted-2", 0))
    eventually(lambda: site.alarms("&search=drafted") == 0)


@pytest.mark.long
@pytest.mark.usefixtures("entity")
def test_a_double_click_comments_once(admin, site):
    admin.open("screen=entities&item=component:remarked")
    comments = admin.page.get_by_role("region", name="Comments")
    comments.get_by_label("New comment").fill("once")
    comments.get_by_role("button", name="Add").dblclick()
    expect(comments.get_by_role("listitem").first).to_contain_text("once")
    assert site.web.get(f"{ENTITY}/comments").json["total"] == 1


def test_the_address_of_a_login_is_checked(site):
    response = site.web.post("/api/v1/users", {"id": "typo", "mail": "ann.example.org"}, "admin")
    assert (response.status, response.json.get("field")) == (400, "mail")
