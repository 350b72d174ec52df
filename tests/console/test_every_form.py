"""Every form is safe to submit twice, and changes nothing if it is saved as it was opened.

The forms are found by pressing the buttons of each screen. If a new one needs a value, add it to ``SAMPLES``.
"""

import re
import time
from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from datetime import date, timedelta
from itertools import count
from typing import Any
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import Locator, Route, expect

from canopsis.store.slack import accounts
from canopsis.transport import topology
from canopsis.transport.connection import connect
from tests.console.browser import SCREENS, Visitor, visiting
from tests.console.console_site import ConsoleSite
from tests.console.form_finder import FormFinder, FormPath
from tests.console.full_site import full_site
from tests.support.checkout import ROOT
from tests.support.web import PASSWORD

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]

_HOST = {"Field": "component", "Value": "sample{n}"}
_TEXTS = ("name", "title", "message", "summary", "reason", "description", "New comment", "Private note")
SAMPLES: dict[str, dict[str, str]] = {
    "": {"id": "sample-{n}"} | dict.fromkeys(_TEXTS, "Sample {n}"),
    "> (Delete|Let go)": {"replacement": "the first"},
    "Edit hook": {"after": "5m"},
    "Reminders": {"remind": "2h"},
    "(rules|filters|mappers|runbooks) > New|Add a rule": _HOST,
    "Change password": {"old": PASSWORD, "password": "another horse", "repeated": "another horse"},
    "New password": {"password": "another horse"},
    "> Assign": {"assignee": "demo-claire", "to": "demo-claire"},
    "> Page somebody": {"to": "contact:demo-claire"},
    "> Ticket": {"ticket": "OPS-{n}", "number": "OPS-{n}"},
    "> Group": {"cause": "{alarm}"},
    "> Change state": {"state": "1"},
    "changes > New": {"hosts": "web-par-1"},
    "jobs > New": {"runner": "ansible", "playbook": "fix.yml"},
    "runbooks > New": {"text": "Look."},
    "heartbeats > New": {"every": "1d"},
    "entities > New": {"component": "sample{n}"},
    "> Import": {"file": "host\nimported{n}\n"},
    "status-pages > New": {"business_service": "demo-shop"},
    "business-services > New": {"entity": "web-par-1"},
    "computed-metrics > New": {"name": "load", "metric": "load1", "entity": "web-par-1/load", "formula": "load"},
    "I am away|Add an override": {"contact": "demo-claire", "stop": "{in_a_week}"},
    "I am away": {"replacement": "demo-hugo"},
    "Hand over": {"contact": "demo-claire", "stop": "{in_a_week}"},
    "Make a correction": {"start": "{two_days_ago}", "stop": "{a_day_ago}"},
    "teams > New": {"members": "demo-claire"},
    "(people|users) > |Add people": {"to": "sample{n}@example.org", "mail": "sample{n}@example.org"},
    "notification-rules > New|Add a rule|report-schedules > New": {"to": "sample@example.org"},
    "receivers > New|Add a chat": {"notifier": "log"},
    "mail-servers > New|Add a mail server": {"host": "smtp.invalid", "sender": "ops@example.org"},
    "maintenance > ": {"hosts": "web-par-1"},
    "delay-rules > New": {"problem_delay": "2m"},
    "grouping-rules > New": {"by": "field", "same": "resource"},
    "silence-rules > New": {"after": "10m"},
    "event-filters > New": {"type": "drop"},
    "alertmanagers > New": {"url": "http://am.invalid"},
    "mappers > New": {
        "fields": "{{component: $.component, state: $.state}}",
        "tests": "- {{payload: {{component: sample{n}, state: 2}}, events: [{{state: 2}}]}}",
    },
    "tables > New": {"rows": "web1: {{rack: 1}}"},
    "roles > New": {"rights": "alarms:read"},
    "keys > New": {"user": "some-reader"},
    "Add a channel": {"channel": "ops"},
    "Link my Slack": {"code": "{slack_code}"},
}
"""What to enter, by the name of each field. A key is a pattern for the way to a form, and later ones win.

A list that does not offer the value gets its first choice.
"""

