"""The effects of recovery on acknowledgements and test alarms."""

from canopsis.core.alarms.alarm import TEST_TAG
from canopsis.core.event_types.ack import Ack
from tests.support.core_samples import NOW, act, alarm_after, check, steps_of


def test_ack_is_removed_when_the_problem_returns():
    acked = alarm_after(check(2, 0, "e1"), act(Ack, 1, "a1"), check(0, 2, "e2"))
    assert acked.ack is not None
    again = alarm_after(check(2, 3, "e3"), alarm=acked)
    assert (again.ack, steps_of(again)[-1]) == (None, ("ackremove", 2))


def test_alarm_with_the_test_tag_resolves_without_delay():
    assert alarm_after(check(2, 0, "e1", tags=[TEST_TAG]), check(0, 2, "e2")).wake_at == NOW + 2
