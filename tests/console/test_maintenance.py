"""Maintenance in the console: the calendar, the form with its preview, and the action on alarms."""

import re
import time
from datetime import datetime

import pytest
from playwright.sync_api import expect

from tests.console.browser import PHONE, visiting
from tests.console.console_site import check
from tests.support.servers import eventually

WINDOWS = "/api/v1/maintenance-windows"
MARCH = "screen=maintenance&day=2041-03-15"
"""Clocks in Paris skip an hour on the 31st."""


@pytest.fixture(scope="module", autouse=True)
def _host(site):
    site.send(check("sql1", 2, "journal"), check("sql1", 1, "locks"))
    eventually(lambda: site.alarms("&component=sql1") == 2)


@pytest.fixture(autouse=True)
def _no_windows_left(site):
    yield
    for stored_window in stored(site):
        site.web.call("DELETE", f"{WINDOWS}/{stored_window['id']}")


def stored(site):
    return site.web.get(WINDOWS).json["data"]


def window(name, start, stop, **more):
    return {"id": name, "hosts": ["nowhere"], "timezone": "Europe/Paris", "start": start, "stop": stop} | more


def day(page, name):
    return page.locator(f'[data-day="{name}"]')


@pytest.mark.long
def test_weekly_work_is_planned_over_a_clock_change(admin, site):
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    preview = dialog.get_by_label("Preview")
    admin.open(MARCH)
    expect(day(page, "2041-03-31")).to_contain_text("23 h")
    day(page, "2041-03-23").get_by_role("button").click()
    expect(dialog.get_by_label("Start")).to_have_value("2041-03-23T22:00")
    dialog.get_by_label("Hosts", exact=True).fill("sql1\nsql11")
    dialog.get_by_label("Reason").fill("Database patches")
    dialog.get_by_label("Stop").fill("2041-03-23T06:00")
    expect(dialog.get_by_role("alert")).to_contain_text("after start")
    dialog.get_by_label("Stop").fill("2041-03-24T06:00")
    dialog.get_by_label("Repeat").select_option("Every week")
    expect(preview).to_contain_text(re.compile(r"24 Mar 2041, 06:00 \(8 hrs\).*31 Mar 2041, 06:00 \(7 hrs\)"))
    expect(preview).to_contain_text("check the spelling: sql11")
    expect(preview).to_contain_text("Open alarms: 2, critical: 1")
    expect(preview).to_contain_text("The window also mutes every alarm that is grouped under an alarm that it covers.")
    admin.take_picture("window-form")
    assert (admin.accessibility_violations(), stored(site)) == ([], [])
    dialog.get_by_role("button", name="Save").click()
    expect(day(page, "2041-03-31").locator(".period")).to_have_text("→ 06:00 Database patches")
    day(page, "2041-03-30").locator(".period").click()
    expect(page.get_by_label("Details")).to_contain_text("Every week, Europe/Paris")
    expect(page.get_by_label("Details")).to_contain_text("Next periods")
    admin.take_picture("window-details")
    assert admin.accessibility_violations() == []
    page.get_by_role("button", name="Edit").click()
    dialog.get_by_role("button", name="All occurrences").click()
    dialog.get_by_role("button", name="Skip days").click()
    dialog.get_by_label("Skipped day").fill("2041-03-23")
    dialog.get_by_role("button", name="Save").click()
    expect(page.locator(".period")).to_have_count(2)
    admin.press("Escape", "w", "n", "n")
    sunday = day(page, "2041-03-31")
    expect(sunday).to_have_text("→ 06:00")
    share = sunday.locator("i").evaluate("bar => bar.offsetWidth / bar.parentNode.offsetWidth")
    assert share == pytest.approx(5 / 23, abs=0.01)
    admin.take_picture("week")
    assert admin.accessibility_violations() == []


@pytest.mark.long
def test_the_last_day_of_a_month_with_thousands_of_periods_is_shown(admin, site):
    for number in range(9):
        many = window(f"many{number}", "2041-02-01T00:00", "2041-02-01T00:30", rrule="FREQ=HOURLY")
        assert site.web.post(WINDOWS, many).status == 201
    page = admin.page
    admin.open(MARCH)
    day(page, "2041-03-30").get_by_role("button", name="213 more").click()
    expect(page.get_by_role("heading", level=2)).to_have_text(re.compile("30 March 2041"))
    expect(page.locator(".track i")).to_have_count(9 * 24)


