"""A major incident on a phone, from the page to the subscriber's mail, and from a shell."""

import re
import shlex
import time

import pytest
from aiosmtpd.controller import Controller
from playwright.sync_api import expect

from tests.console.browser import PHONE, visiting
from tests.console.console_site import WITH_SENDER, check, running
from tests.support.inbox import Inbox
from tests.support.servers import HOST, eventually, free_port
from tests.support.web import PASSWORD

pytestmark = pytest.mark.long

SUBSCRIBER = "customer@example.org"


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    with running(tmp_path_factory.mktemp("incidents"), server_pool, WITH_SENDER) as site:
        yield site


@pytest.fixture(scope="module", autouse=True)
def inbox(site):
    """The mail of a site whose shop is down. The operator is paged, and the status page has a subscriber."""
    mailbox = Inbox()
    smtp = Controller(mailbox, hostname=HOST, port=free_port())
    smtp.start()
    items = [
        {"kind": "mail-server", "id": "default", "host": HOST, "port": smtp.port, "security": "none"}
        | {"sender": "canopsis@example.org"},
        {"kind": "notification-settings", "id": "default", "console_url": site.url},
        {"kind": "contact", "id": "some-operator", "name": "Ann Weber", "to": ["ann@example.org"]},
        {"kind": "contact", "id": "bob", "name": "Bob Stone", "to": ["bob@example.org"]},
        {"kind": "contact", "id": "eve", "name": "Eve Moreau", "to": ["eve@example.org"]},
        {"kind": "notification-rule", "id": "db", "pattern": {"component": "db01"}, "to": ["contact:some-operator"]},
        {"kind": "business-service", "id": "shop", "name": "Shop", "members": [{"entity": "db01/disk"}]},
        {"kind": "status-page", "id": "customers", "title": "Acme status", "access": "public", "subscriptions": True}
        | {"services": [{"business_service": "shop", "name": "Online store"}]},
    ]
    site.send(check("db01", 0))
    assert site.web.post("/api/v1/config/apply", {"items": items}, "admin").status == 200
    assert site.web.post("/api/v1/status-pages/customers/subscribers", {"address": SUBSCRIBER}, "admin").status == 201
    eventually(lambda: site.web.get("/api/v1/business-services/shop").json["data"][0]["state"] == 0)
    site.send(check("db01", 2))
    # The form proposes a service once some downtime is measured. No person is faster than that.
    eventually(lambda: site.web.get("/api/v1/sla?business_service=shop").json["data"][0]["seconds"]["down"] > 2)
    yield mailbox
    smtp.stop()


@pytest.fixture(autouse=True)
def no_incidents(site, canopsis):
    while site.web.get("/api/v1/incidents").json["total"]:
        assert canopsis("incidents", "delete", "last")[0] == 0


@pytest.fixture
def phone(browser, site):
    with visiting(browser, site, **PHONE) as visitor:
        yield visitor


def await_mail(inbox, address, words=""):
    def find_mails():
        return [mail for mail in inbox.mails if address in mail["To"] and words in body_of(mail, "plain")]

    eventually(find_mails)
    return find_mails()[0]


def body_of(mail, subtype):
    return mail.get_body((subtype,)).get_content()


def test_a_page_leads_to_an_incident_that_is_published_reviewed_and_resolved(browser, site, phone, inbox):
    declare_and_publish_from_page(phone, inbox)
    assign_role_and_add_note(phone, inbox)
    edit_and_review_in_french(browser, site, phone)
    resolve_without_publishing_private_details(phone, inbox)


def declare_and_publish_from_page(phone, inbox):
    page, dialog, taps = phone.page, phone.page.get_by_role("dialog"), []

    def tap(target, text=""):
        expect(target).to_be_in_viewport()
        target.tap()
        page.keyboard.type(text)
        taps.append(target)

    page.set_content(body_of(await_mail(inbox, "ann@example.org"), "html"))
    started = time.monotonic()
    tap(page.get_by_role("link", name="Acknowledge"))
    tap(page.get_by_role("button", name="Acknowledge"))
    expect(page.get_by_role("status")).to_contain_text("Acknowledged by")
    tap(page.get_by_role("link", name="Open in Canopsis"))
    tap(page.get_by_label("Name"), "some-operator")
    tap(page.get_by_label("Password"), f"{PASSWORD}\n")
    tap(page.get_by_role("button", name="Declare a major incident"))
    expect(dialog.get_by_label("Title")).to_have_value("")
    assert phone.site.web.get("/api/v1/incidents").json["total"] == 0
    tap(dialog.get_by_label("Title"), "The database is full")
    tap(dialog.get_by_role("button", name="Declare"))
    tap(page.get_by_role("button", name="Publish an update"))
    expect(dialog).to_contain_text("its subscribers get it by mail")
    tap(dialog.get_by_label("Title"), "Orders fail")
    tap(dialog.get_by_label("Message"), "We are working on it.")
    phone.take_picture("incident-phone-publish")
    tap(dialog.get_by_role("button", name="Publish"))
    mail = await_mail(inbox, SUBSCRIBER, "We are working on it.")
    print(f"From the page to the subscriber: {len(taps)} taps, {time.monotonic() - started:.1f} s")  # noqa: T201
    assert "Orders fail" in mail["Subject"]
    assert "Online store" in body_of(mail, "plain")


