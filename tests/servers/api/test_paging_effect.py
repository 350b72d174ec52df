"""A plan, and the preview of a request, say what a change does to paging."""

import time
from contextlib import closing
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from msgspec import to_builtins

from canopsis.api.backend.database import MongoDatabase
from canopsis.api.http.call import Call
from canopsis.cli import config as command
from canopsis.core.business_services.business_service import SOURCE
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.dry_run.scenario import SampleAlert
from canopsis.core.paging_effect import text
from canopsis.core.paging_effect.periods import coming_days
from canopsis.core.paging_effect.seen_alerts import collect_conditions
from canopsis.core.paging_effect.versions import VersionPair
from canopsis.store import alarms, dry_run, entities, paging_effect, rules
from canopsis.store.access import audit, users
from canopsis.store.history import event_log
from tests.support.clocked import Clocked
from tests.support.config_site import send, write_client_conf
from tests.support.seen_alarms import store_alarms
from tests.support.servers import eventually
from tests.support.web import DOCUMENT, key_of

DAY = 86_400
MAIL = {"kind": "mail-server", "id": "default", "host": "smtp.invalid", "sender": "canopsis@example.org"}
ANN = {"kind": "contact", "id": "ann", "name": "Ann", "to": ["ann@example.org"], "user": "some-reader"}
BOB = {"kind": "contact", "id": "bob", "name": "Bob", "to": ["bob-pager"]}
EVE = {"kind": "contact", "id": "eve", "name": "Eve", "to": ["eve@example.org"]}
PAGER = {"kind": "receiver", "id": "bob-pager", "notifier": "mail", "settings": {"to": ["bob@example.org"]}}
CHAT = {"kind": "receiver", "id": "chat", "notifier": "slack", "settings": {"url": "https://chat.invalid/secret"}}
ROTA = {"kind": "rota", "id": "web", "name": "Web", "members": ["ann"], "start": "2025-01-06T09:00:00Z"}
TEAM = {"kind": "team", "id": "dba", "name": "Databases", "members": ["bob"], "rota": "dba"}
WEB_RULE = {"kind": "notification-rule", "id": "web", "pattern": {"tags": "route:web"}, "to": ["rota:web"]}
TEAM_RULE = {"kind": "notification-rule", "id": "teams", "pattern": {"team": {"$exists": True}}, "to": ["alarm:team"]}
FALLBACK = {"kind": "notification-settings", "id": "default", "fallback": ["contact:eve"]}
DBA_ROTA = ROTA | {"id": "dba", "name": "DBA", "members": ["bob"]}
SITE = [MAIL, ANN, BOB, EVE, PAGER, CHAT, ROTA, DBA_ROTA, TEAM, WEB_RULE, TEAM_RULE, FALLBACK]
SEEN = [
    {"alertname": "Down", "instance": "web1", "route": "web"},
    {"alertname": "Down", "instance": "web2", "route": "web"},
    {"alertname": "Slow", "instance": "web1", "route": "web", "severity": "warning"},
    {"alertname": "Locks", "instance": "db1", "team": "dba"},
]


@pytest.fixture(scope="module")
def documents(web, site_db):
    """What the site has stored at the start of each test, by collection."""
    assert send(web, "apply", SITE).refused == []
    store_alarms(site_db, SEEN, time.time() - DAY)
    names = (rules.COLLECTION, alarms.COLLECTION, event_log.COLLECTION, users.COLLECTION)
    return {name: list(site_db[name].find()) for name in names}


@pytest.fixture(autouse=True)
def _site(site_db, documents):
    site_db[entities.COLLECTION].delete_many({})
    for name, stored in documents.items():
        site_db[name].delete_many({})
        site_db[name].insert_many(stored)


def plan(web, *items, **options):
    result = send(web, "plan", list(items), **options)
    assert result.refused == []
    return result.effect


def preview(web, method, path, body=None, role="admin"):
    request = {"method": method, "path": f"/api/v1/{path}", "body": body}
    response = web.post("/api/v1/paging-effect", request, role)
    assert response.status == 200, response.json
    return response.json["data"][0]


