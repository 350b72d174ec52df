"""In the demo's company, the console shows names in place of ids, and offers a list wherever an item is named."""

import re

import pytest
from playwright.sync_api import expect

from tests.console import screenshots
from tests.console.browser import SCREENS, visiting
from tests.console.console_site import WITH_SENDER, running
from tests.support.servers import eventually

pytestmark = pytest.mark.long

NAMES_AN_ITEM = re.compile(
    r"\b(teams?|rotas?|contacts?|person|people|who|members?|manager|receivers?|roles?|rights?|owner|assignee|to|notify"
    r"|stand.in|announce|fallback|leader|user|business services?)\b",
    re.IGNORECASE,
)
"""Told by the label, so that a field which does not declare its reference is found."""

NAME_NO_ITEM = {"mail-servers": "User", "setup": "User", "report-schedules": "To *"}
NAME_NO_ITEM |= {"hosts": "Value of role", "entities": "Value of role"}
NAME_NO_ITEM |= {"people": "Set by the user", "users": "Set by the user"}
"""The user of a mail server, mail addresses, an info of a host, and a list of fields."""

DETAILS = ["on-call&item=demo-network", "maintenance&item=demo-patching"]
"""The details that no row of a table opens."""

OPENS_A_FORM = re.compile(
    r"^(New|Edit|Add |Assign\b|Page\b|Escalate\b|Plan |Hand over|I am away|Save this view|Declare|Make a ticket|Delete)"
)

_COUNT_REQUESTS = """{
  const send = fetch;
  window.requests = 0;
  window.fetch = (...args) => (requests++, send(...args).finally(() => setTimeout(() => requests--, 200)));
}"""

_LIST_TEXT_BOXES = """dialog => {
  const isText = (box) => ["text", "textarea"].includes(box.type) && box.checkVisibility();
  const hasList = (box) => box.list || box.closest(".chooser");
  const boxes = [...dialog.querySelectorAll("input, textarea")].filter((box) => isText(box) && !hasList(box));
  return boxes.map((box) => box.ariaLabel ?? box.labels[0]?.innerText ?? box.name);
}"""


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    with running(tmp_path_factory.mktemp("names"), server_pool, WITH_SENDER) as site:
        yield site


@pytest.fixture(scope="module")
def visitor(browser, site):
    with visiting(browser, site) as visitor:
        visitor.page.add_init_script(_COUNT_REQUESTS)
        visitor.log_in()
        yield visitor


@pytest.fixture
def named_ids(site, canopsis):
    """A pattern for the id of each item that has a name."""
    if not site.alarms():
        code, printed = canopsis("demo")
        assert code == 0, printed
        screenshots.await_storm(site)
    ids = site.db.rules.distinct("id", {"rule.name": {"$gt": ""}})
    assert len(ids) > 10
    return re.compile(rf".{{0,30}}(?<![\w/-])({'|'.join(map(re.escape, ids))})(?![\w-]).{{0,30}}")


def find_ids(place, named_ids, own_id=""):
    """Return the texts that show an id. An item may show its own, which files and commands use."""
    eventually(lambda: place.page.evaluate("requests === 0"))
    place.evaluate("place => place.querySelectorAll('details:not(.menu)').forEach((details) => (details.open = true))")
    return [match[0] for match in named_ids.finditer(place.inner_text()) if match[1] != own_id]


def examine_forms(place, named_ids, screen):
    """Open each form of a part of the screen, and yield its ids and its bare text boxes."""
    buttons, dialog = place.get_by_role("button", name=OPENS_A_FORM, disabled=False), place.page.get_by_role("dialog")
    for label in dict.fromkeys(buttons.all_inner_texts()):
        buttons.filter(has_text=label).first.click()
        expect(dialog.get_by_role("button").last, label).to_be_visible()
        for adder in dialog.get_by_role("button", name=re.compile("^Add ")).element_handles():
            adder.dispatch_event("click")
        yield from (f"{label}: {text}" for text in find_ids(dialog, named_ids))
        for box in filter(NAMES_AN_ITEM.search, dialog.evaluate(_LIST_TEXT_BOXES)):
            if box != NAME_NO_ITEM.get(screen):
                yield f"{label}: {box} is a bare text box"
        dialog.evaluate("dialog => dialog.close()")
        expect(dialog).to_have_count(0)


@pytest.mark.parametrize("screen", [*sorted(SCREENS), *DETAILS])
def test_names_and_lists(visitor, named_ids, screen):
    page, main = visitor.page, visitor.page.locator("main")
    visitor.open(f"screen={screen}")
    visitor.await_screen()
    found = [*find_ids(main, named_ids), *examine_forms(main, named_ids, screen)]

    rows = main.locator(".row [data-column=component], tbody [data-column]:first-child > button")
    if rows.count() and screen not in DETAILS:
        rows.first.click()
        page.wait_for_url(re.compile("(item|alarm)="))
        own_id = page.evaluate("new URLSearchParams(location.search).get('item')")
        found += find_ids(main, named_ids, own_id)
        found += examine_forms(main.locator(".drawer, .incident"), named_ids, screen)
    assert not found, "\n".join(found)
