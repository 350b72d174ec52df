"""The upgrade stores ids in place of the names that 1.2.0 accepted, and lists what it cannot resolve."""

import pytest

from canopsis.core.entities.entity import id_of
from canopsis.core.health import HealthFacts, problems
from canopsis.core.references.names import index_rights
from canopsis.store import migrations
from canopsis.store.references.dangling import find_dangling
from canopsis.store.schema import META
from tests.servers.references.company import path_of_host


def store_unchecked(company, key, **fields):
    company.db["rules"].update_one({"_id": key}, {"$set": {f"rule.{name}": value for name, value in fields.items()}})


def give_team(company, host, team):
    company.db["entities"].update_one({"_id": id_of(host)}, {"$set": {"team": team}})


def upgrade(company):
    company.db[META].update_one({"_id": "schema"}, {"$set": {"version": 10}})
    migrations.ensure(company.db)


@pytest.mark.long
def test_names_become_ids_also_in_open_alarms_and_the_rest_is_listed(company):
    expected = company.raise_alerts()
    company.db["alarms"].update_many({"team": "t-net"}, {"$set": {"team": "Network Ops"}})
    company.db["alarms"].update_many({"alerts.team": "t-net"}, {"$set": {"alerts.0.team": "network ops"}})
    give_team(company, "sw1", "Network Ops")
    store_unchecked(company, "role/r-links", facts=['team:"Network Ops"'])
    store_unchecked(company, "notification-rule/switches", pattern={"team": {"$in": ["Network Ops", "network ops"]}})
    store_unchecked(company, "report-schedule/weekly", team="Databses")
    store_unchecked(company, "role/r-guest", rights=["alarms:read", "alrams:act"])
    rights = company.find_rights()

    upgrade(company)
    assert company.get("/notification-rules/switches")["pattern"] == {"team": {"$in": ["t-net"]}}
    assert company.get(path_of_host("sw1"))["team"] == "t-net"
    teams = {*company.db["alarms"].distinct("team"), *company.db["alarms"].distinct("alerts.team")}
    assert teams - {None, ""} == {"t-db", "t-net", "t-web"}
    assert (company.find_rights(), company.raise_alerts()) == (rights, expected)

    dangling = find_dangling(company.db, company.engines.now, index_rights(["alarms:read", "alarms:act"]))
    assert [problem.text() for problem in problems(HealthFacts(dangling=dangling))] == [
        "report schedule: team names the team Databses, which does not exist; did you mean Databases?",
        "role: rights[1] names the right alrams:act, which does not exist; did you mean alarms:act?",
    ]
    company.require("PATCH", "/report-schedules/weekly", {"every": "month"})


def test_a_spelling_that_a_scope_relies_on_stays_and_still_pages_its_team(company):
    give_team(company, "web1", "Databases")
    store_unchecked(company, "role/r-pages", facts=["team:Databases"])
    rights = company.find_rights()

    upgrade(company)
    company.require("POST", "/entity-imports", [{"component": "web1", "team": "Databases"}])
    company.require("PATCH", "/roles/r-pages", {"description": "Another field."})
    company.engines.restart()
    company.engines.check(2, "web1", team="Databases")
    assert company.engines.alarm("web1")["team"] == "t-db"
    assert company.find_rights() == rights
    [listed] = company.require("GET", "/dangling-references")
    assert (listed["name"], listed["reason"], listed["suggestions"]) == ("Databases", "spelling", ["t-db"])
