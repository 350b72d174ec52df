"""The state of a problem, from the decision about the alarms that the real engine leaves behind."""

from dataclasses import replace

import pytest

from canopsis.core.notifications.why.problem_state import ProblemState, select_alarm, withhold
from tests.unit.core.notifications.paging.site import ANN, DAY, MONDAY, WEB, Site, rule

WINDOW = {"id": "work", "pattern": {"component": "sw"}, "stop": "2030-01-07T09:10:00Z"}
TOMORROW = {"start": "2030-01-08T09:00:00Z"}
BY_TEAM = rule(to=["alarm:team"])


def derive(site: Site, name: str = "a") -> ProblemState | None:
    return select_alarm(site.decide(), site.alarms[name]).find_state()


def summarise(site: Site, name: str = "a") -> tuple[str, str]:
    problem_state = derive(site, name)
    return problem_state.state, problem_state.reason


def list_alerts(site: Site) -> dict[str, tuple[str, str, tuple[str, ...]]]:
    """Return the state, the reason and the paged recipients of each alert, by its text."""
    return {
        listed.alert.output: (listed.problem_state.state, listed.problem_state.reason, listed.paged)
        for listed in select_alarm(site.decide(), site.alarm).list_alerts(site.alarm)
    }


def soon(seconds: float):
    return pytest.approx(MONDAY + seconds, abs=0.1, rel=0)


def open_group(site: Site, **follower) -> Site:
    site.check("sw")
    site.check(parent="sw", **follower)
    site.wait(5)
    return site


def page_alert(site: Site, key: str, **fields) -> Site:
    site.fire(key, **fields)
    site.wait(10)
    return site


def test_a_problem_waits_for_the_delay_then_is_paged_and_has_no_state_once_it_is_ok():
    site = Site(rule(to=["rota:ops", "contact:bob", "room"]))
    site.check()
    assert (*summarise(site), derive(site).until) == ("waiting", "young", soon(5))
    site.wait(5)
    assert (derive(site).state, set(derive(site).reached), derive(site).rule) == ("paged", {"Ann", "bob", "room"}, "r")
    site.check(state=0)
    assert derive(site) is None
    site.wait(60)
    assert derive(site) is None


def test_a_problem_waits_for_the_hours_of_its_rule_and_for_grouping():
    site = Site(rule(after=0, **TOMORROW))
    site.check()
    assert (*summarise(site), derive(site).until) == ("waiting", "off_hours", MONDAY + DAY)
    site = Site(rule(after=0))
    site.holds = replace(site.holds, grouped_until=MONDAY - 1)
    site.check()
    assert summarise(site) == ("waiting", "grouping")


def test_problem_is_waiting_while_delivery_is_pending():
    site = Site(rule(after=0))
    site.fail("pager", result="pending")
    site.check()
    assert summarise(site) == ("waiting", "delivering")


def test_a_problem_is_not_notified_once_the_sender_has_been_down_for_longer_than_any_wait():
    site = Site(rule(after=0))
    with site.sender_down():
        site.check()
        assert summarise(site) == ("waiting", "unseen")
        site.wait(400)
        assert summarise(site) == ("not_notified", "unseen")


def test_a_failed_delivery_is_shown_with_its_recipient():
    site = Site(rule(), rotas={})
    site.fail("pager")
    problem_state = derive(open_group(site))
    assert (problem_state.state, problem_state.through) == ("not_notified", "sw")
    assert problem_state.text == "the delivery to pager failed"


def test_a_problem_that_no_rule_pages_for_is_not_notified():
    site = Site(rule(after=0))
    site.check(state=1)
    assert derive(site).text == "no rule pages for it"
    site.check(state=2)
    site.check(state=1)
    assert summarise(site) == ("not_notified", "no_paging_rule")
    site.check(state=2)
    site.use()
    assert summarise(site) == ("not_notified", "no_paging_rule")


