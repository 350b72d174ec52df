"""After an import from Opsgenie, an alert pages the people whom it paged there."""

from datetime import timedelta

import pytest

from tests.support.opsgenie.account import NOBODY, OpsgenieAccount, all_of, condition, daily, step, weekly
from tests.unit.formats.move_in.imported_site import NOW, import_opsgenie

NIGHT = NOW + timedelta(hours=11)
SATURDAY = NOW + timedelta(days=3)
P1 = all_of(condition("priority", "equals", "P1"))


class Shop(OpsgenieAccount):
    """One team, whose default route goes straight to the schedule in which Bob is on call."""

    def __init__(self) -> None:
        super().__init__()
        self.team = self.add_team("Web Shop", ["ann", "bob", "cy", "dee"])
        self.week = self.add_schedule("Week", self.team, ["bob", "cy"], NOW - timedelta(days=2))
        self.set_default_route(self.team, self.week)

    def escalate_to(self, name: str) -> dict:
        return self.add_escalation(f"To {name}", self.team, step(0, self.add_user(name)))


@pytest.fixture
def shop():
    return Shop()


def alert(**fields: object) -> dict:
    return {"message": "Down", "responders": [{"type": "team", "name": "Web Shop"}]} | fields


def test_a_team_that_routes_straight_to_a_schedule_pages_for_every_priority(shop):
    site = import_opsgenie(shop)
    assert site.page_alert(alert(priority="P1")) == site.page_alert(alert(priority="P5")) == {"bob"}
    assert site.page_alert(alert(responders=[{"type": "team", "id": shop.team["id"]}])) == {"bob"}
    assert site.page_alert(alert(responders=[{"type": "team", "name": "Other"}])) == set()


def test_only_the_first_matching_route_pages(shop):
    shop.add_route(shop.team, "Lab", NOBODY, all_of(condition("tags", "contains", "lab")))
    shop.add_route(shop.team, "Urgent", shop.escalate_to("ann"), P1)
    site = import_opsgenie(shop)
    assert site.page_alert(alert(priority="P1", tags=["lab"])) == set()
    assert site.page_alert(alert(priority="P1")) == {"ann"}
    assert site.page_alert(alert(priority="P2")) == {"bob"}


def test_a_route_passes_its_alerts_on_outside_its_hours(shop):
    shop.add_route(shop.team, "Nights", shop.escalate_to("ann"), P1, timeRestriction=daily(22, 6))
    shop.add_route(shop.team, "Weekend", shop.escalate_to("dee"), timeRestriction=weekly((4, 18, 0, 9)))
    site = import_opsgenie(shop)
    times = NOW, NIGHT, SATURDAY, SATURDAY + timedelta(hours=11)
    assert [site.page_alert(alert(priority="P1"), at=at) for at in times] == [{"bob"}, {"ann"}, {"dee"}, {"ann"}]
    assert [site.page_alert(alert(), at=at) for at in times] == [{"bob"}, {"bob"}, {"dee"}, {"dee"}]


def test_routes_in_two_time_zones_keep_their_hours(shop):
    shop.add_route(shop.team, "Paris", shop.escalate_to("ann"), timeRestriction=daily(9, 17))
    shop.add_route(shop.team, "US", shop.escalate_to("dee"), timeRestriction=daily(9, 18), timezone="America/New_York")
    site = import_opsgenie(shop)
    times = [NOW + timedelta(hours=hours) for hours in (4, 5, 11, 12)]
    assert [site.page_alert(alert(), at=at) for at in times] == [{"ann"}, {"dee"}, {"dee"}, {"bob"}]
    assert "route US of Web Shop: Its hours are converted to Europe/Paris" in site.warnings


def test_a_condition_tests_the_message_that_alertmanager_sent_and_not_its_summary(shop):
    shop.add_route(shop.team, "Disks", shop.escalate_to("ann"), all_of(condition("message", "contains", "DiskFull")))
    description = "Annotations:\n - summary = No space left\nSource: x"
    sent = alert(message="[FIRING:1] DiskFull", description=description, details={"alertname": "DiskFull"})
    assert import_opsgenie(shop).page_alert(sent) == {"ann"}


