"""Sharing an alarm costs an alert nothing, and each page shows the alert that it is about."""

import pytest

from canopsis.core.facts import KnownEntity
from tests.unit.core.notifications.paging.site import (
    ANN,
    ANY_STATE,
    HOUR,
    MINUTE,
    TO_BOSS,
    WEB,
    Site,
    rule,
)

BY_TEAM = [rule(to=["alarm:team"])]
BY_TAG = [rule(team, pattern={"tags": f"team:{team}"}, to=[f"contact:{team}"]) for team in ("ann", "web")]
EITHER_ROUTING = pytest.mark.parametrize("rules", [BY_TEAM, BY_TAG], ids=["one rule", "two rules"])
EITHER_CHECK = pytest.mark.parametrize("key", ["", "disk"], ids=["plain check", "keyed alert"])


def paged_site(*rules, team="", **fields):
    site = Site(*rules or [rule()])
    site.fire("a", team=team, **fields)
    assert len(site.pages(3 * MINUTE)) == 1
    return site


@pytest.mark.parametrize("keys", [("a", "b"), ("a", "a"), ("", "")])
def test_a_warning_that_turns_critical_leaves_its_window_and_matches_the_rule_for_critical(keys):
    window = {"id": "w", "pattern": {"tags": "severity:warning"}, "type": "pause"}
    site = Site(rule(pattern={"tags": "severity:critical"}), windows=[window])
    site.fire(keys[0], 1, tags=["severity:warning"])
    assert (site.pages(), site.alarm.maintenance.window) == ([], "w")
    site.fire(keys[1], 2, tags=["severity:critical"])
    assert site.pages() == [("pager", keys[1])]


def test_a_rule_does_not_combine_the_fields_of_two_alerts():
    site = Site(rule(pattern={"tags": "team:web", "state": 2}))
    site.fire("a", 1, team="web")
    site.fire("b", 2, team="ann")
    assert site.pages() == []


@EITHER_ROUTING
@pytest.mark.parametrize("action", ["comment", "ack", "snooze", "cancel"])
def test_another_teams_alert_pages_only_that_team(rules, action):
    site = paged_site(*rules, team="ann")
    site.act(action, output="mine")
    site.pages()
    site.fire("b", team="web")
    assert site.pages(MINUTE) == [(WEB, "b")]


@pytest.mark.parametrize(("label", "paged"), [("web", [ANN, WEB]), ("no such team", [ANN])])
def test_a_team_label_takes_no_page_away_from_the_team_of_the_host(label, paged):
    site = Site(*BY_TEAM, fallback=["boss"])
    site.entities["a"] = KnownEntity(team="ann")
    site.fire("a", team=label)
    assert site.pages() == [(address, "a") for address in paged]


def test_a_source_acknowledges_only_its_own_alert():
    site = Site(rule(**TO_BOSS))
    site.fire("a")
    site.fire("b")
    site.act("ack", alert_fingerprint="b")
    assert (site.pages(), site.alarm.ack) == ([("pager", "a")], None)
    site.fire("a", 0)
    assert (site.pages(HOUR), site.alarm.ack.author) == ([], "ann")


def test_the_acknowledgement_of_one_alert_expires():
    site = paged_site(*BY_TEAM, team="ann")
    site.act("ack", duration="10m")
    site.fire("b", team="web")
    assert site.pages(9 * MINUTE) == [(WEB, "b")]
    assert site.pages(2 * MINUTE) == [(ANN, "a")]


def test_the_alerts_that_join_within_five_minutes_share_one_page():
    site, pages = Site(rule(), rule("second")), []
    for number in range(50):
        site.fire(f"k{number}")
        pages += site.pages(5)
    assert len(pages) == 1
    assert site.pages(HOUR) == [("pager", "k49")]


def test_a_rule_sets_how_long_alerts_that_join_wait():
    site = Site(rule(group_interval="1m"))
    site.fire("a")
    site.pages()
    site.fire("b")
    assert (site.pages(30), site.pages(30)) == ([], [("pager", "b")])


