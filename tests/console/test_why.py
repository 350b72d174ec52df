"""Notification rules in the console: the form, the dry run, and the history on the alarm page."""

import itertools
import time

import pytest
from playwright.sync_api import expect

from canopsis.core.notifications.paging.log import Claim, LogEntry, Mention
from canopsis.store import notifications
from canopsis.store.paging import delivery_log
from tests.console.browser import PHONE, visiting
from tests.console.console_site import check
from tests.support.servers import eventually

pytestmark = pytest.mark.long

RULE = "/api/v1/notification-rules/why-ops"
STEPS = [{"after": "15m", "to": ["rota:why-ops/2", "why-chat"]}]
HOOK = {"notifier": "webhook", "settings": {"url": "http://127.0.0.1/"}}
NUMBERS = itertools.count()
NAMED = {
    "receivers/why-chat": HOOK,
    "receivers/why-phone": HOOK,
    "contacts/why-ann": {"name": "Ann", "to": ["why-phone"]},
    "rotas/why-ops": {"members": ["why-ann"], "start": "2020-01-06T09:00:00Z"},
}


@pytest.fixture
def alarm(site):
    """An alarm of its own, in a site where Ann is on call alone."""
    host = f"why{next(NUMBERS)}"
    for path, body in NAMED.items():
        assert site.web.call("PUT", f"/api/v1/{path}", body=body).status == 201
    site.send(check(host, 2, timestamp=time.time() - 60))
    eventually(
        lambda: site.alarms(f"&component={host}") and site.web.get(f"/api/v1/events?component={host}").json["total"]
    )
    open_alarm = site.web.get(f"/api/v1/alarms?component={host}").json["data"][0]
    yield open_alarm
    for path in (RULE, *(f"/api/v1/{endpoint}" for endpoint in reversed(NAMED))):
        site.web.call("DELETE", path)
    site.db[notifications.COLLECTION].delete_many({"alarm_id": open_alarm["_id"]})
    site.send(check(host, 0))
    eventually(lambda: not site.alarms(f"&component={host}"))


def test_a_new_user_makes_and_tries_a_rule_that_escalates(admin, site, alarm):
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=notification-rules")
    page.get_by_role("button", name="New").click()
    dialog.get_by_label("Id *").fill("why-ops")
    dialog.get_by_label("Field").select_option("component")
    dialog.get_by_label("Value").fill(alarm["component"])
    expect(dialog.get_by_text("Or send each change at once")).to_be_visible()
    expect(dialog.get_by_role("button", name="Add an escalation step")).to_be_visible()
    expect(dialog.get_by_role("group", name="Notify when", include_hidden=True).locator("input")).to_have_count(7)
    dialog.get_by_label("Add from the list").select_option(label="On call for why-ops")
    expect(dialog.get_by_text("Or send each change at once")).to_have_count(0)
    dialog.get_by_label("Remind every").fill("1h")
    dialog.get_by_role("button", name="Add an escalation step").click()
    step = dialog.get_by_role("group", name="Escalation")
    step.get_by_label("After *").fill("soon")
    for address in STEPS[0]["to"]:
        step.get_by_label("Add from the list").select_option(address)
    expect(step.get_by_role("alert")).to_contain_text("soon")
    step.get_by_label("After *").fill("15m")
    admin.take_picture("escalation")
    dialog.get_by_role("button", name="Try").click()
    plan = ["opened → Ann (why-phone)", "escalation → why-chat", "reminder"]
    expect(dialog.get_by_role("list", name="Messages").get_by_role("listitem")).to_contain_text(plan)
    expect(dialog).to_contain_text("nobody is on call for rota:why-ops/2")
    labels = dialog.get_by_label("Try an alert with these labels")
    labels.fill("elsewhere")
    expect(dialog.get_by_role("alert")).to_have_text("Write each label as name=value.")
    labels.fill("alertname=Down instance=elsewhere")
    expect(dialog).to_contain_text("rule why-ops these conditions fail: component")
    labels.fill(f'{{alertname="Disk full", instance="{alarm["component"]}"}}')
    expect(dialog.get_by_role("heading", name="Disk full")).to_contain_text("notified")
    dialog.get_by_text("opened → Ann").click()
    expect(dialog.get_by_text("For: Ann").first).to_be_visible()
    admin.take_picture("dry-run")
    assert admin.accessibility_violations() == []
    dialog.get_by_role("button", name="Save").click()
    page.get_by_role("button", name="why-ops", exact=True).click()
    page.get_by_role("button", name="Edit").click()
    expect(step.locator(".recipients span")).to_have_text(["The second on call for why-ops", "why-chat"])
    dialog.get_by_role("button", name="Save").click()
    expect(dialog).to_have_count(0)
    rule = site.web.get(RULE).json["data"][0]
    assert (rule["to"], rule["repeat"], rule["escalate"], "notifier" in rule) == (["rota:why-ops"], "1h", STEPS, False)


