"""While its requests are slow or fail, no screen shows a zero, a percentage or "no data" as if that were known."""

import re

import pytest
from playwright.sync_api import Route, expect

from tests.console.browser import PHONE, SCREENS, visiting
from tests.support.servers import eventually

pytestmark = pytest.mark.long

CLAIM = re.compile(
    r"(?<![\w:.,/-])0(?![\w:.,/-])|\d\s?%|No data|no points"
    r"|^(?:No|Nothing|Nobody|There is no|Not set|You are not)\b.*\.",
    re.MULTILINE,
)
"""A figure, or a sentence that says that there is nothing."""

NAMES = re.compile(r"/api/v1/(contacts|rotas|teams|receivers|users)\?limit=1000$")
SCREENS_WITHOUT_DATA = {"config"}
FAILURE = "The database does not answer"


class SlowSite:
    """Holds back the console's reads, until they are made to fail."""

    def __init__(self, visitor):
        self.visitor, self.page = visitor, visitor.page
        self.held: list[Route] = []
        self.is_failing = False
        self.served = re.compile(f"{NAMES.pattern}|/me$|/openapi.json$")
        self.page.route("**/api/v1/**", self._handle)

    def _handle(self, route: Route):
        if route.request.method != "GET" or self.served.search(route.request.url):
            route.continue_()
        elif self.is_failing:
            route.fulfill(status=503, json={"detail": FAILURE})
        else:
            self.held.append(route)

    def show(self, query: str, served: str = ""):
        """Go to another screen without loading the page again. Requests that match ``served`` still work."""
        self.is_failing = False
        self.served = re.compile(f"{NAMES.pattern}|{served}") if served else NAMES
        self.page.evaluate(
            "query => { history.pushState(null, '', `?${query}`); dispatchEvent(new PopStateEvent('popstate')); }",
            query,
        )

    def await_request(self, path: str):
        eventually(lambda: self.page.title() and any(path in route.request.url for route in self.held))

    def fail(self):
        self.is_failing = True
        while self.held:
            self._handle(self.held.pop())

    def claims(self, part: str = ".view") -> list[str]:
        return CLAIM.findall(self.page.locator(part).inner_text())


@pytest.fixture
def slow(browser, site, session):
    with visiting(browser, site, storage_state=session) as visitor:
        slow_site = SlowSite(visitor)
        visitor.open("screen=config")
        expect(visitor.page.get_by_role("heading", name="Configuration")).to_be_visible()
        yield slow_site
        visitor.page.unroute_all(behavior="ignoreErrors")


def test_every_screen_says_that_it_is_loading_and_then_that_it_failed(slow):
    page, claims = slow.page, {}
    for name in (name for name in SCREENS if name not in SCREENS_WITHOUT_DATA):
        slow.show(f"screen={name}")
        expect(page.locator("main").get_by_text(FAILURE), name).to_have_count(0)
        expect(page.locator("main").get_by_text(re.compile("^(Loading|Reading)|…$")).first, name).to_be_visible()
        claims[f"{name}, slow"] = slow.claims()
        slow.fail()
        expect(
            page.get_by_role("alert").filter(has_text=re.compile(f"{FAILURE}|unavailable")).first, name
        ).to_be_visible()
        expect(page.locator("main").get_by_text(re.compile("^(Loading|Reading)")), name).to_have_count(0)
        claims[f"{name}, failing"] = slow.claims()
    assert {case: texts for case, texts in claims.items() if texts} == {}


@pytest.mark.parametrize(
    ("query", "served", "slow_path"),
    [
        ("screen=hosts&item=component:db1", "/entities/[^/]+$", "/host-timeline"),
        ("screen=entities&item=resource:db1/connections", r"/entities/[^/]+$|/metrics\?", "/metrics/"),
        ("item={alarm}", r"/alarms/[^/]+$", "/steps"),
    ],
)
def test_details_do_not_present_a_part_that_is_slow_or_fails_as_empty(slow, site, query, served, slow_path):
    [alarm] = site.web.get("/api/v1/alarms?component=edge-lyon").json["data"]
    slow.show(query.format(alarm=alarm["_id"]), served)
    slow.await_request(slow_path)
    assert slow.claims(".drawer") == []
    slow.fail()
    expect(slow.page.locator(".drawer")).to_contain_text("This could not be loaded.")
    assert slow.claims(".drawer") == []


def test_a_screen_recovers_when_the_site_is_back(slow):
    slow.show("screen=entities&search=edge-lyon")
    slow.fail()
    banner = slow.page.get_by_role("alert").filter(has_text="Some data could not be loaded")
    expect(banner).to_contain_text(FAILURE)
    slow.served = re.compile(".")
    banner.get_by_role("button", name="Try again").click()
    expect(slow.page.get_by_role("cell", name="edge-lyon/bgp")).to_be_visible()
    expect(banner).to_have_count(0)


def test_on_a_phone_the_details_can_be_closed_below_the_banner(browser, site, session):
    with visiting(browser, site, storage_state=session, **PHONE) as visitor:
        visitor.page.route("**/host-timeline?*", lambda route: route.fulfill(status=503))
        visitor.open("screen=hosts&item=component:db1")
        expect(visitor.page.get_by_role("button", name="Try again")).to_be_in_viewport()
        visitor.page.locator(".drawer").get_by_role("button", name="Close").tap()
        expect(visitor.page.locator(".drawer")).to_have_count(0)


def test_the_rows_of_one_search_are_not_shown_for_another(slow):
    slow.show("screen=entities&search=edge-lyon", served="search=edge-lyon")
    expect(slow.page.get_by_role("cell", name="edge-lyon/bgp")).to_be_visible()
    slow.show("screen=entities&search=mail1")
    slow.await_request("search=mail1")
    assert "edge-lyon" not in slow.page.locator("main").inner_text()


def test_the_last_day_is_not_drawn_as_the_last_month_while_that_loads(slow):
    slow.show("screen=hosts&item=component:db1", served="^(?!.*from=-2592000s)")
    expect(slow.page.locator(".strip").first).to_be_visible()
    slow.page.get_by_role("region", name="Timeline").get_by_role("button", name="30 d").click()
    slow.await_request("from=-2592000s")
    assert slow.page.locator(".strip").count() == 0


def test_a_count_that_ran_out_of_time_is_not_shown_as_zero(admin):
    timed_out = {"data": [], "total": 0, "exact": False}
    checked = {"data": [], "total": 0, "stale": False, "unmarked": 0}
    admin.page.route(re.compile("unnotified=true"), lambda route: route.fulfill(json=timed_out))
    admin.page.route("**/safety-check?*", lambda route: route.fulfill(json=checked))
    admin.open("screen=overview")
    expect(admin.page.locator(".trend")).to_be_visible()
    expect(admin.page.locator(".tile", has_text="Nobody notified").locator("b")).to_have_text("?")
