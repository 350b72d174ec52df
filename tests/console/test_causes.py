"""The console shows alarms with a common root cause as one row. The engines are real."""

import re
import sys
import time
import uuid
from typing import Any

import pytest
from playwright.sync_api import expect

from tests.console.browser import PHONE, Visitor, visiting
from tests.console.console_site import ConsoleSite, check, running
from tests.support.servers import eventually

pytestmark = pytest.mark.long

NOTICES = """window.notices = [];
window.Notification = class { static permission = "granted"; static async requestPermission() {}
  constructor(title) { notices.push(title.trim()); } };"""
BEHIND = 12
"""The number of alarms grouped under the switch in a small storm."""


def host(name: str, state: int, **facts: Any) -> dict[str, Any]:
    return check(name, state, "", output="PING failed" if state else "PING is fine", **facts)


def followers(name: str, state: int = 2) -> list[dict[str, Any]]:
    """Return the events of four hosts behind a switch, with two services each."""
    hosts = [f"{name}-h{number}" for number in range(4)]
    services = [check(host_name, state, service) for host_name in hosts for service in ("disk", "queue")]
    return [*(host(host_name, state, parents=[f"{name}-sw"]) for host_name in hosts), *services]


def alarms_of(site: ConsoleSite, query: str) -> list[dict[str, Any]]:
    return site.web.get(f"/api/v1/alarms?limit=1000&{query}").json["data"]


def await_lines(site: ConsoleSite, name: str, *sizes: int):
    """Wait until the test's alarms form groups of the given sizes."""

    def found() -> list[int]:
        lines = alarms_of(site, f"search={name}&fold=true")
        return [(line.get("followers") or {}).get("alarms", 0) for line in lines]

    eventually(lambda: found() == list(sizes))


@pytest.fixture
def name(site):
    """A unique prefix for the test's host names. Their alarms are cleaned up afterwards."""
    unique_name = f"c{uuid.uuid4().hex[:8]}"
    yield unique_name
    if left := alarms_of(site, f"search={unique_name}"):
        site.send(*(check(alarm["component"], 0, alarm["resource"] or "") for alarm in left))
    eventually(lambda: site.alarms(f"&search={unique_name}") == 0)


@pytest.fixture
def storm(site, name):
    """A switch that is down, and its followers."""
    site.send(host(f"{name}-sw", 2), *followers(name))
    await_lines(site, name, BEHIND)
    return name


def button(visitor: Visitor, text: str):
    return visitor.page.get_by_role("button", name=text, exact=True)


def test_visible_alarms_are_grouped_under_a_late_root_cause_that_sorts_first(admin, site, name):
    rows = admin.page.locator(".row")
    site.send(*followers(name))
    await_lines(site, name, 2, 2, 2, 2)
    admin.open(f"search={name}")
    admin.await_live()
    expect(rows).to_have_count(4)
    site.send(host(f"{name}-sw", 2, timestamp=time.time() - 60), check(f"{name}-other", 1))
    expect(button(admin, "2 problems, 14 alarms")).to_be_visible()
    expect(rows.first).to_contain_text("13 alarmsPING failed")
    admin.press("n")
    expect(rows).to_contain_text([f"{name}-sw", f"{name}-other"])

    button(admin, "13 alarms").click()
    expect(rows).to_have_count(14)
    admin.page.locator(".row.inside", has_text="queue").first.click()
    details = admin.page.get_by_role("complementary", name="Details")
    expect(details.locator(".steps li").first).to_contain_text(re.compile(f"joined the group of.*{name}-sw"))
    details.get_by_role("link", name=f"{name}-sw").click()
    expect(details).to_contain_text("Probably the cause of 12 more alarms on 4 other hosts.")
    admin.take_picture("cause")
    assert admin.accessibility_violations() == []
    admin.press("o")
    expect(rows).to_have_count(2)

    button(admin, "2 problems, 14 alarms").click()
    expect(rows).to_have_count(14)
    expect(admin.row(f"behind {name}-sw")).to_have_count(BEHIND)


def test_an_action_on_a_cause_applies_to_its_group_and_undo_reverts_only_that_action(admin, site, storm):
    site.send(check(f"{storm}-h0", 2, event_type="ack", author="bob"))
    eventually(lambda: site.alarms(f"&search={storm}&acked=true") == 1)
    admin.open(f"search={storm}")
    expect(button(admin, "1 problem, 13 alarms")).to_be_visible()
    admin.press("j", "a")
    expect(admin.status_message("Acknowledge: 12 done")).to_be_visible()
    admin.press("u")
    expect(admin.status_message("Remove acknowledgement: 12 done")).to_be_visible()
    assert [alarm["ack"]["author"] for alarm in alarms_of(site, f"search={storm}&acked=true")] == ["bob"]


