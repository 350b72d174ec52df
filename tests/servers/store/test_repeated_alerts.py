"""The repeats of two Prometheus replicas, through the API and the engines into a real database."""

from datetime import UTC, datetime

import pytest

from tests.servers.store.clockwork import START
from tests.servers.store.test_inbound_formats import database, site  # noqa: F401 - fixtures

LIFETIME = 240
ALARM = "db1/Down"


def post(running_site, replica, *, at, lifetime=LIFETIME, restarts=True):
    """Post the alert from a replica ``at`` seconds after the start. By default, the engines restart first."""
    running_site.wait(START + at - running_site.now)
    running_site.web.now = running_site.now
    if restarts:
        running_site.restart()
    alert = {
        "labels": {"alertname": "Down", "instance": "db1"},
        "startsAt": datetime.fromtimestamp(START - 30, UTC).isoformat(),
        "endsAt": datetime.fromtimestamp(running_site.now + lifetime, UTC).isoformat(),
        "generatorURL": f"http://{replica}:9090/graph",
    }
    assert running_site.web.call("POST", "/sources/alertmanager/prom/api/v2/alerts", [alert]).status == 200


@pytest.fixture
def pair(site):  # noqa: F811 - a fixture
    for at, replica in ((0, "a"), (10, "b"), (200, "a"), (210, "b")):
        post(site, replica, at=at)
    return site


def test_each_repeat_extends_the_alert_and_is_counted(pair):
    pair.restart()
    pair.wait(LIFETIME - 1)
    assert (pair.alarm(ALARM)["state"], pair.alarm(ALARM)["events_count"]) == (2, 4)
    pair.wait(2)
    assert pair.alarm(ALARM)["state"] == 0


def test_a_repeat_keeps_the_alert_firing_when_the_other_replica_recovers(pair):
    post(pair, "b", at=300, lifetime=-1)
    assert pair.alarm(ALARM)["state"] == 2


def test_a_repeat_reopens_an_alert_that_a_person_resolved(pair):
    pair.act("resolve", ALARM, alarm_id=pair.alarm(ALARM)["_id"])
    post(pair, "a", at=260)
    assert [alarm["open"] for alarm in pair.alarms(ALARM)] == [False, True]


@pytest.fixture
def counted(site):  # noqa: F811 - a fixture
    """An alert whose last repeat, at 120 s, is only counted."""
    for at in (0, 60, 120):
        post(site, "a", at=at, restarts=False)
    assert site.alarm(ALARM)["last_event"] == START + 60
    return site


def test_a_new_filter_drops_the_next_repeat(counted):
    counted.save("event-filter", "drop", type="drop", pattern={"tags": "instance:db1", "event_type": "check"})
    post(counted, "a", at=130, restarts=False)
    counted.wait(LIFETIME - 9)
    assert (len(counted.dropped), counted.alarm(ALARM)["state"]) == (1, 0)


def test_a_new_window_covers_an_alert_that_only_repeats(counted):
    counted.save("maintenance-window", "patch", type="pause", hosts=["db1"], reason="patches", requested_by="ann")
    post(counted, "a", at=130, restarts=False)
    assert counted.alarm(ALARM)["maintenance"]["window"] == "patch"
