"""A name means what it shows, and one that means nothing is rejected."""

import pytest

from tests.servers.references.company import CLUSTER, path_of_host

pytestmark = pytest.mark.quick

RULE = {"pattern": {"state": 2}, "to": ["contact:p-max"]}
OVERRIDE = {"stop": "2037-11-01T00:00:00Z"}


def test_labels_find_their_team_by_its_name_in_any_case_and_after_a_renaming(company):
    expected = company.raise_alerts()
    assert expected[f"{CLUSTER}/t-db"] == ["p-gus"]
    company.labels = {"t-db": "DATABASES", "t-net": "Network Ops", "t-web": "T-WEB"}
    assert company.raise_alerts() == expected

    company.require("PATCH", "/teams/t-net", {"name": "Connectivity"})
    assert company.raise_alerts() == expected


def test_patterns_hosts_and_schedules_store_the_id_of_a_name(company):
    company.require("PATCH", "/notification-rules/switches", {"pattern": {"team": "Network Ops"}})
    assert company.raise_alerts().get("sw1/disk") == ["p-chloe"]

    [host] = company.require("PATCH", path_of_host("db1"), {"team": "équipe web", "owner": "Ann Lee"})
    [schedule] = company.require("PATCH", "/report-schedules/weekly", {"team": "Network Ops"})
    [rule] = company.require("PUT", "/notification-rules/new", RULE | {"to": ["Ann Lee", "Team:Databases/Manager"]})
    assert (host["team"], host["owner"], schedule["team"]) == ("t-web", "p-ann", "t-net")
    assert rule["to"] == ["contact:p-ann", "team:t-db/manager"]


def test_a_search_finds_a_team_by_its_name(company):
    company.raise_alerts()
    alarms = company.require("GET", '/alarms?q=team:"network ops"')
    hosts = company.require("GET", "/hosts?team=Databases")
    assert ([alarm["component"] for alarm in alarms], [host["name"] for host in hosts]) == (["sw1"], ["db1"])


def test_a_reference_to_nothing_is_rejected_with_the_nearest_name(company):
    mistakes = {
        "Did you mean Databases?": ("PATCH", "/report-schedules/weekly", {"team": "Databses"}),
        "Did you mean alarms:read": ("PATCH", "/roles/r-guest", {"rights": ["alrams:read"]}),
        "Did you mean Network Ops?": ("PATCH", path_of_host("sw1"), {"team": "Netwrk Ops"}),
        "Did you mean Ann Lee?": ("PATCH", "/teams/t-db", {"members": ["Anne Lee"]}),
        "matches the name Databases": (
            "PUT",
            "/notification-rules/new",
            RULE | {"pattern": {"team": {"$regex": "^Data"}}},
        ),
        "already names the team Databases": ("PATCH", "/teams/t-net", {"name": "databases"}),
    }
    for expected, request in mistakes.items():
        assert expected in company.rejection(*request)


def test_parents_typed_on_one_line_make_no_phantom_host(company):
    assert "each parent on its own line" in company.rejection("PATCH", path_of_host("db1"), {"parents": ["sw1, web1"]})


def test_a_disabled_person_cannot_stand_in(company):
    company.require("PATCH", "/users/p-eve", {"enabled": False})
    error = company.rejection("POST", "/rotas/o-db/overrides", OVERRIDE | {"contact": "p-eve"})
    assert "Eve Santos cannot be paged" in error


def test_an_ambiguous_name_is_rejected_with_the_candidates(company):
    company.require("POST", "/contacts", {"id": "ann2", "name": "Ann Lee", "to": ["ann2@example.org"]})
    assert "is ambiguous. Use ann2 or p-ann." in company.rejection("PATCH", "/teams/t-web", {"manager": "ann lee"})


def test_a_scope_whose_last_line_is_deleted_from_a_file_covers_nothing(company):
    role = {"kind": "role", "id": "r-guest", "rights": ["alarms:read"], "facts": None}
    company.require("POST", "/config/apply", {"items": [role]})
    assert [right for right in company.find_rights() if right[0] == "guest"] == []


def test_an_undeclared_team_is_listed_and_passes_its_pages_on_until_it_is_declared(company):
    company.require("POST", "/entity-imports", [{"component": "db1", "team": "Storage", "parents": ["swich1"]}])
    company.labels["t-web"] = "Strage"
    paged = company.raise_alerts()
    assert paged["db1/disk"] == paged[f"{CLUSTER}/t-web"] == ["p-max"]
    listed = {
        (entry["kind"], entry["name"], entry["reason"]) for entry in company.require("GET", "/dangling-references")
    }
    assert listed == {
        ("hosts", "Storage", "undeclared"),
        ("alerts", "Strage", "undeclared"),
        ("hosts", "swich1", "unreported"),
    }

    company.require("POST", "/teams", {"id": "disks", "name": "storage", "members": ["p-max"]})
    assert company.get(path_of_host("db1"))["team"] == "disks"


def test_running_engines_follow_a_change_of_names(company):
    company.engines.check(0, "db1/disk")
    company.require("PATCH", "/teams/t-web", {"name": "Portal"})
    company.engines.wait(10)
    company.engines.check(2, "db1/disk", alert_fingerprint="full", alert_team="portal")
    alarm = company.engines.alarm("db1/disk")
    assert (alarm["team"], alarm["alerts"][0]["team"]) == ("t-db", "t-web")
