"""Repeats that only extend an alert need no write of its alarm."""

import msgspec
import pytest

from canopsis.core.alarms.alarm import Maintenance
from canopsis.core.event_types.alert_status import STATUSES, AlertStatus, ReporterStatus
from canopsis.core.lifecycle.repeats import Repeats, extend_alerts, find_logged_repeats
from tests.support.core_samples import NOW, act, alarm_after, check

SILENCE = Maintenance(
    window="alertmanager:nag1", type="maintenance", reason="new disk", author="ann", until=NOW + 3600, is_silence=True
)


def firing(at, key="disk"):
    return check(2, at, f"{key}-{at}", alert_fingerprint=key, alert_starts=NOW - 5, alert_ends=NOW + at + 240)


@pytest.mark.parametrize(("silence", "needs_write"), [(None, False), (SILENCE, True)], ids=["active", "silenced"])
def test_only_the_repeats_of_a_silenced_alert_are_all_written(silence, needs_write):
    alarm = alarm_after(firing(0))
    status = ReporterStatus(alert_id=alarm.alerts[0].id, source="nag1", read_at=NOW + 10, silence=silence)
    reading = act(AlertStatus, 10, "reading", extra={STATUSES: msgspec.to_builtins([status])})
    repeats = Repeats()
    repeats.remember(firing(60), alarm_after(reading, firing(60), alarm=alarm), NOW + 60)
    assert (repeats.find(firing(120), NOW + 120) is None) is needs_write


def test_repeats_held_in_memory_extend_firing_alerts_and_do_not_reopen_ended_ones():
    both = alarm_after(firing(0, "disk"), firing(0, "load"))
    repeats = find_logged_repeats([firing(60, "disk"), firing(60, "load")], both, NOW + 60)
    one_left = alarm_after(check(0, 70, "ok", alert_fingerprint="disk"), alarm=both)
    extended = extend_alerts(one_left.alerts, repeats)
    assert [(alert.fingerprint, alert.ends) for alert in extended] == [("load", NOW + 300)]
