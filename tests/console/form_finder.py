"""Finds the forms of every screen by pressing its buttons, so that a new form is tested without being listed."""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from urllib.parse import urlsplit

from playwright.sync_api import Locator, Route

from tests.console.browser import Visitor
from tests.support.checkout import ROOT

_PREVIEW = re.compile(r'/(login|paging-effect|preview|try|plan|convert|suggestions/replay)[? ]|dry_run(=|":)true')
"""These requests use POST, but change no data."""

_ITEMS = "main :is(tbody tr:not(:has(.date)), .row, a[href*='item='], button.period)"
_NO_OPENERS = "form *, [aria-pressed], [aria-expanded]"
_BUTTONS = {
    "screen": f"main button:not(.drawer *, .items :is(.line, fieldset) *, tbody *, .row *, .head *, {_NO_OPENERS})",
    "details": f":is(.drawer, .incident) button:not(.close, {_NO_OPENERS})",
    "dialog": "dialog button:not(header *, footer *, [aria-pressed])",
    "header": ".top button",
}
_INLINE_FORM = ":is(.drawer, .incident) form:not(.moment)"
_LABELS = "buttons => buttons.map(button => button.ariaLabel || button.textContent.trim())"
_SHOW = """async queries => {
  for (const dialog of document.querySelectorAll('dialog')) dialog.close();
  sessionStorage.clear();
  for (const query of queries) {
    history.pushState(null, '', `?${query}`);
    dispatchEvent(new PopStateEvent('popstate'));
    await new Promise(setTimeout);
  }
}"""
_COUNT_REQUESTS = """
window.openRequests = 0;
for (const [owner, name] of [[window, "fetch"], [Response.prototype, "text"]]) {
  const original = owner[name];
  owner[name] = function (...values) {
    openRequests += 1;
    return original.apply(this, values).finally(() => (openRequests -= 1));
  };
}"""
_WEB = ROOT / "canopsis" / "web"
_MODULES = [str(path.relative_to(_WEB)) for path in _WEB.rglob("*.js") if not path.name.endswith("worker.js")]
_AWAIT_REST = """async modules => {
  // A module that is loaded on demand would delay a dialog, and the page cannot see that request.
  const folder = new URL(document.documentElement.dataset.files, location);
  await (window.allModules ??= Promise.all(modules.map(name => import(`${folder}/${name}`))));
  for (let frames = 0; frames < 3; frames = openRequests ? 0 : frames + 1) await new Promise(requestAnimationFrame);
}"""


@dataclass(frozen=True)
class FormPath:
    """The way to a form.

    Attributes:
        query: The address of its screen.
        area: The part of the page with its first button: a key of ``_BUTTONS``.
        buttons: The labels of the buttons to press. All but the first are in dialogs. Empty for a form on the page.
    """

    query: str
    area: str
    buttons: tuple[str, ...] = ()

    def __str__(self) -> str:
        return " > ".join((self.query, *self.buttons))


class FormFinder:
    """Drives a logged-in visitor from form to form. Writes reach the site only through ``on_write``."""

    def __init__(self, visitor: Visitor):
        self.page = visitor.page
        self.on_write: Callable[[Route], None] | None = None
        self._shown = ("", "")
        self.page.route("**/api/v1/**", self._handle)
        self.page.add_init_script(_COUNT_REQUESTS)
        visitor.open("screen=config")
        self.page.locator("main").wait_for()
        self.await_rest()

    def _handle(self, route: Route):
        request = route.request
        if request.method == "GET" and "/alarms/actions/" in request.url:
            # Without engines, the console would wait for this task for ever.
            route.fulfill(status=503, json={"detail": "the engines are stopped"})
        elif request.method == "GET" or _PREVIEW.search(f"{request.url} {request.post_data}"):
            route.continue_()
        elif request.url.endswith("/check"):
            # The site would connect to the address that was saved.
            route.fulfill(status=503, json={"detail": "connections are not tested here"})
        elif self.on_write is None:
            route.fulfill(status=400, json={"detail": "this write was kept from the site"})
        else:
            self._shown = ("", "")
            self.on_write(route)

    def await_rest(self):
        """Wait until the page has its responses, and has drawn them."""
        self.page.evaluate(_AWAIT_REST, _MODULES)

    def show(self, query: str):
        """Show a screen from scratch, without loading the page again."""
        self.page.evaluate(_SHOW, ["screen=my-sessions" if query == "screen=config" else "screen=config", query])
        self.await_rest()
        self._shown = (query, self.page.url)

    def find_details(self, query: str, limit: int) -> list[str]:
        """Return the addresses of the details of a screen's first items."""
        queries = []
        self.show(query)
        for index in range(min(limit, self.page.locator(_ITEMS).count())):
            self.page.locator(_ITEMS).nth(index).dispatch_event("click")
            shown = urlsplit(self.page.url).query
            if "item=" in shown and shown.startswith(f"{query}&"):
                queries.append(shown)
            else:
                self.show(query)
        return list(dict.fromkeys(queries))

    def find_forms(self, query: str, area: str) -> Iterator[FormPath]:
        """Yield the forms that can be reached from a part of a screen."""
        self.show(query)
        if area == "details" and self.page.locator(_INLINE_FORM).count():
            yield FormPath(query, area)
        for label in self._read_labels(area):
            yield from self._explore(FormPath(query, area, (label,)))

    def _explore(self, path: FormPath) -> Iterator[FormPath]:
        if self.has_form(path):
            yield path
        elif len(path.buttons) == 1 and not self.page.locator("dialog form").count():
            for label in self._read_labels("dialog"):
                yield from self._explore(replace(path, buttons=(*path.buttons, label)))

    def has_form(self, path: FormPath) -> bool:
        """Follow a path, and return whether it leads to a form that can be submitted."""
        form = "dialog form" if path.buttons else _INLINE_FORM
        return self.follow(path) and self.page.locator(f"{form} button:not([type=button])").count() > 0

    def unfold_form(self, path: FormPath) -> Locator:
        """Return the form that a path has opened, with all its fields visible."""
        form = self.page.locator("dialog form" if path.buttons else _INLINE_FORM).first
        form.evaluate("form => form.querySelectorAll('details').forEach(details => (details.open = true))")
        return form

    def _read_labels(self, area: str) -> list[str]:
        return list(dict.fromkeys(self.page.locator(_BUTTONS[area]).evaluate_all(_LABELS)))

    def follow(self, path: FormPath) -> bool:
        """Press the buttons of a path. Return False if one of them is not there."""
        if self._shown == (path.query, self.page.url):
            self.page.evaluate(_SHOW, [])
            self.page.locator("dialog").wait_for(state="detached")
            if self._press(path):
                return True
        self.show(path.query)
        return self._press(path)

    def _press(self, path: FormPath) -> bool:
        for index, label in enumerate(path.buttons):
            buttons = self.page.locator(_BUTTONS["dialog" if index else path.area])
            labels = buttons.evaluate_all(_LABELS)
            if label not in labels:
                return False
            # Some are in a closed menu.
            buttons.nth(labels.index(label)).evaluate("button => button.click()")
            self.await_rest()
        return True
