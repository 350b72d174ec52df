"""Edits of rotas and teams through the API and configuration files, and what the API says about stand-ins."""

import pytest
from msgspec import structs

from canopsis.core.notifications.recipients.directory import KINDS, Directory
from canopsis.runtime.context import StoreContext
from canopsis.store.access import users
from canopsis.store.live_rules import LiveDeclared
from tests.support.clocked import Clocked, at

NOW = at("2038-03-24T12:00:00Z")
OPS = {"kind": "rota", "id": "ops", "members": ["a", "b", "c"], "start": "2038-03-02T09:00"}
"""In its fourth week, so a is on call again."""

TONIGHT = {"start": "2038-03-24T17:00:00Z", "stop": "2038-03-25T08:00:00Z"}


@pytest.fixture
def site(database, db):
    site = Clocked(database, db, NOW)
    site.add_role("lead", ["on_call:*", "rotas:*"], [])
    people = [{"kind": "contact", "id": name, "name": name.upper(), "to": ["alarm:owner"]} for name in "abcd"]
    apply(site, *people, OPS)
    return site


def apply(site, *items):
    """Apply the items, and return what happened to each."""
    response = site.call("POST", "/config/apply", {"items": items}, "admin")
    assert response.status == 200, response.data
    return [change["action"] for change in response.json["data"][0]["changes"]]


def turns(site, rota="ops"):
    return "".join(shift["contacts"][0] for shift in site.data("GET", f"/rotas/{rota}/shifts"))


@pytest.mark.parametrize("way", ["file", "PUT", "PATCH"])
def test_a_new_member_does_not_change_who_is_on_call(site, way):
    edited = OPS | {"members": ["a", "b", "c", "d"]}
    if way == "file":
        apply(site, edited)
    else:
        site.data(way, "/rotas/ops", {name: edited[name] for name in ("members", "start")}, "admin")
    assert turns(site) == "abcda"
    assert apply(site, edited) == []


def test_an_export_of_an_edited_rota_gives_the_same_schedule_elsewhere_and_can_be_edited(site):
    layered = {"kind": "rota", "id": "ops", "layers": [{"members": ["a", "b", "c", "d"], "start": OPS["start"]}]}
    apply(site, layered)
    [exported] = site.data("GET", "/config?kind=rota&format=json", role="admin")[0]["items"]
    apply(site, exported | {"id": "copy"})
    assert turns(site, "copy") == turns(site) == "abcda"

    exported["layers"][0]["members"] = ["d", "a"]
    assert (apply(site, exported), apply(site, exported), turns(site)) == (["change"], [], "adada")


def test_a_team_names_a_day_and_a_night_rota(site):
    day = OPS | {"id": "day", "members": ["a"], "hours": ["08:00-20:00"]}
    night = OPS | {"id": "night", "members": ["b"], "hours": ["20:00-08:00"]}
    apply(site, day, night, {"kind": "team", "id": "net", "members": list("abcd"), "rota": ["day", "night"]})
    directory = Directory.of(LiveDeclared(KINDS).current(StoreContext(site.db, NOW)))
    paged = [directory.audience(["alarm:team"], ["team:net"], moment).people for moment in (NOW, NOW + 12 * 3600)]
    assert paged == [["A"], ["B"]]
    assert [duty["rota"] for duty in site.data("GET", "/on-call?team=net")] == ["day", "night"]

    apply(site, {"kind": "role", "id": "lead", "rights": ["on_call:*", "rotas:*"], "facts": ["team:net"]})
    assert [duty["rota"] for duty in site.data("GET", "/on-call", role="lead")] == ["day", "night"]
    assert [site.call("GET", f"/rotas/{rota}/layers", role="lead").status for rota in ("night", "ops")] == [200, 404]


def test_the_layers_show_their_own_turns_whatever_wins(site):
    weekend = {"name": "Weekend", "members": ["d"], "start": OPS["start"], "hours": ["Sat,Sun"]}
    apply(site, OPS | {"layers": [weekend | {"timezone": "Asia/Tokyo"}]})
    lowest, highest = site.data("GET", "/rotas/ops/layers")
    assert [turn["name"] for turn in lowest["turns"]] == ["A", "B"]
    saturday = {"start": at("2038-03-26T15:00Z"), "stop": at("2038-03-28T15:00Z"), "contact": "d", "name": "D"}
    assert (highest["name"], highest["turns"]) == ("Weekend", [saturday])


def test_handing_the_second_place_to_the_first_on_call_warns_that_it_changes_nothing(site):
    added = [site.data("POST", "/rotas/ops/overrides", {"contact": name, "place": 2} | TONIGHT)[0] for name in "ac"]
    assert [len(override.get("warnings", ())) for override in added] == [1, 0]


@pytest.mark.parametrize("state", ["away", "inactive"])
def test_a_stand_in_who_is_away_or_disabled_is_not_listed_as_standing_in(site, state):
    site.data("POST", "/rotas/ops/overrides", {"contact": "d", "place": 2} | TONIGHT)
    site.data("POST", "/absences", {"contact": "a", "replacement": "d"} | TONIGHT)
    if state == "away":
        site.data("POST", "/absences", {"contact": "d"} | TONIGHT)
    else:
        users.save(site.db, users.User(name="d", enabled=False))
    listed = [item for item in site.data("GET", "/absences") if item["replacement"] == "d"]
    listed += [item for item in site.data("GET", "/rotas/ops/overrides") if item["contact"] == "d"]
    assert {item.get("unavailable") for item in listed} == {state}


def test_somebody_who_loses_their_last_role_leaves_their_turn_to_the_next(site, db):
    users.save(db, users.User(name="a", roles=["operator"]))
    users.change(db, "a", lambda user: structs.replace(user, roles=[]))
    assert turns(site).startswith("b")


def test_a_rota_that_costs_too_much_work_is_rejected(site):
    def layer(number):
        hours = [f"{hour:02}:{number:02}-{hour:02}:{number + 2:02}" for hour in range(20)]
        return {"members": ["a", "b"], "start": OPS["start"], "every": "1h", "hours": hours, "timezone": "Asia/Tokyo"}

    response = site.call("PUT", "/rotas/busy", {"layers": [layer(number) for number in range(20)]}, "admin")
    assert (response.status, b"can change too often" in response.data) == (400, True)
    site.data("PUT", "/rotas/busy", {"layers": [layer(0), layer(30)]}, "admin")


def test_a_new_rota_takes_the_zone_of_the_site_and_keeps_it_when_that_changes(site):
    def set_zone(zone):
        apply(site, {"kind": "notification-settings", "id": "default", "timezone": zone})

    set_zone("Asia/Tokyo")
    apply(site, OPS | {"id": "new"})
    set_zone("Europe/Paris")
    assert apply(site, OPS, OPS | {"id": "new"}) == []
    assert [site.data("GET", f"/rotas/{name}")[0].get("timezone", "UTC") for name in ("ops", "new")] == [
        "UTC",
        "Asia/Tokyo",
    ]
