"""The problems by cause, the hosts with their health, teams, and the contacts of users."""

import time

import pytest

from canopsis.api.auth.providers.authkey import digest
from canopsis.core.entities.entity import id_of
from canopsis.store import alarms, entities
from canopsis.store.access import users
from canopsis.store.access.users import AuthKey, User
from tests.support.web import stored_alarm

API = "/api/v1"
NOW = time.time()
PARENTS = {"sw": [], "web1": ["sw"], "web2": ["sw"], "quiet": [], "imported": []}


@pytest.fixture(scope="module", autouse=True)
def _stored(site_db):
    """An acknowledged switch with a new problem behind it, and a warning elsewhere."""
    for host, parents in PARENTS.items():
        shared = {
            "component": host,
            "created": NOW - 7200,
            "connectors": [] if host == "imported" else ["connector:a/b"],
        }
        site_db[entities.COLLECTION].insert_many(
            [
                shared | {"_id": id_of(host), "type": "component", "name": host, "parents": [*map(id_of, parents)]},
                shared | {"_id": id_of(host, "disk"), "type": "resource", "name": "disk", "parents": [id_of(host)]},
            ]
        )
    behind = {"cause": {"alarm_id": "sw", "name": "sw", "by": "parent", "detail": "sw", "via": "sw"}}
    for number, (key, host, service, state, marks) in enumerate(
        [
            ("sw", "sw", None, 2, {"ack": {"author": "ann", "message": "", "t": NOW}, "output": "secret"}),
            ("a", "web1", None, 3, behind),
            ("b", "web1", "disk", 2, behind),
            ("c", "web2", "disk", 1, {}),
        ]
    ):
        opened = {"type": "stateinc", "t": NOW - 600, "author": "", "message": "", "value": state, "e": key}
        fields = {"entity_id": id_of(host, service), "component": host, "resource": service, "state": state}
        history = {"_id": key, "created": NOW - 600, "steps": [opened]}
        site_db[alarms.COLLECTION].insert_one(stored_alarm(number) | fields | history | marks)


def as_role(web, site_db, name, **role):
    assert web.call("PUT", f"{API}/roles/{name}", body=role).status == 201
    users.save(site_db, User(name=name, roles=[name], authkeys=[AuthKey("main", digest(f"the key of {name}"))]))

    def get(path):
        return web.call("GET", f"{API}/{path}", None, headers={"X-Canopsis-Authkey": f"the key of {name}"})

    return get


def names(response):
    return [row["name"] for row in response.json["data"]]


def test_problems_are_counted_by_root_cause_with_the_worst_state_of_the_group(web):
    page = web.get(f"{API}/problems").json
    assert [(x["name"], x["state"], x["unhandled"], x["is_handled"]) for x in page["data"]] == [
        ("sw", 2, 2, True),
        ("web2/disk", 1, 1, False),
    ]
    assert [page[name] for name in ("total", "alarms", "critical", "warning")] == [2, 3, 1, 1]


def test_the_alarm_trend_has_an_entry_for_each_of_24_hours(web):
    hours = web.get(f"{API}/alarm-trend").json["data"]
    assert (len(hours), sum(hour["opened"] for hour in hours)) == (24, 4)


def test_hosts_that_are_down_come_first(web):
    hosts = web.get(f"{API}/hosts").json["data"]
    assert [(x["name"], x["state"], x["services"]["ok"], x["children"]) for x in hosts] == [
        ("sw", 2, 1, 2),
        ("web1", 3, 0, 0),
        ("web2", 0, 0, 0),
        ("imported", None, 0, 0),
        ("quiet", 0, 1, 0),
    ]


@pytest.mark.parametrize(
    ("query", "found"),
    [
        ("root=true", "sw"),
        ("parent=sw", "web1 web2"),
        ("problems=false&sort=-name", "quiet imported"),
        ("start=1&limit=1", "web1"),
    ],
)
def test_hosts_are_filtered_sorted_and_paged(web, query, found):
    assert names(web.get(f"{API}/hosts?{query}")) == found.split()


def test_a_timeline_begins_when_the_host_was_first_known(web):
    host, disk = web.get(f"{API}/host-timeline?host=web2&from=-1d").json["data"]
    assert (host["service"], [interval["state"] for interval in host["intervals"]]) == (None, [0])
    assert [(interval["start"], interval["state"]) for interval in disk["intervals"]] == [
        (NOW - 7200, 0),
        (NOW - 600, 1),
    ]


def test_a_host_that_no_tool_has_reported_on_has_no_availability(web):
    [report] = web.get(f"{API}/availability?entity_id=component:imported").json["data"]
    assert (report["availability"], report["seconds"]["ok"]) == (None, 0)


def test_a_scope_hides_other_hosts_and_the_output_of_a_cause_outside_it(web, site_db):
    get = as_role(web, site_db, "web1", rights=["*:read"], perimeter=["web1"])
    assert [(problem["name"], problem["output"]) for problem in get("problems").json["data"]] == [("sw", "")]
    assert sum(bucket["opened"] for bucket in get("alarm-trend").json["data"]) == 2
    assert (names(get("hosts")), get("host-timeline?host=sw").status, get("setup").status) == (["web1"], 404, 403)


def test_the_health_of_hosts_needs_the_right_to_read_alarms(web, site_db):
    get = as_role(web, site_db, "inventory", rights=["entities:read"])
    assert [get(path).status for path in ("entities", "hosts", "host-timeline?host=sw")] == [200, 403, 403]


def test_changing_a_users_name_and_mail_address_updates_their_contact(web):
    path = f"{API}/users/dee@corp"
    web.call("PUT", path, body={"full_name": "Dee"})
    assert "the user dee@corp has no valid mail address" in web.post(f"{path}/contact", None, "admin").json["detail"]
    web.call("PATCH", path, body={"mail": "dee@example.org"})
    assert [web.post(f"{path}/contact", None, "admin").status for _ in range(2)] == [201, 200]
    web.call("PATCH", f"{API}/contacts/dee_corp", body={"to": ["dee@example.org", "pager@example.org"]})
    web.call("PATCH", path, body={"full_name": "Dee Lee", "mail": "lee@example.org"})
    [contact] = web.get(f"{API}/contacts/dee_corp").json["data"]
    assert (contact["name"], contact["to"]) == ("Dee Lee", ["lee@example.org", "pager@example.org"])
    assert web.get(f"{API}/setup").json["data"][0]["needs_mail_server"]


def test_a_team_needs_its_contacts_and_keeps_them_from_being_deleted_or_forming_a_circle(web):
    team, eve = {"id": "net", "members": ["eve"]}, f"{API}/contacts/eve"
    assert web.post(f"{API}/teams", team, "admin").json["field"] == "members[0]"
    web.call("PUT", eve, body={"to": ["alarm:owner"]})
    assert web.post(f"{API}/teams", team, "admin").status == 201
    assert "in use by team net" in web.call("DELETE", eve).json["detail"]
    assert "would create the cycle" in web.call("PUT", eve, body={"to": ["team:net"]}).json["detail"]
