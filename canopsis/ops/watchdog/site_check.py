"""Checks the site through its API, as a monitoring tool would reach it."""

from __future__ import annotations

import json
from dataclasses import replace

from canopsis.core.watchdog.findings import SITE, Findings, Inspector
from canopsis.errors import CanopsisError, KeyRejectedError
from canopsis.ops.client.apiclient import PREFIX, Api
from canopsis.ops.config_files.files import client
from canopsis.ops.prefix import Prefix
from canopsis.runtime.monitoring.own_metrics import CONNECTOR, CONNECTOR_NAME

TIMEOUT = 20.0
"""Seconds to wait for the API. It needs several to notice a frozen database or broker."""


class SiteCheck:
    """Reads the site's status, and sends a probe event when no other event shows that the site works."""

    def __init__(self, prefix: Prefix, host: str) -> None:
        self._prefix = prefix
        self._host = host
        self._inspector = Inspector(host)

    def run(self, now: float) -> Findings:
        """Return what is broken. ``now`` is a monotonic time."""
        findings = Findings()
        if not self._prefix.etc("client.conf").exists():
            return findings
        try:
            # The file is read each time, because a deployment can replace the key or the web servers.
            api = Api(replace(client(self._prefix), timeout=TIMEOUT))
            try:
                (status,) = api.data("GET", f"{PREFIX}/status")
            except KeyRejectedError:
                # A rejected API key is not an outage. Fall back to /readyz, which needs no key.
                api.data("GET", f"{PREFIX}/readyz")
                return findings
            findings = self._inspector.inspect(status, now)
            if self._inspector.needs_probe(findings, now):
                api.data("POST", f"{PREFIX}/events", self._probe_event())
                self._inspector.note_accepted_probe(now)
        except CanopsisError as error:
            # The status names the cause better than a rejected probe does.
            findings.failures.setdefault(SITE, [f"the API fails: {error}"])
        return findings

    def _probe_event(self) -> bytes:
        names = {"connector": CONNECTOR, "connector_name": CONNECTOR_NAME, "component": self._host}
        return json.dumps(
            names | {"resource": "Engine_watchdog", "event_type": "perf", "perf_data": "cps_probe=1"}
        ).encode()
