"""A replay shows how a draft would have changed the pages of the past. The site's clock starts at 22:00 UTC."""

from datetime import UTC, datetime, timedelta

import pytest

from canopsis.store import alarms, notifications, rules
from canopsis.store.history import event_log
from canopsis.store.replay import runs
from tests.servers.store.clockwork import START

pytestmark = pytest.mark.long

HOUR, DAY = 3600, 86_400
RULE = {"kind": "notification-rule", "id": "critical", "pattern": {"state": 2}, "after": 30, "to": ["contact:ann"]}


def time(seconds):
    return datetime.fromtimestamp(START + seconds, UTC)


@pytest.fixture
def site(site):
    receivers = [{"kind": "receiver", "id": f"{name}-phone", "notifier": "log"} for name in ("ann", "bob")]
    people = [{"kind": "contact", "id": name, "name": name.title(), "to": [f"{name}-phone"]} for name in ("ann", "bob")]
    site.configure(*receivers, *people, RULE)
    return site


def fail(site, name, seconds, *, ack_after=None, then=HOUR, **fields):
    site.check(2, name, **fields)
    site.wait(30)
    if ack_after:
        site.wait(ack_after - 30)
        site.act("ack", name)
    site.wait(seconds - (ack_after or 30))
    site.check(0, name)
    site.wait(60)
    site.wait(then)


def loads(result, side):
    return {row["name"]: (row[side]["pages"], row[side]["nights"]) for row in result["recipients"]}


def reasons(result):
    return {caveat["reason"]: caveat for caveat in result["caveats"]}


@pytest.mark.parametrize("has_log", [True, False], ids=["from the event log", "from the alarms alone"])
def test_an_added_escalation_pages_only_where_nobody_had_acknowledged(site, has_log):
    fail(site, "web/acked", 1800, ack_after=120, then=DAY)
    fail(site, "web/ignored", 1800, then=12 * HOUR)
    fail(site, "web/by-day", 1800)
    if not has_log:
        site.db[event_log.COLLECTION].delete_many({})
    stored = [site.db[name].count_documents({}) for name in (notifications.COLLECTION, rules.COLLECTION)]

    result = site.replay(RULE | {"escalate": [{"after": "10m", "to": ["contact:bob"]}]})
    assert loads(result, "sent") == loads(result, "before") == {"Ann": (3, 2), "Bob": (0, 0)}
    assert loads(result, "after") == {"Ann": (3, 2), "Bob": (2, 1)}
    assert (result["alarms"], result["differences"]) == (3, {"other_people": 2})
    assert [problem["name"] for problem in result["problems"]] == ["web/by-day", "web/ignored"]
    problem = result["problems"][1]
    assert problem["alarm_id"] == site.alarm("web/ignored")["_id"]
    assert [(page["name"], page["t"] - problem["opened"]) for page in problem["after"]] == [("Ann", 30), ("Bob", 630)]
    assert site.web.data("GET", f"{result['path']}/problems?recipient=contact:ann") == []
    assert reasons(result).get("rebuilt", {}).get("count") == (None if has_log else 3)
    assert [site.db[name].count_documents({}) for name in (notifications.COLLECTION, rules.COLLECTION)] == stored


def test_delays_filters_windows_and_new_people_of_a_draft_are_replayed(site):
    fail(site, "web/short", 120)
    fail(site, "lab/disk", 600)
    fail(site, "db/disk", 600)
    fail(site, "backup/load", 600)
    nightly = {"start": time(7 * DAY + 3 * HOUR), "stop": time(7 * DAY + 5 * HOUR), "rrule": "FREQ=DAILY"}
    nightly = {name: value if isinstance(value, str) else value.isoformat() for name, value in nightly.items()}
    set_team = {"type": "enrich", "actions": [{"type": "set", "field": "team", "value": "Databases"}]}
    result = site.replay(
        {"kind": "delay-rule", "id": "short", "pattern": {"resource": "short"}, "problem_delay": "5m"},
        {"kind": "event-filter", "id": "lab", "type": "drop", "pattern": {"component": "lab"}},
        {"kind": "event-filter", "id": "db", "pattern": {"component": "db"}} | set_team,
        {"kind": "maintenance-window", "id": "backup", "hosts": ["backup"], "reason": "Backup"} | nightly,
        {"kind": "contact", "id": "eve", "name": "Eve", "to": ["bob-phone"]},
        {"kind": "team", "id": "dba", "name": "Databases", "members": ["eve"]},
        RULE | {"id": "teams", "pattern": {"state": 2, "team": "dba"}, "to": ["alarm:team"]},
    )
    assert {problem["name"]: (problem["difference"], problem["held_by"]) for problem in result["problems"]} == {
        "web/short": ("nobody_paged", "delay"),
        "lab/disk": ("nobody_paged", ""),
        "backup/load": ("nobody_paged", "maintenance"),
        "db/disk": ("other_people", ""),
    }
    assert loads(result, "after") == {"Ann": (1, 1), "Eve": (1, 1)}


