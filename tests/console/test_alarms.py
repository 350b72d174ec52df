"""The alarm list: live updates, search, keyboard shortcuts and actions."""

import csv
import re
import time
import uuid

import pytest
from playwright.sync_api import expect

from canopsis.api.http.arguments import parameters_of, search_filters
from canopsis.core.matching import search
from canopsis.store.alarms import AlarmQuery
from tests.console.browser import PHONE, visiting
from tests.console.console_site import ConsoleSite, check
from tests.support.servers import eventually

SHIFT = 20
MAX_KEYSTROKES = 60


@pytest.fixture
def group(site):
    """A unique prefix for the test's host names. Their alarms are cleaned up afterwards."""
    name = f"g{uuid.uuid4().hex[:8]}"
    yield name
    alarms = site.web.get(f"/api/v1/alarms?limit=1000&search={name}").json["data"]
    if alarms:
        site.send(*(check(alarm["component"], 0, alarm["resource"]) for alarm in alarms))
    eventually(lambda: site.alarms(f"&search={name}&state=1,2,3") == 0)


def open_alarms(site: ConsoleSite, group: str, count: int):
    """Open the given number of alarms."""
    site.send(*(check(f"{group}-{number:02}", 2) for number in range(count)))
    eventually(lambda: site.alarms(f"&search={group}") == count)


@pytest.mark.long
def test_rows_keep_their_position_while_alarms_open_change_and_close(admin, site, group):
    open_alarms(site, group, 3)
    admin.open(f"search={group}")
    admin.await_live()
    expect(admin.page.locator(".row")).to_have_count(3)
    admin.page.locator(".rows").hover()
    before = admin.page.locator(".row").evaluate_all("rows => rows.map(row => row.id)")
    site.send(check(f"{group}-01", 1, output="it is better now"), check(f"{group}-new", 2), check(f"{group}-02", 0))
    expect(admin.row("it is better now")).to_be_visible()
    news = admin.page.get_by_role("button", name="1 new, 1 gone")
    expect(news).to_be_visible()
    assert admin.page.locator(".row").evaluate_all("rows => rows.map(row => row.id)") == before
    # Counters update immediately, although new rows are held back.
    expect(admin.page.get_by_role("group", name="States").get_by_role("button", name="Critical")).to_contain_text("2")
    admin.press("n")
    expect(admin.row(f"{group}-new")).to_be_visible()
    expect(admin.row(f"{group}-02")).to_have_count(0)


@pytest.mark.long
def test_an_invalid_search_value_shows_an_error_rather_than_an_outage(admin):
    admin.open("acked=alice")
    expect(admin.page.get_by_role("alert")).to_contain_text("acked: 'alice' is not valid")
    expect(admin.page.locator(".badge")).not_to_contain_text("disconnected")
    admin.open("search=host01")
    admin.await_live()
    expect(admin.page.get_by_role("alert")).to_have_count(0)


@pytest.mark.long
def test_a_shift_can_be_worked_with_the_keyboard_alone(admin, site, group):
    open_alarms(site, group, SHIFT)
    admin.open(f"search={group}&sort=component")
    expect(admin.page.locator(".row").first).to_contain_text(f"{group}-00")
    keys = ["j", *"J" * 9, "a", "Escape", "j", *"J" * 4, "s", "Enter", "Escape", "j", *"J" * 4, "d"]
    assert len(keys) <= MAX_KEYSTROKES
    for key in keys:
        if key == "Enter":
            expect(admin.page.get_by_role("radio", name="1 hour")).to_be_focused()
        admin.press(key)
        if key == "Enter":
            expect(admin.page.get_by_role("dialog")).to_have_count(0)
    eventually(lambda: site.alarms(f"&search={group}&acked=true") == 10)
    eventually(lambda: site.alarms(f"&search={group}&snoozed=true") == 5)
    eventually(lambda: site.alarms(f"&search={group}&status=4") == 5)


