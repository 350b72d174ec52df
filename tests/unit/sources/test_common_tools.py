"""The events that the tools of docs/connect/other-tools.md produce."""

import json

import pytest

from canopsis.core.decoding.normalise import normalise
from tests.support import tool_payloads as tools
from tests.support.tool_payloads import SENTRY_LINK, TIME
from tests.unit.sources.test_webhooks import NOW, mapped

TOMORROW = NOW + 86_400


def convert(kind, payload):
    [raw] = mapped(kind, payload)
    event = normalise(raw | {"component": raw["component"] or "one", "connector": kind, "connector_name": "one"}, NOW)
    assert event.warnings == []
    return event


def assert_converts(kind, payload, **expected):
    event = convert(kind, payload)
    assert {name: getattr(event, name) for name in expected} == expected


def test_kuma_tags_set_team_and_priority_and_a_reminder_has_no_start():
    assert_converts("uptime-kuma", tools.kuma(), alert_team="web", alert_priority="P2", alert_starts=TIME)
    assert_converts("uptime-kuma", tools.kuma(important=False, tags=[]), alert_team="", alert_starts=None)


@pytest.mark.parametrize("verb", ["expire", "be expired"])
def test_kuma_certificate_warns_on_its_own_site_until_it_expires(verb):
    payload = {
        "heartbeat": None,
        "monitor": None,
        "msg": f"[shop][https://a] server certificate a will {verb} in 0 days",
    }
    assert_converts("generic", payload, component="https://a", state=1, alert_ends=TOMORROW)


@pytest.mark.parametrize(
    ("url", "host"),
    [
        ("https://ann:hunter2@shop.example.org/health", "https://shop.example.org/health"),
        ("https://ann:p@'hunter2@shop.example.org:8443", "https://shop.example.org:8443"),
        ("https://shop.example.org/health?ids[]=1&access=hunter2", "https://shop.example.org/health"),
        ("https://shop.example.org/#hunter2", "https://shop.example.org/"),
        ("https://api.example.org/bot1234567:AAhunter2x9Yk/getMe", "https://api.example.org/***/getMe"),
        ("wss://[2001:db8::1]/feed?token=hunter2", "wss://[2001:db8::1]/feed"),
        (
            "https://shop.example.org/api/v2/health-and-readiness",
            "https://shop.example.org/api/v2/health-and-readiness",
        ),
    ],
)
def test_kuma_leaves_the_secrets_of_a_monitors_url_out_of_its_events(url, host):
    down = tools.kuma(url=url)
    down["heartbeat"]["msg"] = f"Redirected from {url}."
    expiry = {"heartbeat": None, "monitor": None, "msg": f"[shop][{url}] server certificate a will expire in 7 days"}
    for payload in (down, expiry):
        event = convert("uptime-kuma", payload)
        assert event.component == host
        assert host in event.output
        assert "hunter2" not in repr(event)


@pytest.mark.parametrize(
    ("monitor_type", "host"),
    [
        ("http", "https://shop.example.org"),
        ("json-query", "https://shop.example.org"),
        ("port", "db.example.org"),
        ("push", "shop"),
        ("postgres", "shop"),
    ],
)
def test_kuma_ignores_the_host_name_or_url_of_a_monitors_earlier_type(monitor_type, host):
    assert_converts("uptime-kuma", tools.kuma(type=monitor_type, hostname="db.example.org"), component=host)


@pytest.mark.parametrize(("resend_after_checks", "ends"), [(10, NOW + 3 * 10 * 108), (1, NOW + 900), (0, None)])
def test_kuma_alert_ends_when_three_reminders_are_missing(resend_after_checks, ends):
    payload = tools.kuma(resendInterval=resend_after_checks, interval=60, timeout=48)
    assert_converts("uptime-kuma", payload, state=2, alert_ends=ends)


