"""A major incident from its declaration to its review, through the API and the engines."""

import pytest
from msgspec import structs

from canopsis.store import alarms, notifications, recent_changes, status_pages
from canopsis.store.business_services import history, sums
from canopsis.store.history import event_log
from canopsis.store.incidents import collection, entries
from canopsis.store.runbooks import runs
from tests.servers.store.paging_site import at

pytestmark = pytest.mark.long

DAY = 86_400
UPDATE = {"page": "acme", "title": "Orders fail", "message": "We are looking into it."}
TO_BOB = {"role": "communicator", "to": "contact:bob"}


def test_declaring_twice_from_one_cause_gives_one_incident(site):
    bodies = [{"alarms": [site.alarm(name)["_id"]]} for name in ("web1", "sw1", "db1")]
    assert [site.call("POST", "/incidents", body).status for body in bodies] == [201, 200, 200]
    [incident] = site.data("GET", "/incidents")
    assert (incident["title"], incident["lead"]) == ("sw1", "some-operator")
    assert site.hosts(f"/incidents/{incident['_id']}") == ["sw1", "db1", "web1"]


def test_two_simultaneous_declarations_give_one_incident(site, monkeypatch):
    add = collection.add

    def add_after_a_colleague(db, incident):
        assert add(db, structs.replace(incident, id="first"))
        return add(db, incident)

    monkeypatch.setattr(collection, "add", add_after_a_colleague)
    assert site.declare("sw1") == "/incidents/first"


def test_a_cause_that_appears_later_joins_the_incident_of_its_follower(site):
    site.check(2, "mail1", parents=["sw2"])
    path = site.declare("mail1")
    site.check(2, "sw2")
    site.run(10, step=5)
    assert site.declare("sw2") == path
    assert site.hosts(path) == ["mail1", "sw2"]


def test_an_alarm_is_in_one_open_incident_and_can_be_moved(site):
    first, second = site.declare("sw1"), site.declare(title="Slow orders")
    alarm_id = site.alarm("sw1")["_id"]
    assert site.call("POST", f"{second}/alarms", {"alarms": [alarm_id]}).status == 409
    site.data("DELETE", f"{first}/alarms/{alarm_id}")
    assert (site.hosts(first), site.labels(first)) == ([], ["Declared", "Alarm removed: sw1"])
    site.data("POST", f"{second}/alarms", {"alarms": [alarm_id]})

    site.data("PATCH", second, {"phase": "resolved"})
    assert site.declare("sw1") not in (first, second)
    assert site.call("PATCH", second, {"phase": "monitoring"}).status == 409


def test_an_incident_mutes_nothing_and_only_a_person_resolves_it(site):
    site.check(2, "mail1")
    path = site.declare("mail1")
    assert site.run(60, step=20) == ["ann@example.org mail1 opened"]
    site.check(0, "mail1")
    site.run(1200, step=600)
    assert (site.alarm("mail1")["open"], site.data("GET", path)[0]["open"]) == (False, True)


def test_a_role_pages_whoever_is_on_call_although_the_alarm_is_muted(site):
    site.act("ack", "sw1")
    site.act("snooze", "sw1", duration=3600)
    site.save("maintenance-window", "work", hosts=["sw1"], start=at(0), stop=at(3600))
    site.wait(1)
    assert all(site.alarm("sw1")[mark] for mark in ("ack", "snooze", "maintenance"))
    site.save("rota", "support", members=["bob"], start="2037-01-05T09:00:00Z")
    path = site.declare("sw1")
    site.data("POST", f"{path}/roles", {"role": "communicator", "to": "rota:support"})
    assert site.run(20, step=10) == ["bob@example.org sw1 opened"]
    assert site.data("GET", path)[0]["communicator"] == "Bob Stone"
    assert "| Notified: sw1 | bob@example.org |" in site.review(path)


def test_without_an_alarm_a_role_is_paged_by_one_that_ends_with_the_incident(site):
    path = site.declare(title="Wrong prices")
    site.data("POST", f"{path}/roles", TO_BOB)
    [(recipient, alarm)] = [line.removesuffix(" opened").split(" ", 1) for line in site.run(10, step=5)]
    assert (recipient, site.alarm(alarm)["output"]) == (
        "bob@example.org",
        "Bob Stone is now the communicator of a major incident (severity 2): Wrong prices",
    )
    site.data("PATCH", path, {"phase": "resolved"})
    assert site.alarm(alarm)["state"] == 0


def test_a_role_is_not_given_to_somebody_who_cannot_be_paged(site):
    path = site.declare("sw1")
    assert site.call("POST", f"{path}/roles", TO_BOB | {"to": "contact:nobody"}).status == 400
    assert site.call("POST", f"{path}/roles", TO_BOB, "scribe").status == 403
    site.is_broker_down = True
    assert site.call("POST", f"{path}/roles", TO_BOB).status == 503
    assert site.data("GET", path)[0]["communicator"] == ""


