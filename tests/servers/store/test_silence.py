"""Detection of silent hosts, services, sources and heartbeats.

Several tests correspond to Canopsis 4's acceptance cases 31, 32, 34 and 35.
"""

from datetime import UTC, datetime

import pytest

from canopsis.store import entities
from tests.servers.store.clockwork import Clockwork

SOURCE, OF_SOURCE = "connector:icinga/poller1", "poller1/icinga events"
WEB = {"component": "web"}


@pytest.fixture
def site(store):
    return Clockwork(store)


def poll(site, times, pause=60, **fields):
    for _ in range(times):
        site.wait(pause)
        site.check(0, **fields)
    site.wait(0)


def test_a_silent_host_opens_an_alarm_and_its_next_check_ends_it(site):
    site.notify_on("noevents")
    site.save("silence-rule", "hosts", pattern=WEB, after="5m")
    site.check(0, "web")
    site.wait(0)
    site.wait(299)
    assert site.alarms("web") == []
    site.wait(31)
    assert site.alarm("web")["output"] == "web has sent nothing for more than 5m (expected by hosts)"
    site.check(0, "web")
    site.wait(0)
    assert site.steps("web") == ["stateinc 2", "statusinc 5", "statedec 0", "statusdec 0"]
    assert site.notified_changes() == ["noevents"]


def test_an_open_alarm_is_marked_silent_and_restored_by_the_next_check(site):
    site.save("silence-rule", "services", watch="service", pattern=WEB, after="5m")
    site.check(1)
    site.wait(0)
    site.wait(330)
    site.check(1)
    assert site.steps() == ["stateinc 1", "statusinc 1", "stateinc 2", "statusinc 5", "statedec 1", "statusdec 1"]


def test_a_service_event_ends_its_hosts_silence_and_restores_the_host_alarm(site):
    site.check(1, "web", output="slow")
    site.save("silence-rule", "hosts", pattern=WEB, after="5m")
    poll(site, 10)
    assert site.alarm("web")["status"] == 1
    site.wait(330)
    assert site.alarm("web")["status"] == 5
    poll(site, 1)
    assert [site.alarm("web")[name] for name in ("state", "status", "output")] == [1, 1, "slow"]


def test_the_first_matching_rule_fires_once_per_period_of_silence(site):
    site.save("silence-rule", "late", pattern=WEB, after="5m", priority=48)
    site.save("silence-rule", "early", pattern=WEB, after="5m", priority=47, state=1)
    site.check(0, "web")
    for _ in range(3):
        site.wait(330)
    assert (site.steps("web"), site.alarm("web")["silence"]["rule"]) == (["stateinc 1", "statusinc 5"], "early")
    site.check(0, "web")
    site.wait(61)
    site.wait(330)
    assert [(alarm["open"], alarm["status"]) for alarm in site.alarms("web")] == [(False, 0), (True, 5)]


def test_any_event_from_a_silent_source_ends_its_alarm(site):
    site.save("silence-rule", "pollers", watch="source", pattern={"connector": "icinga"}, after="2m")
    poll(site, 3)
    site.wait(133)
    assert site.entity(SOURCE)["silent_since"] == site.now - 133
    site.check(0, "db")
    site.wait(0)
    assert site.steps(OF_SOURCE) == ["stateinc 2", "statusinc 5", "statedec 0", "statusdec 0"]


@pytest.mark.long
@pytest.mark.parametrize(("pause", "limit"), [(30, 180), (300, 900), (86_400, 259_200)])
def test_a_source_is_silent_after_three_usual_intervals_or_three_minutes(site, pause, limit):
    poll(site, 22, pause)
    site.wait(limit)
    assert site.alarms(OF_SOURCE) == []
    site.wait(60)
    assert "the source icinga/poller1 has sent nothing" in site.alarm(OF_SOURCE)["output"]


@pytest.mark.parametrize("fields", [{"alert_fingerprint": "f"}, {"connector": "Engine"}])
def test_sources_without_a_regular_interval_are_not_watched_automatically(site, fields):
    poll(site, 12, **fields)
    site.wait(3600)
    assert site.db["alarms"].count_documents({}) == 0


@pytest.mark.long
@pytest.mark.parametrize("pause", [55, 3600])
@pytest.mark.parametrize(
    "changes",
    [
        pytest.param([(f"site{number}", state) for number in range(7) for state in (2, 0)], id="one by one"),
        pytest.param([("web", 2)] * 7 + [("web", 0)] * 7, id="monitors that share an entity"),
        pytest.param([("web", 2), ("web", 2), ("web", 0), ("web", 0)] * 6, id="each change twice"),
        pytest.param([("web", 2)] * 12 + [("web", 0)], id="reminders"),
    ],
)
def test_a_tool_that_sends_only_changes_may_stay_quiet(site, changes, pause):
    for number, (name, state) in enumerate(changes):
        site.wait(pause)
        site.check(state, name, output=f"monitor {number % 7}")
    site.wait(0)
    site.wait(10 * pause)
    assert site.alarms(OF_SOURCE) == []


