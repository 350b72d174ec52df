"""The words with which a message names and counts the alerts of its alarm."""

from collections.abc import Iterator, Mapping, Sequence
from datetime import tzinfo
from typing import Any

from canopsis.core.alarms.alarm import Alert
from canopsis.core.alarms.alerts import read_alerts
from canopsis.core.notifications.messages.context import MessageContext
from canopsis.core.notifications.messages.wording import counted, format_time, one_line
from canopsis.core.status import STATES, WEIGHTS

MAX_NAMED_ALERTS = 5
"""A message names this many firing alerts, and as many that have ended. It counts the others."""

MAX_ALERT_TEXT = 120

_MARK_WORDS = {"ack": "acknowledged", "snooze": "snoozed", "cancel": "cancelled"}


def rank_alerts(snapshot: Mapping[str, Any], context: MessageContext) -> list[Alert]:
    """Return the firing alerts of a message: those that it pages for, then the others, the worst and newest first."""
    places = {alert_id: place for place, alert_id in enumerate(context.alerts)}
    newest_first = reversed(read_alerts(snapshot))
    return sorted(newest_first, key=lambda alert: (places.get(alert.id, len(places)), -WEIGHTS[alert.state]))


def count_alerts(alerts: Sequence[Alert]) -> int:
    return sum(alert.count for alert in alerts)


def summarize_counts(snapshot: Mapping[str, Any], context: MessageContext) -> str:
    """Return a note such as ``2 new alerts, 5 firing`` for the subject. An SMS or a call may have nothing else."""
    firing = count_alerts(read_alerts(snapshot))
    if context.occasion == "new_alerts" and not context.resumed_after:
        news = counted(context.new_alerts or 1, "new alert")
        return f"{news}, {firing} firing" if firing > 1 else news
    return counted(firing, "alert") if firing > 1 else ""


def shown_labels(alert: Alert) -> tuple[str, ...]:
    """Return an alert's labels, or its tags if its source has no labels. For merged alerts, those that all have."""
    if alert.overflow is not None:
        return alert.overflow.common_labels or alert.overflow.common_tags
    return alert.labels or alert.tags


def find_common_labels(alerts: Sequence[Alert]) -> list[str]:
    return [label for label in shown_labels(alerts[0]) if all(label in shown_labels(alert) for alert in alerts)]


def describe_alert(alert: Alert, common_labels: Sequence[str], zone: tzinfo | None) -> str:
    """Return a line such as ``CRITICAL disk full (mount=/var; since Fri 15 Jan 09:00 CET; acknowledged)``."""
    details = "; ".join(filter(None, _list_details(alert, common_labels, zone)))
    merged = f" and {alert.count - 1} more" if alert.count > 1 else ""
    return f"{STATES[alert.state].upper()} {one_line(alert.output, MAX_ALERT_TEXT)}{merged} ({details})"


def _list_details(alert: Alert, common_labels: Sequence[str], zone: tzinfo | None) -> Iterator[str]:
    own_labels = [label for label in shown_labels(alert) if label not in common_labels]
    yield one_line(", ".join(filter(None, (alert.priority, *own_labels))), MAX_ALERT_TEXT)
    yield f"since {format_time(alert.started, zone)}"
    yield from (_MARK_WORDS[mark.kind] for mark in alert.marks)
    if alert.maintenance is not None:
        yield "in maintenance"
