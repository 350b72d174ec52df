"""Changes are reported through the API, and appear beside alarms and in their messages."""

import json
from contextlib import closing
from dataclasses import replace

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.core.recent_changes import build_changes
from canopsis.engines.notification_sender import recent_changes as lookup
from canopsis.notifiers.webhook import body_of
from canopsis.store import recent_changes
from tests.servers.store.clockwork import START
from tests.servers.store.paging_site import MINUTE, at
from tests.servers.store.test_inbound_formats import KEY, Site
from tests.servers.store.test_sender import NOW, Sending


@pytest.fixture
def site(mongodb, store):
    with closing(MongoDatabase(replace(mongodb.settings(), database=store.name))) as database:
        site = Site(database, store)
        site.web.add_role("scoped", ["*:*"], ["web*"])
        site.check(1, "web1/http")
        site.save("business-service", "shop", name="Shop", members=[{"entity": "web1/http"}])
        site.change("component:web1", parents=["component:switch"])
        site.change("resource:web1/http", business_services=["shop"], business_impact=1)
        yield site


def report(site, summary, minutes, **targets):
    return site.web.data("POST", "/changes", {"summary": summary, "at": at(minutes * MINUTE)} | targets)


def changes_of_alarm(site, role="reader"):
    return site.web.data("GET", f"/alarms/{site.alarm('web1/http')['_id']}/changes", role=role)


def test_an_alarm_has_the_changes_of_its_host_parents_and_business_services_from_two_hours_before(site):
    report(site, "too old", -121, hosts=["web1"])
    report(site, "firmware", -119, hosts=["switch"])
    report(site, "prices", -30, business_services=["shop"])
    report(site, "deployment", -5, hosts=["web1", "web2"])
    report(site, "another host", -5, hosts=["web2"])
    shown = [(change["name"], change["summary"]) for change in changes_of_alarm(site)]
    assert shown == [("web1", "deployment"), ("Shop", "prices"), ("switch", "firmware")]
    assert [change["summary"] for change in changes_of_alarm(site, "scoped")] == ["deployment"]


def test_an_old_warning_that_becomes_critical_also_has_the_changes_before_that(site):
    site.wait(600 * MINUTE)
    site.check(2, "web1/http")
    site.web.now = site.now
    for summary, minutes in (("reported late", 10), ("unrelated", 300), ("made it worse", 590)):
        report(site, summary, minutes, hosts=["web1"])
    assert [change["summary"] for change in changes_of_alarm(site)] == ["made it worse", "reported late"]


def test_a_repeated_report_is_stored_once_and_a_mistake_can_be_deleted(site):
    report(site, "deployment", -5, hosts=["web1"])
    [change] = report(site, "deployment", -5, hosts=["web1"])
    assert site.web.data("GET", "/changes?q=host:web1 deploy") == [change]
    assert site.web.data("GET", "/changes?host=web2") == []
    site.web.data("DELETE", f"/changes/{change['_id']}", role="admin")
    assert changes_of_alarm(site) == []
    assert site.db.audit.distinct("right") == ["recent_changes:create", "recent_changes:delete"]


def test_an_invalid_report_names_its_field_and_stores_nothing(site):
    mistakes = [
        ({"summary": " "}, 400, "summary"),
        ({"hosts": []}, 400, "hosts"),
        ({"hosts": ["web1", ""]}, 400, "hosts[1]"),
        ({"hosts": ["web1", "switch"]}, 403, "hosts[1]"),
        ({"business_services": ["shop"]}, 400, "business_services[0]"),
        ({"url": "javascript:alert(1)"}, 400, "url"),
        ({"at": at(60 * MINUTE)}, 400, "at"),
    ]
    for fields, status, field in mistakes:
        response = site.web.call("POST", "/changes", {"summary": "s", "hosts": ["web1"]} | fields, "scoped")
        assert (response.status, response.json["field"]) == (status, field)
    assert recent_changes.is_empty(site.db)