@pytest.mark.parametrize("states", [[2] * 12, [0] * 9 + [2, 0, 2]])
def test_a_poller_that_dies_while_its_check_fails_is_silent(site, states):
    for state in states:
        site.wait(60)
        site.check(state)
        site.restart()
    site.wait(0)
    site.wait(200)
    assert site.alarm(OF_SOURCE)["state"] == 2


def test_a_rule_can_turn_off_the_watch_of_a_source(site):
    poll(site, 12)
    site.wait(200)
    assert site.alarm(OF_SOURCE)["state"] == 2
    site.save("silence-rule", "retired", watch="source", pattern={"connector_name": "poller1"}, after="never")
    assert site.alarm(OF_SOURCE)["state"] == 0


def test_a_source_alarm_inherits_fields_and_windows_from_the_host_of_the_same_name(site):
    site.check(0, "poller1")
    poll(site, 12)
    site.wait(200)
    site.change("component:poller1", team="monitoring")
    site.save("maintenance-window", "reboot", hosts=["poller1"], type="pause")
    assert (site.alarm(OF_SOURCE)["team"], site.alarm(OF_SOURCE)["maintenance"]["window"]) == ("monitoring", "reboot")


def test_an_outage_of_canopsis_does_not_mark_its_sources_silent(site):
    poll(site, 12)
    site.db["entity_timers"].update_one({"_id": "silence"}, {"$set": {"beat": datetime(2000, 1, 1, tzinfo=UTC)}})
    site.restart()
    site.wait(3600)
    assert site.alarms(OF_SOURCE) == []
    site.wait(180)
    assert site.alarm(OF_SOURCE)["status"] == 5


def test_the_silence_check_records_its_run_even_if_the_host_clock_is_stopped(site, monkeypatch):
    site.wait(0)
    site.db["entity_timers"].update_one({"_id": "silence"}, {"$unset": {"beat": ""}})
    monkeypatch.setattr("canopsis.engines.context.timers.monotonic", lambda: 1e12)
    site.wait(0)
    assert "beat" in site.db["entity_timers"].find_one({"_id": "silence"})


def test_a_backlog_of_queued_events_raises_no_false_silence_alarm(site):
    poll(site, 12)
    site.now += 600
    site.beat("context")
    assert site.entity(SOURCE)["announce"]
    site.send(site.event("web", state=0), site.event(OF_SOURCE, event_type="noevents", watched=SOURCE))
    site.wait(0)
    assert site.alarms(OF_SOURCE) == []


def test_a_heartbeat_is_monitored_from_its_creation_until_its_deletion(site):
    site.save("heartbeat", "backup", every="1d", grace="1h")
    site.wait(25 * 3600 + 61)
    assert site.alarm("heartbeats/backup")["status"] == 5
    site.check(0, "heartbeats/backup", connector="canopsis", connector_name="heartbeat")
    site.wait(25 * 3600)
    assert site.alarm("heartbeats/backup")["state"] == 0
    site.wait(61)
    assert site.alarm("heartbeats/backup")["status"] == 5
    site.delete("heartbeat", "backup")
    assert site.alarm("heartbeats/backup")["state"] == 0


def test_a_new_silence_rule_is_applied_in_batches_and_matches_entity_fields(site, monkeypatch):
    monkeypatch.setattr("canopsis.engines.context.timers.MAX_ENTITIES_PER_BEAT", 3)
    site.send(*(site.event(f"h{number}", state=0, team="ab"[number % 2]) for number in range(8)))
    site.wait(0)
    site.save("silence-rule", "team", pattern={"team": "a"}, after="5m")
    site.change("component:h0", enabled=False)
    site.wait(331)
    assert site.db["alarms"].distinct("component") == ["h2", "h4", "h6"]


def test_last_seen_writes_for_a_watched_entity_are_throttled(site):
    site.save("silence-rule", "hosts", pattern=WEB, after="5m")
    poll(site, 2, 1)
    first = site.entity("component:web")["heard"]
    poll(site, 4, 7)
    assert site.entity("component:web")["heard"] == first
    poll(site, 1, 7)
    assert site.entity("component:web")["heard"] == site.now
    assert site.db[entities.COLLECTION].count_documents({"heard": {"$exists": True}}) == 2, "and the source"


def test_a_heartbeat_is_watched_again_once_its_host_is_enabled(site):
    site.save("heartbeat", "backup", component="db1", every="5m")
    site.change("component:db1", enabled=False)
    site.wait(900)
    site.change("component:db1", enabled=True)
    site.wait(900)
    assert site.alarm("db1/backup")["state"] == 2


def test_a_service_is_watched_once_its_host_matches_a_silence_rule(site):
    site.check(0)
    site.save("silence-rule", "services", watch="service", pattern={"team": "ops"}, after="5m")
    site.change("component:web", team="ops")
    site.wait(331)
    assert site.alarm("web/disk")["state"] == 2