def test_expanded_alarms_appear_under_their_cause_and_a_saved_view_keeps_the_setting(admin, site, storm):
    admin.open(f"search={storm}&by=resource")
    expect(admin.page.locator(".heading")).to_have_count(1)
    admin.page.get_by_text("Display", exact=True).click()
    admin.page.get_by_label("One line for each problem").click()
    expect(admin.page.locator(".heading")).to_have_count(3)
    admin.page.get_by_text("Views", exact=True).click()
    admin.page.get_by_role("button", name="Save this view").click()
    admin.page.get_by_label("Title").fill(storm)
    admin.press("Enter")
    expect(admin.page.locator("summary", has_text=storm)).to_be_visible()
    [view] = site.web.get(f"/api/v1/views?search={storm}", "admin").json["data"]
    site.web.call("DELETE", f"/api/v1/views/{view['id']}")
    assert view["query"] == {"search": storm, "fold": "false"}


def test_grouped_alarms_get_their_own_rows_once_their_cause_leaves_the_list(admin, site, storm):
    admin.open(f"search={storm}&acked=false")
    admin.await_live()
    expect(admin.page.locator(".row")).to_have_count(1)
    site.send(host(f"{storm}-sw", 2, event_type="ack", author="bob"))
    expect(admin.page.locator(".row:not(.gone)")).to_have_count(BEHIND)


def test_a_cause_row_shows_the_worst_state_of_its_group_in_french_on_a_phone(browser, site, session, name):
    site.send(host(f"{name}-sw", 3), check(f"{name}-sw", 2))
    await_lines(site, name, 1)
    with visiting(browser, site, storage_state=session, locale="fr-FR", **PHONE) as visitor:
        visitor.open(f"search={name}")
        visitor.page.get_by_role("button", name="Filtres").tap()
        expect(button(visitor, "1 problème, 2 alarmes")).to_be_visible()
        expect(visitor.page.locator(".row")).to_have_class([re.compile("critical")])
        button(visitor, "2 alarmes").tap()
        expect(visitor.page.locator(".row")).to_have_count(2)
        visitor.take_picture("cause-on-a-phone")


def test_an_alarm_storm_triggers_one_desktop_notification(browser, site, session, name):
    with visiting(browser, site, storage_state=session) as visitor:
        page = visitor.page
        page.add_init_script(NOTICES)
        page.clock.install()
        visitor.open(f"search={name}")
        visitor.await_live()
        page.get_by_text("Display", exact=True).click()
        page.get_by_label("Notify me of new alarms").click()
        expect(page.get_by_label("Notify me of new alarms")).to_be_checked()
        # Pause the page's clock, so that the engines finish grouping before its delay expires.
        page.clock.pause_at(page.evaluate("Date.now()") / 1000 + 5)
        site.send(*followers(name)[:6])
        site.send(host(f"{name}-sw", 2), *followers(name)[6:])
        await_lines(site, name, BEHIND)
        eventually(lambda: page.clock.run_for(25) or button(visitor, "1 problem, 13 alarms").is_visible())
        page.clock.resume()
        site.send(check(f"{name}-other", 1))
        expect(button(visitor, "2 problems, 14 alarms")).to_be_visible()
        page.clock.fast_forward(5000)
        eventually(lambda: f"warning: {name}-other disk" in page.evaluate("notices"))
        assert page.evaluate("notices") == [f"critical: {name}-sw", f"warning: {name}-other disk"]


def test_an_operator_groups_alarms_names_another_cause_and_takes_one_out(admin, site, name):
    page, rows = admin.page, admin.page.locator(".row")
    site.send(*(check(f"{name}_{suffix}", 2) for suffix in "abc"))
    eventually(lambda: site.alarms(f"&search={name}") == 3)
    admin.open(f"search={name}&sort=component")
    admin.await_live()
    admin.press("*", "G")
    page.get_by_role("dialog").get_by_label("Cause").select_option(label=f"{name}_b/disk")
    page.get_by_role("dialog").get_by_role("button", name="Group").click()
    expect(rows).to_contain_text([re.compile(f"{name}_b.*3 alarmsgrouped by some-admin")])
    button(admin, "3 alarms").click()
    admin.row(f"{name}_c").click()
    button(admin, "This is the cause").click()
    expect(rows).to_have_text([re.compile(f"{name}_c.*3 alarms")])
    button(admin, "3 alarms").click()
    admin.row(f"{name}_a").click()
    expect(page.get_by_role("complementary", name="Details").get_by_role("heading").first).to_contain_text(f"{name}_a")
    button(admin, "Take out of the group").click()
    expect(button(admin, "2 problems, 3 alarms")).to_be_visible()