@pytest.mark.parametrize("rules", [[rule(after=0)], []])
@pytest.mark.parametrize(
    ("action", "expected"),
    [("ack", ("acknowledged", None)), ("cancel", ("cancelled", None)), ("snooze", ("snoozed", soon(60)))],
)
def test_a_muted_alarm_shows_who_muted_it_and_until_when(rules, action, expected):
    site = Site(*rules)
    site.check()
    site.act(action, **{"duration": 60} if action == "snooze" else {})
    problem_state = derive(site)
    assert (problem_state.state, problem_state.by) == ("muted", "ann")
    assert (problem_state.reason, problem_state.until) == expected


def test_an_alarm_is_muted_until_its_delay_ends():
    site = Site(rule(after=0), delays=[{"id": "d", "pattern": {"component": "a"}, "problem_delay": 30}])
    site.check()
    assert (*summarise(site), derive(site).until) == ("muted", "pending", soon(30))
    site.wait(30)
    assert summarise(site) == ("paged", "delivered")


def test_a_grouped_alarm_is_paged_through_its_cause_to_its_own_team():
    site = Site(BY_TEAM)
    site.check("sw", team="ann")
    open_group(site, team="web")
    assert (derive(site).reached, derive(site).through, derive(site, "sw").reached) == (("web",), "sw", ("Ann",))
    hidden = withhold(derive(site), "sw")
    assert (hidden.state, hidden.reached, hidden.rule, hidden.through) == ("paged", (), "", "sw")


def test_an_unmatched_root_cause_counts_as_paged_when_its_group_was_paged():
    site = open_group(Site(BY_TEAM | {"pattern": {"component": "a"}}), team="web")
    assert derive(site, "sw").reached == ("web",)


def test_an_alarm_under_a_just_recovered_root_cause_is_shown_as_waiting():
    site = Site(rule())
    site.check("sw")
    site.check(parent="sw")
    site.check("sw", 0)
    site.wait(5)
    assert (*summarise(site), derive(site).through) == ("waiting", "recovering", "sw")


def test_acknowledging_a_root_cause_does_not_mute_alarms_that_join_later():
    site = open_group(Site(rule()))
    site.act("ack", "sw")
    site.wait(60)
    site.check("late", parent="sw")
    site.wait(5)
    assert (*summarise(site), derive(site).by, derive(site).through) == ("muted", "acknowledged", "ann", "sw")
    assert derive(site, "late").state == "paged"
    site.act("ack", "late")
    assert (derive(site, "late").state, derive(site, "late").through) == ("muted", "")


def test_the_window_of_a_cause_mutes_its_grouped_alarms():
    problem_state = derive(open_group(Site(rule(), windows=[WINDOW])))
    assert (problem_state.state, problem_state.detail, problem_state.through) == ("muted", "work", "sw")
    assert problem_state.until == MONDAY + 600


def test_the_earliest_page_time_of_all_rules_is_shown_until_one_has_paged():
    site = Site(rule("a", after="1h"), rule("b", after="10s", to=["room"]), rule("c", after="20s", to=["boss"]))
    site.check()
    assert derive(site).until == soon(10)
    site.wait(20)
    assert (derive(site).state, derive(site).reached) == ("paged", ("room", "boss"))


def test_an_off_hours_rule_with_its_own_notifier_is_not_shown_as_waiting():
    site = Site({"id": "mail", "pattern": {"state": 2}, "notifier": "mail"} | TOMORROW)
    site.check()
    assert summarise(site) == ("not_notified", "no_paging_rule")


def test_a_chat_room_does_not_stand_in_for_the_pager_beside_it():
    site = Site(rule(after=0, to=["pager", "room"]), pagers={"pager"}, rotas={})
    site.fail("pager")
    site.check()
    assert summarise(site) == ("not_notified", "failed")


