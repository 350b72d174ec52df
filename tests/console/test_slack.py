"""Setting up the Slack app and linking an account, in the console and with the command."""

import json
from contextlib import closing

import pytest
from playwright.sync_api import expect

from tests.console.browser import visiting
from tests.console.console_site import WITH_SENDER, running
from tests.support.servers import eventually
from tests.support.slack import APP_TOKEN, BOT_TOKEN, CHANNEL_ID, Workspace

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def slack():
    with closing(Workspace()) as workspace:
        yield workspace


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool, slack):  # noqa: ARG001 - the workspace must outlive the site
    with running(tmp_path_factory.mktemp("slack"), server_pool, WITH_SENDER) as started:
        started.web.call("PUT", "/api/v1/receivers/pager", body={"notifier": "log"})
        started.web.call("PUT", "/api/v1/contacts/alice", body={"user": "some-admin", "to": ["pager"]})
        yield started


def submit(page, opener, values):
    page.get_by_role("button", name=opener, exact=True).click()
    for label, value in values.items():
        page.get_by_role("dialog").get_by_label(label).fill(value)
    page.keyboard.press("Enter")
    expect(page.get_by_role("dialog")).to_be_hidden()


def test_an_admin_gets_from_the_manifest_to_a_direct_message(browser, site, slack, canopsis):
    with visiting(browser, site) as visitor:
        page = visitor.page
        visitor.log_in(query="screen=slack")
        page.get_by_text("Show the manifest").click()
        manifest = json.loads(page.locator("pre").inner_text())
        assert manifest["settings"]["socket_mode_enabled"]
        assert json.loads(canopsis("slack", "manifest")[1]) == manifest

        tokens = {"Slack API": slack.settings["url"], "Bot token": "xoxb-wrong", "App-level token": APP_TOKEN}
        submit(page, "Enter the tokens", tokens)
        expect(page.locator("main .error")).to_contain_text("Bot token · Slack responded with invalid_auth")
        assert canopsis("slack", "test")[0] == 1
        submit(page, "Edit", {"Bot token": BOT_TOKEN})
        expect(page.locator("main").get_by_text("The connection works.")).to_have_count(2)
        submit(page, "Add a channel", {"Channel": "ops"})
        expect(visitor.status_message("The connection works.")).to_be_visible()
        assert canopsis("slack", "test") == (0, "bot_token: works\napp_token: works\n")
        assert visitor.accessibility_violations() == []

        visitor.open("screen=my-paging")
        eventually(lambda: len(slack.sockets) == 1)
        submit(page, "Link my Slack account", {"Code from Slack": slack.request_link_code("UALICE")})
        expect(page.get_by_role("region", name="Slack")).to_contain_text("@alice")
        page.get_by_role("button", name="Add a channel").click()
        page.get_by_role("dialog").get_by_label("Channel").select_option(label="Slack")
        page.get_by_role("button", name="Save").click()
        page.get_by_role("listitem").filter(has_text="Slack").get_by_role("button", name="Test").click()
        expect(page.get_by_text("Sent. Check that it has arrived.")).to_be_visible()
        assert [post["channel"] for post in slack.posts] == [CHANNEL_ID, "DALICE"]
        assert visitor.accessibility_violations() == []

        page.get_by_role("button", name="Unlink @alice").click()
        page.get_by_role("button", name="Confirm").click()
        expect(page.get_by_role("button", name="Link my Slack account")).to_be_visible()

    assert canopsis("slack", "link", slack.request_link_code("UALICE")) == (0, "@alice now acts as some-admin.\n")
    assert canopsis("slack", "accounts") == (0, "some-admin: @alice (UALICE)\n")
    assert canopsis("slack", "unlink", "some-admin")[0] == 0
    assert "not linked" in slack.type_command("UALICE")
