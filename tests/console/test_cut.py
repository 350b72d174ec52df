"""The console reports a server outage, and recovers without a reload."""

import uuid

import pytest
from playwright.sync_api import expect

from tests.console.browser import visiting
from tests.console.console_site import check, running

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    """A site whose database a test may freeze."""
    with running(tmp_path_factory.mktemp("cut"), server_pool, database=server_pool.private_mongodb) as site:
        yield site


@pytest.mark.parametrize("away", ["stream", "database"])
def test_the_badge_shows_a_lost_connection_and_the_list_catches_up_without_a_reload(browser, site, away):
    name = f"cut{uuid.uuid4().hex[:8]}"
    with visiting(browser, site, strict=False) as visitor:
        visitor.log_in(query="screen=alarms")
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
