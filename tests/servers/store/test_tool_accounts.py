"""A tool has its own account, and a key that stops working is noticed. Requests go through the API into the engines."""

from datetime import UTC, datetime

import pytest

from canopsis.api.auth.providers.authkey import digest
from canopsis.api.backend import cache, source_names
from canopsis.store import migrations, rules, schema
from canopsis.store.access import key_sources, users
from canopsis.store.access.users import AuthKey, User
from tests.servers.store.test_inbound_formats import database  # noqa: F401 - a fixture
from tests.servers.store.test_source_health import ObservedSite
from tests.support.servers import eventually

PROMETHEUS = "/api/v1/sources/alertmanager/am1"
ALERT = {"alerts": [{"status": "firing", "labels": {"alertname": "DiskFull", "instance": "db1"}}]}
RECOVERY = {"alerts": [ALERT["alerts"][0] | {"status": "resolved"}]}
SETUP_KEY = "tool-1750000000000"
SECRET = "the-secret-that-set-up-printed"


class ToolSite(ObservedSite):
    def admin(self, method, path, body=None):
        return self.web.call(method, path, body, "admin")

    def add_tool(self, name="am1", **fields):
        return self.web.data("POST", "/tools", {"id": name} | fields, "admin")[0]["authkey"]

    def add_key(self, user="some-operator", **fields):
        return self.web.data("POST", "/keys", {"id": "prometheus", "user": user} | fields, "admin")[0]["authkey"]

    def send_with(self, key, *events):
        return self.request("/api/v1/events", key=key, json=list(events))

    def post_alert(self, key, path=PROMETHEUS):
        return self.request(path, key=key, json=ALERT).status_code

    def loss_alarms(self):
        self.wait(5)
        return sorted(name for name in self.states() if name.endswith("lost failures"))

    def store_setup_key(self, **owner):
        """Store a key as Set-up did in 1.2.0."""
        keys = [AuthKey(SETUP_KEY, digest(SECRET), "operator"), AuthKey("laptop", digest("her own"))]
        users.save(self.db, User(name="ann", authkeys=keys, **{"roles": ["admin"]} | owner))

    def upgrade(self, version=10):
        self.db[schema.META].update_one({"_id": "schema"}, {"$set": {"version": version}}, upsert=True)
        migrations.ensure(self.db)

    def await_sources(self, user, names):
        eventually(lambda: self.admin("GET", f"/users/{user}").json["data"][0]["connected_tools"] == names)


@pytest.fixture
def site(database, store, monkeypatch):  # noqa: F811 - a fixture
    # Changes to keys and roles take effect at once, instead of within three seconds.
    monkeypatch.setattr(cache.LookupCache.get, "__defaults__", (0.0,))
    return ToolSite(database, store)


def test_a_tool_gets_no_further_key_session_or_password(site):
    key = site.add_tool()
    assert site.request("/api/v1/me/keys", key=key, json={"id": "spare"}).status_code == 403
    assert site.request(f"/autologin/{key}", "GET", key="").status_code == 403
    assert site.admin("PATCH", "/users/am1", {"password": "a long password"}).status == 400


def test_a_tool_outlives_the_administrator_who_connected_it(site):
    key = site.add_tool()
    users.save(site.db, User(name="successor", roles=["admin"]))
    assert site.admin("DELETE", "/users/some-admin").status == 200
    assert site.post_alert(key) == 202


@pytest.mark.parametrize(
    "action",
    [
        {"event_type": "snooze"},
        {"event_type": "cancel"},
        {"event_type": "changestate", "state": 1},
        {"event_type": "group", "cause": "component:switch"},
        {"event_type": "downtime", "downtime_id": "1", "end": 4_000_000_000},
        {"event_type": "page", "recipients": "team:dba"},
    ],
    ids=lambda action: action["event_type"],
)
def test_a_tool_cannot_mute_or_page_with_an_event(site, action):
    site.check(2)
    response = site.send_with(site.add_tool(), site.event("web/disk", author="tool", **action))
    assert (response.status_code, response.json["field"]) == (400, "event_type")


def test_a_tool_acknowledges_only_the_alerts_of_its_own_source(site):
    key = site.add_tool()
    ack = {"event_type": "ack", "author": "tool", "own_alert_only": False, "extra": {"own_alert_only": False}}
    site.check(2, "own/disk")
    site.check(2, "foreign/disk", connector="nagios")
    site.check(2, "keyed/disk", connector="grafana", alert_fingerprint="g")
    site.check(2, "shared/disk")
    site.check(2, "shared/disk", connector="grafana", alert_fingerprint="g")
    acks = [site.event(f"{host}/disk", **ack) for host in ("own", "foreign", "shared")]
    assert site.send_with(key, *acks, site.event("keyed/disk", alert_fingerprint="g", **ack)).status_code == 202

    acknowledged = [host for host in ("own", "foreign", "keyed", "shared") if site.alarm(f"{host}/disk")["ack"]]
    marked = [alert["connector"] for alert in site.alarm("shared/disk")["alerts"] if alert.get("marks")]
    assert (acknowledged, marked) == (["own"], ["icinga"])


