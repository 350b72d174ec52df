"""A site on which every screen has something to show: the demo's company, and an item of every kind."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from canopsis.demo.installation import install
from canopsis.demo.scenes import play_scenes
from tests.console.console_site import WITH_SENDER, ConsoleSite, engines_running, serving
from tests.console.screenshots import await_reports, await_storm
from tests.support.config_site import EVERY_KIND, send
from tests.support.server_pool import ServerPool
from tests.support.servers import eventually


@contextmanager
def full_site(folder: Path, pool: ServerPool) -> Iterator[ConsoleSite]:
    """Start the site. Its engines are stopped, so that only requests change its data, and it sends no messages."""
    with serving(folder, pool) as site:
        with engines_running(site, WITH_SENDER):
            install(site.api, site.db, lambda _text: None)
            for _ in play_scenes(site.api, site.db, 0.5):
                await_storm(site)
            await_reports(site)
            site.send_raw(b'{"connector": "script", "component": "unfinished"')
            eventually(lambda: site.web.get("/api/v1/dead-letters").json["total"])
        # The demo has a team with this name.
        items = json.loads(json.dumps(EVERY_KIND).replace('"network"', '"backbone"'))
        assert send(site.web, "apply", items).refused == []
        # The administrator is on call, and has a key.
        site.api.data("PATCH", "/api/v1/contacts/zoe", b'{"user": "some-admin", "remind": ["1d"]}')
        for path in ("tools", "me/keys"):
            site.api.data("POST", f"/api/v1/{path}", b'{"id": "poller"}')
        yield site
