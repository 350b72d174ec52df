"""Updating alerts with the status that Canopsis has read from Alertmanager."""

import msgspec

from canopsis.core.event_types.alert_status import STATUSES, AlertStatus, ReporterStatus
from tests.support.core_samples import NOW, act, alarm_after, apply, check


def test_the_status_of_an_alert_that_has_recovered_meanwhile_is_skipped_and_the_others_apply():
    both = alarm_after(check(2, 0, "e1", alert_fingerprint="disk"), check(2, 1, "e2", alert_fingerprint="load"))
    statuses = [
        ReporterStatus(alert_id=alert.id, source="nag1", read_at=NOW + 10, has_ended=True) for alert in both.alerts
    ]
    one_left = alarm_after(check(0, 11, "e3", alert_fingerprint="disk"), alarm=both)
    reading = act(AlertStatus, 12, "reading", extra={STATUSES: msgspec.to_builtins(statuses)})
    alarm = apply(reading, one_left, now=NOW + 12).alarm
    assert [(alert.fingerprint, alert.ends) for alert in alarm.alerts] == [("load", NOW + 12)]
