"""A source that sends the alert Watchdog gets an alarm when it stops."""

from datetime import UTC, datetime

import pytest

from canopsis.gateway.counters import Totals
from canopsis.gateway.forwarder import status_event
from canopsis.sources.webhook import WebhookRequest, sources
from canopsis.store import alarms, entities
from tests.servers.store.clockwork import START, Clockwork

MINUTE, HOUR = 60, 3600
WATCHDOG = {"alertname": "Watchdog", "severity": "none"}


@pytest.fixture
def site(store):
    return Clockwork(store)


def iso(moment):
    return datetime.fromtimestamp(moment, UTC).isoformat()


def alert(status="firing", started=START, **labels):
    return {"status": status, "labels": WATCHDOG | labels, "startsAt": iso(started), "endsAt": "0001-01-01T00:00:00Z"}


def post(site, payload, kind="alertmanager"):
    events = sources().things[kind].map(payload, WebhookRequest(site.now, name="am1", mapping=2))
    site.send(*(event | {"connector": kind, "connector_name": "am1"} for event in events))
    site.wait(0)


def notify(site, *alerts, kind="alertmanager"):
    post(site, {"alerts": list(alerts)}, kind)


def repeat(site, times, interval, kind="alertmanager"):
    for _ in range(times):
        site.wait(interval)
        notify(site, alert(), kind=kind)


def critical_entities(site):
    return [alarm["entity_id"] for alarm in site.db[alarms.COLLECTION].find({"state": 2})]


def alarm_count(site):
    return site.db[alarms.COLLECTION].count_documents({})


@pytest.mark.parametrize("clock_offset", [0, -10 * MINUTE])
def test_a_dead_prometheus_that_posted_directly_is_critical_within_seven_minutes(site, clock_offset):
    for _ in range(3):
        site.wait(2 * MINUTE)
        post(site, [{"labels": WATCHDOG, "endsAt": iso(site.now + clock_offset + 4 * MINUTE)}])
    site.wait(3 * MINUTE)
    assert alarm_count(site) == 0

    site.wait(4 * MINUTE)
    assert critical_entities(site) == ["resource:am1/alertmanager events"]


@pytest.mark.long
@pytest.mark.parametrize("kind", ["alertmanager", "grafana"])
@pytest.mark.parametrize("interval", [10, 90, 4 * HOUR, 12 * HOUR])
def test_a_webhook_is_silent_after_three_repeat_intervals_until_its_next_watchdog(site, kind, interval):
    repeat(site, 7, interval, kind)
    site.wait(2 * interval)
    assert alarm_count(site) == 0

    site.wait(interval + 4 * MINUTE)
    assert critical_entities(site) == [f"resource:am1/{kind} events"]

    notify(site, alert(), kind=kind)
    assert critical_entities(site) == []


def test_a_resolved_watchdog_is_one_critical_alarm_until_it_fires_again(site):
    repeat(site, 3, MINUTE)
    notify(site, alert("resolved"))
    assert critical_entities(site) == ["resource:am1/Watchdog"]
    assert site.alarm("am1/Watchdog")["tags"] == ["severity:critical"]

    site.wait(48 * HOUR)
    assert critical_entities(site) == ["resource:am1/Watchdog"]

    notify(site, alert(started=site.now))
    assert critical_entities(site) == []


def test_one_dead_prometheus_is_noticed_while_another_shares_its_alertmanager(site):
    notify(site, alert(monitor="paris"), alert(monitor="oslo"))
    site.wait(MINUTE)
    notify(site, alert("resolved", monitor="paris"), alert(monitor="oslo"))
    site.wait(MINUTE)
    notify(site, alert(monitor="oslo"))
    assert critical_entities(site) == ["resource:am1/Watchdog"]


DOWN = {"alertname": "OrdersDbDown", "instance": "db1:9187", "severity": "critical"}


def list_open_outputs(site):
    return [alarm["output"] for alarm in site.db[alarms.COLLECTION].find({"component": "db1", "state": 2})]