OTHER_DETAILS = (
    "screen=maintenance&item=sundays",
    "screen=maintenance&item=demo-disks",
    "screen=people&item=some-operator",
    "screen=people&item=demo-claire",
)
"""Items whose buttons differ from those of the first in their list."""

EDITED_ITEMS = 4

ADDS = re.compile("> (New|Add|Give|Import)")
"""Forms behind these buttons add something, so they cannot be saved unchanged."""

REMOVES = re.compile("> (Delete|Remove|Withdraw|Let go|Resolve|End|Disable|Cancel|Dis|Change password)")
"""Forms behind these buttons are submitted last, because other forms need what they remove."""

SHOWS_A_SECRET = re.compile("(tools|keys) > New")
"""A secret is not stored, so the retry of such a form cannot succeed. It says that the item exists."""

BOOKKEEPING = {
    "audit",
    "sessions",
    "answers",
    "rule_versions",
    "leases",
    "business_service_progress",
    "entity_imports",
    "shift_record",
}
"""Collections and documents that record requests, uploads, past shifts, or that the web server is alive."""

STAMPS = {"rev", "updated", "author", "copy_at", "password"}
"""The fields that record who saved an item last and when, and a hash whose salt differs each time."""

MAX_SUBMISSIONS = 5

_NUMBERS = count(1)


class SiteData:
    """Reports the changes of a site's documents, and the events that wait for its stopped engines."""

    def __init__(self, site: ConsoleSite):
        self.site = site
        self._hashes: dict[str, str] = {}
        self._documents: dict[str, dict[str, dict[str, Any]]] = {}
        self._events = 0
        self.take_changes()

    def take_changes(self) -> list[str]:
        """Return what has changed since the last call."""
        hashes = self.site.db.command("dbHash")["collections"]
        changed = [name for name in hashes.keys() - BOOKKEEPING if hashes[name] != self._hashes.get(name)]
        changes = [change for name in changed for change in self._compare(name)]
        with closing(connect(self.site.broker.settings())) as connection:
            events = topology.depth(connection, topology.queue_name("cleaner_events"))
        if events != self._events:
            changes.append("an event was published")
        self._hashes, self._events = hashes, events
        return changes

    def _compare(self, name: str) -> Iterator[str]:
        before = self._documents.get(name, {})
        after = self._documents[name] = {str(doc["_id"]): flatten(doc) for doc in self.site.db[name].find()}
        for key in (before.keys() | after.keys()) - BOOKKEEPING:
            if key not in before or key not in after:
                yield f"{name} {key} was {'added' if key in after else 'deleted'}"
                continue
            for field in (before[key].keys() | after[key].keys()) - STAMPS:
                if before[key].get(field) != after[key].get(field):
                    yield f"{name} {key} {field}: {before[key].get(field)!r} became {after[key].get(field)!r}"


def flatten(document: dict[str, Any], prefix: str = "") -> dict[str, Any]:
    fields = {}
    for name, value in document.items():
        fields |= flatten(value, f"{prefix}{name}.") if isinstance(value, dict) else {f"{prefix}{name}": value}
    return fields


