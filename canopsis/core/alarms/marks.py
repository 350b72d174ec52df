"""Decides when new evidence ends an operator's acknowledgement, snooze or cancellation ("marks") of an alarm.

A mark is a decision about the problem that the operator saw, so it does not cover a worse one, or a new one.
"""

from canopsis.core.alarms.alarm import SYSTEM, Alarm, MutingMark
from canopsis.core.alarms.paging_history import Happening
from canopsis.core.status import STATES, WEIGHTS

_PARTICIPLES: dict[MutingMark, str] = {"ack": "acknowledged", "snooze": "snoozed", "cancel": "cancelled"}

ENDED_BY_NEW_PROBLEM: tuple[MutingMark, ...] = ("ack", "cancel")
"""A snooze is missing here, because the operator chose a time for it."""

ACK_EXPIRED = "The acknowledgement expired."
PROBLEM_ENDED = "The acknowledged problem had ended, and this is a new one."
CAME_BACK = "The problem came back after a recovery."


def marks_ended_by(state: int, alarm: Alarm) -> dict[MutingMark, str]:
    """Return the acknowledgement, snooze or cancellation that a check ends, each with its history message."""
    ended: dict[MutingMark, str] = {}
    for name, participle in _PARTICIPLES.items():
        if getattr(alarm, name) is None:
            continue
        marked_state = alarm.mark_states.get(name, alarm.state)
        is_worse = state != alarm.state and WEIGHTS[state] > WEIGHTS[marked_state]
        came_back = bool(state) and not alarm.state
        lasts_until_ok = name == "ack" and alarm.ack_until_ok
        if came_back and name in ENDED_BY_NEW_PROBLEM:
            ended[name] = CAME_BACK
        elif is_worse and not lasts_until_ok:
            ended[name] = f"The alarm was {participle} at {STATES[marked_state]} and is now {STATES[state]}."
    return ended


def keeps_manual_state(alarm: Alarm, reported: int) -> bool:
    """Whether a state that an operator set outlasts a check: it is neither OK nor worse than what they saw."""
    if alarm.state_lock is None or not reported:
        return False
    seen = alarm.mark_states.get("state_lock", alarm.state)
    return WEIGHTS[reported] <= max(WEIGHTS[seen], WEIGHTS[alarm.state])


def is_ack_removal(happening: Happening) -> bool:
    """Whether a person removed the alarm's acknowledgement."""
    return any(step["type"] == "ackremove" and step["author"] != SYSTEM for step in happening.steps)