def test_cloudwatch_series_of_one_alarm_are_separate_alerts():
    def convert_series(instance, state):
        alarm = json.loads(tools.cloudwatch(state)["Message"]) | {"NewStateReason": "Threshold Crossed"}
        alarm |= {"AlarmContributorId": f"id-{instance}", "AlarmContributorAttributes": {"InstanceId": instance}}
        return convert("cloudwatch", {"Type": "Notification", "Message": json.dumps(alarm)})

    first, second, recovery = convert_series("a", "ALARM"), convert_series("b", "ALARM"), convert_series("a", "OK")
    assert recovery.alert_fingerprint == first.alert_fingerprint != second.alert_fingerprint
    assert second.output == "InstanceId=b: Threshold Crossed"


@pytest.mark.parametrize(("name", "ends"), [("TestAlert", NOW + 900), ("HighLoad", None)])
def test_grafana_test_alert_expires(name, ends):
    alert = {"status": "firing", "labels": {"alertname": name, "instance": "Grafana"}}
    assert_converts("grafana", {"alerts": [alert]}, state=2, alert_ends=ends)


def test_cloudwatch_disk_belongs_to_its_instance():
    assert_converts("generic", tools.cloudwatch(), component="i-0abc", resource="disk")


@pytest.mark.parametrize("message", ["A failover began", '{"Event": "failover"}', 'a text with "NewStateValue"'])
def test_sns_message_that_is_no_alarm_warns_for_a_day(message):
    payload = {"Type": "Notification", "Subject": None, "Message": message}
    assert_converts("generic", payload, state=1, output=message, alert_ends=TOMORROW)


def test_datadog_default_payload_gives_host_team_priority_and_link():
    link = "https://app.datadoghq.eu/monitors/7?from_ts=1&group=host%3Adb1%2Cteam%3Adba"
    assert_converts("datadog", tools.datadog(), component="db1", resource="Disk is full", alert_url=link)
    assert_converts("datadog", tools.datadog(), alert_team="dba", alert_priority="P2", alert_starts=TIME)


@pytest.mark.parametrize(("transition", "state"), [("Re-Triggered", 2), ("Warn", 1), ("Re-No data", 3)])
def test_datadog_reminder_or_lower_state_is_no_new_start(transition, state):
    assert_converts("datadog", tools.datadog(transition), state=state, alert_starts=None, alert_ends=None)


def test_datadog_added_fields_identify_the_same_alert_as_the_default_payload():
    payload = {"title": "Disk", "org": {"id": "5"}, "alert_id": "7", "alert_scope": "team:dba, host:db1"}
    key = convert("datadog", tools.datadog()).alert_fingerprint
    assert_converts("datadog", payload | {"alert_transition": "Recovered"}, alert_fingerprint=key, state=0)


def test_datadog_tests_and_other_events_expire():
    assert_converts("datadog", tools.datadog(name="[TEST] Disk is full"), alert_ends=NOW + 900)
    assert_converts("datadog", {"title": "Look at this"}, state=1, alert_ends=TOMORROW)


def test_datadog_monitor_with_an_unreadable_state_is_critical_for_a_day():
    assert_converts("datadog", tools.datadog("Escalated"), state=2, alert_ends=TOMORROW)


def test_sentry_issue_alert_expires_and_keeps_no_personal_tag():
    assert_converts("sentry", tools.sentry(), component="shop", alert_ends=TOMORROW, alert_url=SENTRY_LINK)
    assert_converts("sentry", tools.sentry(level="warning"), state=1, tags=["team:web"], alert_team="web")


def test_sentry_plugin_reports_the_same_alert_as_an_integration():
    payload = {"id": "41", "project_slug": "shop", "level": "fatal", "message": "", "event": {"title": "KeyError"}}
    key = convert("sentry", tools.sentry()).alert_fingerprint
    assert_converts("sentry", payload, component="shop", state=2, output="KeyError", alert_fingerprint=key)


def test_sentry_regression_is_a_new_failure():
    assert_converts("sentry", tools.sentry_issue("unresolved"), alert_new=True, alert_team="web", alert_priority="high")


def test_sentry_metric_alert_lasts_until_its_recovery():
    assert_converts("sentry", tools.sentry_metric("warning"), state=1, alert_starts=TIME, alert_ends=None)