@pytest.mark.long
def test_a_shift_can_be_worked_on_a_phone(browser, site, session, group):
    open_alarms(site, group, SHIFT)
    with visiting(browser, site, storage_state=session, **PHONE) as visitor:
        visitor.open(f"search={group}&sort=component")
        toolbar = visitor.page.get_by_role("toolbar")
        dialog = visitor.page.get_by_role("dialog")
        for action, numbers in (
            ("Acknowledge", range(10)),
            ("Snooze", range(10, 15)),
            ("Cancel alarm", range(15, 20)),
        ):
            for number in numbers:
                visitor.scroll_to(number)
                visitor.row(f"{group}-{number:02}").locator(".pick").tap()
            toolbar.get_by_role("button", name=action, exact=True).tap()
            if action == "Snooze":
                dialog.get_by_role("button", name="Snooze").tap()
            expect(visitor.status_message(f"{action}: {len(numbers)} done")).to_be_visible()
            toolbar.get_by_role("button", name="Clear the selection").tap()
    eventually(lambda: site.alarms(f"&search={group}&acked=true") == 10)
    eventually(lambda: site.alarms(f"&search={group}&snoozed=true") == 5)
    eventually(lambda: site.alarms(f"&search={group}&status=4") == 5)


def test_alarms_with_the_same_timestamp_keep_the_order_of_the_api(admin, site, group):
    now = time.time()
    site.send(*(check(f"{group}-{number:02}", 2, timestamp=now) for number in range(9)))
    eventually(lambda: site.alarms(f"&search={group}") == 9)
    admin.open(f"search={group}")
    expect(admin.page.locator(".row")).to_have_count(9)
    listed = site.web.get(f"/api/v1/alarms?search={group}").json["data"]
    expect(admin.page.locator(".row")).to_contain_text([alarm["component"] for alarm in listed])


@pytest.mark.long
def test_no_button_moves_when_another_operator_acts(admin, site, group):
    open_alarms(site, group, 1)
    admin.open(f"search={group}")
    admin.row(f"{group}-00").click(position={"x": 300, "y": 10})
    buttons = admin.page.get_by_role("group", name="Actions")
    snooze = buttons.get_by_role("button", name="Snooze")
    before = snooze.bounding_box()
    site.send(check(f"{group}-00", 2) | {"event_type": "ack", "author": "another", "output": "I look at it"})
    expect(buttons.get_by_role("button", name="Acknowledge")).to_be_disabled()
    assert snooze.bounding_box() == before


@pytest.mark.long
def test_a_bulk_action_can_be_undone(admin, site, group):
    open_alarms(site, group, 5)
    admin.open(f"search={group}")
    expect(admin.page.locator(".row")).to_have_count(5)
    admin.press("*")
    admin.page.get_by_role("toolbar").get_by_role("button", name="Acknowledge", exact=True).click()
    expect(admin.status_message("Acknowledge: 5 done")).to_be_visible()
    expect(admin.page.locator(".row .tag", has_text="some-admin")).to_have_count(5)
    expect(admin.page.locator(".row.chosen")).to_have_count(5)
    admin.press("u")
    expect(admin.page.locator(".row .tag")).to_have_count(0)


@pytest.mark.long
def test_a_rejected_action_shows_which_alarm_failed_and_why(admin, site, group):
    open_alarms(site, group, 2)
    admin.open(f"search={group}&sort=component")
    expect(admin.page.locator(".row")).to_have_count(2)
    admin.press("j", "a")
    expect(admin.status_message("Acknowledge: 1 done")).to_be_visible()
    admin.press("*", "a")
    expect(admin.status_message(f"{group}-00 disk: some-admin acknowledged it already")).to_be_visible()


@pytest.mark.long
def test_search_offers_suggestions_narrows_by_facets_and_is_kept_in_the_url(admin, site):
    page = admin.page
    admin.open()
    expect(page.locator(".row").nth(1)).to_be_visible()
    admin.press("/")
    page.keyboard.type("sta")
    expect(page.get_by_role("option", name="state:")).to_be_visible()
    admin.press("ArrowDown", "Enter")
    page.keyboard.type("cri")
    admin.press("ArrowDown", "Enter", "Enter")
    expect(page).to_have_url(re.compile("state=2"))
    expect(page.locator(".row")).to_have_count(site.alarms("&state=2"))
    hosts = page.locator(".facets section", has=page.get_by_role("heading", name="Host"))
    host = hosts.get_by_role("button", name="host01")
    # The panel shows six hosts, and alarms of other tests may come first.
    expect(host.or_(hosts.locator(".more")).first).to_be_visible()
    if not host.is_visible():
        hosts.locator(".more").click()
    host.click()
    expect(page.locator(".row")).to_have_count(1)
    expect(page.get_by_role("combobox", name="Search")).to_have_value("state:critical host:host01")
    page.reload()
    expect(page.locator(".row")).to_have_count(1)
    page.go_back()
    expect(page.locator(".row")).not_to_have_count(1)


