"""Converts Alertmanager's webhook (version 4), and the alerts that Prometheus posts directly, into events.

The fields are described in Alertmanager's documentation, under "Webhook receiver" and API v2.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from canopsis.core.alarms.labels import SENT_LABELS
from canopsis.core.events.fields import MAX_TAGS
from canopsis.core.events.timestamps import parse_iso_timestamp
from canopsis.core.notifications.message_content import RUNBOOK_INFO, is_web_url
from canopsis.sources.alert_labels import component_of, fingerprint_of, resource_of
from canopsis.sources.webhook import Raw, Source, WebhookRequest, list_of, object_of

CRITICAL, WARNING = 2, 1
_SEVERITIES = {"warning": WARNING, "warn": WARNING, "minor": WARNING, "info": WARNING, "informational": WARNING} | {
    "none": WARNING
}


def _map(payload: Any, arrival: WebhookRequest) -> Iterator[Raw]:  # noqa: ANN401 - JSON is anything
    notification = {} if isinstance(payload, list) else object_of(payload, "body")
    alerts = payload if isinstance(payload, list) else list_of(notification.get("alerts"), "alerts")
    for each in alerts:
        alert = object_of(each, "alert")
        event = event_of(alert, notification, arrival)
        keep_sent_labels(event, alert)
        yield event


def keep_sent_labels(event: Raw, alert: Mapping[str, Any]) -> None:
    """Add the labels of an alert to its event unchanged, so that silences can match them."""
    event["extra"][SENT_LABELS] = _texts(alert.get("labels"))


def event_of(alert: Mapping[str, Any], notification: Mapping[str, Any], arrival: WebhookRequest) -> Raw:
    """Convert an Alertmanager alert to a check event. ``notification`` is the enclosing payload, or empty.

    The event uses the time of receipt, because an alert that fires again can still carry its original start time.
    """
    labels, annotations = _texts(alert.get("labels")), _texts(alert.get("annotations"))
    event: Raw = {
        "event_type": "check",
        "source_type": "resource",
        "component": component_of(labels, arrival.component) or None,
        "resource": resource_of(labels, arrival.labels) or None,
        "alert_fingerprint": alert.get("fingerprint") or fingerprint_of(labels),
        "state": state_of(alert, labels, arrival.now),
        "output": annotations.get("summary") or annotations.get("description") or labels.get("alertname", ""),
        "long_output": annotations.get("description", ""),
        "tags": [f"{name}:{value}" for name, value in sorted(labels.items()) if name != "alertname"][:MAX_TAGS],
        "extra": _extra(alert, notification, labels, annotations),
    }
    # Prometheus sends no status. It resends firing alerts, each with an expiry time.
    ends = parse_iso_timestamp(alert.get("endsAt")) if event["state"] and "status" not in alert else None
    return event if ends is None else event | {"alert_ends": ends}


def is_resolved(alert: Mapping[str, Any], now: float) -> bool:
    status = alert.get("status")
    if isinstance(status, str):
        return status == "resolved"
    ends = parse_iso_timestamp(alert.get("endsAt"))
    return ends is not None and ends <= now


def state_of(alert: Mapping[str, Any], labels: Mapping[str, str], now: float) -> int:
    """Return an alert's state: OK if resolved, warning for a low ``severity`` label, and critical otherwise."""
    if is_resolved(alert, now):
        return 0
    return _SEVERITIES.get(labels.get("severity", "").lower(), CRITICAL)


def _extra(
    alert: Mapping[str, Any], notification: Mapping[str, Any], labels: Mapping[str, str], annotations: Mapping[str, str]
) -> dict[str, Any]:
    runbook = next(filter(is_web_url, (annotations.get("runbook_url"), annotations.get("runbook"))), None)
    found: dict[str, Any] = {
        # An alarm stores no annotations, so the runbook goes into its entity's infos.
        "infos": runbook and {RUNBOOK_INFO: runbook},
        "severity": labels.get("severity"),
        "annotations": dict(annotations) or None,
        "generator_url": alert.get("generatorURL"),
        "fingerprint": alert.get("fingerprint"),
        "starts_at": parse_iso_timestamp(alert.get("startsAt")),
        "ends_at": parse_iso_timestamp(alert.get("endsAt")),
        "external_url": notification.get("externalURL"),
        "receiver": notification.get("receiver"),
        # The number of alerts that the sender omitted from this payload.
        "truncated_alerts": notification.get("truncatedAlerts"),
    }
    return {name: value for name, value in found.items() if value}


def _texts(found: object) -> dict[str, str]:
    return {str(name): str(value) for name, value in found.items()} if isinstance(found, dict) else {}


SOURCE = Source(
    "alertmanager", "Prometheus Alertmanager (webhook), or Prometheus itself", _map, suffixes=("/api/v2/alerts",)
)
