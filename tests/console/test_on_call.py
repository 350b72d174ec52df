"""The on-call screen: rotas, their weeks and gaps, overrides and calendar files."""

from datetime import UTC, datetime, timedelta

import pytest
from playwright.sync_api import expect

from tests.console.browser import visiting
from tests.support.web import PASSWORD

pytestmark = pytest.mark.long

API = "/api/v1"
MARCH = "screen=on-call&item=duty-ops&day=2041-03-27"
"""Clocks in Paris skip an hour on the 31st."""

PEOPLE = {"duty_ann": "Ann <b>Lee</b>", "duty-bo": "Bo"}
ROTA = {"id": "duty-ops", "members": list(PEOPLE), "start": "2041-03-27T09:00", "timezone": "Europe/Paris"}


@pytest.fixture(autouse=True)
def _contacts(site):
    for key, name in PEOPLE.items():
        assert site.web.post(f"{API}/contacts", {"id": key, "name": name, "to": ["alarm:owner"]}, "admin").status == 201
    yield
    for path in ("rotas/duty-ops", "users/duty_ann", *(f"contacts/{contact}" for contact in ("duty-cy", *PEOPLE))):
        site.web.call("DELETE", f"{API}/{path}")


def day(page, name):
    return page.locator(f'[data-day="{name}"] .duty')


def test_a_contact_and_a_rota_are_made_and_changed(admin, site):
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=people")
    page.get_by_role("button", name="New forwarding contact").click()
    dialog.get_by_label("Id *").fill("duty-cy")
    dialog.get_by_label("Name", exact=True).fill("Duty Cy")
    dialog.get_by_label("To *").fill("cy@example.org")
    dialog.get_by_role("button", name="Save").click()
    page.get_by_role("button", name="Duty Cy").click()
    page.get_by_role("button", name="Subscribe to the shifts").click()
    expect(dialog).to_contain_text("/api/v1/on-call-calendar?contact=duty-cy&authkey=KEY")
    admin.open(MARCH)
    page.get_by_role("button", name="New rota").click()
    dialog.get_by_label("Id *").fill("duty-ops")
    for name in ("Bo", "Duty Cy"):
        dialog.get_by_label("Members").select_option(label=name)
    dialog.get_by_role("button", name="Duty Cy: earlier").click()
    dialog.get_by_label("Start").fill("2041-03-27T09:00")
    dialog.get_by_role("button", name="Save").click()
    expect(day(page, "2041-04-03")).to_have_text(["→ 09:00 Duty Cy second: Bo", "09:00 → Bo second: Duty Cy"])
    page.get_by_role("button", name="Edit").click()
    dialog.get_by_label("Hours").fill("Mon-Fri")
    dialog.get_by_label("Turns that count").select_option(label="All turns")
    admin.take_picture("on-call-rota-form")
    dialog.get_by_role("button", name="Save").click()
    expect(day(page, "2041-03-31")).to_have_text("all day Outside the hours")
    assert site.web.get(f"{API}/rotas/duty-ops").json["data"][0]["start"] == "2041-03-27T08:00:00Z"
    assert site.web.get(f"{API}/rotas/duty-ops").json["data"][0]["turns"] == "all"
    page.get_by_role("button", name="Delete").click()
    dialog.get_by_role("button", name="Confirm").click()
    expect(page.get_by_role("link", name="duty-ops")).to_have_count(0)


