"""The types of alarm change, as they appear in a notification rule's ``on`` and a message's ``happened``."""

from collections.abc import Mapping
from typing import Any

from canopsis.core import status
from canopsis.core.alarms.change import TRANSITION_STEP_TYPES
from canopsis.core.alarms.muting import ACTIVATE, ENTER, FLAPS, LEAVE, OPENED, RESUME
from canopsis.core.alarms.steps import ALERT_MARK_STEPS
from canopsis.core.event_types import EVENT_TYPES
from canopsis.core.event_types.check import Check
from canopsis.core.event_types.regroup import Regroup

RESOLVED, NO_EVENTS = "resolve", "noevents"

HAPPENINGS = (
    OPENED,
    *TRANSITION_STEP_TYPES.values(),
    *sorted(
        declared.name for declared in EVENT_TYPES.values() if declared.act and declared.struct not in (Check, Regroup)
    ),
    *(FLAPS, ENTER, LEAVE),
)
"""The change types that a notification rule can subscribe to: ``opened``, and the types of an alarm's steps."""

STATE_WORDS = frozenset({OPENED, *TRANSITION_STEP_TYPES.values()})
"""The change types that mean a new state or status."""

PROBLEM_WORDS = STATE_WORDS | {FLAPS, NO_EVENTS}
"""The change types that indicate a problem. A rule that subscribes to none of them reports only actions."""

ESCALATED, REPEATED = "escalation", "reminder"
"""The change types of the messages that are sent because nobody has acknowledged."""

INFORMED = "informed"
"""The change type of the message about a cause to a team that is not paged for its followers."""

TEST = "test"

_STEPS_ON_ONE_ALERT = frozenset(ALERT_MARK_STEPS.values())
_CATCHING_UP_STEPS = frozenset({ACTIVATE, RESUME})


def word_of_step(step_type: str) -> str:
    """Return the type of change that a step counts as in a rule's ``on``.

    An action on one alert counts as a comment. As ``ack``, it would stop the pagers for all of the alarm's alerts.
    """
    return "comment" if step_type in _STEPS_ON_ONE_ALERT else step_type


def happened(alert: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the types of change that an alert reports, such as ``opened`` or ``ack``, except muted changes."""
    steps = [step for step in alert["steps"] if not step.get("muted")]
    words = [OPENED] if alert["kind"] == OPENED and (steps or not alert["steps"]) else []
    for step in steps:
        if step["type"] in _CATCHING_UP_STEPS:
            words += step["counts"]
        else:
            words.append(word_of_step(step["type"]))
    if alert.get("status") == status.NO_EVENTS and (OPENED in words or TRANSITION_STEP_TYPES["status", True] in words):
        words.append(NO_EVENTS)
    return tuple(dict.fromkeys(words))
