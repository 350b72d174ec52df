"""A 1.1.0 site whose alarms have several alerts is updated without a lost or repeated page."""

import json
import time
from contextlib import closing
from datetime import UTC, datetime

import pytest

from tests.site.local_site import eventually
from tests.site.test_update import RELEASE_1_1, checkouts, old  # noqa: F401 - fixtures
from tests.support.receiver import Receiver

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]

ALERTS = {
    "paged": ["dba", "dba"],
    "acknowledged": ["dba", "dba"],
    "snoozed": ["dba", "dba"],
    "two-teams": ["dba", "web"],
    "two-teams-acknowledged": ["dba", "web"],
}
"""The teams of the alerts on each host. Release 1.1.0 pages only the first."""


class Monitoring:
    def __init__(self, site, receiver):
        self._site, self._receiver = site, receiver
        self._start = datetime.now(UTC).isoformat()
        self._taken = 0

    def post(self, host, number, team, status="firing"):
        labels = {"alertname": "Down", "instance": f"{host}:{9000 + number}", "team": team}
        alert = {"status": status, "labels": labels, "startsAt": self._start, "fingerprint": f"{host}-{number}"}
        self._site.program.call("POST", "sources/alertmanager/shared", {"alerts": [alert]})

    def post_all(self, status="firing"):
        for host, teams in ALERTS.items():
            for number, team in enumerate(teams):
                self.post(host, number, team, status)

    def take_messages(self):
        """Return the new messages as (rule, host). A page of a slower rule shows that no more will come."""
        marker = f"marker-{time.monotonic_ns()}"
        self.post(marker, 0, "slow")
        bodies = self._receiver.bodies
        eventually(lambda: any(marker in body["subject"] for body in bodies), 120, "the marker is paged")
        new, self._taken = bodies[self._taken :], len(bodies)
        return sorted((body["rule"], body["component"]) for body in new if body["rule"] != "slow")


@pytest.mark.parametrize("old", [RELEASE_1_1], indirect=True)
def test_shared_alarms_neither_lose_nor_repeat_a_page(old):  # noqa: F811
    with closing(Receiver()) as receiver:
        for team, after in (("dba", "1s"), ("web", "1s"), ("slow", "15s")):
            rule = {"id": team, "pattern": {"tags": f"team:{team}", "state": 2}, "to": [team], "after": after}
            hook = {"id": team, "notifier": "webhook", "settings": {"url": receiver.url}}
            documents = [hook | {"kind": "receiver"}, rule | {"kind": "notification-rule"}]
            old.good("canopsis", "config", "apply", "-", given=json.dumps(documents))
        monitoring = Monitoring(old, receiver)
        monitoring.post_all()
        assert monitoring.take_messages() == [("dba", host) for host in sorted(ALERTS)]
        for host in ("acknowledged", "two-teams-acknowledged"):
            old.good("canopsis", "act", "ack", "--component", host, "--yes")
        old.good("canopsis", "act", "snooze", "--component", "snoozed", "--duration", "4h", "--yes")

        old.install("new", *old.given())
        old.ready()
        monitoring.post_all()
        assert monitoring.take_messages() == [("web", "two-teams"), ("web", "two-teams-acknowledged")]
        assert old.program.first("alarms?component=acknowledged")["ack"] is not None

        monitoring.post("acknowledged", 2, "dba")
        assert monitoring.take_messages() == [("dba", "acknowledged")]

        monitoring.post("acknowledged", 2, "dba", "resolved")
        monitoring.post_all("resolved")
        paged = sorted({(team, host) for host, teams in ALERTS.items() for team in teams})
        assert monitoring.take_messages() == paged
        assert [alarm for alarm in old.listed("alarms") if alarm["component"] in ALERTS] == []
