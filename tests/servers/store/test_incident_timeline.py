"""The timeline of an incident has its cause, its followers, who was notified and who did what."""

from dataclasses import replace

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.store import notifications
from tests.servers.store.clockwork import Clockwork
from tests.support.clocked import Clocked
from tests.support.outbox import mark_sent


@pytest.fixture
def site(mongodb, store):
    """A switch fails, then two hosts behind it. Ann is paged and acknowledges, and all recover."""
    database, site = MongoDatabase(replace(mongodb.settings(), database=store.name)), Clockwork(store)
    site.web = Clocked(database, store, site.now)
    site.save("notification-rule", "page", pattern={"state": 2}, to=["ann@example.org"], on=["opened"])
    site.check(2, "sw1", output="PING <b>lost</b> | 100 %\nagain")
    site.wait(10)
    for host in ("web1", "web2"):
        site.check(2, host, parents=["sw1"], output="unreachable")
    site.wait(50)
    for row in store[notifications.COLLECTION].find():
        mark_sent(store, notifications.claim_one(store, row["_id"], site.now), "250 OK")
    site.act("ack", "sw1", output="on my way")
    site.act("comment", "web2", output="no console either")
    site.wait(240)
    for host in ("sw1", "web1", "web2"):
        site.check(0, host)
        site.wait(5)
    site.wait(700)
    site.web.now = site.now
    yield site
    database.close()


def timeline(site, name, query=""):
    return site.web.data("GET", f"/alarms/{site.alarm(name)['_id']}/timeline?{query}", role="admin")[0]["markdown"]


def test_the_timeline_of_a_grouped_alarm_is_that_of_its_root_cause(site):
    lines = timeline(site, "web1").splitlines()
    assert (lines[0], lines[4]) == ("# Incident: sw1", "- **Acknowledged**: after 1m, by ann")
    assert lines[5].endswith(", after 5m")
    rows = [line.split(" | ", 1)[1] for line in lines if line.startswith("| 2")]
    # A delivery has the time of the real clock, and so no fixed place among the others.
    assert [row.split(" | ")[1] for row in rows if row.startswith("Notified")] == ["ann@example.org"]
    assert [row for row in rows if not row.startswith("Notified")] == [
        r"Critical | icinga.poller1 | PING \<b\>lost\</b\> \| 100 % again |",
        "The first follower begins |  | web1 |",
        "Acknowledged | ann | on my way |",
        "Comment: web2 | ann | no console either |",
        "OK | icinga.poller1 |  |",
        "The last follower recovers |  | web2 |",
        "Resolved | canopsis |  |",
    ]


def test_a_french_timeline_notes_omitted_entries_in_french(site, monkeypatch):
    monkeypatch.setattr("canopsis.api.reports.timeline.MAX_FOLLOWERS", 1)
    site.web.now += notifications.KEPT
    text = timeline(site, "sw1", "language=fr")
    assert "1 autres conséquences ne sont pas listées" in text
    assert "Des étapes ou des notifications manquent" in text
