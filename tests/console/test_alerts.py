"""The alerts in an alarm's details, and resolving them."""

import pytest
from playwright.sync_api import expect

from tests.console.console_site import check
from tests.support.servers import eventually

pytestmark = pytest.mark.long


def test_an_operator_acknowledges_one_alert_resolves_another_and_then_the_alarm(admin, site):
    def fire(key, **fields):
        site.send(check("shared", 2) | {"alert_fingerprint": key, "output": f"{key} fails"} | fields)

    fire("disk", tags=["mount:/var"], alert_url="https://prom.example/disk")
    fire("<b>lag</b>", alert_url="javascript:alert(1)")
    eventually(lambda: site.alarms("&component=shared"))
    alarm_id = site.web.get("/api/v1/alarms?component=shared").json["data"][0]["_id"]
    admin.open(f"component=shared&item={alarm_id}")
    alerts = admin.page.get_by_role("region", name="Firing alerts").get_by_role("listitem")
    confirm = admin.page.get_by_role("dialog").get_by_role("button", name="Resolve")
    expect(alerts).to_contain_text(["mount:/var", "<b>lag</b> fails"])
    expect(alerts.get_by_role("link")).to_have_attribute("href", "https://prom.example/disk")

    alerts.first.get_by_role("button", name="Acknowledge this alert").click()
    expect(alerts).to_contain_text(["has acknowledged this alert", "Not notified"])
    assert admin.accessibility_violations() == []
    expect(admin.row("shared")).to_contain_text("2 alerts")
    admin.take_picture("alerts")

    alerts.last.get_by_role("button", name="Resolve this alert").click()
    admin.page.get_by_role("dialog").get_by_label("Message").fill("replica removed")
    confirm.click()
    expect(alerts).to_have_count(1)
    expect(admin.page.locator(".steps .what")).to_contain_text(["alert ended", "one alert acknowledged", "new alert"])
    expect(admin.page.locator(".steps")).to_contain_text("replica removed")
    admin.choose_action("Resolve")
    confirm.click()
    eventually(lambda: not site.alarms("&component=shared"))


def test_acknowledging_the_alerts_of_several_teams_names_them_and_proposes_one_s_own(admin, site):
    items = {
        "contacts/on-duty": {"user": "some-admin", "to": ["duty@example.org"]},
        "teams/shop": {"name": "Shop", "members": ["on-duty"]},
    }
    for path, body in items.items():
        assert site.web.call("PUT", f"/api/v1/{path}", "admin", body).status == 201
    for team in ("shop", "dba"):
        site.send(check("mixed", 2) | {"alert_fingerprint": team, "alert_team": team, "output": f"{team} fails"})

    def read_alerts():
        return [
            alert for alarm in site.web.get("/api/v1/alarms?component=mixed").json["data"] for alert in alarm["alerts"]
        ]

    eventually(lambda: len(read_alerts()) == 2)
    admin.open("component=mixed")
    admin.row("mixed").locator("b").click()
    admin.press("a")
    dialog = admin.page.get_by_role("dialog")
    expect(dialog).to_contain_text("These alerts belong to several teams: Shop (1), dba (1).")
    expect(dialog.get_by_label("Which alerts").locator("option:checked")).to_have_text("Only those of Shop")
    admin.take_picture("several-teams")
    dialog.get_by_role("button", name="Acknowledge").click()
    eventually(lambda: [alert["team"] for alert in read_alerts() if alert.get("marks")] == ["shop"])

    site.send(check("mixed", 0))
    for path in reversed(items):
        assert site.web.call("DELETE", f"/api/v1/{path}", "admin").status < 300
