"""Decides when a new state ends an operator's acknowledgement, snooze or cancellation ("marks") of an alarm.

A mark is a decision about the problem that the operator saw, so it does not cover a worse one.
"""

from __future__ import annotations

from typing import Literal

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.status import STATES, WEIGHTS

MutingMark = Literal["ack", "snooze", "cancel"]
"""The fields of an alarm with which an operator stops its notifications."""

_PARTICIPLES: dict[MutingMark, str] = {"ack": "acknowledged", "snooze": "snoozed", "cancel": "cancelled"}


def marks_ended_by(state: int, alarm: Alarm) -> dict[MutingMark, str]:
    """Return the acknowledgement, snooze or cancellation that a new state ends, each with its history message."""
    ended: dict[MutingMark, str] = {}
    if state == alarm.state:
        return ended

    for name, participle in _PARTICIPLES.items():
        if getattr(alarm, name) is None:
            continue
        # Earlier releases did not record the state at which a mark was set.
        marked_state = alarm.mark_states.get(name, alarm.state)
        is_worse = WEIGHTS[state] > WEIGHTS[marked_state]
        is_new_problem = not alarm.state
        lasts_until_ok = name == "ack" and alarm.ack_until_ok
        if name == "ack" and is_new_problem:
            ended[name] = ""
        elif is_worse and not lasts_until_ok:
            ended[name] = f"The alarm was {participle} at {STATES[marked_state]} and is now {STATES[state]}."
    return ended