class FormTester:
    """Submits the forms of a site, and can put its data back."""

    def __init__(self, visitor: Visitor):
        self.visitor, self.site = visitor, visitor.site
        visitor.log_in()
        self.finder, self.data = FormFinder(visitor), SiteData(self.site)
        self._backup = {name: list(self.site.db[name].find()) for name in self.site.db.list_collection_names()}

    def restore(self):
        """Undo all writes, including those that have ended the session."""
        self.visitor.page.goto("about:blank")
        self.site.web.stop()
        for name, documents in self._backup.items():
            if list(self.site.db[name].find()) != documents:
                self.site.db[name].delete_many({})
                if documents:
                    self.site.db[name].insert_many(documents)
        self.site.web.start(self.site.broker, self.site.database)
        self.visitor.page.context.clear_cookies()
        self.visitor.log_in()
        self.data.take_changes()

    def find_forms(self) -> list[FormPath]:
        """Return the forms of each screen, and of the details of its first item."""
        paths = list(self.finder.find_forms("screen=overview", "header"))
        details = list(OTHER_DETAILS)
        for screen in SCREENS:
            paths += self.finder.find_forms(f"screen={screen}", "screen")
            details += self.finder.find_details(f"screen={screen}", 1)
        return paths + [path for query in details for path in self.finder.find_forms(query, "details")]

    def open(self, path: FormPath) -> Locator:
        # The choices of one question, such as which periods of a window to change, exclude each other.
        if len(path.buttons) > 1 or not self.finder.has_form(path):
            self.restore()
            assert self.finder.has_form(path), f"{path}: the form is gone"
        return self.finder.unfold_form(path)

    def submit(self, form: Locator):
        form.locator("button:not([type=button])").last.dblclick()
        self.finder.await_rest()
        confirmation = self.visitor.page.get_by_role("alertdialog").get_by_role("button", name="Save anyway")
        if confirmation.count():
            confirmation.click()
        expect(form.locator("fieldset:disabled")).to_have_count(0)
        self.finder.await_rest()

    def submit_twice(self, path: FormPath) -> list[str]:
        """Submit a form with a double click, lose the response to each write, and try again. Return what is wrong."""
        problems, requests = [], []

        def forward(route: Route):
            request = (route.request.method, urlsplit(route.request.url).path)
            response = route.fetch()
            changes = self.data.take_changes()
            if request in requests:
                problems.extend(f"the second {request}: {change}" for change in changes)
            elif response.ok:
                requests.append(request)
                route.fulfill(status=503, body="")
                return
            route.fulfill(response=response)

        form = self.open(path)
        fill_in(form, path, self.site)
        self.finder.on_write = forward
        # Each submission gets one write further, unless it is rejected. An import first shows a preview.
        for attempt in range(MAX_SUBMISSIONS):
            if attempt <= len(requests) + 1 and is_pending(form, path):
                self.submit(form)
        self.finder.on_write = None
        if not requests or (is_pending(form, path) and not SHOWS_A_SECRET.search(str(path))):
            problems.append(f"not saved after {requests}: {form.get_by_role('alert').all_inner_texts()}")
        return [f"{path}: {problem}" for problem in problems]

    def save_unchanged(self, path: FormPath) -> list[str]:
        """Submit a form as it opens. Return what is wrong, if it edits something. Other writes are rejected."""
        problems, edits = [], []

        def forward(route: Route):
            if route.request.method in ("PUT", "PATCH"):
                edits.append(route.request.url)
                route.fulfill(response=route.fetch())
                problems.extend(self.data.take_changes())
            else:
                route.fulfill(status=400, json={"detail": "this is not an edit"})

        form = self.open(path)
        self.finder.on_write = forward
        self.submit(form)
        self.finder.on_write = None
        if (edits or path.buttons[-1] == "Edit") and form.count():
            problems.append(f"not saved: {form.get_by_role('alert').all_inner_texts()}")
        return [f"{path}: {problem}" for problem in problems]

    def prefer_sample(self, path: FormPath) -> FormPath:
        """Return the way to delete a new item, if the screen can create one. Unlike the others, it is not in use."""
        if path.buttons != ("Delete",) or path.area != "details":
            return path
        search, creation = f"{screen_of(path)}&search=sample", FormPath(screen_of(path), "screen", ("New",))
        if not self.finder.find_details(search, 1) and self.finder.has_form(creation):
            self.submit_twice(creation)
        samples = [replace(path, query=query) for query in self.finder.find_details(search, 1)]
        return next(filter(self.finder.has_form, samples), path)

    def list_edits_of_other_items(self, paths: list[FormPath]) -> list[FormPath]:
        """Return the Edit button of more items, whose values differ from those of the first."""
        screens = dict.fromkeys(screen_of(path) for path in paths if path.area == "details" and "Edit" in path.buttons)
        details = [query for screen in screens for query in self.finder.find_details(screen, EDITED_ITEMS)]
        edits = [FormPath(query, "details", ("Edit",)) for query in details]
        return [path for path in edits if path not in paths and self.finder.has_form(path)]