def test_a_chat_room_does_not_stand_in_for_a_person_whose_rule_still_waits():
    site = Site(rule("chat", after=0, to=["room"]), rule(to=["rota:ops"]))
    site.check()
    assert summarise(site) == ("waiting", "young")


def test_a_problem_is_paged_once_the_fallback_is_reached_in_place_of_a_failed_pager():
    site = Site(rule(after=0), fallback=[ANN], pagers={"pager"})
    site.fail("pager")
    site.check()
    assert (derive(site).state, derive(site).reached) == ("paged", (ANN,))


def test_a_delivery_to_a_feed_is_not_a_page():
    site = Site({"id": "feed", "pattern": {"state": 2}, "notifier": "webhook"})
    site.check()
    assert summarise(site) == ("not_notified", "feed")


def test_a_page_by_hand_counts():
    site = Site()
    site.check()
    site.act("page", recipients="contact:ann")
    assert (derive(site).state, derive(site).reached, derive(site).rule) == ("paged", ("Ann",), "(by hand)")


def test_an_alarm_takes_the_state_of_its_worst_off_alert_and_names_it():
    site = Site(rule())
    for key in "abc":
        page_alert(site, key)
    assert (*summarise(site), derive(site).alert) == ("waiting", "joined", "b")


def test_an_acknowledged_alert_still_lists_who_was_paged_for_it():
    site = page_alert(Site(BY_TEAM), "a", team="ann")
    site.act("ack")
    page_alert(site, "b", team="web")
    assert list_alerts(site) == {"a": ("muted", "acknowledged", ("Ann",)), "b": ("paged", "delivered", ("web",))}


def test_a_message_from_before_an_alert_joined_is_not_a_page_for_that_alert():
    site = Site({"id": "mail", "pattern": {"state": 2}, "notifier": "mail"})
    for key in "ab":
        page_alert(site, key)
    assert site.direct == ["mail"]
    assert list_alerts(site) == {"a": ("paged", "delivered", ()), "b": ("not_notified", "no_paging_rule", ())}


def test_the_mark_nobody_notified_applies_only_to_the_alert_whose_page_failed():
    site = page_alert(Site(BY_TEAM, rotas={}), "a", team="ann")
    site.fail(WEB)
    page_alert(site, "b", team="web")
    assert list_alerts(site) == {"a": ("paged", "delivered", ("Ann",)), "b": ("not_notified", "failed", ())}


def test_an_ended_alert_still_lists_who_was_paged_for_it():
    site = page_alert(page_alert(Site(BY_TEAM), "a", team="ann"), "b", team="web")
    site.fire("a", 0, team="ann")
    site.wait(3600)
    ended = select_alarm(site.decide(), site.alarm).list_ended_alerts(site.alarm)
    assert [(alert.text, alert.paged) for alert in ended] == [("a", ("Ann",))]


def test_a_test_alarm_is_not_notified_although_a_rule_matches_it():
    site = Site(rule(after=0))
    site.check(tags=["canopsis:test"])
    assert summarise(site) == ("not_notified", "no_paging_rule")


def test_an_alert_that_fired_after_the_decision_is_left_out_of_the_list():
    site = page_alert(Site(rule()), "a")
    decision = site.decide()
    site.fire("b")
    assert [listed.alert.output for listed in select_alarm(decision, site.alarm).list_alerts(site.alarm)] == ["a"]


def test_a_page_by_one_rule_does_not_hide_that_another_has_reached_nobody():
    site = Site(rule("ann", after=0, to=["contact:ann"]), rule("web", after=0, to=["contact:web"]), rotas={})
    site.fail(WEB)
    site.check()
    assert (*summarise(site), derive(site).rule) == ("not_notified", "failed", "web")


def test_an_alert_that_joins_a_paged_alarm_waits_for_the_delay_of_its_rule():
    site = page_alert(Site(rule()), "a")
    site.fire("b")
    assert (*summarise(site), derive(site).until) == ("waiting", "joined", soon(15))
