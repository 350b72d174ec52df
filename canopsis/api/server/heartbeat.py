"""The web server's heartbeat. Without a web server, tools cannot report failures, so an SLA must not count uptime."""

from __future__ import annotations

import time
from contextlib import suppress

from pymongo.errors import OperationFailure

from canopsis.api.backend.interfaces import Database
from canopsis.errors import StoreError
from canopsis.store.business_services import states

INTERVAL = 5.0


def send_heartbeats(database: Database) -> None:
    """Record a heartbeat at each interval, for as long as the process runs."""
    while True:
        # Requests report a failing database. This thread only has to survive it.
        with suppress(StoreError, OperationFailure):
            database.ask(states.record_web_heartbeat)
        time.sleep(INTERVAL)  # noqa: TID251 - the pause between heartbeats