def test_no_note_host_or_author_reaches_the_page_or_the_feed(site):
    path = site.declare("sw1")
    site.data("POST", f"{path}/notes", {"message": "The intern pulled the plug"})
    site.data("POST", f"{path}/roles", TO_BOB)
    assert site.call("POST", f"{path}/updates", UPDATE | {"title": ""}).status == 400
    assert site.call("POST", f"{path}/updates", UPDATE, "scribe").status == 403
    site.data("POST", f"{path}/updates", UPDATE)
    for url in ("/status-page/acme", "/status-page/acme/feed"):
        text = site.web.client.get(url).text
        assert UPDATE["message"] in text
        assert [phrase for phrase in ("the plug", "sw1", "web1", "some-operator", "Bob Stone") if phrase in text] == []


def test_updates_continue_one_public_incident_by_either_route(site):
    path = site.declare("sw1")
    site.data("PATCH", path, {"phase": "identified"})
    services = [{"business_service": "shop", "state": "degraded"}]
    [first] = site.data("POST", f"{path}/updates", UPDATE | {"services": services})
    assert (first["phase"], first["services"]) == ("identified", services)
    site.data("POST", "/status-pages/acme/updates", {"incident": first["incident"], "message": "Nearly there."})
    [last] = site.data("POST", f"{path}/updates", {"page": "acme", "phase": "resolved", "message": "Fixed."})
    assert (last["incident"], last["title"]) == (first["incident"], "Orders fail")
    assert site.labels(path).count("Published: Acme") == 3
    assert site.data("GET", "/incidents?open=true") == []


def test_a_user_with_a_scope_sees_only_their_alarms_also_in_the_review(site):
    for name in ("web1", "db1"):
        site.act("comment", name, output=f"no console on {name}")
    path = site.declare("web1", role="web")
    assert site.declare("db1") == path
    assert site.hosts(path, "web") == ["web1"]
    assert "no console on web1" in site.review(path, "web")

    foreign = ["sw1", "on db1", "PING lost", "Shop", "ann@"]
    urls = ("/incidents", path, f"{path}/timeline", f"{path}/review")
    for role, expected in (("operator", foreign), ("web", [])):
        text = str([site.data("GET", url, role=role) for url in urls])
        assert [phrase for phrase in foreign if phrase in text] == expected


def test_an_incident_is_visible_to_a_scope_that_has_one_of_its_alarms(site):
    path, foreign_id = site.declare("sw1"), site.alarm("sw1")["_id"]
    assert [len(site.data("GET", "/incidents", role=role)) for role in ("web", "mail")] == [1, 0]
    assert [site.call("POST", f"{path}/notes", {"message": "m"}, role).status for role in ("web", "mail")] == [201, 404]
    assert site.call("POST", "/incidents", {"alarms": [foreign_id]}, "mail").status == 400
    assert site.call("DELETE", f"{path}/alarms/{foreign_id}", role="web").status == 404
    assert ["Notified: sw1" in site.labels(path, role) for role in ("operator", "scribe")] == [True, False]


def test_the_review_is_complete_after_its_events_have_expired(site):
    site.save(
        "runbook", "switch", name="Dead switch", pattern={"component": "sw1"}, steps=[{"text": "Check the power"}]
    )
    path = site.declare("sw1")
    site.data("POST", f"{path}/notes", {"message": "Spare | <b>ordered</b>"})
    site.data("POST", f"{path}/updates", UPDATE)
    site.data("POST", "/changes", {"hosts": ["sw1"], "summary": "Firmware 9.1"})
    [run] = site.data("POST", "/runs", {"alarm_id": site.alarm("sw1")["_id"], "runbook": "switch"})
    site.data("POST", f"/runs/{run['_id']}/steps/1/tick")
    site.act("ack", "sw1", output="on my way")
    site.run(59, step=59)
    site.checks(0, "web1", "sw1")
    site.run(60, step=20)
    site.data("PATCH", path, {"phase": "resolved"})
    site.check(0, "db1")
    site.run(4000, step=2000)

    review = site.review(path)
    expected = [
        "- **Duration**: 3m\n\n## Cause\n\n## Actions\n\n",
        "| Shop | 2m | 0s | 0s | 0s |",
        "| Critical: sw1 | icinga.poller1 | PING lost |",
        "| Notified: sw1 | ann@example.org |",
        r"| Note | some-operator | Spare \| \<b\>ordered\</b\> |",
        "| Published: Acme | some-operator | Orders fail: We are looking into it. |",
        "| Firmware 9.1 |",
        "| Runbook step done: sw1 | some-operator | Check the power |",
        "| Acknowledged: sw1 | ann | on my way |",
        "| Resolved: sw1 |",
        "| db1 | 2037-10-23 22:00:04 | 2037-10-23 22:03:04 | unreachable |",
    ]
    assert [phrase for phrase in expected if review.count(phrase) != 1] == [], review
    assert collection.find_due_ids(site.db, site.now + DAY) == []

    expiring = [module.COLLECTION for module in (alarms, event_log, notifications, recent_changes, runs, sums)]
    for name in (*expiring, history.INTERVALS, status_pages.UPDATES):
        site.db[name].delete_many({})
    site.now += 800 * DAY
    # Any change makes it copy again.
    site.data("PATCH", path, {})
    assert site.review(path) == review

    site.data("DELETE", path, role="admin")
    assert site.db[entries.COLLECTION].count_documents({}) == 0


