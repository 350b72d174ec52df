"""Which readings of an Alertmanager silence or end an alert."""

from datetime import UTC, datetime

import msgspec
import pytest

from canopsis.core.alertmanagers.alertmanager import Reading, RemoteAlert, RemoteAlertStatus, RemoteSilence
from canopsis.core.alertmanagers.comparison import Comparison, lift_silences, track_alerts
from canopsis.core.event_types.alert_status import STATUSES, AlertStatus
from canopsis.core.lifecycle.timers import due_events, internal_event
from canopsis.core.subject import names_of
from tests.support.core_samples import NOW, RULES, apply, check


def moment(seconds):
    return datetime.fromtimestamp(NOW + seconds, UTC)


def labels_of(replica):
    return {"alertname": "DiskFull"} | ({"prometheus_replica": replica} if replica else {})


def remote(replica="", *, silenced=False, inhibited=False, ends=240):
    status = RemoteAlertStatus("suppressed" if silenced or inhibited else "active", ["s1"] if silenced else [])
    return RemoteAlert(
        labels=labels_of(replica), starts_at=moment(-5), ends_at=moment(ends), fingerprint="f", status=status
    )


class Site:
    def __init__(self, *replicas, **fields):
        self.alarm, self.comparison = None, Comparison()
        for replica in replicas or [""]:
            self.receive(0, replica, **fields)

    def receive(self, at, replica="", **fields):
        fields = {"connector": "alertmanager", "connector_name": "am", "alert_starts": NOW - 5} | fields
        extra = {"alert_labels": labels_of(replica)}
        self._apply(check(2, at, f"{at}{replica}", alert_fingerprint="key", extra=extra, **fields), at)

    def read(self, at, *alerts, running_since="first", comment="new disk", applied_at=None):
        silence = RemoteSilence(id="s1", ends_at=moment(3600), created_by="ann", comment=comment)
        reading = Reading(at=NOW + at, running_since=running_since, alerts=list(alerts), silences={"s1": silence})
        changes = self.comparison.compare(list(track_alerts("am", {}, self.alarm.alerts)), reading)
        event = internal_event(AlertStatus, names_of(self.alarm), NOW + at)
        event.extra = {STATUSES: msgspec.to_builtins([change.status for change in changes])}
        if applied_at is not None:
            self.receive(applied_at)
        self._apply(event, applied_at or at)
        for timer in due_events(self.alarm, RULES, NOW + at):
            self._apply(timer, at)
        return self.alarm

    def _apply(self, event, at):
        if change := apply(event, self.alarm, now=NOW + at):
            self.alarm = change.alarm


def test_a_silence_mutes_an_alert_until_its_end_even_if_alertmanager_is_not_read_again():
    site = Site()
    silence = site.read(10, remote(silenced=True)).maintenance
    assert (silence.author, silence.is_silence, silence.excuses_downtime) == ("ann", True, False)
    [wake] = due_events(site.alarm, RULES, NOW + 3600)
    assert apply(wake, site.alarm, now=NOW + 3600).alarm.maintenance is None


def test_a_webhook_shows_that_the_silence_is_gone():
    site = Site()
    site.read(10, remote(silenced=True))
    site.receive(20)
    assert site.alarm.maintenance is None


def test_a_reading_does_not_overrule_a_later_webhook():
    assert Site().read(10, remote(silenced=True), applied_at=11).maintenance is None


def test_a_silence_must_cover_every_replica():
    site = Site("a", "b")
    assert site.read(10, remote("a", silenced=True), remote("b")).maintenance is None
    assert site.read(20, remote("a", silenced=True), remote("b", silenced=True)).maintenance is not None


def test_the_repeats_of_a_prometheus_that_also_posts_directly_do_not_end_a_silence():
    site = Site()
    site.read(10, remote(silenced=True))
    site.receive(20, connector_name="prometheus", alert_ends=NOW + 260)
    assert site.alarm.maintenance is not None


def test_the_silence_that_canopsis_made_of_an_acknowledgement_is_not_read_back():
    assert Site().read(10, remote(silenced=True), comment="on it [Canopsis K7QX-27AB]").maintenance is None


@pytest.mark.parametrize("last", [remote(silenced=True), remote(inhibited=True)], ids=["silenced", "inhibited"])
def test_a_suppressed_alert_ends_at_the_second_reading_that_lacks_it(last):
    site = Site()
    assert [site.read(10, last).state, site.read(20).state, site.read(30).state] == [2, 2, 0]


def test_any_other_alert_waits_ten_minutes_for_its_recovery():
    site = Site()
    assert [site.read(at, *alerts).state for at, *alerts in ((10, remote()), (20,), (610,), (620,))] == [2, 2, 2, 0]


@pytest.mark.parametrize(("ends", "last_moment"), [(240, 619), (4000, 4000)])
def test_after_a_restart_an_alert_lasts_ten_minutes_and_until_its_announced_end(ends, last_moment):
    site = Site()
    site.read(10, remote(silenced=True, ends=ends))
    states = [site.read(at, running_since="second").state for at in (20, 30, last_moment, last_moment + 1)]
    assert states == [2, 2, 2, 0]


def test_an_alertmanager_that_keeps_restarting_ends_nothing():
    site = Site()
    site.read(10, remote())
    assert [site.read(at, running_since=str(at)).state for at in range(300, 3000, 300)] == [2] * 9


def test_an_alertmanager_that_never_had_an_alert_of_the_source_ends_nothing():
    site = Site()
    assert [site.read(at).state for at in (10, 5000)] == [2, 2]


@pytest.mark.parametrize("replicas", ["a", "ab"])
def test_an_alert_goes_on_while_alertmanager_has_it_from_another_replica(replicas):
    site = Site(*replicas)
    site.read(10, remote("a", silenced=True), remote("b", silenced=True))
    assert [site.read(at, remote("b", silenced=True)).state for at in (20, 30, 40)] == [2, 2, 2]


def test_the_alarm_about_a_stopped_watchdog_is_not_ended_by_its_absence():
    site = Site(alert_starts=None)
    site.comparison.is_confirmed = True
    assert [site.read(at).state for at in (10, 5000)] == [2, 2]


def test_an_alert_of_another_tool_with_the_same_source_name_is_not_ended_by_its_absence():
    site = Site(connector="grafana")
    site.comparison.is_confirmed = True
    assert [site.read(at).state for at in (10, 5000)] == [2, 2]


def test_the_silences_of_an_alertmanager_that_is_no_longer_read_are_lifted():
    site = Site("a", "b")
    site.read(10, remote("a", silenced=True), remote("b"))
    [change] = lift_silences(track_alerts("am", {}, site.alarm.alerts), NOW + 20)
    assert (change.status.replica, change.status.silence, change.status.has_ended) == ("a", None, False)


def test_an_alert_whose_labels_the_event_filter_has_changed_goes_on_firing():
    site = Site()
    site.read(10, remote())
    unfiltered = msgspec.structs.replace(remote(), labels=labels_of("") | {"token": "s3cret"}, fingerprint="key")
    site.read(20, unfiltered)
    assert site.read(3600, unfiltered).state == 2
