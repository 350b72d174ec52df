"""Details of a notification that are not part of its alarm: why it is sent, to whom, and who is notified next.

This context is stored inside the alarm snapshot of the queued message. It is removed before templates and webhooks see
the snapshot, so adding a field here does not change their input.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Literal

import msgspec

from canopsis.core.structs import prepare

CONTEXT_KEY = "context"

FROM_MESSAGE = "from_message"
"""The ``extra`` field of an action event that was triggered from a notification. It holds that message's destination.
"""

Occasion = Literal[
    "update",  # The alarm changed; `happened` says how. Also every message of a rule with a notifier.
    "problem",  # The first message about a problem.
    "worse",  # The problem is more severe than in the recipient's last message.
    "handover",  # The recipient became responsible for a problem that was already open.
    "escalation",  # The recipients of earlier steps did not acknowledge, or could not be reached.
    "reminder",  # The rule's `repeat` has passed.
    "resumed",  # An acknowledgement, a snooze or a window ended, or the problem came back.
    "new_followers",  # Alarms joined the group, or got worse, after its cause was acknowledged.
    "left_group",  # The alarm is still active, although its cause no longer explains it.
    "stayed_down",  # A flapping alarm has stopped changing, and is not OK.
    "group_grew",  # The group under a flapping cause has grown several times larger.
    "fallback",  # The rule reached nobody, so the message goes to the site's fallback recipients.
]


class MessageContext(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """Why a notification is sent, and the state of its escalation. Names are display names.

    Attributes:
        contact: The id of the contact that the destination belongs to. Empty if the rule names the destination itself.
        previous_state: The alarm's state in the previous message about it, if there was one.
        unanswered: Who was notified before and has not acknowledged.
        unreachable: Who should have been notified before, but could not be reached.
        next_at: When the next escalation step is due, in seconds since the epoch.
        next_to: Who is notified at ``next_at``.
        new_followers: How many alarms joined the group, or got worse, after its root cause was acknowledged.
        former_cause: The name of the root-cause alarm that this alarm is no longer grouped under.
    """

    occasion: Occasion = "update"
    contact: str = ""
    previous_state: int | None = None
    unanswered: tuple[str, ...] = ()
    unreachable: tuple[str, ...] = ()
    next_at: float | None = None
    next_to: tuple[str, ...] = ()
    new_followers: int = 0
    former_cause: str = ""


prepare(MessageContext)


NO_CONTEXT = MessageContext()


def with_context(alert: Mapping[str, Any], context: MessageContext) -> dict[str, Any]:
    """Return the alarm snapshot ``alert`` with a message's context added, to store with the queued message."""
    return {**alert, CONTEXT_KEY: msgspec.to_builtins(context)}


def split_context(stored_alert: Mapping[str, Any]) -> tuple[dict[str, Any], MessageContext]:
    """Split the alarm snapshot of a queued message into the plain snapshot and the context of why it is sent."""
    alert = dict(stored_alert)
    return alert, msgspec.convert(alert.pop(CONTEXT_KEY, {}), MessageContext)
