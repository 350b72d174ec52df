"""Chooses a web server that is alive, for the links of a site that has no common address."""

from __future__ import annotations

import socket
import threading
from collections.abc import Sequence
from contextlib import suppress
from queue import Empty, SimpleQueue
from urllib.parse import urlsplit

MAX_WAIT = 0.25
"""Seconds for which a message waits for each web server."""


def find_reachable(urls: Sequence[str]) -> str:
    """Return the first URL whose server accepts a connection. If none does, return the first."""
    reachable = SimpleQueue[str]()
    for url in urls:
        # A name lookup has no timeout, so it must not run in the thread that delivers the page.
        threading.Thread(target=_probe, args=(url, reachable), name="web server probe", daemon=True).start()
        with suppress(Empty):
            return reachable.get(timeout=MAX_WAIT)
    return urls[0]


def _probe(url: str, reachable: SimpleQueue[str]) -> None:
    with suppress(OSError, ValueError):
        parts = urlsplit(url)
        port = parts.port or (443 if parts.scheme == "https" else 80)
        socket.create_connection((parts.hostname, port), timeout=4 * MAX_WAIT).close()
        reachable.put(url)
