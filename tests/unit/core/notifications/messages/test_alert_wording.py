"""A page about an alert from Prometheus or Grafana says what is wrong and where, in its sender's words."""

from dataclasses import replace

import pytest

from canopsis.core.alarms.change import LifecycleRules
from canopsis.core.decoding.normalise import normalise
from canopsis.core.lifecycle import apply
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.notifications.messages.context import MessageContext
from canopsis.core.rules.notification import KIND
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.notifiers.phones import sms
from canopsis.sources.webhook import WebhookRequest
from canopsis.sources.webhooks import alertmanager, grafana

NOW = 1_800_000_000.0
RULES = LifecycleRules(resolve_delay=60, cancel_resolve_delay=60)
ACK_LINK = "https://canopsis.example.org/ack/" + "t" * 26
DASHBOARD = "https://grafana.example.org/d/disks"

DISK = {"alertname": "VolumeIsAboutToRunOutOfSpace", "instance": "db1.paris.example.org:9100", "job": "node-exporter"}
DISK |= {"cluster": "prod-eu", "device": "/dev/mapper/data", "mountpoint": "/var/lib/postgresql"}
FULL = {"summary": "The volume has less than 3% space left."}
STATE_METRICS = {"job": "kube-state-metrics", "instance": "10.0.0.7:8080", "namespace": "shop", "cluster": "prod"}


def report(labels, annotations=None, *, alarm=None, source=alertmanager, **fields):
    """Return the change that one alert of a webhook makes."""
    alert = {"status": "firing", "labels": labels, "annotations": annotations or {}} | fields
    [raw] = source.SOURCE.map({"alerts": [alert]}, WebhookRequest(NOW, name="main", mapping=2))
    event = normalise(raw | {"connector": source.SOURCE.kind, "connector_name": "main"}, NOW)
    return apply(event, alarm, RULES, NOW)


def render(change, happened="opened", *, snapshot=None, **templates):
    [rule] = build_rule_set(KIND, [{"id": "r", "pattern": {"state": 2}, "to": ["room"]} | templates], {}).rules
    return rule.act.message("n1", snapshot_alert(change.alarm) | {"steps": [{"type": happened}]} | (snapshot or {}))


@pytest.mark.parametrize(
    ("labels", "place"),
    [
        (DISK, "db1 /var/lib/postgresql in prod-eu"),
        ({"instance": "db1.example.org:9187", "job": "postgres-exporter"}, "db1.example.org"),
        ({"instance": "db1:9187", "job": "postgres", "env": "staging"}, "db1 postgres in staging"),
        ({"instance": "mq1:15692", "job": "rabbitmq", "queue": "orders"}, "mq1 orders"),
        (STATE_METRICS | {"pod": "cart-1", "container": "app", "reason": "Error"}, "cart-1 in shop, prod"),
        (STATE_METRICS | {"deployment": "cart"}, "cart in shop, prod"),
        ({"instance": "n1:9100", "pod": "node-exporter-x", "namespace": "monitoring", "device": "md0"}, "n1 md0"),
        ({"instance": "https://shop.example.org/health"}, "https://shop.example.org/health"),
        (
            {"instance": "web1:9100", "name": "nginx.service", "state": "failed", "type": "forking"},
            "web1 nginx.service",
        ),
        ({"instance": "db1:9187", "datid": "16384", "datname": "orders"}, "db1 orders"),
        ({"cluster": "prod"}, "prod"),
    ],
)
def test_a_subject_begins_with_the_place_and_the_summary(labels, place):
    message = render(report(labels | {"alertname": "Broken"}, {"summary": "It does not work."}))
    assert message.subject == f"CRITICAL {place}: It does not work. [Broken]"


def test_an_alert_without_a_summary_is_named_once():
    assert render(report({"alertname": "Down", "instance": "db1"})).text.count("Down") == 1


def test_a_later_page_and_a_group_still_begin_with_what_and_where():
    group = {"alarms": 29, "hosts": 29, "burning": 29, "state": 2, "by": "field", "detail": ""}
    change = report(DISK, FULL)
    behind = [{"component": "db2", "resource": change.alarm.resource, "state": 2}]
    message = render(change, "escalation", snapshot={"followers": group, "behind": behind})
    assert message.subject[:100].startswith("CRITICAL db1 /var/lib/postgresql in prod-eu (+29 related): The volume has")
    assert ("less than 3% space left" in message.subject[:100], "(escalated)" in message.subject) == (True, True)
    assert message.content.items == ("CRITICAL db2",)


def test_a_long_place_leaves_room_for_the_summary_of_a_group():
    group = {"alarms": 29, "hosts": 29, "burning": 29, "state": 2, "by": "field", "detail": ""}
    change = report(DISK | {"instance": "ip-10-0-12-30:9100"}, FULL)
    assert "less than 3% space left" in render(change, snapshot={"followers": group}).subject[:100]


@pytest.mark.parametrize(
    ("own", "other", "expected"),
    [
        (STATE_METRICS | {"deployment": "cart"}, {"deployment": "search"}, "CRITICAL search"),
        (STATE_METRICS | {"deployment": "cart"}, {"deployment": "web", "namespace": "blog"}, "CRITICAL blog web"),
        ({"instance": "db1", "cluster": "prod", "mountpoint": "/var"}, {"mountpoint": "/var/log"}, "CRITICAL /var/log"),
    ],
)
def test_a_similar_alert_is_listed_by_what_sets_it_apart(own, other, expected):
    own = own | {"alertname": "Broken"}
    similar = report(own | other).alarm
    group = {"alarms": 1, "hosts": 0, "burning": 1, "state": 2, "by": "field", "detail": ""}
    behind = [{"component": similar.component, "resource": similar.resource, "state": 2}]
    assert render(report(own), snapshot={"followers": group, "behind": behind}).content.items == (expected,)


