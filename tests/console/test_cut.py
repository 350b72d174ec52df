"""Servers that go away while somebody looks: the page says so, and is whole again without being loaded."""

import uuid

import pytest
from playwright.sync_api import expect

from tests.console.browser import visiting
from tests.console.console_site import check


@pytest.mark.parametrize("away", ["stream", "database"])
def test_the_badge_tells_the_truth_and_the_list_is_whole_again(browser, site, session, away):
    name = f"cut{uuid.uuid4().hex[:8]}"
    with visiting(browser, site, strict=False, storage_state=session) as visitor:
        visitor.open()
        visitor.await_live()
        visitor.page.evaluate("window.isTheSamePage = true")
        if away == "stream":
            site.stream.stop()
            expect(visitor.page.locator(".badge.cut, .badge.asks")).to_be_visible()
            site.send(check(name, 2))
            site.stream.start(site.broker, site.database)
        else:
            with site.database.frozen():
                expect(visitor.page.locator(".badge.cut, .badge.delayed")).to_be_visible()
            site.send(check(name, 2))
        visitor.await_live()
        expect(visitor.row(name)).to_be_visible()
        assert visitor.page.evaluate("window.isTheSamePage")
