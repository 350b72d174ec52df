"""When one of three hosts loses its power, the fallback gets one warning, and one message when the host is back."""

from __future__ import annotations

import json
import shlex
import sys
import time
from typing import Any

import mishaps
import pytest
import site_hosts as site

SURVIVOR = "site2"
"""The host that runs the fallback's webhook. It is never switched off."""

SECOND_MESSAGE_WITHIN = 60
"""Seconds to wait for a duplicate. The other watchdog checks the site several times meanwhile."""

OUTAGE_ENDS_WITHIN = 60
"""Seconds of health after which every watchdog has closed an earlier outage: 30, and a few checks."""

MESSAGES = "/root/messages.jsonl"
WEBHOOK = f"""
from http.server import BaseHTTPRequestHandler, HTTPServer

class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        with open('{MESSAGES}', 'ab') as file:
            file.write(self.rfile.read(int(self.headers['Content-Length'])) + b'\\n')
        self.send_response(200)
        self.end_headers()

HTTPServer(('', 9099), Handler).serve_forever()
"""


def canopsis(host: Any, *arguments: str) -> str:
    return site.as_user(host, shlex.join([f"{site.PREFIX}/bin/canopsis", *arguments]))


def read_messages(host: Any) -> list[dict[str, Any]]:
    return [json.loads(line) for line in host.check_output(f"cat {MESSAGES}").splitlines()]


@pytest.fixture
def survivor(hosts: dict[str, Any]) -> Any:
    """Return the host with the webhook, once the site is healthy and every watchdog knows the fallback."""
    host = hosts[SURVIVOR]
    host.check_output(f"truncate --size 0 {MESSAGES}")
    host.check_output("systemctl is-active webhook || systemd-run --unit webhook python3 -c %s", WEBHOOK)
    items = {
        "receivers/hook": {"notifier": "webhook", "settings": {"url": f"http://{SURVIVOR}:9099/"}},
        "notification-settings/default": {"fallback": ["hook"]},
    }
    for path, item in items.items():
        canopsis(host, "api", "PUT", f"/api/v1/{path}", "--data", json.dumps(item))
    for member in hosts.values():
        site.eventually(lambda: "notifies   hook" in canopsis(member, "watchdog", "status"), True)  # noqa: B023 - called at once
    site.eventually(lambda: site.status(host)[0], 0, 180)
    # The deployment can count as an outage. A failure soon after it would continue that one, and be reported at once.
    time.sleep(OUTAGE_ENDS_WITHIN)  # noqa: TID251 - no command shows that the outage is closed
    return host


@pytest.mark.parametrize("victim", ["site1", "site3"], ids=["with engines", "without engines"])
def test_the_loss_of_a_host_gives_one_warning(hosts: dict[str, Any], survivor: Any, victim: str) -> None:
    began = time.monotonic()
    with mishaps.lost(victim, hosts[victim]):
        site.eventually(lambda: bool(read_messages(survivor)), True, 300)
        sys.stdout.write(f"the first message came after {time.monotonic() - began:.0f} s\n")
        time.sleep(SECOND_MESSAGE_WITHIN)  # noqa: TID251 - time for a duplicate to arrive
    site.eventually(lambda: len(read_messages(survivor)) > 1, True, 300)
    time.sleep(SECOND_MESSAGE_WITHIN)  # noqa: TID251 - time for a duplicate to arrive

    messages = read_messages(survivor)
    sys.stdout.writelines(f"{message['subject']}\n{message['output']}\n" for message in messages)
    assert [message["subject"] for message in messages] == [
        f"WARNING Canopsis has failed on {victim}",
        f"Resolved: Canopsis works again on {victim}",
    ]
