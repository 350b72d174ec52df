"""Ways in which a real problem could reach nobody, played through the engines over a real database."""

import random
from unittest.mock import Mock

import pytest

from canopsis.core.notifications.paging import rounds
from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.runtime import failed_items
from canopsis.store import alarms, change_feed, notifications
from tests.servers.store.paging_site import CRITICAL, MINUTE, TO_SECOND, PagingSite, at


@pytest.fixture
def site(store):
    site = PagingSite(store)
    site.add_recipients()
    return site


@pytest.mark.quick
def test_an_acknowledged_warning_that_turns_critical_is_paged(site):
    site.rule()
    site.check(1)
    site.act("ack")
    assert site.run(10, step=10) == []
    site.check(2)
    assert site.run(6) == ["first web/disk opened"]


def test_a_new_problem_after_ok_is_paged_although_the_last_one_was_acknowledged(site):
    site.rule()
    site.check(2)
    assert site.run(6) == ["first web/disk opened"]
    site.act("ack")
    site.run(1)
    site.check(0)
    site.run(1)
    site.check(2)
    assert site.run(1) == ["first web/disk opened"]


def test_another_team_is_paged_for_its_alarm_grouped_under_an_acknowledged_cause(site):
    site.rule("network", pattern=CRITICAL | {"component": "sw"})
    site.rule("dba", pattern=CRITICAL | {"component": "db"}, to=["third"], escalate=TO_SECOND)
    site.check(2, "sw")
    assert site.run(6) == ["first sw opened"]
    site.act("ack", "sw")
    site.run(MINUTE, step=MINUTE)
    site.check(2, "db", parents=["sw"])
    assert site.run(7) == ["third sw opened"]
    assert site.run(10 * MINUTE, step=MINUTE) == ["second sw escalation"]


def test_alarms_that_join_an_acknowledged_cause_later_trigger_one_more_page(site):
    site.rule()
    site.checks(2, "web", "web/http")
    assert site.run(6) == ["first web opened"]
    site.act("ack", "web")
    assert site.run(MINUTE, step=MINUTE) == []
    for number in range(3):
        site.checks(2, *(f"web/late{number}{index}" for index in range(10)))
        site.run(1)
    assert site.run(10) == ["first web reminder"]


def test_a_handover_pages_the_next_person_who_then_gets_the_changes(site):
    site.save("rota", "ops", members=["ann", "bob"], start=at(0), every="1h")
    site.rule(to=["rota:ops"])
    site.check(2)
    assert site.run(6) == ["ann@example.org web/disk opened"]
    assert site.run(3600, step=1800) == ["bob@example.org web/disk opened"]
    site.check(0)
    assert site.run(MINUTE, step=MINUTE) == [f"{name}@example.org web/disk resolve" for name in ("ann", "bob")]


def test_an_override_pages_the_substitute(site):
    rota = {"members": ["ann"], "start": at(0)}
    site.save("rota", "ops", **rota)
    site.rule(to=["rota:ops"])
    site.check(2)
    site.run(6)
    site.save("rota", "ops", **rota, overrides=[{"contact": "bob", "start": at(0), "stop": at(3600)}])
    assert site.run(1) == ["bob@example.org web/disk opened"]


def test_an_override_that_fills_a_gap_after_the_rules_hours_gets_the_page_that_fell_due_in_them(site):
    site.save("rota", "ops")
    site.rule(to=["rota:ops"], start=at(0), stop=at(MINUTE), rrule="FREQ=DAILY")
    site.check(2)
    assert site.run(6) + site.run(10 * MINUTE, step=MINUTE) == []
    site.save("rota", "ops", overrides=[{"contact": "bob", "start": at(0), "stop": at(3600)}])
    assert site.run(1) == ["bob@example.org web/disk opened"]


def test_a_step_that_reaches_nobody_is_followed_at_once_by_the_next(site):
    site.save("rota", "empty")
    site.rule(escalate=[{"after": "10m", "to": ["rota:empty"]}, {"after": "10m", "to": ["third"]}])
    site.check(2)
    site.run(6)
    assert site.run(10 * MINUTE, step=MINUTE) == ["third web/disk escalation"]


def test_somebody_whose_shift_begins_after_the_last_step_is_paged(site):
    site.save("rota", "day", members=["bob"], start=at(30 * MINUTE))
    site.rule(escalate=[{"after": "10m", "to": ["rota:day"]}])
    site.check(2)
    site.run(6)
    assert site.run(30 * MINUTE, step=10 * MINUTE) == ["bob@example.org web/disk escalation"]


