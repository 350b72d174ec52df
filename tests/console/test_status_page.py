"""A status page in the browsers of its administrator and its readers."""

import json
import re
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from aiosmtpd.controller import Controller
from playwright.sync_api import expect

from tests.console.browser import PHONE, visiting
from tests.console.console_site import WITH_SENDER, check, running
from tests.console.test_holidays import choose_file
from tests.support.inbox import Inbox
from tests.support.servers import HOST, eventually, free_port

pytestmark = pytest.mark.long

SERVICES = [{"business_service": "shop", "name": "Store"}, {"business_service": "wiki", "name": "Help"}]
LOGO = b'<svg xmlns="http://www.w3.org/2000/svg" width="90" height="30"><circle cx="45" cy="15" r="15"/></svg>'


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    with running(tmp_path_factory.mktemp("status_page"), server_pool, WITH_SENDER) as site:
        site.send(check("db1", 0, "postgres"))
        for service in SERVICES:
            save(site, f"business-services/{service['business_service']}", members=[{"entity": "db1/postgres"}])
        yield site


@pytest.fixture
def inbox(site):
    mailbox = Inbox()
    smtp = Controller(mailbox, hostname=HOST, port=free_port())
    smtp.start()
    save(site, "mail-servers/default", host=HOST, port=smtp.port, security="none", sender="status@example.org")
    yield mailbox
    smtp.stop()


def save(site, path, **fields):
    site.api.data("PUT", f"/api/v1/{path}", json.dumps(fields).encode())


def save_page(site, page_id, **fields):
    public_url = site.url.removesuffix("/console")
    save(
        site,
        f"status-pages/{page_id}",
        title="Acme",
        access="public",
        services=SERVICES,
        public_url=public_url,
        **fields,
    )


def address_of(site, page_id):
    return site.url.replace("/console", f"/status-page/{page_id}")


def press(visitor, name):
    visitor.page.get_by_role("button", name=name, exact=True).click()


def follow_link(reader, inbox, label):
    eventually(lambda: inbox.mails)
    html = inbox.mails.pop().get_body(("html",)).get_content()
    reader.page.goto("about:blank")
    reader.page.set_content(html)
    reader.take_picture(f"status-page-mail-{label.split()[0].lower()}")
    reader.page.goto(reader.page.get_by_role("link", name=label).get_attribute("href"))


def test_a_reader_subscribes_receives_an_update_and_unsubscribes(browser, site, inbox):
    save_page(site, "customers")
    with visiting(browser, site) as admin, visiting(browser, site, **PHONE) as reader:
        dialog = admin.page.get_by_role("dialog")
        admin.log_in(query="screen=status-pages&item=customers")
        press(admin, "Edit")
        dialog.get_by_label("Logo").set_input_files({"name": "logo.svg", "mimeType": "image/svg+xml", "buffer": LOGO})
        expect(dialog.get_by_role("button", name="Remove the logo")).to_be_visible()
        dialog.get_by_label("Colour").fill("#ffdd00")
        dialog.get_by_label("Subscriptions").check()
        admin.take_picture("status-page-settings")
        press(admin, "Save")
        expect(dialog).to_have_count(0)

        reader.page.goto(address_of(site, "customers"))
        assert reader.page.locator("header img").evaluate("image => image.naturalWidth") == 90
        reader.page.get_by_role("link", name="Subscribe to updates").click()
        reader.page.get_by_label("Email address").fill("bob@example.org")
        reader.page.get_by_label("Store").check()
        assert reader.accessibility_violations(["light"]) == []
        reader.take_picture("status-page-form")
        press(reader, "Subscribe")
        expect(reader.page.get_by_role("heading", name="Check your inbox")).to_be_visible()
        follow_link(reader, inbox, "Confirm subscription")
        press(reader, "Confirm subscription")
        expect(reader.page.get_by_role("heading", name="You are subscribed")).to_be_visible()

        press(admin, "New incident")
        dialog.get_by_label("Title").fill("Cards are declined")
        dialog.get_by_label("Message").fill("We are looking into it.")
        press(admin, "Add an affected service")
        dialog.get_by_role("combobox", name="Service").select_option(label="Store")
        admin.take_picture("status-page-update")
        press(admin, "Publish")
        expect(admin.page.locator(".steps li", has_text="bob@")).to_contain_text(re.compile(r"Subscribed\s*Store"))
        follow_link(reader, inbox, "Unsubscribe")
        press(reader, "Unsubscribe")
        expect(reader.page.get_by_role("heading", name="You are unsubscribed")).to_be_visible()

        press(admin, "Add a subscriber")
        dialog.get_by_label("Address").fill("eve@example.org")
        press(admin, "Add")
        expect(admin.page.locator(".steps .what", has_text="@")).to_have_text(["eve@example.org"])
        admin.take_picture("status-page-subscribers")