def test_an_operator_fills_a_gap_in_the_rota(browser, site):
    site.web.post(f"{API}/rotas", ROTA, "admin")
    with visiting(browser, site) as operator:
        page, dialog = operator.page, operator.page.get_by_role("dialog")
        operator.log_in("some-operator", MARCH)
        expect(page.get_by_role("row", name="duty-ops")).to_contain_text("Nobody")
        expect(page.get_by_role("button", name="Edit")).to_have_count(0)
        day(page, "2041-03-26").filter(has_text="Nobody").click()
        expect(dialog.get_by_label("Stop")).to_have_value("2041-03-27T09:00")
        dialog.get_by_label("Contact").select_option("duty_ann")
        dialog.get_by_role("button", name="Save").click()
        expect(day(page, "2041-03-26")).to_have_text("all day Ann <b>Lee</b> override")
        expect(page.locator(".overrides")).to_contain_text("added by some-operator")
        operator.take_picture("on-call-weeks")
        assert operator.accessibility_violations() == []
        page.get_by_role("button", name="Remove").click()
        dialog.get_by_role("button", name="Confirm").click()
        expect(day(page, "2041-03-26")).to_have_text("all day Nobody")


def test_a_calendar_is_previewed_imported_and_exported_in_french(browser, site, session):
    site.web.post(f"{API}/rotas", {"id": "duty-ops"}, "admin")
    event = "UID:1\nSUMMARY:Bobo\nDTSTART:20200101T000000Z\nDTEND:21000101T000000Z"
    content = f"BEGIN:VCALENDAR\nBEGIN:VEVENT\n{event}\nEND:VEVENT\nEND:VCALENDAR\n"
    with visiting(browser, site, storage_state=session, locale="fr-FR") as visitor:
        page, dialog = visitor.page, visitor.page.get_by_role("dialog")
        visitor.open(MARCH)
        file = {"name": "shifts.ics", "mimeType": "text/calendar", "buffer": content.encode("utf-16")}
        page.locator("[type=file]").set_input_files(file)
        expect(dialog.locator(".effect .error")).to_contain_text("Bobo")
        dialog.get_by_label("Noms").fill("Bobo: duty-bo")
        expect(dialog.locator(".effect")).to_contain_text("Reconnus : 1")
        visitor.take_picture("on-call-import")
        assert site.web.get(f"{API}/rotas/duty-ops/overrides").json["data"] == []
        dialog.get_by_role("button", name="Importer").click()
        expect(page.get_by_role("row", name="duty-ops")).to_contain_text("Bo")
        expect(page.locator(".overrides")).to_contain_text("Gardes importées : 1")
        page.get_by_text("iCalendar", exact=True).click()
        with page.expect_download() as export:
            page.locator("a[download]").click()
        assert "SUMMARY:On call - Bo - duty-ops" in export.value.path().read_text()


def test_an_existing_user_joins_a_team_without_reentering_contact_details(admin, site):
    user = {"id": "duty-cy", "full_name": "Cy Young", "mail": "cy@example.org"}
    assert site.web.post(f"{API}/users", user, "admin").status == 201
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=teams")
    page.get_by_role("button", name="New").click()
    dialog.get_by_label("Id *").fill("duty-team")
    dialog.get_by_label("Members").select_option(label="Cy Young")
    expect(dialog.locator(".recipients")).to_contain_text("Cy Young")
    dialog.get_by_label("Manager").select_option(label="Bo")
    admin.take_picture("team-form")
    assert admin.accessibility_violations(["light"]) == []
    dialog.get_by_role("button", name="Save").click()
    expect(page.get_by_role("row", name="duty-team")).to_have_text("duty-teamCy YoungBo")
    assert site.web.get(f"{API}/contacts/duty-cy").json["data"][0]["to"] == ["cy@example.org"]
    for path in ("teams/duty-team", "users/duty-cy"):
        site.web.call("DELETE", f"{API}/{path}")


def test_disabling_a_rota_member_warns_that_they_will_not_be_notified(admin, site):
    assert site.web.post(f"{API}/users", {"id": "duty_ann"}, "admin").status == 201
    assert (
        site.web.post(f"{API}/rotas", ROTA | {"members": ["duty_ann"], "start": "2020-01-06T09:00"}, "admin").status
        == 201
    )
    page, warning = admin.page, admin.page.locator(".inactive-contacts")
    admin.open("screen=people&item=duty_ann")
    page.get_by_role("button", name="Let go").click()
    page.get_by_role("dialog").locator("button.main").click()
    page.get_by_role("alertdialog").get_by_role("button", name="Save anyway").click()
    expect(warning).to_contain_text("Ann <b>Lee</b> is not notified: the user duty_ann is disabled.")
    warning.get_by_role("link", name="rota duty-ops").click()
    expect(page.get_by_role("table", name="On call now")).to_contain_text("Nobody")
    expect(page.get_by_role("region", name="Layers")).to_contain_text("Ann <b>Lee</b> (disabled, so skipped)")
    expect(warning).to_be_visible()


