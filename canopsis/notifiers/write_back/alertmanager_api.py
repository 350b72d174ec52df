"""Reads the alerts and silences of an Alertmanager through its API v2, with the settings of write-back."""

import msgspec

from canopsis.core.alertmanagers.alertmanager import Alertmanager, Reading, RemoteAlert, RemoteGroup, RemoteSilence
from canopsis.notifiers.http_call import request
from canopsis.notifiers.write_back.alertmanager import AlertmanagerSettings

MAX_BYTES = 64 << 20


class _Status(msgspec.Struct):
    uptime: str
    config: dict[str, str] = {}


def settings_of(alertmanager: Alertmanager) -> AlertmanagerSettings:
    fields = msgspec.structs.asdict(alertmanager)
    return AlertmanagerSettings(**{name: fields[name] for name in fields.keys() - {"id", "description"}})


def read(alertmanager: Alertmanager, now: float) -> Reading:
    """Return what an Alertmanager has now. Raises DeliveryError."""
    settings = settings_of(alertmanager)

    def get[T](path: str, kind: type[T], *keys: str) -> T:
        url = f"{settings.url.rstrip('/')}/api/v2/{path}"
        return request(settings, "GET", url, headers=settings.headers, max_bytes=MAX_BYTES).read(
            kind, "Alertmanager", *keys
        )

    alerts = get("alerts", list[RemoteAlert])
    has_silences = any(alert.status.silenced_by for alert in alerts)
    silences = get("silences", list[RemoteSilence]) if has_silences else []
    # This comes last, so that an empty list from a restarted Alertmanager is never credited to its predecessor.
    status = get("status", _Status)
    has_mute_hours = "time_intervals" in status.config.get("original", "")
    grouped = (
        [alert for group in get("alerts/groups", list[RemoteGroup]) for alert in group.alerts] if has_mute_hours else []
    )
    unmuted = {alert.fingerprint for alert in grouped if not alert.status.muted_by}
    return Reading(
        at=now,
        running_since=status.uptime,
        alerts=alerts,
        silences={silence.id: silence for silence in silences},
        muted=frozenset(alert.fingerprint for alert in grouped) - unmuted,
    )