@pytest.mark.parametrize("ending", [["c"], ["a", "c"]])
def test_an_alert_that_ends_before_its_page_is_still_reported(ending):
    site = paged_site()
    site.fire("c")
    assert site.pages(MINUTE) == []
    for key in ending:
        site.fire(key, 0)
    assert site.pages(HOUR) == [("pager", "c")]


def test_a_crash_loop_adds_up_although_each_failure_has_a_new_key():
    site, pages = Site(rule(after="5m")), []
    for key in "abc":
        site.fire(key)
        pages += site.pages(2 * MINUTE)
        site.fire(key, 0)
        pages += site.pages()
    assert pages == [("pager", "c")]


def test_a_later_start_ends_an_acknowledgement_but_a_replica_does_not():
    site = Site(rule())
    start = site.now
    site.fire("a", alert_starts=start)
    site.pages(MINUTE)
    site.act("ack")
    site.fire("a", alert_starts=start + MINUTE, connector_name="replica")
    assert site.pages(HOUR) == []
    site.fire("a", alert_starts=site.now)
    assert site.pages() == [("pager", "a")]


@pytest.mark.parametrize(
    ("action", "news"), [("ack", {"alert_priority": "P1"}), ("ack", {"alert_new": True}), ("cancel", {})]
)
def test_new_evidence_about_the_same_key_pages_again(action, news):
    site = paged_site(alert_priority="P3")
    site.act(action)
    site.pages()
    site.fire("a", **news)
    assert site.pages() == [("pager", "a")]


def test_a_new_alert_ends_a_state_that_was_set_by_hand():
    site = paged_site()
    site.act("changestate", state=1)
    site.fire("a")
    assert (site.pages(), site.alarm.state) == ([], 1)
    site.fire("b")
    assert site.pages(2 * MINUTE) == [("pager", "b")]


@pytest.mark.parametrize("key", ["", "a"])
def test_an_alert_that_a_person_resolved_is_new_when_it_is_reported_again(key):
    site = Site(rule())
    site.fire("a")
    site.fire("b")
    site.pages()
    site.act("resolve", alert_fingerprint=key)
    assert (site.pages(), site.alarm.open, len(site.alarm.alerts)) == ([], bool(key), len(key))
    site.fire("a")
    assert site.pages(5 * MINUTE) == [("pager", "a")]


@pytest.mark.parametrize("action", ["comment", "ack"])
def test_a_warning_that_turns_critical_under_a_new_key_does_not_wait_again(action):
    site = paged_site(rule(after="2m", pattern=ANY_STATE), state=1)
    site.act(action, output="mine")
    site.fire("b")
    assert site.pages() == [("pager", "b")]


def test_an_alert_that_makes_its_alarm_critical_again_does_not_wait_for_the_summary():
    site = paged_site(rule(pattern=ANY_STATE), state=1)
    for state in (2, 0):
        site.fire("b", state)
        site.pages()
    site.fire("a")
    assert site.pages() == [("pager", "a")]


def test_a_state_set_by_hand_outlasts_a_return_to_the_state_that_the_person_saw():
    site = paged_site()
    site.act("changestate", state=1)
    site.fire("a", 1)
    site.fire("a", 2)
    assert site.alarm.state == 1


def test_a_check_does_not_inherit_the_tags_of_an_alert_that_has_ended():
    site = paged_site(team="ann")
    site.fire("a", 0)
    site.fire("")
    assert site.alarm.tags == []


def test_a_rule_matches_the_priority():
    site = Site(rule(pattern={"priority": "P1"}))
    site.fire("a", alert_priority="P3")
    assert site.pages() == []
    site.fire("a", alert_priority="P1")
    assert site.pages() == [("pager", "a")]


