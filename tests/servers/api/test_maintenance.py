"""Maintenance windows over a real database: saving, scopes, lists, periods, ending and the preview."""

from datetime import UTC, datetime

import pytest

from canopsis.api.maintenance import preview
from canopsis.core.entities.entity import id_of
from tests.support.clocked import Clocked, at
from tests.support.web import stored_alarm

PATH = "/maintenance-windows"
NOW = at("2026-03-25T12:00:00Z")
ONCE = {"hosts": ["web1"], "stop": "2026-03-25T14:00:00Z"}
NIGHTLY = {
    "hosts": ["web1"],
    "timezone": "Europe/Paris",
    "start": "2026-03-01T22:00",
    "stop": "2026-03-02T06:00",
    "rrule": "FREQ=DAILY",
}


@pytest.fixture
def site(database, db, monkeypatch):
    monkeypatch.setattr(preview, "TIME_LIMIT", 600.0)
    made = Clocked(database, db, NOW)
    made.add_role("web", ["maintenance_windows:*", "alarms:read"], ["web*", "a%2Fb", "db1/backup"])
    made.add_role("planner", ["maintenance_windows:*"], [])
    return made


def put(site, name, window, role="operator"):
    return site.data("PUT", f"{PATH}/{name}", window, role)[0]


def ids(site, query="", role="reader"):
    return [window["id"] for window in site.data("GET", f"{PATH}?{query}", role=role)]


def periods(site, since, until, role="reader"):
    listed_periods = site.data("GET", f"/maintenance-periods?from={since}&to={until}", role=role)
    return [(period["window"], period["start"], period["stop"]) for period in listed_periods]


def test_a_created_window_gets_defaults_for_omitted_fields(site):
    response = site.call("POST", PATH, ONCE)
    [made] = response.json["data"]
    assert (response.status, response.headers["Location"]) == (201, f"/api/v1{PATH}/{made['id']}")
    assert (made["start"], made["requested_by"]) == ("2026-03-25T12:00:00Z", "some-operator")
    assert (made["active"], made["next"]) == (True, {"start": NOW, "stop": NOW + 7200})
    assert site.call("POST", PATH, ONCE, "reader").status == 403


def test_a_window_that_would_be_over_already_or_recurs_without_a_start_is_refused(site):
    assert site.call("POST", PATH, ONCE | {"stop": "2026-03-25T11:00:00Z"}).json["field"] == "stop"
    assert site.call("POST", PATH, ONCE | {"rrule": "FREQ=DAILY"}).json["field"] == "start"


@pytest.mark.parametrize("several", [False, True])
def test_replacing_a_window_keeps_its_omitted_start_requester_and_comments(site, several):
    put(site, "w", ONCE)
    site.data("POST", f"{PATH}/w/comments", {"message": "begun"})
    site.now += 600
    sent = ONCE | {"id": "w", "reason": "new", "requested_by": ""}
    site.data("PUT", *((PATH, {"data": [sent]}) if several else (f"{PATH}/w", sent)), role="admin")
    [window] = site.data("GET", f"{PATH}/w")
    assert (window["reason"], window["start"], window["requested_by"]) == (
        "new",
        "2026-03-25T12:00:00Z",
        "some-operator",
    )
    assert window["comments"] == [{"author": "some-operator", "message": "begun", "t": NOW}]


def test_the_oldest_comment_is_dropped_at_the_comment_limit(site):
    put(site, "w", ONCE | {"comments": [{"author": "a", "message": str(number), "t": 1} for number in range(200)]})
    [window] = site.data("POST", f"{PATH}/w/comments", {"message": "last"})
    assert [comment["message"] for comment in window["comments"]] == [*map(str, range(1, 200)), "last"]


