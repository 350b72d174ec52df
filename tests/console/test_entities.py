"""The entity screens: list, form, comments, import and export."""

import re

import pytest
from playwright.sync_api import expect

HOSTS = "Host;Service;Team;Site;Rack\nfacts-a;;facts-web;paris;007\nfacts-a;disk /;;;\nfacts-b;;facts-db;lyon;12\n"
PATH = "/api/v1/entities/component:facts-"


@pytest.fixture(autouse=True)
def _tidy(site):
    yield
    for name in ("a", "b", "sw"):
        site.web.call("DELETE", PATH + name)


def choose(dialog, text, encoding="utf-8"):
    dialog.get_by_label("File", exact=True).set_input_files(
        {"name": "a.csv", "mimeType": "text/csv", "buffer": text.encode(encoding)}
    )
    dialog.get_by_role("button", name="Show the changes").click()


@pytest.mark.long
def test_an_entity_file_is_previewed_imported_and_exported(admin, site):
    page = admin.page
    admin.open("screen=entities&search=facts-")
    page.get_by_role("button", name="Import").click()
    dialog = page.get_by_role("dialog")
    choose(dialog, "host,enabled\nfacts-a,perhaps\nfacts-b,never\n")
    expect(dialog.get_by_role("alert")).to_contain_text("line 3, column enabled")
    # Blank lines make it large enough to go in parts.
    choose(dialog, HOSTS + (" " * 1000 + "\n") * 2200)
    expect(dialog.get_by_role("row", name="facts-b")).to_contain_text("site (none) → lyon")
    assert site.web.get(PATH + "a").status == 404
    admin.take_picture("entities-import")
    assert admin.accessibility_violations() == []
    page.route("**/entity-uploads/**", lambda route: route.fulfill(status=503), times=1)
    dialog.get_by_role("button", name="Import").click()
    expect(admin.status_message("Added: 3")).to_be_visible()
    expect(page.get_by_role("row", name="facts-a/disk /")).to_contain_text("paris")
    page.get_by_role("combobox", name="Search").fill("infos.site:lyon team:facts-*")
    admin.press("Enter")
    expect(page.locator("tbody tr")).to_have_count(1)
    page.get_by_text("Columns").click()
    page.get_by_label("rack").uncheck()
    expect(page.get_by_role("columnheader", name="rack")).to_have_count(0)
    page.get_by_text("Export", exact=True).click()
    with page.expect_download() as download:
        page.get_by_role("link", name="CSV").click()
    assert download.value.path().read_text().splitlines()[1:] == ["facts-b,,true,facts-db,,,,12,lyon,"]


@pytest.mark.long
def test_the_host_column_is_chosen_and_bad_rows_are_skipped(admin, site):
    page = admin.page
    admin.open("screen=entities&search=facts-")
    page.get_by_role("button", name="Import").click()
    dialog = page.get_by_role("dialog")
    preview = dialog.get_by_role("button", name="Show the changes")
    choose(dialog, "Site,Asset\nlyon,facts-a\nnice,\n")
    expect(dialog.get_by_role("alert")).to_contain_text("no host column")
    dialog.get_by_label("Host column").select_option("Asset")
    preview.click()
    expect(dialog.get_by_role("alert")).to_contain_text("line 3, column Asset")
    dialog.get_by_label("Skip bad rows").check()
    preview.click()
    expect(dialog).to_contain_text("Skipped: line 3")
    admin.take_picture("entities-import-columns")
    assert admin.accessibility_violations() == []
    dialog.get_by_role("button", name="Import").click()
    expect(admin.status_message("Added: 1 · Skipped rows: 1")).to_be_visible()
    assert site.web.get(PATH + "a").json["data"][0]["infos"] == {"site": "lyon"}


