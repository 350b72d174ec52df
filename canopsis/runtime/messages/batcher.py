"""Decides how long to buffer events under load before they are published to the next engine.

Large batches are cheaper for the broker, the engines and the database, and most check results change nothing, so they
can wait. Events that may change an alarm are sent early.
"""

from collections.abc import Callable, Collection
from math import exp, inf
from time import monotonic

from canopsis.core.alarms.late_checks import AlertKey, alert_key
from canopsis.core.event_types.check import Check
from canopsis.core.events.event import Event
from canopsis.core.lifecycle import ACTING

MAX_DELAY = 0.25
"""The longest time to buffer events, in seconds. It applies at a high rate, and shrinks with the rate."""

BUSY_RATE = 500.0
"""The events a second from which ``MAX_DELAY`` applies."""

_URGENT_PART = 0.04
"""The minimum gap between urgent flushes, as a fraction of the buffer time. In an alarm storm, all are urgent."""

_MAX_PROBLEMS = 200_000


class Batcher:
    """Decides when to publish buffered events. Those that may change an alarm are due sooner.

    It only guesses which events those are. A wrong guess causes no more than a short delay.
    """

    def __init__(self, clock: Callable[[], float] = monotonic) -> None:
        self._clock = clock
        self._problems: dict[AlertKey, int] = {}
        self._rate, self._counted = 0.0, clock()
        self._all_sent = self._urgent_sent = -inf
        self._urgent: set[str] = set()

    def see(self, events: Collection[Event]) -> None:
        """Record newly buffered ``events``, and flag the entities whose alarm they may change as urgent."""
        now, problems = self._clock(), self._problems
        self._rate, self._counted = self._rate * exp(self._counted - now) + len(events), now
        if len(problems) > _MAX_PROBLEMS:
            problems.clear()
        for event in events:
            if type(event) is not Check:
                if type(event) in ACTING:
                    self._urgent.add(event.entity_id)
                continue
            key = alert_key(event.entity_id, event.connector, event.alert_fingerprint)
            if event.state != problems.get(key, 0):
                problems[key] = event.state
                self._urgent.add(event.entity_id)

    def seconds_left(self) -> float:
        due = min(self._all_due(), self._urgent_due())
        return max(0.0, due - self._clock())

    def is_all_due(self) -> bool:
        """Return whether all buffered events must be flushed now. Call ``all_sent`` after flushing."""
        return self._clock() >= self._all_due()

    def all_sent(self) -> None:
        self._all_sent = self._clock()
        self._urgent.clear()

    def take_urgent(self) -> set[str]:
        """Return and clear the ids of the entities with urgent buffered events, if it is time to publish them."""
        if self._clock() < self._urgent_due():
            return set()
        urgent, self._urgent, self._urgent_sent = self._urgent, set(), self._clock()
        return urgent

    def _period(self) -> float:
        return MAX_DELAY * min(1.0, self._rate / BUSY_RATE)

    def _all_due(self) -> float:
        return self._all_sent + self._period()

    def _urgent_due(self) -> float:
        return self._urgent_sent + _URGENT_PART * self._period() if self._urgent else inf
