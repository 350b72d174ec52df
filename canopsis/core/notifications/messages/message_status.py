"""Determines the severity label of a message, from which its subject, colour and priority are derived."""

from collections.abc import Mapping, Sequence
from typing import Any

from canopsis.core.notifications.happenings import RESOLVED
from canopsis.core.notifications.messages.context import CONTEXT_KEY, MessageContext
from canopsis.core.notifications.write_back import WRITE_BACK
from canopsis.core.status import STATES, WEIGHTS

ACTIVE_STATUSES = ("critical", "unknown", "warning")

STATUSES = (*ACTIVE_STATUSES, "closed", "ok", "resolved")
"""The severity labels of messages, most serious first. ``closed`` means that the alarm ended without recovering."""

_INFORMATIVE_STEPS = frozenset(
    {"ack", "snooze", "cancel", "comment", "assign", "unassign", "declareticket", "assocticket", "pbhenter"}
)


def count_active_followers(alert: Mapping[str, Any]) -> int:
    """Return how many of the alarms grouped under this one are neither OK nor cancelled."""
    group = alert.get("followers")
    return int(group["burning"]) if group else 0


def without_recovering_services(alert: Mapping[str, Any]) -> Mapping[str, Any]:
    """Adjust the report of a recovery: business services turn OK a moment after their member, so they do not count.

    One that stays down gets another cause, or is paged itself.
    """
    group = alert.get("followers")
    if alert.get("state") or not group or group["burning"] != group.get("affected_count"):
        return alert
    is_update = alert.get(CONTEXT_KEY, {}).get("occasion", "update") == "update"
    if not is_update or not any(step["type"] == "statedec" for step in alert["steps"]):
        return alert
    return {**alert, "followers": None, "behind": []}


def worst_state(alert: Mapping[str, Any]) -> int:
    """Return the worst state among an alarm and the active alarms grouped under it."""
    states: list[int] = [alert.get("state", 0)]
    if count_active_followers(alert):
        states.append(alert["followers"]["state"])
    return max(states, key=WEIGHTS.__getitem__)


def message_status(alert: Mapping[str, Any], happened: Sequence[str]) -> str:
    """Return a message's severity label. It is ``resolved`` only if the alarm and its entire group have cleared."""
    state = worst_state(alert)
    if RESOLVED in happened and not count_active_followers(alert):
        return "closed" if state else "resolved"
    return STATES[state]


def webhook_status(alert: Mapping[str, Any], happened: Sequence[str]) -> str:
    """Return the severity label for webhooks: the alarm's state, such as ``critical``, or ``resolved``.

    If the alarm is resolved while alarms grouped under it are still active, the label is the group's worst state.
    """
    if RESOLVED not in happened:
        return STATES[alert["state"]]
    return message_status(alert, happened) if count_active_followers(alert) else "resolved"


def needs_attention(alert: Mapping[str, Any], happened: Sequence[str], context: MessageContext) -> bool:
    """Return whether a message asks its reader to act, as opposed to reporting a recovery or what somebody did."""
    if WRITE_BACK in happened or context.past is not None or message_status(alert, happened) not in ACTIVE_STATUSES:
        return False
    if context.occasion == "informed":
        return False
    # A cancellation also changes the status, which needs no attention by itself.
    steps = set(happened) - {"statusinc", "statusdec"}
    only_informs = context.occasion in ("update", "handover") and bool(steps) and steps <= _INFORMATIVE_STEPS
    return not only_informs
