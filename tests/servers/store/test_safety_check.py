"""The safety check over a real database, beside the real pipeline."""

from dataclasses import replace

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.core.entities.entity import id_of
from canopsis.core.notifications.messages.message import DigestItem, Message
from canopsis.engines import safety_check as engine
from canopsis.runtime.context import StoreContext
from canopsis.store import notifications, safety_check
from canopsis.store.coordination import leases
from canopsis.store.notifications import Lane, digests
from tests.servers.store.conftest import explained
from tests.servers.store.paging_site import MINUTE, PagingSite
from tests.servers.store.test_sender import Sending
from tests.support.clocked import Clocked
from tests.support.outbox import mark_sent

SUMMARY = "third Canopsis safety_check"
LOSS = {"$set": {"state": "sent", "entity_id": "lost"}, "$unset": {"wake_at": True}}


class Site(PagingSite):
    more_beats = ("notification",)
    has_sender = True
    is_losing = False

    def minutes(self, count):
        delivered = []
        for _ in range(count):
            if self.has_sender:
                leases.announce(self.db, "sender", "host", 0, {"engines": ["notification_sender"]})
            delivered += self.run(MINUTE, step=MINUTE)
        return delivered

    def _deliver(self):
        if self.is_losing:
            self.db[notifications.COLLECTION].update_many({"rule": "page", "state": "waiting"}, LOSS)
        return super()._deliver()

    def lose_pages(self, *names):
        """Open critical alarms whose pages reach nobody, while paging believes that they were delivered."""
        self.is_losing = True
        self.checks(2, *names)

    def fire(self, key, state=2, **fields):
        self.check(state, "web", alert_fingerprint=key, output=f"{key} fails", **fields)

    def listed_alerts(self):
        page = safety_check.listing(self.db, safety_check.SafetyCheckQuery(), self.now)
        return {entry["output"]: entry["reason"] for entry in page.data}

    def set_fallback(self):
        self.save("notification-settings", "default", fallback=["third"])

    def listed(self):
        page = safety_check.listing(self.db, safety_check.SafetyCheckQuery(), self.now)
        return {entry["name"]: entry["reason"] for entry in page.data}


@pytest.fixture
def site(store):
    site = Site(store)
    site.add_recipients()
    site.rule(pattern={"connector": "icinga", "component": {"$ne": "lab"}})
    site.wait(MINUTE)
    return site


def test_an_alarm_that_no_rule_matches_is_reported_once_and_listed_until_acknowledged(site):
    site.set_fallback()
    site.checks(2, "lab", "web")
    assert (site.minutes(14), site.listed()) == (["first web opened"], {})
    assert (site.minutes(10), site.listed()) == ([SUMMARY], {"lab": "no_rule"})
    site.act("ack", "lab")
    assert site.listed() == {}
    site.checks(0, "lab")
    site.minutes(10)
    assert site.db[safety_check.COLLECTION].count_documents({}) == 0


def test_a_rule_that_pages_nobody_keeps_its_alarms_from_the_fallback_but_not_from_other_rules(site):
    site.set_fallback()
    site.save("notification-rule", "quiet", pattern={"connector": "icinga"}, nobody=True)
    site.checks(2, "lab", "web")
    assert (site.minutes(25), site.listed()) == (["first web opened"], {"lab": "nobody"})


def test_a_site_without_a_rule_that_pages_only_lists_its_alarms(site):
    site.set_fallback()
    site.delete("notification-rule", "page")
    site.checks(2, "lab")
    assert (site.minutes(25), site.listed()) == ([], {"lab": "no_rule"})


def test_canopsis_s_own_alarms_reach_the_fallback_within_minutes_without_any_rule(site):
    site.set_fallback()
    site.delete("notification-rule", "page")
    site.check(2, "host1/forecast disk", connector="canopsis", connector_name="forecasts")
    assert site.minutes(6) == [SUMMARY]


def test_missed_pages_trigger_one_summary_that_neither_a_restart_nor_a_mute_repeats(site):
    site.set_fallback()
    site.lose_pages("web", "db/disk")
    assert site.minutes(15) == []
    assert (site.minutes(1), site.listed()) == ([SUMMARY], {"web": "lost", "db/disk": "lost"})

    site.restart()
    site.db.alarms.update_many({}, {"$set": {"pending_until": site.now}})
    site.minutes(1)
    site.db.alarms.update_many({}, {"$set": {"pending_until": None}})
    assert (site.minutes(8), len(site.listed())) == ([], 2)


