"""Problems whose checks arrive late, as they do after an outage of Canopsis."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from tests.unit.core.notifications.paging.site import (
    ANY_STATE,
    HOUR,
    MINUTE,
    MONDAY,
    Site,
    rule,
)

pytestmark = pytest.mark.parametrize("key", ["", "disk"], ids=["plain check", "keyed alert"])


def send_backlog(site, key, *ages):
    """Send checks of these ages in seconds, which are critical and OK in turn."""
    for number, age in enumerate(ages):
        site.fire(key, 0 if number % 2 else 2, timestamp=site.now - age)


def reported_durations(site):
    """Let ten minutes pass. Return the duration in each report of a past problem, and None for any other page."""
    return [page.context.past and round(page.context.past.seconds) for _, page in site.take_pages(10 * MINUTE)]


@pytest.mark.parametrize(
    ("ages", "durations"),
    [
        pytest.param((21 * MINUTE, MINUTE), [20 * MINUTE], id="one outage"),
        pytest.param((900, 860, 800, 760), [80], id="short failures add up"),
        pytest.param((900, 860, 200, 160), [], id="short failures far apart"),
        pytest.param((26 * HOUR, 25 * HOUR), [], id="history"),
    ],
)
def test_a_problem_that_was_due_by_its_own_times_is_reported_once_as_past(key, ages, durations):
    site = Site(rule(after="1m"))
    send_backlog(site, key, *ages)
    assert reported_durations(site) == durations


@pytest.mark.parametrize(("delay", "durations"), [("5m", [20 * MINUTE]), ("30m", [])])
def test_a_past_problem_is_reported_only_if_it_outlasted_its_delay_rule(key, delay, durations):
    site = Site(rule(), delays=[{"id": "d", "pattern": {"component": "a"}, "problem_delay": delay}])
    send_backlog(site, key, 21 * MINUTE, MINUTE)
    assert reported_durations(site) == durations


@pytest.mark.parametrize(("recovers", "durations"), [(True, [20 * MINUTE]), (False, [None])])
def test_an_old_failure_waits_a_limited_time_for_its_recovery_in_the_backlog(key, recovers, durations):
    site = Site(rule())
    site.holds = replace(site.holds, has_backlog=True)
    send_backlog(site, key, 21 * MINUTE)
    assert site.pages(MINUTE - 1) == []
    if recovers:
        site.fire(key, 0, timestamp=MONDAY - MINUTE)
    assert reported_durations(site) == durations


def test_a_past_problem_that_got_worse_is_measured_from_its_first_failure(key):
    site = Site(rule(pattern=ANY_STATE, after="15m"))
    for state, age in ((1, 21 * MINUTE), (2, 10 * MINUTE), (0, MINUTE)):
        site.fire(key, state, timestamp=site.now - age)
    assert reported_durations(site) == [20 * MINUTE]


def test_a_new_failure_after_a_short_one_in_the_backlog_waits_for_the_delay_and_pages(key):
    site = Site(rule(after="1m"))
    send_backlog(site, key, 900, 860, 0)
    assert site.pages(MINUTE - 1) == []
    assert site.pages(5) == [("pager", key)]


def test_a_past_problem_is_reported_although_its_alarm_was_resolved_before_the_sender_started(key):
    site = Site(rule(after="5m"))
    with site.sender_down():
        send_backlog(site, key, 21 * MINUTE, MINUTE)
        site.wait(HOUR)
    assert reported_durations(site) == [20 * MINUTE]
    assert reported_durations(site) == []


def window(began, ends=-HOUR, host="a"):
    """Return a maintenance window on a host. Its times are ages in seconds, like those of the checks."""
    start, stop = (datetime.fromtimestamp(MONDAY - age, UTC).isoformat() for age in (began, ends))
    return {"id": f"w{began}", "hosts": [host], "start": start, "stop": stop}


class TestWindowThatBeganBeforeTheChecksArrived:
    """The check was critical from 60 to 40 minutes ago."""

    AGES = (60 * MINUTE, 40 * MINUTE)

    @pytest.mark.parametrize(
        ("windows", "durations"),
        [
            pytest.param([window(30 * MINUTE)], [20 * MINUTE], id="after the problem"),
            pytest.param([window(38 * MINUTE)], [], id="before the recovery was final"),
            pytest.param([window(50 * MINUTE)], [], id="during the problem"),
            pytest.param([window(70 * MINUTE)], [], id="before the problem"),
            pytest.param([window(70 * MINUTE, 30 * MINUTE), window(30 * MINUTE)], [], id="after another window"),
        ],
    )
    @pytest.mark.parametrize("pause", [0, 10], ids=["one round", "several rounds"])
    def test_it_mutes_only_a_problem_that_had_not_ended(self, key, windows, durations, pause):
        site = Site(rule(after="1m"), windows=windows)
        site.fire(key, 2, timestamp=MONDAY - self.AGES[0])
        assert site.pages(pause) == []
        site.fire(key, 0, timestamp=MONDAY - self.AGES[1])
        assert reported_durations(site) == durations

    @pytest.mark.parametrize(("delay", "durations"), [("5m", [20 * MINUTE]), ("30m", [])])
    def test_the_problem_must_still_outlast_its_delay_rule(self, key, delay, durations):
        delays = [{"id": "d", "pattern": {"component": "a"}, "problem_delay": delay}]
        site = Site(rule(), windows=[window(30 * MINUTE)], delays=delays)
        send_backlog(site, key, *self.AGES)
        assert reported_durations(site) == durations

    @pytest.mark.parametrize(("action", "durations"), [("comment", [20 * MINUTE]), ("ack", [])])
    def test_only_a_mute_between_its_checks_cancels_the_report(self, key, action, durations):
        site = Site(rule(), windows=[window(30 * MINUTE)])
        send_backlog(site, key, self.AGES[0])
        site.act(action, output="seen", timestamp=MONDAY - 50 * MINUTE)
        site.fire(key, 0, timestamp=MONDAY - self.AGES[1])
        assert reported_durations(site) == durations

    def test_a_page_follows_the_report_if_the_window_ends_while_the_check_fails_again(self, key):
        site = Site(rule(), windows=[window(30 * MINUTE, -MINUTE)])
        send_backlog(site, key, *self.AGES, 20 * MINUTE)
        assert reported_durations(site) == [20 * MINUTE, None]
        site.fire(key, 0)
        assert reported_durations(site) == []

    def test_the_report_is_sent_although_the_check_already_fails_again_within_the_window(self, key):
        site = Site(rule(), windows=[window(30 * MINUTE)])
        with site.sender_down():
            send_backlog(site, key, *self.AGES, 20 * MINUTE)
        assert reported_durations(site) == [20 * MINUTE]

    def test_a_failure_that_goes_on_pages_only_after_the_window(self, key):
        site = Site(rule(), windows=[window(30 * MINUTE, -15 * MINUTE)])
        send_backlog(site, key, self.AGES[0])
        assert reported_durations(site) == []
        assert reported_durations(site) == [None]

    @pytest.mark.parametrize("is_new_alarm", [False, True], ids=["same alarm", "new alarm"])
    def test_a_failure_within_the_window_neither_cancels_nor_repeats_the_report(self, key, is_new_alarm):
        site = Site(rule(), windows=[window(30 * MINUTE)])
        send_backlog(site, key, *self.AGES)
        if is_new_alarm:
            site.wait(MINUTE)
            assert not site.alarm.open
        send_backlog(site, key, 20 * MINUTE)
        assert reported_durations(site) == [20 * MINUTE]
        site.fire(key, 0)
        assert reported_durations(site) == []

    @pytest.mark.parametrize(("began", "durations"), [(30 * MINUTE, [20 * MINUTE]), (50 * MINUTE, [])])
    def test_a_window_on_only_the_cause_mutes_only_a_follower_whose_problem_had_not_ended(self, key, began, durations):
        site = Site(rule(after="1m", pattern={"component": "a", "state": 2}), windows=[window(began, host="sw")])
        site.check("sw", timestamp=MONDAY - self.AGES[0])
        site.fire(key, parent="sw", timestamp=MONDAY - self.AGES[0])
        assert site.alarm.cause.name == "sw"
        site.fire(key, 0, timestamp=MONDAY - self.AGES[1])
        assert reported_durations(site) == durations
