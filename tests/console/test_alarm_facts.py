"""Entity fields and status badges in the alarm list: columns, filters, groups and counters."""

import time
import uuid
from datetime import UTC, datetime
from typing import Any

import pytest
from playwright.sync_api import expect

from tests.console.browser import visiting
from tests.console.console_site import check
from tests.support.servers import eventually
from tests.support.web import stored_alarm

pytestmark = pytest.mark.long

WINDOWS = "/api/v1/maintenance-windows"
END = datetime(2041, 1, 1, tzinfo=UTC)
LATER = END.timestamp()
STORED = "stored"


@pytest.fixture
def name(site):
    """A unique tag for the test's alarms, also used as its window id. Both are cleaned up afterwards."""
    unique_name = f"f{uuid.uuid4().hex[:8]}"
    window = {"id": unique_name, "hosts": [f"{unique_name}-3"], "reason": "Firmware update", "stop": END.isoformat()}
    assert site.web.post(WINDOWS, window).status == 201
    yield unique_name
    site.web.call("DELETE", f"{WINDOWS}/{unique_name}")
    site.db.alarms.delete_many({"tags": unique_name, "connector_name": STORED})
    site.send(*(check(f"{unique_name}-{number}", 0) for number in range(4)))
    eventually(lambda: site.alarms(f"&search={unique_name}&state=1,2,3") == 0)


def sent(name: str, number: int, state: int = 2, **facts: Any) -> dict[str, Any]:
    return check(f"{name}-{number}", state, tags=[name], **facts)


def stored(name: str, number: int, **facts: Any) -> dict[str, Any]:
    """Return an alarm with a mark that would take the engines minutes to give."""
    host = f"{name}-{number}"
    own = {"_id": host, "entity_id": f"resource:{host}/disk", "component": host, "connector_name": STORED}
    return stored_alarm(number, **own | {"state": 2, "tags": [name]} | facts)


@pytest.fixture
def day(site, name):
    """Critical alarms of two teams: 1 is acknowledged, 3 in maintenance, 4 pending, 5 flaps, 6 is silent."""
    paris, lyon = {"site": "paris", "rack: row": 9}, {"site": "lyon", "rack: row": 10}
    site.send(
        sent(name, 0, team="network", infos=paris, owner="nadia", parents=[f"{name}-2"]),
        sent(name, 1, team="network", infos=lyon),
        check(f"{name}-1", 2, event_type="ack", author="bob"),
        sent(name, 2, team="db", infos=lyon),
        sent(name, 3, team="network", infos=paris),
    )
    silence = {"since": time.time() - 600, "rule": "pollers", "state": 0, "output": ""}
    marked = [
        stored(name, 4, team="network", pending_until=LATER),
        stored(name, 5, status=3, unstable={"status": 3, "rule": "links", "until": LATER}),
        stored(name, 6, status=5, silence=silence),
    ]
    site.db.alarms.insert_many(marked)
    counts = {"infos.site=*": 4, "maintenance=true": 1, "acked=true": 1}
    eventually(lambda: {count: site.alarms(f"&tag={name}&{count}") for count in counts} == counts)
    return name


def facet(page, heading: str):
    return page.locator(".facets section", has=page.get_by_role("heading", name=heading, exact=True))


def test_the_unhandled_alarms_of_my_team_become_a_view_with_their_groups(admin, day):
    page = admin.page
    admin.open(f"tag={day}")
    page.locator(".tools summary").first.click()
    page.locator(".tools").get_by_role("button", name="Unhandled").click()
    facet(page, "Tag").get_by_role("button", name=day).click()
    facet(page, "Team").get_by_role("button", name="network").click()
    expect(page.locator(".row b")).to_have_text([f"{day}-0"])
    page.get_by_text("Display", exact=True).click()
    page.get_by_label("Group by").select_option("infos.site")
    page.locator(".tools summary").first.click()
    page.get_by_role("button", name="Save this view").click()
    page.get_by_label("Title").fill(day)
    page.get_by_role("dialog").get_by_role("button", name="Save").click()
    expect(page.get_by_role("dialog")).to_have_count(0)
    admin.open(f"tag={day}")
    page.locator(".tools summary").first.click()
    page.locator(".tools").get_by_role("button", name=day, exact=True).click()
    expect(page.locator(".heading b")).to_have_text(["paris"])
    expect(page.get_by_role("combobox", name="Search")).to_have_value(f"team:network tag:{day} unhandled:yes")
    page.locator(".tools summary").first.click()
    page.get_by_role("button", name=f"Delete {day}").click()
    expect(page.get_by_role("button", name=f"Delete {day}", include_hidden=True)).to_have_count(0)


def test_an_info_field_can_be_shown_sorted_counted_and_searched(admin, day):
    page = admin.page
    admin.open(f"tag={day}&infos.site=*&columns=component")
    page.get_by_text("Display", exact=True).click()
    page.get_by_role("checkbox", name="rack: row").click()
    admin.press("Escape")
    page.reload()
    page.get_by_role("columnheader", name="rack: row").get_by_role("button").click()
    expect(page.locator(".row > :last-child")).to_have_text(["10", "10", "9", "9"])
    facet(page, "Infos").get_by_text("rack: row").click()
    facet(page, "Infos").get_by_role("button", name="10").click()
    expect(page.locator(".row")).to_have_count(2)
    search = page.get_by_role("combobox", name="Search")
    expect(search).to_have_value(f'infos.site:* infos."rack: row":10 tag:{day}')
    search.fill("infos.si")
    page.get_by_role("option", name="infos.site:").click()
    expect(page.get_by_role("listbox").get_by_role("option")).to_have_text(["lyon"])


