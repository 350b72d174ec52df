"""The import of holidays, by command and in the console."""

import json

import pytest
from playwright.sync_api import expect

pytestmark = pytest.mark.long


def save(site, path, **fields):
    site.api.data("PUT", f"/api/v1/{path}", json.dumps(fields).encode())


def choose_file(page, parent, content):
    with page.expect_file_chooser() as chooser:
        parent.get_by_role("button", name="Import a file").click()
    chooser.value.set_files({"name": "list.csv", "mimeType": "text/csv", "buffer": content.encode()})


def test_holidays_are_added_to_those_of_a_rota_and_an_sla(admin, site, canopsis, tmp_path):
    save(site, "rotas/office", hours=["Mon-Fri"], holidays=["12-25"], timezone="UTC")
    save(site, "business-services/desk", members=[{"entity": "desk1"}], sla={"target": 99})
    file = tmp_path / "days.csv"
    file.write_text("date\n2137-05-01\n")
    assert canopsis("holidays", str(file), "--rota", "office", "--business-service", "desk")[0] == 0
    [service] = site.api.data("GET", "/api/v1/business-services/desk")
    assert (service["sla"]["target"], service["sla"]["holidays"]) == (99, ["2137-05-01"])

    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=on-call&item=office")
    page.get_by_role("button", name="Edit").click()
    choose_file(page, dialog, "date,name\n2137-05-01,May Day\n2137-07-14,Summer\n")
    expect(dialog).to_contain_text("Added: May Day, Summer")
    admin.take_picture("holiday-import")
    dialog.get_by_role("button", name="Save").click()
    expect(dialog).to_have_count(0)
    assert site.api.data("GET", "/api/v1/rotas/office")[0]["holidays"] == ["12-25", "2137-05-01", "2137-07-14"]
    page.close()  # It may still be reloading the rota.
    for path in ("rotas/office", "business-services/desk"):
        site.api.data("DELETE", f"/api/v1/{path}")
