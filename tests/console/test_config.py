"""The screen Configuration: export, plan and apply."""

from pathlib import Path

import pytest
from playwright.sync_api import expect

from tests.unit.formats.test_files import nested_aliases

TABLE = "/api/v1/tables/as-code"
FILE = """kind: table
id: as-code
description: Équipes
rows: {web1: {team: web, os: 1.10}, 2.10: {team: db}}
---
- {id: as-code, type: drop, pattern: {component: as-code, infos.version: 1.10}}
"""


@pytest.fixture(autouse=True)
def _tidy(site):
    yield
    for path in (TABLE, "/api/v1/event-filters/as-code"):
        site.web.call("DELETE", path)


@pytest.mark.long
def test_a_file_is_planned_applied_and_exported(admin, site):
    site.web.call("PUT", TABLE, body={"rows": {"web1": {"team": "ops"}}})
    page = admin.page
    admin.open("screen=config")
    file = {"name": "site.yml", "mimeType": "text/yaml", "buffer": FILE.encode("mac-roman")}
    page.get_by_label("Choose files").set_input_files([file])
    dialog = page.get_by_role("dialog", name="Check the encoding")
    expect(dialog).to_contain_text("site.yml is not UTF-8, and is read as windows-1252.")
    dialog.get_by_label("Encoding").select_option("macintosh")
    expect(dialog.get_by_role("status")).to_contain_text("Équipes")
    dialog.get_by_role("button", name="Continue").click()
    page.get_by_role("button", name="Show the plan").click()
    changes = page.get_by_role("list", name="Changes").get_by_role("listitem")
    expect(changes).to_contain_text(["Change table as-code", "Create event-filter as-code"])
    expect(changes.first.locator("del")).to_contain_text(['"ops"'])
    admin.take_picture("config-plan")
    assert admin.accessibility_violations() == []
    assert site.web.get(TABLE).json["data"][0]["rev"] == 1
    page.get_by_role("button", name="Apply", exact=True).click()
    expect(page.get_by_text("The changes are saved.")).to_be_visible()
    with page.expect_download() as download:
        page.get_by_role("button", name="Download").click()
    exported = Path(download.value.path()).read_text()
    assert "description: Équipes\nrows:\n  web1:\n    team: web\n    os: '1.10'\n" in exported
    assert "infos.version: '1.10'" in exported
    assert "'2.10':" in exported
    page.get_by_label("Or paste").fill(exported)
    page.get_by_role("button", name="Show the plan").click()
    expect(page.get_by_text("The site already has this configuration.")).to_be_visible()


@pytest.mark.long
def test_an_invalid_file_or_an_outdated_plan_is_not_applied(admin, site):
    page = admin.page
    admin.open("screen=config")
    show, apply = (page.get_by_role("button", name=name, exact=True) for name in ("Show the plan", "Apply"))
    for text, words in (
        ("a: [", "is not valid YAML"),
        (nested_aliases("[x]", 9), "expand to more than 16 MiB"),
        (FILE.replace("drop", "dorp"), "type: 'dorp' is not valid"),
    ):
        page.get_by_label("Or paste").fill(text)
        show.click()
        expect(page.get_by_text(words)).to_be_visible()
        expect(apply).to_be_disabled()
    page.get_by_label("Or paste").fill(FILE)
    show.click()
    expect(apply).to_be_enabled()
    site.web.call("PUT", TABLE, body={"rows": {}})
    apply.click()
    expect(page.get_by_role("alert")).to_contain_text("plan again")
    assert site.web.get(TABLE).json["data"][0]["rows"] == {}
