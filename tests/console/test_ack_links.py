"""Acknowledging from a message on a phone, and the screen that sets the address of the links."""

from email.message import EmailMessage

import pytest
from aiosmtpd.controller import Controller
from playwright.sync_api import expect

from canopsis.store import alarms
from tests.console.browser import visiting
from tests.console.console_site import WITH_SENDER, check, running
from tests.support.inbox import Inbox
from tests.support.servers import HOST, eventually, free_port

pytestmark = pytest.mark.long

# The browser viewport of a small phone.
PHONE = {"viewport": {"width": 390, "height": 664}, "has_touch": True, "is_mobile": True}
DB_TEAM = ["contact:some-operator", "dba@example.org"]
SETTINGS = "/api/v1/notification-settings/default"


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    """A site of its own, because the shared one sends no notifications."""
    with running(tmp_path_factory.mktemp("ack_links"), server_pool, WITH_SENDER) as site:
        yield site


@pytest.fixture(scope="module")
def inbox(site):
    """The mail of a rule that pages DB_TEAM about the host db01, and of one that pages a list about web01."""
    mailbox = Inbox()
    smtp = Controller(mailbox, hostname=HOST, port=free_port())
    smtp.start()
    items = [
        {"kind": "mail-server", "id": "default", "host": HOST, "port": smtp.port, "security": "none"}
        | {"sender": "canopsis@example.org"},
        {"kind": "notification-settings", "id": "default", "console_url": site.url},
        {"kind": "contact", "id": "some-operator", "to": ["operator@example.org"]},
        {"kind": "notification-rule", "id": "db", "pattern": {"component": "db01"}, "to": DB_TEAM},
        {"kind": "notification-rule", "id": "web", "pattern": {"component": "web01"}, "to": ["list@example.org"]},
    ]
    assert site.web.post("/api/v1/config/apply", {"items": items}, "admin").status == 200
    yield mailbox
    smtp.stop()


def mails_to(inbox: Inbox, address: str) -> list[EmailMessage]:
    return [mail for mail in inbox.mails if address in mail["To"]]


def open_mail(page, inbox: Inbox, address: str):
    """Show the first mail to an address, as a mail client does."""
    eventually(lambda: mails_to(inbox, address))
    page.set_content(mails_to(inbox, address)[0].get_body(("html",)).get_content())


def stored_alarm(site, host: str):
    return site.db[alarms.COLLECTION].find_one({"component": host})


def test_two_taps_lead_from_a_mail_to_an_acknowledged_alarm_without_a_login(browser, site, inbox):
    site.send(check("db01", 2, output="97% full"))
    # Not strict: the browser logs the status 410 of the used link.
    with visiting(browser, site, strict=False, **PHONE) as visitor:
        page = visitor.page
        open_mail(page, inbox, "operator@example.org")
        eventually(lambda: mails_to(inbox, "dba@example.org"))
        visitor.take_picture("ack-link-mail")
        page.get_by_role("link", name="Acknowledge").tap()

        expect(page.get_by_role("heading", name="db01 disk")).to_be_visible()
        button = page.get_by_role("button", name="Acknowledge")
        expect(button).to_be_in_viewport(ratio=1)
        assert page.evaluate("document.documentElement.scrollWidth") == 390
        assert (visitor.log, stored_alarm(site, "db01")["ack"]) == ([], None)
        assert visitor.accessibility_violations(["light"]) == []
        visitor.take_picture("ack-link-page")
        button.tap()

        expect(page.get_by_role("status")).to_contain_text("Acknowledged by")
        visitor.take_picture("ack-link-done")
        eventually(lambda: stored_alarm(site, "db01")["ack"])
        assert stored_alarm(site, "db01")["ack"]["author"] == "some-operator"
        assert page.context.cookies() == []
        eventually(lambda: "some-operator" in mails_to(inbox, "dba@example.org")[-1]["Subject"])

        page.goto(page.url)
        expect(page.get_by_role("alert")).to_contain_text("already used")
        visitor.take_picture("ack-link-used")


def test_a_mailing_list_member_can_snooze_from_the_link_in_french_without_javascript(browser, site, inbox):
    site.send(check("web01", 1))
    with visiting(browser, site, locale="fr-FR", java_script_enabled=False, color_scheme="dark", **PHONE) as visitor:
        page = visitor.page
        open_mail(page, inbox, "list@example.org")
        page.get_by_role("link", name="Acknowledge").tap()
        page.get_by_label("Votre nom").fill("Zoé")
        visitor.take_picture("ack-link-page-fr")
        page.get_by_role("button", name="1 h").tap()
        expect(page.get_by_role("status")).to_contain_text("Mise en veille pendant 1 h")
    eventually(lambda: stored_alarm(site, "web01")["snooze"])
    assert stored_alarm(site, "web01")["snooze"]["author"] == "Zoé (via list@example.org)"


@pytest.mark.usefixtures("inbox")
def test_the_settings_form_offers_the_address_of_the_browser_and_the_recipients_of_the_site(browser, site):
    assert site.web.call("DELETE", SETTINGS).status == 200
    with visiting(browser, site) as visitor:
        page, dialog = visitor.page, visitor.page.get_by_role("dialog")
        visitor.log_in()
        visitor.open("screen=notification-settings")
        page.get_by_role("button", name="Edit").click()
        dialog.get_by_label("Add from the list").select_option("contact:some-operator")
        expect(dialog.locator("[value='alarm:team']")).to_have_count(0)
        visitor.take_picture("notification-settings-form")
        dialog.get_by_role("button", name=site.url).click()
        dialog.get_by_role("button", name="Save").click()
        expect(dialog).to_have_count(0)
        expect(page.get_by_role("cell", name="some-operator")).to_be_visible()
        visitor.take_picture("notification-settings")
    [saved] = site.web.get(SETTINGS).json["data"]
    assert (saved["console_url"], saved["fallback"]) == (site.url, ["contact:some-operator"])


@pytest.mark.usefixtures("inbox")
def test_the_details_keep_an_alert_that_has_ended(browser, site):
    def report(key, state):
        site.send(check("two-alerts", state) | {"alert_fingerprint": key, "output": f"{key} fails"})

    report("disk", 1)
    report("lag", 1)
    with visiting(browser, site) as visitor:
        visitor.log_in(query="component=two-alerts")
        visitor.row("2 alerts").locator("b").first.click()
        report("lag", 0)
        expect(visitor.page.get_by_role("region", name="Ended alerts")).to_contain_text("lag fails")
        visitor.take_picture("ended-alerts")
    report("disk", 0)