def test_a_resolution_names_the_alert_and_its_place():
    ended = report(DISK, FULL, alarm=report(DISK, FULL).alarm, status="resolved")
    expected = "Resolved: VolumeIsAboutToRunOutOfSpace on db1 /var/lib/postgresql in prod-eu"
    assert render(ended, "resolve").subject == expected
    assert render(ended, "resolve", subject="{{ labels.cluster }}").subject == "prod-eu"


def test_the_sms_of_a_resolution_does_not_repeat_the_problem():
    ended = report(DISK, FULL, alarm=report(DISK, FULL).alarm, status="resolved")
    assert "3% space" not in sms._text(render(ended, "resolve"), 320)


def test_an_sms_drops_whole_sentences():
    context = MessageContext(occasion="escalation", unanswered=("Ann",), unreachable=("Bob",))
    message = replace(render(report(DISK, FULL)), context=context)
    whole = sms._text(message, 1000)
    assert whole.endswith(" Ann did not respond. Bob could not be reached.")
    assert sms._text(message, len(whole) - 1) == whole.removesuffix(" Bob could not be reached.")


def test_an_sms_has_the_summary_the_value_and_the_link():
    message = replace(render(report(DISK, FULL | {"value": "2%"})), ack_link=ACK_LINK)
    expected = "CRITICAL db1 /var/lib/postgresql in prod-eu: The volume has less than 3% space left. - Value: 2%"
    assert sms._text(message, 160) == f"{expected} {ACK_LINK}"


def test_a_page_has_everything_that_the_sender_wrote():
    annotations = {"message": "1 of 3 members is up", "dashboard": DASHBOARD, "impact": "Writes fail."}
    message = render(report({"alertname": "FewMembers", "instance": "etcd1"}, annotations))
    assert message.subject == "CRITICAL etcd1: 1 of 3 members is up [FewMembers]"
    assert (message.content.output, f"Dashboard: {DASHBOARD}" in message.details) == ("impact: Writes fail.", True)


def test_a_dashboard_that_is_no_web_address_is_not_a_link():
    assert render(report(DISK, {"dashboard": "javascript:alert(1)"})).content.dashboard == ""


@pytest.mark.parametrize(
    ("values", "expected"),
    [({"B": 97.3}, "97.3"), ({"B": 97.33333333, "C": 1}, "B=97.3333, C=1"), ({"B": 12345678.9}, "12345679")],
)
def test_a_page_from_grafana_has_the_value_and_the_panel(values, expected):
    labels, panel = {"alertname": "High CPU", "grafana_folder": "web"}, f"{DASHBOARD}?viewPanel=2"
    message = render(report(labels, source=grafana, values=values, panelURL=panel, dashboardURL=DASHBOARD))
    assert (message.details[0], f"Dashboard: {panel}" in message.details) == (f"Value: {expected}", True)


def test_each_alert_of_an_alarm_has_its_own_description_and_runbook():
    def annotate(name):
        return {"summary": name, "description": f"About {name}.", "runbook_url": f"https://wiki.example.org/{name}"}

    first = report(DISK | {"team": "dba"}, annotate("first")).alarm
    change = report(DISK | {"team": "web"}, annotate("second"), alarm=first)
    for_first = {"context": {"alerts": [first.alerts[0].id]}, "output": "first", "long_output": ""}
    content = render(change, snapshot=for_first).content
    assert ("About first." in content.output, content.runbook) == (True, "https://wiki.example.org/first")


def test_a_new_value_is_stored_and_is_no_new_alert():
    change = report(DISK, FULL | {"value": "1%"}, alarm=report(DISK, FULL | {"value": "2%"}).alarm)
    assert (change.repeats_alert, "Value: 1%" in render(change).details) == (True, True)


def test_huge_annotations_do_not_displace_the_short_ones_or_fill_the_alarm():
    change = report(DISK, {f"log{number}": "x" * 5000 for number in range(50)} | {"dashboard": DASHBOARD})
    assert render(change).content.dashboard == DASHBOARD
    assert sum(map(len, change.alarm.alerts[0].annotations)) <= 4096


@pytest.mark.parametrize(
    ("template", "expected"),
    [
        ("{{ labels.cluster }}: {{ annotations.impact }}", "prod-eu: Writes fail."),
        ("{{ labels.pod | default('no pod') }}", "no pod"),
        ("[{{ labels.pod }}{{ annotations.action }}] {{ labels['job'] }}", "[] node-exporter"),
    ],
)
def test_templates_get_labels_and_annotations_as_maps(template, expected):
    message = render(report(DISK, {"impact": "Writes fail."}), subject=template, body=template)
    assert (message.subject, message.body) == (expected, expected)


@pytest.mark.parametrize("text", ["Disk is full", "Disk is full " + "and more " * 10 + "still"])
def test_a_service_that_is_named_after_its_output_is_not_said_twice(text):
    raw = {"connector": "pagerduty", "connector_name": "x", "component": "db1", "resource": text[:80].strip()}
    change = apply(normalise(raw | {"state": 2, "output": text}, NOW), None, RULES, NOW)
    assert render(change).subject == f"CRITICAL db1: {text}"


def test_a_long_location_is_shortened_by_its_last_labels_before_its_host_or_cluster():
    labels = {"alertname": "Lag", "instance": "mq1", "cluster": "prod", "queue": "orders", "vhost": "shop-" * 9}
    assert render(report(labels, {"summary": "Too slow."})).subject == "CRITICAL mq1 orders in prod: Too slow. [Lag]"


def test_an_sms_or_a_call_keeps_the_subject_that_the_rule_has_set():
    assert render(report(DISK, FULL), subject="Call the DBA").brief_subject == "Call the DBA"