@pytest.mark.parametrize(
    "hold",
    [
        {"windows": [{"id": "w", "pattern": {"tags": "team:web"}, "stop": "2030-01-07T09:10:00Z"}]},
        {"delays": [{"id": "d", "pattern": {"tags": "team:web"}, "problem_delay": "10m"}]},
    ],
)
def test_a_window_or_delay_holds_only_its_own_alert_and_only_until_its_end(hold):
    site = Site(*BY_TEAM, **hold)
    site.fire("a", team="web")
    site.fire("b", team="ann")
    assert site.pages(9 * MINUTE) == [(ANN, "b")]
    assert site.pages(2 * MINUTE) == [(WEB, "a")]


@pytest.mark.full
@EITHER_ROUTING
def test_an_alert_reaches_its_team_when_the_alarm_is_full(rules):
    site = Site(*rules)
    with site.sender_down():
        for number in range(270):
            site.fire(f"k{number}", team="web" if number == 260 else "ann")
        site.wait(10)
    assert site.pages() == [(ANN, "k269"), (WEB, "k260")]


def test_the_fallback_gets_a_summary_of_the_alerts_that_join():
    site, pages = Site(rule(), fallback=[ANN, "room"]), []
    site.fail(ANN, "pager")
    for number in range(20):
        site.fire(f"k{number}")
        pages += site.pages()
    pages += site.pages(5 * MINUTE)
    assert [text for destination, text in pages if destination == "room"] == ["k0", "k19"]


def test_a_rule_for_worse_states_pages_for_its_first_alert_although_the_alarm_was_critical_already():
    site = Site(rule(pattern={"tags": "team:web"}, on=["stateinc"]))
    site.fire("a", team="ann")
    assert site.pages() == []
    site.fire("b", team="web")
    assert site.pages() == [("pager", "b")]


@EITHER_CHECK
@pytest.mark.parametrize(("state", "escalates"), [(2, True), (3, True), (1, False)])
def test_another_output_ends_an_escalation_only_with_a_better_state(key, state, escalates):
    site = Site(rule(pattern={"state": 2, "output": {"$regex": "refused"}}, **TO_BOSS))
    site.fire(key, output="slow")
    assert site.pages() == []
    site.fire(key, output="refused")
    assert site.pages() == [("pager", "refused")]
    site.fire(key, state, output="no route")
    assert site.pages(16 * MINUTE) == ([("boss", "no route")] if escalates else [])


@EITHER_CHECK
def test_the_new_team_is_paged_although_the_former_one_acknowledged(key):
    site = Site(*BY_TEAM)
    site.entities["a"] = KnownEntity(team="ann")
    site.fire(key)
    site.pages()
    site.act("ack", output="Not ours")
    site.entities["a"] = KnownEntity(team="web")
    site.act("comment", output="I corrected the team")
    assert site.pages() == [(WEB, key)]


@EITHER_ROUTING
def test_an_alert_that_came_and_went_while_the_sender_was_down_is_reported_to_its_team(rules):
    site = paged_site(*rules, team="ann")
    with site.sender_down():
        site.fire("b", team="web")
        site.wait(2 * MINUTE)
        site.fire("b", 0)
    assert site.pages(HOUR) == [(WEB, "b")]


def test_a_failed_page_for_one_alert_reaches_the_fallback_although_another_was_delivered():
    site = Site(rule(pattern={"output": "a"}), rule("b", pattern={"output": "b"}, to=["room"]), fallback=["boss"])
    site.fail("room")
    site.fire("a")
    site.fire("b")
    assert site.pages() == [("boss", "b"), ("pager", "a"), ("room", "b")]


def test_no_update_announces_the_state_of_an_alert_whose_page_is_still_to_come():
    site = paged_site(rule(to=["alarm:team", ANN], after="2m", pattern=ANY_STATE), team="ann", state=1)
    assert site.fire("b", team="web") + site.wait(MINUTE) == []


def test_the_page_for_a_worse_priority_does_not_announce_the_same_state_again():
    site = paged_site(alert_priority="P3")
    site.act("ack")
    assert site.fire("a", alert_priority="P1") == ["a reminder > pager"]
