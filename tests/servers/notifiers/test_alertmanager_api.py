"""Reading the mute hours of an Alertmanager. Debian's is older than 0.28, which added them, so this one is a mock."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from canopsis.core.alertmanagers.alertmanager import Alertmanager
from canopsis.notifiers.write_back import alertmanager_api
from tests.support.servers import HOST


def alert(fingerprint, *muted_by):
    status = {"state": "suppressed" if muted_by else "active", "silencedBy": [], "mutedBy": muted_by}
    times = {"startsAt": "2027-01-09T02:00:00Z", "endsAt": "2027-01-09T03:00:00Z"}
    return {"labels": {"alertname": fingerprint}, "fingerprint": fingerprint, "status": status} | times


RESPONSES = {
    "/api/v2/alerts": [alert("muted"), alert("shared")],
    "/api/v2/alerts/groups": [
        {"alerts": [alert("muted", "weekend"), alert("shared", "weekend")]},
        {"alerts": [alert("shared")]},
    ],
    "/api/v2/status": {"uptime": "2027-01-01T00:00:00Z", "config": {"original": "time_intervals:\n- name: weekend\n"}},
}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(RESPONSES[self.path]).encode())


def test_an_alert_is_muted_only_if_each_of_its_routes_is_in_its_mute_hours():
    with ThreadingHTTPServer((HOST, 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        reading = alertmanager_api.read(Alertmanager(id="am", url=f"http://{HOST}:{server.server_port}"), 0)
        server.shutdown()
    assert reading.muted == {"muted"}
