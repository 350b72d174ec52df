"""Keeps the alerts of a Prometheus that has died. They expire, but they have not recovered.

Alertmanager reports such an expiry like any recovery, and may do so before it reports that the Watchdog has stopped. So
an alarm remembers the alerts that have just ended, and takes them back once their source is known to be silent.
"""

from collections.abc import Iterable, Sequence
from math import inf

import msgspec
from msgspec import structs

from canopsis.core.alarms.alarm import Alarm, Alert
from canopsis.core.alarms.alerts import firing_alerts
from canopsis.core.alarms.labels import labels_by_name, without_replica
from canopsis.core.alarms.reporters import has_source

CONNECTORS = frozenset({"alertmanager", "grafana"})

NOTE = " (last known state: its source is silent)"

RENEWED_FOR = 300.0
"""Seconds by which such an alert is extended each time. It ends within this time after its source has returned."""

REMEMBERED_FOR = 900.0
MAX_RECOVERED = 100

WATCHDOG_LEAD, WATCHDOG_LAG = 120.0, 600.0
"""The alerts of a dead Prometheus expire at most this many seconds before and after its Watchdog."""

_NOT_ABOUT_SOURCE = frozenset({"alertname", "severity", "priority", "team", "namespace"})


class SilentSource(msgspec.Struct, frozen=True):
    """A source that has stopped sending, or one Prometheus behind it whose Watchdog has stopped.

    Attributes:
        since, until: The alerts that end between these times have only expired.
        labels: Those of the Watchdog, which tell its Prometheus from others.
    """

    connector: str
    connector_name: str
    since: float
    until: float | None = None
    labels: dict[str, str] = {}

    def explains_end_of(self, alert: Alert) -> bool:
        if alert.connector != self.connector or not has_source(alert, self.connector_name):
            return False
        own = without_replica(labels_by_name(alert.labels))
        if any(own[name] != self.labels[name] for name in (own.keys() & self.labels.keys()) - _NOT_ABOUT_SOURCE):
            return False
        is_watchdog = bool(self.labels) and own.get("alertname") == self.labels.get("alertname")
        is_in_time = self.since <= (alert.ends or inf) <= (self.until or inf)
        return not is_watchdog and (is_in_time or alert.output.endswith(NOTE))


def has_only_expired(alert: Alert, sources: Iterable[SilentSource]) -> bool:
    return any(source.explains_end_of(alert) for source in sources)


def renew(alert: Alert, now: float) -> Alert:
    return structs.replace(alert, output=alert.output.removesuffix(NOTE) + NOTE, ends=now + RENEWED_FOR, reporters=())


def list_recovered(alarm: Alarm, firing: Sequence[Alert], *, ended_at: float) -> list[Alert] | None:
    """Return what an alarm remembers once only ``firing`` are left. Each has the time of its end in ``ends``."""
    if not alarm.recovered_alerts and len(firing) >= len(alarm.alerts):
        return None
    firing_ids = {alert.id for alert in firing}
    kept = (alert for alert in alarm.recovered_alerts or () if ended_at < (alert.ends or 0.0) + REMEMBERED_FOR)
    may_expire = (alert for alert in firing_alerts(alarm) if alert.connector in CONNECTORS and alert.fingerprint)
    recovered = (*kept, *(structs.replace(alert, ends=ended_at) for alert in may_expire))
    return [alert for alert in recovered if alert.id not in firing_ids][-MAX_RECOVERED:] or None