def assign_role_and_add_note(phone, inbox):
    page, dialog = phone.page, phone.page.get_by_role("dialog")
    page.get_by_role("button", name="Assign: Communicator").tap()
    dialog.get_by_label("Person").select_option(label="Eve Moreau")
    dialog.get_by_role("button", name="Assign").tap()
    expect(dialog).to_have_count(0)
    await_mail(inbox, "eve@example.org", "Eve Moreau is now the communicator")
    page.get_by_label("Private note").fill("The <b>logs</b> filled the disk")
    page.get_by_role("button", name="Add", exact=True).tap()
    expect(page.locator(".entry-note")).to_contain_text("The <b>logs</b> filled the disk")
    expect(page.locator(".entry-sent", has_text="eve@example.org")).to_be_visible()
    assert page.locator("main").evaluate("box => box.scrollWidth <= box.clientWidth")
    phone.take_picture("incident-phone")
    assert phone.accessibility_violations() == []


def edit_and_review_in_french(browser, site, phone):
    session = phone.page.context.storage_state()
    with visiting(browser, site, storage_state=session, locale="fr-FR", color_scheme="dark") as visitor:
        page, dialog = visitor.page, visitor.page.get_by_role("dialog")
        visitor.open("screen=overview")
        banner = page.get_by_role("link", name="Incident majeur")
        expect(banner).to_contain_text("Ann Weber")
        visitor.take_picture("incident-overview-fr")
        banner.click()
        page.get_by_text("Plus", exact=True).click()
        page.get_by_role("button", name="Modifier").click()
        dialog.get_by_label("Titre").fill("Disque plein")
        expect(dialog.locator("textarea.source")).to_have_count(0)
        visitor.take_picture("incident-edit-fr")
        dialog.get_by_role("button", name="Enregistrer").click()
        expect(page.get_by_role("heading", name="Disque plein", level=1)).to_be_visible()
        page.get_by_text("Plus", exact=True).click()
        with page.expect_download() as download:
            page.get_by_role("button", name="Enregistrer le bilan").click()
        visitor.take_picture("incident-fr")
        review = download.value.path().read_text()
    assert review.splitlines()[0].endswith("Disque plein")
    assert "Début corrigé" not in review


def resolve_without_publishing_private_details(phone, inbox):
    page, dialog = phone.page, phone.page.get_by_role("dialog")
    public_url = phone.site.url.replace("/console", "/status-page/customers")
    eventually(lambda: "card current outage" in page.request.get(public_url).text())
    page.get_by_role("button", name="Resolve").tap()
    expect(dialog).to_contain_text("This also resolves it on Acme status")
    dialog.get_by_label("Public message").fill("All is well.")
    phone.take_picture("incident-phone-resolve")
    dialog.get_by_role("button", name="Resolve").tap()
    expect(page.locator(".incident header")).to_contain_text("resolved")
    expect(page.get_by_role("main").get_by_role("status")).to_have_count(0)
    eventually(lambda: "card current" not in page.request.get(public_url).text())

    mail = await_mail(inbox, SUBSCRIBER, "All is well.")
    texts = [part.get_content() for part in mail.walk() if part.get_content_maintype() == "text"]
    assert re.findall(r"\bdb01\b|filled|Disque|some-operator|Weber|Moreau", " ".join([*mail.values(), *texts])) == []


