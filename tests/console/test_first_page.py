"""From the first login on an empty site to a mail that escalates, with the set-up checklist alone."""

import re

import pytest
from aiosmtpd.controller import Controller
from playwright.sync_api import expect

from tests.console.browser import PLAIN, visiting
from tests.console.console_site import WITH_SENDER, check, running
from tests.support.inbox import Inbox
from tests.support.servers import HOST, eventually, free_port
from tests.support.web import PASSWORD

pytestmark = pytest.mark.long


@pytest.fixture
def site(tmp_path_factory, server_pool):
    with running(tmp_path_factory.mktemp("first_page"), server_pool, WITH_SENDER) as empty_site:
        yield empty_site


@pytest.fixture
def smtp():
    server = Controller(Inbox(), hostname=HOST, port=free_port())
    server.start()
    yield server
    server.stop()


def test_the_checklist_leads_from_an_empty_site_to_an_escalated_mail(browser, site, smtp):
    with visiting(browser, site) as visitor:
        page, dialog = visitor.page, visitor.page.get_by_role("dialog")

        def press(name):
            page.get_by_role("button", name=name, exact=True).click()

        def save():
            assert visitor.accessibility_violations(["light"]) == []
            dialog.get_by_role("button", name="Save").click()
            expect(dialog).to_have_count(0)

        public_url = site.url.replace(HOST, PLAIN)
        page.goto(public_url)
        page.get_by_label("Name").fill("some-admin")
        page.get_by_label("Password").fill(PASSWORD)
        visitor.press("Enter")
        expect(page.get_by_role("status").first).to_have_text("0 of 7 steps are done.")
        visitor.take_picture("setup-empty")

        # People may come before the mail server.
        press("Add people")
        for place, (name, mail) in enumerate([("Chloé Petit", "chloe@example.org"), ("Bob", "bob")]):
            dialog.get_by_label("Name").nth(place).fill(name)
            dialog.get_by_label("Mail address").nth(place).fill(mail)
        press("Save")
        expect(dialog.get_by_role("alert")).to_contain_text("Enter a mail address")
        dialog.get_by_label("Mail address").last.fill("bob@example.org")
        visitor.take_picture("setup-people")
        assert visitor.accessibility_violations(["light"]) == []
        press("Save")
        password = dialog.get_by_role("row", name="chloe-petit").locator("code").inner_text()
        visitor.take_picture("setup-logins")
        press("Done")
        login = {"username": "chloe-petit", "password": password}
        assert site.web.call("POST", "/api/v1/login", None, login).status == 200
        expect(page.get_by_text("but there is no mail server")).to_be_visible()

        press("Add a mail server")
        for name, value in {"host": HOST, "port": str(free_port()), "sender": "canopsis@example.org"}.items():
            dialog.locator(f"[name={name}]").fill(value)
        dialog.locator("[value=none]").check()
        visitor.take_picture("setup-mail")
        save()
        step = page.get_by_role("listitem").filter(has_text="Set up mail")
        expect(visitor.status_message("its test failed")).to_contain_text("refused")
        page.reload()
        expect(step).to_contain_text("The mail server does not work")
        expect(step).not_to_contain_text("Done")
        visitor.take_picture("setup-mail-failed")
        step.get_by_role("link", name="Open the setting").click()
        press("Edit")
        dialog.locator("[name=port]").fill(str(smtp.port))
        save()
        expect(visitor.status_message("The connection works.")).to_be_visible()
        page.go_back()
        expect(step).to_contain_text("Done")

        press("Add a rule")
        expect(dialog.locator(".sentence")).to_have_text(
            "Critical → on call for operations → after 15 min the second on call for operations"
        )
        dialog.get_by_role("group", name="Escalation").get_by_label("After").fill("2s")
        visitor.take_picture("setup-rule")
        save()

        press("Set both")
        dialog.get_by_label("Add from the list").select_option(label="Bob")
        dialog.get_by_label("Heartbeat URL").fill("heartbeat.invalid/token")
        press("Save")
        expect(dialog.get_by_role("alert")).to_contain_text("not a web address")
        visitor.take_picture("setup-fallback")
        dialog.get_by_label("Heartbeat URL").fill(f"http://{HOST}:{free_port()}/secret-token")
        save()
        expect(visitor.status_message("its test failed")).not_to_contain_text("secret-token")

        press("Start a test")
        press("Open the test alarm")
        expect(dialog.locator(".ladder b")).to_have_text(
            ["Chloé Petit (chloe@example.org): sent", "Bob (bob@example.org): sent"]
        )
        # Depending on when the sender first sees the rota, Chloé also gets a mail that she is now on call.
        pages = [mail for mail in smtp.handler.mails if "test-page" in mail["Subject"]]
        assert [mail["To"] for mail in pages] == ["chloe@example.org", "bob@example.org"], [m["Subject"] for m in pages]
        ack_link = re.search(r"Acknowledge: (\S+)", pages[1].get_body(("plain",)).get_content())[1]
        assert ack_link.startswith(public_url.removesuffix("console"))
        assert page.request.post(ack_link.replace(PLAIN, HOST)).ok
        expect(dialog).to_contain_text("Bob acknowledged: it works.")
        visitor.take_picture("setup-test")
        press("End the test")
        eventually(lambda: site.alarms("&state=2") == 0)

        press("Choose a tool")
        press("Prometheus")
        press("Create its account")
        expect(dialog.locator("pre")).to_contain_text(
            [f":{site.web.port}/api/v1/sources/alertmanager/", "alert: Watchdog"]
        )
        key = re.search(r'credentials: "(.+)"', dialog.locator("pre").first.inner_text())[1]
        sent = site.web.call("POST", "/api/v1/events", None, check("web1", 0), headers={"X-Canopsis-Authkey": key})
        assert sent.status == 202
        expect(dialog.get_by_role("status")).to_have_text("An event has arrived.")
        dialog.get_by_label("Address of Alertmanager").fill("alertmanager1:9093")
        press("Save and test")
        expect(dialog.get_by_role("alert")).to_contain_text("http:// or https://")
        dialog.get_by_label("Address of Alertmanager").fill(f"http://{HOST}:{free_port()}")
        press("Save and test")
        expect(dialog.get_by_role("alert")).to_contain_text("its test failed")
        visitor.take_picture("setup-tool")
        assert site.web.call("DELETE", "/api/v1/alertmanagers/am1").status < 300
        assert site.web.call("GET", "/api/v1/contacts", None, headers={"X-Canopsis-Authkey": key}).status == 403
        press("Datadog")
        press("Create its account")
        expect(dialog.locator("pre")).to_contain_text("/sources/datadog/")
        path = dialog.locator("pre").inner_text().partition(f":{site.web.port}")[2]
        assert site.web.call("POST", path, None, {"title": "[Recovered] Disk"}).status == 202
        visitor.press("Escape")
        press("Skip")
        expect(page.get_by_role("status").first).to_have_text("The site is set up.")


def test_a_broken_receiver_is_reported_when_saved_and_the_test_page_links_to_it(browser, site):
    with visiting(browser, site) as visitor:
        page, dialog = visitor.page, visitor.page.get_by_role("dialog")
        visitor.log_in(query="screen=setup")
        page.get_by_role("button", name="Add a chat or pager").click()
        dialog.locator("[name=id]").fill("chat")
        dialog.locator("[value=webhook]").check(force=True)
        dialog.locator("[name=url]").fill(f"http://{HOST}:{free_port()}/")
        dialog.get_by_role("button", name="Save").click()
        expect(visitor.status_message("its test failed")).to_contain_text("refused")
        visitor.take_picture("setup-receiver-failed")

        rule = {"pattern": {"state": 2}, "to": ["chat"], "after": "0s"}
        assert site.web.call("PUT", "/api/v1/notification-rules/chat", body=rule).status == 201
        page.get_by_role("button", name="Start a test").click()
        page.get_by_role("button", name="Open the test alarm").click()
        link = dialog.get_by_role("listitem").filter(has_text="chat:").get_by_role("link", name="Open the setting")
        expect(link).to_have_attribute("href", "/console?screen=receivers&item=chat")