@pytest.mark.long
def test_a_window_created_from_selected_alarms_can_be_commented_ended_and_deleted(admin, site):
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("component=sql1&resource=journal")
    admin.await_live()
    expect(page.locator(".row")).to_have_count(1)
    before = time.time()
    admin.press("j", "m")
    expect(dialog.get_by_label("Preview")).to_contain_text("Open alarms: 1, critical: 1")
    dialog.get_by_label("In 4 hours").check(force=True)
    dialog.get_by_label("Their whole hosts").check(force=True)
    dialog.get_by_label("Reason").fill("New disks")
    expect(dialog.get_by_label("Preview")).to_contain_text("Open alarms: 2, critical: 1")
    admin.take_picture("maintain-alarms")
    assert admin.accessibility_violations() == []
    admin.press("Enter")
    expect(admin.status_message("Maintenance saved: New disks")).to_be_visible()
    [made] = stored(site)
    assert made["hosts"] == ["sql1"]
    assert before - 1 <= datetime.fromisoformat(made["stop"]).timestamp() - 4 * 3600 <= time.time()
    admin.open("screen=maintenance&mode=list&when=active")
    page.get_by_role("button", name="New disks").click()
    page.get_by_role("button", name="Comment").click()
    dialog.get_by_label("Message").fill("One to go")
    admin.press("Enter")
    expect(page.get_by_label("Details")).to_contain_text("One to go")
    admin.take_picture("windows")
    assert admin.accessibility_violations() == []
    page.get_by_role("button", name="End now").click()
    dialog.get_by_role("button", name="Confirm").click()
    expect(page.locator(".drawer header")).to_contain_text("Ended")
    page.get_by_role("button", name="Delete").click()
    dialog.get_by_role("button", name="Confirm").click()
    expect(page.get_by_label("Details")).to_have_count(0)
    assert stored(site) == []


@pytest.mark.long
def test_a_calendar_file_is_previewed_imported_and_exported(admin, site):
    event = "UID:carrier-7\nSUMMARY:Carrier works\nDTSTART:20410305T010000\nDTEND:20410305T030000"
    content = f"BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\n{event}\nEND:VEVENT\nEND:VCALENDAR\n"
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open(MARCH)
    file = {"name": "carrier.ics", "mimeType": "text/calendar", "buffer": content.encode()}
    page.locator("[type=file]").set_input_files(file)
    expect(dialog.get_by_label("Preview")).to_contain_text("Refused: 1")
    dialog.get_by_label("Hosts", exact=True).fill("sql1")
    expect(dialog.get_by_label("Preview")).to_contain_text("New: 1")
    admin.take_picture("calendar-import")
    assert stored(site) == []
    dialog.get_by_role("button", name="Import").click()
    expect(day(page, "2041-03-05")).to_contain_text("01:00\N{EN DASH}03:00 Carrier works")
    page.get_by_text("iCalendar", exact=True).click()
    with page.expect_download() as export:
        page.get_by_role("link", name="Export as iCalendar").click()
    page.locator("[type=file]").set_input_files(export.value.path())
    expect(dialog.get_by_label("Preview")).to_contain_text("Unchanged: 1")


@pytest.mark.long
def test_maintenance_started_from_a_host_page_can_be_undone(admin, site):
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=entities&item=component:sql1")
    page.get_by_role("button", name="Maintenance").click()
    dialog.get_by_label("Another time").check(force=True)
    dialog.get_by_role("button", name="Start maintenance").click()
    expect(dialog.get_by_role("alert")).to_have_text("This field is required.")
    dialog.get_by_label("Stop").fill("2041-07-01T18:00")
    dialog.get_by_role("button", name="Start maintenance").click()
    expect(dialog).to_have_count(0)
    assert [(stored_window["hosts"], stored_window["stop"]) for stored_window in stored(site)] == [
        (["sql1"], "2041-07-01T16:00:00Z")
    ]
    admin.press("u")
    eventually(lambda: not stored(site))


def test_a_reader_sees_windows_and_is_offered_no_change(browser, site):
    assert site.web.post(WINDOWS, window("fibre", "2041-03-12T09:00", "2041-03-12T11:30")).status == 201
    with visiting(browser, site) as visitor:
        page = visitor.page
        visitor.log_in("some-reader", f"{MARCH}&item=fibre")
        expect(page.get_by_label("Details")).to_contain_text("Next periods")
        expect(page.get_by_role("button", name=re.compile("Plan|Edit|Delete|Comment"))).to_have_count(0)