def test_windows_can_be_filtered_and_ordered_by_when_they_run(site):
    put(site, "running", ONCE)
    put(site, "over", ONCE | {"start": "2026-03-20T10:00:00Z", "stop": "2026-03-20T11:00:00Z"})
    put(site, "later", ONCE | {"start": "2026-03-25T13:00:00Z", "stop": "2026-03-25T15:00:00Z", "type": "inactive"})
    put(site, "nightly", NIGHTLY)
    put(site, "off", ONCE | {"start": "2026-03-25T11:00:00Z", "stop": "2026-03-25T13:00:00Z", "enabled": False})
    assert ids(site) == ["nightly", "later", "running", "off", "over"]
    assert ids(site, "when=current") == ["nightly", "off", "running", "later"]
    assert [ids(site, f"when={when}") for when in ("active", "upcoming", "ended")] == [
        ["running"],
        ["nightly", "later"],
        ["over"],
    ]
    assert ids(site, "when=upcoming&type=maintenance") == ["nightly"]
    site.now = at("2026-03-25T23:00:00Z")
    assert (ids(site, "when=active"), ids(site, "when=upcoming")) == (["nightly"], [])


def test_queries_do_not_scan_ended_windows(site, db):
    over = ONCE | {"start": "2026-03-20T10:00:00Z", "stop": "2026-03-20T11:00:00Z"}
    site.data("PUT", PATH, {"data": [over | {"id": f"over{number}"} for number in range(300)]})
    put(site, "nightly", NIGHTLY)
    db.command("profile", 2)
    for path in (f"{PATH}?limit=5", f"{PATH}?when=upcoming", f"{PATH}?when=ended&limit=5", "/maintenance-periods"):
        site.data("GET", path)
    assert periods(site, "2026-03-01T00:00:00Z", "2026-03-02T00:00:00Z") != []
    db.command("profile", 0)
    reads = db["system.profile"].with_options(read_concern=type(db.read_concern)()).find({"ns": f"{db.name}.rules"})
    assert 0 < max(read.get("docsExamined", 0) for read in reads) < 20


@pytest.mark.parametrize(
    ("covers", "field"),
    [
        ({"hosts": ["web1", "a/b"], "entities": ["resource:db1/backup"]}, None),
        ({"hosts": ["web1", "db1"]}, "hosts"),
        ({"entities": ["resource:db1/disk"]}, "entities"),
        ({"hosts": ["web1"], "pattern": {"component": "web2"}}, "pattern"),
    ],
)
def test_a_scope_limits_which_windows_a_user_can_create_preview_and_see(site, covers, field):
    window = covers | {"stop": ONCE["stop"]}
    for path in (PATH, f"{PATH}/preview"):
        response = site.call("POST", path, window, "web")
        assert (response.status == 403, response.json.get("field")) == (field is not None, field)
    put(site, "w", window)
    seen = field is None
    assert ("w" in ids(site, role="web")) is seen
    assert any(period[0] == "w" for period in periods(site, NOW, NOW + 1, "web")) is seen
    assert site.call("GET", f"{PATH}/w", role="web").status == (200 if seen else 404)


def test_a_user_with_a_scope_cannot_touch_a_window_beyond_it(site):
    put(site, "w", ONCE | {"hosts": ["db1"]})
    assert site.call("PUT", f"{PATH}/w", ONCE, "web").status == 403
    assert site.data("PUT", PATH, {"data": [ONCE | {"id": "w"}]}, "web")[0]["outcome"] == "refused"
    tries = [("PATCH", "", {}), ("DELETE", "", None), ("POST", "/end", None), ("POST", "/comments", {"message": "x"})]
    assert {site.call(method, f"{PATH}/w{more}", body, "web").status for method, more, body in tries} == {404}
    assert site.data("GET", f"{PATH}/w")[0]["rev"] == 1


def test_periods_follow_daylight_saving_time_and_report_truncation(site):
    put(site, "nightly", NIGHTLY)
    put(site, "pause", {"hosts": ["db1"], "type": "pause"})
    assert periods(site, "2026-03-28T12:00:00Z", "2026-03-30T12:00:00Z") == [
        ("pause", NOW, None),
        ("nightly", at("2026-03-28T21:00:00Z"), at("2026-03-29T04:00:00Z")),
        ("nightly", at("2026-03-29T20:00:00Z"), at("2026-03-30T04:00:00Z")),
    ]
    assert site.call("GET", "/maintenance-periods?limit=3").json["exact"] is False
    assert site.call("GET", "/maintenance-periods?from=2&to=1").json["field"] == "to"