def test_a_failed_delivery_escalates_at_once(site):
    site.rejecting = {"first"}
    site.rule(escalate=TO_SECOND)
    site.check(2)
    assert site.run(6) == ["second web/disk escalation"]


def test_a_delivery_that_is_still_retried_after_three_minutes_escalates(site):
    site.unreachable = {"first"}
    site.rule(escalate=TO_SECOND)
    site.check(2)
    assert site.run(6) + site.run(2 * MINUTE, step=MINUTE) == []
    assert site.run(MINUTE, step=MINUTE) == ["second web/disk escalation"]


def test_short_recoveries_do_not_restart_the_escalation_clock(site):
    site.rule(escalate=TO_SECOND)
    delivered = []
    for low_state in (0, 1, 0, 1):
        site.check(2)
        delivered += site.run(3 * MINUTE, step=30)
        site.check(low_state)
        site.run(10, step=10)
    assert delivered == ["first web/disk opened", "second web/disk escalation"]


def crash_loop(site: PagingSite, turns: int, name: str = "web/disk") -> list[str]:
    delivered = []
    for _ in range(turns):
        site.check(2, name)
        delivered += site.run(20, step=10)
        site.check(0, name)
        delivered += site.run(5, step=5)
    return delivered


def test_repeated_short_failures_are_paged_once_they_add_up_to_the_rule_delay(site):
    site.rule(after="2m")
    assert crash_loop(site, 7) == ["first web/disk opened"]


def test_a_flapping_alarm_is_paged_without_waiting_for_the_rule_delay(site):
    site.save("flapping-rule", "all", pattern={"connector": "icinga"}, changes=3, within="1h")
    site.rule(after="10m")
    assert crash_loop(site, 3) == ["first web/disk opened flapping"]


def test_a_flapping_switch_that_stays_down_is_paged_again(site):
    site.save("flapping-rule", "all", pattern={"connector": "icinga"}, changes=3, within="1h")
    site.rule()
    assert crash_loop(site, 4, "sw") == ["first sw opened", "first sw flapping"]
    site.check(2, "sw")
    assert site.run(4 * MINUTE, step=MINUTE) == []
    assert site.run(30 * MINUTE, step=MINUTE) == ["first sw reminder"]


def test_an_alarm_that_outlives_its_acknowledged_cause_is_paged_and_escalates_from_the_start(site):
    site.rule(escalate=TO_SECOND)
    site.check(2, "web/disk")
    site.run(6)
    site.check(2, "web")
    site.run(6)
    site.act("ack", "web")
    site.run(30 * MINUTE, step=15 * MINUTE)
    site.check(0, "web")
    assert site.run(5 * MINUTE, step=30) == []
    assert sorted(site.run(MINUTE, step=30) + site.run(2)) == ["first web resolve", "first web/disk reminder"]
    assert site.run(10 * MINUTE, step=MINUTE) == ["second web/disk escalation"]


@pytest.mark.parametrize("fields", [{}, {"to": [], "notifier": "webhook"}], ids=["to", "notifier"])
def test_an_alarm_is_marked_unnotified_while_its_only_receiver_rejects_the_page(site, fields):
    site.rejecting = {"first", "page"}
    site.rule(**fields)
    site.check(2)
    site.run(6)
    assert (site.alarm().get("unnotified") or {}).items() >= {"rule": "page", "reason": "failed"}.items()

    (failed,) = site.db[notifications.COLLECTION].find()
    site.rejecting = set()
    notifications.retry(site.db, failed["_id"], "ann", site.now)
    assert len(site.run(1)) == 1
    assert site.alarm()["unnotified"] is None


def test_the_fallback_is_paged_when_a_rule_reaches_nobody(site):
    site.rule(to=["alarm:team"])
    site.check(2)
    assert (site.run(6), site.alarm()["unnotified"]["reason"]) == ([], "unknown")
    site.save("notification-settings", "default", fallback=["ann@example.org"])
    assert (site.run(1), site.alarm()["unnotified"]) == (["ann@example.org web/disk opened"], None)


def test_cascading_failures_send_one_page_for_the_topmost_root_cause(site):
    site.rule()
    site.checks(0, "access", parents=["core"])
    site.checks(2, "web1", "web2", parents=["access"])
    site.run(4)
    site.check(2, "access")
    delivered = site.run(3)
    site.check(2, "core")
    assert delivered + site.run(10) == ["first core opened"]


