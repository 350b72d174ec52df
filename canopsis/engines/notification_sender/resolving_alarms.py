"""Holds back the queued messages of alarms that have resolved, while the dispatcher withdraws their pages.

Otherwise a page could leave just after the dispatcher has found it undelivered. Its recipient would be woken for a
problem that is over, and then be told of it a second time.
"""

from __future__ import annotations

from collections.abc import Iterable

from canopsis.core.notifications.happenings import RESOLVED
from canopsis.core.notifications.paging.changes import AlarmChange
from canopsis.store.notifications import Lane

MAX_HOLD_SECONDS = 10.0
"""After this time the messages are sent anyway, so that a failing dispatcher cannot block them."""


class ResolvingAlarms:
    """The alarms whose resolution is being processed. The periodic thread updates it, and delivery threads read it."""

    def __init__(self) -> None:
        self._held_since: dict[str, float] = {}

    def update(self, changes: Iterable[AlarmChange], now: float) -> None:
        """Hold the alarms that these unprocessed changes resolve, and release all others."""
        resolved = (change.alarm_id for change in changes if RESOLVED in change.words)
        self._held_since = {alarm_id: min(now, self._held_since.get(alarm_id, now)) for alarm_id in resolved}

    def held_back(self, lane: Lane, now: float) -> set[str]:
        """Return the ids of the alarms whose messages in this delivery queue must wait."""
        if lane.field == "rule":
            return set()  # A rule with its own notifier sends every change.
        return {alarm_id for alarm_id, since in self._held_since.items() if now - since < MAX_HOLD_SECONDS}
