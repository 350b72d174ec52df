"""Who is notified as a last resort on a site that names no fallback, with the real engines and database."""

from contextlib import closing
from dataclasses import replace

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.store.access import users
from tests.servers.store.paging_site import MINUTE, at
from tests.servers.store.test_safety_check import Site
from tests.support.clocked import Clocked

ANN, BOB, ROOT = "ann@example.org", "bob@example.org", "root@example.org"


@pytest.fixture
def site(store):
    site = Site(store)
    users.save(store, users.User(name="root", roles=["admin"], mail=ROOT))
    users.save(store, users.User(name="former", roles=["admin"], mail="former@example.org", enabled=False))
    users.save(store, users.User(name="guest", mail="guest@example.org"))
    site.add_recipients()
    site.save("rota", "ops", members=["ann"], start=at(-MINUTE))
    site.rule(pattern={"connector": "icinga", "component": {"$ne": "lab"}}, to=["alarm:team"])
    site.wait(MINUTE)
    return site


def test_an_alarm_that_reaches_nobody_pages_one_of_those_on_call(site):
    site.save("rota", "dba", members=["bob"], start=at(-MINUTE))
    site.checks(2, "web")
    assert site.minutes(5) == [f"{BOB} web opened"]
    assert site.alarm("web").get("unnotified") is None


@pytest.mark.parametrize("fault", ["rejecting", "unreachable"])
def test_the_administrators_follow_if_the_page_to_the_person_on_call_fails(site, fault):
    getattr(site, fault).add(ANN)
    site.checks(2, "web")
    assert site.minutes(5) == [f"{ROOT} web opened"]
    assert site.alarm("web").get("unnotified") is None
    site.checks(0, "web")
    assert site.minutes(3) == [f"{ROOT} web resolve"]


def test_the_administrators_are_paged_at_once_while_nobody_is_on_call(site):
    site.save("rota", "ops", members=["ann"], start=at(-MINUTE), hours=["Mon 09:00-10:00"])
    site.checks(2, "web")
    assert site.minutes(1) == [f"{ROOT} web opened"]


def test_a_rota_whose_people_have_only_the_log_is_no_fallback(site):
    site.save("receiver", "made-up", notifier="log")
    site.save("contact", "ann", to=["made-up"])
    site.checks(2, "web")
    assert site.minutes(1) == [f"{ROOT} web opened"]


def test_a_user_who_becomes_an_administrator_is_paged_through_their_contact(site):
    site.rejecting |= {ANN, ROOT}
    site.checks(2, "web")
    assert site.minutes(2) == []
    users.save(site.db, users.User(name="bob", roles=["admin"], mail="unread@example.org"))
    assert site.minutes(1) == [f"{BOB} web opened"]


def test_a_named_fallback_replaces_the_default_until_its_user_is_disabled(site):
    site.save("notification-settings", "default", fallback=["contact:bob"])
    site.checks(2, "web")
    assert site.minutes(1) == [f"{BOB} web opened"]
    site.act("ack", "web")
    users.save(site.db, users.User(name="bob", enabled=False))
    site.checks(2, "db")
    assert site.minutes(1) == [f"{ANN} db opened"]


def test_the_summary_of_the_safety_check_goes_on_to_the_administrators_if_it_fails(site):
    site.rejecting.add(ANN)
    site.lose_pages("web")
    assert site.minutes(25) == [f"{ROOT} Canopsis safety_check"]


@pytest.mark.main_path
@pytest.mark.parametrize("has_rule", [True, False], ids=["the rule of Set-up", "no rule"])
def test_a_source_that_goes_silent_reaches_a_person_within_ten_minutes(site, has_rule):
    site.delete("notification-rule", "page")
    if has_rule:
        site.rule(pattern={"state": 2}, to=["alarm:team"], escalate=[{"after": "15m", "to": ["alarm:team/2"]}])
    for _ in range(15):
        site.checks(0, "web")
        assert site.minutes(1) == []
    assert [message.split()[0] for message in site.minutes(10)] == [ANN]


def test_the_overview_and_the_set_up_warn_while_the_fallback_can_reach_nobody(site, mongodb):
    def find_warnings():
        database = MongoDatabase(replace(mongodb.settings(), database=site.db.name))
        with closing(database):
            web = Clocked(database, site.db, site.now)
            is_set_up = web.data("GET", "/setup")[0]["fallback"]
            return web.call("GET", "/safety-check").json.get("lacks_fallback"), not is_set_up

    assert find_warnings() == (True, True), "everybody has only a mail address, and there is no mail server"
    site.save("mail-server", "default", host="127.0.0.1", sender="canopsis@example.org")
    assert find_warnings() == (False, False)
