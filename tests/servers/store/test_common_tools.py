"""The payloads of common tools go through the API into the real engines."""

import re
from unittest.mock import Mock

import pytest

from canopsis.api.events.outage_caches import load_caches
from canopsis.api.http.call import EXTENSION
from canopsis.errors import StoreError
from canopsis.store import keyed_alerts
from tests.servers.store import test_inbound_formats
from tests.servers.store.test_inbound_formats import KEY
from tests.support import tool_payloads as tools
from tests.support.checkout import ROOT
from tests.support.web import key_of
from tests.unit.sources.test_webhooks import read

database, site = test_inbound_formats.database, test_inbound_formats.site


def post(site, kind, payload, name="one"):
    response = site.request(f"/api/v1/sources/{kind}/{name}", json=payload)
    assert response.status_code == 202, response.json


def failing(site):
    return [name for name, state in site.states().items() if state]


def apply_mappers(site):
    for name in ("uptime-kuma", "aws-sns", "zabbix"):
        mapper = next(read(ROOT / f"docs/mappers/{name}.yml"))
        assert site.request(f"/api/v1/mappers/{mapper['id']}", "PUT", key_of("admin"), json=mapper).status_code == 201


def zabbix(value, event_id="1", name="A service stopped"):
    trigger = {"host": "db1", "trigger_id": "7", "trigger_name": name, "event_nseverity": "4", "event_tags": "[]"}
    return trigger | {"event_id": event_id, "event_value": value}


def test_each_url_of_the_manual_opens_an_alarm_and_ends_it(site):
    page = (ROOT / "docs/connect/other-tools.md").read_text()
    paths = {kind: path + KEY for path, kind in re.findall(r"(/api/v1/sources/([\w-]+)/\w+\?authkey=)KEY", page)}
    paths["proxmox"] = f"/api/v1/sources/proxmox/pve1/message?authkey={KEY}"
    paths["netdata"] = f"/v1/json/integrations/webhooks/netdata?apiKey={KEY}"
    for kind, build in tools.BUILDERS.items():
        assert site.request(paths[kind], key="", json=build()).status_code == (200 if kind == "netdata" else 202)
    assert list(site.states().values()) == [2] * 8
    for kind, recovery in tools.RECOVERIES.items():
        site.request(paths[kind], key="", json=recovery)
    assert failing(site) == ["web1/rule 100200"]


@pytest.mark.parametrize(
    ("kind", "failure", "recovery"),
    [
        ("generic", tools.cloudwatch(), tools.cloudwatch("OK", account="222")),
        ("generic", zabbix("1"), zabbix("0", event_id="2")),
        ("generic", tools.kuma(), tools.kuma(1, id=2)),
        ("datadog", tools.datadog(group="host:a,device:b"), tools.datadog("Recovered", group="host:a,device:c")),
        ("datadog", tools.datadog(), tools.datadog("Recovered", "[TEST] Disk is full")),
        ("proxmox", tools.proxmox_gotify(), tools.proxmox_gotify(1, "vzdump backup status (pve2): backup successful")),
    ],
)
def test_recovery_of_another_problem_ends_nothing(site, kind, failure, recovery):
    apply_mappers(site)
    post(site, kind, failure)
    post(site, kind, recovery)
    assert list(site.states().values()) == [2]


def test_an_azure_resource_is_not_recovered_by_its_namesake_in_another_group(site):
    def report(group, health):
        essentials = {"alertId": group + health, "alertRule": "Health", "severity": "Sev0"}
        essentials["alertTargetIDs"] = [f"/subscriptions/1/resourcegroups/{group}/virtualmachines/web1"]
        context = {"properties": {"currentHealthStatus": health}}
        post(site, "azure", {"data": {"essentials": essentials, "alertContext": context}})
        return list(site.states().values())

    assert report("production", "Unavailable") == report("staging", "Available") == [2]
    assert report("production", "Available") == [0]


def test_recovery_from_another_installation_ends_nothing(site):
    post(site, "uptime-kuma", tools.kuma(), name="paris")
    post(site, "uptime-kuma", tools.kuma(1), name="lyon")
    assert list(site.states().values()) == [2]


@pytest.mark.parametrize(
    ("kind", "failure", "recovery"),
    [
        ("generic", tools.kuma(url="https://typo.example.org"), tools.kuma(1)),
        ("generic", zabbix("1"), zabbix("0", name="Renamed")),
        ("datadog", tools.datadog(name="Disk at 97 %"), tools.datadog("Recovered", "Disk at 60 %")),
        ("sentry", tools.sentry_metric("critical"), tools.sentry_metric("resolved", "Renamed")),
        ("librenms", tools.librenms(), tools.librenms(0, name="Renamed")),
    ],
)
def test_recovery_finds_its_alarm_after_a_rename_and_a_retry(site, kind, failure, recovery):
    apply_mappers(site)
    post(site, kind, failure)
    site.is_broker_down = True
    assert site.request(f"/api/v1/sources/{kind}/one", json=recovery).status_code == 503
    site.is_broker_down = False
    post(site, kind, recovery)
    assert list(site.states().values()) == [0]


def test_next_failure_takes_the_new_name(site):
    for payload in (tools.librenms(), tools.librenms(0), tools.librenms(name="Renamed")):
        post(site, "librenms", payload)
    assert failing(site) == ["sw1/Renamed"]


def test_alert_is_accepted_while_its_names_cannot_be_read_or_stored(site, monkeypatch):
    def fail(*_arguments):
        raise StoreError("down")

    monkeypatch.setattr(keyed_alerts, "get_all", fail)
    monkeypatch.setattr(keyed_alerts, "put_all", fail)
    post(site, "librenms", tools.librenms())
    assert failing(site) == ["sw1/Port down"]


def test_librenms_acknowledgement_lasts_until_the_alert_gets_worse(site):
    post(site, "librenms", tools.librenms())
    post(site, "librenms", tools.librenms(2, 1))
    assert site.alarm("sw1/Port down")["ack"]
    post(site, "librenms", tools.librenms(3, 1))
    assert not site.alarm("sw1/Port down").get("ack")


def test_a_tools_first_alert_is_accepted_and_mapped_during_a_database_outage(site, monkeypatch):
    apply_mappers(site)
    web_state = site.web.client.application.extensions[EXTENSION]
    load_caches(web_state)
    site.web.now += 30
    monkeypatch.setattr(web_state.backend.database, "ask", Mock(side_effect=StoreError("down")))
    post(site, "generic", tools.kuma())
    assert list(site.states().values()) == [2]