@pytest.mark.parametrize("payload", [tools.sentry_issue("assigned"), {"data": {"installation": {"uuid": "a"}}}])
def test_sentry_webhook_that_reports_no_failure_is_skipped(payload):
    assert mapped("sentry", payload) == []


def test_proxmox_failure_expires_unless_its_job_reports_success():
    assert_converts("proxmox", tools.proxmox(), resource="vzdump nightly", alert_new=True, alert_ends=None)
    assert_converts("proxmox", tools.proxmox(kind="replication"), alert_ends=TOMORROW)
    assert_converts("proxmox", tools.proxmox_gotify(), component="pve2", long_output="Log", alert_ends=TOMORROW)
    assert_converts("proxmox", tools.proxmox_gotify(3, "SMART error"), resource="SMART error", state=1)


def test_wazuh_alert_expires_and_only_a_critical_repeat_is_new():
    assert_converts("wazuh", tools.wazuh(), component="web1", state=2, alert_starts=TIME, alert_ends=TOMORROW)
    assert_converts("wazuh", tools.wazuh(11)["all_fields"], state=1, alert_starts=None, alert_team="security")


def test_wazuh_alerts_about_two_addresses_have_their_own_keys():
    first, second = (convert("wazuh", tools.wazuh(address=address)) for address in ("192.0.2.1", "192.0.2.2"))
    assert first.alert_fingerprint != second.alert_fingerprint


def test_wazuh_5_reports_each_finding_of_a_monitor():
    finding = {"title": "SSH brute force", "level": "high", "agent": "web1", "address": "192.0.2.1", "user": ""}
    payload = {"findings": [finding, None]}
    assert_converts("wazuh", payload, component="web1", output="SSH brute force (192.0.2.1)", alert_ends=TOMORROW)
    findings = [finding | {"level": level} for level in ("critical", "high", "medium", "low", "")]
    assert [event["state"] for event in mapped("wazuh", {"findings": findings})] == [2, 2, 1, 1, 2]


@pytest.mark.parametrize(
    ("name", "ends"),
    [("10s_received_packets_storm", TOMORROW), ("web_log_web_slow", TOMORROW), ("disk_space_usage", None)],
)
def test_netdata_alert_expires_only_if_it_sends_no_recovery(name, ends):
    assert_converts("netdata", tools.netdata() | {"name": name}, alert_ends=ends)


def test_netdata_alert_starts_when_it_leaves_clear():
    assert_converts("netdata", tools.netdata(), output="space CRITICAL: 97 %", alert_starts=TIME)
    assert_converts("netdata", tools.netdata("WARNING", "CRITICAL"), state=1, alert_starts=None)


@pytest.mark.parametrize(
    ("state", "alerted", "is_new"), [(1, 0, True), (1, 1, False), ("3", "1", True), (3, 3, False), (4, 1, False)]
)
def test_librenms_alert_is_new_when_it_begins_or_gets_worse(state, alerted, is_new):
    assert_converts("librenms", tools.librenms(state, alerted), state=2, alert_new=is_new)


def test_librenms_transport_test_opens_no_alarm():
    assert_converts("librenms", tools.librenms(rule_id=0), state=0)


def test_wazuh_alert_from_windows_names_its_account_and_address():
    logon = {"win": {"eventdata": {"targetUserName": "intern", "ipAddress": "198.51.100.7"}}}
    alert = {"rule": {"id": "60204", "level": 10, "description": "Failed logons"}, "agent": {"name": "dc1"}}
    assert_converts("wazuh", alert | {"data": logon}, output="Failed logons (198.51.100.7, intern)")


def test_sentry_alert_has_its_rule_and_its_reason():
    occurrence = {"evidenceDisplay": [{"name": "Reason", "value": "certificate expired"}]}
    event = {"issue_id": "7", "level": "error", "title": "The shop is down", "occurrence": occurrence}
    payload = {"action": "triggered", "data": {"triggered_rule": "Wake the shop", "event": event}}
    assert_converts(
        "sentry", payload, output="The shop is down. Reason: certificate expired", tags=["rule:Wake the shop"]
    )
