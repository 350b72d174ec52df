"""Opens an alarm every two seconds, and receives the pages about them.

It runs on a host beside poster.py: `python3 pager.py KEY HOST…`. Creating the file `enough` stops the alarms.
The files `opened` and `paged` get a line with the alarm's component and the time.
"""

from __future__ import annotations

import json
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import count
from pathlib import Path

from poster import post_until_accepted


def record(name: str, component: str) -> None:
    with Path(name).open("a") as file:
        file.write(f"{component} {time.time()}\n")


class Webhook(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        record("paged", json.loads(self.rfile.read(int(self.headers["Content-Length"])))["component"])
        self.send_response(200)
        self.end_headers()


def main() -> None:
    key, *hosts = sys.argv[1:]
    threading.Thread(target=ThreadingHTTPServer(("", 9099), Webhook).serve_forever).start()
    for number in count():
        if Path("enough").exists():
            return
        name = f"pager-{number}"
        record("opened", name)
        event = {"connector": "pager", "connector_name": "test", "component": name, "state": 2, "event_id": name}
        post_until_accepted(hosts, number, key, "-", [event])
        time.sleep(2)  # noqa: TID251 - the pace of the alarms


if __name__ == "__main__":
    main()
