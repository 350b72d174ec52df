"""Problems whose checks arrive late, as they do after an outage of Canopsis."""

import pytest

from tests.unit.core.notifications.paging.test_alert_paging import ANY_STATE, Site
from tests.unit.core.notifications.paging.test_pipeline import HOUR, MINUTE, rule

pytestmark = pytest.mark.parametrize("key", ["", "disk"], ids=["plain check", "keyed alert"])


def send_backlog(site, key, *ages):
    """Send checks of these ages in seconds, which are critical and OK in turn."""
    for number, age in enumerate(ages):
        site.fire(key, 0 if number % 2 else 2, timestamp=site.desk.now - age)


def reported_durations(site):
    """Let ten minutes pass. Return the duration in each report of a past problem, and None for any other page."""
    durations = []
    for _ in range(10 * MINUTE // 5):
        site.pages(5)
        pages = (message for message in site.desk.messages if message.is_page)
        durations += [page.context.past and page.context.past.seconds for page in pages]
    return durations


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
    site.desk.round_options["has_backlog"] = lambda: True
    send_backlog(site, key, 21 * MINUTE)
    assert site.pages(MINUTE) == []
    if recovers:
        site.fire(key, 0, timestamp=site.desk.now - 2 * MINUTE)
    assert reported_durations(site) == durations


def test_a_past_problem_that_got_worse_is_measured_from_its_first_failure(key):
    site = Site(rule(pattern=ANY_STATE, after="15m"))
    for state, age in ((1, 21 * MINUTE), (2, 10 * MINUTE), (0, MINUTE)):
        site.fire(key, state, timestamp=site.desk.now - age)
    assert reported_durations(site) == [20 * MINUTE]


def test_a_new_failure_after_a_short_one_in_the_backlog_waits_for_the_delay_and_pages(key):
    site = Site(rule(after="1m"))
    send_backlog(site, key, 900, 860, 0)
    assert site.pages(MINUTE) == []
    assert site.pages(5) == [("pager", key)]


def test_a_past_problem_is_reported_although_the_sender_reads_the_resolved_alarm_before_its_recovery(key):
    site = Site(rule(after="5m"))
    send_backlog(site, key, 21 * MINUTE, MINUTE)
    site.desk.now += MINUTE
    site.apply_timers()
    assert not site.alarm.open
    failure, *site.feed = site.feed
    site.desk.round(failure)
    assert [page.context.past.seconds for page in site.desk.messages] == [20 * MINUTE]
    assert reported_durations(site) == []
