"""The screen People, adding people in Set-up, and changing one's own password."""

import pytest
from playwright.sync_api import expect

from canopsis.store.access import users
from canopsis.store.access.users import User
from tests.console.browser import visiting
from tests.support.web import PASSWORD

pytestmark = pytest.mark.long

API = "/api/v1"
ROTA = {"id": "crew", "name": "Crew", "members": ["crew-bo"], "start": "2020-01-06T09:00"}


@pytest.fixture(autouse=True)
def crew(site):
    before = {kind: list_ids(site, kind) for kind in ("rotas", "contacts", "users")}
    site.web.post(f"{API}/contacts", {"id": "crew-bo", "name": "Bo Crew", "to": ["bo@crew.test"]}, "admin")
    assert site.web.post(f"{API}/rotas", ROTA, "admin").status == 201
    yield
    for kind, ids in before.items():
        for item_id in list_ids(site, kind) - ids:
            site.web.call("DELETE", f"{API}/{kind}/{item_id}")


def list_ids(site, kind):
    return {item["id"] for item in site.web.get(f"{API}/{kind}?limit=1000", "admin").json["data"]}


def list_members(site):
    return site.web.get(f"{API}/rotas/crew").json["data"][0]["members"]


def test_a_person_is_added_changed_joined_and_let_go(admin, site):
    users.save(site.db, User(name="bcrew", full_name="Bo Crew", mail="bo@elsewhere.test", roles=["operator"]))
    page, dialog = admin.page, admin.page.get_by_role("dialog")

    def press(name):
        page.get_by_role("button", name=name, exact=True).last.click()

    admin.open("screen=contacts")
    expect(page.locator(".people-pairs")).to_contain_text(
        "bcrew (Bo Crew, bo@elsewhere.test) belong to Bo Crew (bo@crew.test)?"
    )
    admin.take_picture("people")
    assert admin.accessibility_violations(["light"]) == []
    press("One person")
    expect(page.get_by_role("row", name="Bo Crew")).to_contain_text(["bcrew"])

    press("Add a person")
    dialog.get_by_label("Name *").fill("王伟")
    dialog.get_by_label("Mail address").fill("wei@crew.test")
    admin.take_picture("people-add")
    press("Save")
    login = {"username": "wei", "password": dialog.locator("code").inner_text()}
    assert site.web.call("POST", f"{API}/login", None, login).status == 200
    press("Done")
    press("Edit")
    expect(dialog.get_by_label("Phone")).to_have_value("")
    dialog.get_by_label("Mail address").fill("wang@crew.test")
    press("Save")
    expect(page.get_by_role("row", name="王伟")).to_contain_text("wang@crew.test")
    assert users.get(site.db, "wei").mail == "wang@crew.test"

    admin.open("screen=users&item=bcrew")
    press("Let go")
    expect(dialog).to_contain_text("Takes turns in the rota Crew")
    admin.take_picture("people-leave")
    press("Confirm")
    page.get_by_role("alertdialog").get_by_role("button", name="Save anyway").click()
    expect(admin.status_message("Still to hand over")).to_contain_text("Takes turns in the rota Crew")
    admin.take_picture("people-left")
    press("Hand over")
    dialog.get_by_label("Who takes over").select_option(label="王伟")
    press("Confirm")
    expect(dialog).to_have_count(0)
    assert list_members(site) == ["wei"]


def test_set_up_adds_people_to_an_existing_rota_without_duplicates(admin, site):
    users.save(site.db, User(name="alee", mail="ann@crew.test", roles=["operator"]))
    contacts, rotas = list_ids(site, "contacts"), list_ids(site, "rotas")
    dialog = admin.page.get_by_role("dialog")
    admin.open("screen=setup")
    admin.page.get_by_role("button", name="Add people").click()
    expect(dialog.get_by_label("Add them to")).to_be_visible()
    dialog.get_by_label("Add them to").select_option(label="Crew")
    for index, (name, mail) in enumerate([("Ann Lee", "ann@crew.test"), ("Bo Crew", "bo@crew.test")]):
        dialog.get_by_label("Name").nth(index).fill(name)
        dialog.get_by_label("Mail address").nth(index).fill(mail)
    admin.take_picture("setup-more-people")
    dialog.get_by_role("button", name="Save").click()
    expect(dialog.get_by_role("row")).to_contain_text(["Password", "Bo Crew"])
    assert (list_ids(site, "contacts") - contacts, list_ids(site, "rotas")) == ({"alee"}, rotas)
    assert list_members(site) == ["crew-bo", "alee"]


def test_a_new_password_is_typed_twice_and_confirmed(browser, site):
    site.web.post(f"{API}/users", {"id": "typist", "roles": ["reader"], "password": PASSWORD}, "admin")
    with visiting(browser, site) as visitor:
        page, dialog = visitor.page, visitor.page.get_by_role("dialog")
        visitor.log_in("typist", "screen=alarms")
        page.get_by_label("typist: account").click()
        page.get_by_role("button", name="Change password").click()
        fields = dialog.locator("[type=password]")
        expect(fields).to_have_count(3)
        for field, text in zip(fields.all(), (PASSWORD, "a new password", "a new passwort"), strict=True):
            field.fill(text)
        dialog.get_by_role("button", name="Save").click()
        expect(dialog.get_by_role("alert")).to_contain_text("differ")
        fields.last.fill("a new password")
        dialog.get_by_role("button", name="Save").click()
        expect(page.locator(".login")).to_contain_text("Your password is changed. Log in with the new one.")
    assert (
        site.web.call("POST", f"{API}/login", None, {"username": "typist", "password": "a new password"}).status == 200
    )