def test_the_sender_delivers_the_summary_with_a_link_to_the_overview(site, monkeypatch):
    site.save("notification-settings", "default", fallback=["third"], console_url="https://canopsis.example")
    site.unreachable.add("third")
    site.lose_pages("web", "db/disk")
    site.minutes(16)
    sender = Sending(site.db, monkeypatch)
    sender.now = site.now
    assert sender.after(1) == ["CRITICAL Nobody was notified of 2 critical alarms"]
    assert "db/disk, critical for 16 min. The rule page has paged, but" in sender.last.text
    assert (sender.last.link, sender.last.ack_link) == ("https://canopsis.example/console?screen=overview", "")


def test_a_scoped_user_sees_only_missed_pages_in_their_scope_and_no_summary(site, mongodb):
    site.set_fallback()
    site.lose_pages("web", "db")
    assert site.minutes(16) == [SUMMARY]
    database = MongoDatabase(replace(mongodb.settings(), database=site.db.name))
    web = Clocked(database, site.db, site.now)
    web.add_role("scoped", ["*:read"], ["web", "Canopsis"])
    page = web.call("GET", "/safety-check", role="scoped").json
    assert ([entry["name"] for entry in page["data"]], page["total"], page["unmarked"]) == (["web"], 1, 1)
    assert web.data("GET", "/notifications", role="scoped") == []
    assert len(web.data("GET", "/safety-check")) == 2
    database.close()


def test_a_crash_after_queuing_the_summary_does_not_repeat_it(site):
    site.set_fallback()
    site.lose_pages("web")
    assert site.minutes(16) == [SUMMARY]
    site.db[safety_check.COLLECTION].update_many({}, {"$set": {"reported_at": None}})
    assert site.minutes(7) == []


def test_the_missed_page_summary_waits_for_a_running_sender_and_a_fallback_recipient(site):
    site.has_sender = False
    site.set_fallback()
    site.lose_pages("web")
    assert site.minutes(20) == []
    site.has_sender = True
    assert site.minutes(3) == []
    site.delete("notification-settings", "default")
    assert site.minutes(3) == []
    site.set_fallback()
    assert site.minutes(1) == [SUMMARY]


def test_a_lost_page_is_found_among_more_alarms_than_one_check_examines(site, monkeypatch):
    monkeypatch.setattr(engine, "MAX_EXAMINED", 2)
    site.set_fallback()
    site.save("notification-rule", "quiet", pattern={"component": "lab"}, nobody=True)
    site.checks(2, *(f"lab/{number}" for number in range(6)))
    site.minutes(1)
    site.lose_pages("web")
    assert site.minutes(16) == [SUMMARY]
    site.minutes(3)
    assert len(site.listed()) == 7


def test_a_message_in_a_digest_counts_once_the_digest_is_delivered(store):
    def queue(name, *happened):
        alert = {"alarm_id": name, "entity_id": name, "event_id": ""}
        entry = notifications.build_insert("page", alert, happened, 1000.0, "first")
        notifications.add(store, entry)
        return entry.document["_id"]

    def deliver(notification_id):
        mark_sent(store, notifications.claim_one(store, notification_id, 2000.0), "HTTP 200")

    def named():
        return {
            name for name, _ in safety_check.read_last_deliveries(store, ["alone", "resolved", "waiting", "folded"])
        }

    deliver(queue("alone", "opened"))
    deliver(queue("resolved", "statedec", "resolve"))
    queue("waiting", "opened")
    line = DigestItem(notification_id=queue("folded", "opened"), alarm_id="folded", subject="", happened=("opened",))
    alert = {"alarm_id": "", "entity_id": "", "event_id": ""}
    lane = Lane("receiver", "first")
    digests.add(store, lane, Message("digest", "", ("digest",), "", None, alert, folded=(line,)), 1000.0)
    digests.find_pending(store, lane)
    assert named() == {"alone"}
    deliver("digest")
    assert named() == {"alone", "folded"}


