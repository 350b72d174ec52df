"""The mail server and the heartbeat service that the watchdog of the site reports to."""

import json
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from aiosmtpd.controller import Controller

from tests.site.local_site import HOST
from tests.site.watchdog.outages import await_good_minute
from tests.support.inbox import Inbox
from tests.support.servers import free_port


class HeartbeatService(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.calls.append(time.monotonic())
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_arguments):
        return


@pytest.fixture(scope="module")
def outside(site):
    """The mails of the fallback, and the times at which the heartbeat URL was called."""
    smtp = Controller(Inbox(), hostname=HOST, port=free_port())
    smtp.start()
    service = HTTPServer((HOST, 0), HeartbeatService)
    service.calls = []
    threading.Thread(target=service.serve_forever, daemon=True).start()
    mail_server = {"host": HOST, "port": smtp.port, "security": "none", "sender": "canopsis@example.org"}
    settings = {"fallback": ["boss@example.org"], "heartbeat_url": f"http://{HOST}:{service.server_port}/ping"}
    items = {"mail-servers/default": mail_server, "notification-settings/default": settings}
    for path, item in items.items():
        assert site.ask("PUT", path, json.dumps(item).encode()).good
    await_good_minute(service.calls)
    yield smtp.handler.mails, service.calls
    for path in reversed(items):
        site.ask("DELETE", path)
    service.shutdown()
    smtp.stop()