def test_a_team_lead_goes_away_and_edits_the_rota_on_a_phone(browser, site):
    role = {"id": "duty-lead", "rights": ["on_call:*", "rotas:*"], "facts": ["team:duty"]}
    items = {
        "rotas": ROTA | {"start": "2020-01-06T09:00", "members": ["duty_ann"]},
        "teams": {"id": "duty", "rota": "duty-ops", "members": ["duty-bo"]},
        "roles": role,
        "users": {"id": "duty_ann", "roles": ["duty-lead"], "password": PASSWORD},
    }
    try:
        for kind, item in items.items():
            assert site.web.post(f"{API}/{kind}", item, "admin").status == 201
        with visiting(browser, site) as lead:
            lead.log_in("duty_ann", "screen=on-call")
            session = lead.page.context.storage_state()
        with visiting(
            browser, site, storage_state=session, locale="fr-FR", viewport={"width": 390, "height": 844}
        ) as lead:
            page, dialog = lead.page, lead.page.get_by_role("dialog")
            lead.open("screen=on-call")
            expect(page.locator(".readiness")).to_contain_text("14 prochains jours")
            expect(page.get_by_role("button", name="Supprimer")).to_have_count(0)
            page.get_by_role("button", name="Je m’absente").click()  # noqa: RUF001
            dialog.get_by_label("Qui remplace").select_option(label="Bo")
            dialog.get_by_label("Fin").fill(f"{datetime.now(UTC) + timedelta(days=3):%Y-%m-%dT09:00}")
            expect(dialog.locator(".effect")).to_contain_text("Bo")
            lead.take_picture("on-call-away")
            dialog.get_by_role("button", name="Enregistrer").click()
            expect(page.locator(".duties b")).to_have_text("Bo")
            page.locator(".absences").scroll_into_view_if_needed()
            lead.take_picture("on-call-team")
            page.locator(".absences").get_by_role("button").click()
            dialog.get_by_role("button", name="Confirmer").click()
            expect(page.locator(".absences")).to_have_count(0)
            page.get_by_role("button", name="Modifier").click()
            dialog.locator(".chooser select").first.select_option(label="Bo")
            dialog.get_by_role("button", name="Enregistrer").click()
            expect(dialog).to_have_count(0)
            assert site.web.get(f"{API}/rotas/duty-ops").json["data"][0]["members"] == list(PEOPLE)
    finally:
        for kind, item in reversed(items.items()):
            site.web.call("DELETE", f"{API}/{kind}/{item['id']}")


def test_a_gap_is_shown_and_deleting_a_contact_offers_a_replacement(admin, site):
    assert site.web.post(f"{API}/rotas", ROTA, "admin").status == 201
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open(MARCH)
    expect(page.get_by_role("list", name="Readiness")).to_contain_text("Nobody is on call")
    admin.take_picture("on-call-readiness")
    admin.open("screen=people&item=duty_ann")
    page.get_by_role("button", name="Delete").click()
    expect(dialog).to_contain_text("rota duty-ops")
    dialog.get_by_label("Who takes over").select_option(label="Bo")
    admin.take_picture("on-call-removal")
    dialog.get_by_role("button", name="Confirm").click()
    expect(dialog).to_have_count(0)
    assert site.web.get(f"{API}/contacts/duty_ann").status == 404
    assert site.web.get(f"{API}/rotas/duty-ops").json["data"][0]["members"] == ["duty-bo", "duty-bo"]
