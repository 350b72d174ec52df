"""Regenerates the pictures of the manual from ``canopsis demo``: python -m tests.console.screenshots

That includes the README's animation. With --all FOLDER, it also saves every screen and the main dialogs with long
names, at two widths, in both languages, light and dark. It fails if axe-core finds anything or a page scrolls sideways.
"""

import argparse
import json
import re
import shutil
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

from playwright.sync_api import sync_playwright

from canopsis.demo import business_services, story
from canopsis.demo.installation import install
from canopsis.demo.scenes import play_scenes
from tests.console import animation
from tests.console.browser import PHONE, SCREENS, Visitor, visiting
from tests.console.conftest import CHROMIUM, OPTIONS
from tests.console.console_site import WITH_SENDER, ConsoleSite, check, running
from tests.console.form_finder import FormFinder, FormPath
from tests.support.checkout import ROOT
from tests.support.server_pool import ServerPool
from tests.support.servers import eventually

IMAGES = ROOT / "docs" / "images"
VARIANTS = {
    f"{width}-{locale}": {"locale": locale, **device}
    for width, device in ((1280, {"viewport": {"width": 1280, "height": 720}}), (390, PHONE))
    for locale in ("en-GB", "fr-FR")
}
LONG_HOST = "eu-west-3-production-customer-billing-postgres-0042.example.org"
LONG_NAMES = {
    "teams/demo-network": "Network and Data Centre Operations, Europe, Middle East and Africa",
    "contacts/demo-claire": "Claire-Éléonore Dubois de La Rochefoucauld-Montmorency",
    "business-services/demo-warehouse": "Warehouse management and international shipping (production)",
}
DIALOGS = {
    "console-alarms": ("Snooze", "Assign", "Maintenance", "Page somebody else"),
    "console-incident": ("Edit",),
    "on-call": ("Edit", "Add an override"),
    "console-escalation": ("Edit", "Delete"),
    "console-maintenance": ("Edit",),
    "maintenance": ("Plan maintenance",),
    "console-business-services": ("Edit",),
    "console-people": ("Edit",),
    "console-teams": ("Edit", "Delete"),
    "console-runbooks": ("Edit",),
    "console-status-pages": ("Edit",),
    "console-hosts": ("Edit",),
    "setup": ("Choose a tool",),
    "notification-rules": ("Try",),
    "receivers": ("New",),
    "event-filters": ("New",),
    "people": ("Add a person",),
    "roles": ("New",),
}
"""The buttons that open the main dialogs, by the picture that shows them."""
FRENCH = json.loads((ROOT / "canopsis/web/languages/fr.json").read_text())
STATUS_PAGE = f"/status-page/{business_services.STATUS_PAGE}"


def await_reports(site: ConsoleSite):
    eventually(lambda: site.web.get("/api/v1/report").json["data"][0]["counted_until"])


def await_storm(site: ConsoleSite):
    """Wait until the demo's storm is one line, has taken the warehouse down, and somebody was notified."""
    eventually(lambda: site.alarms("&infos.site=lyon&state=2") == sum(map(len, story.storm())))
    eventually(lambda: site.alarms("&fold=true&infos.site=lyon") == 1)
    eventually(lambda: site.alarms("&entity_id=resource:business-services/demo-warehouse&state=2") == 1)
    eventually(lambda: site.db.notifications.count_documents({"state": "sent"}) >= 2)


def pictures_of_the_manual(site: ConsoleSite) -> dict[str, str]:
    """Return the path on the web server of each picture."""
    [storm] = site.web.get("/api/v1/alarms?fold=true&infos.site=lyon").json["data"]
    [incident] = site.web.get("/api/v1/incidents").json["data"]
    queries = {
        "overview": "screen=overview",
        "alarms": f"item={storm['_id']}",
        "incident": f"screen=incidents&item={incident['_id']}",
        "hosts": "screen=hosts&item=component:db-par-2",
        "on-call": "screen=on-call&item=demo-web",
        "escalation": "screen=notification-rules&item=demo-critical",
        "rule": "screen=notification-rules&item=demo-critical",
        "maintenance": "screen=maintenance&item=demo-disks",
        "business-services": "screen=business-services&item=demo-warehouse",
        "suggestions": "screen=suggestions",
        "reports": "screen=reports",
        "setup": "screen=setup",
        "sla": "screen=sla&item=demo-shop",
    }
    return {f"console-{name}": f"/console?{query}" for name, query in queries.items()} | {"status-page": STATUS_PAGE}


def pictures_of_every_screen(site: ConsoleSite) -> dict[str, str]:
    screens = {name: f"/console?screen={name}" for name in SCREENS}
    details = {name: path for name, path in pictures_of_the_manual(site).items() if path not in screens.values()}
    for name in ("runs", "runbooks", "jobs", "status-pages", "people", "notifications"):
        first = site.web.get(f"/api/v1/{name}").json["data"][0]
        details[f"console-{name}"] = f"{screens[name]}&item={first.get('id') or first['_id']}"
    del details["console-rule"]
    details["console-teams"] = f"{screens['teams']}&item=demo-network"
    details["console-long-host"] = f"{screens['hosts']}&item=component:{LONG_HOST}"
    return screens | details


