"""Which changes of an alarm are written back to the tool that it came from."""

import pytest

from canopsis.core.decoding.normalise import normalise
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.notifications.paging.routing import route_change
from canopsis.core.notifications.rule import NotificationRule
from tests.unit.core.notifications.paging.test_pipeline import ANN, MONDAY, SOURCE, Desk


@pytest.mark.parametrize(
    ("step", "alarm", "extra", "written"),
    [
        ("ack", {"ack": ANN}, {}, ["ack"]),
        ("ack", {"ack": ANN}, {"from_source": True}, []),
        ("ackremove", {}, {}, ["ackremove"]),
        ("statedec", {"ack": ANN, "state": 0}, {}, ["ackremove"]),
        ("statedec", {"ack": ANN, "state": 1}, {}, []),
        ("statedec", {"state": 0}, {}, []),
    ],
)
def test_an_acknowledgement_made_in_canopsis_is_written_and_is_removed_when_it_ends(step, alarm, extra, written):
    desk = Desk({"id": "r", "pattern": {"connector": "c"}, "notifier": "write-back-icinga"})
    desk.open(**alarm)
    alert = snapshot_alert(desk.alarms["a"]) | {"event_id": "e", "steps": [{"type": step}]}
    event = normalise(SOURCE | {"state": 2} | extra, MONDAY)
    routing = route_change(event, alert, desk.rules, notified_by=(), now=MONDAY)
    assert [rule.act.tells(alert) for rule in routing.send_now] == [(word, "write-back") for word in written]


@pytest.mark.parametrize(
    ("tool", "settings", "sent"),
    [("icinga", {}, True), ("icinga", {"windows": False}, False), ("alertmanager", {}, False)],
)
def test_maintenance_windows_are_written_back_by_default_except_to_alertmanager(tool, settings, sent):
    assert NotificationRule(id="r", pattern={}, notifier=f"write-back-{tool}", settings=settings).sends_windows is sent
