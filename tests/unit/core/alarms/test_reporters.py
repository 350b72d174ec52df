"""Deciding whether events from different sources or replicas belong to the same alert."""

import pytest

from canopsis.core.alarms.labels import fingerprint_of
from canopsis.core.event_types.ack import Ack
from tests.support.core_samples import NOW, act, alarm_after, check


def report(state, at, *, start, source="am1", key="disk", **fields):
    """Return a check of one alert. `at` and `start` are seconds after the start of the test."""
    fields |= {"connector_name": source, "alert_fingerprint": key}
    return check(state, at, f"{source}-{key}-{at}", alert_starts=None if start is None else NOW + start, **fields)


def test_a_late_failure_event_with_an_older_start_time_does_not_change_the_alert():
    alarm = alarm_after(report(2, 0, start=-10, output="99% full"), report(1, 5, start=-600, output="85% full"))
    assert (alarm.state, alarm.output) == (2, "99% full")


@pytest.mark.parametrize(
    ("start", "state"),
    [
        pytest.param(None, 0, id="no start"),
        pytest.param(-40, 0, id="within a minute"),
        pytest.param(-600, 2, id="an earlier failure"),
    ],
)
def test_a_recovery_ends_an_alert_unless_it_is_about_an_earlier_start(start, state):
    assert alarm_after(report(2, 0, start=-10), report(0, 5, start=start)).state == state


def test_an_alert_without_a_start_is_not_ended_by_another_source():
    assert alarm_after(report(2, 0, start=None), report(0, 5, start=None, source="am2")).state == 2


@pytest.mark.parametrize(("delay", "state"), [(299, 0), (300, 2)])
def test_a_failure_that_repeats_the_start_time_of_an_ended_alert_reopens_it_only_after_five_minutes(delay, state):
    recovered = (report(2, 0, start=-10), report(0, 5, start=-10))
    assert alarm_after(*recovered, report(2, 5 + delay, start=-10)).state == state


@pytest.mark.parametrize(("start", "is_new"), [(100, False), (120, True)])
def test_an_alert_begins_again_only_more_than_a_minute_after_its_latest_start(start, is_new):
    acknowledged = (report(2, 0, start=0), report(2, 50, start=50, source="am2"), act(Ack, 60, "ack"))
    alarm = alarm_after(*acknowledged, report(2, start, start=start, source="am2"))
    assert (alarm.ack is None) is is_new


def test_a_repeat_stays_acknowledged_when_the_correction_for_a_slow_clock_grows():
    # By the source's clock, both checks say that the alert began at -610.
    first = report(2, 0, start=-10, sent_timestamp=NOW - 600)
    repeat = report(2, 200, start=90, sent_timestamp=NOW - 500)
    assert alarm_after(first, act(Ack, 10, "ack"), repeat).ack is not None


def test_a_new_failure_of_a_source_does_not_replace_its_earlier_alert_that_another_source_still_reports():
    alarm = alarm_after(
        report(2, 0, start=-3600, source="oslo"),
        report(2, 10, start=5, source="rome1"),
        report(2, 11, start=5, source="rome2"),
        report(0, 20, start=5, source="rome1"),
        report(2, 600, start=595, source="rome1"),
    )
    assert [alert.connector_name for alert in alarm.alerts] == ["oslo", "rome2", "rome1"]
    assert len({alert.id for alert in alarm.alerts}) == 3


def test_alerts_that_release_1_1_0_stored_for_each_replica_become_one():
    labels = {"alertname": "DiskFull"}

    def report_from(replica, at, key):
        return report(2, at, start=-10, key=key, extra={"alert_labels": labels | {"prometheus_replica": replica}})

    stored = alarm_after(report_from("a", 0, "key-of-a"), report_from("b", 1, "key-of-b"))
    assert len(stored.alerts) == 2
    alarm = alarm_after(report_from("a", 60, fingerprint_of(labels)), alarm=stored)
    assert (alarm.state, len(alarm.alerts)) == (2, 1)
