"""The console shows a group of similar alerts as one line with its own title. The engines are real."""

import uuid

import pytest
from playwright.sync_api import expect

from canopsis.core.grouping.default_rules import DEFAULT_RULES
from canopsis.core.rules.rule import document_of
from tests.console.browser import PHONE, visiting
from tests.console.console_site import ConsoleSite
from tests.console.test_causes import alarms_of, await_lines, button
from tests.support.servers import eventually

LAPTOP = {"viewport": {"width": 1280, "height": 720}}
PODS = 30


def notify(site: ConsoleSite, prefix: str, pods, status: str = "firing"):
    """Post what Alertmanager sends for one group."""
    labels = {"alertname": "PodCrashLooping", "namespace": "shop", "severity": "critical"}
    alerts = [
        {"status": status, "labels": labels | {"pod": pod}, "annotations": {"summary": "The pod restarts in a loop."}}
        for pod in pods
    ]
    body = {"groupKey": f'{{}}:{{job="{prefix}"}}', "alerts": alerts}
    assert site.web.post("/api/v1/sources/alertmanager/similar?mapping=2", body).status < 300


@pytest.fixture
def pods(site):
    """The names of pods that crash, on a site with the default rules. Their first nine letters are unique."""
    prefix = f"s{uuid.uuid4().hex[:8]}"
    names = [f"{prefix}-cart-{number}" for number in range(PODS)]
    for rule in DEFAULT_RULES:
        assert site.web.call("PUT", f"/api/v1/grouping-rules/{rule.id}", body=document_of(rule)).status < 300
    notify(site, prefix, names)
    await_lines(site, prefix, PODS - 1)
    yield names
    notify(site, prefix, names, "resolved")
    for rule in DEFAULT_RULES:
        site.web.call("DELETE", f"/api/v1/grouping-rules/{rule.id}")
    eventually(lambda: site.alarms(f"&search={prefix}") == 0)


@pytest.mark.long
def test_a_group_is_one_line_with_a_title_while_any_member_fires(browser, site, session, pods):
    prefix = pods[0][:9]
    with visiting(browser, site, storage_state=session, **LAPTOP) as visitor:
        rows = visitor.page.locator(".row:not(.gone)")
        visitor.open(f"search={prefix}")
        visitor.await_live()
        expect(rows).to_contain_text(["PodCrashLooping: 30 pods in shop"])
        expect(rows).to_have_count(1)
        button(visitor, "30 alarms").click()
        visitor.take_picture("similar-alerts")
        assert visitor.accessibility_violations() == []
        visitor.page.locator(".row.inside").first.click()
        details = visitor.page.get_by_role("complementary", name="Details")
        expect(details).to_contain_text("Similar to")
        expect(details).not_to_contain_text("caused by")
        visitor.take_picture("similar-alert")

        details.get_by_role("button", name="Close").click()
        [head] = alarms_of(site, f"search={prefix}&fold=true")
        notify(site, prefix, [head["component"]], "resolved")
        expect(rows.first).to_contain_text("PodCrashLooping: 29 pods in shop")
        expect(visitor.page.locator(".row:not(.inside)")).to_have_count(1)
        expect(visitor.page.locator(".row.inside").first).to_be_visible()
        visitor.take_picture("similar-alerts-new-head")

        visitor.open(f"screen=overview&search={prefix}")
        expect(visitor.page.get_by_role("link", name="PodCrashLooping: 29 pods in shop")).to_be_visible()
        visitor.take_picture("similar-alerts-overview")


@pytest.mark.long
def test_the_title_fits_a_phone_in_french(browser, site, session, pods):
    with visiting(browser, site, storage_state=session, locale="fr-FR", **PHONE) as visitor:
        visitor.open(f"search={pods[0][:9]}")
        title = visitor.page.locator(".group-title b")
        expect(title).to_have_text(["PodCrashLooping : 30 pods dans shop"])
        visitor.take_picture("similar-alerts-on-a-phone")
        assert title.evaluate("cell => cell.scrollWidth <= cell.clientWidth")
        title.tap()
        expect(visitor.page.get_by_role("complementary")).to_contain_text("Regroupée avec 29 autres alarmes")
        visitor.take_picture("similar-alerts-details-on-a-phone")


@pytest.mark.usefixtures("pods")
def test_a_default_rule_can_be_saved_from_its_form(admin, site):
    path = "/api/v1/grouping-rules/prometheus-alerts"
    admin.open("screen=grouping-rules&item=prometheus-alerts")
    admin.page.get_by_role("button", name="Edit").click()
    dialog = admin.page.get_by_role("dialog")
    dialog.get_by_label("At least").fill("3")
    admin.take_picture("default-grouping-rule")
    dialog.locator("button.main").click()
    expect(dialog).to_have_count(0)
    [saved] = site.web.get(path, "admin").json["data"]
    assert saved.items() >= (document_of(DEFAULT_RULES[1]) | {"at_least": 3}).items()
