"""Decides when new evidence ends an operator's acknowledgement, snooze or cancellation ("marks") of an alarm.

A mark is a decision about the problem that the operator saw, so it does not cover a worse one, or a new one.
"""

from __future__ import annotations

from typing import Literal

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.status import STATES, WEIGHTS

MutingMark = Literal["ack", "snooze", "cancel"]
"""The fields of an alarm with which an operator stops its notifications."""

_PARTICIPLES: dict[MutingMark, str] = {"ack": "acknowledged", "snooze": "snoozed", "cancel": "cancelled"}

ENDED_BY_NEW_PROBLEM: tuple[MutingMark, ...] = ("ack", "cancel")
"""A snooze is missing here, because the operator chose a time for it."""

ACK_EXPIRED = "The acknowledgement expired."
CAME_BACK = "The problem came back after a recovery."


def marks_ended_by(state: int, alarm: Alarm, *, new_alert: str | None = None) -> dict[MutingMark, str]:
    """Return the acknowledgement, snooze or cancellation that a check ends, each with its history message.

    ``new_alert`` is the output of an alert that has just begun to fire beside others.
    """
    ended: dict[MutingMark, str] = {}
    for name, participle in _PARTICIPLES.items():
        if getattr(alarm, name) is None:
            continue
        # Earlier releases did not record the state at which a mark was set.
        marked_state = alarm.mark_states.get(name, alarm.state)
        is_worse = state != alarm.state and WEIGHTS[state] > WEIGHTS[marked_state]
        came_back = bool(state) and not alarm.state
        lasts_until_ok = name == "ack" and alarm.ack_until_ok
        if came_back and name in ENDED_BY_NEW_PROBLEM:
            ended[name] = CAME_BACK
        elif is_worse and not lasts_until_ok:
            ended[name] = f"The alarm was {participle} at {STATES[marked_state]} and is now {STATES[state]}."
        elif new_alert is not None and name in ENDED_BY_NEW_PROBLEM:
            ended[name] = f"A new alert fired: {new_alert}"
    return ended
