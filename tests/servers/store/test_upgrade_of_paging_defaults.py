"""An upgrade brings the default fallback and reminders to a site with many old critical alarms, and floods nobody."""

from collections import Counter
from math import inf

import pytest

from canopsis.store import fallback, migrations, notifications
from canopsis.store.access import users
from canopsis.store.schema import META
from tests.servers.store.paging_site import MINUTE, at
from tests.servers.store.test_safety_check import Site

pytestmark = pytest.mark.long

HOUR = 60 * MINUTE
ANN, BOB = "ann@example.org", "bob@example.org"

OLD_ALARMS = {"paged": 200, "unmatched": 150, "teamless": 79, "hooked": 40, "lost": 10}
"""How many critical alarms each host has. Its name says what became of them."""


def repeat_other_alarms(site: Site) -> None:
    """Report 21 more critical alarms that reach nobody: ten with keyed alerts, and a dead host with ten followers."""
    for key in ("a", "b"):
        site.checks(2, *(f"teamless/keyed{number}" for number in range(10)), alert_fingerprint=key)
    site.checks(2, "down", *(f"down/{number}" for number in range(10)))


def fill(site: Site) -> None:
    users.save(site.db, users.User(name="root", roles=["admin"], mail="root@example.org"))
    site.add_recipients()
    site.save("receiver", "room", notifier="slack", settings={"url": "http://127.0.0.1/"})
    site.save("rota", "ops", members=["ann"], start=at(-MINUTE))
    site.rule(pattern={"state": 2, "component": {"$in": ["paged", "lost"]}}, to=["contact:bob"])
    site.rule("teamless", pattern={"state": 2, "component": {"$in": ["teamless", "down"]}}, to=["alarm:team"])
    site.rule("hooked", pattern={"state": 2, "component": "hooked"}, to=["first", "room"])
    site.wait(MINUTE)
    for host, count in OLD_ALARMS.items():
        site.is_losing = host == "lost"
        site.checks(2, *(f"{host}/{number}" for number in range(count)))
        site.run(20, step=10)
    site.is_losing = False
    repeat_other_alarms(site)
    site.minutes(20)


def upgrade(site: Site, monkeypatch) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(fallback, "time", type("Clock", (), {"time": lambda: site.now}))
        migrations.ensure(site.db)
    site.restart()


@pytest.fixture
def site(store, monkeypatch):
    site = Site(store)
    site.rejecting.add("first")
    # With the upgrade in the infinite future, the engines treat every problem as version 1.2.0 did.
    store[META].insert_one({"_id": "paging_defaults", "since": inf})
    fill(site)
    store[META].delete_one({"_id": "paging_defaults"})
    store[META].update_one({"_id": "schema"}, {"$set": {"version": 10}})
    upgrade(site, monkeypatch)
    return site


def test_500_old_critical_alarms_share_one_summary_and_new_problems_get_the_new_defaults(site):
    delivered = site.minutes(30)
    for _ in range(6):
        site.now += HOUR
        repeat_other_alarms(site)
        site.checks(2, *(f"{host}/{number}" for host in ("paged", "unmatched", "teamless") for number in range(10)))
        delivered += site.minutes(3)
    assert delivered == [f"{ANN} Canopsis safety_check"]
    summary = site.db[notifications.COLLECTION].find_one({"receiver": ANN})
    assert summary["subject"] == "Still open: 500 critical alarms from before the upgrade"

    site.checks(0, *(f"{host}/0" for host in ("unmatched", "teamless")))
    assert site.minutes(10) == []

    site.checks(2, "paged/new", "teamless/new", "unmatched/new")
    assert Counter(site.minutes(65)) == {
        f"{BOB} paged/new opened": 1,
        f"{BOB} paged/new reminder": 1,
        f"{ANN} teamless/new opened": 1,
        f"{ANN} teamless/new reminder": 1,
        f"{ANN} Canopsis safety_check": 1,
    }