def test_stored_rules_can_be_dry_run_for_another_time(admin, site, alarm):
    tomorrow = time.time() + 86_400
    start = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(tomorrow))
    rule = {"pattern": {"component": alarm["component"]}, "to": ["why-chat"], "start": start}
    assert site.web.call("PUT", RULE, body=rule).status == 201
    admin.open("screen=notification-rules")
    admin.page.get_by_role("button", name="Try").click()
    outcome = admin.page.get_by_role("dialog").locator(".outcomes > ul > li").filter(has_text="why-ops")
    expect(outcome).to_contain_text("the rule is not in force at this time, until")
    expect(outcome.get_by_role("heading")).to_contain_text("held back")
    admin.page.get_by_label("Try at another time").fill(
        time.strftime("%Y-%m-%dT12:00", time.gmtime(tomorrow + 172_800))
    )
    expect(outcome.get_by_role("heading")).to_contain_text("notified")


def store_notifications(site, alarm, to_ann="sent"):
    """Store a page to Ann and a failed one to the chat room, as the sender would."""
    rule = {"pattern": {"component": alarm["component"]}, "to": ["rota:why-ops", "why-chat"], "escalate": STEPS}
    assert site.web.call("PUT", RULE, body=rule).status == 201
    now, name = time.time(), alarm["_id"]
    about = {"alarm_id": name, "entity_id": alarm["entity_id"]}
    outcomes = {
        "why-phone": {"state": to_ann, "receipt": "HTTP 200"},
        "why-chat": {"state": "failed", "reason": "HTTP 404: <b>no</b> room"},
    }
    for number, (receiver, outcome) in enumerate(outcomes.items()):
        entry = LogEntry(
            **about,
            at=now,
            kind="page",
            rule="why-ops",
            history=name,
            destination=receiver,
            state=2,
            group_state=2,
            claims=(Claim("why-ops", step_at=now, counts=receiver == "why-phone"),),
            mentions={alarm["entity_id"]: {"": Mention(2, claims=(0,))}},
        )
        insert = notifications.build_insert("why-ops", about | {"event_id": ""}, ["opened"], now, receiver)
        row = delivery_log.with_entry(insert, entry).document | outcome | {"_id": f"{name}-{number}"}
        del row["wake_at"]
        site.db[notifications.COLLECTION].insert_one(row)
    eventually(lambda: site.web.get(f"/api/v1/alarms/{name}/why").json["data"][0]["next"])


def test_the_alarm_page_shows_who_was_notified_and_who_is_next(admin, site, alarm):
    admin.open(f"item={alarm['_id']}")
    part = admin.page.get_by_role("region", name="Who was notified, and why")
    expect(part).to_contain_text("No notification rule matches this alarm. Nobody was told.")
    store_notifications(site, alarm)
    admin.page.reload()
    expect(part).to_contain_text("Delivered to: Ann. Delivery failed to: why-chat.")
    expect(part).to_contain_text("not delivered, and given up (HTTP 404: <b>no</b> room)")
    expect(part).to_contain_text("escalation → why-chat")
    part.get_by_text("Rules and decisions").click()
    expect(part.get_by_text("opened → Ann (why-phone), why-chat")).to_be_visible()
    admin.take_picture("why")
    assert admin.accessibility_violations() == []
    assert site.web.post(f"/api/v1/alarms/{alarm['_id']}/ack", {}).status < 300
    expect(part).to_contain_text("has acknowledged the alarm")
    expect(part).not_to_contain_text("escalation")


def deliver_to_ann(site, alarm):
    """Record the delivery as the sender does: in the outbox, without a change of the alarm."""
    site.db[notifications.COLLECTION].update_one({"_id": f"{alarm['_id']}-0"}, {"$set": {"state": "sent"}})


def test_the_alarm_list_and_details_show_whether_a_page_is_waiting_or_delivered(admin, site, alarm):
    page, host = admin.page, alarm["component"]
    store_notifications(site, alarm, to_ann="waiting")
    admin.open(f"component={host}&item={alarm['_id']}")
    expect(page.locator(".problem-state")).to_contain_text("Waiting no message has reached a responsible recipient yet")
    admin.open(f"component={host}")
    page.get_by_role("button", name="Paged").click()
    expect(page.get_by_role("combobox", name="Search")).to_have_value(f"host:{host} problem_state:paged")
    expect(page.get_by_text("No match.")).to_be_visible()

    deliver_to_ann(site, alarm)
    admin.row(host).click()
    expect(page.locator(".problem-state")).to_contain_text("Paged delivered to Ann")
    admin.take_picture("problem-state")
    assert admin.accessibility_violations() == []


def test_the_alarm_page_shows_its_notification_history_in_french(browser, site, session, alarm):
    store_notifications(site, alarm)
    with visiting(browser, site, storage_state=session, locale="fr", **PHONE) as visitor:
        visitor.open(f"item={alarm['_id']}")
        part = visitor.page.get_by_role("region", name="Qui a été prévenu, et pourquoi")
        expect(part).to_contain_text("Remis à : Ann.")
        expect(part).to_contain_text("astreinte pour rota:why-ops/2")
        expect(visitor.page.locator(".problem-state")).to_contain_text("remis à Ann")
        visitor.take_picture("why-fr")
