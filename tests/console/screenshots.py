"""Regenerates the pictures of the manual from ``canopsis demo``: python -m tests.console.screenshots

With --all FOLDER, it also saves every screen in light, in dark and on a phone, to look through after a change.
"""

import argparse
import shutil
import tempfile
from contextlib import closing
from pathlib import Path

from playwright.sync_api import Browser, sync_playwright

from canopsis.demo import business_services, story
from canopsis.demo.installation import install, play_storm
from tests.console.browser import PHONE, SCREENS, Visitor, visiting
from tests.console.conftest import CHROMIUM, OPTIONS
from tests.console.console_site import WITH_SENDER, ConsoleSite, running
from tests.support.checkout import ROOT
from tests.support.server_pool import ServerPool
from tests.support.servers import eventually

VARIANTS = {"light": {}, "dark": {"color_scheme": "dark"}, "phone": PHONE}


def fill(site: ConsoleSite):
    install(site.api, site.db, print)
    play_storm(site.api, print, 0.5)
    await_storm(site)
    await_reports(site)


def await_reports(site: ConsoleSite):
    eventually(lambda: site.web.get("/api/v1/report").json["data"][0]["counted_until"])


def await_storm(site: ConsoleSite):
    """Wait until the demo's storm is one line, has taken the warehouse down, and somebody was notified."""
    eventually(lambda: site.alarms("&infos.site=lyon&state=2") == sum(map(len, story.storm())))
    eventually(lambda: site.alarms("&fold=true&infos.site=lyon") == 1)
    eventually(lambda: site.alarms("&entity_id=resource:business-services/demo-warehouse&state=2") == 1)
    eventually(lambda: site.db.notifications.count_documents({"state": "sent"}) >= 2)


def pictures_of_the_manual(site: ConsoleSite) -> dict[str, tuple[str, str]]:
    """Return the address of each picture, and the button to press there."""
    [storm] = site.web.get("/api/v1/alarms?fold=true&infos.site=lyon").json["data"]
    return {
        "overview": ("screen=overview", ""),
        "alarms": (f"item={storm['_id']}", ""),
        "hosts": ("screen=hosts&item=component:db-par-2", ""),
        "on-call": ("screen=on-call&item=demo-web", ""),
        "escalation": ("screen=notification-rules&item=demo-critical", ""),
        "rule": ("screen=notification-rules&item=demo-critical", "Edit"),
        "maintenance": ("screen=maintenance&item=demo-disks", ""),
        "business-services": ("screen=business-services&item=demo-warehouse", ""),
        "suggestions": ("screen=suggestions", ""),
        "reports": ("screen=reports", ""),
        "setup": ("screen=setup", ""),
        "sla": ("screen=sla&item=demo-shop", ""),
    }


def take(visitor: Visitor, query: str, button: str, path: Path):
    visitor.open(query)
    visitor.await_screen()
    if button:
        visitor.page.get_by_role("button", name=button, exact=True).click()
    # Charts and details come later, and a live screen never stops loading.
    visitor.page.wait_for_timeout(600)
    visitor.page.screenshot(path=path)


def take_all(browser: Browser, site: ConsoleSite, folder: Path):
    folder.mkdir(parents=True, exist_ok=True)
    pictures = {name: (f"screen={name}", "") for name in SCREENS}
    pictures |= {f"open-{name}": each for name, each in pictures_of_the_manual(site).items()}
    for variant, options in VARIANTS.items():
        with visiting(browser, site, **options) as visitor:
            visitor.log_in()
            for name, (query, button) in pictures.items():
                take(visitor, query, button, folder / f"{variant}-{name}.png")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--all", type=Path, metavar="FOLDER")
    arguments = parser.parse_args()
    with (
        tempfile.TemporaryDirectory() as folder,
        closing(ServerPool(Path(folder))) as pool,
        running(Path(folder), pool, WITH_SENDER) as site,
        sync_playwright() as tools,
    ):
        fill(site)
        browser = tools.chromium.launch(executable_path=shutil.which(CHROMIUM), args=OPTIONS)
        with visiting(browser, site) as visitor:
            visitor.log_in()
            for name, (query, button) in pictures_of_the_manual(site).items():
                take(visitor, query, button, ROOT / "docs" / "images" / f"console-{name}.png")
            visitor.page.goto(site.url.replace("/console", f"/status-page/{business_services.STATUS_PAGE}"))
            visitor.page.screenshot(path=ROOT / "docs" / "images" / "status-page.png")
        if arguments.all:
            take_all(browser, site, arguments.all)


if __name__ == "__main__":
    main()