@pytest.mark.long
def test_the_calendar_works_on_a_phone_in_french(browser, site, session):
    assert site.web.post(WINDOWS, window("fibre", "2041-03-12T09:00", "2041-03-12T11:30")).status == 201
    with visiting(browser, site, storage_state=session, locale="fr-FR", **PHONE) as visitor:
        page = visitor.page
        visitor.open(MARCH)
        expect(page.get_by_role("button", name="Périodes : 1")).to_be_visible()
        visitor.take_picture("calendar-phone")
        assert visitor.accessibility_violations() == []
        page.get_by_role("button", name="Périodes : 1").tap()
        expect(page.get_by_role("row", name="fibre")).to_contain_text("09:00\N{EN DASH}11:30")
        page.get_by_title("Planifier une maintenance le").tap()
        page.get_by_label("Hôtes", exact=True).fill("sql1")
        expect(page.get_by_label("Aperçu")).to_contain_text("Hôtes : 1")
        visitor.take_picture("window-form-phone")
        assert page.get_by_role("dialog").evaluate("box => box.scrollWidth <= box.clientWidth")


@pytest.mark.long
def test_a_window_condition_accepts_an_info_column_name_and_the_preview_uses_its_time_zone(admin, site):
    assert site.web.post("/api/v1/entities", {"component": "in-brest", "infos": {"port": "brest"}}).status == 201
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open(MARCH)
    day(page, "2041-03-23").get_by_role("button").click()
    dialog.get_by_role("button", name="Add a condition").click()
    expect(dialog.get_by_label("Field").locator("[value='infos.port']")).to_have_text("port")
    dialog.get_by_label("Field").select_option(label="Another field…")
    dialog.get_by_label("Field").fill("port")
    dialog.get_by_label("Value").fill("brest")
    dialog.get_by_label("Time zone").select_option("America/New_York")
    preview = dialog.get_by_label("Preview")
    expect(preview).to_contain_text("in-brest")
    expect(preview).to_contain_text(
        re.compile(r"America/New_York.*23 Mar 2041, 22:00.*Europe/Paris: .*24 Mar 2041, 03:00")
    )
    site.web.call("DELETE", "/api/v1/entities/component:in-brest")


@pytest.mark.long
def test_one_occurrence_or_all_later_ones_are_changed_without_the_earlier_ones(admin, site):
    weekly = window("w", "2041-03-05T09:00", "2041-03-05T10:00", rrule="FREQ=WEEKLY", reason="Patches")
    assert site.web.post(WINDOWS, weekly).status == 201
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open(MARCH)

    def start(action, date, extent):
        day(page, date).locator(".period").click()
        expect(page.locator(".drawer header")).to_contain_text(f"{int(date[-2:])} Mar 2041")
        page.get_by_role("button", name=action).click()
        admin.take_picture("window-extent")
        dialog.get_by_role("button", name=extent).click()

    for date, extent, stop in (("2041-03-12", "This occurrence", "11:00"), ("2041-03-19", "This and later", "12:00")):
        start("Edit", date, extent)
        expect(dialog.get_by_label("Start")).to_have_value(f"{date}T09:00")
        dialog.get_by_label("Stop").fill(f"{date}T{stop}")
        dialog.get_by_role("button", name="Save").click()
        expect(day(page, date)).to_contain_text(stop)
    expect(page.locator(".period")).to_contain_text(["10:00", "11:00", "12:00", "12:00"])

    start("Delete", "2041-03-19", "This occurrence")
    dialog.get_by_role("button", name="Confirm").click()
    expect(page.locator(".period")).to_contain_text(["10:00", "11:00", "12:00"])
    expect(day(page, "2041-03-19").locator(".period")).to_have_count(0)


@pytest.mark.long
def test_the_form_warns_before_it_ends_the_running_period(admin, site):
    assert site.web.post(WINDOWS, window("w", "2025-01-01T09:00", "2041-03-05T10:00")).status == 201
    dialog = admin.page.get_by_role("dialog")
    admin.open(f"{MARCH}&item=w")
    admin.page.get_by_role("button", name="Edit").click()
    expect(dialog.get_by_label("Preview")).to_contain_text("Next periods")
    expect(dialog).not_to_contain_text("This ends the period")
    dialog.get_by_label("Start").fill("2041-03-05T09:00")
    expect(dialog).to_contain_text("This ends the period that is in progress")
