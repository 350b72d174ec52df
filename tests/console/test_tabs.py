"""Browsers allow six connections per site, so tabs share one stream and requests time out."""

import threading
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from playwright.sync_api import expect

from tests.console.below_a_path import proxied
from tests.console.browser import PLAIN, Visitor, visiting
from tests.console.console_site import check
from tests.support.servers import HOST


@pytest.mark.long
def test_eight_tabs_on_plain_http_are_live_each_with_its_own_search(browser, site):
    names = [f"tab{uuid.uuid4().hex[:8]}x" for _ in range(7)]
    with proxied(HOST, site.web.port, site.stream.port) as proxy, visiting(browser, site) as first:
        url = f"{proxy.replace(HOST, PLAIN)}console"
        first.log_in(url=url)
        first.await_live()
        assert first.page.evaluate("[isSecureContext, document.hidden]") == [False, False]
        wrong, *tabs = [Visitor(first.page.context.new_page(), site) for _ in range(8)]
        wrong.page.goto(f"{url}?acked=alice")
        expect(wrong.page.locator(".refused")).to_be_visible()
        for tab, name in zip(tabs, names, strict=True):
            tab.page.goto(f"{url}?component={name}")
            site.send(check(name, 1))
            tab.await_live()
        first.page.close()
        site.send(*(check(name, 2, "load") for name in names))
        for tab in tabs:
            expect(tab.page.locator(".summary b")).to_have_text(["1", "1", "0"])
            tab.await_live()


@pytest.mark.long
def test_a_browser_without_shared_workers_still_gets_live_updates(admin, site):
    name = f"tab{uuid.uuid4().hex[:8]}x"
    admin.page.add_init_script("delete window.SharedWorker")
    admin.open(f"component={name}")
    admin.await_live()
    site.send(check(name, 2))
    expect(admin.row(name)).to_be_visible()


def test_a_stalled_response_times_out(admin):
    class Stalling(BaseHTTPRequestHandler):
        def do_GET(self):
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 99\r\n\r\n{")
            self.rfile.read()

    page, events = admin.page, "**/api/v1/events?*"
    with ThreadingHTTPServer((HOST, 0), Stalling) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        page.clock.install()
        page.route(events, lambda route: route.continue_(url=f"http://{HOST}:{server.server_port}/"))
        with page.expect_response(lambda answer: answer.headers.get("content-length") == "99"):
            admin.open("screen=events")
        page.clock.fast_forward(61_000)
        expect(page.get_by_text("This could not be loaded. The web server does not answer")).to_be_visible()
