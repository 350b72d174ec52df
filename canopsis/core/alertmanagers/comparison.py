"""Compares the firing alerts of a source with what its Alertmanager has."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from canopsis.core.alarms.alarm import Alert, AlertReporter, Maintenance
from canopsis.core.alarms.labels import fingerprint_of, labels_by_name, replica_of, without_replica
from canopsis.core.alarms.reporters import reporters_of
from canopsis.core.alertmanagers.alertmanager import CONNECTOR, Reading, RemoteAlert
from canopsis.core.event_types.alert_status import ReporterStatus
from canopsis.core.maintenance.maintenance_window import DEFAULT_TYPE, MAX_REASON
from canopsis.core.notifications.write_back import OWN_MARKER
from canopsis.core.text import name_of, replace_controls

MISSING_TIME = 600.0
"""Seconds for which an alert must be missing before it ends.

That is long enough for Prometheus to refill a restarted Alertmanager, and for the webhook to report the recovery.
"""

MISSING_TIME_IF_SUPPRESSED = 5.0
"""The same for an alert that vanished while it was silenced or inhibited. The webhook will not report its recovery."""


class AlertKey(NamedTuple):
    """Identifies an alert in Alertmanager: a hash of the labels that all replicas share, and the replica."""

    labels: str
    replica: str


class TrackedAlert(NamedTuple):
    """A firing alert as one replica of the source reports it. ``names`` are those of its alarm."""

    names: Mapping[str, Any]
    alert: Alert
    reporter: AlertReporter
    key: AlertKey


class StatusChange(NamedTuple):
    tracked: TrackedAlert
    status: ReporterStatus


def key_of(alert: RemoteAlert) -> AlertKey:
    texts = sorted(f"{name}={value}" for name, value in alert.labels.items())
    return AlertKey(fingerprint_of(without_replica(alert.labels)), replica_of(texts))


def track_alerts(source: str, names: Mapping[str, Any], alerts: Iterable[Alert]) -> Iterator[TrackedAlert]:
    """Yield the alerts of an alarm that can be looked up in a source's Alertmanager."""
    for alert in alerts:
        if alert.connector != CONNECTOR or not alert.labels or alert.overflow:
            continue
        labels = fingerprint_of(without_replica(labels_by_name(alert.labels)))
        for reporter in reporters_of(alert):
            # The alarm about a stopped Watchdog has no start. It fires because Alertmanager lacks that alert.
            if reporter.source == source and reporter.started:
                yield TrackedAlert(names, alert, reporter, AlertKey(labels, reporter.replica))


def lift_silences(tracked_alerts: Iterable[TrackedAlert], now: float) -> list[StatusChange]:
    """Return the changes for a source whose Alertmanager is no longer read."""
    return [_change(tracked, now) for tracked in tracked_alerts if tracked.reporter.silence]


class _Sighting(NamedTuple):
    running_since: str
    ends: float
    was_suppressed: bool
    key: AlertKey


@dataclass(slots=True)
class Comparison:
    """Follows the alerts of one source from reading to reading. Losing this state only delays the end of an alert.

    Attributes:
        is_confirmed: Whether this Alertmanager has ever had an alert of the source. A wrong address must end nothing.
    """

    is_confirmed: bool = False
    _running_since: str = ""
    _sightings: dict[AlertKey, _Sighting] = field(default_factory=dict)
    _missing_since: dict[AlertKey, float] = field(default_factory=dict)

    def interrupt(self) -> None:
        """Start the wait for missing alerts again, because Alertmanager was unreachable or has restarted."""
        self._missing_since = {}

    def compare(self, tracked_alerts: Sequence[TrackedAlert], reading: Reading) -> list[StatusChange]:
        """Return the alerts whose silence has changed, and those that have ended."""
        if reading.running_since != self._running_since:
            self._running_since = reading.running_since
            self.interrupt()
        by_key = {key_of(alert): alert for alert in reading.alerts}
        by_labels = {key.labels: alert for key, alert in by_key.items()}
        by_fingerprint = {alert.fingerprint: alert for alert in reading.alerts}

        changes, sightings, missing_since = [], {}, {}
        for tracked in tracked_alerts:
            key = tracked.key
            # The event filter can have changed either the labels or the fingerprint.
            fingerprint = tracked.alert.source_key or tracked.alert.fingerprint
            remote = by_key.get(key) or by_key.get(AlertKey(fingerprint, key.replica))
            if remote is None and not key.replica:
                remote = by_fingerprint.get(fingerprint)
            if remote is None and len(reporters_of(tracked.alert)) == 1:
                # Another replica may have taken over during a silence, when the webhook reports nothing.
                remote = by_labels.get(key.labels) or by_labels.get(fingerprint)
            if remote is not None:
                self.is_confirmed = True
                is_suppressed = remote.status.state == "suppressed"
                sightings[key] = _Sighting(
                    reading.running_since, remote.ends_at.timestamp(), is_suppressed, key_of(remote)
                )
                silence = _find_silence(remote, reading, source=tracked.reporter.source)
                if silence != tracked.reporter.silence:
                    changes.append(_change(tracked, reading.at, silence=silence))
                continue

            if key in self._sightings:
                sightings[key] = self._sightings[key]
            missing_since[key] = max(self._missing_since.get(key, reading.at), tracked.reporter.last_seen)
            expires_by_itself = tracked.reporter.ends is not None
            if not expires_by_itself and self._has_ended(sightings.get(key), missing_since[key], reading):
                labels = sightings[key].key.labels if key in sightings else key.labels
                changes.append(_change(tracked._replace(key=key._replace(labels=labels)), reading.at, has_ended=True))
        self._sightings, self._missing_since = sightings, missing_since
        return changes

    def _has_ended(self, last: _Sighting | None, missing_since: float, reading: Reading) -> bool:
        missing_for = reading.at - missing_since
        if last is None:
            return self.is_confirmed and missing_for >= MISSING_TIME
        if last.running_since != reading.running_since:
            # A rule with a long interval is sent again only shortly before the end that it has announced.
            return missing_for >= MISSING_TIME and reading.at > last.ends
        return missing_for >= (MISSING_TIME_IF_SUPPRESSED if last.was_suppressed else MISSING_TIME)


def _find_silence(alert: RemoteAlert, reading: Reading, *, source: str) -> Maintenance | None:
    silences = [reading.silences[name] for name in alert.status.silenced_by or () if name in reading.silences]
    # Write-back makes a silence of an acknowledgement, which must end by its own rules.
    silences = [silence for silence in silences if OWN_MARKER not in silence.comment]
    if not silences:
        return None
    longest = max(silences, key=lambda silence: (silence.ends_at.timestamp(), silence.id))
    return Maintenance(
        window=f"{CONNECTOR}:{source}",
        type=DEFAULT_TYPE,
        reason=replace_controls(longest.comment[:MAX_REASON]),
        author=name_of(longest.created_by),
        until=longest.ends_at.timestamp(),
        excuses_downtime=False,
        is_silence=True,
    )


def _change(
    tracked: TrackedAlert, read_at: float, *, silence: Maintenance | None = None, has_ended: bool = False
) -> StatusChange:
    reporter = tracked.reporter
    status = ReporterStatus(
        alert_id=tracked.alert.id,
        source=reporter.source,
        replica=reporter.replica,
        read_at=read_at,
        silence=silence,
        has_ended=has_ended,
    )
    return StatusChange(tracked, status)