def changes(effect):
    """Return a line for each change of alerts, in a plan or a preview. A loss begins with an exclamation mark."""
    rows = effect["alerts"] if isinstance(effect, dict) else to_builtins(effect)["alerts"]

    def names(recipients):
        return "+".join(one["name"] + ("(fallback)" if one["is_fallback"] else "") for one in recipients) or "nobody"

    return [
        f"{'!' * row['is_loss']}{'+'.join(row['names'])}: {names(row['before'])} > {names(row['after'])}"
        for row in rows
    ]


def fields(item):
    return {name: value for name, value in item.items() if name != "kind"}


def test_the_plan_shows_that_a_mistyped_label_stops_a_teams_pages(web, tmp_path, monkeypatch, capsys):
    write_client_conf(web)
    monkeypatch.setenv("CANOPSIS_PREFIX", str(web.prefix))
    file = tmp_path / "web.yml"
    file.write_text("{kind: notification-rule, id: web, pattern: {tags: route=web}, to: ['rota:web']}")
    assert command.main(["plan", str(file)]) == 0
    assert (
        "On call now:\n"
        "    rule web: Ann\n"
        "Alerts that lose their last person:\n"
        "  ! Down, Slow (warning, critical; 3 alarms)\n"
        "      Ann → nobody\n"
    ) in capsys.readouterr().out


@pytest.mark.parametrize(
    ("items", "expected"),
    [
        pytest.param([WEB_RULE | {"to": ["contact:eve"]}], ["Down+Slow: Ann > Eve"], id="other recipient"),
        pytest.param([WEB_RULE | {"to": ["chat"]}], ["!Down+Slow: Ann > chat"], id="only a chat room"),
        pytest.param([WEB_RULE | {"enabled": False}], ["!Down+Slow: Ann > nobody"], id="disabled rule"),
        pytest.param([WEB_RULE | {"description": "Shop"}], [], id="description"),
        pytest.param([ANN | {"name": "Anna"}], [], id="renamed person"),
        pytest.param(
            [WEB_RULE | {"pattern": {"tags": "route:web", "state": 2}}], ["!Slow: Ann > nobody"], id="critical only"
        ),
        pytest.param(
            [WEB_RULE | {"escalate": [{"after": "2h", "to": ["contact:eve"]}]}],
            ["Down+Slow: Ann > Ann+Eve"],
            id="further step",
        ),
        pytest.param(
            [WEB_RULE | {"id": "first", "priority": 1, "final": True, "to": [], "nobody": True}],
            ["!Down+Slow: Ann > nobody"],
            id="earlier rule takes them",
        ),
        pytest.param([ROTA | {"members": ["eve"]}], ["Down+Slow: Ann > Eve"], id="rota"),
        pytest.param([ANN | {"to": ["contact:eve"]}], ["Down+Slow: Ann > Eve"], id="contact"),
        pytest.param([TEAM | {"rota": "web"}], ["Locks: Bob > Ann"], id="team"),
        pytest.param([TEAM | {"name": "Storage"}], [], id="renamed team"),
        pytest.param([PAGER | {"notifier": "log", "settings": {}}], ["!Locks: Bob > Bob (log)"], id="receiver"),
        pytest.param(
            [{"kind": "event-filter", "id": "noise", "type": "drop", "pattern": {"component": {"$like": "*2"}}}],
            ["!Down: Ann > nobody"],
            id="event filter",
        ),
        pytest.param(
            [{"kind": "event-filter", "id": "noise", "type": "drop", "pattern": {"severity": "warning"}}],
            ["!Slow: Ann > nobody"],
            id="event filter on a field that alarms lack",
        ),
        pytest.param(
            [{"kind": "delay-rule", "id": "wait", "pattern": {"resource": "Locks"}, "problem_delay": "3h"}],
            ["Locks: Bob > Bob"],
            id="delay rule",
        ),
        pytest.param(
            [{"kind": "maintenance-window", "id": "off", "type": "pause", "hosts": ["db1"]}],
            ["!Locks: Bob > nobody"],
            id="window without an end",
        ),
    ],
)
def test_a_plan_shows_which_alerts_change_hands(web, items, expected):
    effect = plan(web, *items)
    assert changes(effect) == expected
    assert effect.needs_confirmation == any(line.startswith("!") for line in expected)