def test_an_incident_is_declared_from_nothing_and_an_alarm_joins_it(phone, canopsis):
    page, dialog = phone.page, phone.page.get_by_role("dialog")
    phone.log_in("some-operator", query="screen=incidents")
    page.get_by_role("button", name="Declare a major incident").tap()
    dialog.get_by_label("Title").fill("Wrong prices")
    dialog.get_by_role("button", name="Add a business service").tap()
    dialog.get_by_role("combobox").select_option(label="Shop")
    dialog.get_by_role("button", name="Declare").tap()
    expect(page.locator(".incident").get_by_role("link", name="Shop")).to_be_visible()

    phone.open(f"item={phone.site.db.alarms.find_one({'component': 'db01'})['_id']}")
    join = page.get_by_role("button", name="Add to “Wrong prices”")
    expect(join).to_be_visible()
    phone.take_picture("incident-phone-alarm")
    join.tap()
    dialog.get_by_role("button", name="Add").tap()
    expect(page.locator(".incident-alarms")).to_contain_text("db01/disk")
    assert canopsis("incidents", "resolve", "open") == (0, "Resolved: Wrong prices.\n")


def test_the_command_reopens_changes_and_deletes_an_incident(canopsis):
    for line in ("declare db01/disk --title 'The order database is full'", "resolve open"):
        code, printed = canopsis("incidents", *shlex.split(line))
        assert code == 0, printed
    assert "there is no open major incident" in canopsis("incidents", "show", "open")[1]
    for line in ("edit last --phase monitoring", "remove-alarm open db01/disk", "add-alarm open db01/disk"):
        assert canopsis("incidents", *line.split())[0] == 0
    assert "Alarm added: db01/disk" in canopsis("incidents", "show", "open")[1]
    assert "monitoring" in canopsis("incidents", "list")[1]
    assert canopsis("incidents", "delete", "open")[0] == 0
    assert "The order database" not in canopsis("incidents", "list", "--all")[1]


@pytest.fixture
def incident(site):
    """The path of an open incident about the shop."""
    body = {
        "title": "Shop",
        "business_services": ["shop"],
        "alarms": [site.db.alarms.find_one({"component": "db01", "open": True})["_id"]],
    }
    return f"/api/v1/incidents/{site.web.post('/api/v1/incidents', body).json['data'][0]['_id']}"


def open_incident(visitor, path):
    visitor.log_in("some-operator", query=f"screen=incidents&item={path.rpartition('/')[2]}")


def test_the_form_proposes_neither_an_outage_that_has_ended_nor_to_reopen(phone, site, incident):
    page, dialog = phone.page, phone.page.get_by_role("dialog")
    update = {
        "page": "customers",
        "title": "Orders fail",
        "message": "Sorry.",
        "services": [{"business_service": "shop"}],
    }
    assert site.web.post(f"{incident}/updates", update).status == 201
    site.send(check("db01", 0))
    try:
        eventually(lambda: site.web.get("/api/v1/business-services/shop").json["data"][0]["state"] == 0)
        open_incident(phone, incident)
        page.get_by_role("button", name="Publish an update").tap()
        expect(dialog.get_by_label("Operational")).to_be_checked()
    finally:
        site.send(check("db01", 2))
        eventually(lambda: site.web.get("/api/v1/business-services/shop").json["data"][0]["state"] == 2)

    assert site.web.post(f"{incident}/updates", update | {"phase": "resolved"}).status == 201
    assert site.web.call("PATCH", incident, "operator", {"phase": "monitoring"}).status == 200
    page.reload()
    expect(page.get_by_role("main").get_by_role("status")).to_contain_text("Acme status shows it as resolved")
    page.get_by_role("button", name="Publish an update").tap()
    expect(dialog).to_contain_text("Any other phase reopens it")
    dialog.get_by_label("Message").fill("One more thing")
    dialog.get_by_role("button", name="Publish").tap()
    expect(dialog.get_by_role("group", name="Phase")).to_contain_text("This field is required")


def test_a_retry_publishes_once_and_a_note_survives_leaving(phone, site, incident):
    page, dialog = phone.page, phone.page.get_by_role("dialog")
    open_incident(phone, incident)
    page.get_by_label("Private note").fill("Half a thought")
    page.get_by_role("button", name="Publish an update").tap()
    dialog.get_by_label("Title").fill("Slow orders")
    dialog.get_by_label("Message").fill("Said once")
    phone.lose_next_response("**/updates")
    dialog.get_by_role("button", name="Publish").tap()
    expect(dialog.get_by_role("alert")).to_be_visible()

    page.reload()
    expect(page.get_by_label("Private note")).to_have_value("Half a thought")
    page.get_by_role("button", name="Publish an update").tap()
    expect(dialog.get_by_label("Message")).to_have_value("Said once")
    dialog.get_by_role("button", name="Publish").tap()
    expect(dialog).to_have_count(0)
    assert site.db.status_page_updates.count_documents({"message": "Said once"}) == 1
