"""The life of an alarm: how events and timers change it."""

from canopsis.core.lifecycle.transitions import (
    ACTING,
    APPLIED,
    OPENING,
    UNPUBLISHED_FIELDS,
    apply,
    build_repeat,
    can_skip_lifecycle,
    is_published,
    kind_of,
    outcome_of,
    steps_of_event,
)

__all__ = [
    "ACTING",
    "APPLIED",
    "OPENING",
    "UNPUBLISHED_FIELDS",
    "apply",
    "build_repeat",
    "can_skip_lifecycle",
    "is_published",
    "kind_of",
    "outcome_of",
    "steps_of_event",
]