def test_the_resolution_is_sent_after_the_last_rule_of_a_site_without_receivers_was_deleted(store):
    site = PagingSite(store)
    site.rule(to=["ann@example.org"])
    site.check(2)
    assert site.run(10) == ["ann@example.org web/disk opened"]
    site.delete("notification-rule", "page")
    site.check(0)
    assert site.run(10 * MINUTE, step=MINUTE) == ["ann@example.org web/disk resolve"]


def test_a_replacement_rule_pages_for_alarms_that_are_already_open(site):
    site.rule("old", to=["third"], pattern={"component": "typo"})
    site.check(2)
    site.check(1, "db")
    site.run(MINUTE, step=MINUTE)
    site.delete("notification-rule", "old")
    site.rule("new")
    assert site.run(20) == ["first web/disk opened"]


@pytest.mark.main_path
@pytest.mark.parametrize("switch_arrives", [0, 1, 2, 3, 4])
def test_a_dead_switch_with_sixty_hosts_is_one_page_for_each_responsible_person(site, switch_arrives):
    hosts = [f"host{number:02}" for number in range(60)]
    site.checks(0, *hosts[:30], parents=["sw"], team="ann")
    site.checks(0, *hosts[30:], parents=["sw"], team="bob")
    site.rule(to=["alarm:team", "first"])
    names = [*hosts, *(f"{host}/ping" for host in hosts)]
    random.Random(switch_arrives).shuffle(names)
    delivered = []
    for second in range(5):
        site.checks(2, *names[second::5], *(["sw"] if second == switch_arrives else []))
        delivered += site.run(1)
    delivered += site.run(10) + site.run(10 * MINUTE, step=5 * MINUTE)
    assert sorted(delivered) == [f"{to} sw opened" for to in ("ann@example.org", "bob@example.org", "first")]
    assert site.db[alarms.COLLECTION].count_documents({"open": True, "state": 2, "cause": None}) == 1


def test_a_damaged_history_of_one_alarm_does_not_block_other_pages(site):
    site.rule()
    site.check(2, "damaged")
    site.run(1)
    site.db[alarms.COLLECTION].update_many({}, {"$set": {"paging.alerts": "damaged"}})
    site.restart()
    site.checks(2, "web", "db")
    assert sorted(site.run(10)) == ["first db opened", "first web opened"]


def test_a_damaged_log_entry_repeats_one_page_and_the_escalation_goes_on(site):
    site.rule(escalate=TO_SECOND)
    site.check(2, "web")
    assert site.run(6) == ["first web opened"]
    site.db[notifications.COLLECTION].update_many({}, {"$set": {"log": b"damaged"}})
    site.restart()
    assert site.run(12 * MINUTE, step=30) == ["first web opened", "second web escalation"]


def test_without_any_hint_each_message_still_comes_from_the_sweep(site):
    dispatch = site.beats["dispatcher"]

    def dispatch_without_hints(now, ctx):
        site.db[change_feed.COLLECTION].delete_many({"topic": change_feed.PAGING})
        return dispatch(now, ctx)

    site.beats["dispatcher"] = dispatch_without_hints
    site.rule()
    site.run(10, step=5)
    site.check(2)
    assert site.run(10, step=5) == []
    assert site.run(MINUTE, step=5) == ["first web/disk opened"]
    site.check(0)
    assert site.run(MINUTE + 70, step=5) == ["first web/disk resolve"]