def test_a_tool_acknowledges_its_alert_in_the_format_of_pagerduty(site):
    key = site.add_tool()
    site.pagerduty("trigger", "d1", key=key)
    site.pagerduty("acknowledge", "d1", key=key)
    assert site.alarm("db1/Disk is full")["ack"]


def test_a_tool_that_names_another_tools_source_pages_under_its_own_name_until_it_is_given_that_one(site, monkeypatch):
    monkeypatch.setattr(source_names, "CACHE_TTL", 0.0)
    first, second = site.add_tool("am1"), site.add_tool("am2")
    assert [site.post_alert(first), site.post_alert(second)] == [202, 202]
    assert [tool["sources"] for tool in site.admin("GET", "/tools").json["data"]] == [
        ["alertmanager/am1"],
        ["alertmanager/am1@am2"],
    ]
    site.request(PROMETHEUS, key=second, json=RECOVERY)
    assert site.states() == {"db1/DiskFull": 2}

    assert site.admin("PATCH", "/tools/am2", {"sources": ["alertmanager/am1"]}).status == 200
    site.request(PROMETHEUS, key=second, json=RECOVERY)
    assert site.states() == {"db1/DiskFull": 0}


def test_the_successor_of_a_deleted_tool_ends_its_alerts(site):
    site.post_alert(site.add_tool("old"))
    site.admin("DELETE", "/tools/old")
    site.request(PROMETHEUS, key=site.add_tool("new"), json=RECOVERY)
    assert site.states() == {"db1/DiskFull": 0}


def test_tools_that_shared_a_source_before_the_upgrade_still_do(site):
    for name in ("am1", "am2"):
        users.save(site.db, User(name=name, roles=["send-only"], source="tool", authkeys=[AuthKey("k", digest(name))]))
        key_sources.add(site.db, digest(name), "connector:alertmanager/am1")
    site.upgrade(version=11)
    site.post_alert("am1")
    site.request(PROMETHEUS, key="am2", json=RECOVERY)
    assert site.states() == {"db1/DiskFull": 0}


def test_a_tool_cannot_mute_the_alarms_about_itself(site):
    key = site.add_tool()
    for _ in range(12):
        site.wait(60)
        site.send_with(key, site.event("web", state=0))
    site.wait(0)
    site.send_with(key, site.event("web", state="broken"))
    site.wait(200)
    names = ["poller1/icinga events", "poller1/icinga lost failures"]
    assert site.states() == dict.fromkeys(names, 2)
    for name in names:
        site.send_with(key, site.event(name, event_type="ack", author="tool"))
    site.send_with(key, site.event(names[1], state=0))
    assert [(site.alarm(name)["ack"], site.alarm(name)["state"]) for name in names] == [(None, 2)] * 2


def test_a_tool_cannot_take_the_name_of_a_user(site):
    assert site.admin("POST", "/tools", {"id": "some-reader"}).status == 409
    assert site.admin("DELETE", "/tools/some-reader").status == 404


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (("DELETE", "/keys/some-operator/prometheus"), "the key prometheus of some-operator was revoked"),
        (("DELETE", "/users/some-operator"), "the key prometheus of some-operator was revoked"),
        (("PATCH", "/users/some-operator", {"enabled": False}), "some-operator, whose login is disabled"),
        (None, "the key prometheus of some-operator has expired"),
    ],
    ids=["revoked", "deleted", "disabled", "expired"],
)
def test_a_post_with_a_key_that_has_ended_raises_the_alarm_of_its_source_and_reaches_a_person(site, change, reason):
    site.add_fallback()
    key = site.add_key(until=datetime.fromtimestamp(site.now + 600, UTC).isoformat())
    assert site.post_alert(key) == 202
    if change:
        assert site.admin(*change).status == 200
    else:
        site.wait(600)

    assert site.post_alert(key, f"{PROMETHEUS}?authkey={key}") == 401
    assert site.loss_alarms() == ["am1/alertmanager lost failures"]
    output = site.alarm("am1/alertmanager lost failures")["output"]
    assert (reason in output, "DiskFull" in output) == (True, True)
    assert site.sources()["alertmanager/am1"]["state"] == "losing"
    site.wait(20)
    assert site.fallback_subjects() == ["CRITICAL Failures from alertmanager/am1 are being lost"]


def test_a_source_whose_user_may_no_longer_send_gets_an_alarm(site):
    key = site.add_key()
    site.send_with(key, site.event("web", state=0))
    site.await_sources("some-operator", ["icinga/poller1"])
    site.admin("PATCH", "/users/some-operator", {"roles": ["reader"]})
    assert site.send_with(key, site.event("web", state=2)).status_code == 403
    assert site.loss_alarms() == ["poller1/icinga lost failures"]


