"""The alerts in an alarm's details, and resolving them."""

from playwright.sync_api import expect

from tests.console.console_site import check
from tests.support.servers import eventually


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
    expect(admin.page.locator(".steps .what")).to_contain_text(["alert ended", "new alert"])
    expect(admin.page.locator(".steps")).to_contain_text("replica removed")
    admin.choose_action("Resolve")
    confirm.click()
    eventually(lambda: not site.alarms("&component=shared"))