@pytest.mark.main_path
def test_a_page_cannot_expire_until_its_alarm_has_ended(site):
    outbox = site.db[notifications.COLLECTION]
    indexes = outbox.index_information()
    (expiry,) = (name for name, index in indexes.items() if index.get("expireAfterSeconds") == notifications.KEPT)

    def count_expiring() -> int:
        return outbox.count_documents({}, hint=expiry)

    site.rule(repeat="never")
    site.check(2)
    assert site.run(6) == ["first web/disk opened"]
    assert site.run(2 * notifications.KEPT, step=notifications.KEPT // 2) == []
    assert count_expiring() == 0
    site.check(0)
    assert site.run(45 * MINUTE, step=MINUTE) == ["first web/disk resolve"]
    assert count_expiring() == 2
    site.restart()
    assert site.run(5 * MINUTE, step=MINUTE) == []


def test_an_alarm_that_cannot_be_grouped_does_not_stop_the_grouping_of_others(site):
    site.check(2, "damaged")
    site.db["alarms"].update_many({}, {"$set": {"placed": {"damaged": True}}})
    site.checks(2, "web", "web/disk")
    site.run(3)
    assert site.db["alarms"].distinct("resource", {"cause": {"$ne": None}}) == ["disk"]


def test_a_service_that_reported_ok_under_a_stale_host_alarm_is_paged(site):
    site.rule()
    site.check(2, "web")
    site.run(15)
    site.check(0, "web/raid")
    site.run(5)
    site.check(2, "web/raid")
    assert site.run(10) == ["first web/raid opened"]


def test_a_page_still_queued_when_its_alarm_resolves_is_withdrawn(site):
    site.rule()
    site.unreachable = {"first"}
    site.check(2, "web")
    site.run(20)
    site.check(0, "web")
    site.run(80, step=10)
    site.unreachable = set()
    assert site.run(10) == ["first web opened resolve"]
    assert sorted(site.db["notifications"].distinct("state")) == ["sent", "withdrawn"]


def test_a_page_is_repeated_if_a_report_about_the_previous_alarm_arrives_after_it(site):
    site.unreachable = {"first", "third"}
    site.rule(escalate=[{"after": "10m", "to": ["third"]}, {"after": "10m", "to": ["second"]}])
    site.rule("warnings", pattern={"state": 1}, to=["second"])
    site.check(2)
    site.run(10)
    site.check(0)
    assert site.run(330, step=30) == []
    site.check(1)
    assert site.run(6) == ["second web/disk opened"]
    assert site.run(3 * MINUTE, step=30) == ["second web/disk opened resolve", "second web/disk opened"]


def test_late_results_do_not_hide_a_services_last_ok_after_a_restart(site):
    site.rule()
    before_the_host_failed = site.now - 10 * MINUTE
    site.check(2, "web")
    site.run(4 * MINUTE, step=4 * MINUTE)
    site.check(0, "web/raid")
    for number in range(5):
        site.now += 1
        site.check(0, "web/raid", timestamp=before_the_host_failed + number)
    site.restart()
    site.check(2, "web/raid")
    assert site.run(10) == ["first web/raid opened"]


@pytest.mark.parametrize(("age", "fails_softly_first"), [(4 * MINUTE, False), (12 * MINUTE, True)])
def test_a_stale_host_alarm_does_not_hide_a_service_after_a_restart(site, age, fails_softly_first):
    site.rule()
    site.check(2, "web")
    site.run(age, step=4 * MINUTE)
    site.check(0, "web/raid")
    if fails_softly_first:
        site.check(2, "web/raid", state_type=0)
    site.restart()
    site.check(2, "web/raid")
    assert site.run(10) == ["first web/raid opened"]


def test_a_damaged_change_feed_entry_loses_neither_its_own_page_nor_later_ones(site):
    site.rule()
    site.run(2 * MINUTE, step=10)
    site.check(2, "web")
    damaged = site.db[change_feed.COLLECTION].update_many({"topic": change_feed.PAGING}, {"$set": {"items": b"["}})
    assert damaged.modified_count == 1
    site.check(2, "db")
    assert sorted(site.run(20)) == ["first db opened", "first web opened"]


def test_a_restart_early_in_an_outage_does_not_split_its_group(site):
    site.rule()
    site.check(2, "web")
    assert site.run(5 * MINUTE, step=MINUTE) == ["first web opened"]
    site.restart()
    site.check(2, "web/raid")
    assert site.run(10) == []


def test_an_alarm_whose_notification_processing_raised_is_paged_on_retry(site, monkeypatch):
    monkeypatch.setattr(failed_items, "monotonic", lambda: site.now)
    site.rule()
    with monkeypatch.context() as broken:
        broken.setattr(rounds, "decide", Mock(side_effect=ValueError))
        site.check(2, "web")
        assert site.run(70, step=10) == []
    site.check(2, "db")
    assert site.run(10) == ["first db opened"]
    assert site.run(MINUTE, step=10) == ["first web opened"]


def test_a_page_whose_content_cannot_be_built_goes_out_without_it_and_escalates(site, monkeypatch):
    monkeypatch.setattr(OutgoingMessage, "build_snapshot", Mock(side_effect=ZeroDivisionError))
    site.rule(escalate=TO_SECOND)
    site.check(2)
    assert site.run(11 * MINUTE, step=30) == ["first web/disk opened", "second web/disk escalation"]
