"""Edits that would widen somebody's access, or lose something, are rejected or get a warning."""

import pytest

from canopsis.api.login_settings import OidcSettings
from canopsis.store import write_back
from tests.support.clocked import Clocked, at

DB_ROLE = {"kind": "role", "id": "db", "rights": ["alarms:*"], "facts": ["team:db"]}


@pytest.fixture
def site(database, db):
    site = Clocked(database, db, at("2038-03-24T12:00:00Z"))
    items = [{"kind": "contact", "id": "bob", "to": ["alarm:owner"]}, {"kind": "team", "id": "db", "members": ["bob"]}]
    site.data("POST", "/config/apply", {"items": [*items, DB_ROLE]}, "admin")
    return site


def plan(site, *items):
    return site.data("POST", "/config/plan", {"items": items}, "admin")[0]


@pytest.mark.parametrize(
    ("issuer", "roles"), [("https://accounts.google.com", []), ("https://sso.example.org", ["reader"])]
)
def test_the_default_role_does_not_apply_where_anybody_can_open_an_account(issuer, roles):
    assert OidcSettings(issuer=issuer, client_id="canopsis", default_role="reader").roles_of([]) == roles


def test_a_scope_beside_the_role_operator_is_reported_as_void(site):
    [user] = site.data("PUT", "/users/ann", {"roles": ["operator", "db"]}, "admin")
    assert "because they also have the role operator" in user["warnings"][0]


def test_a_plan_says_that_a_role_without_its_scope_covers_every_host(site):
    [change] = plan(site, {"kind": "role", "id": "db", "rights": ["alarms:*"]})["changes"]
    assert "the role covers every host" in change["warnings"][0]


def test_a_plan_warns_of_the_same_mistakes_as_a_test_of_the_files(site):
    rule = {"kind": "notification-rule", "id": "slow", "pattern": {"state": 2}, "to": ["team:db"], "after": 15}
    assert "rule slow: after: 15 means seconds" in plan(site, rule)["warnings"][0]


def test_a_scheduled_report_takes_the_site_of_a_host_and_no_other(site):
    site.data("POST", "/entities", {"component": "db1", "infos": {"site": "paris"}}, "admin")
    site.data("PUT", "/mail-servers/default", {"host": "smtp.example.org", "sender": "c@example.org"}, "admin")
    schedule = {"to": ["boss@example.org"]}
    assert site.data("PUT", "/report-schedules/a", schedule | {"site": "Paris"}, "admin")[0]["site"] == "paris"
    response = site.call("PUT", "/report-schedules/b", schedule | {"site": "Pariss"}, "admin")
    assert (response.status, b"paris" in response.data) == (400, True)


def test_a_write_back_rule_stays_while_it_has_downtimes_in_its_tool(site, db):
    settings = {"url": "https://icinga.example.org:5665", "user": "canopsis", "password": "s3cret"}
    rule = {"pattern": {"connector": "icinga"}, "notifier": "write-back-icinga", "settings": settings}
    site.data("PUT", "/notification-rules/icinga", rule, "admin")
    db[write_back.COLLECTION].insert_one({"rule": "icinga", "window": "move"})
    for method, body in (("DELETE", None), ("PATCH", {"enabled": False})):
        response = site.call(method, "/notification-rules/icinga", body, "admin")
        assert (response.status, b"would stay in the tool: move" in response.data) == (400, True)
    db[write_back.COLLECTION].delete_many({})
    site.data("DELETE", "/notification-rules/icinga", role="admin")
