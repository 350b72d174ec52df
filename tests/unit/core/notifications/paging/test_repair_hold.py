"""How an automatic repair delays the first page about its alarm."""

import pytest

from canopsis.core.notifications.why.forecast import Scenario, forecast
from canopsis.core.runbooks.hold import RepairHold
from tests.unit.core.notifications.paging.test_pipeline import HOUR, MINUTE, MONDAY, Desk, rule


def hold_pages(desk: Desk, seconds: float):
    """Let a repair hold the alarm ``a`` until this many seconds after the start."""
    desk.round_options = {"find_repairs": lambda _alarms, _now: {"a": RepairHold("Restart", MONDAY + seconds)}}


@pytest.mark.parametrize(("hold", "paged_after"), [(2 * MINUTE, 2 * MINUTE), (HOUR, 6 * MINUTE)])
def test_a_repair_holds_only_its_own_alarm_and_for_at_most_six_minutes(hold, paged_after):
    desk = Desk(rule(after=0))
    hold_pages(desk, hold)
    assert desk.open("a") + desk.open("b") + desk.wait(paged_after - 1) == ["b opened > pager"]
    assert desk.wait(1) == ["a opened > pager"]


def test_the_page_follows_within_seconds_when_a_hold_ends_early():
    desk = Desk(rule(after=0))
    hold_pages(desk, 5 * MINUTE)
    assert desk.open() == []
    hold_pages(desk, 1)
    assert desk.wait(5) == ["a opened > pager"]


def test_a_repair_does_not_delay_an_escalation_that_has_begun():
    desk = Desk(rule(after=0, escalate=[{"after": "1m", "to": ["boss"]}]))
    desk.open()
    hold_pages(desk, 5 * MINUTE)
    assert desk.wait(MINUTE) == ["a escalation > boss"]


def test_a_forecast_expects_the_page_at_the_end_of_the_hold():
    desk = Desk(rule(after=0))
    hold_pages(desk, 5 * MINUTE)
    desk.open()
    rules, alarm = {"r": desk.rules.rules[0]}, desk.alarms["a"]
    scenario = Scenario(rules=rules, directory=desk.directory, alarms=[alarm], notices=[desk.notices["a/r"]])
    findings = forecast(scenario, alarm, desk.now)
    assert [(finding.t - MONDAY, finding.reason) for finding in findings] == [(0, "repair"), (5 * MINUTE, "told")]