def test_a_plan_without_items_that_page_has_no_effect(web):
    assert plan(web, {"kind": "heartbeat", "id": "backup", "every": "1d"}) is None


def test_moving_alerts_to_a_new_rule_loses_nobody(web):
    effect = plan(web, WEB_RULE | {"id": "shop"}, TEAM_RULE, prune=True)
    assert (changes(effect), effect.needs_confirmation) == ([], False)
    assert "No alert of the last 30 days changes hands (4 alarms)." in text.describe_effect(effect)


def test_shorter_hours_of_a_rota_show_the_new_gaps_and_the_alerts_that_fall_back(web):
    effect = plan(web, ROTA | {"hours": ["Mon-Fri"]})
    assert {(gap.kind, gap.id, gap.is_new) for gap in effect.gaps} == {
        ("rota", "web", True),
        ("notification-rule", "web", True),
    }
    assert changes(effect) == ["!Down+Slow: Ann > Eve(fallback)"]
    for hours in (effect.gaps[0].hours, effect.alerts[0].hours):
        assert datetime.fromtimestamp(hours.start, UTC).weekday() >= 5
        assert datetime.fromtimestamp(hours.stop, UTC).strftime("%a %H:%M") == "Mon 00:00"


def test_gaps_that_a_rota_already_has_need_no_confirmation(web):
    send(web, "apply", [ROTA | {"hours": ["Mon-Fri"]}])
    effect = plan(web, ROTA | {"hours": ["Mon-Fri"], "members": ["bob"]})
    assert [(gap.id, gap.is_new) for gap in effect.gaps] == [("web", False)]
    assert not effect.needs_confirmation


@pytest.mark.parametrize(("broken", "intact"), [("Mon-Fri", "Sat,Sun"), ("Sat,Sun", "Mon-Fri")])
def test_a_rule_is_checked_in_its_own_hours_whatever_the_time_is_now(web, broken, intact):
    rule = WEB_RULE | {"timezone": "UTC"}
    assert send(web, "apply", [rule | {"hours": [broken]}, rule | {"id": "other", "hours": [intact]}]).refused == []
    effect = plan(web, rule | {"hours": [broken], "pattern": {"tags": "route:www"}})
    assert changes(effect) == ["!Down+Slow: Ann > nobody"]
    assert (datetime.fromtimestamp(effect.alerts[0].hours.start, UTC).weekday() >= 5) == (broken == "Sat,Sun")


def test_deleting_the_filter_that_adds_the_routing_tag_is_a_loss(web, site_db):
    tagging = {"id": "tag", "type": "enrich", "pattern": {"component": "shop1"}}
    send(web, "apply", [tagging | {"kind": "event-filter", "actions": [{"type": "tags", "add": ["route:web"]}]}])
    store_alarms(site_db, [{"alertname": "Cart", "instance": "shop1"}], time.time() - DAY)
    assert changes(preview(web, "DELETE", "event-filters/tag")) == ["!Cart: Ann > nobody"]


@pytest.mark.parametrize(
    ("labels", "rule"),
    [
        pytest.param({"instance": "shop1"}, {"type": "change_entity", "component": "shop"}, id="name"),
        pytest.param(
            {"instance": "shop", "severity": "warning"},
            {"type": "enrich", "actions": [{"type": "set", "field": "state", "value": 2}]},
            id="state",
        ),
        pytest.param(
            {"instance": "shop", "env": "lab"},
            {"type": "enrich", "actions": [{"type": "tags", "remove": ["env:lab"]}]},
            id="removed tag",
        ),
    ],
)
def test_deleting_a_filter_that_replaces_what_a_rule_reads_is_a_loss(web, site_db, labels, rule):
    pattern = {"component": "shop", "state": 2, "tags": {"$ne": "env:lab"}}
    paging = WEB_RULE | {"id": "shop", "pattern": pattern, "to": ["contact:eve"]}
    replacing = rule | {"kind": "event-filter", "id": "fix", "pattern": {"component": labels["instance"]}}
    assert send(web, "apply", [paging, replacing]).refused == []
    # The newer alarm looks the same, but does not depend on the filter.
    store_alarms(site_db, [labels | {"alertname": "Cart"}], time.time() - 2 * DAY)
    store_alarms(site_db, [{"alertname": "Other", "instance": "shop"}], time.time() - DAY)
    assert changes(preview(web, "DELETE", "event-filters/fix")) == ["!Cart: Eve > nobody"]