def test_ending_a_window_preserves_its_elapsed_periods(site):
    put(site, "once", ONCE)
    put(site, "nightly", NIGHTLY)
    assert site.call("POST", f"{PATH}/nightly/end").status == 409
    site.now += 60
    assert site.data("POST", f"{PATH}/once/end")[0]["next"] is None
    site.now = at("2026-03-25T23:00:00Z")
    assert site.data("POST", f"{PATH}/nightly/end")[0]["active"] is False
    assert periods(site, NOW, "2026-03-27T12:00:00Z") == [
        ("once", NOW, NOW + 60),
        ("nightly.20260325T2100Z", at("2026-03-25T21:00:00Z"), site.now),
        ("nightly", at("2026-03-26T21:00:00Z"), at("2026-03-27T05:00:00Z")),
    ]


def entity(host, service=None, **facts):
    kind = "resource" if service else "component"
    return {"_id": id_of(host, service), "type": kind, "name": service or host, "component": host} | facts


@pytest.fixture
def hosts(db):
    db.entities.insert_many(
        [
            entity("web1", infos={"site": "paris", "app%2Ename": "shop"}, tags=["a"]),
            entity("web1", "disk", team="storage", tags=["b"], connectors=["connector:nagios/n1"]),
            entity("web1", "link", infos={"site": "lyon"}),
            entity("web2", infos={"site": "lyon"}),
            entity("web2", "disk"),
            entity("web3", infos={"site": "paris"}, deleted=True),
        ]
    )
    paris = {"infos": {"site": "paris", "app.name": "shop"}, "team": "storage", "tags": ["b", "a"]}
    lyon = {"infos": {"site": "lyon"}}
    db.alarms.insert_many([stored_alarm(1, **paris), stored_alarm(2, **lyon), stored_alarm(3, open=False, **paris)])


@pytest.mark.usefixtures("hosts")
@pytest.mark.parametrize(
    ("covers", "names", "entities", "alarms"),
    [
        ({"hosts": ["web2", "web1"]}, ["web1", "web2"], 5, ["a1", "a2"]),
        ({"entities": ["component:web1"]}, ["web1"], 1, []),
        ({"pattern": {"infos.site": "paris"}}, ["web1"], 2, ["a1"]),
        ({"pattern": {"infos.site": "paris", "team": "storage"}}, ["web1"], 1, ["a1"]),
        ({"pattern": {"infos.app.name": "shop", "infos.site": "lyon"}}, ["web1"], 1, []),
        ({"pattern": {"$not": {"infos.site": "paris"}}}, ["web1", "web2"], 3, ["a2"]),
        ({"pattern": {"tags": {"$all": ["a", "b"]}}}, ["web1"], 1, ["a1"]),
        ({"pattern": {"connector": "nagios", "resource": "disk"}}, ["web1", "web2"], 2, ["a1", "a2"]),
        ({"pattern": {"state": 3}, "entities": ["resource:web1/link"]}, ["web1", "web2"], 2, ["a2"]),
    ],
)
def test_the_window_preview_counts_the_covered_hosts_entities_and_alarms(site, covers, names, entities, alarms):
    [coverage] = site.data("POST", f"{PATH}/preview", covers | {"stop": ONCE["stop"]}, "reader")
    assert (coverage["hosts"], coverage["entities"], coverage["exact"]) == (
        {"total": len(names), "names": names},
        entities,
        True,
    )
    assert [alarm["_id"] for alarm in coverage["alarms"]["items"]] == alarms
    assert (coverage["alarms"]["total"], coverage["alarms"]["critical"]) == (len(alarms), int("a1" in alarms))