def test_the_grouping_rule_form_shows_the_fields_of_the_chosen_method(admin, site, name):
    admin.open("screen=grouping-rules")
    admin.page.get_by_role("button", name="New").click()
    dialog = admin.page.get_by_role("dialog")
    asked = dialog.locator(".label", has_text=re.compile("^(Cause|Same|Within|At least)$"))
    for way, fields in {
        "Never": [],
        "Field": ["Same", "Within", "At least"],
        "Cause": ["Cause", "Same", "Within"],
    }.items():
        dialog.get_by_role("radio", name=way).check()
        expect(asked).to_have_text(fields)
    dialog.get_by_label("Id *").fill(name)
    for group, value in (("Conditions", f"{name}-app"), ("Cause", f"{name}-db")):
        conditions = dialog.get_by_role("group", name=re.compile(f"^{group}"))
        conditions.get_by_label("Field").select_option("component")
        conditions.get_by_label("Value").fill(value)
    dialog.get_by_label("Page followers").uncheck()
    admin.take_picture("grouping-rule")
    try:
        dialog.locator("button.main").click()
        expect(dialog).to_have_count(0)
        assert site.web.get(f"/api/v1/grouping-rules/{name}").json["data"][0]["page_followers"] is False
        site.send(check(f"{name}-db", 2), check(f"{name}-app", 2))
        await_lines(site, name, 1)
        admin.open(f"search={name}")
        expect(admin.row(f"{name}-db")).to_contain_text(f"2 alarmsthe rule {name} names the cause")
    finally:
        site.web.call("DELETE", f"/api/v1/grouping-rules/{name}")


def network(state: int, switches: int, hosts: int) -> list[dict[str, Any]]:
    """Return the events of some switches, then of their hosts with eight services each. The first has 60 hosts."""
    events = [host(f"sw-par-{number + 1:02}", state) for number in range(switches)]
    for number in range(hosts):
        switch = 1 if number < 60 else 2 + number % 5
        events.append(host(f"host{number}", state, parents=[f"sw-par-{switch:02}"]))
        events += [check(f"host{number}", state, f"service{index}") for index in range(8)]
    return events


def test_a_dead_switch_is_the_first_row_in_the_alarm_list_of_a_full_site(browser, tmp_path, server_pool):
    with running(tmp_path, server_pool) as site, visiting(browser, site) as visitor:
        site.send(*network(0, 6, 300), check("mail1", 1))
        eventually(
            lambda: site.db.entities.count_documents({"type": "resource", "name": {"$regex": "^service"}}) == 2400
        )
        visitor.log_in()
        visitor.await_live()
        expect(visitor.row("mail1")).to_be_visible()
        rows, (switch, *behind) = visitor.page.locator(".row"), network(2, 1, 60)
        begin = time.monotonic()
        site.send(*behind[:270], switch, *behind[270:], check("db1", 2))
        expect(rows.first).to_contain_text(re.compile(r"sw-par-01.*\d alarms"))
        first = time.monotonic() - begin
        expect(button(visitor, "3 problems, 543 alarms")).to_be_visible()
        sys.stdout.write(f"the switch is first after {first:.1f} s, whole after {time.monotonic() - begin:.1f} s\n")
        visitor.take_picture("storm")
        visitor.press("n")
        expect(rows).to_contain_text(["541 alarms", "db1", "mail1"])
        visitor.press("j", "a")
        expect(visitor.status_message("Acknowledge: 541 done")).to_be_visible()
        assert [alarm["component"] for alarm in alarms_of(site, "acked=false")] == ["db1", "mail1"]

        site.send(*(event | {"state": 0} for event in (switch, *behind[9:])))
        expect(button(visitor, "3 problems, 11 alarms")).to_be_visible()
        expect(visitor.row("host0")).to_contain_text("9 alarms")
        assert [alarm["component"] for alarm in alarms_of(site, "fold=true&unhandled=true&search=host")] == ["host0"]


def test_an_alarm_acknowledged_with_its_group_can_be_acknowledged_until_ok(admin, site, storm):
    [cause] = alarms_of(site, f"search={storm}-sw")
    follower = alarms_of(site, f"cause={cause['_id']}")[0]
    admin.open(f"search={storm}&item={cause['_id']}")
    details = admin.page.locator(".drawer")
    acknowledge = details.get_by_role("button", name="Acknowledge", exact=True)
    acknowledge.click()
    eventually(lambda: site.alarms(f"&search={storm}&acked=false") == 0)
    expect(details.locator("header .tag")).to_contain_text("✓")
    expect(acknowledge).to_be_enabled()

    admin.open(f"search={storm}&item={follower['_id']}")
    acknowledge.click(modifiers=["Shift"])
    dialog = admin.page.get_by_role("dialog")
    expect(dialog.get_by_label("Message")).to_be_focused()
    dialog.get_by_label("Until it is OK").check()
    dialog.get_by_role("button", name="Acknowledge").click()
    expect(details).to_contain_text("Acknowledged until it is OK")
    expect(acknowledge).to_be_disabled()


