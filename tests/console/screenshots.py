"""Regenerates the pictures of the manual from ``canopsis demo``: python -m tests.console.screenshots

That includes the README's animation. With --all FOLDER, it also saves every screen in light, in dark, in French and on
a phone, to look through after a change, and fails if axe-core finds anything or a page scrolls sideways.
"""

import argparse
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
from tests.console.console_site import WITH_SENDER, ConsoleSite, running
from tests.support.checkout import ROOT
from tests.support.server_pool import ServerPool
from tests.support.servers import eventually

IMAGES = ROOT / "docs" / "images"
VARIANTS = {"light": {}, "dark": {"color_scheme": "dark"}, "french": {"locale": "fr-FR"}, "phone": PHONE}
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
    return screens | details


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


def check_screens(visitor: Visitor, pictures: dict[str, str], folder: Path) -> Iterator[str]:
    """Save the pictures in the folder of a variant, and yield what is wrong with their screens."""
    for name, path in pictures.items():
        take(visitor, name, path, folder)
        problems = visitor.accessibility_violations(["dark" if folder.name == "dark" else "light"])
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
        for variant, options in VARIANTS.items() if arguments.all else ():
            with visiting(browser, site, storage_state=session, strict=False, **options) as visitor:
                problems += check_screens(visitor, pictures_of_every_screen(site), arguments.all / variant)
                problems += visitor.log
    return "\n".join(problems) or None


if __name__ == "__main__":
    sys.exit(main())