def test_alarms_grouped_under_a_paged_cause_count_as_notified_and_are_not_reread(site, watched):
    site.checks(2, "web", "web/disk", "web/http")
    assert site.run(10) == ["first web opened"]
    site.now += 20 * MINUTE
    check = engine.SafetyCheck()
    check.run(site.now, StoreContext(site.db, site.now))

    reads = explained(watched, lambda db: check.run(site.now, StoreContext(db, site.now)))
    assert not [asked for asked, _ in reads if "notifications" in asked.values()]
    assert not [asked for asked, stages in reads if "alarms" in asked.values() and "COLLSCAN" in stages]
    assert site.db.alarms.count_documents({"cause.alarm_id": site.alarm("web")["_id"]}) == 2
    named = safety_check.read_last_deliveries(site.db, [id_of("web"), id_of("web", "disk")])
    assert {entity_id for entity_id, _ in named} == {id_of("web")}


@pytest.mark.parametrize("is_snoozed", [False, True])
def test_a_corrupt_alarm_is_included_in_the_missed_page_summary(site, is_snoozed):
    site.set_fallback()
    site.checks(2, "db")
    if is_snoozed:
        site.act("snooze", "db", duration=120)
    site.lose_pages("web")
    damaged_id = site.alarm("db")["_id"]
    site.db.alarms.update_one({"_id": damaged_id}, {"$set": {"status": "damaged"}})
    site.db[safety_check.COLLECTION].insert_one({"_id": "broken"})

    assert site.minutes(16) == [SUMMARY]
    reported = site.db[safety_check.COLLECTION].find({"reported_at": {"$gt": 0}})
    assert {entry["name"]: entry["diagnosis"]["reason"] for entry in reported} == {"web": "lost", "db": "damaged"}
    assert site.skipped("notification") == [f"alarm {damaged_id}", "safety check entry broken"]


@pytest.mark.parametrize(("notifier", "listed"), [("webhook", {"lab": "feed"}), ("slack", {})])
def test_a_feed_to_a_program_does_not_hide_an_alarm(site, notifier, listed):
    site.save(
        "notification-rule", "own", pattern={"state": 2}, notifier=notifier, settings={"url": "http://127.0.0.1/"}
    )
    site.wait(MINUTE)
    site.checks(2, "lab")
    (queued,) = site.db[notifications.COLLECTION].find()
    mark_sent(site.db, notifications.claim_one(site.db, queued["_id"], site.now + 1), "HTTP 200")
    site.minutes(16)
    assert site.listed() == listed


def test_each_alert_that_no_page_has_named_is_listed_until_it_is_muted_or_ends(site):
    site.set_fallback()
    site.fire("disk")
    assert site.minutes(1) == ["first web opened"]
    site.is_losing = True
    site.fire("lag")
    site.fire("load")
    assert (site.minutes(14), site.listed_alerts()) == ([], {})
    assert (site.minutes(2), site.listed_alerts()) == ([SUMMARY], {"lag fails": "lost", "load fails": "lost"})
    site.act("ack", "web", alert_fingerprint="lag")
    assert site.listed_alerts() == {"load fails": "lost"}
    site.fire("load", 0)
    assert site.listed_alerts() == {}


def test_an_alert_that_is_back_after_a_short_recovery_is_paged_again_and_not_listed(site):
    site.fire("disk")
    site.fire("lag")
    assert site.minutes(12) == ["first web opened"]
    site.fire("lag", 0)
    site.minutes(1)
    site.fire("lag")
    assert (site.minutes(17), site.listed_alerts()) == (["first web reminder"], {})


def test_the_page_from_before_a_short_recovery_still_counts_for_the_alert(site):
    site.fire("disk")
    site.fire("lag")
    assert site.minutes(12) == ["first web opened"]
    site.fire("lag", 0)
    site.minutes(1)
    site.is_losing = True
    site.fire("lag")
    assert (site.minutes(17), site.listed_alerts()) == ([], {})


def test_a_similar_alarm_needs_a_delivered_page_that_names_or_counts_it(site):
    site.set_fallback()
    site.save("grouping-rule", "disks", by="field", pattern={"connector": "icinga"}, same=["resource"])
    site.wait(MINUTE)
    site.checks(2, "web/disk", "db/disk")
    assert len(site.minutes(6)) == 1
    assert (site.minutes(20), site.listed()) == ([], {})

    site.lose_pages("mail/disk")
    site.minutes(6)
    site.db[notifications.COLLECTION].update_many({"entity_id": "lost"}, {"$pull": {"log_keys": id_of("mail", "disk")}})
    assert (site.minutes(20), list(site.listed())) == ([SUMMARY], ["mail/disk"])
