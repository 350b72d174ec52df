"""Acknowledgements and snoozes on checks that have no alert key."""

import pytest

from canopsis.core.event_types.ack import Ack
from canopsis.core.event_types.snooze import Snooze
from tests.support.core_samples import act, alarm_after, check


def test_a_check_without_a_key_that_reports_a_new_failure_ends_the_acknowledgement():
    acknowledged = alarm_after(check(2, 0, "e1", alert_new=True), act(Ack, 5, "ack"))
    alarm = alarm_after(check(2, 60, "e2", alert_new=True), alarm=acknowledged)
    assert (alarm.ack, len(alarm.alerts), alarm.steps[-1].type) == (None, 1, "newalert")


@pytest.mark.parametrize(("state", "is_snoozed"), [(1, True), (2, False)], ids=["same state", "worse state"])
def test_the_snooze_of_a_plain_check_covers_its_return_after_another_alert_has_fired(state, is_snoozed):
    recovered = alarm_after(check(1, 0, "e1"), act(Snooze, 5, "snooze"), check(0, 10, "e2"))
    alarm = alarm_after(check(2, 20, "e3", alert_fingerprint="disk"), check(state, 30, "e4"), alarm=recovered)
    snoozed = {alert.fingerprint: alert.find_mark("snooze") is not None for alert in alarm.alerts}
    assert snoozed == {"disk": False, "": is_snoozed}
