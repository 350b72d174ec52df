"""Problems whose checks arrive late, as they do after an outage of Canopsis."""

import pytest

from tests.unit.core.notifications.paging.test_alert_paging import Site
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