def test_a_pagerduty_change_names_a_host_or_a_business_service(site):
    links = [{"href": "ftp://ci.test"}, {"href": "https://ci.test/7"}]
    for source, timestamp in (("shop", "2037-10-23T21:50:00.000+0000"), ("web1", "yesterday")):
        payload = {"summary": "Deployed", "source": source, "timestamp": timestamp}
        site.request("/v2/change/enqueue", key="", json={"routing_key": KEY, "payload": payload, "links": links})
    shown = [(change["name"], change["t"], change["url"]) for change in changes_of_alarm(site)]
    assert shown == [("web1", START, "https://ci.test/7"), ("Shop", START - 10 * MINUTE, "https://ci.test/7")]


@pytest.fixture
def sending(store, monkeypatch):
    # A busy test machine must not look like a slow database.
    monkeypatch.setattr(lookup, "TIME_LIMIT", 30)
    sending = Sending(store, monkeypatch)
    sending.receiver()
    sending.rule(to=["room"])
    return sending


def deploy(db, minutes_ago):
    t, summary = NOW - minutes_ago * MINUTE, f"Deployed {minutes_ago}"
    recent_changes.add(db, build_changes({"component:web1": "web1"}, t=t, summary=summary, author="Ann"))


def send(sending, word="opened", after=2):
    sending.put("web1", word, created=NOW, updated=NOW)
    assert len(sending.after(after)) == 1
    return sending.last


def test_a_page_names_the_newest_changes_and_a_resolution_names_none(sending):
    assert "changes" not in json.loads(body_of(send(sending)))
    for minutes_ago in (5, 10, 70, 80):
        deploy(sending.db, minutes_ago)
    page = send(sending)
    assert page.details[-4:] == [
        "Changed: web1, 5m before the alarm: Deployed 5 (Ann)",
        "Changed: web1, 10m before the alarm: Deployed 10 (Ann)",
        "Changed: web1, 1h10m before the alarm: Deployed 70 (Ann)",
        "More changes: 1",
    ]
    assert len(json.loads(body_of(page))["changes"]) == 4
    assert "Deployed" not in send(sending, "resolve").text


def test_a_damaged_change_does_not_stop_a_page(sending):
    deploy(sending.db, 5)
    sending.db[recent_changes.COLLECTION].update_many({}, {"$unset": {"summary": True}})
    assert send(sending).changes == ()


def test_after_a_lookup_times_out_pages_skip_changes_for_a_minute(sending, monkeypatch):
    deploy(sending.db, 5)
    with monkeypatch.context() as patch:
        patch.setattr(lookup, "TIME_LIMIT", 1e-9)
        assert send(sending).changes == ()
    assert send(sending).changes == ()
    assert len(send(sending, after=MINUTE).changes) == 1


def test_a_site_without_changes_makes_one_query_for_a_burst_of_pages(sending, watched):
    sending.db, commands = watched
    for host in ("web1", "web2", "web3"):
        sending.put(host)
    assert len(sending.after()) == 3
    assert [command.get("find") for command in commands.sent].count(recent_changes.COLLECTION) == 1


@pytest.mark.parametrize(("role", "shown"), [("operator", ["web1", "switch"]), ("scoped", ["web1"]), ("pager", [])])
def test_a_page_by_hand_shows_only_the_changes_that_its_author_may_read(site, sending, role, shown):
    site.web.add_role("pager", ["alarms:*"], [])
    report(site, "firmware", -10, hosts=["switch"])
    report(site, "deployment", -5, hosts=["web1"])
    site.web.data("POST", f"/alarms/{site.alarm('web1/http')['_id']}/page", {"to": "room"}, role=role)
    site.wait(1)
    sending.now = site.now
    assert len(sending.after(MINUTE)) == 1
    assert [change.name for change in sending.last.changes] == shown