@pytest.mark.parametrize(
    ("method", "body", "expected"),
    [
        ("PATCH", {"team": None}, ["!Disk: Bob > nobody"]),
        ("PATCH", {"tags": ["route:web"]}, ["Disk: Bob > Ann+Bob"]),
        ("PATCH", {"enabled": False}, ["!Disk: Bob > nobody"]),
        ("PATCH", {"infos": {"rack": "7"}}, []),
        ("DELETE", None, ["!Disk: Bob > nobody"]),
    ],
)
def test_the_edit_of_a_host_shows_what_happens_to_the_alerts_of_its_services(web, site_db, method, body, expected):
    assert web.post("/api/v1/entities", {"component": "db7", "team": "dba"}, "admin").status == 201
    store_alarms(site_db, [{"alertname": "Disk", "instance": host} for host in ("db7", "db8")], time.time() - DAY)
    stored = list(site_db[entities.COLLECTION].find())
    assert changes(preview(web, method, "entities/component:db7", body)) == expected
    assert list(site_db[entities.COLLECTION].find()) == stored


def test_a_member_that_leaves_a_business_service_loses_the_rule_of_that_service(web, site_db):
    shop = {"kind": "business-service", "id": "shop", "members": [{"pattern": {"component": {"$like": "app*"}}}]}
    rule = WEB_RULE | {"id": "shop", "pattern": {"business_services": "shop"}, "to": ["contact:eve"]}
    assert send(web, "apply", [shop, rule]).refused == []
    store_alarms(site_db, [{"alertname": f"Job{n}", "instance": f"app{n}"} for n in range(3)], time.time() - DAY)
    fewer = shop | {"members": [{"entity": "app0/Job0"}, {"entity": "app2/Job2"}]}
    assert changes(plan(web, fewer)) == ["!Job1: Eve > nobody"]


def test_a_business_service_without_its_team_pages_nobody(web, site_db):
    shop = {"kind": "business-service", "id": "shop", "members": [{"entity": "app1"}], "team": "dba"}
    assert send(web, "apply", [shop]).refused == []
    store_alarms(site_db, [SampleAlert(event=SOURCE | {"resource": "shop", "state": 2, "team": "dba"})], time.time())
    assert changes(plan(web, shop | {"team": ""})) == ["!shop: Bob > nobody"]
    assert changes(preview(web, "DELETE", "business-services/shop")) == ["!shop: Bob > nobody"]


def test_a_mapper_is_tried_on_the_payloads_of_the_tests_that_it_had(web):
    test = {"payload": {"host": "ups1", "owner": "dba"}, "events": [{"component": "ups1"}]}
    mapped = {"component": "{{ host }}", "resource": "Battery", "state": 2}
    mapper = {"kind": "mapper", "id": "ups", "pattern": {"host": {"$exists": True}}, "tests": [test]}
    assert send(web, "apply", [mapper | {"fields": mapped | {"alert_team": "{{ owner }}"}}]).refused == []
    assert changes(plan(web, mapper | {"fields": mapped})) == ["!Battery: Bob > nobody"]
    assert changes(preview(web, "DELETE", "mappers/ups")) == ["!Battery: Bob > nobody"]


