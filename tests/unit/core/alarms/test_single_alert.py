"""Each alert of an alarm can be shown as an alarm of its own."""

from canopsis.core.alarms.single_alert import split_by_alert
from canopsis.core.event_types.ack import Ack
from tests.support.core_samples import act, alarm_after, check


def test_each_alert_is_shown_with_its_own_state_text_and_acknowledgement():
    alarm = alarm_after(
        check(2, 0, "e1", "orders is full", alert_fingerprint="orders"),
        check(1, 5, "e2", "mail is slow", alert_fingerprint="mail"),
        act(Ack, 10, "ack", alert_fingerprint="mail"),
    )
    shown = [(single.state, single.output, single.ack is not None) for single in split_by_alert(alarm)]
    assert shown == [(2, "orders is full", False), (1, "mail is slow", True)]


def test_the_alarm_of_a_plain_check_is_shown_as_it_is():
    alarm = alarm_after(check(2, 0, "e1"))
    assert split_by_alert(alarm) == [alarm]
