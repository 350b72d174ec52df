"""Alertmanager silences as maintenance windows, with a real database and a fake clock."""

import pytest

from canopsis.api.compatibility import silences
from canopsis.store.maintenance.windows import current
from tests.support.clocked import Clocked, at

NOW = at("2026-03-25T12:00:00Z")
WINDOWS = "/maintenance-windows"
TEAM = {"name": "team", "value": 'a"b.*', "isRegex": True, "isEqual": True}
WEB1 = {"name": "instance", "value": "web1", "isRegex": False, "isEqual": True}
SILENCE = {"matchers": [TEAM, WEB1], "endsAt": "2026-03-25T14:00:00Z", "createdBy": "ann", "comment": "new disk"}
LATER = {"startsAt": "2026-03-25T13:00:00Z"}


@pytest.fixture
def site(database, db):
    made = Clocked(database, db, NOW)
    made.add_role("web", ["*:read", "alarms:act", "maintenance_windows:*"], ["web*"])
    made.add_role("acting", ["alertmanager:read", "alarms:act"], [])
    made.add_role("looking", ["*:read", "alarms:act"], [])
    return made


def add(site, silence, role="operator"):
    response = site.call("POST", "/api/v2/silences", silence, role)
    assert response.status == 200, response.data
    return response.json["silenceID"]


def shown(site, name):
    return site.call("GET", f"/api/v2/silence/{name}").json


def times(site, name):
    silence = shown(site, name)
    return silence["status"]["state"], silence["startsAt"][11:16], silence["endsAt"][11:16]


def listed(site, query="", role="reader"):
    return [silence["id"] for silence in site.call("GET", f"/api/v2/silences?{query}", role=role).json]


def test_a_silence_is_pending_then_active_then_expired_and_listed_for_five_days(site):
    made = add(site, SILENCE | LATER)
    assert {name: shown(site, made)[name] for name in SILENCE if name != "endsAt"}.items() <= SILENCE.items()
    for hours, state in ((0, "pending"), (1, "active"), (2, "expired")):
        site.now = NOW + hours * 3600
        assert (times(site, made), listed(site)) == ((state, "13:00", "14:00"), [made])
    site.now += 5 * 86_400
    assert listed(site) == []


@pytest.mark.parametrize("when", [{}, LATER])
def test_a_silence_can_be_expired_twice(site, when):
    made = add(site, SILENCE | when)
    site.now += 600
    for _ in range(2):
        assert site.call("DELETE", f"/api/v2/silence/{made}").status == 200
        assert times(site, made) == ("expired", "12:10" if when else "12:00", "12:10")


def test_editing_a_silence_keeps_its_id_unless_that_would_rewrite_the_past(site):
    made = add(site, SILENCE | {"startsAt": "2020-01-01T00:00:00Z"})
    site.now += 600
    assert add(site, shown(site, made) | {"endsAt": "2026-03-25T15:00:00Z"}) == made
    assert times(site, made) == ("active", "12:00", "15:00")
    other = add(site, shown(site, made) | {"matchers": [WEB1]})
    assert (times(site, made), times(site, other)) == (("expired", "12:00", "12:10"), ("active", "12:10", "15:00"))
    [window] = site.data("GET", f"{WINDOWS}/{other}")
    assert (window["hosts"], "pattern" in window) == (["web1"], False)


def test_editing_updates_a_pending_silence_in_place_and_recreates_an_expired_one(site):
    made = add(site, SILENCE | LATER)
    assert add(site, shown(site, made) | {"matchers": [TEAM]}) == made
    assert shown(site, made)["matchers"] == [TEAM]
    site.call("DELETE", f"/api/v2/silence/{made}")
    assert times(site, add(site, SILENCE | {"id": made})) == ("active", "12:00", "14:00")
    assert times(site, made)[0] == "expired"


def test_maintenance_windows_appear_as_silences_and_keep_their_targets_on_update(site):
    site.data("PUT", f"{WINDOWS}/hosts", {"hosts": ["web1", "a.b"], "type": "pause"})
    site.data("PUT", f"{WINDOWS}/paris", {"pattern": {"infos.site": "paris"}, "stop": SILENCE["endsAt"]})
    assert shown(site, "hosts")["matchers"] == [WEB1 | {"value": r"web1|a\.b", "isRegex": True}]
    assert shown(site, "hosts")["endsAt"].startswith("9999")
    assert (listed(site, "filter=instance=a.b"), listed(site, "filter=instance=aXb")) == (["hosts"], [])
    assert add(site, shown(site, "paris") | {"comment": "longer"}) == "paris"
    [window] = site.data("GET", f"{WINDOWS}/paris")
    assert (window["pattern"], window["reason"]) == ({"infos.site": "paris"}, "longer")


def test_silence_matchers_are_updated_when_its_maintenance_window_changes_targets(site):
    made = add(site, SILENCE)
    site.data("PATCH", f"{WINDOWS}/{made}", {"pattern": None, "hosts": ["web1"]})
    assert shown(site, made)["matchers"] == [WEB1]


def test_expiring_a_recurring_window_ends_one_period_and_editing_it_is_rejected(site):
    daily = {"start": "2026-03-01T11:00:00Z", "stop": "2026-03-01T13:00:00Z", "rrule": "FREQ=DAILY"}
    site.data("PUT", f"{WINDOWS}/daily", daily | {"hosts": ["web1"]})
    assert site.call("POST", "/api/v2/silences", shown(site, "daily")).status == 400
    assert [site.call("DELETE", "/api/v2/silence/daily").status for _ in range(2)] == [200, 409]
    assert (times(site, "daily")[0], shown(site, "daily")["startsAt"][:10]) == ("pending", "2026-03-26")


def test_silences_are_no_way_around_the_rights_and_the_scope_for_windows(site):
    wide, own = add(site, SILENCE), add(site, SILENCE | {"matchers": [WEB1]}, "web")
    assert (listed(site, role="web"), listed(site, role="acting")) == ([own], [])
    for role, status in (("web", 404), ("acting", 404), ("looking", 403)):
        assert site.call("DELETE", f"/api/v2/silence/{wide}", role=role).status == status
        assert site.call("POST", "/api/v2/silences", SILENCE | {"id": wide}, role).status == status
        assert site.call("POST", "/api/v2/silences", SILENCE, role).status == 404
    assert site.call("POST", "/api/v2/silences", SILENCE | {"id": own}, "web").status == 403
    assert [(window["rev"], window["active"]) for window in site.data("GET", WINDOWS)] == [(1, True)] * 2


def test_a_polled_list_is_read_once_and_follows_edits_and_the_clock(site, monkeypatch):
    def states():
        return [silence["status"]["state"] for silence in site.call("GET", "/api/v2/silences").json]

    reads = []
    monkeypatch.setattr(silences, "current", lambda *arguments: reads.append(1) or current(*arguments))
    assert states() == []
    add(site, SILENCE | {"startsAt": "2026-03-25T12:01:00Z", "endsAt": "2026-03-25T12:02:00Z"})
    for seconds, expected in ((0, ["pending"]), (60, ["active"]), (120, ["expired"])):
        for later in (0, 59):
            site.now = NOW + seconds + later
            assert states() == expected
    assert len(reads) == 4

    site.now = NOW + 120 + silences.EXPIRED_RETENTION - 1
    assert states() == ["expired"]
    site.now += 1
    assert states() == []