def test_a_host_that_no_silence_rule_watches_any_more_loses_its_page(web, site_db):
    rule = {
        "kind": "silence-rule",
        "id": "up",
        "pattern": {"component": {"$like": "db*"}},
        "after": "5m",
        "team": "dba",
    }
    assert send(web, "apply", [rule]).refused == []
    watch = {"watch": {"after": 300, "state": 2, "rule": "up"}, "team": "dba", "rule_team": "dba", "type": "component"}
    site_db[entities.COLLECTION].insert_many({"_id": f"component:{host}"} | watch for host in ("db1", "db2"))
    assert changes(plan(web, rule | {"after": "10m"})) == []
    assert changes(plan(web, rule | {"pattern": {"component": "db1"}})) == ["!db2: Bob > nobody"]
    assert changes(plan(web, rule | {"team": ""})) == ["!db1+db2: Bob > nobody"]


def test_one_row_of_a_lookup_table_moves_only_its_host(web, site_db):
    table = {"kind": "table", "id": "owners", "rows": {f"app{number}": {"team": "dba"} for number in range(9)}}
    lookup = {"type": "lookup", "table": "owners", "key": "{{ component }}", "fields": {"team": "alert_team"}}
    rule = {"kind": "event-filter", "id": "own", "type": "enrich", "pattern": {"component": {"$like": "app*"}}}
    assert send(web, "apply", [table, rule | {"actions": [lookup]}]).refused == []
    store_alarms(site_db, [{"alertname": f"Job{n}", "instance": f"app{n}"} for n in range(9)], time.time() - DAY)
    del table["rows"]["app4"]
    assert changes(plan(web, table)) == ["!Job4: Bob > nobody"]


@pytest.mark.parametrize("has_events", [True, False])
def test_each_alert_of_an_open_alarm_is_tried_by_itself(web, site_db, has_events):
    both = [{"alertname": "Shared", "instance": "lb", "route": route} for route in ("web", "db")]
    send(web, "apply", [WEB_RULE | {"id": "db", "pattern": {"tags": "route:db"}, "to": ["contact:bob"]}])
    store_alarms(site_db, both, time.time() - 40 * DAY, resolved=False)
    if not has_events:
        site_db[event_log.COLLECTION].delete_many({})
    assert changes(preview(web, "DELETE", "notification-rules/web")) == ["!Down+Shared+Slow: Ann > nobody"]


def test_the_priority_of_an_alert_that_has_ended_still_counts(web, site_db):
    urgent = WEB_RULE | {"id": "urgent", "pattern": {"priority": "P1"}, "to": ["contact:eve"]}
    send(web, "apply", [urgent])
    alerts = [{"alertname": f"Rank{rank}", "instance": "x", "priority": f"P{rank}"} for rank in (3, 1, 2)]
    store_alarms(site_db, alerts, time.time() - DAY)
    assert changes(preview(web, "DELETE", "notification-rules/urgent")) == ["!Rank1: Eve > nobody"]


def test_the_states_of_an_ended_alarm_count_after_its_events_have_expired(web, site_db):
    site_db[event_log.COLLECTION].delete_many({})
    assert changes(plan(web, WEB_RULE | {"pattern": {"tags": "route:web", "state": 2}})) == ["!Slow: Ann > nobody"]


def test_alarms_that_ended_long_ago_are_left_out(web, site_db):
    store_alarms(site_db, [{"alertname": "Old", "instance": "web9", "route": "web"}], time.time() - 31 * DAY)
    assert changes(preview(web, "DELETE", "notification-rules/web")) == ["!Down+Slow: Ann > nobody"]


def test_a_damaged_alarm_makes_the_check_incomplete_and_does_not_stop_it(web, site_db):
    store_alarms(site_db, [{"alertname": "Odd", "instance": "web9", "route": "web"}], time.time() - DAY)
    assert site_db.alarms.update_many({"component": "web9"}, {"$set": {"status": "damaged", "team": "x"}}).matched_count
    effect = preview(web, "DELETE", "notification-rules/web")
    assert (effect["is_complete"], changes(effect)) == (False, ["!Down+Slow: Ann > nobody"])


