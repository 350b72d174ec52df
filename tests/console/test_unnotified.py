"""An alarm of which nobody was notified cannot be overlooked."""

import time

import pytest
from playwright.sync_api import expect

from canopsis.store import alarms
from tests.console.browser import PHONE, visiting


@pytest.fixture
def set_mark(site):
    """Return a function that marks the alarm of host01, or with None removes the mark."""

    def write(reason):
        mark = {"since": time.time(), "rule": "night", "reason": reason, "via": ""} if reason else None
        change = {"$set": {"unnotified": mark}, "$inc": {"rev": 1}}
        assert site.db[alarms.COLLECTION].update_one({"component": "host01", "open": True}, change).matched_count

    yield write
    write(None)


def banner(visitor):
    return visitor.page.get_by_role("link", name="Nobody was notified of 1 alarm.")


@pytest.mark.long
def test_the_unnotified_badge_and_banner_update_live(admin, set_mark):
    admin.open("search=host0")
    admin.await_live()
    set_mark("gap")
    expect(admin.row("host01")).to_contain_text("Nobody notified")
    expect(banner(admin)).to_be_visible()
    admin.row("host01").click()
    details = admin.page.locator(".unnotified-details")
    expect(details).to_contain_text("Nobody is on call for the rule night. Fill the gap in the rota")
    admin.take_picture("unnotified")
    assert admin.accessibility_violations() == []

    set_mark(None)
    expect(details).to_be_hidden()
    expect(banner(admin)).to_be_hidden()
    expect(admin.row("host01")).not_to_contain_text("Nobody notified")


def test_the_banner_leads_to_alarms_that_the_list_does_not_show(admin, set_mark):
    set_mark("failed")
    admin.open("component=host02")
    banner(admin).click()
    expect(admin.page.get_by_role("combobox", name="Search")).to_have_value("unnotified:yes")
    expect(admin.page.locator(".row")).to_have_count(1)
    expect(admin.row("host01")).to_be_visible()


def test_the_wall_board_shows_the_banner(admin, set_mark):
    set_mark("delayed")
    admin.open("board=1")
    expect(banner(admin)).to_be_visible()


@pytest.mark.long
def test_the_unnotified_badge_fits_on_a_phone_in_french(browser, site, session, set_mark):
    set_mark("unknown")
    with visiting(browser, site, storage_state=session, locale="fr-FR", **PHONE) as visitor:
        visitor.open("search=host0&sort=component")
        expect(visitor.page.get_by_role("link", name="été prévenu pour 1 alarme.")).to_be_visible()
        expect(visitor.row("host01").get_by_text("est prévenu")).to_be_in_viewport(ratio=1)
        visitor.take_picture("unnotified-phone")
        visitor.row("host01").click()
        expect(visitor.page.locator(".unnotified-details")).to_be_in_viewport(ratio=1)
        visitor.take_picture("unnotified-phone-details")
