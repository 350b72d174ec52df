"""A failure that is rejected over AMQP shows on the Sources screen, in the command and in the status."""

import json

import pytest
from playwright.sync_api import expect

from canopsis.ops.wait import until
from tests.console.console_site import check

pytestmark = pytest.mark.long


def test_a_rejected_failure_is_shown_with_its_reason_and_leads_to_the_alarm(site, admin, canopsis):
    source = {"connector": "script", "connector_name": "nightly"}
    failure = check("vault", 2) | source | {"state": 7, "output": "<b>tape</b> is stuck"}
    site.send_raw(json.dumps([check("vault", 0) | source, failure]).encode())
    assert until(lambda: site.alarms("&component=nightly"), 60)

    admin.open("screen=sources")
    card = admin.page.locator("details", has_text="script/nightly")
    for text in ("Losing failures", "<b>tape</b> is stuck", "state: 7 is not valid", "Correct what the source sends"):
        expect(card).to_contain_text(text)
    admin.take_picture("sources")
    assert admin.accessibility_violations() == []
    assert "sample: vault/disk 7: <b>tape</b> is stuck" in canopsis("sources")[1]
    [status] = site.api.data("GET", "/api/v1/status")
    assert [problem["severity"] for problem in status["problems"] if "is stuck" in problem["what"]] == ["warning"]

    card.get_by_role("link", name="Open the alarm").click()
    expect(admin.page.get_by_role("heading", name="script lost failures")).to_be_visible()
    site.send(source | {"component": "nightly", "resource": "script lost failures", "state": 0})