@pytest.mark.parametrize(
    "unsupported", [condition("actions", "contains", "Restart"), condition("message", "matches", "(?!test).*")]
)
def test_a_route_that_cannot_be_converted_is_reported_and_the_next_one_pages(shop, unsupported):
    shop.add_route(shop.team, "Odd", NOBODY, all_of(unsupported))
    site = import_opsgenie(shop)
    assert "route Odd of Web Shop: It is left out" in site.warnings
    assert site.page_alert(alert()) == {"bob"}


def test_a_route_to_a_blocked_user_leaves_its_alerts_to_the_next_one(shop):
    shop.add_route(shop.team, "Urgent", shop.escalate_to("eve"), P1)
    shop.users[shop.add_user("eve")["id"]]["blocked"] = True
    site = import_opsgenie(shop)
    assert "route Urgent of Web Shop: It has no recipient" in site.warnings
    assert site.page_alert(alert(priority="P1")) == {"bob"}


def test_a_policy_without_a_route_pages_only_for_alerts_that_name_it(shop):
    escalation = shop.escalate_to("ann")
    site = import_opsgenie(shop)
    assert site.page_alert(alert()) == {"bob"}
    assert site.page_alert(alert(responders=[escalation])) == {"ann"}


def test_without_access_to_routing_rules_the_rules_are_disabled(shop):
    shop.set_default_route(shop.team, shop.escalate_to("ann"))
    site = import_opsgenie(shop, denied=("/routing-rules",))
    assert "routing rules of Web Shop: Opsgenie denied access" in site.warnings
    assert site.get_items("notification-rule")["to-ann"]["enabled"] is False


@pytest.mark.parametrize(("notify_type", "paged"), [("users", {"bob", "cy", "dee"}), ("admins", {"ann"})])
def test_a_step_for_a_part_of_a_team_pages_those_members(shop, notify_type, paged):
    shop.set_default_route(shop.team, shop.add_escalation("Main", shop.team, step(0, shop.team, notify_type)))
    assert import_opsgenie(shop).page_alert(alert()) == paged


def test_a_step_that_hands_the_alert_to_a_team_follows_its_escalation(shop):
    platform = shop.add_team("Platform", ["eve", "fay"])
    steps = step(0, shop.add_user("eve")), step(5, shop.add_user("fay"))
    shop.set_default_route(platform, shop.add_escalation("Platform", platform, *steps))
    shop.set_default_route(shop.team, shop.add_escalation("Main", shop.team, step(0, shop.week), step(10, platform)))
    rule = import_opsgenie(shop).get_items("notification-rule")["web-shop-default"]
    assert rule["escalate"] == [{"after": "10m", "to": ["contact:eve"]}, {"after": "5m", "to": ["contact:fay"]}]


def test_a_step_that_hands_the_alert_back_to_its_own_team_pages_whoever_is_on_call(shop):
    shop.set_default_route(shop.team, shop.add_escalation("Main", shop.team, step(10, shop.team)))
    rule = import_opsgenie(shop).get_items("notification-rule")["web-shop-default"]
    assert (rule["after"], rule["to"]) == ("10m", ["team:web-shop"])


def test_the_alerts_of_a_teams_integration_page_that_team_whatever_they_name(shop):
    shop.add_integration("Shop Prometheus", shop.team)
    site = import_opsgenie(shop)
    assert "canopsis tool add shop-prometheus " in site.comments
    for responders in ([], [{"type": "team", "name": "Other"}]):
        assert site.page_alert(alert(responders=responders), tool="shop-prometheus") == {"bob"}
        assert site.page_alert(alert(responders=responders), tool="other") == set()


def test_the_responder_of_a_global_integration_gets_the_alerts_that_name_nobody(shop):
    platform = shop.add_team("Platform", ["eve"])
    shop.set_default_route(platform, shop.escalate_to("eve"))
    shop.add_integration("Scripts", recipients=[platform])
    site = import_opsgenie(shop)
    assert (site.page_alert(alert(responders=[])), site.page_alert(alert())) == ({"eve"}, {"bob"})


def test_an_integration_that_suppresses_notifications_pages_nobody(shop):
    shop.add_integration("Staging", shop.team, suppressNotifications=True)
    site = import_opsgenie(shop)
    assert (site.page_alert(alert(), tool="staging"), site.page_alert(alert(), tool="other")) == (set(), {"bob"})


