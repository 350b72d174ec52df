"""Re-exports the notification rule kind and the public names for extensions from ``core/notifications``."""

from canopsis.core.notifications.happenings import (
    ESCALATED,
    HAPPENINGS,
    NO_EVENTS,
    REPEATED,
    RESOLVED,
    TEST,
    happened,
)
from canopsis.core.notifications.message import Filed, Folded, Message
from canopsis.core.notifications.rendering import MOST_SUBJECT, SUBJECT
from canopsis.core.notifications.rule import (
    BY_HAND,
    GATHER,
    KIND,
    LEAST_PAUSE,
    USUALLY_ON,
    Escalation,
    Happening,
    NotificationRule,
)
from canopsis.core.notifications.rule import DEFAULT_RULE as USUAL
from canopsis.core.notifications.rule import CompiledRule as Telling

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