def test_a_storm_is_copied_in_several_passes_and_up_to_the_limits(site, monkeypatch):
    for name, limit in (("FOLLOWERS_PER_PASS", 2), ("MAX_FOLLOWERS", 7), ("MAX_ENTRIES_OF_KIND", 3)):
        monkeypatch.setattr(f"canopsis.store.incidents.copying.{name}", limit)
    path = site.declare("sw1")
    site.checks(2, *(f"app{number}" for number in range(9)), parents=["sw1"])
    for number in range(5):
        site.act("comment", "sw1", output=f"comment {number}")
    site.act("ack", "sw1")
    site.run(20, step=10)
    [incident], labels = site.data("GET", path), site.labels(path)
    assert (len(incident["alarms"]), incident["truncated"]) == (8, True)
    assert (labels.count("Comment: sw1"), labels.count("Acknowledged: sw1")) == (3, 1)


def test_a_damaged_incident_does_not_stop_the_others(site):
    path = site.declare("sw1")
    site.db[collection.COLLECTION].insert_one({"_id": "damaged", "copy_at": 0})
    site.act("ack", "sw1")
    site.wait(10)
    assert "Acknowledged: sw1" in site.labels(path)
    assert site.skipped("reports") == ["major incident damaged"]


def test_invalid_input_is_rejected_with_the_name_of_its_field(site):
    path = site.declare("sw1")
    requests = {
        "title": ("POST", "/incidents", {"title": " "}),
        "severity": ("PATCH", path, {"severity": 4}),
        "began": ("PATCH", path, {"began": "2040-01-01T00:00:00Z"}),
        "business_services[0]": ("PATCH", path, {"business_services": ["wiki"]}),
        "message": ("POST", f"{path}/notes", {"message": ""}),
        "page": ("POST", f"{path}/updates", UPDATE | {"page": "other"}),
        "to": ("POST", f"{path}/roles", {"role": "lead", "to": "ann@example.org"}),
    }
    assert [site.call(*request).json["field"] for request in requests.values()] == list(requests)


def latest_update(site, page="acme"):
    return site.data("GET", f"/status-pages/{page}/updates")[0]


def test_resolving_an_incident_resolves_it_on_its_page_once(site):
    path = site.declare("sw1")
    site.data("POST", f"{path}/updates", UPDATE)
    for _ in range(2):
        site.wait(1)
        assert site.data("PATCH", path, {"phase": "resolved", "public_message": "Fixed."})[0]["ongoing_on"] == []
    updates = site.data("GET", "/status-pages/acme/updates")
    assert [(update["phase"], update["message"]) for update in updates[:-1]] == [("resolved", "Fixed.")]


def test_an_incident_that_is_resolved_without_the_right_to_publish_names_its_pages(site):
    path = site.declare("sw1")
    site.data("POST", f"{path}/updates", UPDATE)
    assert site.data("PATCH", path, {"phase": "resolved"}, "scribe")[0]["ongoing_on"] == ["acme"]
    site.data("POST", f"{path}/updates", {"page": "acme", "message": "Fixed."})
    assert site.data("GET", path)[0]["ongoing_on"] == []


def test_deleting_an_incident_never_leaves_it_ongoing_on_its_page(site):
    path = site.declare("sw1")
    site.data("POST", f"{path}/updates", UPDATE)
    site.wait(1)
    assert site.call("DELETE", path, role="scribe").status == 403
    site.data("DELETE", path, role="admin")
    assert latest_update(site)["phase"] == "resolved"


def test_an_update_from_the_page_moves_the_incident_and_its_other_pages(site):
    services = [{"business_service": "shop", "name": "Shop"}]
    site.save("status-page", "staff", title="Staff", access="private", services=services)
    path = site.declare("sw1")
    [first] = site.data("POST", f"{path}/updates", UPDATE)
    site.data("POST", f"{path}/updates", UPDATE | {"page": "staff"})

    def publish_on_page(phase):
        site.wait(1)
        update = {"incident": first["incident"], "phase": phase, "message": "News."}
        site.data("POST", "/status-pages/acme/updates", update)
        return site.data("GET", path)[0]

    assert (publish_on_page("resolved")["open"], latest_update(site, "staff")["phase"]) == (False, "resolved")
    reopened = publish_on_page("monitoring")
    assert (reopened["phase"], reopened["resolved_on"]) == ("monitoring", ["staff"])


def test_a_resolved_public_incident_is_reopened_only_on_request(site):
    path = site.declare("sw1")
    site.data("POST", f"{path}/updates", UPDATE | {"phase": "resolved"})
    site.data("PATCH", path, {"phase": "monitoring"})
    site.wait(1)
    assert site.call("POST", f"{path}/updates", UPDATE).json["field"] == "phase"
    site.data("POST", f"{path}/updates", UPDATE | {"phase": "monitoring"})
    assert site.data("GET", path)[0]["resolved_on"] == []
