"""A source whose failures are lost gets an alarm. Requests go through the API into the real engines."""

import json

import pytest

from canopsis.api.http.call import EXTENSION
from canopsis.store import source_health
from tests.servers.store.test_inbound_formats import KEY, Site, database  # noqa: F401 - a fixture

ALARM = "poller1/icinga lost failures"


class ObservedSite(Site):
    def wait(self, seconds):
        """Save the counts first, as each process does every ten seconds."""
        api = self.web.client.application.extensions[EXTENSION]
        api.counting.flush(api.backend.database)
        source_health.save(self.db, self.observed.take())
        super().wait(seconds)
        self.web.now = self.now

    def post(self, *events, role="operator", query=""):
        status = self.web.call("POST", f"/events{query}", list(events), role).status
        self.wait(5)
        return status

    def lose_failure(self, name="db/disk", **fields):
        assert self.post(self.event(name, state="broken", output="disk is full", **fields)) == 400

    def add_fallback(self):
        self.save("receiver", "boss", notifier="webhook", settings={"url": "http://127.0.0.1/"})
        self.save("notification-settings", "default", fallback=["boss"])

    def fallback_subjects(self):
        return [message["subject"] for message in self.db.notifications.find({"rule": "(safety check)"})]

    def sources(self, role="reader"):
        return {source["name"]: source for source in self.web.data("GET", "/source-health", role=role)}


@pytest.fixture
def site(database, store):  # noqa: F811 - a fixture
    site = ObservedSite(database, store)
    site.check(0)
    return site


def test_a_failure_that_is_rejected_beside_others_opens_an_alarm_that_quotes_it(site):
    assert site.post(site.event("web", state=0), site.event("db/disk", state="broken", output="disk is full")) == 207
    alarm, source = site.alarm(ALARM), site.sources()["icinga/poller1"]
    for part in ("db/disk broken: disk is full", "state: 'broken' is not valid", "Correct what the source sends"):
        assert part in alarm["output"]
    assert (alarm["state"], source["state"], source["alarm_id"]) == (2, "losing", alarm["_id"])
    site.wait(5)
    counts = {row["outcome"]: row["count"] for row in site.sources()["icinga/poller1"]["outcomes"]}
    assert counts == {"accepted": 2, "rejected": 1}
    assert site.entity("component:poller1") is None


def test_every_route_reports_a_body_that_it_cannot_convert(site):
    broken = '{"connector": "icinga", "connector_name": "poller1", "output": "a "quote""}'
    named = ("alertmanager", "generic", "zabbix-connector", "gateway")
    for path in ("/api/v1/events", "/v2/enqueue", "/v2/alerts", *(f"/api/v1/sources/{kind}/x" for kind in named)):
        body = broken if path.endswith("events") else json.dumps({"routing_key": KEY, "alerts": 1})
        assert site.request(path, data=body, content_type="application/json").status_code == 400
    assert site.request("/api/v1/sources/grafana/x", data="x", content_type="image/png").status_code == 415
    site.wait(5)
    expected = ["poller1/icinga", "some-operator/pagerduty", "some-operator/opsgenie"]
    expected += ["x/alertmanager", "x/generic", "x/zabbix", "x/gateway", "x/grafana"]
    assert site.states() == {f"{name} lost failures": 2 for name in expected}
    assert KEY not in str(list(site.db[source_health.COLLECTION].find()))


def test_a_valid_failure_in_a_rejected_atomic_request_is_lost_too(site):
    site.post(site.event("db", state=2), site.event("", state=0), query="?atomic=true")
    assert "db critical" in site.alarm(ALARM)["output"]


def test_harmless_rejections_and_drops_open_no_alarm(site):
    site.save("event-filter", "noise", pattern={"component": "noisy"}, type="drop")
    site.post(site.event("noisy", state=2), site.event("", state=0), site.event("", event_type="perf"))
    site.lose_failure(connector_name="first-try")
    assert site.request("/api/v1/sources/alertmanager/x", key="wrong", json=1).status_code == 401
    site.wait(5)
    site.post(site.event("web", state=0, connector_name="first-try"))
    assert site.states() == {}
    assert [source["state"] for source in site.sources().values()] == ["warning", "warning"]


def test_the_hosts_team_is_paged_when_failures_are_ignored_because_of_a_slow_clock(site):
    site.add_fallback()
    site.change("component:web", team="shop")
    site.save("notification-rule", "shop", pattern={"team": "shop", "state": 2}, to=["boss"])
    for _ in range(3):
        assert site.alarms(ALARM) == []
        site.post(site.event("web/disk", state=2, timestamp=site.now - 3600))
    site.wait(60)
    assert "Correct the clock" in site.alarm(ALARM)["output"]
    assert site.db.notifications.distinct("rule") == ["shop"]


def test_duplicate_failures_raise_a_source_alarm_only_if_their_entity_has_no_alarm(site):
    failure = site.event("web/disk", state=2, event_id="fixed", timestamp=site.now)
    for _ in range(4):
        site.post(failure)
    assert site.alarms(ALARM) == []
    site.check(0)
    site.wait(61)
    for _ in range(3):
        site.post(failure)
    assert "the same event_id, fixed" in site.alarm(ALARM)["output"]


def test_the_fallback_is_notified_once_an_hour_until_somebody_acknowledges(site):
    site.add_fallback()
    counts = []
    for number in range(7):
        site.lose_failure()
        site.wait(20)
        site.restart()
        counts.append(len(site.fallback_subjects()))
        if number == 3:
            site.act("ack", ALARM)
        site.wait(1180)
    assert counts == [1, 1, 1, 2, 2, 2, 2]
    assert site.fallback_subjects()[0] == "CRITICAL Failures from icinga/poller1 are being lost"


def test_the_alarm_ends_after_an_hour_without_a_loss_or_when_a_person_resolves_it(site):
    site.lose_failure()
    site.act("resolve", ALARM, alarm_id=site.alarm(ALARM)["_id"])
    site.wait(60)
    assert (site.states(), source_health.find_lost_failures(site.db, site.now)) == ({}, [])
    site.lose_failure()
    site.check(0)
    site.wait(3500)
    assert site.states() == {ALARM: 2}
    site.wait(100)
    assert (site.alarm(ALARM)["state"], site.sources()["icinga/poller1"]["state"]) == (0, "ok")


def test_a_scope_hides_other_sources_and_samples(site):
    site.web.add_role("dba", ["events:read"], ["db"])
    site.check(0, connector_name="other")
    site.lose_failure()
    [source] = site.sources("dba").values()
    texts = [row["sample"] and row["sample"]["text"] for row in source["outcomes"]]
    assert (texts, source["alarm_id"]) == ([None, "db/disk broken: disk is full"], None)


def test_made_up_names_are_limited_and_do_not_crowd_out_a_known_source(site, monkeypatch):
    monkeypatch.setattr(source_health, "MAX_UNREGISTERED", 2)
    site.post(*(site.event("db", state=9, connector_name=name) for name in ("a", "b", "c", "poller1")))
    assert (list(site.sources()), site.states()) == (["icinga/poller1", "icinga/a", "icinga/b"], {ALARM: 2})


def test_no_sample_is_stored_of_an_entity_that_was_deleted_meanwhile(site):
    site.db.entities.delete_one({"_id": "resource:web/disk"})
    site.wait(5)
    assert site.sources()["icinga/poller1"]["outcomes"] == []