def add_long_names(site: ConsoleSite):
    for path, name in LONG_NAMES.items():
        assert site.web.call("PATCH", f"/api/v1/{path}", "admin", {"name": name}).status == 200, path
    output = f"CRITICAL: https://{LONG_HOST}/internal/health?verbose=true did not respond within 30 seconds"
    site.send(
        check(LONG_HOST, 2, "replication-lag-of-the-secondary-in-the-other-region", output=output, team="demo-network")
    )
    eventually(lambda: site.alarms(f"&component={LONG_HOST}"))


def show(visitor: Visitor, path: str):
    visitor.page.goto(visitor.site.url.removesuffix("/console") + path)
    if path != STATUS_PAGE:
        visitor.await_screen()
        # Charts and details come later, and a live screen never stops loading.
        visitor.page.wait_for_timeout(1000)


def take(visitor: Visitor, name: str, path: str, folder: Path):
    show(visitor, path)
    if name == "console-rule":
        visitor.page.get_by_role("button", name=re.compile("^(Edit|Modifier)$")).click()
        visitor.page.get_by_role("dialog").wait_for()
    visitor.page.screenshot(path=folder / f"{name}.png")


def record_story(visitor: Visitor):
    """Play the demo's scenes, and save one frame of each as the animation."""
    site, frames = visitor.site, []
    for number, scene in enumerate(play_scenes(site.api, site.db, 0.5), 1):
        await_storm(site)
        await_reports(site)
        show(visitor, scene.path)
        frames.append(animation.take_frame(visitor.page, number, scene))
    animation.save(frames, IMAGES / "demo.png")


def save_views(visitor: Visitor, pictures: dict[str, str], folder: Path) -> Iterator[str]:
    """Save each screen and each main dialog in light and dark. Yield the name of each while it is shown."""
    page, finder = visitor.page, FormFinder(visitor)
    is_french = page.evaluate("document.documentElement.lang") == "fr"

    def save(name: str) -> str:
        page.locator(".toast button.quiet").evaluate_all("buttons => buttons.forEach(button => button.click())")
        for scheme in ("dark", "light"):
            page.emulate_media(color_scheme=scheme)
            page.screenshot(path=folder / scheme / f"{name}.png", animations="disabled")
        return name

    for name, path in sorted(pictures.items(), key=lambda picture: picture[1] == STATUS_PAGE):
        query = path.partition("?")[2]
        if query:
            finder.show(query)
        else:
            show(visitor, path)
        yield save(name)
        for label in DIALOGS.get(name, ()):
            area = "details" if "item=" in query else "screen"
            assert finder.follow(FormPath(query, area, (FRENCH[label] if is_french else label,))), (name, label)
            yield save(f"{name}-{label}")


def check_screens(visitor: Visitor, pictures: dict[str, str], folder: Path) -> Iterator[str]:
    """Save the pictures in the folder of a variant, and yield what is wrong with their screens."""
    for name in save_views(visitor, pictures, folder):
        problems = visitor.accessibility_violations(["light", "dark"])
        if visitor.page.evaluate("document.documentElement.scrollWidth") > visitor.page.viewport_size["width"]:
            problems.append("the page scrolls sideways")
        yield from (f"{folder.name}/{name}: {problem}" for problem in problems)


def main() -> str | None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--all", type=Path, metavar="FOLDER")
    arguments = parser.parse_args()
    with (
        tempfile.TemporaryDirectory() as folder,
        closing(ServerPool(Path(folder))) as pool,
        running(Path(folder), pool, WITH_SENDER) as site,
        sync_playwright() as tools,
    ):
        install(site.api, site.db, print)
        browser = tools.chromium.launch(executable_path=shutil.which(CHROMIUM), args=OPTIONS)
        with visiting(browser, site, viewport=animation.VIEWPORT) as visitor:
            visitor.log_in()
            session = visitor.page.context.storage_state()
            record_story(visitor)
        with visiting(browser, site, storage_state=session) as visitor:
            for name, path in pictures_of_the_manual(site).items():
                take(visitor, name, path, IMAGES)
        with visiting(browser, site, storage_state=session, **PHONE) as visitor:
            take(visitor, "console-phone", "/console?screen=overview", IMAGES)
        problems = []
        add_long_names(site)
        for variant, options in VARIANTS.items() if arguments.all else ():
            with visiting(browser, site, storage_state=session, strict=False, **options) as visitor:
                problems += check_screens(visitor, pictures_of_every_screen(site), arguments.all / variant)
                problems += visitor.log
    return "\n".join(problems) or None


if __name__ == "__main__":
    sys.exit(main())