def test_a_window_mutes_only_while_it_existed_and_an_alarm_keeps_the_team_that_it_had(site):
    window = {"hosts": ["web"], "start": time(0).isoformat(), "stop": time(DAY).isoformat()}
    site.configure({"kind": "team", "id": "old", "members": ["bob"]})
    fail(site, "web/before", 600, team="old")
    site.configure({"kind": "maintenance-window", "id": "work"} | window)
    created = datetime.fromtimestamp(site.now, UTC)
    fail(site, "web/during", 600)
    # The store dates a window by the real clock, so its deletion is recorded by hand.
    deleted = site.db[rules.COLLECTION].find_one({"id": "work"})
    site.db[rules.PAST].insert_one(deleted | {"created": created, "ends": site.now})
    site.delete("maintenance-window", "work")
    site.change("resource:web/before", team="new")
    fail(site, "web/after", 600)

    result = site.replay(RULE | {"id": "old", "pattern": {"state": 2, "team": "old"}, "to": ["contact:bob"]})
    assert loads(result, "sent") == loads(result, "before") == {"Ann": (2, 1), "Bob": (0, 0)}
    assert loads(result, "after")["Bob"] == (1, 1)


def test_a_problem_from_before_the_replayed_days_has_only_its_reminders(site):
    site.configure(RULE | {"repeat": "5h"})
    site.check(2)
    site.wait(30)
    for _ in range(15):
        site.wait(5 * HOUR)
    result = site.replay(days=1)
    assert (loads(result, "sent")["Ann"][0], loads(result, "before")["Ann"][0], result["problems"]) == (5, 5, [])


def test_a_page_that_the_draft_would_still_send_is_not_shown_as_lost(site):
    site.check(2)
    site.wait(30)
    result = site.replay(RULE | {"after": "10m"})
    assert (result["differences"], loads(result, "after")) == ({"other_times": 1}, {"Ann": (0, 0)})


def test_the_result_names_what_the_history_cannot_tell(site):
    dropping = {"kind": "event-filter", "id": "lab", "type": "drop", "pattern": {"component": "lab"}}
    site.configure(dropping)
    fail(site, "web/disk", 600)
    fail(site, "db/disk", 600)
    site.db[rules.COLLECTION].update_one({"id": "critical"}, {"$set": {"updated": time(60)}})
    site.db[alarms.COLLECTION].update_one({"component": "db"}, {"$set": {"state": "damaged"}})
    result = site.replay(
        dropping | {"enabled": False},
        {"kind": "rota", "id": "next", "members": ["bob"], "start": time(7 * DAY).isoformat()},
        {"kind": "role", "id": "viewer", "rights": ["alarms:read"]},
    )
    caveats = reasons(result)
    assert {reason: caveat.get("names") for reason, caveat in caveats.items()} == {
        "filtered": ["event-filter lab"],
        "starts_later": ["rota next"],
        "not_replayed": ["role viewer"],
        **dict.fromkeys(("edited", "unreadable", "responses", "deliveries")),
    }
    assert (caveats["edited"]["time"], caveats["unreadable"]["count"]) == (START + 60, 1)
    assert loads(result, "before") == {"Ann": (2, 1)}


def test_an_invalid_draft_is_rejected_with_its_item(site):
    response = site.web.call("POST", "/replays", {"items": [RULE | {"to": ["contact:nobody"]}]}, "admin")
    assert (response.status, response.json["refused"][0]["id"]) == (400, "critical")
    assert site.web.call("POST", "/replays", {"items": [], "days": 31}).json["field"] == "days"


def test_readers_and_users_with_a_scope_cannot_replay(site):
    site.web.add_role("web-team", ["*:*"], ["component:web"])
    site.web.now += 60
    for role in ("reader", "web-team"):
        assert site.web.call("POST", "/replays", {"items": []}, role).status == 403
        assert site.web.call("GET", "/replays/any", role=role).status == 403


def test_one_replay_runs_at_a_time_until_it_is_stopped_or_its_process_is_gone(site):
    runs.start(site.db, runs.Replay(id="first", author="bob"))
    response = site.web.call("POST", "/replays", {"items": []})
    assert (response.status, response.json["replay_id"], "by bob" in response.json["detail"]) == (409, "first", True)

    site.web.data("DELETE", "/replays/first")
    assert not runs.report_progress(site.db, "first", runs.ReplayProgress())
    assert runs.start(site.db, runs.Replay(id="second", author="bob")) is None
    site.db[runs.COLLECTION].update_one({"_id": "second"}, {"$set": {"alive": datetime.now(UTC) - timedelta(hours=1)}})
    assert site.replay()["alarms"] == 0
    assert site.web.data("GET", "/replays/second")[0]["error"] == runs.STOPPED


def test_only_those_who_may_read_the_workload_see_nights(site):
    fail(site, "web/ignored", 1800, then=12 * HOUR)
    path = site.replay()["path"]
    seen = {role: site.web.data("GET", path, role=role)[0]["result"] for role in ("admin", "operator")}
    assert [loads(result, "before")["Ann"] for result in seen.values()] == [(1, 1), (1, 0)]