def test_alarms_that_no_rule_tells_apart_are_tried_once(site_db, monkeypatch):
    pods = [{"alertname": "Crash", "instance": f"pod{number}", "route": "web"} for number in range(50)]
    store_alarms(site_db, pods, time.time() - DAY)
    draft = ConfigDraft(
        items={("notification-rule", "web"): fields(WEB_RULE) | {"pattern": {"tags": {"$regex": "web$"}}}}
    )
    versions = VersionPair(dry_run.read_configuration(site_db, coming_days(time.time())), draft)
    seen = paging_effect.read_seen_alerts(site_db, collect_conditions(versions), None, time.time())
    assert (len(seen.alerts), seen.alarm_count, seen.is_complete) == (3, 54, True)

    monkeypatch.setattr(paging_effect, "MAX_GROUPS", 2)
    assert not paging_effect.read_seen_alerts(site_db, collect_conditions(versions), None, time.time()).is_complete


def test_alarms_that_end_after_a_large_history_was_cached_are_found(site_db, monkeypatch):
    monkeypatch.setattr(paging_effect, "MIN_CACHED_ALARMS", 1)
    monkeypatch.setattr(paging_effect, "_histories", {})
    now = time.time()
    assert paging_effect.read_seen_alerts(site_db, {}, None, now).alarm_count == 4
    store_alarms(site_db, [{"alertname": "New", "instance": "web3"}], now - 350)
    for _ in range(2):
        assert paging_effect.read_seen_alerts(site_db, {}, None, now + 60).alarm_count == 5


@pytest.mark.parametrize("hours", ["Mon-Fri", "Sat,Sun"])
def test_hours_in_which_the_next_step_takes_over_are_shown_whatever_the_time_is_now(web, hours):
    send(web, "apply", [WEB_RULE | {"escalate": [{"after": "15m", "to": ["contact:bob"]}]}])
    assert changes(plan(web, ROTA | {"hours": [hours]})) == ["Down+Slow: Ann+Bob > Bob"]


def in_days(days):
    return (datetime.now(UTC) + timedelta(days=days)).isoformat()


ANN_IS_LOST = ["!Down+Slow: Ann > Eve(fallback)"]
REQUESTS = [
    ("POST", "notification-rules", fields(WEB_RULE) | {"id": "more", "to": ["Eve"]}, ["Down+Slow: Ann > Ann+Eve"]),
    ("PUT", "notification-rules/web", fields(WEB_RULE) | {"to": ["Bob"]}, ["Down+Slow: Ann > Bob"]),
    ("PUT", "notification-rules", {"data": [fields(WEB_RULE) | {"to": ["Bob"]}]}, ["Down+Slow: Ann > Bob"]),
    ("PATCH", "notification-rules/web", {"enabled": False}, ["!Down+Slow: Ann > nobody"]),
    ("DELETE", "notification-rules/teams", None, ["!Locks: Bob > nobody"]),
    ("PUT", "contacts/ann/references", {"replacement": "Eve"}, ["Down+Slow: Ann > Eve"]),
    ("PUT", "rotas/web/references", {"replacement": "dba"}, ["Down+Slow: Ann > Bob"]),
    ("PATCH", "users/some-reader", {"enabled": False}, ANN_IS_LOST),
    ("DELETE", "users/some-reader", None, ANN_IS_LOST),
    ("PATCH", "people/ann", {"name": "Ann", "timezone": "Asia/Tokyo", "login": {"enabled": False}}, ANN_IS_LOST),
    ("POST", "people/ann/leave", {}, ANN_IS_LOST),
    ("POST", "people/ann/leave", {"replacement": "bob"}, ["Down+Slow: Ann > Bob"]),
    ("DELETE", "people/some-operator", None, []),
    ("POST", "absences", {"contact": "ann", "stop": in_days(20), "replacement": "eve"}, ["Down+Slow: Ann > Eve"]),
    ("POST", "config/apply", {"items": [WEB_RULE | {"to": ["chat"]}]}, ["!Down+Slow: Ann > chat"]),
]


def dump(db):
    return {name: list(db[name].find()) for name in (rules.COLLECTION, rules.VERSIONS, audit.COLLECTION)} | {
        "logins": list(db[users.COLLECTION].find({}, ["enabled", "roles"]))
    }


def test_a_preview_shows_the_effect_of_a_request_and_writes_nothing(web, site_db):
    stored = dump(site_db)
    for method, path, body, expected in REQUESTS:
        assert changes(preview(web, method, path, body)) == expected, (method, path)
        assert dump(site_db) == stored, (method, path)


