"""The fallback, and the mark "nobody notified"."""

import pytest
from msgspec import structs

from tests.unit.core.notifications.paging.site import (
    ANN,
    BOB,
    HOUR,
    MINUTE,
    MONDAY,
    TO_BOSS,
    WEB,
    Site,
    rule,
)


def test_an_alarm_without_recipients_is_marked_until_a_shift_begins():
    site = Site(rule(after=0, to=["rota:ops", "gone", "contact:gone", "rota:gone", "alarm:team"]), now=MONDAY - 90)
    assert (site.check() + site.wait(89), site.marks) == ([], {"a": "gap"})
    assert (site.wait(1), site.marks) == ([f"a opened > {ANN}"], {})


def test_slow_deliveries_in_a_row_do_not_postpone_the_mark():
    site = Site(rule(after=0, **TO_BOSS))
    site.fail("pager", "boss", result="pending")
    assert (site.check() + site.wait(179), site.marks) == (["a opened > pager"], {})
    assert (site.wait(1), site.marks) == (["a escalation > boss"], {"a": "delayed"})
    assert (site.fail(), site.marks) == ([], {})


def restart_sender_with_a_stuck_page():
    site = Site(rule(after=0), rotas={})
    site.fail("pager", result="pending")
    site.check()
    site.wait(300)
    mark = site.alarm.unnotified
    assert mark.reason == "delayed"
    with site.sender_down():
        site.wait(30)
    return site, mark


def test_an_alarm_with_an_undelivered_page_stays_marked_when_the_sender_restarts():
    site, mark = restart_sender_with_a_stuck_page()
    for _ in range(30):
        site.wait(1)
        assert site.alarm.unnotified == mark


@pytest.mark.parametrize("respond", [Site.fail, lambda site: site.act("ack")], ids=["delivery", "acknowledgement"])
def test_a_delivery_or_acknowledgement_clears_the_mark_even_just_after_a_sender_restart(respond):
    site, _ = restart_sender_with_a_stuck_page()
    site.wait(1)
    respond(site)
    assert site.marks == {}


def test_the_time_since_which_nobody_was_notified_stays_when_the_reason_changes():
    site = Site(rule(after=0), rotas={})
    site.fail("pager", result="pending")
    site.check()
    site.wait(300)
    with site.sender_down():
        stored = site.records.alarms[site.alarm.id]
        stored.unnotified = structs.replace(stored.unnotified, since=MONDAY - HOUR)
    site.fail("pager")
    assert (site.alarm.unnotified.reason, site.alarm.unnotified.since) == ("failed", MONDAY - HOUR)


def test_a_failed_destination_is_tried_again_while_nobody_is_reached():
    site = Site(rule(after=0), rotas={})
    site.fail("pager")
    assert (site.check() + site.wait(15 * MINUTE - 1), site.marks) == (["a opened > pager"], {"a": "failed"})
    assert (site.wait(1), site.marks) == (["a opened > pager"], {"a": "failed"})


def test_the_mark_stays_if_the_fallback_fails_too():
    site = Site(rule(after=0), fallback=["boss"])
    site.fail("pager", "boss")
    assert (site.check(), site.marks) == (["a opened > boss pager"], {"a": "failed"})


def test_a_rule_that_names_nobody_pages_the_fallback_although_another_reaches_somebody():
    site = Site(rule(after=0, to=["alarm:team"]), rule("all", after=0), pagers={"pager", "boss"}, fallback=["boss"])
    assert (site.check(), site.marks) == (["a opened > boss pager"], {})


@pytest.mark.parametrize("team", ["", "undeclared"])
def test_a_chat_room_does_not_stand_in_for_a_team_that_does_not_exist(team):
    site = Site(rule(after=0, to=["alarm:team", "room"]), pagers={"boss"}, fallback=["boss"])
    assert site.check(team=team) == ["a opened > boss room"]


def test_a_feed_does_not_stand_in_for_a_person():
    site = Site(rule(after=0, to=["alarm:team"]), rule("feed", to=[], notifier="webhook"), rotas={})
    assert (site.check(), site.marks) == ([], {"a": "unknown"})


def test_the_fallback_is_paged_once_for_all_rules_and_gets_reminders_and_the_resolution():
    rules = rule(after=0, to=["alarm:team"], repeat="1h"), rule("too", after=0, to=["gone"])
    site = Site(*rules, pagers={"boss"}, fallback=["boss"])
    assert (site.check(), site.marks) == (["a opened > boss"], {})
    assert (site.last.context.occasion, site.last.context.gaps) == ("fallback", ("The alarm has no team.",))
    assert site.wait(HOUR) + site.end() == ["a reminder > boss", "a resolve > boss"]


def test_a_chat_room_in_both_the_rule_and_the_fallback_gets_one_message_that_nobody_was_reached():
    site = Site(rule(after=0, to=["rota:ops/3", "pager", "room"]), fallback=["room"])
    assert site.check() == ["a opened > pager room"]
    occasions = {entry.receiver: message.context.occasion for entry, message in site.messages}
    assert occasions == {"pager": "problem", "room": "fallback"}


def test_the_fallback_does_not_depend_on_the_templates_of_the_rule():
    site = Site(rule(after=0, body="{{ nothing }}", to=["gone"]), fallback=["boss"])
    site.check()
    assert (site.last.context.occasion, site.last.body) == ("fallback", None)


def test_a_rejected_page_and_a_rejected_past_report_are_each_sent_once_in_ten_minutes():
    site = Site(rule(), rotas={})
    site.fail("pager")
    with site.sender_down():
        site.check("sw")
        site.check(parent="sw")
        site.wait(MINUTE)
        site.end()
    assert site.wait(10 * MINUTE) == ["sw opened > pager", "a opened resolve > pager"]


def test_only_the_follower_whose_team_was_not_reached_is_marked():
    site = Site(rule(after=0, to=["alarm:team"]), rotas={})
    site.fail(BOB)
    assert site.check("sw", team="web") + site.check("a", team="web", parent="sw") == [f"sw opened > {WEB}"]
    assert (site.check("b", team="bob", parent="sw"), site.marks) == ([f"sw opened > {BOB}"], {"b": "failed"})


def test_a_failed_page_about_a_worse_follower_marks_only_that_follower():
    site = Site(rule(after=0), rotas={})
    site.check("sw", 3)
    site.fail("pager")
    assert (site.check(parent="sw"), site.marks) == (["sw stateinc > pager"], {"a": "failed"})