def screen_of(path: FormPath) -> str:
    return path.query.partition("&")[0]


def fill_in(form: Locator, path: FormPath, site: ConsoleSite):
    values = {}
    for pattern, own in SAMPLES.items():
        values |= own if re.search(pattern, str(path)) else {}
    days = {"two_days_ago": -2, "a_day_ago": -1, "in_a_week": 7}
    variables = {name: f"{date.today() + timedelta(offset)}T00:00" for name, offset in days.items()}
    variables["alarm"] = site.db.alarms.find_one({"open": True, "component": "db-par-2"})["display_name"]
    variables["slack_code"] = accounts.issue_code(site.db, slack_id="U1", slack_name="admin", now=time.time())
    variables["n"] = next(_NUMBERS)
    for name, value in values.items():
        selector = "[type=file]" if name == "file" else f"[name='{name}'], [aria-label='{name}']"
        text = value.format(**variables)
        choice = form.locator(f"[type=radio][value='{text}']") if text.isalnum() else None
        field = form.locator(selector).first
        if choice and choice.count():
            choice.first.check()
        elif not field.count():
            continue
        elif name == "file":
            field.set_input_files({"name": "sample.csv", "mimeType": "text/csv", "buffer": text.encode()})
        elif field.evaluate("field => field.tagName == 'SELECT'"):
            is_offered = field.locator(f"option[value='{text}']").count()
            field.select_option(text) if is_offered else field.select_option(index=1)
        elif name != "name" or not field.input_value():
            field.fill(text)


def is_pending(form: Locator, path: FormPath) -> bool:
    """Return whether a dialog is still open, or a form on the page still has its text."""
    return bool(form.count() if path.buttons else form.locator("input, textarea").first.input_value())


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    with full_site(tmp_path_factory.mktemp("forms"), server_pool) as site:
        yield site


@pytest.fixture(scope="module")
def tester(browser, site):
    # Not strict: the browser logs the 404 of a repeated deletion, and the 401 after a change of the password.
    with visiting(browser, site, strict=False) as visitor:
        yield FormTester(visitor)
    assert [error for error in visitor.log if not re.search("status of 40[14]", error)] == []


@pytest.fixture(scope="module")
def paths(tester):
    # A dry run saves nothing.
    return [path for path in tester.find_forms() if path.buttons != ("Try",)]


def test_a_form_is_found_on_each_screen_that_creates_items(paths):
    creating_screens = re.findall(r'name: "([\w-]+)".* create: ', (ROOT / "canopsis/web/screens.js").read_text())
    found = {screen_of(path) for path in paths if path.area == "screen"}
    assert {f"screen={screen}" for screen in creating_screens} - found == set()


def test_a_form_that_is_saved_unchanged_changes_nothing(tester, paths):
    tester.restore()
    edits = [path for path in paths if path.buttons and not (ADDS.search(str(path)) or REMOVES.search(str(path)))]
    edits += tester.list_edits_of_other_items(paths)
    assert [problem for path in edits for problem in tester.save_unchanged(path)] == []


def test_a_form_that_is_submitted_twice_creates_nothing_twice(tester, paths):
    tester.restore()
    ordered = sorted(paths, key=lambda path: bool(REMOVES.search(str(path))))
    assert [problem for path in ordered for problem in tester.submit_twice(tester.prefer_sample(path))] == []
