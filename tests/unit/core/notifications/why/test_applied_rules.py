"""Which notification rules apply to an alarm, and which are replaced by another."""

import pytest

from canopsis.core.alarms.steps import restore_steps
from canopsis.core.notifications.why.applied_rules import match_rules
from tests.unit.core.notifications.paging.site import Site, rule

OF_WEB = rule("web", pattern={"state": 2, "team": "web"})
REST = rule("rest", pattern={"component": "a"}, otherwise=True)


def list_rules(site):
    match = match_rules(site.rules, site.alarm)
    return {applied.id for applied in match.rules}, match.taken_by


@pytest.mark.parametrize(("team", "expected"), [("web", ({"web"}, {"rest": "web"})), ("", ({"rest"}, {}))])
def test_an_alarm_that_has_cleared_shows_the_rules_of_the_problem_that_it_had(team, expected):
    site = Site(OF_WEB, REST)
    site.fire("http", team=team)
    assert list_rules(site) == expected
    opening_steps = site.alarm.steps
    site.fire("http", 0, team=team)
    site.alarm.steps = restore_steps(site.alarm.steps, opening_steps)  # The API reads the archived steps too.
    assert list_rules(site) == expected


def test_a_rule_that_keeps_one_alert_is_not_shown_as_replaced():
    site = Site(OF_WEB, REST)
    site.fire("http", team="web")
    site.fire("disk", team="ann")
    assert list_rules(site) == ({"web", "rest"}, {})