@pytest.mark.parametrize("watchdog_lag", [-30, 0, 30, 100])
def test_an_alert_of_a_dead_prometheus_stays_open_until_its_watchdog_fires_again(site, watchdog_lag):
    notify(site, alert(), alert(**DOWN))
    site.wait(5 * MINUTE)
    first, second = (alert("resolved"), alert("resolved", **DOWN))[:: -1 if watchdog_lag > 0 else 1]
    notify(site, first | {"endsAt": iso(site.now)})
    site.wait(abs(watchdog_lag))
    notify(site, second | {"endsAt": iso(site.now)})
    for seconds in (20, 20 * MINUTE, HOUR):
        site.wait(seconds)
        assert list_open_outputs(site) == ["OrdersDbDown (last known state: its source is silent)"]

    notify(site, alert(started=site.now))
    site.wait(6 * MINUTE)
    assert list_open_outputs(site) == []


def test_an_alert_of_a_dead_prometheus_that_posted_directly_does_not_expire(site):
    for _ in range(3):
        site.wait(MINUTE)
        post(site, [{"labels": labels, "endsAt": iso(site.now + 4 * MINUTE)} for labels in (WATCHDOG, DOWN)])
    for _ in range(20):
        site.wait(MINUTE)
        assert len(list_open_outputs(site)) == 1


def test_a_damaged_source_does_not_stop_the_timers_of_alarms(site):
    notify(site, alert(), alert(**DOWN))
    notify(site, alert("resolved", **DOWN))
    damage = {"$set": {"stopped_watchdogs": {"key": "damaged"}}}
    assert site.db[entities.COLLECTION].update_one({"watchdog_timeout": {"$gt": 0}}, damage).modified_count
    site.wait(2 * MINUTE)
    assert site.db[alarms.COLLECTION].count_documents({"open": True}) == 0


def test_an_alert_recovers_while_another_prometheus_is_dead(site):
    notify(site, alert(monitor="paris"), alert(monitor="oslo"), alert(monitor="oslo", **DOWN))
    site.wait(5 * MINUTE)
    notify(site, alert("resolved", monitor="paris"), alert("resolved", monitor="oslo", **DOWN), alert(monitor="oslo"))
    site.wait(MINUTE)
    assert list_open_outputs(site) == []


def test_a_dead_replica_opens_no_alarm_while_the_other_fires(site):
    notify(site, alert("resolved", prometheus_replica="a"), alert(prometheus_replica="b"))
    assert alarm_count(site) == 0


def test_changes_of_its_group_and_duplicates_do_not_shorten_the_wait_for_a_watchdog(site):
    for number in range(12):
        site.wait(5 * MINUTE)
        notify(site, alert(), alert("resolved", alertname=f"Other{number}"))
    for _ in range(3):
        repeat(site, 1, 4 * HOUR)
        repeat(site, 1, 15)
    assert alarm_count(site) == 0


def test_an_outage_or_a_restart_of_canopsis_does_not_lengthen_the_wait(site):
    repeat(site, 4, MINUTE)
    repeat(site, 1, 24 * HOUR)
    site.restart()
    repeat(site, 1, MINUTE)
    site.wait(5 * MINUTE)
    assert critical_entities(site) == ["resource:am1/alertmanager events"]


def test_a_silence_rule_overrides_the_timeout_of_a_watchdog(site):
    site.save("silence-rule", "lab", watch="source", pattern={"connector_name": "am1"}, after="never")
    repeat(site, 3, MINUTE)
    site.wait(48 * HOUR)
    assert alarm_count(site) == 0


def test_a_grafana_watchdog_whose_data_source_is_down_is_critical(site):
    notify(site, alert(alertname="DatasourceError", rulename="Watchdog"), kind="grafana")
    assert critical_entities(site) == ["resource:am1/Watchdog"]

    notify(site, alert("resolved", alertname="DatasourceError", rulename="Watchdog"), kind="grafana")
    assert critical_entities(site) == []


def test_a_gateway_that_stops_is_critical_within_seven_minutes(site):
    site.send(status_event("dmz", Totals(), site.now))
    site.wait(0)
    site.wait(4 * MINUTE)
    assert alarm_count(site) == 0

    site.wait(3 * MINUTE)
    assert critical_entities(site) == ["resource:dmz/gateway events"]
