"""An engine that was written for 5e6e166 gets the results of that release from the store's former functions."""

from importlib import import_module

import pytest

from canopsis.core.alarms.alarm import Step
from canopsis.core.alarms.steps import Segment
from canopsis.core.maintenance.maintenance_window import KIND, MaintenanceWindow
from canopsis.core.rules.rule import parse
from canopsis.store import alarms, notifications, rules
from canopsis.store.alarms import steps
from canopsis.store.history import segments
from canopsis.store.maintenance import windows
from tests.servers.store.test_outbox import NOW, claim, put

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")


def test_the_legacy_outbox_functions_still_lock_a_queue_and_send_one_notification(store):
    lanes, lane = import_module("canopsis.store.outbox.lanes"), notifications.Lane("rule", "r")
    key = put(store, "e1")
    held = lanes.take(store, lane, "me", NOW, 60.0)
    assert (lanes.take(store, lane, "other", NOW, 60.0), notifications.lone_alarm(store, lane)) == (None, "a")
    assert notifications.sent(store, claim(store), "200 OK") is True
    lanes.release(store, held)
    assert lanes.take(store, lane, "other", NOW, 60.0).holder == "other"
    assert (notifications.get(store, key)["state"], notifications.told(store, ["a"])) == ("sent", {("a", "r")})


def test_the_legacy_notice_functions_still_return_results_by_notice_id(store):
    notices = import_module("canopsis.store.notices")
    first = {"_id": "n1", "alarm_id": "a", "wake_at": NOW, "under": "cause", "problem": {"owners": ["web"]}}
    store[notices.COLLECTION].insert_many([first, {"_id": "n2", "alarm_id": "b", "wake_at": NOW + 1}])
    assert notices.due(store, NOW, 10) == {"n1": "a"}
    assert notices.members(store, ["cause"]) == {"cause": {"n1": ["web"]}}


def test_candidate_windows_for_an_entity_either_list_it_or_have_a_pattern(store):
    period = {"start": "2037-01-01T00:00:00Z", "stop": "2037-01-02T00:00:00Z"}
    for fields in (
        {"id": "named", "hosts": ["db1"]},
        {"id": "matching", "pattern": {"team": "web"}},
        {"id": "other", "hosts": ["web1"]},
        {"id": "disabled", "hosts": ["db1"], "enabled": False},
        {"id": "later", "hosts": ["db1"], "start": "2039-01-01T00:00:00Z", "stop": "2039-01-02T00:00:00Z"},
    ):
        rules.put(store, rules.update_of(KIND.name, parse(MaintenanceWindow, period | fields), "ann"))
    candidates = windows.perhaps_covering(store, "resource:db1/disk", NOW, 2_140_000_000)
    assert {window["id"]: window.get("listed") for window in candidates} == {"named": True, "matching": None}


def test_the_legacy_step_lookup_still_returns_an_events_archived_steps_as_a_list(store):
    made = [Step("ack", NOW, "ann", "", 0, event_id) for event_id in ("e1", "e2")]
    store[steps.COLLECTION].insert_one(
        steps.insert("d", [Segment(id="d.0", alarm_id="a", older="", steps=made)]).document
    )
    made_by = import_module("canopsis.store.alarm_steps").made_by
    assert (made_by(store, "d.0", ["e2"]), made_by(store, "", ["e2"])) == (made[1:], [])


def test_the_retired_indexes_of_alarms_are_dropped(store):
    store[alarms.COLLECTION].create_index("last_event", name="by_last_event")
    alarms.drop_moved_indexes(store)
    assert "by_last_event" not in store[alarms.COLLECTION].index_information()


def test_the_id_lookup_for_an_event_early_in_an_hour_also_searches_the_previous_hour():
    assert [segments.hours_of_id("e1", seconds) for seconds in (7210, 9000)] == [(2, 1), (2,)]
