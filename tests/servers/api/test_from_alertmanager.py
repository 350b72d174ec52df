"""The manual's translation of alertmanager.yml notifies the receivers that the real ``amtool`` routes to."""

import re
import subprocess
from itertools import product
from pathlib import Path

import pytest
import yaml

from canopsis.core.config_as_code.items import Item
from canopsis.formats.config_as_code import documents_of, items_of
from canopsis.sources.webhook import WebhookRequest
from canopsis.sources.webhooks.alertmanager import convert_alerts, event_of
from canopsis.store import rules
from tests.support.checkout import ROOT
from tests.support.config_site import send
from tests.support.servers import locate
from tests.unit.core.notifications.paging.site import ANN, DAY, MINUTE, MONDAY, Site

PAGE = (ROOT / "docs" / "from-alertmanager.md").read_text()
ALERTMANAGER_YML, SITE_YML, GROUPING_YML = re.findall(r"```yaml\n(.*?)```", PAGE, re.DOTALL)
MATCHERS = re.findall(r"^\| `(.+)` \| `(\{.*alert_labels.*\})` \|$", PAGE, re.MULTILINE)
assert MATCHERS, "the page has no table of matchers"
LABEL_VALUES = {
    "team": ["shop", "shops", ""],
    "env": ["prod", "preprod", ""],
    "job": ["node1", "db12", "db1a", "mydb1", ""],
}


def read_items(text: str) -> list[Item]:
    return [located.item for located in items_of("site.yml", documents_of("site.yml", [text]))]


def build_site(text: str, now: float = MONDAY) -> Site:
    def select(kind: str) -> list[dict]:
        return [item.fields for item in items if item.kind == kind]

    items = read_items(text)
    receivers = {receiver["id"] for receiver in select("receiver")}
    return Site(*select("notification-rule"), grouping=select("grouping-rule"), receivers=receivers, now=now)


def fire(site: Site, /, **labels: str) -> None:
    arrival = WebhookRequest(site.now, name="prom1", mapping=2)
    [event] = convert_alerts([{"labels": labels}], lambda alert: event_of(alert, {}, arrival))
    name = f"{event.pop('component')}/{event.pop('resource')}"
    site.check(name, connector="alertmanager", **event.pop("extra"), **event)


def list_notified(site: Site, seconds: float = MINUTE) -> set[str]:
    return {entry.receiver for entry, _ in site.take_pages(seconds)}


def ask_amtool(configuration: Path, labels: dict[str, str]) -> set[str]:
    command = [locate("alertmanager", "bin/amtool"), "config", "routes", "test", f"--config.file={configuration}"]
    command += [f"{name}={value}" for name, value in labels.items()]
    done = subprocess.run(command, capture_output=True, text=True, check=True, timeout=60)
    return set(done.stdout.strip().split(","))


def combine_labels(**values: list[str]) -> list[dict[str, str]]:
    """Return every combination of the values. An empty value stands for a missing label."""
    combinations = (zip(values, chosen, strict=True) for chosen in product(*values.values()))
    return [{name: value for name, value in pairs if value} for pairs in combinations]


@pytest.mark.long
def test_the_example_notifies_the_same_receivers_as_alertmanager(tmp_path):
    configuration = tmp_path / "alertmanager.yml"
    configuration.write_text(ALERTMANAGER_YML)
    used = set()
    for labels in combine_labels(
        alertname=["KafkaLag", "OldKafka"],
        severity=["critical", "warning", "page", ""],
        env=["prod", "test", "testing", ""],
        team=["shop", "shopping", ""],
    ):
        site = build_site(SITE_YML)
        fire(site, instance="host1:9100", **labels)
        expected = ask_amtool(configuration, labels)
        assert list_notified(site) == expected - {"blackhole"}, labels
        used |= expected
    assert used == {receiver["name"] for receiver in yaml.safe_load(ALERTMANAGER_YML)["receivers"]} - {"heartbeat"}


@pytest.mark.parametrize(("matchers", "pattern"), MATCHERS, ids=[matchers for matchers, _ in MATCHERS])
def test_a_pattern_selects_the_same_alerts_as_its_matchers(tmp_path, matchers, pattern):
    route = {"receiver": "no", "routes": [{"receiver": "yes", "matchers": matchers.split(", ")}]}
    configuration = tmp_path / "alertmanager.yml"
    configuration.write_text(yaml.safe_dump({"route": route, "receivers": [{"name": "yes"}, {"name": "no"}]}))
    text = f"notification-rule: {{r: {{pattern: {pattern}, to: ['yes']}}}}\nreceiver: {{'yes': {{notifier: log}}}}"
    for labels in combine_labels(**{name: choices for name, choices in LABEL_VALUES.items() if name in matchers}):
        site = build_site(text)
        fire(site, alertname="Down", **labels)
        assert list_notified(site) == ask_amtool(configuration, labels | {"alertname": "Down"}) - {"no"}, labels


def test_an_alert_outside_the_active_interval_waits_and_goes_to_no_other_receiver():
    site = build_site(SITE_YML, now=MONDAY - DAY)
    fire(site, alertname="SlowCheckout", severity="warning", team="shop")
    assert list_notified(site, DAY / 2) == set()
    assert list_notified(site, DAY / 2) == {"shop-mail"}


@pytest.mark.parametrize(
    ("place", "failing", "notified"),
    [
        ("oslo", (), {"ops-pager"}),
        ("rome", (), {"ops-pager", "streaming-pager"}),
        ("oslo", ("ops-pager",), {"ops-pager", ANN, "streaming-pager"}),
    ],
    ids=["inhibited", "another site", "the cause's team is not reached, so the fallback is paged too"],
)
def test_the_cause_rule_inhibits_the_alerts_of_its_site(place, failing, notified):
    site = build_site(SITE_YML)
    site.fail(*failing)
    fire(site, alertname="SiteUnreachable", severity="critical", site="oslo")
    fire(site, alertname="KafkaDown", severity="critical", site=place, instance="kafka1:9092")
    assert list_notified(site, 15 * MINUTE) == notified


def test_a_critical_alert_inhibits_its_warning():
    site = build_site(SITE_YML)
    for severity in ("warning", "critical"):
        fire(site, alertname="DiskFull", severity=severity, instance="db1:9100")
    assert list_notified(site, 15 * MINUTE) == {"ops-pager"}


def test_the_grouping_example_sends_one_page_for_a_namespace():
    site = build_site(f"{SITE_YML}---\n{GROUPING_YML}")
    for name, namespace in [("SlowCart", "cart"), ("CartErrors", "cart"), ("SlowSearch", "search")]:
        fire(site, alertname=name, severity="warning", team="shop", namespace=namespace)
    assert [entry.receiver for entry, _ in site.take_pages(MINUTE)] == ["shop-mail"] * 2


def test_the_examples_are_applied_without_a_warning(web, site_db):
    site_db[rules.COLLECTION].delete_many({})
    plan = send(web, "apply", f"{SITE_YML}---\n{GROUPING_YML}")
    assert plan.applied
    assert [change for change in plan.changes if change.action != "create" or change.warnings] == []
    stored = web.get("/api/v1/notification-rules").json["data"]
    assert [rule["id"] for rule in stored] == list(yaml.safe_load(SITE_YML)["notification-rule"])
    # The console sends the sections as they are.
    [plan] = web.post("/api/v1/config/plan", {"items": [yaml.safe_load(SITE_YML)]}, "admin").json["data"]
    assert (plan["changes"], plan["unchanged"]) == ([], len(read_items(SITE_YML)))