@pytest.fixture
def network(db):
    """The host web1 is behind sw2 and sw1, which are each other's parent. The service db1/backup needs web1."""
    db.entities.insert_many(
        [
            entity("sw1", parents=[id_of("sw2")]),
            entity("sw1", "ping"),
            entity("sw2", parents=[id_of("sw1")]),
            entity("web1", parents=[id_of("sw2")]),
            entity("web1", "disk"),
            entity("web3", parents=[id_of("sw2")], deleted=True),
            entity("db1"),
            entity("db1", "backup", parents=[id_of("db1"), id_of("web1")]),
            entity("db1", "disk"),
        ]
    )


def preview_behind(site, covers, role="reader"):
    [coverage] = site.data("POST", f"{PATH}/preview", covers | {"stop": ONCE["stop"]}, role)
    assert all(group["total"] == len(group["names"]) for group in coverage["behind"].values())
    return coverage["behind"]["hosts"]["names"] + coverage["behind"]["services"]["names"]


@pytest.mark.usefixtures("network")
@pytest.mark.parametrize(
    ("covers", "behind"),
    [
        ({"hosts": ["sw1"]}, ["sw2", "web1", "db1/backup", "web1/disk"]),
        ({"entities": ["component:db1"]}, ["db1/backup", "db1/disk"]),
        ({"hosts": ["db1"]}, []),
        ({"entities": ["resource:sw1/ping"]}, []),
    ],
)
def test_the_preview_lists_muted_entities_that_depend_on_the_covered_hosts(site, covers, behind):
    assert preview_behind(site, covers) == behind


@pytest.mark.usefixtures("network")
def test_the_preview_includes_dependents_of_a_service_that_acts_as_its_hosts_check(site):
    site.data("PUT", "/grouping-rules/ping", {"by": "host", "pattern": {"resource": "ping", "state": 2}}, "admin")
    behind = preview_behind(site, {"entities": ["resource:sw1/ping"]})
    assert behind == ["sw1", "sw2", "web1", "db1/backup", "web1/disk"]


def test_the_preview_lists_the_alarms_that_are_grouped_under_a_covered_one(site, db):
    db.alarms.insert_many([stored_alarm(1), stored_alarm(2, cause={"alarm_id": "a1"})])
    assert preview_behind(site, {"entities": ["resource:web1/disk"]}) == ["web2/disk"]


@pytest.mark.usefixtures("network")
def test_the_preview_lists_only_dependent_entities_within_the_users_scope(site):
    site.add_role("switch", ["maintenance_windows:*", "alarms:read"], ["sw1", "db1"])
    assert preview_behind(site, {"hosts": ["sw1"]}, "switch") == ["db1/backup"]
    assert preview_behind(site, {"hosts": ["sw1"]}, "planner") == []


@pytest.mark.usefixtures("hosts")
def test_the_preview_lists_unknown_hosts_and_upcoming_periods_without_saving(site):
    window = NIGHTLY | {"hosts": ["web1", "wbe2", "web3"], "entities": ["resource:web1/dsik"]}
    [coverage] = site.data("POST", f"{PATH}/preview", window)
    assert coverage["unknown"] == {"total": 3, "names": ["wbe2", "web3", "resource:web1/dsik"]}
    assert [(period["stop"] - period["start"]) / 3600 for period in coverage["periods"]] == [
        8,
        8,
        8,
        7,
        8,
        8,
        8,
        8,
        8,
        8,
    ]
    assert ids(site) == []


@pytest.mark.usefixtures("hosts")
def test_the_preview_hides_alarms_from_users_who_may_not_read_them(site):
    assert site.data("POST", f"{PATH}/preview", ONCE, "planner")[0]["alarms"]["total"] == 0


@pytest.mark.usefixtures("hosts")
def test_a_preview_that_runs_out_of_time_says_so(site, monkeypatch):
    monkeypatch.setattr(preview, "TIME_LIMIT", 0.0)
    assert site.data("POST", f"{PATH}/preview", ONCE)[0]["exact"] is False


SECOND_NIGHT = "2026-03-26T21:00:00Z"


def split(site, name="w", start=SECOND_NIGHT, role="operator", **body):
    return site.call("POST", f"{PATH}/{name}/split", {"start": start} | body, role)


