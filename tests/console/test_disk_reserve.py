"""A shortage of disk space in the console."""

import time

import pytest
from playwright.sync_api import expect

from tests.console.browser import visiting
from tests.console.console_site import serving
from tests.support.disk_shortage import LOW, report_free_space

pytestmark = pytest.mark.long


def test_the_overview_and_the_status_screen_name_the_member_that_is_short_of_space(browser, tmp_path, server_pool):
    # The site runs no engines, because eventstore would measure the real disk and end the shortage.
    with serving(tmp_path, server_pool) as site, visiting(browser, site) as admin:
        report_free_space(site.db, LOW, time.time())
        admin.log_in()
        admin.open("screen=overview")
        warning = admin.page.get_by_role("alert").filter(has_text="disk space")
        expect(warning).to_contain_text("db2:27017 has 1,900 MB free")
        admin.open("screen=status")
        expect(admin.page.locator(".problems")).to_contain_text("db2:27017 has 1900 MB of free disk space")
