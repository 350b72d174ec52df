"""The log of an alarm's notifications, and the reasons for which a rule sends nothing."""

from dataclasses import replace

import pytest
from msgspec import structs

from canopsis.core.notifications.rule import BY_HAND
from canopsis.core.notifications.why.problem_state import select_alarm
from canopsis.core.notifications.why.summary import label_message
from canopsis.core.on_call.channels import Channel
from canopsis.core.on_call.contact import Contact
from tests.unit.core.notifications.paging.site import ANN, DAY, HOUR, MONDAY, Site, rule
from tests.unit.core.notifications.why.test_why import describe_plan, message, summarise


@pytest.mark.parametrize(
    ("hours", "expected"), [("10:00-18:00", [("off_hours", MONDAY + HOUR)]), ("08:00-18:00", [])], ids=["before", "in"]
)
def test_the_log_shows_a_wait_for_the_hours_of_a_rule_only_if_the_problem_began_outside_them(hours, expected):
    site = Site(rule(after=0, hours=[hours], timezone="UTC"))
    site.check()
    site.wait(DAY + 2 * HOUR)
    assert [(finding.reason, finding.until) for finding in summarise(site).log()] == expected


def test_the_log_of_a_follower_names_its_cause():
    site = Site(rule())
    site.check("sw")
    site.check(parent="sw")
    assert describe_plan(summarise(site).log(), site.now) == ["0 young", "0 folded sw"]


@pytest.mark.parametrize(("state", "expected"), [("warning", ["0 no_channel Ann"]), ("critical", [])])
def test_the_log_shows_when_no_channel_of_a_ladder_applied(state, expected):
    ann = Contact(id="ann", name="Ann", to=[ANN], channels=[Channel(to="pager", states=[state])])
    site = Site(rule(after=0, to=["contact:ann"]), contacts={"ann": ann})
    site.check()
    assert describe_plan(summarise(site).log(), site.now) == expected


def test_the_log_has_one_line_for_messages_that_were_sent_together_and_one_for_each_failure():
    site = Site(rule(after=0, to=["pager", "room"]), rule("hook", to=[], notifier="slack"))
    site.check()
    failure = {"state": "failed", "t": site.now + 30}
    messages = [
        message(site.now, "pager", "r"),
        structs.replace(message(site.now, "room", "r"), **failure),
        structs.replace(message(site.now, rule_id="hook"), **failure),
    ]
    log = describe_plan(summarise(site, messages=messages).log(), site.now)
    assert log == ["0 told pager, room", "30 failed room", "30 failed the notifier slack"]


@pytest.mark.parametrize(("rule_id", "expected"), [("deleted", ["0 no_rule"]), (BY_HAND, [])])
def test_a_message_from_a_rule_that_is_gone_is_explained_unless_it_was_sent_by_hand(rule_id, expected):
    site = Site()
    site.check()
    summary = summarise(site, messages=[message(site.now, "pager", rule_id)])
    assert describe_plan(summary.held(), site.now) == expected


def test_a_rule_that_pages_nobody_is_shown_as_the_reason_for_the_silence():
    site = Site({"id": "lab", "pattern": {"state": 2}, "nobody": True})
    site.check()
    summary = replace(summarise(site), rules={"lab": site.rules.rules[0]})
    assert [(finding.rule, finding.reason) for finding in summary.held()] == [("lab", "nobody")]


def test_a_message_about_an_alarm_that_is_not_the_cause_is_labelled_as_similar():
    site = Site(rule())
    site.check()
    labelled = label_message(message(site.now), "component:b", site.alarm, select_alarm(site.decide(), site.alarm))
    assert (labelled.similar, labelled.through) == ("b", "")