def starts(site):
    """Return the starts of the periods of four days in UTC, as ``DAY HOUR``."""
    listed = periods(site, "2026-03-25T00:00:00Z", "2026-03-28T23:00:00Z")
    return [f"{datetime.fromtimestamp(start, UTC):%d %H}" for _, start, _ in listed]


def test_moving_one_period_leaves_the_others_and_the_running_one(site):
    site.now = at("2026-03-25T23:00:00Z")
    put(site, "w", NIGHTLY)
    once = {"hosts": ["web1"], "start": "2026-03-26T18:00:00Z", "stop": "2026-03-26T19:00:00Z"}
    _, series = split(site, replacement=once).json["data"]
    assert series["active"]
    assert starts(site) == ["24 21", "25 21", "26 18", "27 21", "28 21"]
    assert split(site, replacement=once).json["field"] == "start"

    site.data("PATCH", f"{PATH}/w", {"start": "2026-03-01T23:00"})
    assert starts(site) == ["24 22", "25 22", "26 18", "27 22", "28 22"]


@pytest.mark.parametrize("rrule", ["FREQ=DAILY;COUNT=27", "FREQ=DAILY;UNTIL=20260327"])
def test_moving_later_periods_keeps_the_earlier_ones_and_the_end_of_the_series(site, rrule):
    put(site, "w", NIGHTLY | {"rrule": rrule})
    later = NIGHTLY | {"rrule": rrule, "start": "2026-03-26T20:00", "stop": "2026-03-26T21:00"}
    assert split(site, with_later=True, replacement=later).status == 200
    assert starts(site) == ["24 21", "25 21", "26 19", "27 19"]


@pytest.mark.parametrize(
    ("with_later", "left"), [(False, ["26 08", "27 08", "27 21"]), (True, ["26 08"])], ids=["one", "later"]
)
def test_deleting_a_period_keeps_an_earlier_one_of_the_same_day(site, with_later, left):
    twice_a_day = {"start": "2026-03-26T09:00", "stop": "2026-03-26T10:00", "rrule": "FREQ=DAILY;BYHOUR=9,22;COUNT=4"}
    put(site, "w", NIGHTLY | twice_a_day)
    assert split(site, with_later=with_later).status == 200
    assert starts(site) == left


def test_the_first_period_and_all_later_ones_are_the_whole_window(site):
    put(site, "w", NIGHTLY)
    first = {"start": "2026-03-01T21:00:00Z", "with_later": True}
    assert split(site, **first, replacement=NIGHTLY | {"reason": "new"}).status == 200
    assert [(window["id"], window["reason"]) for window in site.data("GET", PATH)] == [("w", "new")]
    assert split(site, **first).json["data"] == []
    assert ids(site) == []


def test_a_rejected_split_changes_nothing(site):
    before = [put(site, "once", ONCE), put(site, "other", NIGHTLY | {"hosts": ["db1"]}), put(site, "w", NIGHTLY)]
    assert split(site, "once").json["field"] == "id"
    assert split(site, replacement=NIGHTLY).json["field"] == "replacement.rrule"
    assert split(site, replacement={"hosts": ["web1"]}).json["field"] == "stop"
    assert split(site, "other", role="web").status == 404
    assert split(site, role="web", replacement=ONCE | {"hosts": ["db1"]}).status == 403
    assert site.call("POST", f"{PATH}/w/split", {"start": SECOND_NIGHT}, headers={"If-Match": '"9"'}).status == 412
    assert sorted(site.data("GET", PATH), key=lambda window: window["id"]) == before


def test_a_blank_comment_is_rejected(site, db):
    put(site, "w", ONCE)
    alarm_id = db.alarms.insert_one(stored_alarm(1)).inserted_id
    blank = {"message": " \n"}
    bulk = {"action": "comment", "alarm_ids": [alarm_id], "parameters": blank}
    for path, body in (
        (f"{PATH}/w/comments", blank),
        (f"/alarms/{alarm_id}/comment", blank),
        ("/alarms/actions", bulk),
    ):
        assert site.call("POST", path, body).json.get("field") == "message", path