def test_a_handler_that_does_not_stop_cannot_write_in_a_preview(mongodb, store, monkeypatch):
    with closing(MongoDatabase(replace(mongodb.settings(), database=store.name))) as database:
        site = Clocked(database, store, time.time())
        monkeypatch.setattr(Call, "stop_if_preview", lambda _call, _build_draft: None)
        request = {"method": "PUT", "path": "/api/v1/tables/racks", "body": {"rows": {"db1": {"rack": "7"}}}}
        headers = {"X-Canopsis-Authkey": key_of("admin")}
        assert site.client.post("/api/v1/paging-effect", json=request, headers=headers).status_code == 500
        assert site.data("GET", "/tables") == []


def test_replacing_a_team_hands_its_alerts_over(web):
    send(web, "apply", [TEAM | {"id": "shop", "name": "Shop", "members": ["ann"], "rota": "web"}])
    assert changes(preview(web, "PUT", "teams/dba/references", {"replacement": "shop"})) == ["Locks: Bob > Ann"]


def test_removing_the_override_that_covers_a_gap_is_a_loss(web, site_db):
    send(web, "apply", [ROTA | {"members": []}])
    added = web.post("/api/v1/rotas/web/overrides", {"contact": "bob", "stop": in_days(3)}).json["data"][0]
    stored = dump(site_db)
    effect = preview(web, "DELETE", f"rotas/web/overrides/{added['id']}", role="operator")
    assert [(duty["name"], duty["before"], duty["after"]) for duty in effect["on_call"]] == [("Web", ["Bob"], [])]
    assert changes(effect) == ["!Down+Slow: Bob > Eve(fallback)"]
    assert dump(site_db) == stored


def test_a_preview_needs_the_rights_of_its_request_and_reports_its_errors(web):
    def attempt(method, path, body=None, role="admin"):
        response = web.post("/api/v1/paging-effect", {"method": method, "path": path, "body": body}, role)
        return response.status, response.json.get("field")

    assert attempt("DELETE", "/api/v1/notification-rules/web", role="operator")[0] == 403
    assert attempt("DELETE", "/api/v1/notification-rules/wbe") == (404, "rule_id")
    assert attempt("PATCH", "/api/v1/rotas/web", {"members": ["nobody-known"]}) == (400, "members[0]")
    for path in ("/api/v1/events", "/api/v1/paging-effect", "/api/v1/nothing", "", "//", "rotas"):
        assert attempt("POST", path, {}) == (400, "path")


def test_the_operations_of_every_kind_that_pages_can_be_previewed():
    marked = {path for path, methods in DOCUMENT["paths"].items() if methods.get("delete", {}).get("x-paging-effect")}
    kinds = "notification-rules rotas teams contacts receivers event-filters tables delay-rules mappers silence-rules"
    assert {f"/api/v1/{kind}/{{rule_id}}" for kind in (*kinds.split(), "notification-settings")} <= marked


def test_a_team_sees_only_its_own_alerts_and_no_addresses(web):
    role = {
        "kind": "role",
        "id": "dbas",
        "rights": ["*:read", "rotas:update"],
        "facts": ["team:dba"],
    }
    step = {"escalate": [{"after": "5m", "to": ["boss@example.org"]}]}
    assert send(web, "apply", [role, WEB_RULE | {"to": ["rota:dba"]}, TEAM_RULE | step]).refused == []
    assert web.call("PATCH", "/api/v1/users/some-operator", body={"roles": ["dbas"]}).status == 200
    assert web.post("/api/v1/entities", {"component": "db1", "team": "dba"}, "admin").status == 201
    # Each worker caches roles for a moment.
    request = {"method": "PATCH", "path": "/api/v1/rotas/dba", "body": {"hours": ["Mon-Fri"]}}
    effects = []
    eventually(lambda: effects.extend(web.post("/api/v1/paging-effect", request).json["data"]) or effects)
    [effect] = effects
    assert changes(effect) == ["Locks: Bob+b***@*** > b***@***"]
    assert effect["alarms_checked"] == 1