def test_a_file_that_was_read_as_windows_1252_can_be_read_in_another_encoding(admin):
    admin.open("screen=entities&search=facts-")
    admin.page.get_by_role("button", name="Import").click()
    dialog = admin.page.get_by_role("dialog")
    choose(dialog, "host;site\nfacts-a;Łódź\n", "cp1250")
    expect(dialog).to_contain_text("a.csv is not UTF-8, and is read as windows-1252.")
    dialog.get_by_label("Encoding").select_option("windows-1250")
    dialog.get_by_role("button", name="Show the changes").click()
    expect(dialog.get_by_role("row", name="facts-a")).to_contain_text("Łódź")


def test_host_parents_can_be_imported_from_nagios_object_definitions(admin, site):
    page = admin.page
    admin.open("screen=entities&search=facts-")
    page.get_by_role("button", name="Import").click()
    dialog = page.get_by_role("dialog")
    expect(dialog.get_by_label("File", exact=True)).to_have_attribute("accept", re.compile(r"\.cache\b"))
    choose(dialog, "define host {\nhost_name facts-a\nuse elsewhere\nparents facts-sw\n}\n")
    expect(dialog.get_by_role("row", name="facts-a")).to_contain_text("(none) → facts-sw")
    expect(dialog).to_contain_text("line 1: skipped the template elsewhere")
    admin.take_picture("entities-import-parents")
    dialog.get_by_role("button", name="Import").click()
    expect(admin.status_message("Added: 2")).to_be_visible()
    assert site.web.get(PATH + "a").json["data"][0]["parents"] == ["component:facts-sw"]


@pytest.mark.long
def test_a_host_is_made_changed_commented_disabled_and_deleted(admin, site):
    page = admin.page
    admin.open("screen=entities&search=facts-")
    dialog, drawer = page.get_by_role("dialog"), page.get_by_role("complementary", name="Details")
    page.get_by_role("button", name="New").click()
    dialog.get_by_label("Host *").fill("facts-a")
    dialog.get_by_label("Team").fill("web")
    for name, value in (("rack", "7"), ("zip", "007"), ("old", "x")):
        dialog.get_by_label("Name of the info").last.fill(name)
        dialog.get_by_label(f"Value of {name}").fill(value)
    dialog.get_by_role("button", name="Save").click()
    drawer.get_by_role("button", name="Edit").click()
    dialog.get_by_role("button", name="Remove old").click()
    dialog.get_by_label("Value of zip").fill("75001")
    dialog.get_by_label("Team").fill("")
    dialog.get_by_label("Parents").fill("facts-a")
    dialog.get_by_role("button", name="Save").click()
    expect(dialog.get_by_role("alert")).to_contain_text("cycle")
    admin.take_picture("entities-form")
    assert admin.accessibility_violations() == []
    dialog.get_by_label("Parents").fill("facts-sw")
    dialog.get_by_role("button", name="Save").click()
    expect(drawer).to_contain_text("facts-sw")
    [entity] = site.web.get(PATH + "a").json["data"]
    assert (entity["infos"], entity.get("team")) == ({"rack": 7, "zip": "75001"}, None)
    drawer.get_by_label("New comment").fill("moves in May")
    admin.press("Enter")
    expect(drawer.get_by_role("listitem").filter(has_text="moves in May some-admin")).to_be_visible()
    drawer.get_by_role("button", name="Disable").click()
    dialog.get_by_role("button", name="Confirm").click()
    expect(page.get_by_role("row", name="facts-a")).to_contain_text("Disabled")
    expect(drawer.get_by_role("region", name="Availability")).to_contain_text("Last 30 days")
    admin.take_picture("entities")
    assert admin.accessibility_violations() == []
    drawer.get_by_role("button", name="Enable").click()
    expect(drawer.get_by_role("button", name="Disable")).to_be_visible()
    drawer.get_by_role("button", name="Delete", exact=True).click()
    dialog.get_by_role("button", name="Confirm").click()
    expect(page.get_by_role("row", name="facts-a")).to_have_count(0)