def test_the_history_says_why_an_acknowledgement_ended(admin, site, name):
    site.send(check(name, 1, "disk"))
    await_lines(site, name, 0)
    admin.open(f"search={name}&item={alarms_of(site, f'search={name}')[0]['_id']}")
    details = admin.page.locator(".drawer")
    acknowledge = details.get_by_role("button", name="Acknowledge", exact=True)
    acknowledge.click()
    expect(acknowledge).to_be_disabled()
    site.send(check(name, 2, "disk"))
    expect(details.locator(".steps")).to_contain_text("The alarm was acknowledged at warning and is now critical.")
    expect(acknowledge).to_be_enabled()


@pytest.fixture
def late_followers(site, name):
    """A switch that was acknowledged before its followers failed."""
    site.send(host(f"{name}-sw", 2), host(f"{name}-sw", 2, event_type="ack", author="bob"))
    eventually(lambda: site.alarms(f"&search={name}&acked=true") == 1)
    site.send(*followers(name))
    await_lines(site, name, BEHIND)
    return name


def test_new_alarms_under_an_acknowledged_cause_show_as_one_unhandled_row(admin, site, late_followers):
    rows, name = admin.page.locator(".row"), late_followers
    admin.open(f"search={name}")
    expect(rows).to_have_text([re.compile("13 alarms.*12 new")])
    expect(rows).not_to_have_class(re.compile("handled"))

    admin.open(f"search={name}&unhandled=true")
    expect(rows).to_have_text([re.compile(f"12 new behind {name}-sw")])
    admin.await_live()
    admin.press("j")
    site.send(check(f"{name}-h0", 2, "late"))
    expect(rows).to_have_text([re.compile(f"13 new behind {name}-sw")])
    admin.press("a")
    expect(admin.status_message("Acknowledge: 13 done")).to_be_visible()
    eventually(lambda: site.alarms(f"&search={name}&unhandled=true") == 0)


def test_the_handover_report_counts_by_cause_and_names_who_is_on_call(admin, site, storm):
    items = [
        {"kind": "contact", "id": storm, "name": "Ann Lee", "to": ["alarm:owner"]},
        {"kind": "rota", "id": storm, "members": [storm], "start": "2020-01-06T09:00:00Z"},
    ]
    assert site.web.post("/api/v1/config/apply", {"items": items}, "admin").status == 200
    try:
        admin.open(f"search={storm}")
        admin.await_live()
        # The switch has recovered, and its row represents the alarms that are still active.
        site.send(host(f"{storm}-sw", 0))
        expect(admin.row(f"{storm}-sw").first).to_contain_text("OK again")
        admin.page.get_by_text("Display", exact=True).click()
        button(admin, "Handover report").click()
        report = admin.page.get_by_role("dialog").locator("pre")
        expect(report).to_contain_text(f"On call, {storm}: Ann Lee")
        expect(report).to_contain_text(f"Unhandled (1 problem, 12 alarms)\n- critical: {storm}-sw")
    finally:
        for kind in ("rotas", "contacts"):
            site.web.call("DELETE", f"/api/v1/{kind}/{storm}")


def test_details_show_the_output_first_and_a_snooze_says_how_many_alarms_it_covers(admin, storm):
    admin.open(f"search={storm}")
    admin.row(f"{storm}-sw").locator("b").click()
    details = admin.page.locator(".drawer")
    expect(details.locator("header + *")).to_have_text("PING failed")
    expect(details.get_by_role("group", name="Actions").get_by_role("button")).to_have_text(
        ["Acknowledge", "Snooze", "Assign"]
    )
    expect(details.locator("button.main")).to_have_text("Acknowledge")
    button(admin, "Snooze").click()
    expect(admin.page.get_by_role("dialog")).to_have_accessible_name("Snooze: 13 alarms")


def test_an_acknowledged_group_shows_its_badge_on_a_phone(browser, site, session, late_followers):
    with visiting(browser, site, storage_state=session, **PHONE) as visitor:
        visitor.open(f"search={late_followers}")
        expect(visitor.page.locator(".row .tag", has_text="✓ bob")).to_be_in_viewport(ratio=0.9)