@pytest.mark.usefixtures("inbox")
def test_commands_manage_subscribers_and_name_affected_services(site, canopsis):
    save_page(site, "staff", subscriptions=True)

    def run(verb, *arguments):
        code, printed, *_ = canopsis("status-pages", verb, "staff", *arguments)
        assert code == 0
        return printed

    run("subscribe", "ann@example.org", "--service", "shop", "--language", "fr")
    assert re.search(r"ann@example.org +subscribed +shop", run("subscribers"))
    for options, services in (([], ["shop"]), (["--all-services"], [])):
        run("subscribe", "ann@example.org", *options)
        [ann] = [row for row in json.loads(run("subscribers", "--json")) if row["address"] == "ann@example.org"]
        assert (ann["services"], ann["language"]) == (services, "fr")
    run("unsubscribe", "ann@example.org")
    assert "ann@" not in run("subscribers")
    run("publish", "--title", "Search is slow", "--service", "wiki=degraded", "We know.")
    assert json.loads(run("updates", "--json"))[0]["services"] == [{"business_service": "wiki", "state": "degraded"}]
    incident = json.loads(run("updates", "--json"))[0]["incident"]
    run("publish", "--incident", incident, "--service", "shop=degraded", "The shop too.")
    services = json.loads(run("updates", "--json"))[0]["services"]
    assert [service["business_service"] for service in services] == ["wiki", "shop"]


@pytest.mark.usefixtures("inbox")
def test_subscribers_are_imported_by_command_and_after_a_preview(browser, site, canopsis, tmp_path):
    save_page(site, "imported", subscriptions=True)
    file = tmp_path / "list.csv"
    file.write_text("email,services\ncy@example.org,Store\nnobody,\n")
    code, printed, *_ = canopsis("status-pages", "import-subscribers", "imported", str(file))
    assert (code, "line 3 is left out" in printed) == (1, True)
    with visiting(browser, site) as admin:
        admin.log_in(query="screen=status-pages&item=imported")
        choose_file(admin.page, admin.page, file.read_text() + "di@example.org,\n")
        dialog = admin.page.get_by_role("dialog")
        expect(dialog.get_by_role("heading", level=3)).to_have_text(["Skipped rows (1)", "Added (1)", "Unchanged (1)"])
        admin.take_picture("subscriber-import")
        dialog.get_by_role("button", name="Import").click()
        expect(admin.page.locator(".steps").get_by_text("di@example.org")).to_be_visible()


@pytest.mark.parametrize(("action", "device"), [("hover", {}), ("focus", {"color_scheme": "dark"}), ("tap", PHONE)])
def test_a_bar_shows_what_happened_on_its_day(browser, site, canopsis, action, device):
    save_page(site, action)
    incident = ("--title", "Cards are declined", "--service", "shop=outage", "We know.")
    assert canopsis("status-pages", "publish", action, *incident)[0] == 0
    with visiting(browser, site, **device) as reader:
        # Each web process has its own copy of the page for a few seconds, so keep the response that is new enough.
        bar = reader.page.locator(".bars > .outage").last
        eventually(lambda: reader.page.goto(address_of(site, action)).ok and bar.count())
        expect(bar.get_by_text("Cards are declined")).to_be_hidden()
        getattr(bar, action)()
        expect(bar.get_by_text("Cards are declined")).to_be_visible()
        assert reader.page.evaluate("document.documentElement.scrollWidth") <= reader.page.viewport_size["width"]
        assert reader.accessibility_violations(["light"]) == []


def test_removing_a_service_from_an_update_shows_only_that_one_as_operational(browser, site, canopsis):
    save_page(site, "partners")
    states = ("--service", "shop=outage", "--service", "wiki=degraded")
    assert canopsis("status-pages", "publish", "partners", "--title", "Errors", *states, "We know.")[0] == 0
    with visiting(browser, site) as admin:
        dialog = admin.page.get_by_role("dialog")
        admin.log_in(query="screen=status-pages&item=partners")
        press(admin, "Add an update")
        expect(dialog).to_contain_text("No mail is sent.")
        dialog.get_by_role("button", name="Remove").first.click()
        dialog.get_by_label("Message").fill("The store works again.")
        press(admin, "Publish")
        expect(dialog).to_have_count(0)

        eventually(lambda: "The store works again." in admin.page.goto(address_of(site, "partners")).text())
        expect(admin.page.locator(".services p.line")).to_have_text(["Store Operational", "Help Degraded"])


def test_a_listed_site_shows_the_page_in_a_frame(browser, site):
    class Portal(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()
            self.wfile.write(f'<html><iframe src="{address_of(site, "framed")}"></iframe>'.encode())

    with ThreadingHTTPServer((HOST, free_port()), Portal) as portal, visiting(browser, site) as reader:
        origin, services = f"http://{HOST}:{portal.server_port}", [{"business_service": "shop", "name": "Store"}]
        save(site, "status-pages/framed", title="Acme", access="public", services=services, embed_in=[origin])
        threading.Thread(target=portal.serve_forever, daemon=True).start()
        try:
            reader.page.goto(origin)
            expect(reader.page.frame_locator("iframe").get_by_role("heading", name="Acme")).to_be_visible()
        finally:
            portal.shutdown()
