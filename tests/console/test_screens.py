"""Every screen loads without errors and is accessible in every theme. A screenshot of each is saved."""

import pytest
from playwright.sync_api import expect

from tests.console.browser import SCREENS, THEMES, visiting


@pytest.fixture(scope="module")
def visitor(browser, site, session):
    """One browser session for all screens."""
    with visiting(browser, site, storage_state=session) as visitor:
        yield visitor


@pytest.mark.parametrize("name", SCREENS)
@pytest.mark.main_path
def test_every_screen_loads_without_an_error(visitor, name):
    visitor.open(f"screen={name}")
    visitor.await_screen()


@pytest.mark.long
@pytest.mark.parametrize("name", SCREENS)
def test_every_screen_passes_the_accessibility_check(visitor, name):
    visitor.open(f"screen={name}")
    visitor.await_screen()
    visitor.take_picture(name)
    assert visitor.accessibility_violations(THEMES) == []


def test_everyday_screens_come_first_and_the_others_share_one_tab(visitor):
    tabs = visitor.page.get_by_role("navigation", name="Screens of this section")
    visitor.open("screen=on-call")
    expect(tabs.get_by_role("link")).to_have_text(["Rotas", "My paging", "Sent notifications", "Configure"])
    tabs.get_by_role("link", name="Configure").click()
    tabs.get_by_role("link", name="Receivers").click()
    expect(tabs.locator("[aria-current]")).to_have_text(["Configure", "Receivers"])
    assert visitor.page.url.endswith("?screen=receivers")


@pytest.mark.long
def test_alarm_details_pass_the_accessibility_check(visitor):
    visitor.open("search=connections")
    visitor.row("connections").click()
    expect(visitor.page.locator(".steps li").first).to_be_visible()
    expect(visitor.page.locator("figure canvas").first).to_be_visible()
    expect(visitor.page.locator("figure").first).to_contain_text("connections 412 warning 400 critical 480")
    visitor.take_picture("details")
    assert visitor.accessibility_violations() == []


@pytest.mark.long
def test_the_login_page_passes_the_accessibility_check(browser, site):
    with visiting(browser, site) as visitor:
        visitor.open()
        expect(visitor.page.get_by_label("Password")).to_be_visible()
        visitor.take_picture("login")
        assert visitor.accessibility_violations() == []
