"""Each run that a heartbeat's job misses is a new failure."""

import pytest

from canopsis.core.alarms.alarm import SYSTEM
from canopsis.core.event_types.ack import Ack
from canopsis.core.event_types.cancel import Cancel
from canopsis.core.event_types.noevents import NoEvents
from canopsis.core.event_types.snooze import Snooze
from tests.support.core_samples import NOW, act, alarm_after, check

HOUR = 3600


def missed_run(at):
    return act(NoEvents, at, f"missed-{at}", SYSTEM, "backup has not called", state=2, missed_at=NOW + at)


@pytest.mark.parametrize(
    ("action", "kind", "is_kept"),
    [
        (act(Ack, 10, "ack"), "ack", False),
        (act(Cancel, 10, "cancel"), "cancel", False),
        (act(Snooze, 10, "snooze", duration=24.0 * HOUR), "snooze", True),
    ],
)
def test_another_missed_run_is_a_new_alert_that_only_a_snooze_mutes(action, kind, is_kept):
    alarm = alarm_after(missed_run(0), action, missed_run(HOUR))
    assert alarm.has_mark(kind) is is_kept
    assert (alarm.state, alarm.steps[-1].type) == (2, "newalert")


def test_a_missed_run_that_is_reported_twice_stays_acknowledged():
    again = act(NoEvents, HOUR + 20, "again", SYSTEM, state=2, missed_at=NOW + HOUR)
    assert alarm_after(missed_run(0), missed_run(HOUR), act(Ack, HOUR + 10, "ack"), again).ack is not None


@pytest.mark.parametrize(
    ("earlier", "state", "keys"),
    [
        pytest.param([], 0, [], id="only missed runs"),
        pytest.param([check(1, -60, "e1", alert_fingerprint="slow")], 1, ["slow"], id="an earlier failure"),
    ],
)
def test_the_end_of_the_silence_ends_the_missed_runs_but_not_a_reported_failure(earlier, state, keys):
    resumed = act(NoEvents, 2 * HOUR, "resumed", SYSTEM, state=0)
    alarm = alarm_after(*earlier, missed_run(0), missed_run(HOUR), resumed)
    assert (alarm.state, [alert.fingerprint for alert in alarm.alerts]) == (state, keys)
