"""A person at a browser: what they do, and what they see."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Browser, ConsoleMessage, Locator, Page, expect

from tests.console.console_site import ConsoleSite
from tests.support.checkout import ROOT
from tests.support.web import PASSWORD

PATIENCE = 60_000
"""Milliseconds that anything may take, on a busy machine too."""

PLAIN = "console.test"
"""A name of this host that a browser does not trust as it trusts loopback: a page there is no secure context."""

SCREENS = re.findall(r'name: "([\w-]+)"', (ROOT / "canopsis" / "web" / "screens.js").read_text())
PICTURES = ROOT / "log" / "tests" / "console"
THEMES = ("light", "dark", "contrast", "safe")
DESK = {"viewport": {"width": 1440, "height": 810}}
PHONE: dict[str, Any] = {"viewport": {"width": 390, "height": 844}, "has_touch": True, "is_mobile": True}

_REFUSED = re.compile(r"responded with a status of (400|409|412|503)")
"""Chromium notes each answer that refuses something, or says that the site is busy: the page tells the person."""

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

expect.set_options(timeout=PATIENCE)


@dataclass
class Visitor:
    """Somebody who looks at the console. ``log`` is what the browser complained of."""

    page: Page
    site: ConsoleSite
    log: list[str] = field(default_factory=list)

    def listen(self):
        """Note what goes wrong in the page from now on."""
        self.page.on("console", self._hear)
        self.page.on("pageerror", lambda error: self.log.append(str(error)))

    def _hear(self, message: ConsoleMessage):
        if message.type in ("error", "warning") and not _REFUSED.search(message.text):
            self.log.append(f"{message.text} {message.location.get('url', '')}")

    def open(self, query: str = ""):
        """Go to an address of the console."""
        self.page.goto(f"{self.site.url}?{query}")

    def log_in(self, name: str = "some-admin", query: str = "", url: str = ""):
        """Come in with name and password; ``url`` is another address of the console."""
        self.page.goto(f"{url or self.site.url}?{query}")
        self.page.get_by_label("Name").fill(name)
        self.page.get_by_label("Password").fill(PASSWORD)
        self.page.keyboard.press("Enter")
        expect(self.page.get_by_role("navigation").first).to_be_visible()

    def await_screen(self):
        """Wait until the screen has its first content."""
        content = "main :is(.row, td, .empty:not([aria-busy]), .trend, .tile, .suggestion, .welcome), .setup li"
        expect(self.page.locator(content).first).to_be_visible()

    def await_live(self):
        """Wait until what is shown is how the site is."""
        expect(self.page.locator(".badge")).to_have_class("badge live")

    def row(self, text: str) -> Locator:
        """Return the row of an alarm."""
        return self.page.locator(".row", has_text=text)

    def scroll_to(self, place: int):
        """Have the row at a place among those that are seen: others are not in the page."""
        script = "(box, at) => (box.scrollTop = at * parseFloat(getComputedStyle(box).getPropertyValue('--row')))"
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

    def said(self, text: str) -> Locator:
        """Return the message that tells what was done."""
        return self.page.locator(".toast", has_text=text)

    def take_picture(self, name: str):
        """Keep how the page looks."""
        PICTURES.mkdir(parents=True, exist_ok=True)
        self.page.screenshot(path=PICTURES / f"{name}.png")

    def barriers(self, themes: Sequence[str] = THEMES) -> list[str]:
        """Return what keeps people out: by all rules of axe-core, and by those for colours in each theme."""
        self.page.evaluate(_AXE)
        return self.page.evaluate(_EXAMINE, themes)


@contextmanager
def visiting(browser: Browser, site: ConsoleSite, *, strict: bool = True, **facts: Any) -> Iterator[Visitor]:
    """Open a browser of somebody's own; if ``strict``, it must have nothing to complain of."""
    context = browser.new_context(**{"locale": "en-GB", "timezone_id": "Europe/Paris", **DESK, **facts})
    context.set_default_timeout(PATIENCE)
    visitor = Visitor(context.new_page(), site)
    visitor.listen()
    try:
        yield visitor
    finally:
        context.close()
    assert not strict or not visitor.log, visitor.log
