"""The console lists the tools to narrow, names those that a login cuts off, and shows posts with a revoked key."""

import pytest
from playwright.sync_api import expect

from canopsis.api.auth.providers.authkey import digest
from canopsis.ops.wait import until
from canopsis.store.access import key_sources, tools, users
from canopsis.store.access.users import AuthKey, User
from tests.console.console_site import check
from tests.support.servers import eventually

pytestmark = pytest.mark.long


def test_one_action_narrows_the_keys_that_an_upgrade_has_moved(site, admin):
    key = AuthKey("tool-1750000000000", digest("from set-up"), "operator")
    users.save(site.db, User(name="former", roles=["operator"], authkeys=[key]))
    tools.move_setup_keys(site.db)

    admin.open("screen=tools")
    warning = admin.page.get_by_role("alert").filter(has_text="rights of an operator: tool-1750000000000")
    expect(warning).to_be_visible()
    admin.take_picture("tools")
    assert admin.accessibility_violations() == []
    warning.get_by_role("button", name="Narrow all").click()
    admin.page.get_by_role("dialog").get_by_role("button", name="Narrow all").click()
    expect(admin.page.get_by_role("row").filter(has_text="tool-1750000000000")).to_contain_text("send-only")
    expect(warning).to_have_count(0)


def test_ending_a_login_names_its_tools_and_their_posts_show_as_lost(site, admin):
    users.save(site.db, User(name="leaver", roles=["operator"], authkeys=[AuthKey("main", digest("of the leaver"))]))
    key_sources.add(site.db, digest("of the leaver"), "connector:script/hourly")
    page, dialog = admin.page, admin.page.get_by_role("dialog")

    admin.open("screen=people&item=leaver")
    page.get_by_role("button", name="Let go").click()
    dialog.get_by_role("button", name="Confirm").click()
    expect(admin.status_message("Still to hand over")).to_contain_text("script/hourly")
    page.get_by_role("button", name="Delete").click()
    expect(dialog).to_contain_text("script/hourly")
    admin.press("Escape")

    source = {"connector": "script", "connector_name": "hourly"}
    headers = {"X-Canopsis-Authkey": "of the leaver"}
    # A web server accepts the key for up to three more seconds.
    failure = check("vault", 2) | source
    eventually(lambda: site.web.call("POST", "/api/v1/events", None, failure, headers=headers).status == 401)
    site.send(check("vault", 0) | source)
    assert until(lambda: site.alarms("&component=hourly"), 60)
    admin.open("screen=sources")
    card = page.locator("details", has_text="script/hourly")
    for text in ("Losing failures", "Posts with a key that no longer works", "whose login is disabled"):
        expect(card).to_contain_text(text)
    site.send(source | {"component": "hourly", "resource": "script lost failures", "state": 0})
