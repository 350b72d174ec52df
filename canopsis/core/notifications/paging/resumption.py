"""Finds out why a rule pages again for an alarm about which it had stopped paging."""

from __future__ import annotations

from canopsis.core.alarms.alarm import SYSTEM, Alarm
from canopsis.core.alarms.marks import CAME_BACK
from canopsis.core.notifications.messages.context import CAME_BACK_AFTER, MessageContext
from canopsis.core.notifications.paging.holds import MUTES
from canopsis.core.notifications.paging.notice import Notice

_INTERRUPTIONS = MUTES | {*CAME_BACK_AFTER, "off_hours", "folded"}

_ENDING_STEPS = {"acknowledged": "ackremove", "snoozed": "unsnooze", "cancelled": "uncancel"}


def explain_resumption(notice: Notice, alarm: Alarm) -> MessageContext:
    """Return why paging had stopped, such as a snooze, and why it resumes, to explain that in the next page."""
    reasons = (entry.verdict.reason for entry in reversed(notice.log))
    reason = next((reason for reason in reasons if reason in _INTERRUPTIONS), "")
    ending = next((step for step in reversed(alarm.steps) if step.type == _ENDING_STEPS.get(reason)), None)
    # A delay rule holds an alarm back only when it has just begun to fail.
    if reason == "pending" or (ending is not None and ending.message == CAME_BACK):
        return MessageContext(occasion="resumed", resumed_after="ok")

    because = ""
    if ending is not None:
        because = ending.message if ending.author == SYSTEM else f"{ending.author} ended it."
    return MessageContext(occasion="resumed", resumed_after=reason, resumed_because=because)