def test_groups_show_counts_and_collapse_without_reordering_rows(admin, site, day):
    page = admin.page
    admin.open(f"tag={day}&by=team&columns=state,component,output,marks,owner,infos.site")
    admin.await_live()
    expect(page.locator(".heading .fold")).to_have_text(["db 1", "network 4", "Team: none 2"])
    network = page.locator(".heading", has_text="network")
    expect(network).to_contain_text("Unhandled: 1")
    admin.take_picture("alarm-groups")
    assert admin.accessibility_violations() == []
    network.locator(".fold").click()
    expect(page.locator(".row")).to_have_count(3)
    admin.press("j", "j")
    expect(page.locator(".row.at")).to_contain_text(f"{day}-6")
    network.get_by_role("button", name="Select").click()
    expect(page.get_by_role("toolbar")).to_contain_text("4 selected")
    site.send(sent(day, 2, team="storage", owner="carl"))
    expect(admin.row("carl")).to_be_visible()
    expect(page.locator(".heading b").first).to_have_text("db")
    admin.press("n", "g")
    expect(page.locator(".heading b")).to_have_text(["network", "storage", "Team: none"])
    expect(page.locator(".row")).to_have_count(0)


def test_muted_alarms_are_left_out_of_the_counters_the_handover_and_the_wall_board(admin, day):
    page = admin.page
    admin.open(f"tag={day}")
    expect(page.locator(".summary b")).to_have_text(["5", "0", "0", "1"])
    page.get_by_text("Display", exact=True).click()
    page.get_by_role("button", name="Handover report").click()
    report = page.get_by_role("dialog").locator("pre")
    expect(report).to_contain_text("5 open alarms")
    expect(report).to_contain_text("In maintenance, and not listed: 1")
    expect(report).to_contain_text("Unhandled (4)")
    admin.open(f"tag={day}&board=1")
    expect(page.locator(".summary b")).to_have_text(["5", "0", "0", "1"])
    expect(page.locator(".row")).to_have_count(5)
    admin.open(f"tag={day}")
    page.locator(".summary").get_by_role("button", name="in maintenance").click()
    expect(page.locator(".row b")).to_have_text([f"{day}-3"])


def test_row_badges_explain_why_an_alarm_is_muted_and_link_to_its_window(admin, day):
    page = admin.page
    admin.open(f"tag={day}&sort=component")
    marks = ["✓ bob", "maintenance", "pending", "flapping", "no events"]
    expect(page.locator(".row .tag")).to_have_text(marks)
    drawer = page.get_by_role("complementary", name="Details")
    for number, text in {
        4: "it counts in",
        5: "by the rule links",
        6: "The last event came 1",
        0: f"Parents{day}-2",
    }.items():
        admin.row(f"{day}-{number}").click()
        expect(drawer).to_contain_text(text)
    admin.row(f"{day}-3").click()
    expect(drawer.locator(".steps .what")).to_have_text(["maintenance began", "critical"])
    expect(drawer.locator("dl").last).to_contain_text("paris")
    admin.take_picture("alarm-in-maintenance")
    assert admin.accessibility_violations() == []
    drawer.get_by_role("link", name="maintenance: Firmware update").click()
    expect(page.get_by_role("complementary")).to_contain_text("Firmware update")
    assert f"screen=maintenance&item={day}" in page.url


NOTICES = """window.notices = [];
window.Notification = class { static permission = "granted"; static async requestPermission() {}
  constructor(title) { notices.push(title); } };"""


@pytest.mark.parametrize("asked", ["&fold=false", "&unhandled=true"])
def test_a_desktop_notification_appears_when_an_alarm_starts_to_need_attention(browser, site, session, name, asked):
    site.send(sent(name, 3))
    eventually(lambda: site.alarms(f"&window={name}") == 1)
    with visiting(browser, site, storage_state=session) as visitor:
        page = visitor.page
        page.add_init_script(NOTICES)
        visitor.open(f"tag={name}{asked}")
        visitor.await_live()
        page.get_by_text("Display", exact=True).click()
        page.get_by_label("Notify me of new alarms").click()
        expect(page.get_by_label("Notify me of new alarms")).to_be_checked()
        site.db.alarms.insert_one(stored(name, 4, pending_until=LATER, created=time.time()))
        site.send(sent(name, 0, 1))
        expect(page.locator(".summary b").nth(1)).to_have_text("1")
        site.web.call("DELETE", f"{WINDOWS}/{name}")
        expect(page.locator(".summary b").first).to_have_text("1")
        eventually(lambda: len(page.evaluate("notices")) >= 2)
        assert page.evaluate("notices") == [f"warning: {name}-0 disk", f"critical: {name}-3 disk"]