def test_a_key_in_a_denied_body_is_not_stored(site):
    key = site.add_key()
    site.admin("PATCH", "/users/some-operator", {"enabled": False})
    assert site.pagerduty("trigger", "d1", summary=f"sent with {key}", key=key).status_code == 401
    assert site.loss_alarms() == ["some-operator/pagerduty lost failures"]
    assert key not in str(list(site.db.source_health.find()))


def test_neither_a_stranger_nor_a_reader_raises_an_alarm_with_a_key(site):
    site.post_alert(site.add_key())
    readers_key = site.add_key("some-reader")
    assert site.post_alert(readers_key) == 403
    site.admin("DELETE", "/keys/some-reader/prometheus")
    assert [site.post_alert(key) for key in (readers_key, "made-up")] == [401, 401]
    assert site.loss_alarms() == []
    assert site.sources()["alertmanager/am1"]["state"] == "ok"


def test_a_stolen_key_raises_no_alarm_of_other_sources_and_can_be_ignored(site):
    key = site.add_tool()
    site.post_alert(key)
    site.await_sources("am1", ["alertmanager/am1"])
    site.admin("DELETE", "/tools/am1")
    for number in range(3):
        site.post_alert(key, f"/api/v1/sources/grafana/g{number}")
    assert site.loss_alarms() == ["am1/api lost failures"]

    [revoked] = site.admin("GET", "/revoked-keys").json["data"]
    assert (revoked["user"], revoked["sources"], digest(key) in str(revoked)) == ("am1", ["alertmanager/am1"], False)
    assert site.admin("DELETE", f"/revoked-keys/{revoked['id']}").status == 200
    assert site.post_alert(key) == 401
    assert site.loss_alarms() == ["am1/api lost failures"]


def test_disabling_or_deleting_a_login_names_the_tools_that_it_cuts_off(site):
    site.post_alert(site.add_key())
    site.web.call("GET", "/alarms")
    site.await_sources("some-operator", ["alertmanager/am1", "some-operator/main"])
    disabled = site.admin("PATCH", "/users/some-operator", {"enabled": False}).json["data"][0]
    deleted = site.admin("DELETE", "/users/some-operator").json["data"][0]
    assert disabled["warnings"] == deleted["warnings"]
    assert "cut off: alertmanager/am1, some-operator/main" in deleted["warnings"][0]


def test_a_key_of_set_up_outlives_its_owner_after_the_upgrade_and_ends_the_alerts_that_it_opened(site):
    site.store_setup_key()
    site.pagerduty("trigger", "d1", key=SECRET)
    site.upgrade()
    site.upgrade()
    site.admin("DELETE", "/users/ann")
    assert site.pagerduty("resolve", "d1", key=SECRET).status_code == 202
    assert site.states() == {"db1/Disk is full": 0}
    assert site.post_alert("her own") == 401


def test_a_moved_key_keeps_its_rights_until_it_is_narrowed(site):
    def statuses():
        reads = [site.request(f"/api/v1/{path}", "GET", SECRET).status_code for path in ("contacts", "users")]
        return [site.post_alert(SECRET), *reads]

    def to_narrow():
        listed = site.admin("GET", "/tools?needs_narrowing=true").json["data"]
        return [(tool["id"], tool["moved_from"], tool["needs_narrowing"]) for tool in listed]

    site.store_setup_key()
    site.add_tool()
    site.upgrade()
    assert (statuses(), to_narrow()) == ([202, 200, 403], [(SETUP_KEY, "ann", True)])
    assert site.admin("POST", f"/tools/{SETUP_KEY}/narrow").json["data"][0]["needs_narrowing"] is False
    assert (statuses(), to_narrow()) == ([202, 403, 403], [])


def test_neither_moving_nor_narrowing_widens_a_scope(site):
    site.web.add_role("web-team", ["*:*"], ["web"])
    site.store_setup_key(roles=["web-team"])
    site.upgrade()
    site.admin("POST", f"/tools/{SETUP_KEY}/narrow")
    events = [site.event("web", state=2), site.event("db", state=2), site.event("web", event_type="snooze")]
    assert [site.send_with(SECRET, event).status_code for event in events] == [202, 400, 400]


def test_the_upgrade_does_not_revive_the_key_of_a_disabled_login(site):
    site.store_setup_key(enabled=False)
    site.upgrade()
    assert site.post_alert(SECRET) == 401


def test_a_custom_role_with_the_name_of_the_new_one_keeps_its_scope(site):
    site.web.add_role("send-only", ["events:create"], ["web"])
    site.upgrade()
    statuses = [
        site.web.call("POST", "/events", site.event(host, state=2), "send-only").status for host in ("web", "db")
    ]
    assert (statuses, rules.get(site.db, "role", "send-only")) == ([202, 400], None)