@pytest.mark.long
def test_search_supports_negation_and_wildcards(admin, site, group):
    open_alarms(site, group, 4)
    site.send(check(f"{group}-00", 1))
    eventually(lambda: site.alarms(f"&search={group}&state=1") == 1)
    admin.open()
    search = admin.page.get_by_role("combobox", name="Search")
    search.fill(f"host:{group}-* -state:warning not {group}-01 since:1h")
    admin.press("Enter")
    expect(admin.page.locator(".row")).to_have_count(2)
    expect(search).to_have_value(f"host:{group}-* -state:warning -{group}-01 from:-1h")


@pytest.mark.long
def test_shortcuts_act_on_the_selected_row_and_not_on_an_open_menu(admin):
    admin.open("search=host01")
    expect(admin.row("host01")).to_be_visible()
    menu = admin.page.locator("details.menu", has_text="Wall board")
    menu.locator("summary").click()
    admin.press("j", "Enter")
    expect(admin.page.get_by_role("complementary", name="Details")).to_be_visible()
    expect(menu).not_to_have_attribute("open", "")


@pytest.mark.long
def test_alarm_details_load_the_full_history_without_duplicates(admin, site, group):
    open_alarms(site, group, 1)
    for turn in range(60):
        site.send(check(f"{group}-00", 1 + turn % 2, output=f"turn {turn}"))
    eventually(lambda: "turn 59" in site.web.get(f"/api/v1/alarms?search={group}").json["data"][0]["output"])
    admin.open(f"search={group}")
    admin.row(group).click()
    steps = admin.page.locator(".steps li")
    expect(steps.first).to_contain_text("turn 59")
    while (more := admin.page.get_by_role("button", name="Show older")).is_visible():
        before = steps.count()
        more.click()
        expect(steps.nth(before)).to_be_visible()
    texts = [text.split("\n")[-1] for text in steps.all_inner_texts()]
    assert texts == list(dict.fromkeys(texts)), "a step is told twice"
    assert texts[-1] == "disk is full"


@pytest.mark.long
def test_shortcuts_work_while_the_code_of_the_details_is_loading(admin, site, group):
    open_alarms(site, group, 1)
    page, held = admin.page, []
    page.route("**/alarms/detail.js", lambda route: held.append(route))  # noqa: PLW0108 - Playwright needs a function
    admin.open(f"search={group}")
    admin.row(group).click()
    expect(page.locator(".drawer")).to_contain_text("Loading…")
    page.keyboard.type("cdisk ordered\n")
    expect(admin.row("disk ordered")).to_be_visible()
    expect(page.get_by_role("dialog")).to_have_count(0)
    page.keyboard.type("s\n")
    expect(admin.status_message("Snooze: 1 done")).to_be_visible()
    admin.press("a")
    expect(admin.status_message("Acknowledge: 1 done")).to_be_visible()
    held.pop().continue_()
    expect(page.locator(".steps")).to_contain_text("disk ordered")


@pytest.mark.long
def test_code_that_fails_to_load_is_reported_and_loaded_again(browser, site, session):
    with visiting(browser, site, strict=False, storage_state=session) as visitor:
        page, modules = visitor.page, re.compile(r"/(alarms/detail|maintenance/quick)\.js$")
        page.route(modules, lambda route: route.abort())
        visitor.open("search=host01")
        visitor.row("host01").click()
        expect(page.locator(".drawer").get_by_role("alert")).to_contain_text("A part of the console did not load")
        visitor.press("m")
        expect(visitor.status_message("A part of the console did not load")).to_be_visible()
        page.unroute(modules)
        page.locator(".drawer").get_by_role("button", name="Refresh").click()
        expect(page.locator(".steps li").first).to_be_visible()
        visitor.press("m")
        expect(page.get_by_role("dialog", name="Maintenance")).to_be_visible()