def test_an_integration_whose_settings_cannot_be_read_keeps_its_team(shop):
    integration = shop.add_integration("Scripts", shop.team)
    site = import_opsgenie(shop, denied=(integration["id"],))
    assert site.page_alert(alert(responders=[])) == {"bob"}
    assert "settings of the integration Scripts" in site.warnings


def test_a_missed_heartbeat_takes_the_route_that_its_alert_took(shop):
    shop.add_route(shop.team, "Urgent", shop.escalate_to("ann"), P1, timeRestriction=daily(22, 6))
    shop.add_route(shop.team, "Reports", shop.escalate_to("dee"), all_of(condition("message", "contains", "report")))
    shop.add_heartbeat("Nightly backup", shop.team, alertPriority="P1", interval=26, intervalUnit="hours")
    shop.add_heartbeat("report", shop.team)
    shop.add_heartbeat("cleanup", shop.team, enabled=False)
    site = import_opsgenie(shop)
    heartbeats = site.get_items("heartbeat")
    assert (heartbeats["Nightly-backup"]["every"], heartbeats["cleanup"]["enabled"]) == ("26h", False)
    alarms = [{"component": "heartbeats", "resource": name, "team": item["team"]} for name, item in heartbeats.items()]
    assert [site.page_alarm(alarm, at=NIGHT) for alarm in alarms] == [{"ann"}, {"dee"}, {"bob"}]
    assert [site.page_alarm(alarm) for alarm in alarms] == [{"bob"}, {"dee"}, {"bob"}]


def test_heartbeats_without_a_team_or_with_the_same_id_are_reported(shop):
    shop.add_heartbeat("a b", None)
    shop.add_heartbeat("a-b", shop.team)
    warnings = import_opsgenie(shop).warnings
    assert "heartbeat a b: It has no team" in warnings
    assert "heartbeat a-b: It is left out, and its pings count for a b" in warnings


def test_personal_rules_become_channels_for_their_priorities_and_hours(shop):
    urgent = all_of(condition("priority", "greater-than", "P4"))
    shop.add_notification_rule("ann", [(0, "voice")], enabled=False)
    shop.add_notification_rule("ann", [(0, "voice")], actionType="closed-alert")
    shop.add_notification_rule("ann", [(0, "sms"), (2, "voice")], criteria=urgent, timeRestriction=daily(22, 6))
    shop.add_notification_rule("ann", [(0, "email")])
    contact = import_opsgenie(shop, sms="text", voice="call").get_items("contact")["ann"]
    nights, days = (["Mon,Tue,Wed,Thu,Fri,Sat,Sun " + hours] for hours in ("22:00-06:00", "06:00-22:00"))
    assert contact["channels"] == [
        {"to": "ann@example.org", "states": ["critical"], "hours": days},
        {"to": "ann@example.org", "states": ["warning"]},
        {"to": "text", "states": ["critical"], "hours": nights},
        {"to": "call", "after": "2m", "states": ["critical"], "hours": nights},
    ]


def test_a_personal_rule_for_some_critical_alerts_does_not_hide_the_next_rule(shop):
    shop.add_notification_rule("ann", [(0, "voice")], criteria=P1)
    shop.add_notification_rule("ann", [(0, "sms")])
    contact = import_opsgenie(shop, sms="text", voice="call").get_items("contact")["ann"]
    assert contact["channels"] == [{"to": "call", "states": ["critical"]}, {"to": "text"}]


def test_steps_without_a_receiver_are_reported_once_and_people_get_mail(shop):
    for name in ("ann", "bob"):
        shop.add_notification_rule(name, [(0, "sms"), (1, "mobile")])
    site = import_opsgenie(shop)
    assert "channels" not in site.get_items("contact")["ann"]
    assert site.warnings.count("name it with --sms") == site.warnings.count("Steps by mobile are left out") == 1


def test_a_person_with_too_many_steps_is_still_paged(shop):
    shop.add_notification_rule("bob", [(minutes, "email") for minutes in range(11)])
    site = import_opsgenie(shop)
    assert site.page_alert(alert()) == {"bob"}
    assert "user bob@example.org: Their notification rules do not fit" in site.warnings


def test_a_field_that_the_import_does_not_know_is_named_with_its_item(shop):
    assert "Its field" not in import_opsgenie(shop).comments
    shop.schedules[shop.week["id"]]["pausedUntil"] = "2027-04-01"
    assert "schedule Week: Its field pausedUntil is not imported." in import_opsgenie(shop).warnings
