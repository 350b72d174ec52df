"""At 390 px, problems come first, and the main actions take one tap."""

import pytest
from playwright.sync_api import expect

from tests.console.browser import PHONE, visiting
from tests.console.console_site import WITH_SENDER, check, running
from tests.support.servers import eventually
from tests.support.web import PASSWORD

pytestmark = pytest.mark.long

HEIGHT = PHONE["viewport"]["height"]


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    """A dead host with a failing service. The operator is paged, and the user dba sees only the service."""
    with running(tmp_path_factory.mktemp("phone"), server_pool, WITH_SENDER) as started:
        items = [
            {"kind": "receiver", "id": "pager", "notifier": "log"},
            {"kind": "contact", "id": "some-operator", "to": ["pager"]},
            {"kind": "notification-rule", "id": "all", "pattern": {"state": 2}, "to": ["contact:some-operator"]},
            {"kind": "role", "id": "dba", "rights": ["*:read", "alarms:act"], "perimeter": ["db1/disk"]},
        ]
        assert started.web.post("/api/v1/config/apply", {"items": items}, "admin").status == 200
        for user in ({"id": "dba", "roles": ["dba"]}, {"id": "bob", "roles": ["operator"], "mail": "bob@example.org"}):
            assert started.web.post("/api/v1/users", user | {"password": PASSWORD}, "admin").status == 201
        started.send(check("db1", 2, None, output="PING CRITICAL"), check("db1", 2))
        eventually(lambda: (started.alarms(), started.alarms("&fold=true")) == (2, 1))
        eventually(lambda: started.db.notifications.find_one({"state": "sent"}))
        yield started


@pytest.mark.parametrize(
    ("user", "card", "alarm_count"),
    [
        pytest.param("some-operator", "My pages", 2, id="paged"),
        pytest.param("bob", "Unhandled problems", 2, id="not paged"),
        pytest.param("some-admin", "Unhandled problems", 2, id="no contact"),
        pytest.param("dba", "Unhandled problems", 1, id="cause outside the scope"),
    ],
)
def test_the_first_problem_is_in_the_top_quarter_and_takes_one_tap_with_undo(browser, site, user, card, alarm_count):
    # The browser logs the status 404 of a cause outside the scope.
    with visiting(browser, site, strict=user != "dba", **PHONE) as phone:
        phone.log_in(user)
        problem = phone.page.get_by_role("region", name=card).get_by_role("listitem").first
        name = problem.get_by_role("link").bounding_box()
        assert name["y"] + name["height"] <= HEIGHT / 4
        assert phone.accessibility_violations(["light"]) == []

        problem.get_by_role("button", name="Acknowledge").tap()
        expect(phone.status_message(f"Acknowledge: {alarm_count} done")).to_be_visible()
        assert site.alarms("&acked=true") == alarm_count
        phone.page.get_by_role("button", name="Undo").tap()
        eventually(lambda: site.alarms("&acked=true") == 0)
        expect(problem.get_by_role("button", name="Acknowledge")).to_be_visible()


def test_filters_are_behind_one_button_and_the_actions_of_an_alarm_are_at_the_bottom(browser, site):
    with visiting(browser, site, **PHONE) as phone:
        page = phone.page
        phone.log_in(query="screen=alarms")
        row = phone.row("db1").bounding_box()
        assert row["y"] + row["height"] <= HEIGHT / 4
        expect(page.get_by_role("search")).to_be_hidden()

        page.get_by_role("button", name="Filters").tap()
        expect(page.get_by_role("search")).to_be_visible()
        page.get_by_role("complementary", name="Filters").get_by_role("button", name="Unhandled").tap()
        page.get_by_role("button", name="Filters 1").tap()
        expect(page.get_by_role("complementary", name="Filters")).to_be_hidden()

        phone.row("db1").locator("[data-column=component]").tap()
        acknowledge = page.get_by_role("button", name="Acknowledge", exact=True)
        expect(acknowledge).to_be_in_viewport(ratio=0.99)
        assert acknowledge.bounding_box()["y"] > HEIGHT * 3 / 4