@pytest.mark.long
def test_a_comment_and_a_ticket_are_seen_in_the_row(admin, site, group):
    open_alarms(site, group, 1)
    admin.open(f"search={group}")
    expect(admin.row(group)).to_be_visible()
    admin.press("j", "c")
    admin.page.get_by_label("Message").fill("the disk is ordered")
    admin.page.get_by_role("dialog").get_by_role("button", name="Comment").click()
    expect(admin.row("the disk is ordered")).to_be_visible()
    expect(admin.page.get_by_role("dialog")).to_have_count(0)
    admin.press("t")
    admin.page.get_by_label("Ticket *").fill("OPS-12")
    admin.page.get_by_role("dialog").get_by_role("button", name="Ticket").click()
    expect(admin.row("# OPS-12")).to_be_visible()


@pytest.mark.long
def test_search_filters_round_trip_through_the_search_text(admin):
    admin.open("search=host01")
    expect(admin.row("host01")).to_be_visible()
    filters = [
        {"state": "1,2", "acked": "false", "search": "disk full"},
        {"component": "a name with blanks", "tag": "x:y"},
        {"status": "5", "from": "-1d"},
        {"infos.site": "paris\tno", "infos.rack: row": "a b", "team": "yes", "not": 'infos."a b":c'},
        {"tag": "team:ops\tgold"},
        {"search": "https://example.org 10:30 nothing:here"},
        {"component": "par-*", "not": 'state:warning\tslow\tcomponent:"a b"'},
    ]
    parsed_filters = admin.page.evaluate(
        """async filters => {
          const files = new URL(document.documentElement.dataset.files, document.baseURI);
          const { read, write } = await import(`${files}/ui/query.js`);
          const { operation } = await import(`${files}/base/document.js`);
          const { parameters } = operation("GET", "/api/v1/alarms");
          return filters.map(filter => read(write(filter, parameters), parameters));
        }""",
        filters,
    )
    assert parsed_filters == filters


def test_the_console_and_the_api_parse_search_text_into_the_same_filters(admin):
    admin.open("search=host01")
    expect(admin.row("host01")).to_be_visible()
    texts = [
        "state:critical,warning disk full",
        'status:"no events" acked:no',
        'component:"a b" 10:30',
        "nothing:here",
        '"a b"',
        "host:par-* owner:alice since:1h --config disk",
        "not slow",
        'infos.country:no infos."rack: row":"a b" infos.k8s.io/app:x:y -infos.a:b example.org:80',
        '-state:warning "not this" -',
        *(f"{name}:1" for name in parameters_of(AlarmQuery)),
    ]
    parsed_filters = admin.page.evaluate(
        """async texts => {
          const files = new URL(document.documentElement.dataset.files, document.baseURI);
          const { read } = await import(`${files}/ui/query.js`);
          const { operation } = await import(`${files}/base/document.js`);
          return texts.map(text => read(text, operation("GET", "/api/v1/alarms").parameters));
        }""",
        texts,
    )
    assert parsed_filters == [dict(search.read(text, search_filters(AlarmQuery))) for text in texts]


@pytest.mark.long
def test_counts_include_pending_alarms_and_exclude_those_that_left_the_list(admin, site, group):
    page, chosen = admin.page, admin.page.get_by_role("toolbar")
    open_alarms(site, group, 1)
    admin.open(f"search={group}&acked=false")
    admin.await_live()
    admin.press("*")
    open_alarms(site, group, 5)
    expect(page.locator(".summary b").first).to_have_text("5")
    assert page.locator(".facets small").first.inner_text() == "5"
    expect(page.locator(".row")).to_have_count(1)
    page.get_by_text("Display", exact=True).click()
    page.get_by_role("button", name="Handover report").click()
    expect(page.get_by_role("dialog").locator("pre")).to_contain_text("Unhandled (5)")
    admin.press("Escape")
    chosen.get_by_role("button", name="Select all 5").click()
    admin.press("a")
    page.get_by_role("button", name="0 new, 5 gone").click()
    expect(chosen).to_have_count(0)


