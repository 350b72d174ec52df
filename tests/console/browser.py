"""A Playwright wrapper that drives the console as a user does."""

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Browser, ConsoleMessage, Locator, Page, Route, expect

from tests.console.console_site import ConsoleSite
from tests.support.checkout import ROOT
from tests.support.web import PASSWORD

TIMEOUT_MS = 60_000
"""The timeout of browser actions in milliseconds, long enough for a busy machine."""

PLAIN = "console.test"
"""An alias of this host that the browser does not treat as a secure context, unlike loopback."""

SCREENS = re.findall(r'name: "([\w-]+)"', (ROOT / "canopsis" / "web" / "screens.js").read_text())
PICTURES = ROOT / "log" / "tests" / "console"
THEMES = ("light", "dark", "contrast", "safe")
DESK = {"viewport": {"width": 1440, "height": 810}}
PHONE: dict[str, Any] = {"viewport": {"width": 390, "height": 844}, "has_touch": True, "is_mobile": True}

_REFUSED = re.compile(r"responded with a status of (400|409|412|503)")
"""Chromium logs rejected requests and busy responses. These are expected, and the console shows them to the user."""

_AXE = Axe().axe_script
_EXAMINE = """async themes => {
  const found = [];
  for (const theme of themes) {
    document.documentElement.dataset.theme = theme;
    const rules = theme === themes[0] ? {} : { runOnly: ["color-contrast"] };
    const { violations } = await axe.run({ resultTypes: ["violations"], ...rules });
    for (const { id, nodes } of violations)
      for (const { html, failureSummary: why } of nodes) found.push(`${theme}: ${id}: ${html.slice(0, 200)} ${why}`);
  }
  document.documentElement.dataset.theme = themes[0];
  return found;
}"""
_CLOSE_DETAILS = """() => {
  const address = new URL(location);
  address.searchParams.delete("item");
  history.replaceState(null, "", address);
  dispatchEvent(new PopStateEvent("popstate"));
}"""

expect.set_options(timeout=TIMEOUT_MS)


@dataclass
class Visitor:
    """A user's browser page. ``log`` collects the browser's errors."""

    page: Page
    site: ConsoleSite
    log: list[str] = field(default_factory=list)

    def listen(self):
        """Start recording the page's errors."""
        self.page.on("console", self._record_message)
        self.page.on("pageerror", lambda error: self.log.append(str(error)))

    def _record_message(self, message: ConsoleMessage):
        if message.type in ("error", "warning") and not _REFUSED.search(message.text):
            self.log.append(f"{message.text} {message.location.get('url', '')}")

    def leave_details(self):
        """Close the details of an item. They are read again and again, which fails once the item is deleted."""
        if not self.page.is_closed() and "item=" in self.page.url:
            self.page.evaluate(_CLOSE_DETAILS)

    def open(self, query: str = ""):
        """Go to an address of the console."""
        self.page.goto(f"{self.site.url}?{query}")

    def log_in(self, name: str = "some-admin", query: str = "", url: str = ""):
        """Log in with a name and password. ``url`` overrides the console's address."""
        self.page.goto(f"{url or self.site.url}?{query}")
        self.page.get_by_label("Name").fill(name)
        self.page.get_by_label("Password").fill(PASSWORD)
        self.page.keyboard.press("Enter")
        expect(self.page.get_by_role("navigation").first).to_be_visible()

    def await_screen(self):
        """Wait until the screen has its first content."""
        rows = ".row, td:not(:has([aria-busy])), .empty:not([aria-busy])"
        content = f"main :is({rows}, .trend, .tile, .suggestion, .source-name, .welcome), .setup li, .incident li"
        expect(self.page.locator(content).first).to_be_visible()

    def await_live(self):
        """Wait until the page is connected and up to date."""
        expect(self.page.locator(".badge")).to_have_class("badge live")

    def row(self, text: str) -> Locator:
        """Return the row of an alarm."""
        return self.page.locator(".row", has_text=text)

    def scroll_to(self, place: int):
        """Scroll a row into view. Rows outside the viewport are not in the DOM."""
        script = """(box, at) => {
          const scroller = box.scrollHeight > box.clientHeight ? box : document.scrollingElement;
          scroller.scrollTop = at * parseFloat(getComputedStyle(box).getPropertyValue('--row'));
        }"""
        self.page.locator(".rows").evaluate(script, place - 4)

    def press(self, *keys: str):
        """Press keys, one after the other."""
        for key in keys:
            self.page.keyboard.press(key)

    def choose_action(self, name: str):
        """Choose an action from the menu in the details of an alarm."""
        actions = self.page.locator(".drawer").get_by_role("group", name="Actions")
        actions.get_by_text("More", exact=True).click()
        actions.get_by_role("button", name=name, exact=True).click()

    def lose_next_response(self, url: str):
        """Let the next write to a URL reach the server, and answer it as a proxy that has given up waiting."""

        def forward(route: Route):
            if route.request.method == "GET":
                route.fallback()
                return
            route.fetch()
            route.fulfill(status=503, body="")
            self.page.unroute(url)

        self.page.route(url, forward)

    def status_message(self, text: str) -> Locator:
        """Return the message that confirms an action."""
        return self.page.locator(".toast", has_text=text)

    def take_picture(self, name: str):
        """Save a screenshot."""
        PICTURES.mkdir(parents=True, exist_ok=True)
        self.page.screenshot(path=PICTURES / f"{name}.png")

    def accessibility_violations(self, themes: Sequence[str] = THEMES) -> list[str]:
        """Return the accessibility violations that axe-core finds, checking colours in each theme."""
        self.page.evaluate(_AXE)
        return self.page.evaluate(_EXAMINE, themes)


@contextmanager
def visiting(browser: Browser, site: ConsoleSite, *, strict: bool = True, **facts: Any) -> Iterator[Visitor]:
    """Open a separate browser context. With ``strict``, any browser error fails the test."""
    context = browser.new_context(**{"locale": "en-GB", "timezone_id": "Europe/Paris", **DESK, **facts})
    context.set_default_timeout(TIMEOUT_MS)
    visitor = Visitor(context.new_page(), site)
    visitor.listen()
    try:
        yield visitor
    finally:
        context.close()
    assert not strict or not visitor.log, visitor.log
