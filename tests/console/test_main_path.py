"""The main path through a whole site: events become alarms, one page, an acknowledgement and an SLA figure."""

import time
from datetime import UTC, datetime, timedelta

import pytest
from aiosmtpd.controller import Controller
from playwright.sync_api import expect

from canopsis.api.auth.passwords import hash_password
from canopsis.store.access import users
from canopsis.store.access.users import User
from tests.console.browser import visiting
from tests.console.console_site import WITH_SENDER, check, running
from tests.support.inbox import Inbox
from tests.support.servers import HOST, eventually, free_port
from tests.support.web import PASSWORD

pytestmark = pytest.mark.quick

SHOP = "/api/v1/business-services/shop"


def network(state):
    """Return the checks of a switch, and of two web servers behind it with one service each."""
    events = [check("switch1", state, "", output="PING")]
    for host in ("web1", "web2"):
        events += [check(host, state, "", output="PING", parents=["switch1"]), check(host, state, "http")]
    return events


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool):
    with running(tmp_path_factory.mktemp("main_path"), server_pool, WITH_SENDER) as site:
        yield site


@pytest.fixture
def mails(site):
    """The mail of a site that pages Ann for critical alarms, and has a shop that needs web1."""
    smtp = Controller(Inbox(), hostname=HOST, port=free_port())
    smtp.start()
    items = [
        {"kind": "mail-server", "id": "default", "host": HOST, "port": smtp.port, "security": "none"}
        | {"sender": "canopsis@example.org"},
        {"kind": "contact", "id": "ann", "to": ["ann@example.org"]},
        {"kind": "rota", "id": "ops", "members": ["ann"], "start": "2026-01-05T09:00:00Z"},
        {"kind": "notification-rule", "id": "critical", "pattern": {"state": 2, "connector": "nagios"}}
        | {"to": ["rota:ops"], "on": ["opened", "ack", "resolve"]},
        {"kind": "business-service", "id": "shop", "name": "Shop", "members": [{"entity": "web1/http"}]}
        | {"sla": {"target": 99.9, "burn_alarm": 0}},
    ]
    response = site.web.post("/api/v1/config/apply", {"items": items}, "admin")
    assert response.status == 200, response.data
    # The first mail tells Ann that she is on call.
    eventually(lambda: smtp.handler.mails)
    smtp.handler.mails.clear()
    yield smtp.handler.mails
    smtp.stop()


def await_shop(site, state):
    eventually(lambda: (site.web.get(SHOP).json["data"][0]["health"] or {}).get("state") == state)


@pytest.mark.main_path
def test_a_dead_switch_gives_one_alarm_row_one_page_and_one_outage(browser, site, mails):
    # The period spans midnight, so the outage is within it at any time of day.
    today = datetime.now(UTC).date()
    period = f"{today - timedelta(days=1)}/{today + timedelta(days=1)}"
    site.send(*network(0), check("mail1", 1))
    await_shop(site, 0)

    with visiting(browser, site) as visitor:
        page = visitor.page
        visitor.log_in("some-operator", "connector=nagios")
        visitor.await_live()
        expect(page.locator(".row")).to_contain_text(["mail1"])

        down_at = time.time()
        site.send(*(event | {"timestamp": down_at} for event in network(2)))
        await_shop(site, 2)
        expect(page.locator(".row")).to_contain_text(["switch1", "mail1"])
        expect(page.locator(".row")).to_have_count(2)
        expect(visitor.row("switch1").locator(".state")).to_have_text("critical")
        # The sixth is the alarm of Shop, which the filter leaves out.
        expect(visitor.row("switch1")).to_contain_text("5 of 6 alarms")
        eventually(lambda: mails)
        assert mails[0]["To"] == "ann@example.org"
        assert mails[0]["Subject"].strip() == "CRITICAL switch1 is down; Shop is affected: 5 related alarms on 2 hosts"

        visitor.press("j", "a")
        eventually(lambda: site.alarms("&acked=true&connector=nagios") == 5)
        eventually(lambda: len(mails) > 1)
        assert "some-operator" in mails[1]["Subject"]

        up_at = time.time()
        switch, *behind = network(0)
        site.send(*(event | {"timestamp": up_at} for event in reversed(behind)))
        await_shop(site, 0)
        # Otherwise the switch could be resolved first, and its mail would say that related alarms are still active.
        eventually(lambda: not site.db.alarms.find_one({"component": "switch1", "followers.burning": {"$gt": 0}}))
        site.send(switch)
        expect(page.locator(".row:not(.gone)")).to_have_count(1)
        eventually(lambda: len(mails) > 2)
        assert [mail["Subject"].strip().startswith("Resolved: switch1") for mail in mails] == [False, False, True]

        [sla] = site.web.get(f"{SHOP}/sla?period={period}").json["data"]
        assert (sla["outage_count"], sla["seconds"]["down"]) == (1, int(up_at) - int(down_at))
        assert 0 < sla["availability"] < 100
        visitor.open(f"screen=sla&period={period}&item=shop")
        expect(page.get_by_role("complementary", name="Details")).to_contain_text("Outages 1")


@pytest.mark.main_path
@pytest.mark.full
def test_a_user_with_a_scope_sees_only_the_alarms_within_it(browser, site):
    role = {"id": "dba", "rights": ["alarms:read"], "perimeter": ["db*"]}
    assert site.web.post("/api/v1/roles", role, "admin").status == 201
    users.save(site.db, User(name="dana", roles=["dba"], password=hash_password(PASSWORD)))
    site.send(check("app1", 1))
    eventually(lambda: site.alarms("&component=app1") == 1)

    with visiting(browser, site) as visitor:
        visitor.log_in("dana")
        visitor.await_live()
        site.send(check("app2", 1), check("db1", 1, output="<b>nearly</b> full"))
        expect(visitor.row("db1")).to_contain_text("<b>nearly</b> full")
        expect(visitor.page.locator(".row")).to_have_count(1)
