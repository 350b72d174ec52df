"""The names that extensions import for notifications. The code is in ``core/notifications``."""

from canopsis.core.notifications import rule
from canopsis.core.notifications.happenings import ESCALATED, HAPPENINGS, NO_EVENTS, REPEATED, RESOLVED, TEST, happened
from canopsis.core.notifications.messages import message, rendering
from canopsis.core.notifications.messages.message import Message
from canopsis.core.notifications.messages.rendering import SUBJECT
from canopsis.core.notifications.rule import BY_HAND, KIND, Escalation, Happening, NotificationRule

# The names of earlier releases.
Filed = message.FiledTicket
Folded = message.DigestItem
Telling = rule.CompiledRule
GATHER = rule.DEFAULT_AFTER
LEAST_PAUSE = rule.MIN_REPEAT
MOST_SUBJECT = rendering.MAX_SUBJECT
USUAL = rule.DEFAULT_RULE
USUALLY_ON = rule.DEFAULT_ON

__all__ = [
    "BY_HAND",
    "ESCALATED",
    "GATHER",
    "HAPPENINGS",
    "KIND",
    "LEAST_PAUSE",
    "MOST_SUBJECT",
    "NO_EVENTS",
    "REPEATED",
    "RESOLVED",
    "SUBJECT",
    "TEST",
    "USUAL",
    "USUALLY_ON",
    "Escalation",
    "Filed",
    "Folded",
    "Happening",
    "Message",
    "NotificationRule",
    "Telling",
    "happened",
]
