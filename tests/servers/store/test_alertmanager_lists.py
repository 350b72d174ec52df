"""The lists of Alertmanager's API are complete, and read only the alarms that they return."""

from urllib.parse import urlencode

import pytest

from canopsis.api.http.call import EXTENSION
from canopsis.core.alarms.alert_overflow import MAX_ALERTS
from canopsis.store import alarms
from canopsis.store.alarms import candidates
from tests.servers.store.test_inbound_formats import database, site  # noqa: F401 - fixtures
from tests.support.web import key_of

HOSTS = 70


def post(running_site, *labels, query=""):
    alerts = [{"labels": {"alertname": "Down", "job": "node"} | own} for own in labels]
    running_site.web.data("POST", f"/sources/alertmanager/am1{query}", alerts)


def get(running_site, path, *filters):
    query = urlencode([("filter", text) for text in filters])
    response = running_site.web.client.get(f"/api/v2/{path}?{query}", headers={"X-Canopsis-Authkey": key_of("reader")})
    assert response.status_code == 200, response.json
    return response.json


def count_read_alarms(db, read):
    """Return the result of ``read``, and how many alarms or index keys MongoDB has examined for it."""
    db.command("profile", 2)
    try:
        result = read()
    finally:
        db.command("profile", 0)
    operations = list(db["system.profile"].find({"ns": f"{db.name}.alarms"}))
    db.drop_collection("system.profile")
    assert operations
    return result, sum(max(row.get("docsExamined", 0), row.get("keysExamined", 0)) for row in operations)


@pytest.fixture
def busy_site(site):  # noqa: F811 - a fixture
    post(site, *({"instance": f"node{number}.example.org:9100"} for number in range(HOSTS)))
    site.send(*(site.event(f"plain{number}/disk", state=1) for number in range(HOSTS)))
    return site


def test_a_new_critical_alert_is_listed_after_ten_thousand_older_alarms(site):  # noqa: F811 - a fixture
    post(site, {"instance": "old", "severity": "warning"})
    old = site.db.alarms.find_one()
    site.db.alarms.insert_many(old | {"_id": f"a{n}", "entity_id": f"component:old{n}"} for n in range(10_000))
    site.now = site.web.now = site.now + 1
    post(site, {"instance": "db1", "severity": "critical"})

    assert [alert["labels"]["instance"] for alert in get(site, "alerts", "severity=critical")] == ["db1"]
    alerts = get(site, "alerts")
    assert (len(alerts), alerts[-1]["labels"]["instance"]) == (10_002, "db1")
    assert [len(group["alerts"]) for group in get(site, "alerts/groups")] == [10_002]


@pytest.mark.parametrize("filters", [(), ('absent=""',)])
def test_no_query_of_a_complete_list_reads_all_alarms(busy_site, monkeypatch, filters):
    db = busy_site.db
    for number, alarm_id in enumerate(db.alarms.distinct("_id")):
        db.alarms.update_one({"_id": alarm_id}, {"$inc": {"created": -(number // 3)}})
    expected = get(busy_site, "alerts", *filters)
    monkeypatch.setattr(candidates, "SCAN_SIZE", 10)

    db.command("profile", 2)
    assert get(busy_site, "alerts", *filters) == expected
    db.command("profile", 0)
    scans = list(db["system.profile"].find({"ns": f"{db.name}.alarms", "command.sort": {"$exists": True}}))
    db.drop_collection("system.profile")
    assert len(expected) == 2 * HOSTS
    assert max(scan["docsExamined"] for scan in scans) < 20


def test_a_second_list_reads_only_the_changed_alarms_in_full(busy_site, monkeypatch):
    before, read_ids, open_in_order = get(busy_site, "alerts"), [], alarms.open_in_order
    monkeypatch.setattr(
        alarms, "open_in_order", lambda db, ids, fields: read_ids.extend(ids) or open_in_order(db, ids, fields)
    )
    busy_site.act("ack", "plain7/disk")
    busy_site.check(0, "plain8/disk")
    busy_site.web.now += 60

    after = get(busy_site, "alerts")
    assert sorted(read_ids) == sorted(busy_site.alarm(f"{host}/disk")["_id"] for host in ("plain7", "plain8"))
    assert after == get(busy_site, "alerts", 'absent=""')
    assert len(after) == len(before) - 1
    assert after[0]["endsAt"] > before[0]["endsAt"]


def test_a_list_that_exceeds_the_memory_limit_is_an_error_and_not_cut_short(busy_site):
    busy_site.web.client.application.extensions[EXTENSION].memory.total = 20_000
    assert busy_site.web.call("GET", "/api/v2/alerts").status == 503


@pytest.mark.parametrize(
    "filters",
    [
        ['instance="node7.example.org:9100"'],
        ['instance="node7.example.org"'],
        ['instance=~"node7[.].*"'],
        ['instance=~"plain7|absent"'],
        ['job="node"', 'instance=~"node7[.]e.*"', 'team!="db"'],
        ['instance=~"plain7.*"', 'entity_id="resource:plain7/disk"'],
    ],
    ids=" ".join,
)
def test_the_list_of_one_host_does_not_read_the_other_alarms(busy_site, filters):
    alerts, examined = count_read_alarms(busy_site.db, lambda: get(busy_site, "alerts", *filters))
    assert len(alerts) == 1
    assert examined <= 10


def test_the_list_of_silences_reads_only_the_snoozed_alarms(busy_site):
    post(busy_site, {"instance": "db1", "severity": "warning"}, {"instance": "db1", "severity": "critical"})
    twins = busy_site.db.alarms.find_one({"component": "db1"})
    warning = twins["alerts"][0]["fingerprint"]
    busy_site.act("snooze", f"db1/{twins['resource']}", duration=600, alert_fingerprint=warning, output="one alert")
    busy_site.act("snooze", "plain7/disk", duration=600, output="an alarm")

    silences, examined = count_read_alarms(busy_site.db, lambda: get(busy_site, "silences"))
    assert sorted(silence["comment"] for silence in silences) == ["an alarm", "one alert"]
    assert examined <= 10


def test_a_filter_without_an_index_finds_every_match(busy_site):
    expected = {
        'instance=~".*7[.]example.*"': 7,
        'instance=~"(?i)NODE7[.].*"': 1,
        'instance=~"node7[.].*|plain7"': 2,
        'instance!~"node.*"': HOSTS,
        'job=""': HOSTS,
        'job=~"no.e"': HOSTS,
        'alertname="disk"': HOSTS,
        'severity="warning"': HOSTS,
        'connector_name="am1"': HOSTS,
    }
    assert {matcher: len(get(busy_site, "alerts", matcher)) for matcher in expected} == expected


@pytest.mark.parametrize("matcher", ['instance="rare:9100"', 'instance=~"rar.:9100"', 'pod="p-last"'])
def test_a_filter_finds_an_alert_that_was_merged_with_others(site, matcher):  # noqa: F811 - a fixture
    common = [{"host": "db1", "instance": "db1:9100", "pod": f"p{number}"} for number in range(MAX_ALERTS + 2)]
    post(site, *common, {"host": "db1", "instance": "rare:9100", "pod": "p-last"}, query="?labels=alertname")
    assert [alert["annotations"]["merged_alerts"] for alert in get(site, "alerts", matcher)] == ["3"]


def test_the_list_has_only_the_alerts_in_the_scope_of_the_reader(busy_site):
    busy_site.web.add_role("limited", ["alertmanager:read"], ["plain7"])
    alerts = busy_site.web.call("GET", "/api/v2/alerts", role="limited").json
    assert [alert["labels"]["instance"] for alert in alerts] == ["plain7"]
