"""Compares what Alertmanager and Canopsis sent to each receiver. It reads only their messages."""

import json
import re
import time
from collections import defaultdict
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple

from tests.support.servers import HOST

SUBJECT = re.compile(r"obj\d{5}")
TOKEN = re.compile(r"obj\d{5}a\d{3}")
UNNAMED_COUNT = re.compile(r"(\d+) more")


class Message(NamedTuple):
    received: float
    text: str


class Inbox(ThreadingHTTPServer):
    """All receivers, each under its own path.

    Attributes:
        notified: The receivers that Alertmanager notified, by the token of the alert.
        messages: The messages from Canopsis, by receiver and the subject of the episode.
    """

    request_queue_size = 256

    def __init__(self):
        super().__init__((HOST, 0), _Handler)
        self.url = f"http://{HOST}:{self.server_port}"
        self.notified = defaultdict(set)
        self.messages = defaultdict(list)

    def record(self, receiver, body):
        for alert in body.get("alerts", ()):
            if alert["status"] == "firing":
                self.notified[alert["annotations"]["summary"]].add(receiver)
        for subject in set(SUBJECT.findall(body.get("text", ""))):
            self.messages[receiver, subject].append(Message(time.time(), body["text"]))


class _Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.record(self.path[1:], json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"ok")

    def log_message(self, *_arguments):
        return


def find_missed_alerts(inbox, episode, began):
    """Yield each receiver and alert that Alertmanager notified, and that no message from Canopsis names or counts."""
    for receiver in sorted(set().union(*(inbox.notified[alert.token] for alert in episode.alerts))):
        missed = [alert for alert in episode.alerts if receiver in inbox.notified[alert.token]]
        missed.sort(key=lambda alert: alert.start)
        covered = []
        for message in inbox.messages[receiver, episode.subject]:
            named, second = set(TOKEN.findall(message.text)), message.received - began
            counted = sum(map(int, UNNAMED_COUNT.findall(message.text)))
            # A count includes the alerts of earlier messages that still fire. Only the rest of it is news.
            counted -= sum(alert.token not in named and alert.end > second + 1 for alert in covered)
            unnamed = [alert for alert in missed if alert.token not in named and int(alert.start) <= second]
            covered += [alert for alert in missed if alert.token in named] + unnamed[: max(0, counted)]
            missed = [alert for alert in missed if alert not in covered]
        for alert in missed:
            yield receiver, alert
