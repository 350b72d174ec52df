"""What links and the API's actions cover, with the real engines and the delivery log that they write."""

from dataclasses import replace

import msgspec
import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.core.notifications.messages.message import Message
from canopsis.core.notifications.notification_settings import NO_SETTINGS
from canopsis.engines.notification_sender.links import LinkBuilder
from canopsis.engines.notification_sender.options import SenderOptions
from canopsis.runtime.context import StoreContext
from canopsis.store import notifications
from canopsis.store.notifications import ack_links
from tests.servers.api.test_ack_links import SITE, Broker
from tests.servers.store.paging_site import CRITICAL, MINUTE, PagingSite
from tests.support.clocked import Clocked


class Site(PagingSite):
    """The teams web and dba, which page Ann and Bob. After ten minutes, they escalate to `second` and `third`."""

    def __init__(self, db, database):
        super().__init__(db)
        self.broker = Broker()
        self.web = Clocked(database, db, self.now, self.broker)
        self.add_recipients()
        for team, person, later in (("web", "ann", "second"), ("dba", "bob", "third")):
            steps = [{"after": "10m", "to": [later]}]
            self.rule(team, pattern=CRITICAL | {"team": team}, to=[f"contact:{person}"], escalate=steps)

    def minutes(self, count):
        delivered = self.run(count * MINUTE, step=MINUTE)
        self.web.now = self.now
        return sorted(line.split()[0] for line in delivered)

    def link_of(self, person):
        """Return the path of the link in the first page to a person."""
        row = self.db[notifications.COLLECTION].find_one({"receiver": f"{person}@example.org"}, sort=[("order", 1)])
        message = Message(row["_id"], row["rule"], ("opened",), "", None, msgspec.json.decode(row["alert"]))
        builder = LinkBuilder(SenderOptions(console_url=SITE), NO_SETTINGS, StoreContext(self.db, self.now))
        return builder.add_links(message, row["receiver"], self.now).ack_link.removeprefix(SITE)

    def post(self, path, **fields):
        """Post to the web server, and let the engines apply the events that it publishes."""
        response = self.web.client.post(path, **fields)
        self.apply_events()
        return response

    def apply_events(self):
        events, self.broker.events = self.broker.events, []
        if events:
            self.send(*events)

    def share_an_alarm(self, web_key="http"):
        self.check(2, "shop", alert_fingerprint="lag", alert_team="dba", output="replica lags")
        self.check(
            2, "shop", output="site is down", **({"alert_fingerprint": web_key} if web_key else {}), alert_team="web"
        )

    def fail_similar_alarms(self):
        self.save("grouping-rule", "disks", by="field", pattern=CRITICAL, same=["resource"])
        self.checks(2, "db1/disk", team="dba")
        self.checks(2, "web1/disk", "web2/disk", team="web")

    def fail_a_cause(self):
        self.check(2, "db1", team="dba")
        self.check(2, "db1/http", team="web")


@pytest.fixture
def site(store, mongodb):
    database = MongoDatabase(replace(mongodb.settings(), database=store.name))
    yield Site(store, database)
    database.close()


@pytest.mark.main_path
@pytest.mark.parametrize(
    ("fail", "shown", "hidden"),
    [
        pytest.param(Site.share_an_alarm, "site is down", "replica lags", id="one alarm"),
        pytest.param(lambda site: site.share_an_alarm(""), "site is down", "replica lags", id="check without a key"),
        pytest.param(Site.fail_similar_alarms, "web2", "db1", id="similar alarms"),
        pytest.param(Site.fail_a_cause, "db1 http", "Related alarms", id="follower"),
    ],
)
def test_a_link_shows_and_ends_only_the_escalation_that_sent_it(site, fail, shown, hidden):
    fail(site)
    assert site.minutes(1) == ["ann@example.org", "bob@example.org"]
    path = site.link_of("ann")
    page = site.web.client.get(path).text
    assert (shown in page, hidden in page) == (True, False)
    assert site.post(path).status_code == 200
    assert {"second", "third"}.intersection(site.minutes(11)) == {"third"}


@pytest.mark.parametrize(("mount", "is_covered"), [("/var", True), ("/home", False)])
def test_a_link_covers_a_warning_that_pages_nobody_only_if_it_is_a_milder_twin(site, mount, is_covered):
    for state, labels in ((2, {"mount": "/var", "severity": "critical"}), (1, {"mount": mount, "severity": "warning"})):
        site.check(state, "web1", team="web", alert_fingerprint=labels["severity"], alert_labels=labels)
    site.minutes(1)
    assert site.post(site.link_of("ann")).status_code == 200
    assert site.minutes(11) == []
    assert bool(site.alarm("web1").get("ack")) is is_covered


def test_a_link_that_does_not_know_its_message_stands_for_the_newest_page_to_its_destination(site):
    site.share_an_alarm()
    site.minutes(1)
    path = site.link_of("bob")
    site.db[ack_links.COLLECTION].update_many({}, {"$unset": {"message_id": True}})
    assert site.post(path, data={"snooze": "3600"}).status_code == 200
    assert {"second", "third"}.intersection(site.minutes(11)) == {"second"}


def test_a_link_does_nothing_if_only_the_alerts_of_another_team_are_left(site):
    site.share_an_alarm()
    site.minutes(1)
    site.check(0, "shop", alert_fingerprint="http")
    response = site.post(site.link_of("ann"))
    assert (response.status_code, "paged for have ended" in response.text) == (409, True)


def test_escalate_now_takes_the_next_step_of_an_alarm_and_of_its_followers(site):
    site.fail_a_cause()
    site.minutes(1)
    [accepted] = site.web.data("POST", f"/alarms/{site.alarm('db1')['_id']}/escalate", {})
    site.apply_events()
    assert sorted(accepted["recipients"]) == site.minutes(1) == ["second", "third"]


def test_a_receiver_that_got_an_alarm_by_hand_gets_its_resolution_on_a_site_without_rules(site):
    for team in ("web", "dba"):
        site.delete("notification-rule", team)
    site.check(2, "lab")
    site.minutes(1)
    site.web.data("POST", f"/alarms/{site.alarm('lab')['_id']}/send", {"receiver": "first"})
    assert site.run(2 * MINUTE, step=MINUTE) == ["first lab opened"]
    site.check(0, "lab")
    assert site.run(8 * MINUTE, step=MINUTE)[-1:] == ["first lab resolve"]


def test_my_paging_lists_the_open_alarms_that_a_person_was_paged_for(site):
    site.save("contact", "ann", to=["ann@example.org"], user="some-operator")
    site.fail_similar_alarms()
    site.minutes(1)
    assert sorted(page["name"] for page in site.web.data("GET", "/me/pages")) == ["web1/disk", "web2/disk"]
    site.check(0, "web2/disk")
    site.minutes(8)
    assert [page["name"] for page in site.web.data("GET", "/me/pages")] == ["web1/disk"]