@pytest.mark.long
def test_select_all_takes_every_matching_alarm_or_none_while_they_load(admin, site, group):
    open_alarms(site, group, 101)
    later = re.compile(r"/alarms\?.*after=")
    admin.page.route(later, lambda _route: None)
    admin.open(f"search={group}")
    expect(admin.row(group).first).to_be_visible()
    admin.press("*")
    expect(admin.status_message("still loading")).to_be_visible()
    expect(admin.page.get_by_role("toolbar")).to_have_count(0)
    admin.page.unroute(later)
    admin.await_live()
    admin.press("*")
    expect(admin.page.get_by_role("toolbar")).to_contain_text("101 selected")


def test_searching_for_two_tags_finds_alarms_that_have_both(admin, site, group):
    site.send(check(f"{group}-both", 2, tags=["a", group]), check(f"{group}-one", 2, tags=[group]))
    eventually(lambda: site.alarms(f"&search={group}") == 2)
    admin.open(f"search={group}")
    expect(admin.page.locator(".row")).to_have_count(2)
    admin.page.get_by_role("combobox").fill(f"tag:a tag:{group} ")
    admin.press("Enter")
    expect(admin.page.locator(".row")).to_have_text([re.compile("-both")])


@pytest.mark.long
def test_a_new_alarm_appears_at_once_unless_the_pointer_is_in_the_list(admin, site, group):
    page = admin.page
    open_alarms(site, group, 1)
    admin.open(f"search={group}")
    admin.await_live()
    open_alarms(site, group, 2)
    expect(page.locator(".row")).to_have_count(2)
    expect(page).to_have_title(re.compile(r"^\(\d+\) Alarms"))

    page.locator(".rows").hover()
    open_alarms(site, group, 3)
    waiting = page.get_by_role("button", name="1 new, 0 gone").bounding_box()
    assert waiting["y"] + waiting["height"] <= page.locator(".row").first.bounding_box()["y"]
    page.mouse.move(0, 0)
    expect(page.locator(".row")).to_have_count(3)


@pytest.mark.long
def test_the_recently_resolved_view_lists_a_days_old_alarm_with_its_worst_state(admin, site, group):
    began = time.time() - 3 * 86_400
    site.send(check(group, 1, timestamp=began), check(group, 2, timestamp=began + 60), check(group, 0))
    eventually(lambda: site.alarms(f"&search={group}&show=resolved") == 1)
    admin.open()
    admin.page.locator(".tools summary").first.click()
    admin.page.get_by_role("button", name="Resolved in the last 24 hours").click()
    expect(admin.row(group)).to_have_text(re.compile("^critical.*disk is full.*resolved after 3d"))


def test_an_export_keeps_a_formula_and_a_terminal_escape_as_text(admin, site, group):
    site.send(check(group, 2, output='=HYPERLINK("x"), café\x1b[2J'))
    admin.open(f"search={group}")
    expect(admin.row(group)).to_be_visible()
    admin.page.get_by_text("Display", exact=True).click()
    with admin.page.expect_download() as download:
        admin.page.get_by_role("button", name="Export as CSV").click()
    [row] = csv.DictReader(download.value.path().read_text("utf-8-sig").splitlines())
    assert (row["Host"], row["Output"]) == (group, '\'=HYPERLINK("x"), café\\u001b[2J')


def list_acknowledged(site, group):
    alarms = site.web.get(f"/api/v1/alarms?search={group}&acked=true&sort=component").json["data"]
    return [alarm["component"].removeprefix(f"{group}-") for alarm in alarms]


