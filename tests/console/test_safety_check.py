"""The safety check on the overview and in the command. The site has no notification engine, so the tests run it."""

import re
import time

import pytest
from playwright.sync_api import expect

from canopsis.engines.safety_check import SafetyCheck
from canopsis.runtime.context import StoreContext
from canopsis.store.mongo import write
from tests.console.browser import PHONE, visiting
from tests.console.console_site import check, running
from tests.support.servers import eventually

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    with running(tmp_path_factory.mktemp("safety"), server_pool) as site:
        site.send(*(check(f"db{number}", 2, "raid", timestamp=time.time() - 1000) for number in range(12)))
        eventually(lambda: site.alarms() == 12)
        yield site


def test_the_nobody_notified_indicator_is_green_only_after_a_clean_safety_check(browser, site, canopsis):
    with visiting(browser, site) as visitor:
        page = visitor.page
        tile = page.locator(".tile", has_text="Nobody notified")
        card = page.get_by_role("region", name="Critical or unknown for 15 minutes, nobody notified")
        visitor.log_in()
        visitor.open("screen=overview")
        expect(card).to_contain_text("has not run")
        expect(tile).to_have_class("tile unknown")
        assert "has not run" in canopsis("safety-check")[1]

        ctx = StoreContext(site.db)
        write.apply(site.db, SafetyCheck().run(ctx.now, ctx).write)
        visitor.open("screen=overview&component=web1")
        expect(tile).to_have_class("tile calm")
        expect(card).to_have_count(0)

        visitor.open("screen=overview")
        expect(tile).to_have_class("tile critical")
        expect(tile.locator("b")).to_have_text("12")
        expect(card.get_by_role("listitem").first).to_contain_text("No notification rule matches the alarm.")
        assert visitor.accessibility_violations() == []
        visitor.take_picture("safety-check")
        tile.click()
        card.get_by_role("button", name="2 more").click()
        expect(card.get_by_role("listitem")).to_have_count(12)
        page.set_viewport_size(PHONE["viewport"])
        visitor.take_picture("safety-check-phone")

    code, printed = canopsis("safety-check")
    assert (code, len(re.findall(r"^db\d+/raid .* No notification rule", printed, re.MULTILINE))) == (0, 12), printed