@pytest.mark.long
def test_a_shortcut_acts_on_the_open_details_and_asks_if_others_are_selected(admin, site, group):
    page = admin.page
    open_alarms(site, group, 3)
    admin.open(f"search={group}&sort=component")
    admin.row(f"{group}-00").locator("b").click()
    admin.press("Escape")
    admin.row(f"{group}-01").locator("b").click()
    page.go_back()
    page.go_back()
    expect(page.locator(".drawer h2")).to_contain_text(f"{group}-00")
    admin.press("a")
    expect(admin.status_message("Acknowledge: 1 done")).to_be_visible()
    assert list_acknowledged(site, group) == ["00"]

    admin.row(f"{group}-02").locator(".pick").click()
    admin.press("a")
    admin.take_picture("which-alarms")
    page.get_by_role("dialog").get_by_role("button", name="1 selected").click()
    eventually(lambda: list_acknowledged(site, group) == ["00", "02"])


@pytest.mark.long
def test_details_stay_live_and_take_shortcuts_outside_the_search(admin, site, group):
    open_alarms(site, group, 1)
    admin.open(f"search={group}&state=2")
    admin.row(group).locator("b").click()
    site.send(check(f"{group}-00", 1, output="first change"))
    expect(admin.page.locator(".drawer .output")).to_have_text("first change")
    admin.press("n")
    site.send(check(f"{group}-00", 1, output="second change"))
    expect(admin.page.locator(".drawer .output")).to_have_text("second change")
    admin.press("a")
    eventually(lambda: list_acknowledged(site, group) == ["00"])


@pytest.mark.long
def test_a_resolved_row_is_no_longer_selected(admin, site, group):
    open_alarms(site, group, 2)
    admin.open(f"search={group}")
    admin.await_live()
    admin.press("*")
    expect(admin.page.get_by_role("toolbar")).to_contain_text("2 selected")
    site.send(check(f"{group}-00", 0))
    expect(admin.page.get_by_role("toolbar")).to_contain_text("1 selected")


def test_u_undoes_on_the_overview(admin, site, group):
    open_alarms(site, group, 1)
    admin.open(f"screen=overview&search={group}")
    admin.page.get_by_role("button", name=f"Acknowledge: {group}").click()
    expect(admin.status_message("Acknowledge: 1 done")).to_be_visible()
    admin.press("u")
    eventually(lambda: list_acknowledged(site, group) == [])


@pytest.mark.long
def test_a_snooze_is_replaced_after_the_dialog_has_named_it(admin, site, group):
    open_alarms(site, group, 1)
    site.send(check(f"{group}-00", 2) | {"event_type": "snooze", "author": "another", "duration": 86_400})
    dialog = admin.page.get_by_role("dialog")
    admin.open(f"search={group}&snoozed=true")
    admin.row(group).locator("b").first.click()
    admin.page.locator(".drawer").get_by_role("button", name="Snooze").click()
    expect(dialog).to_contain_text("This replaces the snooze of another")
    dialog.get_by_role("button", name="Snooze").click()
    expect(admin.status_message("Snooze: 1 done")).to_be_visible()
    snooze = site.web.get(f"/api/v1/alarms?search={group}").json["data"][0]["snooze"]
    assert (snooze["author"], snooze["until"] - snooze["t"]) == ("some-admin", 3600)


@pytest.mark.long
def test_a_view_is_replaced_only_on_request_and_stays_shared(admin, site, group):
    view = {"id": group, "title": group, "screen": "alarms", "query": {"state": "1"}, "shared": True}
    assert site.web.post("/api/v1/views", view, "admin").status == 201
    dialog = admin.page.get_by_role("dialog")
    admin.open("state=2")
    admin.page.locator(".tools summary").first.click()
    expect(admin.page.get_by_role("button", name=group, exact=True)).to_be_visible()
    admin.page.get_by_role("button", name="Save this view").click()
    dialog.get_by_label("Title *").fill(group)
    dialog.get_by_role("button", name="Save").click()
    expect(dialog.get_by_role("alert")).to_contain_text("You already have a view with this title")
    dialog.get_by_label("Replace my view").check()
    dialog.get_by_role("button", name="Save").click()
    expect(dialog).to_have_count(0)
    [saved] = site.web.get(f"/api/v1/views/{group}", "admin").json["data"]
    site.web.call("DELETE", f"/api/v1/views/{group}", "admin")
    assert (saved["query"], saved["shared"]) == ({"state": "2"}, True)
